"""`highwater dev` starts and stops the services, and `highwater VERB` executes highwater-services."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import unittest
from pathlib import Path

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.paths import BINARY, DOCS
from tests.harness.servers import free_ports
from tests.harness.services import Http, services_program
from tests.harness.waiting import PATIENCE, until


def is_running(pid):
    try:
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())
    except OSError:
        return False


class DevServices(DocTest):
    def install(self, services=None):
        """A copy of `highwater`, with that program as its highwater-services."""
        if services:
            os.symlink(services, os.path.join(self.folder, "highwater-services"))
        return shutil.copy(BINARY, self.folder)

    def start(self, *options, program=BINARY, port=0):
        node = self.begin("dev", "--data", f"{self.data}{self.begun}", "--port", str(port), *options, program=program, services=True)
        return node, self.urls(node)

    def urls(self, node, start=0):
        tables = until(PATIENCE, "the services", lambda: re.findall(r"Services:\n\n((?:.+\n)*)\n", node.output)[start:])
        self.assertNotIn("did not start", tables[0], node.output)
        return re.findall(r"http\S+", tables[0])

    def services_pid(self, node):
        return int(Path(f"/proc/{node.process.pid}/task/{node.process.pid}/children").read_text().split()[-1])

    def assert_stops_in_order(self, node, count):
        self.assertEqual(node.stop(signal.SIGINT), 0, node.output)
        self.assertGreaterEqual(node.output.count(" stopped (highwater."), count)
        self.assertLess(node.output.rindex(" stopped (highwater."), node.output.index("shut down completed"))
        self.assertNotIn("no effect", node.output)

    def test_every_service_gets_ready_without_creating_a_topic(self):
        node, urls = self.start()
        self.assertLess(node.output.index("Highwater is ready"), node.output.index("is listening on"))
        page = (DOCS / "services/services.md").read_text(encoding="utf-8")
        for url in urls:
            until(PATIENCE, url, lambda url=url: Http(url).get("/readyz").status == 200)
            self.shell(re.search(r"```sh\n([^`]*)", page)[1].replace("http://localhost:8081", url))
        self.assertEqual(run("topics", "--list", "--bootstrap-server", f"localhost:{node.wait_ready().port}").stdout.split(), [])
        self.assert_stops_in_order(node, len(urls))

    def test_everything_serves_when_the_addresses_appear_also_after_growing(self):
        path, security = Path(self.folder, "addresses.json"), Path(self.data + "-security")
        for count in (1, 3):
            node = self.begin("dev", "--secure", "--data", self.data, "--port", "0", "--nodes", str(count), "--addresses-file", str(path), services=True)
            until(PATIENCE, "the addresses", path.exists)
            found = json.loads(path.read_text())
            login = ("admin", (security / "admin.password").read_text().strip())
            services = {name: Http(url, security / "ca.pem", login) for name, url in found["services"].items()}
            self.assertEqual({name: service.get("/readyz").status for name, service in services.items()},
                             dict.fromkeys(("registry", "rest", "connect", "sql-server", "console"), 200))
            self.assertEqual(services["registry"].post("/subjects/s/versions", {"schema": '"int"'}).json()["id"], 1)
            self.assertIn(f"psql '{found['postgres']}'", node.output)
            if shutil.which("psql"):
                self.assertEqual(self.shell(f"PGPASSWORD='{login[1]}' psql -XAt '{found['postgres']}' -c 'SELECT current_user'"), "admin\n")
            topics = run("topics", "--describe", "--bootstrap-server", found["bootstrap_servers"], "--command-config", found["command_config"]).stdout
            self.assertRegex(topics, rf"Topic: _schemas\s.*ReplicationFactor: {count}")
            self.assert_stops_in_order(node, len(services))

    def test_a_script_does_not_wait_for_the_address_of_a_service_that_cannot_start(self):
        done = run("dev", "--data", self.data, "--port", "0", "--addresses-file", f"{self.folder}/a.json", "--service-override", "rest:listeners=wrong")
        self.assertEqual(done.returncode, 1)
        self.assertIn("a.json was not written", done.stderr)

    def test_a_service_is_named_by_its_overridden_listener(self):
        url = f"http://127.0.0.1:{free_ports(1)}"
        _, urls = self.start("--service-override", f"registry:listeners={url}")
        self.assertEqual(urls[0], url)

    def test_a_secure_cluster_gets_secure_services(self):
        node, urls = self.start("--secure", "--nodes", "3", port=free_ports(6))
        security = Path(self.data + "0-security")
        for url in urls:
            admin = Http(url, security / "ca.pem", ("admin", (security / "admin.password").read_text().strip()))
            until(PATIENCE, url, lambda admin=admin: admin.get("/readyz").status == 200)
            self.assertEqual((url[:5], admin.get("/metrics").status, admin.as_user(None).get("/metrics").status), ("https", 200, 401))
        metrics = Http(re.search(r"Metrics are at (\S+)/metrics", node.output)[1])
        token = (security / "metrics.token").read_text().strip()
        self.assertEqual([metrics.get("/metrics", headers=each).status for each in ({}, {"Authorization": "Bearer " + token})], [401, 200])
        self.assertNotIn(token, node.output)
        until(PATIENCE, "the console's charts", lambda: any("bytes_in" in point for point in admin.get("/api/traffic").json()["points"]))
        self.assert_stops_in_order(node, len(urls))

    def test_services_return_after_a_crash_and_die_with_the_broker(self):
        node, _ = self.start(program=self.install(services_program(BINARY, "sample")))
        os.kill(self.services_pid(node), signal.SIGKILL)
        self.assertEqual(Http(self.urls(node, 1)[0]).get("/readyz").status, 200)
        self.assertIn("the services died of signal 9", node.output)
        os.kill(self.services_pid(node), signal.SIGSEGV)
        self.assertEqual(Http(self.urls(node, 2)[0]).get("/readyz").status, 200)
        self.assertRegex(node.output, "FATAL highwater-services .* crashed with SIGSEGV")
        pid = self.services_pid(node)
        node.kill()
        until(PATIENCE, "the end of the services", lambda: not is_running(pid))

    def test_the_directory_for_file_connectors_is_created(self):
        self.start(program=self.install(services_program(BINARY, "connect")))
        self.assertTrue(Path(self.data + "0-services", "connect").is_dir())

    def test_a_port_in_use_is_replaced(self):
        program = self.install(services_program(BINARY, "sample"))
        _, first = self.start(program=program, port=free_ports(2))
        node, second = self.start(program=program, port=free_ports(2))
        self.assertNotEqual(first, second)
        self.assertIn("(port 8079 is in use)", node.output)

    def test_a_restart_keeps_the_ports_that_have_replaced_the_defaults(self):
        program, port = self.install(services_program(BINARY, "sample")), free_ports(2)

        def url_of_one_run():
            node = self.begin("dev", "--data", self.data + "-kept", "--port", str(port), program=program, services=True)
            (url,) = self.urls(node)
            self.assertEqual(node.stop(), 0)
            return url

        other, _ = self.start(program=program, port=free_ports(2))
        first = url_of_one_run()
        address = ("127.0.0.1", int(first.rpartition(":")[2]))
        reserved = self.enterContext(socket.socket())  # so that the kernel gives the port to no other test
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(address)
        with socket.create_server(address):
            self.assertNotEqual(url_of_one_run(), first)
        other.stop()
        self.assertEqual(url_of_one_run(), first)

    def test_a_missing_program_is_reported(self):
        program = self.install()
        node = self.begin("dev", "--data", self.data, "--port", "0", program=program, services=True).wait_ready()
        node.wait_for("running without services")
        self.assertEqual(node.stop(), 0)
        self.refused(subprocess.run([program, "registry"], capture_output=True, text=True), 1, "highwater-services")

    def test_subcommands_and_script_names_pass_their_arguments_on(self):
        os.symlink(self.install(shutil.which("echo")), os.path.join(self.folder, "connect-standalone.sh"))
        self.assertEqual(self.shell("./connect-standalone.sh a b; ./highwater sql -f c"), "connect-standalone a b\nsql -f c\n")


if __name__ == "__main__":
    unittest.main()
