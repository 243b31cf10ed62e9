"""The queries of earlier releases continue with their state. tests/fixtures/record/queries.py has them, and their input."""

import re
import shutil
import subprocess
import unittest
from pathlib import Path

from tests.fixtures.record import captured_views, join_queue, position_log, queries, typed_views, views
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.databases.postgres import PROGRAMS
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.releases import RELEASES, unpack
from tests.harness.schema_registry import ok
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records
from tests.sql.support.postgres_client import Client

QUICK_TAKEOVER = {"ksql.streams.consumer.session.timeout.ms": "6000"}


def expire(platform: Platform, port: int, *topics: str) -> None:
    """Deletes all their records."""
    for topic in topics:
        platform.tool("configs", "--alter", "--topic", topic, "--add-config", "cleanup.policy=delete")
        with Connection(port) as client:
            for partition in range(len(client.metadata([topic], create=False)[1][topic][1])):
                until(PATIENCE, "the deletion", lambda topic=topic, partition=partition: delete_records(client, topic, partition, -1)[0] == 0)


class OldState(NodeTest):
    def continue_queries(self, release: str) -> None:
        folder = Path(self.folder, release)
        unpack(release, "queries", folder)
        node = Node(str(folder), BINARY, queries.BROKER)
        self.addCleanup(node.kill)
        node.start()
        databases = {path: path.read_text() for path in folder.glob("state/*/*/IDENTITY")}
        with Platform(BINARY, bootstrap=node.bootstrap) as platform:
            for part in (1, 2):
                expire(platform, node.port, *queries.SOURCES)
                server = queries.start_server(platform, folder)
                queries.wait_for_results(server, release, part - 1)
                queries.write(node.port, part)
                queries.wait_for_results(server, release, part)
                self.assertEqual(server.stop(), 0)
                if part == 1:
                    self.assertTrue(databases)
                    self.assertEqual({path: path.read_text() for path in databases}, databases, "a store was rebuilt")
                    shutil.rmtree(folder / "state")
        node.kill()

    def test_without_their_input_from_their_databases_and_then_from_their_changelogs(self) -> None:
        for release in *RELEASES, "1.2.0":
            with self.subTest(release):
                self.continue_queries(release)

    def test_kills_while_their_keys_get_an_order_lose_nothing(self) -> None:
        unpack("1.2.0", "queries", self.folder)
        node = Node(self.folder, BINARY, queries.BROKER)
        self.addCleanup(node.kill)
        node.start()
        state = Path(self.folder, "state")
        databases = {path: path.read_text() for path in state.glob("*/*/IDENTITY")}
        recorded = set(state.glob("*/*/*.sst"))
        with Platform(BINARY, bootstrap=node.bootstrap) as platform:
            settings = platform.settings("sql-server") | QUICK_TAKEOVER | {"ksql.streams.state.dir": state}
            for count in 1, 8:
                server = Service(BINARY, "sql-server", platform.folder, settings)
                self.addCleanup(server.kill)
                # Each step of a conversion writes a file.
                until(PATIENCE, "the conversions", lambda count=count: len(set(state.glob("*/*/*.sst")) - recorded) >= count)
                server.kill()
            queries.write(node.port, 1)  # not earlier, since some of the queries are at-least-once
            queries.wait_for_results(queries.start_server(platform, self.folder), "1.2.0", 1)
        self.assertEqual({path: path.read_text() for path in databases}, databases, "a store was rebuilt")

    def test_replaced_routed_and_captured_views_continue(self) -> None:
        unpack("1.2.0", "views", self.folder)
        node = Node(self.folder, BINARY, queries.BROKER)
        self.addCleanup(node.kill)
        node.start()
        with Platform(BINARY, bootstrap=node.bootstrap) as platform:
            for turn in 3, 4:
                server = queries.start_server(platform, self.folder)
                views.advance(node.port, server, turn)
                self.assertEqual(server.stop(), 0)
                expire(platform, node.port, "sales", "notes", "clicks")
                shutil.rmtree(Path(self.folder, "state"))

    def test_a_join_finishes_the_work_that_it_had_queued(self) -> None:
        unpack("1.2.0", "join_queue", self.folder)
        node = Node(self.folder, BINARY, queries.BROKER)
        self.addCleanup(node.kill)
        node.start()
        with Platform(BINARY, bootstrap=node.bootstrap) as platform:
            server = queries.start_server(platform, self.folder)
            views.wait_for_rows(server, "n, total FROM sums", [[join_queue.ORDERS, join_queue.ORDERS * join_queue.RATE]])

    def test_a_query_continues_in_a_restored_topic_at_its_logged_position(self) -> None:
        for release in RELEASES[1:]:
            with self.subTest(release):
                folder = Path(self.folder, release)
                unpack(release, "position_log", folder)
                node = Node(str(folder), BINARY, queries.BROKER)
                self.addCleanup(node.kill)
                node.start()
                with Platform(BINARY, bootstrap=node.bootstrap) as platform:
                    backup = run("backup", "-c", node.config, "--copy", f"{folder}/backup")
                    self.assertEqual(backup.returncode, 0, backup.stderr)
                    platform.tool("topics", "--delete", "--topic", "numbers")
                    platform.tool("topic", "restore", "numbers", "--backup", f"{folder}/backup")
                    self.assertEqual(position_log.copy(queries.start_server(platform, folder), 4), [*position_log.RECORDED, 4])
                node.kill()


class TypedViews(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        unpack("1.3.0", "typed_views", self.folder)
        node = Node(self.folder, BINARY, queries.BROKER)
        self.addCleanup(node.kill)
        node.start()
        self.broker_port = node.port
        self.platform = self.enterContext(Platform(BINARY, bootstrap=node.bootstrap))
        self.registry = self.platform.start("registry")

    def test_they_continue_from_their_databases_and_then_from_their_changelogs(self) -> None:
        # That view is rebuilt for the microseconds of its times.
        databases = {path: path.read_text() for path in Path(self.folder).glob("state/*/*/IDENTITY") if "TIMES" not in str(path)}
        self.assertTrue(databases)
        for turn in 3, 4:
            server = typed_views.start_server(self.platform, self.folder, self.registry)
            typed_views.advance(self.broker_port, server, turn)
            shown = {query["sinks"][0]: query for query in ok(server.post("/ksql", {"ksql": "SHOW QUERIES;"}))[0]["queries"]}
            self.assertIsNone(shown["PARTIAL"]["condition"])
            self.assertIn("cannot read a record", shown["SKIPPING"]["condition"])
            self.assertEqual(shown["SKIPPING"]["droppedRecords"]["unreadable"], 1)
            self.assertEqual(server.stop(), 0)
            if turn == 3:
                self.assertEqual({path: path.read_text() for path in databases}, databases, "a store was rebuilt")
            shutil.rmtree(Path(self.folder, "state"))

    def test_without_their_input_they_continue_from_their_changelogs(self) -> None:
        shutil.rmtree(Path(self.folder, "state"))
        expire(self.platform, self.broker_port, "bills", "shops", "clicks", "levels")
        typed_views.advance(self.broker_port, typed_views.start_server(self.platform, self.folder, self.registry), 3)

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_stored_columns_and_the_schemas_of_an_empty_table_have_the_database_types(self) -> None:
        server = typed_views.start_server(self.platform, self.folder, self.registry, {"highwater.sql.postgres.listener": "127.0.0.1:0"})
        port = until(PATIENCE, "the port", lambda: re.search(r"can connect to 127.0.0.1:(\d+)", server.output))[1]
        ok(server.post("/ksql", {"ksql": typed_views.VISITS.format("again")}))
        captured = {"id": "integer"} | typed_views.COLUMNS
        for table, types in {"visits": captured, "again": captured, "times": {"shop": "integer", "earliest": "text", "mean": "interval", "total": "interval"}}.items():
            select = f"SELECT column_name, data_type FROM information_schema.columns WHERE table_name = '{table}'"
            shown = subprocess.check_output([f"{PROGRAMS}/psql", "-XAtw", f"host=127.0.0.1 port={port} user=ann", "-c", select], text=True, timeout=PATIENCE)
            self.assertEqual(dict(line.split("|") for line in shown.splitlines()), types)


class CapturedViews(NodeTest):
    def start(self) -> None:
        self.server = typed_views.start_server(self.platform, self.folder, self.registry, {"highwater.sql.postgres.listener": "127.0.0.1:0"})
        self.reader = Client(self, int(until(PATIENCE, "the port", lambda: re.search(r"can connect to 127.0.0.1:(\d+)", self.server.output))[1]))
        self.skip_errors("SKIP")
        captured_views.wait_for_recorded_rows(self.server)
        self.skip_errors("FAIL")

    def skip_errors(self, mode: str) -> None:
        """A row of the recorded view fails."""
        self.reader.query(f"ALTER MATERIALIZED VIEW paid SET (ON_ERROR='{mode}')")

    def setUp(self) -> None:
        super().setUp()
        unpack("1.4.0", "captured_views", self.folder)
        self.stored_node = node = Node(self.folder, BINARY, queries.BROKER)
        self.addCleanup(node.kill)
        node.start()
        self.platform = self.enterContext(Platform(BINARY, bootstrap=node.bootstrap))
        self.registry = self.platform.start("registry")

    def expire_input(self) -> None:
        with Connection(self.stored_node.port) as client:
            until(PATIENCE, "the deletion", lambda: delete_records(client, captured_views.TOPIC, 0, 1) == (0, 1))

    def stages(self, stage: str) -> int:
        """Without those of the recording."""
        return self.platform.committed(captured_views.COMMANDS).count(f'"stage":"{stage}"') - 2

    def warnings(self) -> str:
        return str(ok(self.server.post("/ksql", {"ksql": "SHOW QUERIES EXTENDED;"})))

    def notices(self, select: str) -> str:
        """With the error."""
        self.reader.exchange(b"Q", select + "\0")
        return " ".join([*self.reader.notices, self.reader.error])

    def continue_views(self) -> None:
        """Each result needs what the stores have beside the recorded one."""
        node, failed = self.stored_node, "in which a value fails"
        until(PATIENCE, "the failed value", lambda: failed in self.notices("SELECT cents FROM paid"))
        captured_views.send_ticket(node, "d", 4)
        captured_views.send_ticket(node, "u", 2, cents=20)
        captured_views.send_stock(node.port, "r", 4, end="b")
        for select, rows in {"* FROM ends": [[2, "low", "high", "3 mons 6 days", "1 mon 2 days"]], "n FROM latest": [[3]], "n FROM largest": [[2]],
                             "numbers FROM listed": [["3,2,1"]], "cents FROM paid": [[24]], "id FROM stocked": [[3], [4]]}.items():
            views.wait_for_rows(self.server, select, rows)
        until(PATIENCE, "the end of the error", lambda: failed not in self.notices("SELECT cents FROM paid"))

    def test_without_their_input_they_continue_from_their_databases(self) -> None:
        databases = {path: path.read_text() for path in Path(self.folder).glob("state/*/*/IDENTITY") if "PARCELS" not in str(path)}
        self.assertTrue(databases)
        self.expire_input()
        self.start()
        until(PATIENCE, "the warning", lambda: "without the microseconds" in self.warnings())
        self.continue_views()
        self.assertEqual({path: path.read_text() for path in databases}, databases, "a store was rebuilt")

    def test_without_their_input_they_continue_from_their_changelogs(self) -> None:
        shutil.rmtree(Path(self.folder, "state"))
        self.expire_input()
        self.start()
        self.continue_views()

    def test_a_kill_at_each_stage_of_their_rebuild_loses_nothing(self) -> None:
        renewals = self.platform.committed(captured_views.COMMANDS).count('"renews":true')
        for step, is_reached in {"the start": lambda: True,
                                 "a rebuild": lambda: self.platform.committed(captured_views.COMMANDS).count('"renews":true') > renewals,
                                 "publishing": lambda: self.stages("publishing") > 0, "a switch": lambda: self.stages("live") > 0}.items():
            server = typed_views.start_server(self.platform, self.folder, self.registry, QUICK_TAKEOVER)
            until(PATIENCE, step, is_reached)
            server.kill()
        self.start()
        self.continue_views()
        self.reader.query("CREATE MATERIALIZED VIEW exact AS SELECT MAX(seen) AS seen FROM tickets")
        views.wait_for_rows(self.server, "seen FROM exact", [["2024-02-29T13:25:00.000123"]])

    def test_their_columns_keep_their_types_and_their_warnings(self) -> None:
        self.start()
        self.assertEqual(self.reader.query("SELECT at, id, seats, attrs FROM details ORDER BY at LIMIT 1"),
                         [["2024-02-29 13:25:00.000001+00", "00000000-0000-0000-0000-000000000001", "2", '{"size": 9}']])
        self.assertEqual(self.reader.types, [1184, 2950, 21, 3802])
        self.skip_errors("SKIP")
        self.assertEqual(self.reader.query("SELECT took FROM paid"), [["4 mons 10 days"]])
        self.assertEqual(self.reader.query("SELECT seats FROM ends WHERE highest > 'high'::priority AND lowest < 'high'"), [["2"]])
        for select, words in {"id FROM parcels": "Connector post was deleted",
                              "opens FROM details": "has listed a gap in TICKETS, column opens"}.items():
            until(PATIENCE, words, lambda select=select, words=words: words in self.notices(f"SELECT {select}"))
            self.assertNotIn(words, self.notices("SELECT n FROM latest"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
