"""`highwater connector migrate` moves Debezium 2.7 from Apache's worker 3.7 and back, and is killed after each of its steps.

Debian's package index is in PostgreSQL, which Debezium reads with decoderbufs, and in MySQL. A sink copies both while rows are inserted, updated and
deleted. Two more sources are idle, one of them with pgoutput, and a connector with a Java transform must stay.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import subprocess
import threading
import time
from unittest import mock

from tests.connect.support.migrations import Migration, running_on
from tests.harness import corpus, downloads
from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connect_api import SOURCE, append, offsets, wait_for_states
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases import mysql, postgres
from tests.harness.paths import APACHE, BINARY
from tests.harness.servers import Apache
from tests.harness.services import Platform, write_properties

LONG = 900
FIELDS = ("package", "version", "section", "description")
TABLE = "CREATE TABLE packages (id int PRIMARY KEY, revision int NOT NULL, package text, version text, section text, description text)"
TOPICS = {"pg": "pg.public.packages", "my": "my.shop.packages"}
MOVING = {"pg", "my", "idle", "quiet", "copy"}


def form_of(event):
    """All but what the plan announces: the version of the source's schema, and the values that source.snapshot admits."""
    source = next(field for field in event["schema"]["fields"] if field["field"] == "source")
    source.pop("version", None)
    next(field for field in source["fields"] if field["field"] == "snapshot").pop("parameters")
    payload = event["payload"]
    types = {side: payload[side] and {name: type(value).__name__ for name, value in payload[side].items()} for side in ("before", "after")}
    return json.dumps([payload["op"], types, event["schema"]], sort_keys=True)


class Installation:
    def __init__(self, stack, rows):
        self.began, self.round = time.monotonic(), 0
        self.pg = stack.enter_context(postgres.Postgres())
        with mock.patch.object(mysql, "program_of", lambda _: downloads.installed("mysql-8.0") + "/bin/mysqld"):  # Debezium 2.7 cannot read 8.4
            self.my = stack.enter_context(mysql.MySql("mysql"))
        self.load(rows)
        self.platform = stack.enter_context(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        folder, jars = self.platform.folder, downloads.installed("connect-3.7") + "/libs"
        subprocess.run(["javac", "-proc:none", "-cp", f"{jars}/*", "-d", folder, APACHE / "RefuseBad.java"], check=True)
        write_properties(f"{folder}/log4j.properties", {"log4j.rootLogger": "WARN,out", "log4j.appender.out": "org.apache.log4j.ConsoleAppender",
                                                        "log4j.appender.out.layout": "org.apache.log4j.SimpleLayout"})
        settings = worker_settings("apache") | {"plugin.path": downloads.installed("debezium-2.7"), "offset.flush.interval.ms": 1000}
        java = Apache(jars, folder, ["-XX:TieredStopAtLevel=1"]).java
        self.old = Lab(self.platform.bootstrap, ApacheWorker(self.platform, jars, settings, java=java))
        # Its default converters differ from those that the connectors have inherited so far.
        own = worker_settings("highwater") | {"value.converter.schemas.enable": "false", "highwater.file.allowed.paths": folder}
        self.new = Lab(self.platform.bootstrap, self.platform.start("connect", own))
        worker_file = write_properties(f"{folder}/apache.properties", settings)
        self.migration = stack.enter_context(Migration(self.old.worker, self.new.worker, "--worker-config", worker_file, seconds=LONG))

    def say(self, text):
        print(f"{time.monotonic() - self.began:4.0f} s  {text}", flush=True)

    def load(self, limit):
        packages = list(corpus.packages(limit))
        self.count = len(packages)
        for run, literal in ((self.pg.run, postgres.literal), (self.my.sql, mysql.literal)):
            run(TABLE)
            rows = (f"({number}, 0, {', '.join(literal(fields.get(name, '')) for name in FIELDS)})" for number, fields in enumerate(packages))
            while batch := list(itertools.islice(rows, 2000)):
                run(f"INSERT INTO packages VALUES {', '.join(batch)}")
        self.pg.run("CREATE DATABASE copies; CREATE TABLE idle (id int PRIMARY KEY); INSERT INTO idle VALUES (1), (2);"
                    "CREATE TABLE keyless AS SELECT 0 AS n")

    def create_connectors(self):
        def decoderbufs(name, tables):
            return {key: value for key, value in self.pg.source(name, tables).items() if not key.startswith(("plugin.", "publication."))}

        self.old.create("pg", decoderbufs("pg", "public.packages"))
        unwrap = {"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}
        self.old.create("idle", decoderbufs("idle", "public.idle") | unwrap)
        self.old.create("quiet", self.pg.source("quiet", "public.idle") | unwrap | {"snapshot.mode": "when_needed"})
        self.old.create("my", self.my.source("my", "shop.packages") | {"schema.history.internal.kafka.topic": "my-history",
                                                                       "schema.history.internal.kafka.bootstrap.servers": self.old.bootstrap})
        sink = self.pg.change_event_sink("") | {"topics": ",".join(TOPICS.values()), "connection.url": f"jdbc:postgresql://127.0.0.1:{self.pg.port}/copies"}
        del sink["collection.name.format"]
        self.old.create("copy", sink)
        append(f"{self.platform.folder}/lines", "one\n")
        self.old.create("java", {"connector.class": SOURCE, "file": f"{self.platform.folder}/lines", "topic": "lines", "transforms": "own",
                                 "transforms.own.type": "RefuseBad"})
        self.old.wait("the snapshots", lambda: all(offsets(self.old.worker, name) for name in MOVING - {"copy"}), LONG, 1)

    def write(self):
        """Each round changes rows of its own, so a later one cannot hide a lost change."""
        self.round += 1
        number = self.round
        assert 2 * number + 1 < self.count, "there are too few rows"
        statements = (f"BEGIN; INSERT INTO packages VALUES ({-number}, 0, 'new', '1', 'misc', 'é'); DELETE FROM packages WHERE id = {2 * number};"
                      f"UPDATE packages SET revision = {number} WHERE id = {2 * number + 1}; COMMIT;")
        self.pg.run(statements + "UPDATE keyless SET n = n + 1")  # a publication of all tables would refuse this
        self.my.sql(statements.rstrip(";"))

    @contextlib.contextmanager
    def writing(self):
        is_over = threading.Event()

        def keep_writing():
            while not is_over.wait(0.5):
                self.write()
            self.write()

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(keep_writing)
            try:
                yield
            finally:
                is_over.set()
            writer.result()

    def check_copies(self, lab):
        for name, source in (("pg", self.pg), ("my", self.my)):
            table = TOPICS[name].replace(".", "_")
            last = f"revision = {self.round}" if self.round else f"id = {self.count - 1}"
            lab.wait(f"the last change in {table}", lambda query=f"SELECT id FROM {table} WHERE {last}": self.pg.rows(query, database="copies"), LONG, 2)
            rows = source.rows("SELECT * FROM packages ORDER BY id")
            lab.wait(f"an equal {table}", lambda table=table, rows=rows: self.pg.rows(f"SELECT * FROM {table} ORDER BY id", database="copies") == rows, interval=5)
        self.say(f"both copies equal their sources' {len(rows)} rows after {self.round} rounds")

    def check_events(self):
        for topic in TOPICS.values():
            lines = subprocess.run(["kcat", "-Cqe", "-b", self.old.bootstrap, "-t", topic, "-o", str(self.count)], capture_output=True, check=True, timeout=LONG)
            forms, changes = collections.defaultdict(set), collections.Counter()
            for event in map(json.loads, filter(None, lines.stdout.split(b"\n"))):
                payload = event["payload"]
                changes[payload["op"], (payload["after"] or payload["before"])["id"]] += 1
                forms[payload["source"]["version"]].add(form_of(event))
            expected = {change for n in range(1, self.round + 1) for change in (("c", -n), ("d", 2 * n), ("u", 2 * n + 1))}
            assert set(changes) == expected, f"{topic}: a lost change, or a second snapshot: {sorted(set(changes) ^ expected)[:10]}"
            debezium, ours = forms.values()
            assert debezium == ours, f"{topic}: {debezium - ours}\nbecame {ours - debezium}"
            self.say(f"{topic}: all {len(expected)} changes in the same form, {changes.total() - len(expected)} repeated, no second snapshot")

    def change_idle(self, lab, last):
        """Debezium 2.7's ExtractNewRecordState drops the delete."""
        self.pg.run(f"DELETE FROM idle WHERE id = {last - 1}; INSERT INTO idle VALUES ({last})")
        for name in ("idle", "quiet"):
            rows = []
            while {"id": last} not in rows:
                rows = [record["payload"] and json.loads(record["payload"])["payload"] for record in lab.wait_for_records(f"{name}.public.idle", len(rows) + 1)]
            if name == "quiet":  # Debezium's offset precedes its last transaction, and no conversion skips that
                rows = [row for row, _ in itertools.groupby(rows)]
            assert rows == [{"id": number} for number in range(1, last + 1)], rows

    def check_place(self, lab, plugin):
        assert running_on(lab.worker) >= MOVING
        slots = self.pg.run("SELECT slot_name, plugin FROM pg_replication_slots ORDER BY 1").split()
        assert slots == [f"idle|{plugin}", f"pg|{plugin}", "quiet|pgoutput"], slots

    def check_java_failure(self):
        append(f"{self.platform.folder}/lines", "bad\n")
        self.old.wait_for_failure("java")
        self.old.names.remove("java")
        urls = f"{self.new.worker.url},{self.old.worker.url}"
        status = subprocess.run([BINARY, "status", "-b", self.old.bootstrap, "--connect", urls], capture_output=True, text=True, timeout=LONG, check=False)
        assert status.returncode != 0 and any("java" in line and "fail" in line.lower() for line in status.stdout.splitlines()), status
        console = self.platform.start("console", {"connect.url": urls})
        listed = console.get("/api/proxy/connect/connectors?expand=status").json()
        states = {name: about["status"]["tasks"][0]["state"] for name, about in listed.items()}
        assert states == dict.fromkeys(MOVING, "RUNNING") | {"java": "FAILED"}, listed
        self.say("status and the console show the failure of the connector that stayed")

    def check_commands(self):
        """With the sink on both clusters."""
        urls = f"{self.new.worker.url},{self.old.worker.url}"
        for verb, states in (("stop", ["STOPPED"]), ("resume", ["RUNNING", "RUNNING"])):
            subprocess.run([BINARY, "connector", verb, "copy", "--url", urls], timeout=LONG, check=True)
            wait_for_states(self.new.worker, "copy", *states)
        self.old.worker.put("/connectors/copy/resume")
        wait_for_states(self.old.worker, "copy", "RUNNING", "RUNNING")
        status = subprocess.run([BINARY, "status", "-b", self.old.bootstrap, "--connect", urls], capture_output=True, text=True, timeout=LONG, check=False)
        assert "copy is duplicated" in status.stdout, status


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, help="use only the first packages, at least 2000")
    rows = parser.parse_args().rows
    if not pathlib.Path(postgres.PROGRAMS, "../lib/decoderbufs.so").exists():
        print("NOT RUN: the migration from Apache's worker needs Debian's postgresql-VERSION-decoderbufs")
        return
    with contextlib.ExitStack() as stack:
        site = Installation(stack, rows)
        site.create_connectors()
        site.check_copies(site.old)
        site.change_idle(site.old, 3)
        print(site.migration.run())
        plan = site.migration.plan()
        assert {name for name, entry in plan.items() if entry["action"] == "move"} == MOVING and "RefuseBad" in plan["java"]["reasons"][0], plan
        site.new.names += MOVING
        for lab, plugin, idle_row, arguments in ((site.new, "pgoutput", 4, ()), (site.old, "decoderbufs", 5, ("--back",))):
            with site.writing():
                site.say(f"moved to {plugin}, killed {site.migration.execute_with_kills(*arguments)} times")
            site.check_copies(lab)
            site.change_idle(lab, idle_row)
            site.check_place(lab, plugin)
            if lab is site.new:
                assert running_on(site.old.worker) == {"java"}
                site.check_java_failure()
        assert site.new.worker.get("/connectors").json() == []
        with site.writing():
            print(site.migration.run("--execute"))
        site.check_copies(site.new)
        site.change_idle(site.new, 6)
        statuses = site.new.worker.get("/connectors?expand=status").json()
        assert not any(task.get("gaps") for about in statuses.values() for task in about["status"]["tasks"]), statuses
        site.check_events()
        site.check_commands()


if __name__ == "__main__":
    main()
