"""What the console knows about a topic's traffic and uses, and about a group's past lag."""

import unittest
from typing import Any

from tests.harness.connect.connect_api import SINK, cluster_settings, create, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.servers import free_port
from tests.harness.services import Http, Platform
from tests.harness.waiting import PATIENCE, until

BROKER = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
CONSOLE = {"highwater.console.metrics.interval.ms": 500, "request.timeout.ms": 60_000, "default.api.timeout.ms": 60_000}


def create_topic(console: Http, name: str, records: int = 0) -> None:
    ok(console.post("/api/topics", {"name": name, "partitions": 1}))
    until(PATIENCE, name, lambda: console.get(f"/api/topics/{name}").json().get("records") == 0)
    for _ in range(records):
        ok(console.post(f"/api/topics/{name}/records", {"value": "{}"}))


def commit(console: Http, group: str, **offsets: int) -> None:
    entries = [{"topic": topic, "partition": 0, "offset": at} for topic, at in offsets.items()]
    ok(console.put(f"/api/group/offsets?id={group}&confirm=true", {"offsets": entries}))


def lags(console: Http, group: str) -> dict[str, list[Any]]:
    return {topic["name"]: topic["lag"] for topic in ok(console.get(f"/api/group/lag-history?id={group}"))["topics"]}


class Activity(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        metrics = f"http://127.0.0.1:{free_port()}"
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, BROKER | {"highwater.http.listeners": metrics}))
        cls.registry = platform.start("registry")
        cls.worker = platform.start("connect", cluster_settings("connect") | {"highwater.file.allowed.paths": platform.folder})
        cls.sql = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state"})
        links = {"schema.registry.url": cls.registry.url, "ksql.url": cls.sql.url}
        cls.console = platform.start("console", CONSOLE | links | {"connect.url": cls.worker.url, "highwater.console.metrics.urls": metrics})
        # It has no metrics, and nothing listens where it expects Connect.
        cls.plain = platform.start("console", CONSOLE | links | {"connect.url": f"http://127.0.0.1:{free_port()}"})

    def test_a_topic_has_its_own_traffic(self) -> None:
        for name in "busy", "idle":
            create_topic(self.console, name)
        for console, figures in (self.console, ["records_in", "bytes_in"]), (self.plain, ["records_in"]):
            def has_traffic(console: Http = console, figures: list[str] = figures) -> bool:
                ok(console.post("/api/topics/busy/records", {"value": "x"}))
                traffic = ok(console.get("/api/topics/busy/traffic"))
                return all(any(traffic[figure]) for figure in figures)
            until(PATIENCE, "a point with traffic", has_traffic)
            until(PATIENCE, "a point without", lambda console=console: set(ok(console.get("/api/topics/idle/traffic"))["records_in"]) - {None} == {0})
        self.assertEqual(set(ok(self.plain.get("/api/topics/busy/traffic"))["bytes_in"]), {None})

    def test_a_shortened_history_drops_its_oldest_points(self) -> None:
        console = self.platform.start("console", CONSOLE | {"highwater.console.metrics.history.ms": 1500})
        create_topic(console, "brief")
        seen: set[int] = set()

        def has_had_five_points() -> bool:
            times = ok(console.get("/api/topics/brief/traffic"))["times"]
            self.assertLessEqual(len(times), 3)
            seen.update(times)
            return len(seen) >= 5
        until(PATIENCE, "five points", has_had_five_points)

    def test_a_lag_is_remembered_with_and_without_metrics(self) -> None:
        create_topic(self.console, "jobs", records=3)
        for offset, lag in (0, 3), (2, 1):
            commit(self.console, "worker", jobs=offset)
            for console in self.console, self.plain:
                until(PATIENCE, "the lag", lambda console=console, lag=lag: lags(console, "worker").get("jobs", [None])[-1] == lag)
        for console in self.console, self.plain:
            self.assertEqual(list(dict.fromkeys(lag for lag in lags(console, "worker")["jobs"] if lag is not None)), [3, 1])
        self.assertTrue(ok(self.plain.get("/api/group/lag-history?id=worker"))["on_demand"])

    def test_a_topic_in_use_is_kept_by_a_conditional_deletion(self) -> None:
        create_topic(self.console, "orders", records=1)
        ok(register(self.registry, "orders-value", record(n="int")))
        create(self.worker, "archive", {"connector.class": SINK, "topics": "orders", "file": f"{self.platform.folder}/archive"})
        wait_for_states(self.worker, "archive", "RUNNING", "RUNNING")
        ok(self.sql.post("/ksql", {"ksql": """CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
                                              CREATE STREAM large WITH (KAFKA_TOPIC='large') AS SELECT * FROM orders WHERE n > 9;"""}))
        commit(self.console, "billing", orders=0)
        expected = {("schema", "needs"), ("connector", "reads"), ("query", "reads"), ("consumer group", "reads")}
        until(PATIENCE, "every use", lambda: {(use["kind"], use["role"]) for use in ok(self.console.get("/api/topics/orders/uses"))["uses"]} >= expected)
        neighbours = ok(self.console.get("/api/topics/orders/uses"))["neighbours"]
        self.assertEqual([each["topics"] for each in neighbours if each["kind"] == "query"], [["large"]])
        for path in "/api/topics/orders/records", "/api/topics/orders":
            for query in "", "?confirm=false", "?if_unused=true&confirm=true":
                refusal = self.console.delete(path + query)
                self.assertEqual((refusal.status, "connector archive" in refusal.text), (409, True), refusal)
        for method, path, body, status in (
                ("PATCH", "/api/topics/orders/config", {"config": {"retention.ms": "86400000"}}, 200),
                ("PATCH", "/api/topics/orders/config", {"config": {"retention.ms": None}}, 200),
                ("PUT", "/api/group/offsets?id=billing", {"offsets": [{"topic": "orders", "partition": 0, "offset": 1}]}, 200),
                ("DELETE", "/api/group/offsets?id=billing&topic=orders", None, 200), ("DELETE", "/api/group?id=billing", None, 200),
                ("DELETE", "/api/proxy/registry/subjects/orders-value?permanent=false", None, 200),
                ("DELETE", "/api/proxy/connect/connectors/archive/offsets", None, 400)):  # it is not stopped
            refusal = self.console.request(method, path, body)
            self.assertEqual((refusal.status, refusal.headers["Highwater-Error-Cause"]), (409, "unconfirmed"), (method, path, refusal))
            self.assertEqual(self.console.request(method, f"{path}{'&' if '?' in path else '?'}confirm=true", body).status, status, path)
        self.assertEqual(ok(self.console.get("/api/topics/orders"))["records"], 1)
        ok(self.console.delete("/api/topics/orders/records?confirm=true"))
        self.assertEqual(ok(self.console.get("/api/topics/orders"))["records"], 0)

    def test_a_recent_write_is_a_use(self) -> None:
        create_topic(self.console, "written", 1)
        self.assertEqual(ok(self.console.get("/api/topics/written/uses"))["verdict"], "in use")
        refusal = self.console.delete("/api/topics/written")
        self.assertEqual((refusal.status, "producer highwater-console writes it" in refusal.text), (409, True), refusal)

    def test_a_silent_service_makes_a_topic_unknown_and_not_unused(self) -> None:
        create_topic(self.console, "spare")
        uses = ok(self.plain.get("/api/topics/spare/uses"))
        self.assertEqual((uses["verdict"], "connect" in [gap["source"] for gap in uses["unknown"]]), ("unknown", True))
        self.assertEqual(self.plain.delete("/api/topics/spare").status, 409)
        until(PATIENCE, "every answer", lambda: ok(self.console.get("/api/topics/spare/uses"))["verdict"] == "unused")
        ok(self.console.delete("/api/topics/spare"))


class Rights(unittest.TestCase):
    def test_past_lag_has_only_the_topics_that_the_viewer_may_describe(self) -> None:
        platform = self.enterContext(Platform(BINARY, BROKER, secure=True))
        console = platform.start("console", CONSOLE | {"highwater.login.cache.ms": 1000})
        for name in "shared", "salaries":
            create_topic(console, name, records=1)
        commit(console, "reports", shared=0, salaries=0)
        until(PATIENCE, "both lags", lambda: set(lags(console, "reports")) == {"shared", "salaries"})
        platform.allow("ann", "Describe", "--topic", "shared", "--group", "reports")
        platform.add_user("ann")
        ann = console.as_user(("ann", "secret"))
        until(PATIENCE, "her rights", lambda: ann.get("/api/group/lag-history?id=reports").status == 200 and lags(ann, "reports"))
        self.assertEqual(list(lags(ann, "reports")), ["shared"])
        for path in "/api/group/lag-history?id=other", "/api/topics/salaries/traffic", "/api/topics/salaries/uses":
            self.assertEqual(ann.get(path).status, 403, path)


if __name__ == "__main__":
    unittest.main()
