"""A topic's activity and deletion, a group's lag, columns, samples, producing again, and a connector's offsets."""

import json
import re
from pathlib import Path

from playwright.sync_api import expect

from tests.console.interop.browser import BrowserTest
from tests.console.servers import Platform, highwater_only
from tests.harness.connect.connect_api import SINK, SOURCE, cluster_settings, create, lines_in, path_of, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, txn_client
from tests.harness.wire.kafka_wire import Connection, record_batch

MARKUP = "<img src=x onerror=alert(1)> 🌊"


class ActivityViews(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        metrics = f"http://127.0.0.1:{free_port()}"
        platform = cls.enterClassContext(Platform(BINARY, {"highwater.http.listeners": metrics, "offsets.topic.num.partitions": 1,
                                                           "group.initial.rebalance.delay.ms": 0, "transaction.state.log.num.partitions": 1}))
        cls.broker_port = platform.node.port
        cls.folder = Path(platform.folder)
        cls.registry = platform.start("registry")
        cls.worker = platform.start("connect", cluster_settings("connect") | {"highwater.file.allowed.paths": cls.folder})
        cls.sql = platform.start("sql-server", {"ksql.streams.state.dir": cls.folder / "state"})
        links = {"schema.registry.url": cls.registry.url, "ksql.url": cls.sql.url}
        cls.console = platform.start("console", links | {"connect.url": cls.worker.url, "highwater.console.metrics.urls": metrics,
                                                         "highwater.console.metrics.interval.ms": 500})
        cls.without_connect = platform.start("console", links | {"connect.url": f"http://127.0.0.1:{free_port()}"})

    def topic_with(self, name, *records):
        ok(self.console.post("/api/topics", {"name": name, "partitions": 1}))
        until(PATIENCE, name, lambda: self.console.get(f"/api/topics/{name}").json().get("records") == 0)
        for each in records:
            ok(self.console.post(f"/api/topics/{name}/records", each))

    def stored(self, topic, offset):
        found = ok(self.console.get(f"/api/topics/{topic}/record?partition=0&offset={offset}&key_format=hex&value_format=hex"))
        return found["key"], found["value"], found["headers"]

    @highwater_only("its brokers do not report their clients")
    def test_a_client_id_stays_text(self):
        self.topic_with("visits")
        with Connection(self.broker_port) as connection:
            connection.client = MARKUP + "\x1b[31m\u202e"
            connection.produce("visits", 0, [b"value"])
            connection.produce_batch("visits", 0, record_batch([b"value"]).replace(b"value", b"other"))
        self.page.goto("/clients")
        expect(self.row(MARKUP + r"\x1b[31m\u202e").first).to_contain_text("visits")
        self.sees("Rejected writes:")
        self.shot("clients")
        self.follow("visits")
        expect(self.main.get_by_role("region", name="Written by")).to_contain_text(MARKUP)
        self.shot("producer")

    def test_the_list_and_the_export_have_only_committed_records(self):
        self.topic_with("ledger")
        producer = txn_client.Producer(group_client.Speaker(self.broker_port), "ledger", joins=True)
        self.addCleanup(producer.speaker.close)
        producer.begin(600_000)
        for value, commits in (b"kept", True), (b"aborted", False):
            self.assertEqual((producer.put("ledger", 0, [value]), producer.end(commits)), (0, 0))
        self.assertEqual(producer.put("ledger", 0, [b"open"]), 0)
        self.page.goto("/topics/ledger")
        self.sees("An open transaction hides newer records")
        expect(self.rows).to_have_count(1)
        self.click("Export")
        self.click("Download")
        with self.page.expect_download() as download:
            self.click("Download anyway")
        self.assertEqual(json.loads(Path(download.value.path()).read_bytes())["value"]["text"], "kept")
        self.fill({"Include uncommitted": True}, self.main)
        expect(self.rows).to_have_count(3)

    def test_a_topic_shows_what_feeds_and_reads_it(self):
        self.topic_with("orders", {"value": '{"n": 1}'}, {"value": '{"n": 20}'})
        ok(register(self.registry, "orders-value", record(n="int")))
        (self.folder / "orders.jsonl").write_text('{"n": 3}\n')
        create(self.worker, "import", {"connector.class": SOURCE, "topic": "orders", "file": str(self.folder / "orders.jsonl")})
        create(self.worker, MARKUP, {"connector.class": SINK, "topics": "orders", "file": str(self.folder / "archive")})
        ok(self.sql.post("/ksql", {"ksql": """CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
                                              CREATE STREAM large WITH (KAFKA_TOPIC='large-orders') AS SELECT * FROM orders WHERE n > 9;"""}))
        ok(self.console.put("/api/group/offsets?id=billing", {"offsets": [{"topic": "orders", "partition": 0, "offset": 1}]}))
        self.page.goto("/topics/orders")
        self.follow("Activity")
        writers, readers, others = (self.main.get_by_role("region", name=name) for name in ("Written by", "Read by", "Needed by"))
        expect(writers).to_contain_text("import")
        for text in MARKUP, "billing", "CSAS_LARGE", "large-orders":
            expect(readers).to_contain_text(text)
        expect(others).to_contain_text("orders-value")
        expect(self.main.locator(".series b").first).to_have_text(re.compile(r"\d"))
        self.shot("topic-activity")
        self.click("Delete")
        for text in "in use", MARKUP, "CSAS_LARGE", "orders-value":
            expect(self.dialog).to_contain_text(text)
        self.shot("topic-delete-in-use")
        self.click("Cancel")
        self.follow("large-orders")
        expect(writers).to_contain_text(re.compile("CSAS_LARGE.*orders"))
        self.shot("topic-activity-output")

        self.page.goto("/groups/billing")
        expect(self.main.locator(".series")).to_have_text("orders 2")
        self.sees("the console keeps it only while it runs")
        self.shot("group-lag")
        self.page.goto("/topics?q=orders")
        expect(self.rows.last.locator("td[data-title='Highest lag']")).to_have_text(re.compile(r"^\d$"))
        self.shot("topics-with-lag")

    def test_a_silent_service_shows_as_unknown(self):
        self.topic_with("spare")
        self.page.goto(self.without_connect.url + "/topics/spare/activity")
        expect(self.main.get_by_role("region", name="Read by")).to_contain_text("Unknown")
        self.shot("topic-activity-unknown")
        self.click("Delete")
        expect(self.dialog).to_contain_text("This list may be incomplete")
        self.shot("topic-delete-unknown")
        self.submit("Delete topic anyway", {"Type spare to confirm": "spare"})
        expect(self.page).to_have_url(re.compile("/topics$"))

    def test_fields_become_columns_also_beyond_the_preview(self):
        value = {"padding": "x" * 600, "id": 2**63 - 1, MARKUP: MARKUP, "customer": {"city": "Köln"}}
        self.topic_with("wide", {"key": "gone", "value": None}, {"key": "a", "value": json.dumps(value), "headers": [{"key": "trace", "value": "t-1"}]})
        self.page.goto("/topics/wide")
        expect(self.rows).to_have_count(2)
        self.click("Columns")
        self.fill(dict.fromkeys(["id", MARKUP, "customer.city", "headers.trace"], True))
        self.shot("columns-dialog")
        self.submit("Show")
        self.page.reload()
        expect(self.main.locator("th.column")).to_have_text(["id", MARKUP, "customer.city", "headers.trace"])
        expect(self.rows.first.locator("td.column")).to_have_text([str(2**63 - 1), MARKUP, "Köln", "t-1"])
        expect(self.rows.last).to_contain_text("null")
        self.shot("columns")

    def test_a_record_is_produced_again_with_its_bytes(self):
        headers = [{"key": "null", "value": None}, {"key": "binary", "value": {"format": "hex", "text": "ff00"}}, {"key": " a=b", "value": "x\r\ny "}]
        self.topic_with("again", {"key": "", "value": {"format": "hex", "text": "81a16101"}, "headers": headers})
        key, value, headers = self.stored("again", 0)
        self.page.goto("/topics/again?record=0-0")
        expect(self.dialog).to_contain_text("msgpack")
        self.shot("record-again")
        self.click("Produce again")
        expect(self.dialog.get_by_label("Value", exact=True)).to_have_value("81a16101")
        self.shot("produce-again")
        self.submit("Produce")
        self.assertEqual(self.stored("again", 1), (key, value, headers))

        self.page.goto("/topics/again?record=0-0")
        self.click("Produce again")
        lines = self.dialog.get_by_label("Headers").input_value()
        self.submit("Produce", {"Value format": "Null", "Headers": lines + "\nretry=1"})
        self.assertEqual(self.stored("again", 2), (key, None, [*headers, {"key": "retry", "value": {"format": "text", "bytes": 1, "text": "1"}}]))

    def test_a_sample_of_the_schema_can_be_produced(self):
        self.topic_with("parcels")
        ok(register(self.registry, "parcels-value", record(carrier="string", weight="double")))
        self.page.goto("/topics/parcels")
        self.click("Produce")
        self.click("Insert a sample value")
        expect(self.dialog.get_by_label("Value", exact=True)).to_have_value(re.compile('"carrier": "text"'))
        self.shot("produce-sample")
        self.submit("Produce")
        expect(self.rows.first).to_contain_text(re.compile("avro.*carrier"))

    def test_a_stopped_sink_reads_again_from_a_changed_offset(self):
        self.topic_with("events", {"value": "a"}, {"value": "b"})
        create(self.worker, "copy", {"connector.class": SINK, "topics": "events", "file": str(self.folder / "copy")})
        until(PATIENCE, "the file", lambda: len(lines_in(self.folder / "copy")) == 2)
        self.page.goto("/connectors/copy/offsets")
        self.sees("stop the connector first")
        self.click("Stop")
        wait_for_states(self.worker, "copy", "STOPPED")
        expect(self.rows.first.locator("td.number")).to_have_text(["0", "2"])
        self.click("Change")
        self.shot("connector-offset-dialog")
        self.submit("Set offset", {"Next offset": "1"})
        expect(self.rows.first.locator("td.number")).to_have_text(["0", "1"])
        self.shot("connector-offsets")
        self.click("Resume")
        until(PATIENCE, "the repeated record", lambda: lines_in(self.folder / "copy") == ["a", "b", "b"])

    def test_the_offset_of_a_source_keeps_its_digits_and_is_reset(self):
        config = {"connector.class": SOURCE, "topic": "lines", "file": str(self.folder / "lines")}
        self.assertEqual(self.worker.post("/connectors", {"name": "lines", "initial_state": "STOPPED", "config": config}).status, 201)
        wait_for_states(self.worker, "lines", "STOPPED")
        self.page.goto("/connectors/lines/offsets")
        for name in "a,]}", "b":
            self.click("Add offset")
            self.submit("Set offset", {"Source partition": json.dumps({"filename": name}), "Offset": json.dumps({"position": 2**63 - 1})})
        self.click("Change", self.row("a,]}"))
        self.submit("Set offset")
        expect(self.row("a,]}")).to_contain_text(str(2**63 - 1))
        self.shot("connector-source-offsets")
        self.click("Reset", self.row('"b"'))
        self.submit("Reset")
        self.assertEqual(ok(self.worker.get(path_of("lines", "offsets")))["offsets"], [{"partition": {"filename": "a,]}"}, "offset": {"position": 2**63 - 1}}])
        self.click("Reset all")
        self.submit("Reset", {"Type lines to confirm": "lines"})
        self.sees("No committed offsets")
