"""docs/guide/shared-installation.md runs as printed."""

import re
import signal
import unittest
from pathlib import Path

from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.shared_installation import SERVICE_PORTS, SharedInstallation


class Page(SharedInstallation):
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

        # The services' own checks are no findings, and their users lack nothing.
        self.shell("for i in 1 2 3; do highwater sql --profile sales -e 'SHOW STREAMS;'; done")
        top = self.shell("highwater top --profile admin --json --window 60")
        self.assertEqual(re.findall(r'"kind":"denied".{200}|"client_id":"","user":"User:(?!node|admin)[^"]*', top), [])
        logs = "".join(process.output for process in nodes + services)
        self.assertEqual(re.findall(r"(?m)^.*Principal = User:(?!admin).* is Denied.*", logs), [])
        self.assertEqual([line for service in services for line in service.lines if " WARN " in line or " ERROR " in line], [])
        self.assertNotIn(password, logs)

        services[list(SERVICE_PORTS).index("registry")].kill()
        self.assertIn(f"{self.url_of('registry')} is not ready", self.shell(status + " || true"))


if __name__ == "__main__":
    unittest.main()
