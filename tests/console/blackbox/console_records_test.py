"""The console's routes that filter, decode, copy, export and import records."""

import base64
import http.client
import json
import re
import struct
import subprocess
import time
import unittest
import zlib
from typing import Any
from urllib.parse import urlencode

from tests.harness.paths import BINARY, DOCS
from tests.harness.schema_registry import ok, register
from tests.harness.schema_registry import record as avro_record
from tests.harness.servers import free_port
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, txn_client
from tests.harness.wire.kafka_wire import Connection, crc32c, leader_of, record_batch

START = 1_700_000_000_000
LOGICAL_TYPES = {
    "day": ({"type": "int", "logicalType": "date"}, 19783, "2024-03-01"),
    "at": ({"type": "long", "logicalType": "timestamp-micros"}, -1, "1969-12-31T23:59:59.999999Z"),
    "local": ({"type": "long", "logicalType": "local-timestamp-millis"}, 1709294400005, "2024-03-01T12:00:00.005"),
    "time": (["null", {"type": "int", "logicalType": "time-millis"}], 3723004, "01:02:03.004"),
    "never": ({"type": "long", "logicalType": "timestamp-millis"}, 2**63 - 1, 2**63 - 1),
    "price": ({"type": "bytes", "logicalType": "decimal", "precision": 5, "scale": 2}, 19.9, 19.9),
    "big": ({"type": "bytes", "logicalType": "big-decimal"}, "Ag8C", 1.5),
    "id": ({"type": "fixed", "name": "Id", "size": 16, "logicalType": "uuid"}, "AAECAwQFBgcICQoLDA0ODw==", "00010203-0405-0607-0809-0a0b0c0d0e0f"),
    "span": ({"type": "fixed", "name": "Span", "size": 12, "logicalType": "duration"}, "AQAAAAIAAAADAAAA", {"months": 1, "days": 2, "milliseconds": 3}),
}
TWINS = [json.loads(avro_record(name, n="int")) for name in ("Paid", "Cancelled")]


def lines(*records: Any) -> bytes:
    return "\n".join(map(json.dumps, records)).encode()


def hex_field(content: bytes) -> dict[str, str]:
    return {"format": "hex", "text": content.hex()}


def continuation(step: dict[str, Any], target: str) -> dict[str, Any]:
    return {key: step[key] for key in ("cursor", "topic_id", "target_id")} | {"target": target}


class Records(unittest.TestCase):
    platform: Platform
    registry: Service
    console: Service

    @classmethod
    def setUpClass(cls) -> None:
        settings = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}
        cls.platform = cls.enterClassContext(Platform(BINARY, settings))
        cls.registry = cls.platform.start("registry")
        cls.console = cls.platform.start("console", {"schema.registry.url": cls.registry.url, "request.timeout.ms": 60_000,
                                                     "default.api.timeout.ms": 60_000})

    def post(self, path: str, body: Any = None, status: int = 200, **query: Any) -> Any:
        response = self.console.post(f"/api/topics{path}?{urlencode(query)}", body)
        self.assertEqual(response.status, status, response)
        return response.json()

    def create(self, name: str, partitions: int = 1, **config: str) -> None:
        self.post("", {"name": name, "partitions": partitions, "config": {"retention.ms": "-1"} | config})
        until(PATIENCE, name, lambda: self.console.get(f"/api/topics/{name}").json().get("records") == 0)

    def write(self, topic: str, partition: int, values: list[bytes], timestamp: int = START) -> None:
        with Connection(self.platform.node.port) as connection:
            leader_of(connection, topic, partition)
            self.assertEqual(connection.produce_batch(topic, partition, record_batch(values, timestamp))[0], 0)

    def export(self, topic: str, **query: Any) -> bytes:
        response = self.console.get(f"/api/topics/{topic}/export?{urlencode(query)}")
        self.assertEqual(response.status, 200, response)
        return bytes(response.body)

    def records(self, topic: str, **query: Any) -> list[Any]:
        return sorted(map(json.loads, self.export(topic, **query).splitlines()), key=lambda record: (record["partition"], record["offset"]))

    def values(self, topic: str, **query: Any) -> list[str]:
        return [record["value"]["text"] for record in self.records(topic, **query)]

    def register(self, subject: str, schema: Any) -> None:
        self.assertEqual(self.registry.post(f"/subjects/{subject}/versions", {"schema": json.dumps(schema)}).status, 200)

    def test_a_condition_selects_records_in_a_search_a_scan_a_tail_and_an_export(self) -> None:
        self.create("orders", 2)
        for partition in 0, 1:
            self.write("orders", partition, [b'{"n": %d}' % n for n in range(partition, 3000, 2)] + [b"no JSON"], START + partition)
        where, expected = "n % 1000 = 7 OR n = 8", ['{"n": 8}', '{"n": 7}', '{"n": 1007}', '{"n": 2007}']
        self.assertEqual(self.values("orders", where=where), expected)
        self.assertEqual(self.values("orders", where=where, filter="00"), expected[2:])
        self.assertEqual(self.values("orders", where=where, to="offset", until=503), expected[:3])
        self.assertEqual(self.values("orders", where=where, to="time", until=START + 1), expected[:1])
        page = self.post("/orders/search", where=where)
        self.assertEqual([record["value"]["text"] for record in page["records"]], expected[::-1])
        self.assertEqual((page["scanned"], page["total"], page["filter"]["unevaluated"], page["cursor"]), (3002, 3002, 2, None))
        last = json.loads(self.console.post(f"/api/topics/orders/scan?{urlencode({'where': where})}").text.splitlines()[-1])
        self.assertEqual((last["done"], last["records"]), (True, page["records"]))
        with self.console.open("POST", f"/api/topics/orders/tail?{urlencode({'where': where})}", {}) as tail:
            self.write("orders", 0, [b'{"n": 9}', b'{"n": 5007}'])
            line = next(line for line in map(json.loads, tail) if line["records"])
        self.assertEqual([record["value"]["text"] for record in line["records"]], ['{"n": 5007}'])
        self.assertIn("line 1:6", self.post("/orders/scan", None, 400, where="n = 1; DROP STREAM orders")["message"])

    def test_an_export_reports_the_records_on_which_its_condition_failed(self) -> None:
        self.create("uneven")
        self.write("uneven", 0, [b'{"n": 1}', b'{"n": "text"}', b'{"n": 2}', b"no JSON", b'{"n": 0}'])
        path = "/api/topics/uneven/export?where=n%3E0"
        download = self.console.get(path)
        self.assertEqual((download.headers["Highwater-Unevaluated-Records"], len(download.text.splitlines())), ("2", 2))
        report = self.console.get(f"{path}&check=true").json()["filter"]
        self.assertEqual(report["unevaluated"], 2)
        self.assertIn("Partition 0, offset 1: ", report["problem"])
        self.assertEqual(self.console.get(f"{path}&to=offset&until=0").headers["Highwater-Unevaluated-Records"], "0")
        self.assertEqual(self.console.get(f"{path}&unevaluated=2").body, download.body)
        self.assertRaises((http.client.HTTPException, ConnectionError), self.console.get, f"{path}&unevaluated=1")
        self.assertEqual(self.console.get(f"{path}&unevaluated=-1").status, 400)

    def test_an_import_refuses_seconds_and_counts_what_retention_would_delete(self) -> None:
        self.create("recent", **{"retention.ms": "3600000"})
        path = "/api/topics/recent/import?format=csv&check=true"
        self.assertIn("Line 2: the timestamp 1709294400 looks like seconds", self.console.post(path, b"key,value,timestamp\na,b,1709294400\n").text)
        rows = b"key,value,timestamp\na,b,1709294400000\nc,d,\n"
        self.assertEqual([self.console.post(path + more, rows).json()["expired"] for more in ("", "&timestamps=now")], [1, 0])

    def test_a_slow_scan_reports_its_progress(self) -> None:
        self.create("slow")
        self.write("slow", 0, [b"x"] * 5000)
        where = "LEN(REPLACE(RPAD(value, 200000, 'y'), 'y', 'z')) = 0"
        with self.console.open("POST", f"/api/topics/slow/scan?{urlencode({'where': where, 'from': 'oldest'})}") as scan:
            page = next(page for page in map(json.loads, scan) if page["scanned"])
        self.assertLess(page["scanned"], page["total"])
        self.assertEqual(("done" in page, page["cursor"][0][2]), (False, 5000))

    def test_logical_types_and_committed_offsets_are_readable(self) -> None:
        self.create("typed")
        self.register("typed-value", {"type": "record", "name": "Typed", "fields": [{"name": name, "type": it[0]} for name, it in LOGICAL_TYPES.items()]})
        self.post("/typed/records", {"value": {"format": "schema", "text": json.dumps({name: it[1] for name, it in LOGICAL_TYPES.items()})}})
        self.assertEqual(list(map(json.loads, self.values("typed", where="day = '2024-03-01' AND price = 19.9"))),
                         [{name: it[2] for name, it in LOGICAL_TYPES.items()}])
        for where, found in {"local >= '2024-03-01T12:00:00Z'": 1, "local > '2024-03-01T13:00:00+01:00'": 1, "local > '2024-03-01T11:30:00-01:00'": 0,
                             "`at` < '1970-01-01T00:00:00Z' AND `at` LIKE '%.999999Z'": 1, "`time` = '01:02:03.004'": 1,
                             "day BETWEEN '2024-02-29' AND '2024-03-01'": 1, "SUBSTRING(day, 1, 4) = '2024'": 1}.items():
            self.assertEqual(len(self.values("typed", where=where)), found, where)
        self.assertEqual(self.post("/typed/search", where="local > '1 March 2024'")["filter"]["unevaluated"], 1)
        speaker = group_client.Speaker(self.platform.node.port)
        self.addCleanup(speaker.close)
        group_client.commit(speaker, "readers", {"typed": {0: 1}})
        commit, = self.values("__consumer_offsets", where="key->data->`group` = 'readers' AND key->data->topic = 'typed'")
        self.assertEqual(json.loads(commit)["data"]["offset"], 1)

    def test_a_copy_and_an_imported_export_have_the_same_records(self) -> None:
        self.create("source", 2)
        self.register("source-value", {"type": "record", "name": "N", "fields": [{"name": "n", "type": "int"}]})
        fields = [{"format": "schema", "text": '{"n": 1}'}, None, "", "=1+1", "0x00", "größe\r\n", "x" * 100_000,
                  *map(hex_field, (b"\xff\x00", b"\x81\xa1k\x01", b"\x08\x96\x01", struct.pack(">q", 7)))]
        for i, field in enumerate(fields):
            headers = [{"key": "h", "value": field if i else "a"}, {"key": "h", "value": "b"}]
            self.post("/source/records", {"key": field if i else None, "value": field, "headers": headers, "partition": i % 2})
        expected = self.records("source", key_format="hex", value_format="hex")
        for target in "jsonl", "csv", "copy":
            self.create(target, 2)
            self.register(f"{target}-value", "int")  # exact bytes are not encoded again
            reply = self.post("/source/copy", {"target": target}) if target == "copy" else \
                self.post(f"/{target}/import", self.export("source", format=target), format=target)
            self.assertEqual(reply["written"], len(fields))
            self.assertEqual(self.records(target, key_format="hex", value_format="hex"), expected, target)

    def test_a_copy_continues_at_its_cursor_and_notices_removed_records(self) -> None:
        self.create("long", 3)
        self.create("short")
        for partition in range(3):
            self.write("long", partition, [b"%d" % n for n in range(partition, 30, 3)])
        self.assertIn("no partition 1", self.post("/long/copy", {"target": "short"}, 400)["message"])
        for target, status in ("long", 400), ("_schemas", 400), ("missing", 404):
            self.post("/long/copy", {"target": target}, status)
        options = {"partitions": "key", "timestamps": "now", "limit": 7, "where": "CAST(value AS INT) <> 4"}
        steps = [self.post("/long/copy", {"target": "short"}, **options)]
        self.write("long", 0, [b"99"])
        while steps[-1]["cursor"]:
            steps.append(self.post("/long/copy", continuation(steps[-1], "short"), **options))
        self.assertEqual([step["remaining"] for step in steps], [23, 16, 9, 2, 0])
        self.assertEqual(sum(step["written"] for step in steps), 29)
        self.assertEqual(sorted(map(int, self.values("short"))), [n for n in range(30) if n != 4])
        self.assertGreater(self.records("short")[0]["timestamp"], START)
        self.post("/long/copy", continuation(steps[0], "short") | {"target_id": "other"}, 410, **options)
        self.assertEqual(self.console.delete("/api/topics/long/records?confirm=true").status, 200)
        self.assertRegex(self.post("/long/copy", continuation(steps[0], "short"), 400, **options)["message"], "^Wrote 0 records. .* were removed")

    def test_a_copy_stops_at_the_record_that_the_target_would_refuse(self) -> None:
        self.create("mixed")
        self.post("/mixed/import", b"\n".join([b"a" * 1000] * 1500 + [b"b" * 200_000] + [b"c" * 1000] * 1500), format="lines")
        self.create("small", **{"max.message.bytes": "100000"})
        failure = self.post("/mixed/copy", {"target": "small"}, 413)
        self.assertEqual((failure["written"], failure["uncertain"], len(self.records("small"))), (1500, 0, 1500))
        self.assertRegex(failure["message"], "^Wrote 1500 records. The record at offset 1500 of partition 0 failed")

    def test_an_import_refuses_what_the_broker_would_before_it_writes(self) -> None:
        now = int(time.time() * 1000)
        self.create("ruled", **{"cleanup.policy": "compact", "max.message.bytes": "1000", "message.timestamp.before.max.ms": "86400000"})
        good = {"key": "k", "value": "x" * 926, "headers": {"h": None}}  # exactly 1000 bytes as a batch
        for bad, status, cause in (({"value": "x"}, 400, "has no key"), (good | {"key": "kk"}, 413, "takes 1001 bytes"),
                                   (good | {"timestamp": now + 7_200_000}, 400, "in the future"), (good | {"timestamp": START}, 400, "in the past")):
            for check in "true", "false":
                self.assertRegex(self.post("/ruled/import", lines(good, bad, good), status, check=check)["message"], f"^Line 2: .*{cause}")
        self.assertEqual(self.records("ruled"), [])
        self.assertIn("max.message.bytes", self.post("/ruled/import", lines(good | {"key": "kk"}), 413)["message"])
        self.post("/ruled/records", {"key": "kk", "value": good["value"], "headers": [{"key": "h", "value": None}]}, 413)
        self.assertEqual(self.post("/ruled/import", lines(good, good | {"timestamp": START}, good), timestamps="now")["written"], 3)

    def test_timestamps_are_not_kept_where_the_broker_replaces_them(self) -> None:
        self.create("timed")
        self.create("appended", **{"message.timestamp.type": "LogAppendTime"})
        self.write("timed", 0, [b"old"])
        self.assertIn("LogAppendTime", self.post("/timed/copy", {"target": "appended"}, 400)["message"])
        self.assertIn("LogAppendTime", self.post("/appended/import", self.export("timed"), 400)["message"])
        self.post("/timed/copy", {"target": "appended"}, timestamps="now")
        self.post("/appended/import", {"value": "new"})
        self.assertEqual(self.values("appended"), ["old", "new"])

    def test_a_range_of_time_has_its_records_when_they_are_out_of_order(self) -> None:
        self.create("shuffled")
        self.create("shuffled-copy")
        for second in 1, 5, 2, 9, 6, 7, 0:
            self.write("shuffled", 0, [b"%d" % second], START + 1000 * second)
        times = {"from": "time", "at": START + 5000, "to": "time", "until": START + 7000}
        self.assertEqual([found["value"]["text"] for found in self.post("/shuffled/search", **times)["records"]], ["5", "6"])
        self.post("/shuffled/copy", {"target": "shuffled-copy"}, **times)
        self.assertEqual((self.values("shuffled", **times), self.values("shuffled-copy")), (["5", "6"], ["5", "6"]))

    def test_the_pages_of_a_search_count_each_record_once(self) -> None:
        self.create("paged", 3)
        for partition in range(3):
            self.write("paged", partition, [b"text" if n % 100 == 1 else b'{"n": %d}' % n for n in range(1500)], START + partition)
        for start in "newest", "oldest":
            pages = [self.post("/paged/search", where="n % 20 = 0", **{"from": start})]
            while pages[-1]["cursor"]:
                pages.append(self.post("/paged/search", {"cursor": pages[-1]["cursor"]}, where="n % 20 = 0", **{"from": start}))
            self.assertEqual([sum(len(page["records"]) for page in pages), sum(page["scanned"] for page in pages),
                              sum(page["filter"]["unevaluated"] for page in pages)], [225, 4500, 45], start)

    def test_a_tail_that_resumes_reads_an_added_partition_from_its_start(self) -> None:
        self.create("growing")
        page = self.post("/growing/search")
        self.post("/growing/partitions", {"total": 2})
        self.write("growing", 1, [b"meanwhile"])
        with self.console.open("POST", "/api/topics/growing/tail", {"cursor": page["bounds"], "partitions": page["partitions"]}) as tail:
            self.assertEqual([found["value"]["text"] for found in json.loads(next(tail))["records"]], ["meanwhile"])

    def test_a_filter_says_which_records_it_could_not_decode(self) -> None:
        self.create("unread")
        self.register("unread-value", json.loads(avro_record(n="int")))
        self.post("/unread/import", lines({"value": {"n": 1234}}, {"value": hex_field(b"plain")}))
        console = self.platform.start("console", {"schema.registry.url": f"http://127.0.0.1:{free_port()}"})
        for query in "filter=1234", "where=value+NOT+LIKE+'plain'":
            page = ok(console.post(f"/api/topics/unread/search?{query}"))
            self.assertEqual((page["records"], page["filter"]["unevaluated"], page["filter"]["absent"]), ([], 1, []))
            self.assertIn("schema could not be looked up", page["filter"]["problem"])
            self.assertIn("needs Schema Registry", console.get(f"/api/topics/unread/export?check=true&{query}").text)

    def test_a_branch_is_shown_and_found_and_survives_an_edit(self) -> None:
        self.create("events")
        self.register("events-value", json.loads(avro_record(note="string", event=TWINS)))
        self.assertIn("name its branch", self.post("/events/import", {"value": {"note": "", "event": {"n": 1}}}, 400)["message"])
        self.post("/events/import", lines(*({"value": {"note": "a", "event": {name: {"n": 1}}}} for name in ("Paid", "Cancelled"))))
        shown = self.values("events")[1]
        self.post("/events/record", {"value": {"format": "schema", "text": shown.replace('"a"', '"b"')}}, partition=0, offset=1)
        self.assertEqual(self.values("events", where="event->Cancelled->n = 1"), [shown, '{"note":"b","event":{"Cancelled":{"n":1}}}'])
        self.assertEqual(len(self.values("events", where="event->n = 1")), 3)
        exported, unnamed = self.records("events")[1], '{"note":"a","event":{"n":1}}'
        exported["value"] |= {"text": unnamed, "text_crc32c": f"{crc32c(unnamed.encode()):08x}"}  # as earlier releases wrote it
        self.post("/events/import", exported)
        self.assertEqual(self.values("events")[3], shown)

    def test_a_copy_and_an_export_leave_out_aborted_and_open_transactions(self) -> None:
        self.create("ledger")
        self.create("ledger-copy")
        producer = txn_client.Producer(group_client.Speaker(self.platform.node.port), "ledger", joins=True)
        self.addCleanup(producer.speaker.close)
        producer.begin()
        for value, commits in (b"kept", True), (b"aborted", False):
            self.assertEqual((producer.put("ledger", 0, [value]), producer.end(commits)), (0, 0))
        self.assertEqual(producer.put("ledger", 0, [b"open"]), 0)
        self.assertTrue(self.post("/ledger/copy", {"target": "ledger-copy"})["open_transaction"])
        self.assertEqual(self.values("ledger-copy"), ["kept"])
        self.assertEqual(self.values("ledger"), ["kept"])
        self.assertTrue(json.loads(self.export("ledger", check="true"))["open_transaction"])
        self.assertEqual(self.values("ledger", committed="false"), ["kept", "aborted", "open"])
        self.assertEqual(self.console.get("/api/topics/ledger/record?partition=0&offset=2&committed=false").json()["value"]["text"], "aborted")
        self.assertIn("transactionalId", self.records("__transaction_state")[0]["key"]["text"])

    def test_a_key_goes_where_the_topics_producers_put_it(self) -> None:
        self.create("users", 6)
        homes = {f"u{number}": zlib.crc32(b"u%d" % number) % 6 for number in range(60)}  # librdkafka's partitioner
        self.post("/users/import", "\n".join(json.dumps({"key": key, "value": "x", "partition": home}) for key, home in homes.items()).encode())
        self.assertNotIn("warning", self.post("/users/records", {"key": "u1", "value": None}))
        self.post("/users/import", "\n".join(json.dumps({"key": key, "value": None}) for key in homes).encode())
        self.assertEqual({(record["key"]["text"], record["partition"]) for record in self.records("users")}, set(homes.items()))
        self.post("/users/records", {"key": "u1", "value": "stray", "partition": (homes["u1"] + 1) % 6})
        self.assertIn("specify their partition", self.post("/users/records", {"key": "u1", "value": None})["warning"])

    def test_an_export_is_refused_where_its_schema_id_means_another_schema(self) -> None:
        self.create("priced")
        ids = [register(self.registry, subject, json.dumps({"type": "record", "name": "Price", "fields": [{"name": unit, "type": "int"}]})).json()["id"]
               for subject, unit in (("priced-value", "cents"), ("other-value", "euros"))]
        self.post("/priced/import", {"value": {"cents": 5}})
        exported = json.loads(self.export("priced"))
        sheet, own = self.export("priced", format="csv"), exported["value"]["base64"]
        self.post("/priced/import", exported)
        for other in ids[1], 8999:
            foreign = exported["value"]["base64"] = base64.b64encode(struct.pack(">bib", 0, other, 10)).decode()
            self.assertIn("schema id", self.post("/priced/import", sheet.replace(own.encode(), foreign.encode()), 400, format="csv")["message"])
            self.assertIn("schema id", self.post("/priced/import", exported, 400)["message"])
        self.post("/priced/import", exported, schemas="false")
        self.assertEqual(len(self.values("priced")), 3)

    def test_an_import_uses_the_topics_schemas_and_writes_nothing_from_a_bad_file(self) -> None:
        self.create("parcels")
        self.register("parcels-key", "string")
        self.register("parcels-value", {"type": "record", "name": "Parcel", "fields": [{"name": "grams", "type": "int"}]})
        good = b'{"key": "a", "value": {"grams": 5}}\n'
        for bad in b'{"value": {"grams": "heavy"}}', b"{", b'{"value": null, "partition": 1}':
            self.assertRegex(self.post("/parcels/import", good + bad, 400)["message"], "^Line 2")
        self.assertEqual(self.post("/parcels/import", good, check="true")["preview"][0]["key"]["text"], '"a"')
        self.assertEqual(self.records("parcels"), [])
        self.post("/parcels/import", good)
        self.post("/parcels/import", good, schemas="false")
        self.assertEqual([(record["key"]["format"], record["value"]["format"]) for record in self.records("parcels")], [("AVRO", "AVRO"), ("text", "text")])
        self.post("/_schemas/import", good, 400)
        self.assertRegex(self.post("/parcels/import", b"key,value,exact\na,not json,\n", 400, format="csv")["message"], "^Line 2 does not match")
        self.post("/parcels/import", b'key,value,exact\nb,"{""grams"": 6}",\nb,,\n', format="csv")
        self.assertEqual([found["value"] and found["value"]["format"] for found in self.records("parcels")[2:]], ["AVRO", None])
        for form in "csv", "jsonl":
            text = self.export("parcels", format=form, to="offset", until=1)
            self.assertEqual([self.post("/parcels/import", text, format=form, check="true", **asked)["encoded"] for asked in ({}, {"schemas": "true"})],
                             [0, 2])

    def test_keys_that_look_like_schema_ids_do_not_hide_values(self) -> None:
        self.create("numbered")
        for count in 25, 1:
            self.register("numbered-value", {"type": "record", "name": "R", "doc": str(count), "fields": [{"name": "n", "type": "int"}]})
            lines = [json.dumps({"key": hex_field(struct.pack(">q", START + (n << 24))), "value": {"n": 1}}) for n in range(count)]
            self.post("/numbered/import", "\n".join(lines))
        self.assertEqual(len(self.records("numbered", where="n = 1")), 26)

    def test_a_filtered_export_fails_when_it_no_longer_looks_up_the_schemas_of_values(self) -> None:
        self.create("foreign")
        self.post("/foreign/import", "\n".join(json.dumps({"value": hex_field(struct.pack(">bib", 0, 9000 + n, 2))}) for n in range(25)))
        self.assertEqual(len(self.console.get("/api/topics/foreign/export").text.splitlines()), 25)
        self.assertEqual(self.console.get("/api/topics/foreign/export?where=n%3D1").status, 502)
        self.assertRaises((http.client.HTTPException, ConnectionError), self.console.get, "/api/topics/foreign/export?where=n%3D1&unevaluated=25")

    def test_the_last_schema_header_counts_unless_the_console_encodes_the_value(self) -> None:
        self.create("guids")
        self.register("guids-value", {"type": "record", "name": "G", "fields": [{"name": "n", "type": "int"}]})
        guid = bytes.fromhex(self.registry.get("/subjects/guids-value/versions/1").json()["guid"].replace("-", ""))
        stale, header = ({"key": "__value_schema_id", "value": hex_field(b"\1" + one)} for one in (bytes(16), guid))
        self.post("/guids/import", {"value": hex_field(b"\2"), "headers": [stale, header]})
        self.post("/guids/import", {"value": {"n": 2}, "headers": [header]})
        self.post("/guids/records", {"value": {"format": "schema", "text": '{"n": 3}'}, "headers": [header]})
        self.post("/guids/record", {"value": {"format": "schema", "text": '{"n": 4}'}}, partition=0, offset=0)
        self.assertEqual(self.values("guids"), ['{"n":1}', '{"n":2}', '{"n":3}', '{"n":4}'])
        original, *_, edited = self.records("guids", value_format="hex")
        self.assertEqual((edited["value"]["text"], edited["headers"]), ("08", original["headers"]))

    def test_an_export_fails_if_retention_overtakes_it(self) -> None:
        self.create("expiring")
        batch = record_batch([b"x" * 500_000], START)
        with Connection(self.platform.node.port) as connection:
            leader_of(connection, "expiring", 0)
            for _ in range(40):  # more than the buffers on the way hold
                self.assertEqual(connection.produce_batch("expiring", 0, batch)[0], 0)
        with self.console.open("GET", "/api/topics/expiring/export") as download:
            download.read(1)
            self.assertEqual(self.console.delete("/api/topics/expiring/records?confirm=true").status, 200)
            self.assertRaises((http.client.IncompleteRead, ConnectionError), download.read)

    def test_the_commands_of_the_manual_run(self) -> None:
        self.create("sales")
        self.create("large-sales")
        script, = re.findall(r"```sh\n([^`]*)", (DOCS / "tools/console-records.md").read_text())
        subprocess.run(["bash", "-ec", script.replace("http://localhost:9021", self.console.url)], check=True, timeout=PATIENCE, stdout=subprocess.DEVNULL)
        self.assertEqual(self.values("large-sales"), ['{"total":250}'])

    def test_a_record_is_produced_again_with_only_the_named_parts_changed(self) -> None:
        def again(body: Any, status: int = 200) -> Any:
            written = self.post("/again/record", body, status, partition=1, offset=0)
            return status == 200 and stored(written["offset"])

        def stored(offset: int) -> Any:
            found = self.console.get(f"/api/topics/again/record?partition=1&offset={offset}&key_format=hex&value_format=hex").json()
            return {part: found[part] for part in ("key", "value", "headers")}

        self.create("again", 2)
        schema = 'syntax = "proto3"; message First { string a = 1; } message Second { int32 n = 1; }'
        number = self.registry.post("/subjects/other/versions", {"schemaType": "PROTOBUF", "schema": schema}).json()["id"]
        prefix = struct.pack(">bi", 0, number) + b"\2\2"
        headers = [{"key": "h", "value": None}, {"key": "h", "value": hex_field(b"\xff")}, {"key": "empty", "value": ""}]
        self.post("/again/records", {"key": None, "value": hex_field(prefix + b"\x08\1\x78\7"), "headers": headers, "partition": 1})
        original = stored(0)
        self.assertEqual(again({}), original)
        self.assertEqual(again({"value": None, "headers": [{"original": 1}]}), original | {"value": None, "headers": original["headers"][1:2]})
        self.assertEqual(again({"value": {"format": "schema", "text": '{"n": 5}'}})["value"]["text"], (prefix + b"\x08\5\x78\7").hex())
        self.assertEqual(again({"headers": [{"original": 1, "key": "new"}]})["headers"], [original["headers"][1] | {"key": "new"}])
        for index in [3], [0, 0]:
            again({"headers": [{"original": each} for each in index]}, 400)
        again({"topic_id": "of a topic that was deleted"}, 410)
        self.post("/again/record", {}, 404, partition=0, offset=0)


class GuardedImports(unittest.TestCase):
    def test_an_import_continues_where_the_broker_refused_it(self) -> None:
        platform = self.enterContext(Platform(BINARY, secure=True))
        admin = platform.start("console")
        platform.tool("topic", "create", "tight", "--partitions", "2", "--config", "max.message.bytes=100000")
        writer = admin.as_user(platform.add_user("writer"))
        platform.allow("writer", "Write", "--topic", "tight")
        values = [f"{number:01000}" if number != 1500 else "b" * 200_000 for number in range(4000)]
        file, path = lines(*({"value": value, "partition": number % 2} for number, value in enumerate(values))), "/api/topics/tight/import"
        check = until(PATIENCE, "the writer's rights", lambda: writer.post(f"{path}?check=true", file).json().get("warnings"))
        self.assertIn("settings of topic 'tight' could not be read", check[0])
        first = writer.post(path, file).json()
        self.assertIn("The record in line 1501 failed", first["message"])
        second = writer.post(f"{path}?resume={first['resume']}", file).json()
        self.assertIn("The record in line 1501 failed", second["message"])
        self.assertEqual(writer.post(f"{path}?resume={second['resume']}", file + b"\n").status, 400)
        platform.tool("configs", "--alter", "--topic", "tight", "--add-config", "max.message.bytes=1000000")
        until(PATIENCE, "the new limit", lambda: admin.post(f"{path}?check=true", file).status == 200)
        last = ok(writer.post(f"{path}?resume={second['resume']}", file))
        self.assertEqual(first["written"] + second["written"] + last["written"], len(values))
        self.assertCountEqual([json.loads(line)["value"]["text"] for line in admin.get("/api/topics/tight/export").text.splitlines()], values)

    def test_an_import_checks_schema_ids_as_a_validating_broker_does(self) -> None:
        port = free_port()
        platform = self.enterContext(Platform(BINARY, {"confluent.schema.registry.url": f"http://127.0.0.1:{port}"}))
        registry = platform.start("registry", port=port)
        console = platform.start("console", {"schema.registry.url": registry.url})
        ids = {name: ok(register(registry, f"{name}-value", avro_record(name, n="int")))["id"] for name in ("valid", "other", "shared")}
        ok(registry.put("/config/aliased-value", {"alias": "shared-value"}))
        guid = bytes.fromhex(ok(registry.get("/subjects/valid-value/versions/1"))["guid"].replace("-", ""))
        values = {name: b"\0" + struct.pack(">i", number) + b"\2" for name, number in ids.items()} | {"guid": b"\1" + guid + b"\2", "text": b"a"}
        for topic, accepted in ("valid", {"valid", "guid"}), ("aliased", {"shared"}):
            platform.tool("topic", "create", topic, "--config", "confluent.value.schema.validation=true")
            for name, value in values.items():
                check = console.post(f"/api/topics/{topic}/import?schemas=false&check=true", {"value": hex_field(value)})
                written = console.post(f"/api/topics/{topic}/records", {"value": hex_field(value)})
                self.assertEqual((check.status, written.status), (200, 200) if name in accepted else (400, 400), (topic, name, check, written))


if __name__ == "__main__":
    unittest.main()
