"""docs/guide/shared-installation.md runs as printed."""

import json
import re
import signal
import unittest
from pathlib import Path

from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.shared_installation import SERVICE_PORTS, SharedInstallation


class Page(SharedInstallation):
    def add_a_team_with_an_avro_connector(self) -> None:
        self.shell(self.new_team)
        for port in (9101, 9102, 9103):
            ask = f"highwater acl list --user billing --profile admin -b localhost:{self.ports[port]}"
            until(PATIENCE, "the team's rights on each broker", lambda ask=ask: "connect-billing." in self.shell(ask))
        output = self.shell(self.avro_connector)
        self.assertNotIn("Warning", output)
        (record,) = (json.loads(line) for line in output.splitlines() if line.startswith("{"))
        self.assertRegex(record["userid"], r"^User_\d+$")
        self.assertEqual(re.findall(r"\w+\.\w+-value", self.shell("highwater schema list --profile billing")), ["billing.users-value"])
        self.assertIn("use --url URL or --profile NAME", self.shell(f"highwater schema list -b localhost:{self.ports[9101]}", 1))

    def follow_the_checklist(self) -> None:
        set_minimum, check = (f"{block.strip()} --profile admin" for block in self.blocks_of("production.md"))
        self.assertIn("Completed updating", self.shell(set_minimum))
        until(PATIENCE, "a cluster that survives", lambda: "Survives the loss of a node: yes" in self.shell(check + " || true"))

    def test_each_team_runs_a_connector_and_a_view_and_sees_only_its_own(self) -> None:
        self.shell(self.certificates)
        nodes = self.start_nodes()
        self.shell(self.voters)
        for node in nodes:
            node.send(signal.SIGINT)
        self.assertEqual([node.wait() for node in nodes], [0, 0, 0])
        self.shell(self.listener)
        nodes = self.start_nodes()
        self.shell(self.users + self.configure)
        services = [self.start_service(name) for name in SERVICE_PORTS]
        self.assertNotIn("Warning", self.shell(self.teams))

        total, connectors, status, foreign = self.checks.splitlines()
        for team in ("sales", "stock"):
            until(PATIENCE, "the view's count", lambda team=team: re.search(r"(?m)^\W*[1-9]\d*\W*$", self.shell(total.replace("sales", team))))
        self.assertEqual(re.findall(r"\w+\.source", self.shell(connectors)), ["sales.source"])
        until(PATIENCE, "a healthy cluster", lambda: "is healthy" in self.shell(status + " || true"))
        self.assertIn("User:sales needs DESCRIBE", self.shell(foreign, 1))
        self.shell("""echo '"string"' > schema; for t in sales stock; do highwater schema register $t.notes-value schema --profile $t; done""")
        password = Path(self.folder, "secrets/sales").read_text().strip()
        for service, path in (("rest", "/topics"), ("console", "/api/topics"), ("registry", "/subjects")):
            listed = Http(self.url_of(service), f"{self.folder}/ca.pem", ("sales", password)).get(path).text
            self.assertEqual(("sales." in listed, "stock." in listed), (True, False), listed)

        self.shell("highwater sql --profile stock -e 'CREATE FUNCTION stock_double(n INT) RETURNS INT RETURN n * 2;'")
        self.assertIn("* 2", self.shell("highwater sql --profile stock -e 'DESCRIBE FUNCTION stock_double;'"))
        self.assertNotIn("* 2", self.shell("highwater sql --profile sales -e 'DESCRIBE FUNCTION stock_double;'", 1))
        self.follow_the_checklist()

        # The services' own checks are no findings, and their users lack nothing.
        self.shell("for i in 1 2 3; do highwater sql --profile sales -e 'SHOW STREAMS;'; done")
        top = self.shell("highwater top --profile admin --json --window 60")
        self.assertEqual(re.findall(r'"kind":"denied".{200}|"client_id":"","user":"User:(?!node|admin)[^"]*', top), [])
        self.add_a_team_with_an_avro_connector()  # `apply` logs in as every user, which `top` would list
        logs = "".join(process.output for process in nodes + services)
        self.assertEqual(re.findall(r"(?m)^.*Principal = User:(?!admin).* is Denied.*", logs), [])
        self.assertEqual([line for service in services for line in service.lines if " WARN " in line or " ERROR " in line], [])
        self.assertNotIn(password, logs)

        def acl(change, right):
            self.shell(f"highwater acls --bootstrap-server localhost:{self.ports[9101]} --command-config admin.login --force {change} --allow-principal User:connect {right}")

        def until_degraded(what):
            until(PATIENCE, what, lambda: what in self.shell(status + " || true"))
            self.shell(status, 2)

        acl("--remove", "--operation Create --operation Read --operation Write --topic stock. --resource-pattern-type prefixed")
        self.shell(r"""printf '%s\n' name=stock.sink connector.class=io.confluent.connect.http.HttpSinkConnector 'topics.regex=stock\\..*' \
                       http.api.url=http://127.0.0.1:1/ > sink.properties; highwater connector create sink.properties --profile stock || true""")
        until_degraded("User:connect needs READ on topic stock.<any>")
        until_degraded("stock.pages")
        self.shell("for name in sink source; do highwater connector delete stock.$name --profile stock; done")
        acl("--remove", "--operation Read --group connect-cluster")
        until_degraded("User:connect needs READ on group connect-cluster")

        for name in ("sql-server", "registry"):
            services[list(SERVICE_PORTS).index(name)].kill()
        self.assertIn(f"{self.url_of('registry')} is not ready", self.shell(status, 2))


if __name__ == "__main__":
    unittest.main()
