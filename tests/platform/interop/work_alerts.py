"""The shipped alerts in Prometheus: none fires during the tour, and one each for a paused mirror, a failed connector and a stalled query.

tests/broker/interop/monitoring/run.sh runs it.
"""

import re
import time
import unittest
from pathlib import Path
from urllib.parse import urlsplit

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.connect.connect_api import append, create, status
from tests.harness.paths import BINARY
from tests.harness.prometheus import RULES, SERVICE_METRICS, Prometheus, job
from tests.harness.schema_registry import ok
from tests.harness.services import Http, Platform, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.duckdb_folder import duckdb_folder

# The excluded ones depend on the test machine.
FIRING = 'ALERTS{alertstate="firing",alertname!~".*(SlowFsync|DiskAlmostFull|DiskFillingUp)"}'
JOIN = """SET 'auto.offset.reset' = 'earliest';
    CREATE STREAM orders (id STRING KEY, n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);
    CREATE STREAM prices (id STRING KEY, price INT) WITH (KAFKA_TOPIC='prices', VALUE_FORMAT='JSON', PARTITIONS=1);
    CREATE TABLE latest AS SELECT id, LATEST_BY_OFFSET(price) AS price FROM prices GROUP BY id;
    CREATE STREAM priced AS SELECT orders.id, n, price FROM orders JOIN latest ON orders.id = latest.id;"""


class WorkAlerts(PageTest):
    def shell(self, script, status=0):
        """Prometheus starts between the services and the tour's first command."""
        ports = [urlsplit(url).port for url in self.urls.values()]
        node = re.search(r"http://\S+:(\d+)/metrics", self.node.output)[1]
        self.prometheus = Prometheus(self.folder, [job("highwater", [node]), job("highwater-services", ports)], scrape_seconds=1)
        self.addCleanup(self.prometheus.kill)
        self.prometheus.wait_for_scrapes(1 + len(ports))
        return super().shell(script, status)

    def alerts(self, expression=FIRING):
        return {(labels["alertname"], labels.get("connector") or labels.get("mirror") or labels.get("query")) for labels, _ in self.prometheus.query(expression)}

    def wait_for_alerts(self, expected):
        try:
            until(2 * PATIENCE, f"exactly {expected}", lambda: time.sleep(0.5) or self.alerts() == expected)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.alerts()}") from None

    def ksql(self, text):
        return ok(Http(self.urls[8088]).post("/ksql", {"ksql": text}))

    def mirror(self, *arguments):
        done = self.source.command("mirror", *arguments, "--url", self.urls[8083])
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_alerts_fire_for_work_that_does_not_run_and_not_for_the_tour(self):
        duckdb = duckdb_folder()
        self.data = str(Path(self.folder, "highwater-data"))
        self.run_with_services(f"PATH=$PATH:{duckdb}\n{commands_of('guide/tour.md')}" if duckdb else commands_of("guide/tour.md", without="Archive the topic as Parquet"))
        connect, missing = Http(self.urls[8083]), Path(f"{self.data}-services/connect/missing/out")
        self.source = self.enterContext(Platform(BINARY))
        self.source.tool("produce", "copied", input="one\n")
        self.mirror("create", "standby", "--topics", "copied", "--source", write_properties(f"{self.folder}/source", {"bootstrap.servers": self.source.bootstrap}))
        table, join = (each["commandStatus"]["queryId"] for each in self.ksql(JOIN)[2:])
        self.ksql("INSERT INTO prices VALUES ('tea', 1); INSERT INTO orders VALUES ('tea', 1);")
        self.assertEqual(self.alerts(f"last_over_time({FIRING}[1h])"), set())

        self.ksql(f"PAUSE {table};")
        until(PATIENCE, "the pause", lambda: self.ksql(f"EXPLAIN {table};")[0]["queryDescription"]["phase"] == "PAUSED")
        self.ksql("INSERT INTO prices VALUES ('tea', 2); INSERT INTO orders VALUES ('tea', 2);")
        self.assertEqual(connect.put("/connectors/standby/pause").status, 202)
        append(missing.parent, "a file in place of the folder")
        create(connect, "broken", {"connector.class": "FileStreamSink", "topics": "sections", "file": str(missing), "errors.retry.timeout": 0,
                                   "key.converter": "StringConverter", "value.converter": "StringConverter"})
        expected = {("HighwaterMirrorPaused", "standby"), ("HighwaterConnectorFailed", "broken"), ("HighwaterQueryStalled", join)}
        self.wait_for_alerts(expected)
        problems = {each["id"]: each["problem"] for each in ok(Http(self.urls[8088]).get("/highwater/owners")) if each["problem"]}
        self.assertEqual({name: (each["kind"], table in each["remedy"]) for name, each in problems.items()}, {join: ("stalled", True)})
        self.assertEqual(status(connect, "broken")["problem"]["kind"], "failed")
        print(*(f"\n{each}" for each in (*sorted(expected), problems, status(connect, "broken")["problem"])))

        self.ksql(f"RESUME {table};")
        self.mirror("resume", "standby")
        missing.parent.unlink()
        missing.parent.mkdir()
        self.assertEqual(connect.post("/connectors/broken/restart?includeTasks=true").status, 202)
        self.wait_for_alerts(set())
        # The tour's work has been idle for over a minute by now.
        self.assertEqual(self.alerts(f"last_over_time({FIRING}[1h])"), expected)
        self.prometheus.check_dashboards("pipelines")
        self.assertEqual({match[0] for match in re.finditer(SERVICE_METRICS, RULES.read_text())} - self.prometheus.names(), set())


if __name__ == "__main__":
    unittest.main()
