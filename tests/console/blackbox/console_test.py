"""The console's API. tests/console/interop drives the pages in a browser."""

import csv
import gzip
import http.client
import http.server
import io
import itertools
import json
import random
import re
import subprocess
import signal
import tempfile
import threading
import unittest

from tests.harness.clusters import Cluster, placements_of
from tests.harness.connect.connect_api import cluster_settings
from tests.harness.paths import BINARY, DOCS
from tests.harness.servers import free_port
from tests.harness.services import Http, Platform, write_properties
from tests.harness.storage import tiering
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, idle_members, txn_client
from tests.harness.wire.kafka_wire import Connection, leader_of, record_batch


class Echo(http.server.BaseHTTPRequestHandler):
    """Stands in for another service. /stream sends its second line only after `proceed`."""

    proceed = threading.Event()

    def do_GET(self):
        self.send_error(401)

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.send_response(int(self.path.split("status=")[1]) if "status=" in self.path else 200)
        for name, value in ("Content-Type", "text/html"), ("Set-Cookie", "a=b"), ("Highwater-Key-Columns", "0"):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(json.dumps({"path": self.path, "body": body, "headers": dict(self.headers)}).encode() + b"\n")
        if self.path.endswith("/stream") and self.proceed.wait(PATIENCE):
            self.wfile.write(b"second\n")
        if self.path.endswith("/endless"):
            self.rfile.read()

    def log_message(self, *_):
        pass


class ConsoleTest(unittest.TestCase):
    @classmethod
    def start(cls, platform, settings):
        cls.platform = cls.enterClassContext(platform)
        echo = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo))
        threading.Thread(target=echo.serve_forever, daemon=True).start()
        cls.addClassCleanup(echo.shutdown)
        urls = f"http://127.0.0.1:{free_port()},http://127.0.0.1:{echo.server_port}/base/"
        cls.console = cls.platform.start("console", {"ksql.url": urls, "request.timeout.ms": 60_000, "default.api.timeout.ms": 60_000} | settings)

    def call(self, method, path, body=None, status=200):
        response = self.console.request(method, "/api" + path, body)
        self.assertEqual(response.status, status, response)
        return response.json()

    def get(self, path, status=200):
        return self.call("GET", path, status=status)

    def create(self, name, partitions=1, **more):
        self.call("POST", "/topics", {"name": name, "partitions": partitions} | more)
        until(PATIENCE, name, lambda: self.console.get(f"/api/topics/{name}").json().get("records") == 0)
        return f"/topics/{name}"

    def eventually(self, path, check):
        until(PATIENCE, path, lambda: (response := self.console.get("/api" + path)).status == 200 and check(response.json()))


def texts(records):
    return [record["value"]["text"] for record in records]


class OpenCluster(ConsoleTest):
    @classmethod
    def setUpClass(cls):
        metrics = f"http://127.0.0.1:{free_port()}"
        cls.start(Platform(BINARY, {"highwater.http.listeners": metrics, "offsets.topic.num.partitions": "1",
                                    "transaction.state.log.num.partitions": "1", "group.initial.rebalance.delay.ms": "0"} | idle_members.SETTINGS),
                  {"highwater.console.metrics.urls": f"{metrics}/metrics", "highwater.console.metrics.interval.ms": 500})
        cls.port = cls.platform.node.port

    def write(self, topic, partition, values, timestamp=None):
        with Connection(self.port) as connection:
            leader_of(connection, topic, partition)
            self.assertEqual(connection.produce_batch(topic, partition, record_batch(values, timestamp))[0], 0)

    def pages(self, path, query):
        records, cursor = [], None
        while True:
            page = self.call("POST", f"{path}/search?{query}", {"cursor": cursor})
            records += page["records"]
            if not (cursor := page["cursor"]):
                return records

    def test_every_view_gets_the_page_with_a_strict_policy(self):
        page = self.console.get("/topics/a.b/config")
        self.assertIn("default-src 'none'; script-src 'self';", page.headers["Content-Security-Policy"])
        script = re.search(r'src="(/assets/[^"]+)"', page.text)[1]
        self.assertEqual(gzip.decompress(self.console.get(script, {"Accept-Encoding": "br, gzip"}).body), self.console.get(script).body)
        self.get("/nothing", 404)
        self.assertEqual(self.get("/session"), {"user": None, "read_only": False, "services": {"registry": False, "connect": False, "sql": True}})

    def test_the_commands_of_the_manual_run(self):
        script = re.search(r"```sh\n([^`]*)", (DOCS / "tools/console.md").read_text())[1]
        subprocess.run(["bash", "-ec", script.replace("http://localhost:9021", self.console.url)], check=True, timeout=PATIENCE)

    def test_a_topic_is_created_configured_extended_purged_and_deleted(self):
        path = self.create("life", 2, config={"retention.ms": "3600000"})
        self.call("POST", "/topics", {"name": "life"}, 409)
        self.call("PATCH", f"{path}/config?confirm=true", {"config": {"retention.ms": None, "segment.ms": "99999"}})
        self.eventually(f"{path}/config", lambda entries: [e["name"] for e in entries if e["source"] == "topic"] == ["segment.ms"])
        self.assertIn("segment.ms", self.call("PATCH", f"{path}/config", {"config": {"segment.ms": "soon"}}, 400)["message"])
        self.write("life", 1, [b"a", b"b"])
        row = until(PATIENCE, "the offsets", lambda: (found := self.get("/partitions?topic=life")["partitions"][1])["log_ends"] and found)
        self.assertEqual((row["high_watermark"], row["log_ends"], row["isr"]), (2, {str(row["leader"]): 2}, [row["leader"]]))
        size = next(size for size in self.get("/topic-sizes") if size["name"] == "life")
        self.assertEqual(size["records"], 2)
        self.assertGreater(size["bytes"], 0)
        self.call("DELETE", f"{path}/records?confirm=true")
        self.assertEqual(self.get(f"{path}/records")["records"], [])
        self.call("POST", f"{path}/partitions", {"total": 3})
        self.eventually("/partitions?search=LIF&skip=2", lambda page: (page["total"], len(page["partitions"])) == (3, 1))
        self.call("DELETE", f"{path}?confirm=true")
        self.eventually("/topics", lambda topics: "life" not in [topic["name"] for topic in topics])
        self.call("POST", f"{path}/records", {"value": "creates nothing"}, 404)

    def test_a_purge_of_one_partition_keeps_the_others(self):
        path = self.create("halves", 2)
        for partition in 0, 1:
            self.write("halves", partition, [b"%d" % partition])
        for partition, status in ("", 400), ("one", 400), ("2", 404), ("0", 200):
            self.call("DELETE", f"{path}/records?confirm=true&partition={partition}", status=status)
        self.assertEqual(texts(self.get(f"{path}/records")["records"]), ["1"])

    def test_pages_have_every_record_once_and_in_order(self):
        path, chance, start = self.create("paged", 4, config={"retention.ms": "-1"}), random.Random(1), 1_700_000_000_000
        values = [f"value {i}{' Needle' * (chance.random() < 0.1)}" for i in range(120)]
        for i, value in enumerate(values):
            self.write("paged", chance.choice([0, 0, 0, 0, 1, 2]), [value.encode()], start + i)
        needles = [value for value in values if "Needle" in value]
        for query, expected in {"limit=17": values[::-1], "from=oldest&limit=17": values, "filter=nEEdle&limit=3": needles[::-1],
                                "filter=needle&from=oldest&limit=3": needles, f"from=time&at={start + 100}": values[100:],
                                f"from=time&at={start + 999}": []}.items():
            self.assertEqual(texts(self.pages(path, query)), expected, query)
        self.assertEqual([record["offset"] for record in self.get(f"{path}/records?from=offset&at=7&partition=0&limit=2")["records"]], [7, 8])

    def test_only_committed_records_are_read_by_default_and_markers_do_not_stall_a_page(self):
        path = self.create("marked")
        producer = txn_client.Producer(group_client.Speaker(self.port), "console", joins=True)
        self.addCleanup(producer.speaker.close)
        producer.begin()
        for value, commits in (b"kept", True), (b"aborted", False):
            self.assertEqual((producer.put("marked", 0, [value]), producer.end(commits)), (0, 0))
        self.eventually(path, lambda topic: topic["records"] == 4)
        self.assertEqual(texts(self.pages(path, "committed=false")), ["aborted", "kept"])
        self.assertEqual(texts(self.pages(path, "")), ["kept"])
        self.assertEqual(texts(map(json.loads, self.console.get(f"/api{path}/export").text.splitlines())), ["kept"])
        self.assertIn("aborted", self.call("POST", f"{path}/record?partition=0&offset=2", {}, 404)["message"])
        copy = self.create("marked-copy")
        self.call("POST", f"{path}/copy?committed=false", {"target": "marked-copy"}, 400)
        self.call("POST", f"{path}/copy", {"target": "marked-copy"})
        self.assertEqual(texts(self.pages(copy, "committed=false")), ["kept"])
        self.get(f"{path}/record?partition=0&offset=1", 404)

    def test_binary_large_and_null_fields_are_produced_and_shown(self):
        path, large = self.create("fields"), "ä" * 500_000
        self.call("POST", f"{path}/records", {"key": {"format": "hex", "text": "00 ff"}, "value": large, "headers": [{"key": "h", "value": "tag"}]})
        self.call("POST", f"{path}/records", {"key": {"format": "integer", "text": "-2"}, "value": None})
        tombstone, first = self.get(f"{path}/records?key_format=integer")["records"]
        self.assertEqual((tombstone["key"]["text"], tombstone["value"]), ("-2", None))
        self.assertEqual((first["key"]["text"], first["value"]["truncated"], first["value"]["bytes"]), ("00ff", True, 1_000_000))
        self.assertEqual(self.get(f"{path}/record?partition=0&offset=0")["value"]["text"], large)
        self.assertEqual(len(self.get(f"{path}/records?filter=tag")["records"]), 1)
        self.call("POST", f"{path}/records", {"value": large * 2}, 413)

    def test_a_formula_stays_text_in_an_export(self):
        path, values = self.create("sheet"), ["=1+1", 'a,"b"\n@c', "größe"]
        self.write("sheet", 0, [value.encode() for value in values])
        rows = csv.DictReader(io.StringIO(self.console.get(f"/api{path}/export?format=csv").body.decode("utf-8-sig"), newline=""))
        self.assertEqual([row["value"] for row in rows], ["'=1+1", *values[1:]])
        self.assertEqual(texts(map(json.loads, self.console.get(f"/api{path}/export").text.splitlines())), values)

    def test_a_tail_resumes_at_its_cursor_and_counts_what_it_leaves_out(self):
        path = self.create("tailed")
        self.write("tailed", 0, [b"old"])
        with self.console.open("POST", f"/api{path}/tail", {}) as tail:
            self.write("tailed", 0, [b"first"])
            line = next(line for line in map(json.loads, tail) if line["records"])
        self.assertEqual(texts(line["records"]), ["first"])
        self.write("tailed", 0, [b"%d" % i for i in range(300)])
        with self.console.open("POST", f"/api{path}/tail", {"cursor": line["cursor"]}) as tail:
            line = next(line for line in map(json.loads, tail) if line["records"])
        self.assertEqual((texts(line["records"])[-1], len(line["records"]) + line["skipped"]), ("299", 300))

    def test_a_reset_is_previewed_and_needs_an_empty_group(self):
        self.create("read", config={"retention.ms": "-1"})
        for second in range(10):
            self.write("read", 0, [b"x"], second * 1000)
        member = group_client.ClassicMember(self.port, "../<b>", "<i>", ["read"])
        self.addCleanup(member.speaker.close)
        group_client.commit(member.speaker, member.group, {"read": {0: 4}})
        group_client.gather([member], [{"read": [0]}])
        query = "?id=..%2F%3Cb%3E"
        group = self.get("/group" + query)
        self.assertEqual((group["members"][0]["client_id"], group["offsets"][0]["lag"]), ("<i>", 6))
        self.assertEqual(self.get("/group-lags?search=%3CB")["groups"], [{"id": "../<b>", "topics": [{"name": "read", "lag": 6}]}])
        for to, value, offset in ("earliest", 0, 0), ("latest", 0, 10), ("offset", 99, 10), ("shift", -5, 0), ("time", 99_000, 10), ("time", 6500, 7):
            preview = self.call("POST", "/group/reset-preview" + query, {"to": to, "value": value})
            self.assertEqual([(row["committed"], row["offset"]) for row in preview["offsets"]], [(4, offset)], to)
        self.assertIn("active members", self.call("PUT", f"/group/offsets{query}&confirm=true", preview, 409)["message"])
        member.leave()
        self.call("PUT", f"/group/offsets{query}&confirm=true", preview)
        self.assertEqual(self.get("/group" + query)["offsets"][0]["committed"], 7)
        self.call("DELETE", f"/group/offsets{query}&topic=read&confirm=true")
        self.assertEqual(self.get("/group" + query)["offsets"], [])
        self.call("DELETE", f"/group{query}&confirm=true")
        self.get("/group" + query, 404)

    def test_share_groups_and_streams_groups_are_described(self):
        self.create("jobs")
        self.write("jobs", 0, [b"a", b"b", b"c"])
        speaker = group_client.Speaker(self.port, "<i>")
        self.addCleanup(speaker.close)
        worker = idle_members.ShareMember(speaker, "queue", "worker", "jobs")
        member = self.get("/share-group?id=queue")["members"][0]
        self.assertEqual((member["client_id"], member["assignment"]), ("<i>", ["jobs-0"]))
        worker.leave()
        speaker.call(91, 0, {"GroupId": "queue", "Topics": [{"TopicName": "jobs", "Partitions": [{"PartitionIndex": 0, "StartOffset": 1}]}]})
        self.assertEqual(self.get("/share-group?id=queue")["offsets"],
                         [{"topic": "jobs", "partition": 0, "offset": 1, "high_watermark": 3, "lag": 2, "members": 0}])
        self.assertEqual(self.get("/group-lags?search=queue")["groups"], [{"id": "queue", "topics": [{"name": "jobs", "lag": 2}]}])
        self.eventually("/group/lag-history?id=queue", lambda history: [(topic["name"], topic["lag"][-1]) for topic in history["topics"]] == [("jobs", 2)])

        thread = idle_members.StreamsMember(speaker, "count", "thread", "jobs")
        group_client.commit(speaker, "count", {"jobs": {0: 2}}, member=thread.member, epoch=thread.epoch)
        group = self.get("/streams-group?id=count")
        self.assertEqual(group["members"][0]["active"], ["0_0", "1_0"])
        self.assertEqual([(part["sources"], part["changelogs"]) for part in group["subtopologies"]], [(["jobs"], []), ([], ["count-counts-changelog"])])
        self.assertEqual({row["topic"]: row["lag"] for row in group["offsets"]}, {"jobs": 1, "count-words-repartition": None})
        self.get("/share-group?id=count", 404)
        self.call("DELETE", "/group?id=count&confirm=true", status=409)
        self.call("DELETE", "/group?id=queue&confirm=true")

    def test_traffic_is_charted_with_and_without_metrics(self):
        self.create("busy")
        plain = self.platform.start("console", {"highwater.console.metrics.interval.ms": 500})
        for console, figures in (self.console, ["records_in", "bytes_in", "produce_ms"]), (plain, ["records_in"]):
            def has_traffic(console=console, figures=figures):
                self.write("busy", 0, [b"x"])
                return any(all(point[figure] for figure in figures) for point in console.get("/api/traffic").json()["points"])
            until(PATIENCE, "a point with traffic", has_traffic)
        self.assertEqual(plain.stop(), 0)

    def test_requests_pass_through_to_another_service(self):
        with self.console.open("POST", "/api/proxy/sql/a%2Fb/stream", "query", {"Cookie": "a=b", "Authorization": "Basic eDp5"}) as stream:
            seen = json.loads(stream.readline())
            Echo.proceed.set()
            self.assertEqual(stream.read(), b"second\n")
            self.assertIn("default-src 'none'", stream.headers["Content-Security-Policy"])
            self.assertEqual((stream.headers["Set-Cookie"], stream.headers["Highwater-Key-Columns"]), (None, "0"))
        self.assertEqual((seen["path"], seen["body"]), ("/base/a%2Fb/stream", "query"))
        self.assertFalse({"Cookie", "Authorization"} & seen["headers"].keys())
        self.assertEqual(self.call("POST", "/proxy/sql/?status=409", "", 409)["path"], "/base/?status=409")
        self.call("POST", "/proxy/sql/?status=401", "", 502)
        for outside in "%2e%2e/other", "..#":
            self.call("POST", f"/proxy/sql/{outside}", "", 400)
        self.assertIn("connect.url", self.get("/proxy/connect/connectors", 404)["message"])

    def test_bad_requests_get_a_client_error(self):
        path = self.create("target")
        for method, target, body in [
                ("POST", "/topics", "[" * 100_000), ("POST", "/topics", "[]"), ("POST", "/topics", {"name": "n" * 40_000}),
                ("POST", "/topics", {"name": "a b"}), ("POST", "/topics", {"name": "a", "partitions": 2**40}),
                ("GET", "/topics/" + "n" * 40_000, None), ("GET", "/brokers/x/config", None), ("GET", "/group", None),
                ("GET", f"{path}/records?columns=a", None), ("POST", f"{path}/record", {}), ("GET", f"{path}/sample", None),
                ("GET", f"{path}/records?limit=501", None), ("GET", f"{path}/records?from=time", None),
                ("POST", f"{path}/search", {"cursor": [[0, -1, "x"]]}), ("POST", f"{path}/records", {"value": 1}),
                ("POST", f"{path}/records", {"value": {"format": "hex", "text": "0"}}),
                ("POST", "/reassignments/plan", {"topics": ["target"], "brokers": [77]}),
                ("POST", "/reassignments", {"partitions": [{"topic": "target", "partition": 0, "replicas": [77]}]}),
                ("DELETE", f"{path}/records?partitions=0", None), ("DELETE", f"{path}/records", {"partition": 0}),
                ("DELETE", f"{path}?confirm=yes", None), ("POST", "/topics", {"name": "a", "replication_factor": 1}),
                ("POST", f"{path}/records", {"value": "x", "headers": [{"key": "a", "values": "b"}]}), ("GET", f"{path}/records?at=5", None),
                ("DELETE", "/acls", {"acls": [{"resource": "ANY"}]})]:
            self.assertTrue(self.call(method, target, body, 400)["message"])
        self.assertEqual(self.console.post("/api/topics", "", {"Content-Length": "99000000"}).status, 413)
        self.assertEqual(self.console.delete("/api" + path, {"Origin": "http://example.test"}).status, 403)
        self.assertEqual(self.get("/health")["status"], "healthy")
        slow = self.platform.start("console", {"highwater.http.read.timeout.ms": 200})
        self.assertEqual(slow.post("/api/topics", "{", {"Content-Length": "9"}).status, 408)

    def test_the_console_stops_while_a_tail_is_open(self):
        path, other = self.create("endless"), self.platform.start("console", {"shutdown.graceful.ms": 100})
        with other.open("POST", f"/api{path}/tail", {}) as tail:
            self.assertEqual((tail.status, other.stop()), (200, 0))


class TieredCluster(ConsoleTest):
    def test_a_tiered_topic_shows_its_remote_size_and_its_remote_records(self):
        root = self.enterClassContext(tempfile.TemporaryDirectory())
        settings = {"highwater.remote.storage.url": f"file://{root}", "offsets.topic.replication.factor": 1}
        self.start(Platform(BINARY, settings | tiering.intervals(50) | tiering.plug_in(1, 1024)), {})
        local = self.get(self.create("local"))
        self.assertEqual((local["tiered"], local["remote_bytes"]), (False, None))
        log = tiering.Partition(self.platform.node.port, "history")
        log.create(tiering.TIERED_TOPIC | {"local.retention.ms": 0})
        log.offset(tiering.LATEST)
        batch = record_batch([b"old"])
        with Connection(self.platform.node.port) as connection:
            self.assertEqual(connection.produce_batch("history", 0, batch), (0, 0))
        self.eventually("/topics/history", lambda topic: (topic["tiered"], topic["bytes"], topic["remote_bytes"]) == (True, 0, len(batch)))
        self.assertEqual(texts(self.get("/topics/history/records")["records"]), ["old"])


class ReplicatedCluster(ConsoleTest):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(cls.enterClassContext(tempfile.TemporaryDirectory()), BINARY, None, {1: "highwater", 2: "highwater"}))
        cluster.create_topic("copied", [[1], [1]])
        cls.start(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap), {})

    def test_a_planned_replica_appears_on_the_map_with_its_log_end(self):
        self.eventually("/health", lambda health: [broker["state"] for broker in health["brokers"]] == ["up", "up"])
        self.call("POST", "/topics/copied/records", {"value": "x", "partition": 0})
        plan = self.call("POST", "/reassignments/plan", {"topics": ["copied"], "brokers": [1, 2], "replicas": 2})
        self.assertEqual(sorted(move["replicas"] for move in plan["partitions"]), [[1, 2], [2, 1]])
        self.call("POST", "/reassignments", plan)
        self.eventually("/partitions", lambda page: [sorted(row["isr"]) for row in page["partitions"]] == [[1, 2], [1, 2]])
        self.eventually("/partitions", lambda page: [row["log_ends"] for row in page["partitions"]] == [{"1": 1, "2": 1}, {"1": 0, "2": 0}])
        self.assertEqual(self.call("POST", "/elections")["failed"], 0)
        self.eventually("/partitions", lambda page: [broker["leaders"] for broker in page["brokers"]] == [1, 1])

    def test_moves_are_throttled_and_a_drain_shows_plan_and_progress(self):
        def throttle():
            return next(entry["value"] for entry in self.get("/topics/lone/config") if entry["name"] == "follower.replication.throttled.replicas")

        self.create("pair", replicas=2)
        self.assertIn("replication factor 2", self.call("POST", "/balance", {"drain": [2], "sample_seconds": 0}, status=409)["message"])
        for name in "pair", "copied":
            self.call("DELETE", f"/topics/{name}?confirm=true")
        self.create("lone", 4, replicas=1)
        moves = [{"topic": "lone", "partition": index, "replicas": [2]} for index in range(4)]
        self.call("POST", "/reassignments", {"partitions": moves, "throttle": 1}, status=400)
        self.call("POST", "/reassignments", {"partitions": moves})
        until(PATIENCE, "a throttle", throttle)
        until(PATIENCE, "its end", lambda: not throttle())
        request = {"drain": [2], "sample_seconds": 0, "max_disk_percent": 100}
        plan = self.call("POST", "/balance/plan", request)
        self.assertEqual([(each["before"]["replicas"], each["after"]["replicas"]) for each in plan["brokers"]], [(0, 4), (4, 0)])
        self.assertEqual(self.call("POST", "/balance", request), {"moves": 4, "warnings": []})
        self.eventually("/balance", lambda progress: (progress["state"], progress["moves_done"]) == ("done", 4))
        self.eventually("/partitions", lambda page: [broker["replicas"] for broker in page["brokers"]] == [4, 0])
        until(PATIENCE, "the end of the throttle", lambda: not throttle())


class SilentBroker(unittest.TestCase):
    def test_the_partition_map_does_not_wait_for_a_frozen_broker(self):
        cluster = self.enterContext(Cluster(self.enterContext(tempfile.TemporaryDirectory()), BINARY, None, {1: "highwater", 2: "highwater"}))
        cluster.create_topic("spread", [[1], [2]])
        platform = self.enterContext(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap))
        console = platform.start("console", {"request.timeout.ms": 600_000, "default.api.timeout.ms": 600_000})

        def wait_for_ends(ends):
            until(PATIENCE, f"the ends {ends}", lambda: [row["high_watermark"] for row in console.get("/api/partitions").json()["partitions"]] == ends)

        for frozen, ends in (1, [None, 0]), (2, [0, None]):
            wait_for_ends([0, 0])
            cluster.nodes[frozen].process.send(signal.SIGSTOP)
            wait_for_ends(ends)
            self.assertEqual([each.leader for each in placements_of(cluster, "spread", frozen)], [1, 2], "it waited until the broker was fenced")
            cluster.nodes[frozen].process.send(signal.SIGCONT)


class BrokenCluster(ConsoleTest):
    def test_an_offline_partition_is_shown_with_its_cause_and_remedy(self):
        cluster = self.enterContext(Cluster(self.enterContext(tempfile.TemporaryDirectory()), BINARY, None, {1: "highwater", 2: "highwater"}))
        cluster.create_topic("away", [[2]])
        cluster.end(2)
        self.start(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap), {})
        offline, down = self.get("/health")["problems"]
        self.assertEqual([(cause["code"], cause["examples"], cause["remedy"]) for cause in offline["causes"]],
                         [("broker_down", ["away-0 on broker 2"], "Start the broker.")])
        self.assertIn("kafka-cluster unregister", down["remedy"])

    def test_a_tail_reads_a_partition_that_returns_and_one_that_is_added(self):
        cluster = self.enterContext(Cluster(self.enterContext(tempfile.TemporaryDirectory()), BINARY, None, {1: "highwater", 2: "highwater"}))
        cluster.create_topic("late", [[1], [2]])
        cluster.end(2)
        self.start(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap), {})
        with self.console.open("POST", "/api/topics/late/tail", {}) as tail:
            cluster.start([2])
            self.call("POST", "/topics/late/partitions", {"total": 3})
            self.eventually("/topics/late", lambda topic: (topic["partitions"], topic["offline"]) == (3, 0))
            for partition in 1, 2:
                self.call("POST", "/topics/late/records", {"value": str(partition), "partition": partition})
                # The tail sends a line every 5 seconds.
                lines = itertools.islice(map(json.loads, tail), int(PATIENCE) // 5)
                line = next(line for line in lines if line["records"])
                self.assertEqual((texts(line["records"]), line["unavailable"]), ([str(partition)], []))


def acl(user, operation, name):
    return {"principal": f"User:{user}", "host": "*", "permission": "ALLOW", "operation": operation, "resource": "TOPIC", "name": name,
            "pattern": "LITERAL"}


class SecuredCluster(ConsoleTest):
    @classmethod
    def setUpClass(cls):
        cls.start(Platform(BINARY, {"offsets.topic.num.partitions": "1"}, secure=True), {"highwater.login.cache.ms": 1000})
        cls.browser = Http(cls.console.url, cls.console.ca)

    def log_in(self, user):
        self.call("PUT", "/users", {"name": user, "mechanism": "SCRAM-SHA-512", "password": "secret"})
        cookie = until(PATIENCE, "a login", lambda: self.browser.post("/api/login", {"user": user, "password": "secret"}).headers["Set-Cookie"])
        self.assertIn("HttpOnly; SameSite=Strict; Secure", cookie)
        return {"Cookie": cookie.split(";")[0]}

    def test_a_session_ends_at_logout_and_with_the_password(self):
        for path in "/api/session", "/api/topics", "/api/topics/a/export", "/api/proxy/sql/info":
            response = self.browser.get(path)
            self.assertEqual((response.status, response.headers["WWW-Authenticate"]), (401, None))
        self.assertEqual(self.browser.post("/api/login", {"user": "admin", "password": "wrong"}).status, 401)
        first, second = self.log_in("ana"), self.log_in("ana")
        self.assertEqual(self.browser.get("/api/session", first).json()["user"], "User:ana")
        self.assertEqual(self.browser.post("/api/proxy/sql/", "", first).json()["headers"]["Authorization"], "Basic YW5hOnNlY3JldA==")
        self.browser.post("/api/logout", "", first)
        self.assertEqual([self.browser.get("/api/topics", cookie).status for cookie in (first, second)], [401, 200])
        self.call("DELETE", "/users", {"name": "ana", "mechanism": "SCRAM-SHA-512"})
        until(PATIENCE, "the end of the session", lambda: self.browser.get("/api/topics", second).status == 401)

    def test_a_user_without_rights_sees_and_changes_nothing(self):
        path, cookie = self.create("secret"), self.log_in("nobody")
        self.call("POST", f"{path}/records", {"value": "hidden"})
        offsets = {"offsets": [{"topic": "secret", "partition": 0, "offset": 0}]}
        self.call("PUT", "/group/offsets?id=secret", offsets)
        broker = self.get("/health")["brokers"][0]["id"]
        for target in "/topics", "/topic-sizes", "/groups", "/group-lags", "/partitions", "/health":
            response = self.browser.get("/api" + target, cookie)
            self.assertEqual((response.status, "secret" in response.text), (200, False), target)
        reads = [path, f"{path}/config", f"{path}/records", f"{path}/record?partition=0&offset=0", f"{path}/export", "/partitions?topic=secret",
                 "/group?id=secret", "/acls", "/acls/warnings", "/acls/explanation?resource=TOPIC&name=secret",
                 "/clients", "/users", "/quotas", "/traffic", "/quorum", "/reassignments", "/balance", f"/brokers/{broker}/config",
                 f"/brokers/{broker}/directories"]
        for method, target, body in [("GET", target, None) for target in reads] + [
                ("POST", "/topics", {"name": "mine"}), ("DELETE", path, None), ("DELETE", f"{path}/records", None), ("POST", f"{path}/tail", {}),
                ("POST", f"{path}/records", {"value": "x"}), ("POST", f"{path}/partitions", {"total": 2}), ("POST", "/elections", None),
                ("PATCH", f"{path}/config", {"config": {"retention.ms": "1"}}), ("DELETE", "/group?id=secret&confirm=true", None),
                ("PUT", "/group/offsets?id=secret", offsets), ("POST", "/group/reset-preview?id=secret", {"to": "latest"}),
                ("POST", "/reassignments", {"partitions": [{"topic": "secret", "partition": 0, "replicas": [broker]}]}),
                ("POST", "/balance/plan", {}), ("POST", "/balance", {}), ("DELETE", "/balance", None),
                ("POST", "/acls", {"acls": [acl("nobody", "ALL", "*")]}),
                ("PUT", "/users", {"name": "x", "mechanism": "SCRAM-SHA-256", "password": "x"}),
                ("PATCH", "/quotas", {"entity": {"user": "x"}, "quotas": {"producer_byte_rate": 1}})]:
            with self.subTest(method=method, target=target):
                response = self.browser.request(method, "/api" + target, body, cookie)
                self.assertEqual(response.status, 403, response)

        self.call("POST", "/acls", {"acls": [acl("nobody", "DESCRIBE", "secret")]})
        until(PATIENCE, "the ACL", lambda: self.browser.get("/api" + path, cookie).status == 200)
        self.assertEqual(self.browser.get(f"/api{path}/records", cookie).status, 403)
        self.call("POST", "/acls", {"acls": [acl("nobody", "READ", "secret")]})
        records = until(PATIENCE, "the ACL", lambda: self.browser.get(f"/api{path}/records", cookie).json().get("records"))
        self.assertEqual(texts(records), ["hidden"])
        self.assertEqual(self.browser.post(f"/api{path}/records", {"value": "x"}, cookie).status, 403)
        self.call("DELETE", "/acls", {"acls": [acl("nobody", "READ", "secret")]})
        self.eventually("/acls", lambda acls: acls == [acl("nobody", "DESCRIBE", "secret")])

    def test_streams_end_at_logout(self):
        path, cookie = self.create("streamed"), self.log_in("cy")
        self.call("POST", "/acls", {"acls": [acl("cy", "READ", "streamed")]})
        self.addCleanup(self.call, "DELETE", "/acls", {"acls": [acl("cy", "READ", "streamed")]})
        until(PATIENCE, "the ACL", lambda: self.browser.get(f"/api{path}/records", cookie).status == 200)
        with self.browser.open("POST", f"/api{path}/tail", {}, cookie) as tail, self.browser.open("POST", "/api/proxy/sql/endless", "", cookie) as query:
            self.assertEqual((tail.status, query.status), (200, 200))
            self.browser.post("/api/logout", "", cookie)
            tail.read()
            self.assertRaises((http.client.IncompleteRead, ConnectionError), query.read)

    def test_the_session_and_the_streams_of_a_deleted_user_end(self):
        sql = self.platform.start("sql-server", {"ksql.streams.state.dir": f"{self.platform.folder}/state", "ksql.service.id": "leaving"})
        path = self.create("watched")
        self.assertEqual(sql.post("/ksql", {"ksql": "CREATE STREAM watched (v INT) WITH (KAFKA_TOPIC='watched', VALUE_FORMAT='JSON');"}).status, 200)
        console = self.platform.start("console", {"ksql.url": sql.url, "ksql.ssl.truststore.location": self.platform.ca}).as_user(None)
        self.log_in("eve")
        self.call("POST", "/acls", {"acls": [acl("eve", "READ", "watched")]})
        self.addCleanup(self.call, "DELETE", "/acls", {"acls": [acl("eve", "READ", "watched")]})
        cookie = {"Cookie": console.post("/api/login", {"user": "eve", "password": "secret"}).headers["Set-Cookie"].split(";")[0]}
        until(PATIENCE, "the ACL", lambda: console.get(f"/api{path}/records", cookie).status == 200)
        push = {"ksql": "SELECT * FROM watched EMIT CHANGES;"}
        with (console.open("POST", f"/api{path}/tail", {}, cookie) as tail,
              console.open("POST", "/api/proxy/sql/query", push, cookie | {"Accept": "application/vnd.ksqlapi.delimited.v1"}) as query):
            self.assertEqual((tail.status, query.status), (200, 200))
            self.call("DELETE", "/users", {"name": "eve", "mechanism": "SCRAM-SHA-512"})
            # A tail sends a line every 5 seconds, so these take at most a minute.
            self.assertIn("error", [json.loads(line) for line in itertools.islice(tail, 12)][-1])
            self.assertIn("errorMessage", json.loads(query.read().split(b"\n")[-2]))
        until(PATIENCE, "the end of the session", lambda: console.get("/api/session", cookie).status == 401)

    def test_a_service_without_a_login_lends_no_rights(self):
        path, cookie = self.create("salaries"), self.log_in("dee")
        self.call("POST", f"{path}/records", {"value": "hush"})
        no_login = {"authentication.method": "NONE"}
        console = self.platform.start("console", {
            "ksql.url": self.platform.start("sql-server", no_login | {"ksql.streams.state.dir": f"{self.platform.folder}/open"}).url,
            "connect.url": self.platform.start("connect", no_login | cluster_settings("open")).url,
            "schema.registry.url": self.platform.start("registry", no_login).url, "connect.ssl.truststore.location": self.platform.ca,
            "ksql.ssl.truststore.location": self.platform.ca, "schema.registry.ssl.truststore.location": self.platform.ca})
        self.assertEqual(self.browser.get(f"/api{path}/export", cookie).status, 403)
        for method, target, body, shown in (("POST", "sql/query", {"ksql": "PRINT 'salaries' FROM BEGINNING LIMIT 1;"}, "hush"),
                                            ("POST", "sql/ksql", {"ksql": "SHOW TOPICS;"}, "salaries"),
                                            ("GET", "connect/connector-plugins", None, "Sink"), ("GET", "registry/config", None, "BACKWARD")):
            refusal = console.as_user(("dee", "secret")).request(method, f"/api/proxy/{target}", body)
            self.assertEqual((refusal.status, "has no login" in refusal.text), (403, True), refusal)
            self.assertIn(shown, console.request(method, f"/api/proxy/{target}", body).text)

    def test_quotas_are_set_and_removed(self):
        quota = {"entity": {"client-id": None, "user": "bo"}, "quotas": {"producer_byte_rate": 1024}}
        self.call("PATCH", "/quotas", quota)
        self.eventually("/quotas", lambda quotas: quotas == [quota])
        self.call("PATCH", "/quotas", quota | {"quotas": {"producer_byte_rate": None}})
        self.eventually("/quotas", lambda quotas: quotas == [])

    def test_shared_credentials_for_another_service_stop_the_start(self):
        settings = self.platform.settings("console") | {"listeners": "https://127.0.0.1:0", "connect.basic.auth.user.info": "admin:x"}
        done = self.platform.command("console", write_properties(f"{self.platform.folder}/bad.properties", settings))
        self.assertEqual((done.returncode, "each user's own credentials" in done.stderr), (78, True), done)

    def test_each_error_about_the_registry_url_names_its_key_once(self) -> None:
        settings = self.platform.settings("console") | {"listeners": "http://127.0.0.1:0", "schema.registry.url": "ftp://127.0.0.1"}
        done = self.platform.command("console", write_properties(f"{self.platform.folder}/bad.properties", settings))
        self.assertEqual((done.returncode, {line.count("schema.registry.url") for line in done.stderr.splitlines()}), (78, {1}), done)


if __name__ == "__main__":
    unittest.main()
