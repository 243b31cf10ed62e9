"""SQL queries whose source is deleted and restored from a backup count each record once."""

import shutil
import subprocess
import unittest
from pathlib import Path

from tests.harness.cases.node_case import run
from tests.sql.support.server import eventually, stream
from tests.sql.support.topics import COPY, COUNT, TopicsTest

# The state directory gets positions only at the start and the stop of a query.
EXACTLY_ONCE = {"ksql.streams.processing.guarantee": "exactly_once_v2", "ksql.streams.state.checkpoint.interval.ms": 3_600_000,
                "ksql.streams.consumer.session.timeout.ms": 6000}
LOG = "-highwater.positions-changelog"


class Restored(TopicsTest):
    def back_up(self, name: str) -> None:
        done = run("backup", "-c", self.platform.node.config, "--copy", f"{self.folder}/{name}")
        self.assertEqual(done.returncode, 0, done.stderr)

    def try_restore(self, topic: str, backup: str, *options: str) -> subprocess.CompletedProcess[str]:
        """Skips no offsets unless the options say so: queries must also cope with offsets that are used again."""
        options += () if "--skip-offsets" in options else ("--skip-offsets", "0")
        done: subprocess.CompletedProcess[str] = run("topic", "restore", topic, "--backup", f"{self.folder}/{backup}", "-b", self.platform.bootstrap, *options)
        return done

    def restore(self, topic: str, backup: str, *options: str) -> None:
        done = self.try_restore(topic, backup, *options)
        self.assertEqual(done.returncode, 0, done.stderr)

    def add(self, topic: str, count: int, total: int) -> None:
        """The last record has another key. Once it is counted, the totals cannot be intermediate ones."""
        last = f"Z{total}"
        self.produce(topic, count)
        self.platform.tool("console-producer", "--topic", topic, "--reader-property", "parse.key=true", input=f'{last}\t{{"v": 2}}\n')
        for table, key in (("n", "a"), ("r", "A")):
            eventually(f"{last} in {topic}_{table}", lambda table=table: self.rows(f"SELECT n FROM {topic}_{table} WHERE k = '{last}';"))
            self.assertEqual(self.rows(f"SELECT n FROM {topic}_{table} WHERE k = '{key}';"), [[total]])
        eventually(f"{last} in {topic}_c", lambda: self.rows(f"SELECT v FROM {topic}_c WHERE k = '{last}';"))
        self.assertEqual(self.rows(f"SELECT v FROM {topic}_c WHERE k = 'a';"), [[1]] * total)

    def test_stopped_queries_continue_at_their_positions_or_behind_the_restored_records(self) -> None:
        self.start()
        self.ksql(stream("halted", 1))
        self.three_queries("halted")
        self.add("halted", 2, 2)
        self.stop()
        self.produce("halted", 3)
        self.back_up("ahead")
        self.topic("--delete", "halted")
        self.restore("halted", "ahead")
        self.restart()
        self.add("halted", 1, 6)
        self.stop()
        self.produce("halted", 2)
        self.back_up("behind")
        self.restart()
        self.add("halted", 4, 12)
        self.stop()
        # The queries see only the second of two restores.
        self.topic("--delete", "halted")
        self.restore("halted", "behind", "--skip-offsets", "1000")
        self.produce("halted", 1)
        self.back_up("restored")
        self.topic("--delete", "halted")
        self.restore("halted", "restored")
        self.restart()
        self.add("halted", 1, 14)

    def test_the_changelog_has_the_position_of_a_query_that_is_newer_than_the_backup(self) -> None:
        self.start()
        self.ksql(stream("newer", 1))
        self.produce("newer", 3)
        self.back_up("before")
        query = self.create(COUNT.format("newer"), {"auto.offset.reset": "earliest"})
        self.assert_rows("SELECT n FROM newer_n;", [[3]])
        self.stop()
        shutil.rmtree(next(Path(self.folder).glob("state*")))
        self.topic("--delete", "newer")
        self.restore("newer", "before")
        self.restart()
        self.await_warning(query, "'newer' was restored up to offset 3")
        self.produce("newer", 1)
        eventually("the commit", lambda: self.has_committed(query, 4))
        self.assert_rows("SELECT n FROM newer_n;", [[4]])

    def test_a_count_outlasts_a_source_that_was_recreated_with_fewer_partitions(self) -> None:
        query = self.start_with_stored(stream("narrow", 3) + COUNT.format("narrow"), "narrow", settings={"ksql.query.retry.backoff.max.ms": 200})
        self.produce("narrow", 2)
        self.assert_rows("SELECT n FROM narrow_n;", [[2]])
        for total, restarts in (3, False), (4, True):
            self.back_up(f"narrow{total}")
            self.recreate("narrow")
            self.produce("narrow", 5)
            self.await_error(query, "now has 1 partitions instead of 3")
            if restarts:
                self.stop()
                self.restart()
                self.await_error(query, "inputs now have 1")
            self.topic("--delete", "narrow")
            self.restore("narrow", f"narrow{total}")
            self.produce("narrow", 1)
            self.assert_rows("SELECT n FROM narrow_n;", [[total]])

    def position_logs(self, source: str) -> list[str]:
        return [name for name in self.topics() if f"_{source.upper()}_" in name and name.endswith(LOG)]

    def test_tasks_without_a_store_repeat_nothing_after_a_crash(self) -> None:
        self.start(EXACTLY_ONCE)
        self.ksql(stream("crashed", 1))
        self.three_queries("crashed")
        self.add("crashed", 2, 2)
        self.ksql("PAUSE ALL;")
        self.produce("crashed", 3)
        self.back_up("backup")
        self.ksql("RESUME ALL;")
        self.add("crashed", 1, 6)
        self.sql.kill()
        self.topic("--delete", "crashed")
        self.restore("crashed", "backup")
        self.restart()
        self.add("crashed", 1, 7)
        self.assertEqual(len(self.position_logs("crashed")), 2, "the count has its position in its changelog")
        self.ksql("DROP STREAM crashed_c; DROP TABLE crashed_r;")
        eventually("no logs", lambda: not self.position_logs("crashed"))

    def test_tasks_without_a_store_repeat_nothing_on_another_server(self) -> None:
        def move() -> None:
            self.sql = self.start(EXACTLY_ONCE)

        move()
        self.ksql(stream("moved", 1))
        self.produce("moved", 3)
        self.back_up("before")
        self.three_queries("moved", {"auto.offset.reset": "earliest"})
        self.add("moved", 1, 4)
        self.stop()
        self.topic("--delete", "moved")
        self.restore("moved", "before")
        move()
        self.add("moved", 1, 5)
        self.stop()
        # A producer creates the topic again, which the next server reads without knowing of the earlier ones.
        self.recreate("moved")
        move()
        self.add("moved", 1, 6)
        self.stop()
        self.topic("--delete", "moved")
        self.restore("moved", "before")
        move()
        self.add("moved", 1, 7)

    def test_a_deleted_position_log_is_written_again(self) -> None:
        self.start(EXACTLY_ONCE)
        self.ksql(stream("healed", 1))
        self.produce("healed", 3)
        self.back_up("before")
        self.three_queries("healed", {"auto.offset.reset": "earliest"})
        self.add("healed", 1, 4)
        logs = self.position_logs("healed")
        self.assertEqual(len(logs), 2)
        self.topic("--delete", logs[0])
        self.recreate(logs[1], 3)
        self.add("healed", 1, 5)
        self.sql.kill()
        self.topic("--delete", "healed")
        self.restore("healed", "before")
        self.restart()
        self.add("healed", 1, 6)
        for log in logs:
            self.assertIn("cleanup.policy=compact", self.platform.tool("topics", "--describe", "--topic", log))

    def while_running(self, topic: str, guarantee: str) -> None:
        self.start()
        self.ksql(stream(topic, 1))
        queries = self.three_queries(topic, {"processing.guarantee": guarantee})

        def delete() -> None:
            self.topic("--delete", topic)
            for query in queries:
                self.await_error(query, f"'{topic}' does not exist")

        self.add(topic, 2, 2)
        self.platform.tool("console-producer", "--topic", topic, "--reader-property", "parse.key=true", input=f'a\t{{"v": 1, "pad": "{"x" * 9000}"}}\n')
        self.back_up("backup")
        self.add(topic, 2, 5)
        delete()
        # The large record does not fit, which leaves the restore unfinished.
        small = ("--set", "internal.segment.bytes=5000")
        self.assertIn("run the command again", self.try_restore(topic, "backup", *small).stderr)
        for query in queries:
            self.await_error(query, f"'{topic}' is being restored")
        self.platform.tool("configs", "--alter", "--topic", topic, "--add-config", "internal.segment.bytes=1000000")
        eventually("the larger segments", lambda: "=1000000 " in self.platform.tool("configs", "--describe", "--topic", topic))
        self.restore(topic, "backup", *small)
        self.add(topic, 1, 6)
        # A producer creates the topic again before the same backup is restored a second time.
        delete()
        self.topic("--create", topic, "--partitions", "1")
        self.add(topic, 1, 7)
        delete()
        self.restore(topic, "backup")
        self.add(topic, 1, 8)

    def test_running_queries_wait_for_the_restore_and_continue(self) -> None:
        self.while_running("live", "at_least_once")

    def test_running_queries_continue_exactly_once(self) -> None:
        self.while_running("exact", "exactly_once_v2")


class WithoutRights(TopicsTest):
    secure = True

    def test_a_query_that_may_not_keep_a_position_log_warns_and_runs(self) -> None:
        user, password = self.platform.add_user("limited")
        for resource in (("--topic", "*"), ("--group", "*"), ("--transactional-id", "*"), ("--cluster",)):
            self.platform.allow(user, "All", *resource)
        login = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{password}";'
        denied = {"hidden": "Describe", "closed": "Write"}
        for name, operation in denied.items():
            self.platform.tool("acls", "--add", "--deny-principal", f"User:{user}", "--operation", operation,
                               "--topic", f"_confluent-ksql-limitedquery_CSAS_{name.upper()}_C", "--resource-pattern-type", "prefixed")
        self.start(EXACTLY_ONCE | {"ksql.service.id": "limited", "sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": login})
        for name in denied:
            self.ksql(stream(name, 1))
            query = self.create(COPY.format(name))
            self.await_warning(query, "Cannot store input positions")
            self.produce(name, 2)
            self.assert_rows(f"SELECT v FROM {name}_c;", [[1]] * 2)


if __name__ == "__main__":
    unittest.main()
