"""The Elasticsearch sink keeps unchanged long values, and lists what it cannot apply. tests/connect/interop/search_copies_test.py has a real server."""

import json
import unittest

from tests.connect.support.search_copies import PLACEHOLDER, UNWRAP, gaps_of
from tests.harness.connect.connect_api import wait_for_task
from tests.harness.connect.connector_fixture import Lab, with_schema, worker_settings
from tests.harness.connect.connector_mocks import Mock, elasticsearch
from tests.harness.paths import BINARY
from tests.harness.services import Platform


def event(op, key=None, **row):
    after, source = with_schema(row), with_schema({"name": "shop", "schema": "public", "table": "t"})
    fields = [after["schema"] | {"field": "after", "name": "t.Value", "optional": True}, source["schema"] | {"field": "source"}, {"field": "op", "type": "string"}]
    return with_schema({"id": key}) if key else "", {"schema": {"type": "struct", "name": "t.Envelope", "fields": fields},
                                                     "payload": {"after": row or None, "source": source["payload"], "op": op}}


class Changes(unittest.TestCase):
    def respond(self, request):
        if request.path == "/_mget":
            return 200, {"docs": [{"_source": self.documents.get(wanted["_id"])} for wanted in json.loads(request.body)["docs"]]}
        if request.path != "/_bulk":
            return 200, {"t": {"mappings": {"properties": {"n": {"type": "long"}}}}}
        lines = [json.loads(line) for line in request.body.splitlines()]
        self.documents |= {action["index"]["_id"]: document for action, document in zip(lines[::2], lines[1::2])}
        return 200, {"items": [{"index": {"status": 200}}] * (len(lines) // 2)}

    def test_long_values_stay_and_the_rest_is_listed(self):
        self.documents = {"1": {"n": 0, "body": "stored"}}
        platform, server = self.enterContext(Platform(BINARY)), self.enterContext(Mock(self.respond, [("_mget", (503, ""))]))
        lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("search")))
        lab.produce("t", [event("u", 1, n=1, body=PLACEHOLDER), event("c", 2, n=0, body="new"), event("u", 2, n=2, body=PLACEHOLDER)])
        lab.create_sink("t", UNWRAP | {"connector.class": elasticsearch()["connector.class"], "connection.url": server.url, "behavior.on.null.values": "delete",
                                       "highwater.copy": "false"})
        lab.wait("the updates", lambda: self.documents.get("2", {}).get("n") == 2)
        self.assertEqual((self.documents, gaps_of(lab, "t")), ({"1": {"n": 1, "body": "stored"}, "2": {"n": 2, "body": "new"}}, []))
        lab.produce("t", [event("t"), event("u", 3, n="007", body=PLACEHOLDER)])
        for words in ("does not apply truncate events", "Indexed values of n", "a placeholder in body"):
            lab.wait(words, lambda words=words: words in str(gaps_of(lab, "t")), interval=0.2)
        self.assertEqual(["rebuild the index" in gap["reason"] for gap in gaps_of(lab, "t")].count(True), 1)

    def test_a_new_sink_takes_the_rows_of_events_and_stops_at_a_gap(self):
        self.documents = {}
        platform, server = self.enterContext(Platform(BINARY)), self.enterContext(Mock(self.respond, []))
        lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("search")))
        lab.produce("t", [event("c", 1, n=1)])
        lab.create("t", {"connector.class": elasticsearch()["connector.class"], "connection.url": server.url, "topics": "t"})
        lab.wait("the row", lambda: self.documents == {"1": {"n": 1}})
        lab.produce("t", [event("u", 1, n="007")])
        self.assertRegex(lab.wait_for_failure("t"), "stopped at a gap.*Indexed values of n")
        lab.produce("keyless", [event("c", n=1)])
        lab.create("keyless", {"connector.class": elasticsearch()["connector.class"], "connection.url": server.url, "topics": "keyless"})
        self.assertRegex(lab.wait_for_failure("keyless"), "stopped at a gap.*Give the source table a primary key")

    def test_a_sink_that_waits_for_its_topic_and_may_not_map_new_fields_continues(self):
        self.documents = {}
        platform = self.enterContext(Platform(BINARY, {"auto.create.topics.enable": "false"}))
        server = self.enterContext(Mock(self.respond, [("PUT /t/_mapping", (403, ""))]))
        lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("search")))
        lab.create("t", UNWRAP | {"connector.class": elasticsearch()["connector.class"], "connection.url": server.url, "topics": "t"})
        lab.wait_for_trouble("t", "UNKNOWN_TOPIC_OR_PARTITION")
        platform.tool("topic", "create", "t")
        lab.produce("t", [event("c", 1, n=1)])
        task = wait_for_task(lab.worker, "t", lambda task: self.documents and "retrying" not in task)
        self.assertNotIn("last_error", task)
        lab.produce("t", [event("c", 2, n=2, code="2024-01-15")])
        lab.wait("the document", lambda: "2" in self.documents)
        lab.wait_for_trouble("t", "Cannot add new fields")
        self.assertEqual([list(json.loads(request.body)["properties"]) for request in server.seen("PUT /t/_mapping")], [["code"]])

    def test_a_refused_mapping_is_a_warning(self):
        self.documents = {}
        platform, server = self.enterContext(Platform(BINARY)), self.enterContext(Mock(self.respond, [("GET /t/_mapping", (403, ""))]))
        lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("search")))
        day = {"field": "day", "type": "int32", "name": "org.apache.kafka.connect.data.Date"}
        lab.produce("t", [("", {"schema": {"type": "struct", "fields": [day]}, "payload": {"day": 7}})])
        lab.create_sink("t", {"connector.class": elasticsearch()["connector.class"], "connection.url": server.url, "schema.ignore": "true", "key.ignore": "true"})
        lab.wait("the document", lambda: self.documents == {"t+0+0": {"day": 7}})
        lab.wait_for_trouble("t", "dates are written in days")


if __name__ == "__main__":
    unittest.main()
