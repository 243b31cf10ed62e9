"""Several of our Connect clusters as one installation. tests/connect/interop/beside_apache_test.py has Apache's worker."""

import re
import unittest

from tests.harness.connect.connect_api import JSON, cluster_settings, create, wait_for_states
from tests.harness.connect.installation import InstallationTest
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform


class ConnectClusters(InstallationTest):
    def setUp(self):
        self.platform = self.enterContext(Platform(BINARY))
        self.platform.tool("topic", "create", "orders")

    def worker(self, group, platform=None):
        return (platform or self.platform).start("connect", cluster_settings(group) | {"highwater.file.allowed.paths": self.platform.folder})

    def test_commands_and_the_console_reach_each_connector(self):
        one, two = self.worker("one"), self.worker("two")
        urls = one.url, one.url.replace("127.0.0.1", "localhost"), two.url
        self.use(*urls)
        connectors = {"a": {"config": self.sink("orders")}, "b": {"cluster": "two", "config": self.sink("orders") | {"value.converter": JSON}}}
        self.save("all.json", {"connectors": connectors})
        self.shell("highwater apply all.json; echo '{' | highwater produce orders")
        wait_for_states(two, "b", "RUNNING", "FAILED")
        self.assertEqual(re.findall(r"(?m)^(\w+) .* (\w+)$", self.shell("highwater connector list")), [("NAME", "CLUSTER"), ("a", "one"), ("b", "two")])
        for text in (self.shell("highwater status", 2), self.shell("highwater connector show b"), self.shell("highwater apply all.json")):
            self.assertIn("errors.deadletterqueue.topic.name", text)
            remedy = re.search(r"highwater connector restart --profile all .*", text)[0]
        self.assertIn("was told to restart, but it has failed", self.shell(remedy, 1))
        self.save("b.json", {"name": "b", "cluster": "one", "config": self.sink("orders")})
        self.assertIn("must not run twice", self.shell("highwater connector create b.json", 1))
        self.assertIn("one, two", self.shell("highwater connector list --cluster apache", 1))

        console = self.platform.start("console", {"connect.url": ",".join(urls)})
        self.assertEqual(console.get("/api/proxy/connect/connectors").json(), ["a", "b"])
        self.assertEqual(console.put("/api/proxy/connect/connectors/b/stop").status, 204)
        wait_for_states(two, "b", "STOPPED")

        two.stop()
        del connectors["b"]["cluster"]
        self.save("all.json", {"connectors": connectors})
        self.use(two.url, one.url)
        self.assertIn("did not answer", self.shell("highwater apply all.json", 1))
        self.use(one.url, two.url)
        self.assertIn("Connectors may be missing", self.shell("highwater export"))
        self.assertEqual(len(console.get("/api/proxy/connect/highwater/clusters").json()["missing"]), 1)
        self.assertEqual(one.get("/connectors").json(), ["a"])
        self.assertIn("did not answer", self.shell("highwater apply all.json", 1))
        self.save("c.json", {"name": "c", "config": self.sink("orders")})
        self.assertIn("Connectors may be missing", self.shell("highwater connector create c.json --replace"))
        self.assertCountEqual(one.get("/connectors").json(), "ac")

    def test_the_console_does_not_start_what_a_migration_has_left(self):
        old, new = self.worker("old"), self.worker("new")
        create(old, "a", self.sink("orders"))
        wait_for_states(old, "a", "RUNNING", "RUNNING")
        moved = self.platform.command("connector", "migrate", "--from", old.url, "--url", new.url, "--execute")
        self.assertEqual(moved.returncode, 0, moved)
        console = self.platform.start("console", {"connect.url": f"{new.url},{old.url}"})
        for verb in ("resume", "pause"):
            self.assertIn("must not run twice", console.put(f"/api/proxy/connect/clusters/old/connectors/a/{verb}").text)
        self.assertEqual(console.put("/api/proxy/connect/clusters/new/connectors/a/pause").status, 202)

    def test_a_worker_that_is_down_or_serves_another_kafka_cluster_is_passed_over(self):
        here, there = self.worker("one"), self.worker("one", self.enterContext(Platform(BINARY)))
        down = f"http://127.0.0.1:{free_port()}"
        create(there, "theirs", self.sink("orders"))
        self.use(down, here.url, there.url)
        self.save("all.json", {"connectors": {"a": {"config": self.sink("orders")}}})
        self.shell("highwater apply all.json --prune connectors --yes")
        self.assertNotIn("CLUSTER", self.shell("highwater connector list"))
        self.shell("highwater connector delete theirs", 1)
        self.shell(f"highwater connector delete theirs --url {down},{there.url}", 1)
        self.assertEqual([worker.get("/connectors").json() for worker in (here, there)], [["a"], ["theirs"]])
        console = self.platform.start("console", {"connect.url": f"{down},{here.url}"})
        self.assertEqual(console.get("/api/proxy/connect/connectors").json(), ["a"])
        self.assertEqual(console.get("/api/topics/orders/uses").json()["unknown"], [])


if __name__ == "__main__":
    unittest.main()
