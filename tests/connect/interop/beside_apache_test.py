"""Our Connect cluster and Apache's as one installation, with the commands of docs/connect/connect-clusters.md."""

import json
import re
import unittest

from tests.harness.apache.two_runtimes import JAVA_TRANSFORM, PAGE, start_both
from tests.harness.cases.page_runner import commands_of
from tests.harness.connect.connect_api import SOURCE, STRING, append, create, wait_for_records, wait_for_states
from tests.harness.connect.installation import InstallationTest
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until


class BesideApache(InstallationTest):
    def test_both_runtimes_are_one_installation(self):
        self.platform = self.enterContext(Platform(BINARY))
        self.ours, self.apache = start_both(self.platform)
        self.use(self.ours.url, self.apache.url, self.apache.url.replace("127.0.0.1", "localhost"))
        self.shell("for topic in orders checked unused lines; do highwater topic create $topic; done; highwater status")
        for step in (self.place, self.move_a_source, self.prune_and_export, self.fail_a_java_connector, self.lose_apache):
            with self.subTest(step.__name__):
                step()

    def place(self):
        self.save("java.json", {"name": "java", "config": self.sink("checked") | JAVA_TRANSFORM})
        self.save("native.json", {"name": "native", "config": self.sink("orders")})
        self.shell("highwater connector create java.json; highwater connector create native.json")
        self.save("named.yaml", re.search(r"(?s)```yaml\n(connectors:.*?)```", PAGE)[1].replace("/tmp", self.platform.folder))
        wait_for_states(self.apache, "java", "RUNNING", "RUNNING")
        self.shell("highwater apply named.yaml")
        wait_for_states(self.apache, "archive", "RUNNING", "RUNNING")
        listed = json.loads(self.shell("highwater connector list --json"))
        self.assertEqual({name: entry["cluster"] for name, entry in listed.items()}, {"java": "apache", "archive": "apache", "native": "highwater"})
        self.save("refused.json", {"name": "refused", "config": self.sink("orders") | {"file": "/nonexistent/out"}})
        self.assertIn("response of cluster highwater", self.shell("highwater connector validate refused.json", 1))
        self.assertIn("do not support verify", self.shell("highwater connector verify java", 1))
        self.assertNotIn("Not checked", self.shell("highwater status"))
        self.assertIn("one of the groups", self.shell(f"highwater status --connect {self.apache.url}"))

    def move_a_source(self):
        source = {"connector.class": SOURCE, "file": f"{self.platform.folder}/in", "topic": "lines", "value.converter": STRING}
        append(source["file"], "one\n")
        create(self.ours, "lines", source)
        wait_for_records(self.platform.bootstrap, "lines", 1)
        self.save("lines.json", {"name": "lines", "initial_state": "STOPPED", "config": source})
        script = commands_of("connect/connect-clusters.md").replace("localhost:9092", self.platform.bootstrap)
        self.shell(script.replace("http://localhost:8083", self.ours.url).replace("http://localhost:8084", self.apache.url))
        append(source["file"], "two\n")
        self.assertEqual([record["payload"] for record in wait_for_records(self.platform.bootstrap, "lines", 2)], ["one", "two"])

    def prune_and_export(self):
        self.save("none.json", {"topics": {}})
        printed = self.shell("highwater apply none.json --prune topics --yes")
        self.assertEqual(re.findall(r"(?m)^- (.*)", printed), ["topic unused and its records"])
        for use in ("connector java reads it", "connector lines writes it"):
            self.assertIn(use, printed)
        self.assertIn("No changes", self.shell("highwater export > all.yaml; grep 'cluster: .*apache' all.yaml; highwater apply all.yaml"))
        self.save("two.json", {"connectors": {"java": {"config": self.sink("checked") | JAVA_TRANSFORM}, "native": {"config": self.sink("orders")}}})
        self.shell("highwater apply two.json --prune connectors --yes")
        self.assertEqual(self.apache.get("/connectors").json(), ["java"])

    def fail_a_java_connector(self):
        self.shell("echo bad | highwater produce checked")
        wait_for_states(self.apache, "java", "RUNNING", "FAILED")
        printed = self.shell("highwater status", 2)
        self.assertEqual(len(re.findall("connector java has failed: .*the value is bad", printed)), 1, printed)
        self.assertIn("was told to restart", self.shell(re.search("highwater connector restart .*", printed)[0], 1))
        until(PATIENCE, "the cause", lambda: "the value is bad" in self.shell("highwater connector show java"))

    def lose_apache(self):
        self.apache.stop()
        self.assertIn("did not answer", self.shell("highwater status", 2))
        self.assertRegex(self.shell("highwater connector list"), r"(?s)Connectors may be missing.*native")
        self.assertIn("did not answer", self.shell("highwater apply two.json", 1))


if __name__ == "__main__":
    unittest.main()
