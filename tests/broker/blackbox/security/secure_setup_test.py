"""`highwater dev --secure`, and the commands of docs/security/security.md and docs/guide/secure-cluster.md."""

import re
import unittest
from pathlib import Path

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.paths import DOCS
from tests.harness.servers import free_ports
from tests.harness.waiting import PATIENCE, until

PAGE = DOCS / "security/security.md"


def blocks_of_the_guide(port: int) -> list[str]:
    page = re.sub(r"\b909\d\b", lambda found: str(port + int(found[0]) - 9092), (DOCS / "guide/secure-cluster.md").read_text(encoding="utf-8"))
    return re.findall(r"(?s)```sh\n(.*?)```", page)


class SecureSetup(DocTest):
    def follow_instructions(self, node):
        node.wait_for("--list")
        return self.shell("\n".join(re.findall(r"(?m)^  ((?:echo|kcat|highwater) .*)$", node.output)))

    def test_the_commands_of_the_page_work(self):
        port = free_ports(6)
        page = re.sub(r":(909[23])\b", lambda found: f":{port + int(found[1]) - 9092}", PAGE.read_text(encoding="utf-8"))
        dev, add_user, renew, reconfigure = re.findall(r"(?s)```sh\n(.*?)```", page)
        node = self.serve(f"{dev} --port {port}")
        node.port_of("SASL_SSL")
        self.assertIn("\nhello\n", self.shell(add_user))
        write_as_alice = "files=highwater-data-security; echo no |" + add_user[add_user.rindex("kcat -b"):].replace("-C -t first -e", "-P -t first")
        self.assertIn("Topic authorization failed", self.shell(write_as_alice, 1))
        self.assertEqual(node.stop(), 0)

        set_up, servers, *_ = blocks_of_the_guide(port)
        self.shell(set_up)
        node = self.serve(servers.splitlines()[0])
        node.port_of("SSL")
        create_topic = f"highwater topic create orders --replicas 1 -b localhost:{port} --command-config admin.properties"
        self.shell(create_topic)
        self.shell("cat node-1.properties admin.properties > both")
        add_controller = f"highwater metadata-quorum --bootstrap-server localhost:{port} --command-config both add-controller --dry-run"
        self.assertNotIn("WARN", self.shell(add_controller))
        self.shell(renew)
        node.wait_for("Listener SSL reloaded")
        self.assertIn("Completed updating", self.shell(reconfigure))
        self.assertNotIn("WARN", node.output)
        self.shell("openssl req -x509 -newkey ed25519 -noenc -CA ca.pem -CAkey ca.key -keyout - -subj /O=example/CN=bob > admin.pem")
        self.assertIn("uthorization failed", self.shell(create_topic, 1))
        node.wait_for("User:bob")

    def test_the_recipe_for_three_nodes_works_and_status_notices_a_missing_step(self):
        port = free_ports(6)
        set_up, servers, add_voters, use, use_kcat = blocks_of_the_guide(port)

        def status():
            return self.shell(f"highwater status -b localhost:{port} --command-config admin.properties || true")

        self.shell(set_up)
        for node in [self.serve(line) for line in servers.splitlines()]:
            node.port_of("SSL")
        until(PATIENCE, "a report of the controllers that do not vote", lambda: "add-controller" in status())
        self.shell(add_voters)
        output = self.shell(use)
        self.assertEqual(sorted(re.findall(r"\b(Leader|Follower|Observer)\b", output)), ["Follower", "Follower", "Leader"])
        self.assertIn("\nhello\n", output)
        self.assertIn("hello\n", self.shell(use_kcat))
        until(PATIENCE, "a healthy cluster", lambda: "healthy" in status())

    def test_tools_name_the_cause_of_common_mistakes(self):
        port = self.serve("highwater dev --secure --port 0").port_of("SASL_SSL")
        page = PAGE.read_text(encoding="utf-8").replace(":9092", f":{port}")
        self.shell(re.findall(r"(?s)```sh\n(.*?)```", page)[1])
        alice = re.findall(r"(?s)```properties\n(.*?)```", page)[0]
        for command, settings, status, expected in (
            ("consume first -e", alice, 0, "hello"),
            ("consume hidden -e", alice, 1, "TOPIC_AUTHORIZATION_FAILED"),
            ("topic show hidden", alice, 1, "TOPIC_AUTHORIZATION_FAILED"),
            ("group show hidden", alice, 1, "that you may describe"),
            ("topic list", alice.replace("SASL_SSL", "SSL"), 1, "require a login (SASL_SSL)"),
            ("topic list", alice.replace("ca.pem", "absent.pem"), 1, "(alice, line 3)"),
            ("topics --list", alice.replace(";", ""), 1, "(alice, line 5)"),
            ("topics --list", alice + "retries=x", 1, "Not a number of type INT (alice, line 6)"),
            ("console-producer --topic first", alice + "linger.ms=x", 1, "(alice, line 6)"),
            ("console-consumer --topic first", alice + "fetch.min.bytes=x", 1, "(alice, line 6)"),
            ("console-producer --topic first --command-property retries=y", alice + "retries=x", 1, "of type INT\n"),
        ):
            with self.subTest(command=command, expected=expected):
                Path(self.folder, "alice").write_text(settings, encoding="utf-8")
                self.assertIn(expected, self.shell(f"highwater {command} --bootstrap-server localhost:{port} --command-config alice </dev/null", status))

    def test_existing_data_is_secured_and_credentials_survive_a_restart(self):
        self.dev().stop()
        files = Path(self.data + "-security")
        kept = set()
        for count in (1, 2):
            node = self.begin("dev", "--secure", "--data", self.data + "/", "--port", "0")
            self.assertIn("hello\n" * count + "first\n", self.follow_instructions(node))
            self.assertEqual(node.stop(), 0)
            self.assertNotIn((files / "admin.password").read_text().strip(), node.output)
            kept.add((files / "ca.pem").read_text() + (files / "client.properties").read_text())
        self.assertEqual(len(kept), 1)
        self.assertEqual({file.stat().st_mode & 0o777 for file in files.iterdir()}, {0o600})
        (files / "ca.key").write_text("")
        self.refused(run("dev", "--secure", "--data", self.data, "--port", "0"), 1, "damaged", "remove")

    def test_several_nodes_share_the_credentials(self):
        cluster = self.serve(f"highwater dev --secure --nodes 3 --port {free_ports(6)} --override min.insync.replicas=3")
        self.assertIn("hello\nfirst\n", self.follow_instructions(cluster))
        self.assertEqual(cluster.stop(), 0)


if __name__ == "__main__":
    unittest.main()
