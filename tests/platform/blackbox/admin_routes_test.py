"""The console and the REST proxy on the public client: deleted topics, the audit log, and calls about many items."""

import json
import unittest

from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until


class AdminRoutes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"offsets.topic.num.partitions": "1", "auto.create.topics.enable": "false"}))
        cls.console = cls.platform.start("console")
        cls.rest = cls.platform.start("rest")
        cls.v3 = "/v3/clusters/" + cls.rest.get("/v3/clusters").json()["data"][0]["cluster_id"]

    def call(self, method, path, body=None, status=200):
        response = self.console.request(method, "/api" + path, body)
        self.assertEqual(response.status, status, response)
        return response.json()

    def create(self, name):
        self.call("POST", "/topics", {"name": name})
        until(PATIENCE, name, lambda: self.console.get(f"/api/topics/{name}").json().get("records") == 0)
        return f"/topics/{name}"

    def test_a_tail_ends_when_its_topic_is_deleted(self):
        path = self.create("tailed")
        with self.console.open("POST", f"/api{path}/tail", {}) as tail:
            self.call("POST", f"{path}/records", {"value": "first"})
            next(line for line in map(json.loads, tail) if line["records"])
            self.call("DELETE", f"{path}?confirm=true")
            # The tail sends a line every 5 seconds.
            lines = [json.loads(line) for _, line in zip(range(int(PATIENCE) // 5), tail, strict=False)]
        self.assertEqual(lines[-1], {"error": "Topic 'tailed' was deleted.", "final": True})

    def test_a_cursor_is_not_applied_to_another_topic_of_the_same_name(self):
        path = self.create("reused")
        page = self.call("POST", f"{path}/search", {})
        place = {"cursor": page["bounds"], "topic_id": page.get("topic_id")}
        self.call("POST", f"{path}/search", place)
        self.call("DELETE", f"{path}?confirm=true")
        until(PATIENCE, "the deletion", lambda: self.console.get("/api" + path).status == 404)
        self.assertEqual(self.call("POST", f"{path}/tail", place, 410)["message"], "Topic 'reused' was deleted.")
        self.create("reused")
        for route in "search", "tail":
            self.assertEqual(self.call("POST", f"{path}/{route}", place, 410)["message"], "Topic 'reused' was deleted and created again.")

    def audited(self, service, *words):
        until(PATIENCE, str(words), lambda: any("highwater.audit" in line and all(word in line for word in words) for line in service.lines))

    def test_the_audit_log_names_objects_that_are_not_in_the_path(self):
        path = self.create("watched")
        self.call("POST", "/topics", {"name": "watched"}, 409)
        self.call("POST", f"{path}/search", {})
        self.call("PUT", "/group/offsets?id=clerks", {"offsets": [{"topic": "watched", "partition": 0, "offset": 0}]})
        self.call("DELETE", "/group?id=clerks&confirm=true")
        self.call("PATCH", "/quotas", {"entity": {"client-id": "report"}, "quotas": {"producer_byte_rate": 5000}})
        self.call("PUT", "/users", {"name": "ann", "mechanism": "SCRAM-SHA-256", "password": "pencil"})
        for words in (("CREATE TOPIC", "watched", "done"), ("CREATE TOPIC", "watched", "failed"), ("SET GROUP OFFSETS", "clerks"),
                      ("DELETE GROUP", "clerks"), ("CHANGE QUOTAS", "report"), ("SET PASSWORD", "ann")):
            self.audited(self.console, *words)
        self.assertNotRegex(self.console.output, "pencil|/search")
        self.assertEqual(self.rest.post(f"{self.v3}/topics", {"topic_name": "proxied"}).status, 201)
        self.audited(self.rest, "CREATE TOPIC", "proxied", "done")

    def test_the_proxy_lists_groups_in_order(self):
        self.create("read")
        for group in "list-b", "list-a", "list-c":
            self.call("PUT", f"/group/offsets?id={group}", {"offsets": [{"topic": "read", "partition": 0, "offset": 0}]})
        groups = self.rest.get(f"{self.v3}/consumer-groups").json()["data"]
        self.assertEqual([(group["consumer_group_id"], group["is_simple"], group["state"]) for group in groups],
                         [(f"list-{letter}", True, "EMPTY") for letter in "abc"])

    def test_the_proxy_refuses_two_changes_of_one_key(self):
        path = self.create("twice")
        changes = [{"name": "retention.ms", "value": "1000"}, {"name": "retention.ms", "operation": "DELETE"}]
        response = self.rest.post(f"{self.v3}{path}/configs:alter", {"data": changes})
        self.assertEqual((response.status, response.json()["error_code"]), (400, 40002))


if __name__ == "__main__":
    unittest.main()
