"""`highwater dev` with its services: it is quiet while idle, repeats no secret of a connector, and names what it leaves out."""

import json
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from tests.harness.cases.doc_runner import DocTest
from tests.harness.waiting import PATIENCE, until


class EchoingTarget(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        body = f"no route {self.path}; key {self.headers['X-Tenant']}; token {self.headers['Authorization'].split()[1]}".encode()
        self.send_response(404)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Services(DocTest):
    def setUp(self) -> None:
        super().setUp()
        path = Path(self.folder, "addresses.json")
        self.node = self.dev("--addresses-file", str(path), services=True)
        until(PATIENCE, "the services", path.exists)
        urls = json.loads(path.read_text())["services"]
        self.prelude = f"export HIGHWATER_CONNECT_URL={urls['connect']} HIGHWATER_REGISTRY_URL={urls['registry']}; b='-b {self.node.bootstrap}'\n"

    def command(self, script: str) -> str:
        output: str = self.shell(self.prelude + script)
        return output

    def test_idle_services_have_names_and_no_errors(self) -> None:
        def clients() -> dict[str, int]:
            return {client["client_id"]: client["error_count"] for client in json.loads(self.command("highwater top --json $b"))["clients"]}

        until(PATIENCE, "the services' lookups", lambda: "highwater-service-state" in clients())
        self.assertEqual({name: errors for name, errors in clients().items() if errors or not name}, {})

    def test_no_output_has_the_secrets_of_a_sink_whose_target_repeats_them(self) -> None:
        target = self.enterContext(HTTPServer(("127.0.0.1", 0), EchoingTarget))
        threading.Thread(target=target.serve_forever, daemon=True).start()
        self.addCleanup(target.shutdown)
        Path(self.folder, "hook.properties").write_text(
            f"name=hook\nconnector.class=HttpSink\ntopics=orders\nhttp.api.url=http://127.0.0.1:{target.server_port}/hooks/planted1\n"
            "headers=X-Tenant:planted2|Authorization:Bearer planted3\nvalue.converter=org.apache.kafka.connect.storage.StringConverter\n"
            "key.converter=org.apache.kafka.connect.storage.StringConverter\n")
        output = self.command("echo one | highwater produce orders $b; highwater connector create hook.properties || true")
        until(PATIENCE, "the task's error", lambda: "no route" in self.command("highwater connector show hook"))
        output += self.command("highwater connector show hook; highwater status $b || true; highwater export $b --connect $HIGHWATER_CONNECT_URL")
        self.assertIn("no route /[hidden]; key [hidden]; token [hidden]", output)
        self.assertNotIn("planted", output + self.node.output)

    def test_a_key_without_its_schema_and_an_unlisted_sql_file_are_named(self) -> None:
        self.assertIn("the key in t-0 at offset 0 has no schema", self.command("""
            echo '"string"' > schema; highwater schema register t-key schema
            echo k:v | highwater produce t -k : --ignore schema $b; highwater consume t --schema -k : -e $b"""))
        self.assertIn("views.sql: this SQL file is skipped", self.command("""
            mkdir files; echo 'topics: {u: {}}' > files/topics.yaml; echo 'SHOW STREAMS;' > files/views.sql; highwater apply files $b"""))


if __name__ == "__main__":
    unittest.main()
