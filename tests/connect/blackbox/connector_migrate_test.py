"""`highwater connector migrate` between two of our clusters. interop/apache_migration.py has Apache's worker and Debezium."""

import json
import os
import subprocess
import unittest
from typing import Any

from tests.connect.support.migrations import KILLED, Migration, running_on
from tests.harness.cases.page_runner import commands_of
from tests.harness.connect.connect_api import JSON, SINK, SOURCE, STRING, append, cluster_settings, offsets, status, wait_for_lines, wait_for_states
from tests.harness.connect.connector_fixture import PLAIN, Lab
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import crc32c

FILE_PROVIDER = "org.apache.kafka.common.config.provider.FileConfigProvider"


class Migrate(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        cls.files = f"{platform.folder}/files"
        os.mkdir(cls.files)
        cls.provider = {"config.providers": "file", "config.providers.file.class": FILE_PROVIDER, "config.providers.file.param.allowed.paths": f"{cls.files}/secrets"}
        write_properties(f"{cls.files}/secrets", {"topic": "secret"})
        old = cluster_settings("old") | cls.provider | {"highwater.file.allowed.paths": platform.folder, "producer.linger.ms": "2"}
        cls.old = Lab(platform.bootstrap, platform.start("connect", old))
        cls.new = Lab(platform.bootstrap, platform.start("connect", cluster_settings("new") | {"highwater.file.allowed.paths": cls.files, "value.converter": JSON}))
        worker_file = write_properties(f"{platform.folder}/connect-distributed.properties", old)
        cls.migration = cls.enterClassContext(Migration(cls.old.worker, cls.new.worker, "--worker-config", worker_file))

    def tearDown(self):
        for worker in (self.old.worker, self.new.worker):
            for name in worker.get("/connectors").json():
                worker.delete(f"/connectors/{name}")

    def copy_file(self, name):
        """Through the connectors NAME and NAME-sink."""
        self.lines, self.path = [], f"{self.files}/{name}"
        self.write()
        self.old.create(name, {"connector.class": SOURCE, "file": self.path, "topic": name})
        self.old.wait_for_records(name, 1)
        self.old.create(f"{name}-sink", {"connector.class": SINK, "file": f"{self.path}.out", "topics": name})
        self.check_copy()

    def write(self):
        self.lines.append(str(len(self.lines)))
        append(self.path, self.lines[-1] + "\n")

    def check_copy(self):
        self.write()
        self.assertEqual(wait_for_lines(f"{self.path}.out", len(self.lines)), self.lines)

    def stop(self, lab, name):
        lab.worker.put(f"/connectors/{name}/stop")
        wait_for_states(lab.worker, name, "STOPPED")

    def set_offset(self, lab, name, offset):
        entry = {"partition": {"server": name}, "offset": offset}
        self.assertEqual(lab.worker.request("PATCH", f"/connectors/{name}/offsets", {"offsets": [entry]}).status, 200)

    def capture(self, name, settings=None):
        """Returns the database, once the old cluster has sent the only row of its table t."""
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
        self.old.create(name, database.source(name, "public.t") | PLAIN | (settings or {}))
        self.old.wait("the snapshot", lambda: offsets(self.old.worker, name))
        return database

    def test_a_move_that_is_killed_after_each_step_copies_each_line_once(self):
        self.copy_file("killed")
        for lab, arguments in ((self.new, ()), (self.old, ("--back",))):
            self.assertGreater(self.migration.execute_with_kills(*arguments, between=self.write), 16)
            self.check_copy()
            self.assertEqual(running_on(lab.worker), {"killed", "killed-sink"})
        self.assertEqual(self.new.worker.get("/connectors").json(), [])

    def test_an_interrupted_move_is_undone(self):
        self.copy_file("undone")
        for last in ("/prepare", "/offsets", "/resume"):
            self.migration.run("--execute", statuses=(KILLED,), kills_after=lambda step, last=last: step[2].endswith(last))
            self.write()
            self.migration.run("--execute", "--back")
            self.check_copy()
            self.assertEqual(self.new.worker.get("/connectors").json(), [])

    def test_other_commands_know_of_a_move(self):
        self.copy_file("known")
        urls = f"{self.new.worker.url},{self.old.worker.url}"

        def run(*words):
            return subprocess.run([BINARY, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE, check=False).stdout

        self.migration.run("--execute", statuses=(KILLED,), kills_after=lambda step: step[2].endswith("/idle"))
        self.assertIn("migration is unfinished", run("status", "-b", self.platform.bootstrap, "--connect", urls))
        self.assertIn("is unfinished", run("connector", "resume", "known", "--url", urls))
        self.migration.run("--execute")
        self.assertNotIn("problem", status(self.new.worker, "known"))
        for verb in ("resume", "pause"):
            self.assertIn("must not run twice", run("connector", verb, "known", "--url", urls, "--cluster", "old"))
        self.stop(self.new, "known")
        self.assertIn("Resumed", run("connector", "resume", "known", "--url", urls))
        self.check_copy()

    def test_the_old_configuration_cannot_change_the_format_and_a_deleted_connector_returns(self):
        self.copy_file("deleted")
        self.migration.run("--execute")
        self.check_copy()
        route = "/connectors/deleted/config"
        config = self.old.worker.get(route).json()
        self.assertIn("lacks key.converter", self.new.worker.put(route, config).text)
        self.stop(self.new, "deleted")
        self.new.worker.delete("/connectors/deleted")
        self.assertIn("lacks key.converter", self.new.worker.put(route, config).text)
        self.migration.execute_with_kills("--back", "--connector", "deleted")
        self.assertEqual(running_on(self.old.worker), set())
        self.old.worker.put("/connectors/deleted/resume")
        self.check_copy()

    def test_a_repetition_respects_what_the_user_did_after_the_move(self):
        self.copy_file("kept")
        self.old.worker.put("/connectors/kept-sink/pause")
        wait_for_states(self.old.worker, "kept-sink", "PAUSED", "PAUSED")
        self.migration.run("--execute")
        self.assertEqual(status(self.new.worker, "kept-sink")["connector"]["state"], "PAUSED")
        self.new.worker.put("/connectors/kept-sink/resume")
        self.check_copy()
        self.stop(self.new, "kept")
        self.assertIn("kept has moved", self.migration.run("--execute"))
        self.assertEqual(offsets(self.new.worker, "kept"), [{"position": os.path.getsize(self.path)}])
        self.new.worker.request("PATCH", "/connectors/kept/config", {"topic": "other"})
        self.assertIn("differ in topic", self.migration.run("--execute", "--back", "--connector", "kept", statuses=(1,)))
        wait_for_states(self.new.worker, "kept", "STOPPED")
        same = self.platform.command("connector", "migrate", "--from", self.new.worker.url, "--url", self.new.worker.url, "--back", "--execute")
        self.assertIn("the same Connect cluster", same.stderr)
        self.old.worker.put("/connectors/kept/resume")
        wait_for_states(self.old.worker, "kept", "RUNNING", "RUNNING")
        self.assertIn("resumed on the old cluster", self.migration.run("--execute", statuses=(1,)))

    def test_sources_that_have_nothing_to_send_move(self):
        datagen = {"connector.class": "io.confluent.kafka.connect.datagen.DatagenConnector", "kafka.topic": "finished", "quickstart": "users", "iterations": 2}
        self.old.create("finished", datagen | {"max.interval": 1})
        self.old.create("missing", {"connector.class": SOURCE, "file": f"{self.files}/missing", "topic": "missing"})
        self.old.wait_for_trouble("finished", "Generated 2 records")
        self.old.wait_for_trouble("missing", "does not exist yet")
        self.assertNotIn("problem", status(self.old.worker, "finished"))
        for lab, arguments in ((self.new, ()), (self.old, ("--back",))):
            self.migration.run("--execute", *arguments)
            lab.wait_for_trouble("finished", "Generated 2 records")
        self.assertEqual(len(self.old.consume("finished")), 2)

    def test_the_plan_names_the_missing_worker_settings(self):
        self.old.create("outside", {"connector.class": SINK, "file": f"{self.platform.folder}/outside", "topics": f"${{file:{self.files}/secrets:topic}}"})
        plan = json.loads(self.migration.run("-o", "json", "--execute"))
        self.assertEqual(plan["worker_settings"], self.provider | {"highwater.file.allowed.paths": self.platform.folder, "producer.linger.ms": "2"})
        self.assertEqual(plan["connectors"][0]["action"], "stay")
        self.assertEqual(self.new.worker.get("/connectors").json(), [])
        self.assertIn("has no connector missing", self.migration.run("--connector", "missing", statuses=(1,)))

    def test_the_converters_of_one_of_our_workers_need_no_file(self):
        self.copy_file("plain")
        with Migration(self.old.worker, self.new.worker) as migration:
            self.assertEqual(migration.plan()["plain"]["added_settings"], {"key.converter": STRING, "value.converter": STRING})
            migration.run("--execute")
        self.check_copy()

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_a_repair_of_a_sink_that_was_left_behind_names_the_move(self):
        schemas = {"key.converter": JSON, "value.converter": JSON, "value.converter.schemas.enable": "true"}
        database = self.capture("left", schemas)
        self.old.create("left-copy", database.change_event_sink("copy") | schemas | {"topics": "left.public.t"})
        self.old.wait("the copy", lambda: database.rows("SELECT * FROM copy"))
        self.assertIn("only the sinks that move too", self.migration.run("--execute", "--connector", "left"))
        database.run("DELETE FROM copy; INSERT INTO t VALUES (2)")

        def repair(*workers):
            done = self.platform.command("connector", "verify", "left-copy", "--repair", "--url", ",".join(worker.url for worker in workers))
            return done.returncode, done.stdout + done.stderr

        for workers in ((self.new.worker,), (self.new.worker, self.old.worker)):
            code, output = repair(*workers)
            self.assertEqual(code, 1)
            self.assertIn("highwater connector migrate", output)
        self.migration.run("--execute", "--connector", "left-copy")
        code, output = repair(self.new.worker, self.old.worker)
        self.assertEqual((code, database.run("SELECT count(*) FROM copy")), (0, "2"), output)

    def test_the_plan_hides_passwords_in_worker_settings(self):
        path = write_properties(f"{self.files}/worker.properties", {"producer.schema.registry.url": "http://user:hunter2@127.0.0.1:1"})
        with Migration(self.old.worker, self.new.worker, "--worker-config", path) as migration:
            for output in (migration.run(), migration.run("-o", "json")):
                self.assertIn("http://[hidden]@", output)

    def test_a_connector_of_the_same_name_on_a_second_cluster_stays(self):
        self.copy_file("twin")
        self.migration.run("--execute", "--connector", "twin")
        second = Lab(self.platform.bootstrap, self.platform.start("connect", cluster_settings("second") | {"highwater.file.allowed.paths": self.files}))
        second.create("twin", {"connector.class": SOURCE, "file": self.path, "topic": "second"})
        self.stop(second, "twin")
        with Migration(second.worker, self.new.worker) as migration:
            for arguments in ((), ("--back",)):
                self.assertIn("from another cluster", migration.run("--execute", "--connector", "twin", *arguments, statuses=(1,)))
        with Migration(self.old.worker, self.new.worker) as by_other_url:
            self.assertIn("Moved twin", by_other_url.run("--execute", "--back"))
        self.check_copy()

    def test_the_commands_of_the_manual_run(self):
        self.copy_file("orders")
        script = commands_of("connect/connect-migration.md").replace("http://apache:8083", self.old.worker.url)
        environment = os.environ | {"PATH": f"{os.path.dirname(BINARY)}:{os.environ['PATH']}", "HIGHWATER_CONNECT_URL": self.new.worker.url}
        subprocess.run(["bash", "-ec", script], cwd=self.platform.folder, env=environment, check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE)
        self.check_copy()
        self.assertEqual((running_on(self.old.worker), running_on(self.new.worker)), ({"orders"}, {"orders-sink"}))

    def test_validation_warns_of_the_changed_default_for_deletes(self):
        config = {"name": "a", "connector.class": SINK, "topics": "a", "transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}
        route = f"/connector-plugins/{SINK}/config/validate"
        self.assertIn("Debezium before 3.2", self.new.worker.put(route, config).text)
        self.assertNotIn("Debezium before 3.2", self.new.worker.put(route, config | {"transforms.row.drop.tombstones": "false"}).text)

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_a_snapshot_that_begins_after_the_plan_ends_where_it_began(self):
        self.capture("late")
        queue = {"incremental_snapshot_collections": "public.t"}
        for count, lab, arguments in ((2, self.old, ()), (3, self.new, ("--back",))):
            self.migration.run("--execute", *arguments, statuses=(KILLED,), kills_after=lambda step: step[2].endswith("/idle"))
            self.set_offset(lab, "late", offsets(lab.worker, "late")[0] | queue)
            self.assertIn("begun a snapshot", self.migration.run("--execute", *arguments, statuses=(1,)))
            self.assertEqual(running_on(lab.worker), {"late"})
            lab.wait_for_records("late.public.t", count)
            lab.wait("the snapshot's end", lambda lab=lab: not {"snapshot_queue", *queue} & set(offsets(lab.worker, "late")[0]))
            self.assertIn("Moved late", self.migration.run("--execute", *arguments))

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_an_idle_source_continues_at_its_slot(self):
        database = self.capture("idle", {"snapshot.mode": "when_needed"})
        passed = {"lsn": 1, "lsn_commit": 1, "ts_usec": 1}  # Debezium's offset
        self.old.wait("the stream", lambda: database.rows("SELECT 1 FROM pg_replication_slots WHERE active"))
        body = {"config": self.old.worker.get("/connectors/idle/config").json(), "offsets": [{"partition": {"server": "idle"}, "offset": passed}]}
        checked = self.new.worker.request("POST", "/migrations/idle/check", body).json()
        self.assertEqual(checked["obstacles"], [])
        self.assertIn("beyond its offset", checked["notes"][0])
        self.migration.run("--execute", statuses=(KILLED,), kills_after=lambda step: step[2].endswith("/idle/idle"))
        self.set_offset(self.old, "idle", passed)
        database.run("INSERT INTO t VALUES (2)")
        self.migration.run("--execute")
        self.assertEqual([json.loads(record["payload"])["op"] for record in self.new.wait_for_records("idle.public.t", 2)], ["r", "c"])
        database.stop()
        self.assertIn("Nothing was changed", self.migration.run("--execute", "--back", "--connector", "idle", statuses=(1,)))

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_a_source_stays_if_it_could_not_continue(self):
        database = self.capture("gap")
        self.stop(self.old, "gap")
        self.old.wait("an idle slot", lambda: not database.rows("SELECT 1 FROM pg_replication_slots WHERE active"))
        for lsn, expected in ((1 << 50, "from another server"), (1, "no longer has the changes")):
            self.set_offset(self.old, "gap", {"lsn": lsn})
            reason = "".join(self.migration.plan()["gap"]["reasons"])
            self.assertIn(expected, reason)
        self.set_offset(self.old, "gap", json.loads(reason[reason.index("{"):-1]))
        self.assertEqual(self.migration.plan()["gap"]["action"], "move")
        database.run("ALTER PUBLICATION gap SET (publish = 'insert')")
        self.assertIn("leaves out updates", str(self.migration.plan()["gap"]["reasons"]))

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_debezium_gets_an_offset_with_which_it_skips_nothing(self):
        self.capture("back")
        body = self.old.worker.get("/connectors/back/offsets").json() | {"config": self.old.worker.get("/connectors/back/config").json(), "apache": True}
        returned = self.new.worker.request("POST", "/migrations/back/hand-back", body).json()
        self.assertEqual(set(returned["offsets"][0]["offset"]), {"lsn", "ts_usec"})

    def step(self, name: str, step: str, offset: dict[str, Any], **more: bool) -> dict[str, Any]:
        """Takes it as for Apache's worker, and returns the new offset."""
        body = {"config": self.old.worker.get(f"/connectors/{name}/config").json(), "offsets": [{"partition": {"server": name}, "offset": offset}], "apache": True}
        response = self.new.worker.request("POST", f"/migrations/{name}/{step}", body | more).json()
        self.assertEqual((response["awaited"], response["notes"]), ("", []))
        return response["offsets"][0]["offset"]

    def halt(self, name: str, database: Postgres) -> dict[str, Any]:
        """Returns the offset, once the slot is free."""
        self.stop(self.old, name)
        self.old.wait("an idle slot", lambda: not database.rows("SELECT 1 FROM pg_replication_slots WHERE active"))
        return offsets(self.old.worker, name)[0]

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_a_partly_sent_transaction_is_handed_over_in_both_directions(self):
        database = self.capture("part")
        start = self.halt("part", database)
        database.run("BEGIN; INSERT INTO t VALUES (2), (3);\nCOPY t FROM stdin;\n4\n5\n6\n\\.\nCOMMIT")
        transaction = int(database.run("SELECT xmin FROM t WHERE id = 2"))
        peek = "pg_logical_slot_peek_binary_changes('part', NULL, NULL, 'proto_version', '1', 'publication_names', 'part')"
        changes = [int(lsn) for lsn in database.run(f"SELECT lsn - '0/0' FROM {peek} WHERE get_byte(data, 0) = ascii('I')").split()]
        commit = int(database.run(f"SELECT encode(substr(data, 2, 8), 'hex') FROM {peek} WHERE get_byte(data, 0) = ascii('B') AND xid = '{transaction}'"), 16)
        # Debezium would skip the rest of a COPY.
        for count, last in ((1, 0), (2, 1), (4, 1), (5, 4)):
            own = start | {"open_commit": commit, "open_changes": count, "last_commit": commit, "last_xid": transaction}
            returned = self.step("part", "hand-back", own)
            self.assertEqual((returned["lsn_commit"], returned["lsn_proc"], returned["txId"]), (start["lsn"], changes[last], transaction))
        self.set_offset(self.old, "part", returned)
        self.migration.run("--execute")
        self.new.worker.put("/connectors/part/resume")
        database.run("INSERT INTO t VALUES (7)")
        self.assertEqual([json.loads(record["payload"])["after"]["id"] for record in self.new.wait_for_records("part.public.t", 4)], [1, 5, 6, 7])

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_the_position_of_signals_is_handed_over_in_both_directions(self):
        self.platform.tool("topics", "--create", "--topic", "signs-signal", "--partitions", "2")
        start = self.halt("signs", self.capture("signs", {"signal.enabled.channels": "kafka", "signal.kafka.groupId": "own"}))
        self.old.produce("signs-signal", [("signs", {"type": "log", "data": {"message": "hello"}})] * 3)
        debezium = {"lsn": start["lsn"], "ts_usec": 1}

        def taken(offset: dict[str, Any] = debezium, **more: bool) -> list[list[Any]]:
            return json.loads(self.step("signs", "take-over", offset, **more)["signal_positions"])

        topic_id = taken()[0][1]
        self.assertEqual(taken(), [[0, topic_id, 3], [1, topic_id, 0]])
        self.assertEqual(taken(debezium | {"incremental_snapshot_signal_offset": 0})[0][2], 1)
        for commits, expected in ((False, 0), (True, 2)):
            self.step("signs", "hand-back", start | {"signal_positions": json.dumps([[0, topic_id, 2]])}, commits_signals=commits)
            self.assertEqual(taken(commits_signals=True)[0][2], expected)
        self.assertEqual(taken()[0][2], 2)
        self.assertIn("signs-signal", self.platform.tool("consumer-groups", "--describe", "--group", "own"))

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_a_slot_of_another_plugin_is_converted_once_its_older_changes_are_delivered(self):
        """The test sets the offsets that Debezium would commit."""
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE keyless (n int)")
        start = int(database.run("SELECT lsn - '0/0' FROM pg_create_logical_replication_slot('slot', 'test_decoding')"))
        config = database.source("slot", "public.*") | PLAIN
        self.old.create("slot", config)
        self.assertIn("highwater connector migrate", self.old.wait_for_failure("slot"))
        self.assertIn("refuse updates of public.keyless", self.migration.plan()["slot"]["reasons"][0])
        database.run("ALTER TABLE keyless REPLICA IDENTITY FULL, ADD twice int GENERATED ALWAYS AS (2 * n) STORED")
        plan = self.migration.plan()["slot"]
        self.assertIn("public.keyless has no key", str(plan["notes"]))
        self.assertEqual("lose the column public.keyless.twice" in str(plan["reasons"]), int(database.run("SHOW server_version_num")) < 180000)
        database.run("DROP TABLE keyless")
        self.stop(self.old, "slot")

        def commit(lsn, transaction=0):
            self.set_offset(self.old, "slot", {"lsn": lsn, "lsn_proc": lsn, "lsn_commit": start, "txId": transaction})

        commit(start)
        with database.transaction("INSERT INTO t VALUES (1), (2)"):
            self.assertIn("PostgreSQL's transaction", self.migration.run("--execute", "--timeout", "1", statuses=(1,)))
        first, second = map(int, database.run("SELECT lsn - '0/0' FROM pg_logical_slot_peek_changes('slot', NULL, NULL) WHERE data ~ 'INSERT'").split())
        transaction = int(database.run("SELECT xmin FROM t LIMIT 1"))
        for incomplete in ((first, transaction), (second, transaction - 1)):
            commit(*incomplete)
            self.assertIn("Waited 1 s", self.migration.run("--execute", "--timeout", "1", statuses=(1,)))
        commit(second, transaction)
        self.migration.run("--execute", statuses=(KILLED,), kills_after=lambda step: step[2].endswith("/stop"))
        database.run("DELETE FROM t WHERE id = 1")
        self.migration.run("--execute")
        self.new.create("slot", config | {"slot.name": "other"})
        self.new.worker.put("/connectors/slot/resume")
        self.assertIn("set slot.name=slot", self.new.wait_for_failure("slot"))
        self.assertIn("no longer has the changes", str(self.migration.plan("--back")["slot"]["notes"]))
        self.new.create("slot", config)
        wait_for_states(self.new.worker, "slot", "RUNNING", "RUNNING")
        event = json.loads(self.new.wait_for_records("slot.public.t", 1)[0]["payload"])
        self.assertEqual((event["op"], event["before"]), ("d", {"id": 1}))
        self.stop(self.new, "slot")
        self.assertNotIn("lsn_proc", offsets(self.new.worker, "slot")[0], "Debezium would skip the changes of a transaction up to there")
        # As if the worker had died in the middle of the conversion.
        database.run(f"SELECT pg_copy_logical_replication_slot('slot', 'highwater_move_{crc32c(b'slot'):08x}', false, 'test_decoding')")
        self.new.wait("an idle slot", lambda: not database.rows("SELECT 1 FROM pg_replication_slots WHERE active"))
        database.run("SELECT pg_drop_replication_slot('slot')")
        self.migration.run("--execute", "--back")
        self.assertEqual(database.run("SELECT slot_name, plugin FROM pg_replication_slots"), "slot|test_decoding")


if __name__ == "__main__":
    unittest.main()
