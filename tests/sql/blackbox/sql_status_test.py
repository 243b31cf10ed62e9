"""A persistent query's guarantee, its settings, refused results, and its state on several servers."""

import signal
import time
import unittest
from pathlib import Path

from tests.sql.support.results import ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream

TOTALS = "CREATE OR REPLACE TABLE {0} AS SELECT v, COUNT(*) AS n FROM {1} GROUP BY v;"


class Status(ResultsTest):
    def test_a_query_is_exactly_once_unless_someone_has_chosen(self):
        self.start()
        careless = self.start({"ksql.streams.processing.guarantee": "at_least_once"})
        self.ksql(table("members") + stream("visits"))
        queries = [self.create(TOTALS.format("of_table", "members")),
                   self.create(TOTALS.format("of_table", "members"), server=careless),
                   self.create(TOTALS.format("of_stream", "visits")),
                   self.create(TOTALS.format("by_request", "members"), {"processing.guarantee": "at_least_once"}),
                   self.create(TOTALS.format("by_file", "members"), server=careless),
                   self.create(TOTALS.format("by_file", "members"))]
        for server in (self.sql, careless):
            self.assertEqual([self.explain(query, server)["processingGuarantee"] for query in queries], ["exactly_once_v2"] * 3 + ["at_least_once"] * 3)
        self.insert("members", [("a", 1), ("b", 1), ("a", 2)])
        self.assert_rows("SELECT * FROM of_table;", [[1, 1], [2, 1]])

    def test_a_crash_repeats_no_result(self):
        self.start({"ksql.streams.commit.interval.ms": 500})
        self.ksql(stream("copied", 1) + "CREATE STREAM copies AS SELECT * FROM copied;")
        self.insert("copied", [("a", n) for n in range(901)])
        self.platform.tool("console-consumer", "--topic", "COPIES", "--from-beginning", "--max-messages", "1")
        self.sql.stop(signal.SIGKILL)
        self.sql = self.start()
        self.insert("copied", [("a", 901)])
        self.result("SELECT v FROM copies WHERE v = 901 EMIT CHANGES LIMIT 1;", EARLIEST)
        self.assertEqual(self.rows("SELECT v FROM copies;"), [[n] for n in range(902)])

    def test_a_queries_file_gets_the_same_default_and_is_not_changed_by_it(self):
        path = Path(self.folder, "queries.sql")
        path.write_text(table("filed") + TOTALS.format("filed_n", "filed"))
        for creates in (True, False):
            headless = self.start({"ksql.queries.file": path})
            self.assertEqual((headless.stop(), "Created query" in headless.output), (0, creates))
        self.sql = self.start()
        [query] = self.ksql("SHOW QUERIES EXTENDED;")[0]["queryDescriptions"]
        self.assertEqual(query["processingGuarantee"], "exactly_once_v2")

    def test_all_servers_report_the_error_of_one(self):
        blocked = Path(self.folder, "blocked")
        servers = [self.start(), self.start({"ksql.streams.state.dir": blocked, "ksql.query.retry.backoff.initial.ms": 600_000,
                                             "ksql.streams.consumer.session.timeout.ms": 120_000})]
        hosts = [server.url.removeprefix("http://") for server in servers]
        blocked.write_text("a file in place of the directory")
        query = self.create(stream("seen") + TOTALS.format("seen_n", "seen"))

        def await_states(state, *by_host):
            for server in servers:
                eventually(f"{by_host} on {server.url}", lambda server=server: self.explain(query, server)["ksqlHostQueryStatus"] == dict(zip(hosts, by_host, strict=True)))
                summary = self.ksql("SHOW QUERIES;", server)[0]["queries"][0]
                self.assertEqual((summary["state"], summary["statusCount"]), (state, {each: by_host.count(each) for each in by_host}))

        await_states("ERROR", "RUNNING", "ERROR")
        first, second = (self.explain(query, server) for server in servers)
        for member in ("state", "phase", "lastError", "queryErrors"):
            self.assertEqual(first[member], second[member])
        self.assertEqual([error["host"] for error in first["queryErrors"]], hosts[1:])
        blocked.unlink()
        self.ksql(f"RESUME {query};")
        await_states("RUNNING", "RUNNING", "RUNNING")
        self.ksql(f"PAUSE {query};", servers[1])
        await_states("PAUSED", "PAUSED", "PAUSED")
        servers[1].stop(signal.SIGKILL)
        self.assertEqual(self.explain(query)["ksqlHostQueryStatus"], {hosts[0]: "PAUSED", hosts[1]: "UNRESPONSIVE"})

    def test_a_result_that_the_broker_refuses_is_skipped_or_gets_the_current_time(self):
        self.start({"ksql.logging.processing.stream.auto.create": "true", "ksql.logging.processing.topic.name": "refusals"})
        self.ksql("CREATE STREAM stamped (t BIGINT) WITH (KAFKA_TOPIC='stamped', VALUE_FORMAT='JSON', PARTITIONS=1);")
        now = int(time.time() * 1000)
        self.write("stamped", 0, *[("k", {"t": stamp}, now) for stamp in (now, now + 8 * 24 * 3_600_000, now + 1)])
        copy = "CREATE STREAM {} WITH (TIMESTAMP='t') AS SELECT t FROM stamped;"
        skipping = self.create(copy.format("skipping"), EARLIEST | {"ksql.fail.on.production.error": "false"})
        self.assert_rows("SELECT t FROM skipping;", [[now], [now + 1]])
        self.assertEqual((self.explain(skipping)["state"], self.explain(skipping)["queryErrors"]), ("RUNNING", []))
        [[logged]] = self.result("SELECT message->productionError->errorMessage FROM ksql_processing_log EMIT CHANGES LIMIT 1;", EARLIEST)
        self.assertRegex(logged, "SKIPPING.*input stamped-0, offset 1")
        self.write("stamped", 0, ("k", {"t": None}, now))
        self.ksql("CREATE STREAM timed (t BIGINT) WITH (KAFKA_TOPIC='stamped', VALUE_FORMAT='JSON', TIMESTAMP='t');")
        lowering = self.create("CREATE STREAM lowering AS SELECT t FROM timed;", EARLIEST)
        self.assert_rows(f"SELECT t FROM lowering WHERE t > {now + 1};", [[now + 8 * 24 * 3_600_000]])
        eventually("the dropped record", lambda: self.explain(lowering)["droppedRecords"]["invalidTime"] == 1)
        self.assertEqual([self.explain(lowering)[member] for member in ("state", "outlierRecords")], ["RUNNING", 1])

    def test_properties_of_ksqldb_and_of_the_clients(self):
        self.start()
        self.ksql(stream("tuned", 1) + "INSERT INTO tuned VALUES ('a', 1);")
        tuning = {"max.poll.records": 1, "ksql.query.pull.max.allowed.offset.lag": 10, "ksql.lambdas.enabled": "true"}
        self.assertEqual(self.rows("SELECT * FROM tuned;", properties=tuning), [["a", 1]])
        shown = self.ksql("SHOW PROPERTIES;", streamsProperties=tuning)[0]["overwrittenProperties"]
        self.assertIn("ksql.streams.consumer.max.poll.records", shown)
        query = self.create("CREATE STREAM small AS SELECT * FROM tuned;", EARLIEST | {"ksql.streams.producer.max.request.size": 10})
        eventually("a refused result", lambda: "max.request.size" in (self.explain(query)["lastError"] or ""))
        for name, value, cause in (("ksql.lambdas.enabled", "false", "always true"), ("consumer.linger.ms", 1, "not a query property"),
                                   ("bootstrap.servers", "x", "not a query property"), ("ksql.create.or.replace.enabled", "false", "is false")):
            self.assertIn(cause, self.refusal(TOTALS.format("tuned_n", "tuned"), streamsProperties={name: value}))


class WithoutTransactions(ResultsTest):
    secure = True

    def test_a_query_needs_the_right_to_transactions_unless_it_may_repeat_results(self):
        name, password = self.platform.add_user("server")
        self.platform.allow(name, "All", "--topic", "*", "--group", "*", "--transactional-id", "_confluent-ksql-plain", "--cluster")
        login = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{name}" password="{password}";'
        self.start({"ksql.service.id": "plain", "sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": login})
        self.ksql(table("members"))
        self.assertIn("SET 'processing.guarantee' = 'at_least_once'", self.refusal(TOTALS.format("totals", "members"), status=403))
        self.create(TOTALS.format("totals", "members"), {"processing.guarantee": "at_least_once"})
        self.insert("members", [("a", 1)])
        self.assert_rows("SELECT * FROM totals;", [[1, 1]])


if __name__ == "__main__":
    unittest.main()
