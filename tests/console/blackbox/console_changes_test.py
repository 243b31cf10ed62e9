"""A change through the console does what was meant, leaves the changes of others alone, and says how far it came."""

import tempfile
import unittest

from tests.console.slow_moves import cancel, create_heavy_topic, end_moves, running_moves, set_cordon
from tests.harness.clusters import Cluster
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import SCRAM

SLOW = 100_000


class ChangeTest(unittest.TestCase):
    def call(self, method, path, body=None, status=200, client=None):
        response = (client or self.console).request(method, "/api" + path, body)
        self.assertEqual(response.status, status, response)
        return response.json()

    def eventually(self, path, check):
        until(PATIENCE, path, lambda: (response := self.console.get("/api" + path)).status == 200 and check(response.json()))

    def create(self, name, **more):
        self.call("POST", "/topics", {"name": name} | more)
        self.eventually(f"/topics/{name}", lambda topic: topic["records"] == 0)


class Moves(ChangeTest):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(cls.enterClassContext(tempfile.TemporaryDirectory()), BINARY, None, {1: "highwater", 2: "highwater"}))
        cls.platform = cls.enterClassContext(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap))
        cls.console = cls.platform.start("console")
        until(PATIENCE, "two brokers", lambda: len(cls.console.get("/api/destinations").json()) == 2)
        create_heavy_topic(cls.platform, cls.console, "heavy", 4)

    def tearDown(self):
        end_moves(self.console)

    def move(self, targets, status=200, **more):
        partitions = [{"topic": "heavy", "partition": index, "replicas": replicas} for index, replicas in targets.items()]
        return self.call("POST", "/reassignments", {"partitions": partitions} | more, status)

    def test_a_move_without_a_rate_keeps_the_one_in_force(self):
        self.move({0: [2]}, throttle=SLOW)
        self.eventually("/throttle", lambda rates: rates["rate"] == SLOW)
        self.move({1: [2]})
        self.eventually("/reassignments", lambda moves: [move["throttled"] for move in moves] == [True, True])
        self.assertEqual(self.call("GET", "/throttle")["rate"], SLOW)

    def test_a_plan_during_a_move_keeps_the_replication_factor(self):
        self.move({0: [2]}, throttle=SLOW)
        self.eventually("/reassignments", lambda moves: len(moves) == 1)
        plan = self.call("POST", "/reassignments/plan", {"topics": ["heavy"], "brokers": [1]})
        self.assertEqual([(move["partition"], move["replicas"]) for move in plan["partitions"]], [(0, [1])])

    def test_a_rate_that_cannot_apply_is_reported(self):
        self.call("PATCH", "/brokers/2/config", {"config": {"follower.replication.throttled.rate": "2048"}})
        self.addCleanup(self.call, "PATCH", "/brokers/2/config", {"config": {"follower.replication.throttled.rate": None}})
        self.eventually("/throttle", lambda rates: rates["brokers"] == [{"id": 2, "rate": 2048}])
        self.assertIn("broker 2", self.move({0: [2]}, throttle=SLOW)["warnings"][0])

    def test_a_cordoned_destination_stops_the_whole_reassignment(self):
        self.create("light", partitions=1, replicas=1)
        self.addCleanup(self.call, "DELETE", "/topics/light?confirm=true")
        set_cordon(self.console, 1, True)
        self.addCleanup(set_cordon, self.console, 1, False)
        self.assertIn("Broker 1 is cordoned", self.move({0: [2], 1: [2, 1]}, 409, throttle=SLOW)["message"])
        self.assertEqual(running_moves(self.console), [])
        self.call("POST", "/reassignments/plan", {"topics": ["light"], "brokers": [1, 2]}, 409)

    def test_a_reassignment_that_starts_in_part_lists_its_parts(self):
        refusal = self.move({0: [2], 1: [77]}, 400, throttle=SLOW)
        self.assertIn("Only 1 of 2 partitions were reassigned", refusal["message"])
        self.assertEqual([(part["name"], "error" in part) for part in refusal["parts"]], [("heavy-0", False), ("heavy-1", True)])

    def test_the_cancelled_moves_of_a_plan_are_not_done(self):
        self.call("POST", "/balance", {"sample_seconds": 0, "max_disk_percent": 100, "throttle": SLOW})
        first, second = running_moves(self.console)
        cancel(self.console, [first])
        # The plan has measured again when its total is that of the remaining move.
        self.eventually("/balance", lambda now: now["reassignments"] == 1 and now["bytes_done"] == now["partitions"][0]["bytes_copied"])
        self.assertEqual(self.call("GET", "/balance")["moves_done"], 0)
        cancel(self.console, [second])
        self.eventually("/balance", lambda now: (now["reassignments"], now["moves_done"], now["bytes_done"]) == (0, 0, 0))
        self.eventually("/balance", lambda now: now["state"] == "failed" and "cancelled" in now["error"])


class Secured(ChangeTest):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"offsets.topic.num.partitions": "1"}, secure=True))
        cls.console = cls.platform.start("console")

    def test_a_new_password_replaces_the_old_one_of_each_mechanism(self):
        for mechanism in SCRAM:
            self.platform.tool("configs", "--alter", "--user", "both", "--add-config", f"{mechanism}=[iterations=5000,password=old]")
        self.eventually("/users", lambda users: [user["iterations"] for user in users if user["name"] == "both"] == [5000, 5000])
        self.call("PUT", "/users?if_new=true", {"name": "both", "mechanism": SCRAM[0], "password": "new"}, 409)
        self.call("PUT", "/users", {"name": "both", "mechanism": SCRAM[0], "password": "new"})
        self.call("DELETE", "/users", {"name": "both", "mechanism": SCRAM[0]})
        self.eventually("/users", lambda users: [user["iterations"] for user in users if user["name"] == "both"] == [5000])
        self.call("POST", "/login", {"user": "both", "password": "old"}, 401)
        self.call("POST", "/login", {"user": "both", "password": "new"})

    def test_names_that_would_match_nobody_are_refused(self):
        for name in "bob ", "User:bob", "Group:staff":
            self.call("PUT", "/users", {"name": name, "mechanism": SCRAM[0], "password": "x"}, 400)
        for name in "bob ", "User:bob", "*", "<default>":
            self.call("PATCH", "/quotas", {"entity": {"user": name}, "quotas": {"producer_byte_rate": 1000}}, 400)
        acl = {"resource": "TOPIC", "name": "t", "pattern": "LITERAL", "principal": "User:c", "host": "*", "operation": "READ", "permission": "DENY"}
        for key in "name", "principal":
            self.call("POST", "/acls", {"acls": [acl | {key: acl[key] + " "}]}, 400)

    def test_a_quota_under_such_a_name_can_be_removed(self):
        self.platform.tool("configs", "--alter", "--user", "User:old", "--add-config", "producer_byte_rate=1000")
        self.eventually("/quotas", lambda quotas: {"user": "User:old"} in [each["entity"] for each in quotas])
        self.call("PATCH", "/quotas", {"entity": {"user": "User:old"}, "quotas": {"producer_byte_rate": None}})

    def test_the_quota_of_another_user_is_not_overwritten(self):
        change = {"entity": {"client-id": "etl"}, "quotas": {"producer_byte_rate": 1000}, "expected": {"producer_byte_rate": None}}
        self.call("PATCH", "/quotas", change)
        self.eventually("/quotas", lambda quotas: change["entity"] in [each["entity"] for each in quotas])
        self.assertIn("producer_byte_rate to 1000", self.call("PATCH", "/quotas", change, 409)["message"])
        self.call("PATCH", "/quotas", change | {"expected": {"producer_byte_rate": 1000}})

    def test_the_setting_of_another_user_is_not_overwritten(self):
        self.create("shared", config={"segment.ms": "600000"})
        for seen, status in (None, 409), ("700000", 409), ("600000", 200):
            self.call("PATCH", "/topics/shared/config", {"config": {"segment.ms": "800000"}, "expected": {"segment.ms": seen}}, status)

    def test_the_purge_of_a_compacted_topic_names_the_policy(self):
        self.create("compacted", config={"cleanup.policy": "compact"})
        self.create("mixed", config={"cleanup.policy": "compact,delete"})
        refusal = self.call("GET", "/topics/compacted/deletion")["purge_refusal"]
        self.assertIn("cleanup.policy=compact", refusal)
        self.assertEqual(self.call("DELETE", "/topics/compacted/records", status=409)["message"], refusal)
        self.assertEqual(self.call("GET", "/topics/mixed/deletion"), {"purge_refusal": None, "auto_create": True})
        self.call("DELETE", "/topics/mixed/records?confirm=true")

    def test_a_reset_lists_its_parts_and_refuses_an_old_preview(self):
        for topic in "mine", "theirs":
            self.create(topic, partitions=1)
            self.platform.tool("produce", topic, input="a\nb\nc\n")
        path = "/group/offsets?id=readers&confirm=true"
        self.call("PUT", path, {"offsets": [{"topic": topic, "partition": 0, "offset": 1} for topic in ("mine", "theirs")]})
        preview = self.call("POST", "/group/reset-preview?id=readers", {"to": "latest"})
        self.platform.allow("ann", "Read", "--topic", "mine", "--group", "readers")
        self.platform.allow("ann", "Describe", "--topic", "theirs")
        ann = self.console.as_user(self.platform.add_user("ann"))
        until(PATIENCE, "her login", lambda: ann.get("/api/topics/theirs").status == 200)
        parts = self.call("PUT", path, preview, 403, ann)["parts"]
        self.assertEqual([(part["name"], "error" in part) for part in parts], [("mine-0", False), ("theirs-0", True)])
        self.call("PUT", path, {"offsets": [{"topic": "theirs", "partition": 0, "offset": 2}]})
        self.assertIn("has moved to offset 2 in theirs-0", self.call("PUT", path, preview, 409)["message"])


if __name__ == "__main__":
    unittest.main()
