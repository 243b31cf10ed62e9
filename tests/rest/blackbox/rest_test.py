"""The REST proxy against a broker and a registry."""

import http.client
import json
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import txn_client
from tests.harness.wire.group_client import Speaker
from tests.rest.support.proxy import NAMES, ProxyTest, b64, v2

ORDER = json.dumps({"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"], "default": None}]})
PROTO = 'syntax = "proto3"; message Order { int32 id = 1; string note = 2; }'
JSON_SCHEMA = '{"type":"object","properties":{"id":{"type":"integer"}},"required":["id"]}'


class Proxy(ProxyTest):
    def test_events_are_json_in_any_layout(self):
        topic = self.topic()
        for body in ('{"a": 1.50}', '\ufeff{"a":2}\r\n\r\n{"a":3}\r\n', '{"a":4}{"a":5}', '[{"a":6},\n{"a":18446744073709551616}]'):
            result = self.ok(self.rest.post(f"/events/{topic}?key_field=a&header=from:web", body,
                                            {"Content-Type": "application/x-www-form-urlencoded"}))
        self.assertEqual((result["stored"], result["offsets"][1]), (2, {"partition": 0, "offset": 6}))
        numbers = ["1.50", "2", "3", "4", "5", "6", "18446744073709551616"]
        self.assertEqual([(record["key"], record["value"], record["headers"]) for record in self.stored(topic)],
                         [(number, f'{{"a":{number}}}', [{"key": "from", "value": "web"}]) for number in numbers])

    def test_a_bad_event_stores_nothing(self):
        topic = self.topic()
        self.register(f"{topic}-value", ORDER)
        for query, body, code, words in [
                ("", '{"id":1}\n\n{"id":"x"}', 42203, ("event 2, line 3", "id")), ("", '{"id":1}\n{"id":2,"other":1}', 42203, ("other",)),
                ("", '{"id":1}\n{"id":', 400, ("line 2",)), ("", " ", 400, ()), ("", "[" * 100_000, 400, ()),
                ("", '{"id":1}'.encode("utf-16"), 400, ("UTF-16",)), ("?partition=7", '{"id":1}', 40402, ()),
                ("?message=M", '{"id":1}', 400, ("Protobuf",)),
                ("?kee=1", '{"id":1}', 400, ("kee",)), ("?key_field=no", '{"id":1}', 422, ("no",)), ("?schema=9", '{"id":1}', 42205, ()),
                ("", '{"id":1}' + json.dumps({"id": 2, "note": "x" * (1 << 20)}), 413, ("record 2",)), ("", "1 " * 200_001, 413, ())]:
            self.fails(self.rest.post(f"/events/{topic}{query}", body), code, *words)
        self.fails(self.rest.post("/events/a%20b", "{}"), 40002)
        self.fails(self.rest.post("/events/__consumer_offsets", "{}"), 40002)
        self.assertEqual(self.stored(topic), [])

    def test_a_record_that_the_broker_refuses_is_no_success(self):
        topic = self.topic(configs=[{"name": "cleanup.policy", "value": "compact"}])
        response = self.rest.post(f"/topics/{topic}", {"records": [{"value": 1}]}, v2("json"))
        self.fails(response, 40002, "1 of 1")
        self.assertIsNone(response.json()["offsets"][0]["offset"])

    def test_v2_reports_a_partial_failure_by_record(self):
        topic = self.topic(2, configs=[{"name": "cleanup.policy", "value": "compact"}])
        records = [{"key": 1, "value": 1}, {"value": 2, "partition": 1}]
        result = self.ok(self.rest.post(f"/topics/{topic}/partitions/0", {"records": records}, v2("json")))
        self.assertEqual([(each["offset"], each["error_code"]) for each in result["offsets"]], [(0, None), (None, 50002)])
        self.assertEqual(set(result), {"offsets", "key_schema_id", "value_schema_id"})

    def test_references_are_in_the_context_of_their_subject(self):
        topic = self.topic()
        self.register("leaf", '{"type":"enum","name":"Leaf","symbols":["OTHER","RIGHT"]}')
        self.register(":.team:leaf", '{"type":"enum","name":"Leaf","symbols":["RIGHT"]}')
        for name, inner in (("Middle", "Leaf"), ("Top", "Middle")):
            schema = json.dumps({"type": "record", "name": name, "fields": [{"name": "f", "type": inner}]})
            self.ok(self.registry.post(f"/subjects/:.team:{name.lower()}/versions",
                                       {"schema": schema, "references": [{"name": inner, "subject": inner.lower(), "version": 1}]}))
        self.ok(self.rest.post(f"{self.v3}/topics/{topic}/records", {"value": {"subject": ":.team:top", "data": {"f": {"f": "RIGHT"}}}}))
        self.assertEqual(self.stored(topic)[0]["value"][5:], "\0")

    def test_a_new_version_is_used_at_once_and_outlasts_the_registry(self):
        registry = self.platform.start("registry")
        rest = self.start_proxy({"schema.registry.url": registry.url, "highwater.rest.schema.cache.ms": 1_000_000, "producer.max.block.ms": 200})
        topic = self.topic()
        self.register(f"{topic}-value", ORDER.replace('"note"', '"old"'))
        self.ok(rest.post(f"/events/{topic}", {"id": 1}))
        second = self.register(f"{topic}-value", ORDER)
        self.assertEqual(self.ok(rest.post(f"/events/{topic}", {"id": 1, "note": "new"}))["schema_id"], second)
        registry.kill()
        self.fails(rest.post(f"/events/{topic}", {"id": "x"}), 42203)
        self.assertEqual(self.ok(rest.post(f"/events/{topic}", {"id": 2}))["schema_id"], second)
        self.fails(rest.post("/events/unknown", {"id": 2}), 503, "schema=none")
        self.fails(rest.post("/events/unknown?schema=none", {"id": 2}), 40401)

    def test_concurrent_requests_get_their_own_offsets(self):
        topic = self.topic()
        with ThreadPoolExecutor(16) as pool:
            offsets = list(pool.map(lambda n: self.ok(self.rest.post(f"/events/{topic}?schema=none", str(n)))["offsets"][0]["offset"], range(200)))
        self.assertEqual({record["offset"]: int(record["value"]) for record in self.stored(topic)}, dict(zip(offsets, range(200))))
        self.assertGreaterEqual(self.rest.metrics()["highwater_rest_produced_records_total"], 200)

    def test_a_request_may_exceed_the_producers_buffer(self):
        rest, topic = self.start_proxy({"producer.buffer.memory": 100_000}), self.topic()
        self.assertEqual(self.ok(rest.post(f"/events/{topic}", [[n, "x" * 1000] for n in range(1000)]))["stored"], 1000)
        self.assertEqual([json.loads(record["value"])[0] for record in self.stored(topic)], list(range(1000)))

    def test_v2_round_trips_every_format(self):
        for embedding, schema, value in [("binary", None, b64(b"\0\xff")), ("json", None, {"id": [2**63 - 1]}),
                                         ("avro", ORDER, {"id": 2**63 - 1, "note": {"string": "é"}}),
                                         ("protobuf", PROTO, {"id": 7, "note": "é"}), ("jsonschema", JSON_SCHEMA, {"id": 7})]:
            with self.subTest(embedding):
                topic = self.topic()
                records = [{"key": value, "value": value}, {"value": None}]
                first = self.ok(self.rest.post(f"/topics/{topic}", {"key_schema": schema, "value_schema": schema, "records": records}, v2(embedding)))
                self.assertEqual(first["offsets"][1], {"partition": 0, "offset": 1, "error_code": None, "error": None})
                self.assertEqual(first["value_schema_id"] is None, schema is None)
                self.ok(self.rest.post(f"/topics/{topic}/partitions/0", {"value_schema_id": first["value_schema_id"], "records": [{"value": value}]},
                                       v2(embedding)))
                path = self.consumer(topic, embedding)
                self.assertEqual(self.read(path, 3), [{"topic": topic, "key": key, "value": each, "partition": 0, "offset": offset}
                                                      for offset, (key, each) in enumerate([(value, value), (None, None), (None, value)])])
                self.ok(self.rest.delete(path), 204)

    def test_v2_refuses_bad_requests_without_registering(self):
        topic, good = self.topic(), {"value": {"id": 1, "note": None}}
        for embedding, body, code in [
                ("avro", {"records": [good]}, 42202), ("avro", {"value_schema": ORDER, "records": [good | {"key": 1}]}, 42201),
                ("avro", {"value_schema": ORDER, "records": [good, {"value": {"id": "x"}}]}, 42203),
                ("avro", {"value_schema": "{", "records": [good]}, 42205), ("avro", {"value_schema_id": 9999, "records": [good]}, 42205),
                ("avro", {"key_schema": '"int"', "value_schema": ORDER, "records": [{"key": 1, "value": 1}]}, 42203),
                ("jsonschema", {"value_schema": JSON_SCHEMA, "records": [{"value": {}}]}, 42203),
                ("json", {"records": []}, 422), ("json", {"records": [{"valu": 1}]}, 422), ("json", "{", 400), ("xml", {}, 415),
                ("json", {"records": [{"value": 1}, {"value": 1, "partition": 1}]}, 40402), ("binary", {"records": [{"value": "!"}]}, 422)]:
            self.fails(self.rest.post(f"/topics/{topic}", body, v2(embedding)), code)
        self.fails(self.rest.post(f"/topics/{topic}", {"records": [good]}), 422, "format is binary")
        self.assertEqual((self.stored(topic), self.registry.get(f"/subjects?subjectPrefix={topic}-").json()), ([], []))
        self.register(f"{topic}-value", ORDER)
        self.fails(self.rest.post(f"/topics/{topic}", {"value_schema": '"int"', "records": [{"value": 1}]}, v2("avro")), 409)

    def test_a_member_that_the_schema_lacks_is_refused_by_every_api(self):
        closed = json.dumps(json.loads(JSON_SCHEMA) | {"additionalProperties": False})
        for embedding, kind, schema, good in (("avro", "AVRO", ORDER, {"id": 1, "note": None}), ("protobuf", "PROTOBUF", PROTO, {"id": 1}),
                                              ("jsonschema", "JSON", closed, {"id": 1})):
            with self.subTest(embedding):
                topic, data = self.topic(), good | {"amount": 1234}
                for part in ("key", "value"):
                    number = self.register(f"{topic}-{part}", schema, kind)
                    self.fails(self.rest.post(f"/topics/{topic}", {f"{part}_schema_id": number, "records": [{part: data}]}, v2(embedding)), 42203, "amount")
                    self.fails(self.rest.post(f"{self.v3}/topics/{topic}/records", {part: {"data": data}}), 400, "amount")
                batch = self.ok(self.rest.post(f"{self.v3}/topics/{topic}/records:batch", {"entries": [{"id": "a", "value": {"data": data}}]}), 207)
                self.assertIn("amount", batch["failures"][0]["message"])
                self.fails(self.rest.post(f"/events/{topic}", data), 42203, "amount")
                self.assertEqual(self.ok(self.rest.get(f"/topics/{topic}/partitions/0/offsets"))["end_offset"], 0)

    def test_consumers_skip_aborted_records(self):
        topic, speaker = self.topic(), Speaker(self.platform.node.port)
        self.addCleanup(speaker.close)
        producer = txn_client.Producer(speaker, topic, joins=True)
        self.assertEqual(producer.begin(), 0)
        for value, commits in ((b'"aborted"', False), (b'"committed"', True)):
            self.assertEqual((producer.put(topic, 0, [value]), producer.end(commits=commits)), (0, 0))
        self.assertEqual([each["value"] for each in self.read(self.consumer(topic), 1)], ["committed"])

    def test_a_topic_in_use_is_deleted_only_with_a_confirmation(self):
        topic = self.topic()
        self.ok(self.rest.post(f"/events/{topic}", "1"))
        consumer, path = self.consumer(topic), f"{self.v3}/topics/{topic}"
        self.read(consumer, 1)
        self.fails(self.rest.delete(path), 409, f"group {topic}", "confirm=true")
        self.ok(self.rest.get(path))
        self.ok(self.rest.delete(f"{path}?confirm=true"), 204)
        self.ok(self.rest.delete(consumer), 204)

    def test_v2_describes_topics(self):
        topic = self.topic(2)
        self.ok(self.rest.post(f"/events/{topic}?partition=1", "1 2"))
        self.assertIn(topic, self.ok(self.rest.get("/topics")))
        broker = self.ok(self.rest.get("/brokers"))["brokers"][0]
        described = self.ok(self.rest.get(f"/topics/{topic}"))
        self.assertEqual(described["configs"]["cleanup.policy"], "delete")
        self.assertEqual(described["partitions"][1], {"partition": 1, "leader": broker, "replicas": [{"broker": broker, "leader": True, "in_sync": True}]})
        self.assertEqual(self.ok(self.rest.get(f"/topics/{topic}/partitions/1/offsets")), {"beginning_offset": 0, "end_offset": 2})
        self.fails(self.rest.get("/topics/missing"), 40401)
        self.fails(self.rest.get(f"/topics/{topic}/partitions/2"), 40402)

    def test_only_returned_records_are_committed(self):
        topic = self.topic()
        self.ok(self.rest.post(f"/events/{topic}", list(range(10))))
        path = self.consumer(topic)
        self.assertEqual([record["value"] for record in self.read(path, 3, query="?max_bytes=3")], [0, 1, 2])
        self.ok(self.rest.delete(path), 204)
        self.fails(self.rest.get(f"{path}/records"), 40403)
        self.assertEqual([record["value"] for record in self.read(self.consumer(topic), 7)], list(range(3, 10)))

    def test_consumers_assign_seek_and_commit(self):
        topic = self.topic()
        partition = {"topic": topic, "partition": 0}
        self.ok(self.rest.post(f"/topics/{topic}", {"records": [{"value": b64(text)} for text in (b"0", b"broken", b"2")]}, v2("binary")))
        path = self.consumer(topic, name="a/é", **{"auto.commit.enable": "false"})
        self.fails(self.rest.post(f"/consumers/{topic}", {"name": "a/é"}), 40902)
        self.fails(self.rest.post(f"/consumers/{topic}", {"auto.offset.reset": "never"}), 42204)
        self.fails(self.rest.get(f"{path}/records", {"Accept": "application/vnd.kafka.avro.v2+json"}), 40601)
        self.fails(self.rest.post(f"{path}/assignments", {"partitions": [partition]}), 40903)
        self.assertEqual(self.ok(self.rest.get(f"{path}/subscription")), {"topics": [topic]})
        self.ok(self.rest.delete(f"{path}/subscription"), 204)
        self.fails(self.rest.post(f"{path}/positions/end", {"partitions": [partition]}), 40903)
        self.ok(self.rest.post(f"{path}/assignments", {"partitions": [partition]}), 204)
        self.assertEqual(self.ok(self.rest.get(f"{path}/assignments")), {"partitions": [partition]})
        self.assertEqual(self.read(path, 1)[0]["value"], 0)
        for _ in range(2):
            self.fails(self.rest.get(f"{path}/records?timeout=60000"), 50002, f"{topic}-0 at offset 1")
        self.ok(self.rest.post(f"{path}/positions", {"offsets": [partition | {"offset": 2}]}), 204)
        self.assertEqual(self.read(path, 1)[0]["value"], 2)
        self.ok(self.rest.post(f"{path}/offsets", {"offsets": [partition | {"offset": 0}]}))
        self.assertEqual(self.ok(self.rest.request("GET", f"{path}/offsets", {"partitions": [partition]}))["offsets"][0]["offset"], 1)
        self.ok(self.rest.post(f"{path}/positions/beginning", {"partitions": [partition]}), 204)
        self.assertEqual(self.read(path, 1)[0]["offset"], 0)

    def test_consumers_seek_to_a_time(self):
        topic = self.topic()
        partition = {"topic": topic, "partition": 0}
        for year in (2020, 2022):
            self.ok(self.rest.post(f"{self.v3}/topics/{topic}/records", {"timestamp": f"{year}-01-01T00:00:00Z", "value": {"type": "JSON", "data": year}}))
        path = self.consumer(topic)
        self.read(path, 2)
        self.ok(self.rest.post(f"{path}/positions", {"timestamps": [partition | {"timestamp": "2021-01-01T00:00:00Z"}]}), 204)
        self.assertEqual([record["value"] for record in self.read(path, 1)], [2022])
        self.ok(self.rest.post(f"{path}/positions", {"timestamps": [partition | {"timestamp": "2030-01-01T00:00:00Z"}]}), 204)
        self.assertEqual(self.ok(self.rest.get(f"{path}/records?timeout=0")), [])
        self.fails(self.rest.post(f"{path}/positions", {"timestamps": [partition | {"timestamp": "soon"}]}), 422)
        self.fails(self.rest.post(f"{path}/positions", {"timestamps": [partition | {"partition": 1, "timestamp": "2021-01-01T00:00:00Z"}]}), 40903)

    def test_consumers_are_limited_and_expire(self):
        full = self.start_proxy({"highwater.rest.max.consumers": 1})
        self.ok(full.post("/consumers/g"))
        self.assertEqual(full.post("/consumers/g").status, 503)
        rest = self.start_proxy({"highwater.rest.max.consumers": 1, "consumer.instance.timeout.ms": 1})
        self.ok(rest.post("/consumers/g"))
        until(PATIENCE, "the expiry", lambda: rest.metrics()["highwater_rest_consumers"] == 0)
        self.ok(rest.post("/consumers/g"))

    def test_a_stop_commits_and_leaves_the_group(self):
        rest, topic = self.start_proxy({}), self.topic()
        self.ok(rest.post(f"/events/{topic}", "1 2"))
        self.ok(rest.post(f"/consumers/{topic}", {"name": "c", "auto.offset.reset": "earliest"}))
        path, group = f"/consumers/{topic}/instances/c", f"{self.v3}/consumer-groups/{topic}"
        self.ok(rest.post(f"{path}/subscription", {"topic_pattern": f"{topic}|none"}), 204)
        self.read(path, 2, rest)
        member = self.ok(self.rest.get(f"{group}/consumers"))["data"][0]
        assignments = self.ok(self.rest.get(member["assignments"]["related"].removeprefix(self.rest.url)))
        self.assertEqual(assignments["data"][0]["topic_name"], topic)
        self.assertEqual(rest.stop(), 0, rest.output)
        self.assertNotIn("no effect", rest.output)
        self.ok(self.rest.post(f"/events/{topic}", "3 4 5"))
        self.assertEqual(self.ok(self.rest.get(group))["state"], "EMPTY")
        self.assertIs(self.ok(self.rest.get(group))["is_mixed_consumer_group"], False)
        self.assertIn(topic, [each["consumer_group_id"] for each in self.ok(self.rest.get(f"{self.v3}/consumer-groups"))["data"]])
        lag = self.ok(self.rest.get(f"{group}/lags/{topic}/partitions/0"))
        self.assertEqual((lag["current_offset"], lag["log_end_offset"], lag["lag"]), (2, 5, 3))
        self.assertEqual(self.ok(self.rest.get(f"{group}/lag-summary"))["total_lag"], 3)
        self.fails(self.rest.get(f"{self.v3}/consumer-groups/missing"), 404)

    def test_v3_produces_one_record(self):
        topic = self.topic(2)
        path = f"{self.v3}/topics/{topic}/records"
        result = self.ok(self.rest.post(path, {"partition_id": 1, "timestamp": "2020-01-02T03:04:05+01:00",
                                               "headers": [{"name": "h", "value": b64(b"v")}], "key": {"type": "STRING", "data": "k"},
                                               "value": {"type": "AVRO", "schema": '"string"', "data": "text"}}))
        self.assertEqual((result["error_code"], result["partition_id"], result["timestamp"], result["key"], result["value"]["subject"]),
                         (200, 1, "2020-01-02T02:04:05.000Z", {"type": "STRING", "size": 1}, f"{topic}-value"))
        record = self.stored(topic)[0]
        self.assertEqual((record["timestamp"], record["headers"], record["value"][-4:]), (1577930645000, [{"key": "h", "value": "v"}], "text"))
        for choice in ({}, {"schema_version": 1}, {"schema_id": result["value"]["schema_id"]}):
            self.assertEqual(self.ok(self.rest.post(path, {"value": choice | {"data": "more"}}))["value"]["size"], 10)
        named = {"type": "AVRO", "schema": ORDER, "subject_name_strategy": "TOPIC_RECORD_NAME", "data": {"id": 1, "note": None}}
        self.assertEqual(self.ok(self.rest.post(path, {"value": named}))["value"]["subject"], f"{topic}-Order")
        for body in ({"value": {"data": 1}}, {"key": {"data": 1}}, {"value": {"type": "XML"}}, {"timestamp": "today"}, {"x": 1}, "{", ""):
            self.fails(self.rest.post(path, body), 400)

    def test_v3_answers_each_record_of_a_stream_before_its_end(self):
        topic = self.topic()
        with socket.create_connection(("127.0.0.1", self.rest.port), PATIENCE) as connection:
            connection.sendall(f"POST {self.v3}/topics/{topic}/records HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n".encode())
            response = http.client.HTTPResponse(connection)
            response.begin()
            results = map(json.loads, response)

            def send(text):
                connection.sendall(f"{len(text):x}\r\n{text}\r\n".encode())

            record = '{"value":{"type":"JSON","data":1}}'
            send(record + record[:9])
            self.assertEqual(next(results)["offset"], 0)
            send(record[9:] + '{"partition_id":5}{"value":1}' + record * 5000)
            self.assertEqual([next(results)["error_code"] for _ in range(3)], [200, 40402, 400])
            self.assertEqual([next(results)["offset"] for _ in range(5000)], list(range(2, 5002)))
            send("{,}" + record)
            self.assertEqual(next(results)["error_code"], 400)
        self.assertEqual(self.ok(self.rest.get(f"/topics/{topic}/partitions/0/offsets"))["end_offset"], 5002)

    def test_v3_answers_a_batch_by_id(self):
        topic = self.topic()
        path, value = f"{self.v3}/topics/{topic}/records:batch", {"value": {"type": "JSON", "data": 1}}
        entries = [value | {"id": "a"}, {"id": "b", "value": 1}, value | {"id": "c", "partition_id": 3}, value | {"id": "d"}]
        result = self.ok(self.rest.post(path, {"entries": entries}), 207)
        self.assertEqual([(each["id"], each["offset"], each["value"]["size"]) for each in result["successes"]], [("a", 0, 1), ("d", 1, 1)])
        self.assertEqual([(each["id"], each["error_code"]) for each in result["failures"]], [("b", 400), ("c", 40402)])
        for bad in ([], [value], entries[:1] * 2, [value | {"id": 1}], [1]):
            self.fails(self.rest.post(path, {"entries": bad}), 42208)
        offsets = self.ok(self.rest.get(f"{self.v3}/topics/{topic}/partitions/0/offset"))
        self.assertEqual((offsets["earliest_offset"], offsets["latest_offset"]), (0, 2))

    def test_v3_validates_without_changing(self):
        topic, name = self.topic(), next(NAMES)
        body = {"topic_name": name, "partitions_count": 2, "validate_only": True}
        self.assertEqual(self.ok(self.rest.post(f"{self.v3}/topics", body))["partitions_count"], 2)
        self.fails(self.rest.post(f"{self.v3}/topics", body | {"replication_factor": 9}), 40002)
        broker = self.ok(self.rest.get("/brokers"))["brokers"][0]
        self.ok(self.rest.post(f"{self.v3}/topics", {"topic_name": name, "replicas_assignments": {"0": [broker]}}), 201)
        configs = f"{self.v3}/topics/{topic}/configs"
        self.ok(self.rest.post(f"{configs}:alter", {"data": [{"name": "retention.ms", "value": "99000"}], "validate_only": True}), 204)
        self.fails(self.rest.post(f"{configs}:alter", {"data": [{"name": "retention.ms", "value": "soon"}], "validate_only": True}), 40002)
        self.ok(self.rest.put(f"{configs}/retention.bytes", {"value": "99000"}), 204)
        until(PATIENCE, "the later change", lambda: self.rest.get(f"{configs}/retention.bytes").json()["value"] == "99000")
        self.assertTrue(self.ok(self.rest.get(f"{configs}/retention.ms"))["is_default"])

    def test_v3_links_lead_to_replicas_and_reassignments(self):
        topic = self.topic()

        def follow(resource, link):
            return self.rest.get(resource[link]["related"].removeprefix(self.rest.url))

        for path in (self.v3, f"{self.v3}/topics/{topic}"):
            self.assertEqual(self.ok(follow(self.ok(self.rest.get(path)), "partition_reassignments"))["data"], [])
        self.fails(follow(self.ok(self.rest.get(f"{self.v3}/topics/{topic}/partitions/0")), "reassignment"), 404, "not being reassigned")
        broker = self.ok(self.rest.get(f"{self.v3}/brokers"))["data"][0]
        self.assertIn(topic, [each["topic_name"] for each in self.ok(follow(broker, "partition_replicas"))["data"]])

    def test_v3_administers_topics(self):
        topic = self.topic(2)
        path = f"{self.v3}/topics/{topic}"
        self.fails(self.rest.post(f"{self.v3}/topics", {"topic_name": topic}), 40002)
        self.fails(self.rest.get("/v3/clusters/other/topics"), 404)
        self.assertEqual(self.ok(self.rest.get(path))["metadata"],
                         {"self": self.rest.url + path, "resource_name": f"crn:///kafka={self.v3.split('/')[-1]}/topic={topic}"})
        self.ok(self.rest.post(f"/events/{topic}", "1"))
        self.assertEqual(self.ok(self.rest.request("PATCH", path, {"partitions_count": 3}))["partitions_count"], 3)
        until(PATIENCE, "the new partition", lambda: self.rest.post(f"/events/{topic}?partition=2", "1").status == 200)
        leader = self.ok(self.rest.get(f"{path}/partitions/2"))["leader"]["related"].removeprefix(self.rest.url)
        broker = self.ok(self.rest.get(leader))["broker"]["related"].removeprefix(self.rest.url)
        self.assertEqual(self.ok(self.rest.get(broker))["port"], self.platform.node.port)
        self.assertEqual(self.ok(self.rest.get(f"{broker}/configs/auto.create.topics.enable"))["value"], "false")
        self.ok(self.rest.put(f"{path}/configs/retention.ms", {"value": "99000"}), 204)
        until(PATIENCE, "the change", lambda: self.rest.get(f"{path}/configs/retention.ms").json()["value"] == "99000")
        self.ok(self.rest.post(f"{path}/configs:alter", {"data": [{"name": "retention.ms", "operation": "DELETE"}]}), 204)
        until(PATIENCE, "the default", lambda: self.rest.get(f"{path}/configs/retention.ms").json()["is_default"])
        self.fails(self.rest.put(f"{path}/configs/retention.ms", {"value": "soon"}), 40002)
        self.ok(self.rest.delete(path), 204)
        until(PATIENCE, "the deletion", lambda: self.rest.get(path).json().get("error_code") == 40403)

    def test_settings_that_break_a_promise_stop_the_start(self):
        for setting in ("producer.acks=0", "schema.registry.url=ftp://localhost", "api.endpoints.blocklist=api.v3.topics"):
            done = self.platform.command("rest", "--override", setting, "--override", f"listeners=http://127.0.0.1:{free_port()}")
            self.assertEqual(done.returncode, 78, done.stderr)
            self.assertIn(setting.split("=")[0], done.stderr)
            self.assertNotIn("url: schema.registry.url", done.stderr)


class Outage(unittest.TestCase):
    def test_requests_wait_for_the_broker_up_to_a_limit(self):
        with Platform(BINARY) as platform, ThreadPoolExecutor(1) as pool:
            rest = platform.start("rest", {"schema.registry.url": "", "highwater.rest.max.pending.bytes": 1, "shutdown.graceful.ms": 0})

            def post_without_broker(body):
                platform.broker.kill()
                waiting = pool.submit(rest.post, "/events/t", body)
                until(PATIENCE, "the pending record", lambda: rest.metrics()["highwater_rest_pending_bytes"])
                return waiting

            self.assertEqual(rest.post("/events/t", "1").status, 200)
            waiting = post_without_broker("2")
            self.assertEqual((rest.post("/events/t", "3").status, waiting.done()), (503, False))
            platform.start_broker()
            self.assertEqual(waiting.result().json()["offsets"], [{"partition": 0, "offset": 1}])
            self.assertEqual(platform.tool("consume", "t", "-e"), "1\n2\n")
            waiting = post_without_broker("4")
            self.assertEqual(rest.stop(), 0, rest.output)
            self.assertTrue(waiting.exception() or waiting.result().status >= 500)


class SecureProxy(ProxyTest):
    secure = True

    def test_requests_act_as_their_user(self):
        topic, other = self.topic(), self.topic()
        alice = self.rest.as_user(self.platform.add_user("alice"))
        self.platform.allow("alice", "Write", "--topic", topic)
        body = {"value_schema": '"int"', "records": [{"value": 1}]}
        until(PATIENCE, "the permission", lambda: alice.post(f"/topics/{topic}", body, v2("avro")).status == 200)
        self.assertEqual(self.rest.as_user(None).post(f"/events/{topic}", "1").status, 401)
        self.fails(alice.post(f"/events/{other}", "1"), 40301)
        self.fails(alice.post(f"{self.v3}/topics/{topic}/records", {"value": {"type": "AVRO", "schema": '"int"', "subject": other, "data": 1}}), 40301)
        self.fails(alice.delete(f"{self.v3}/topics/{topic}"), 40301)
        self.assertEqual(self.ok(alice.get("/topics")), [topic])
        self.fails(alice.post(f"/consumers/{topic}", {}), 40301, "READ on group")
        self.platform.allow("alice", "Read", "--group", topic)
        until(PATIENCE, "the permission", lambda: alice.post(f"/consumers/{topic}", {}).status == 200)
        hers = self.consumer(topic, "avro", alice)
        self.fails(alice.get(f"{hers}/records?timeout=60000"), 40301, topic)
        self.ok(alice.delete(hers), 204)
        path = self.consumer(topic, "avro")
        self.fails(alice.get(f"{path}/records"), 40403)
        self.fails(alice.delete(path), 40403)
        self.assertEqual(self.read(path, 1)[0]["value"], 1)
        self.assertEqual(self.platform.command("consume", topic, "-s", "-e", "-b", self.platform.bootstrap, "--registry", self.registry.url,
                                               "--command-config", self.platform.client_file).stdout, "1\n")


if __name__ == "__main__":
    unittest.main()
