"""`highwater connector verify` and its route, between a private PostgreSQL and MariaDB."""

import signal
import subprocess
import unittest

from tests.connect.support.verify_fixture import VerifyTest
from tests.harness.cases.page_runner import commands_of
from tests.harness.connect.connect_api import wait_for_states
from tests.harness.databases.postgres import CLIENT, PASSWORD
from tests.harness.paths import DOCS
from tests.harness.waiting import PATIENCE

KAFKA = "org.apache.kafka.connect.transforms."


def transforms(**steps):
    return {"transforms": ",".join(steps)} | {f"transforms.{name}.{key}": value for name, step in steps.items() for key, value in step.items()}


class Verify(VerifyTest):
    def test_lost_leading_zeros_of_a_varbit_are_a_difference(self):
        self.postgres.run("CREATE TABLE masks (id int PRIMARY KEY, flags varbit); INSERT INTO masks VALUES (1, '0011'), (2, '10')")
        self.capture("masks")
        self.lab.create("masks-copy", self.postgres.change_event_sink("masks_copy") | {"topics": "masks.public.masks"})
        self.lab.wait("the copy", lambda: len(self.postgres.rows("SELECT id FROM masks_copy")) == 2)
        self.assertRegex(" ".join(self.result("masks-copy")), "^different.*flags")

    def test_a_wait_for_a_stalled_sink_is_explained(self):
        self.postgres.run("""CREATE TABLE stuck (id int PRIMARY KEY); INSERT INTO stuck VALUES (1);
                             CREATE TABLE allowed (id int PRIMARY KEY); CREATE TABLE stuck_copy (id int PRIMARY KEY REFERENCES allowed)""")
        self.capture("stuck")
        self.lab.create("stuck-copy", self.postgres.change_event_sink("stuck_copy") | {"topics": "stuck.public.stuck"})
        self.lab.wait_for_trouble("stuck-copy", "foreign key")
        process = self.command("stuck-copy")
        self.addCleanup(process.kill)
        self.assertRegex(process.stderr.readline(), "^Still .*The sink reports: .*foreign key")
        self.postgres.run("INSERT INTO allowed VALUES (1)")
        self.assertEqual(list(self.verify("stuck-copy", process=process).values()), [("equal",)])

    def test_floats_with_a_scale_keep_their_columns(self):
        self.mysql.sql("""CREATE TABLE rates (id int PRIMARY KEY, f float(8,2), d double(8,2)); CREATE TABLE rates_copy LIKE rates;
                          INSERT INTO rates VALUES (1, 19.99, 1.14), (2, -0.01, -0.07), (3, 123456.78, 19.99)""")
        self.lab.create("rates", self.mysql.source("rates", "shop.rates"))
        self.lab.create("rates-copy", self.mysql.change_event_sink("rates_copy") | {"topics": "rates.shop.rates"})
        self.lab.wait("the copy", lambda: self.mysql.value("SELECT count(*) FROM rates_copy") == 3)
        self.assertEqual(*(self.mysql.sql(f"SELECT concat(f), concat(d) FROM {table} ORDER BY id") for table in ("rates", "rates_copy")))
        self.assertEqual(self.result("rates-copy")[0], "equal")

    def test_the_commands_of_the_page_find_and_repair_each_kind_of_difference(self):
        self.postgres.run("""CREATE TABLE orders (id int PRIMARY KEY, amount numeric(10, 2), note text);
                             INSERT INTO orders SELECT n, n / 7.0, md5(n::text) FROM generate_series(1, 1000) n""")
        self.capture("orders")
        self.lab.create("orders-copy", self.postgres.change_event_sink("orders_copy") | {"topics": "orders.public.orders"})
        self.assertEqual(self.result("orders-copy"), ("equal",))  # all rows are late at first
        self.postgres.run("UPDATE orders_copy SET amount = 0, note = upper(note) WHERE id = 7; UPDATE orders_copy SET id = 2000 WHERE id = 8")
        find, plan, repair = (subprocess.run(["bash", "-c", line], capture_output=True, text=True, env=self.environment, timeout=PATIENCE)
                        for line in commands_of("connect/connector-verify.md").split("\n") if line.startswith("highwater"))
        with open(DOCS / "connect/connector-verify.md", encoding="utf-8") as page:
            text = page.read()
        self.assertIn(f"```text\n{find.stdout}```", text)
        self.assertEqual(plan.stdout.removesuffix("\n" + find.stdout).splitlines(), [
            "Plan (dry run):", " 1. public.orders -> orders_copy: send 2 rows of public.orders again",
            "  - public.orders -> orders_copy: the repair keeps 1 row that this pipeline is not known to have written; "
            "to delete such rows, add --delete-other-rows 1 (the maximum number to delete)"])
        self.assertEqual((find.returncode, repair.returncode, repair.stdout.count("(repaired)")), (1, 0, 3), repair.stdout + repair.stderr)
        self.assertEqual(self.postgres.rows("TABLE orders_copy ORDER BY id"), self.postgres.rows("TABLE orders ORDER BY id"))

    def test_types_and_keys_that_the_two_servers_print_and_order_differently(self):
        self.mysql.sql("""CREATE TABLE mixed (name varchar(20) COLLATE utf8mb4_general_ci, day date, tag varbinary(4), n bigint unsigned, price decimal(9, 3),
                              f float, d double, flag bit(1), bits bit(12), y year, t time(3), at datetime(6), stamp timestamp(3) NULL, never date,
                              size enum('s', 'm'), letters set('a', 'b'), doc json, latin char(5) CHARSET latin1, PRIMARY KEY (name, day, tag));
                          INSERT INTO mixed VALUES ('a', '2024-02-29', x'00ff', 5, 1.5, 1.2345678, 1e-300, 1, 257, 1999, '01:02:03.4', '1000-01-01 00:00:00.000001',
                              '2024-01-01 12:00:00.5', '0000-00-00', 'm', 'a,b', '{"b": 1, "a": 2}', 'é');
                          INSERT INTO mixed (name, day, tag) VALUES ('B', '1970-01-01', ''), ('c\\\\\t''', '1970-01-01', 'x')""")
        self.lab.create("mixed", self.mysql.source("mixed", "shop.mixed") | {"driver.zeroDateTimeBehavior": "CONVERT_TO_NULL"})
        self.lab.create("mixed-copy", self.postgres.change_event_sink("mixed") | {"topics": "mixed.shop.mixed"})
        self.assertEqual(self.result("mixed-copy"), ("equal",))
        self.mysql.sql("FLUSH BINARY LOGS")  # the log then ends with no transaction
        self.postgres.run("UPDATE mixed SET f = 1.234567, at = '1000-01-01' WHERE name = 'a'; UPDATE mixed SET name = 'b' WHERE name = 'B'")
        self.assertEqual(self.result("mixed-copy", "--repair", "--delete-other-rows", "1"),
                         ("equal", "name=B, day=1970-01-01, tag=: missing in the copy (repaired)",
                          r"name=a, day=2024-02-29, tag=\x00\xff: differs in f, at (repaired)", "name=b, day=1970-01-01, tag=: only in the copy (repaired)"))
        self.assertEqual([row["name"] for row in self.postgres.rows("SELECT name FROM mixed ORDER BY 1")], ["B", "a", "c\\\t'"])

        self.postgres.run("""CREATE TABLE typed (id uuid PRIMARY KEY, ok bool, exact numeric, r real, raw bytea, padded char(4), doc jsonb, tags text[], counts int[],
                                 day date, t time, at timestamp(3), stamp timestamptz, span interval, address inet, bits bit(3), cash money);
                             INSERT INTO typed VALUES (gen_random_uuid(), true, 1e20, 0.1, '\\x000a', 'a', '{"a": [1.0, null]}', '{"x y",NULL,"\\""}', '{1,2}',
                                 '2024-01-31', '23:59:59.999999', '1969-12-31 23:59:59.999', '2024-01-01 12:00+05', '3 days 1.5 s', '10.0.0.1', '011', 1.25);
                             INSERT INTO typed (id) VALUES (gen_random_uuid())""")
        self.capture("typed")
        for name, database in {"same": self.postgres, "other": self.mysql}.items():
            self.lab.create(name, database.change_event_sink("typed_copy") | {"topics": "typed.public.typed"} | ({"field.exclude.list": "span"} if name == "other" else {}))
            self.assertEqual(self.result(name), ("equal",), name)

    def test_lost_months_and_zones_are_differences_until_their_types_are_sent_as_text(self):
        self.postgres.run("""CREATE TABLE spans (id int PRIMARY KEY, span interval, at timetz);
                             INSERT INTO spans VALUES (1, '1 month', '01:02:03+05'), (2, '-1 day 0.5 s', '01:02:03+00')""")
        self.capture("spans", **{"highwater.copy": "false", "interval.handling.mode": "numeric"})
        self.lab.create("spans-copy", self.postgres.change_event_sink("spans_copy") | {"topics": "spans.public.spans"})
        self.assertEqual(self.result("spans-copy"), (
            "different", "the values of the column span may differ in the copy, because the change events lack the number of months; to send the full value, add interval to the source's highwater.text.types",
            "the values of the column at may differ in the copy, because the change events lack the time zone; to send the full value, add timetz to the source's highwater.text.types", "id=1: differs in span, at"))
        self.lab.remove("spans")
        self.capture("spans", **{"highwater.copy": "false", "highwater.text.types": "interval,timetz"})
        wait_for_states(self.lab.worker, "spans", "RUNNING", "RUNNING")
        self.assertEqual(self.result("spans-copy", "--repair"), ("equal", "id=1: differs in span, at (repaired)"))
        self.assertEqual(*(self.postgres.rows(f"SELECT span, at FROM {table} WHERE id = 1") for table in ("spans", "spans_copy")))

    def test_points_are_compared_between_the_servers(self):
        self.mysql.sql("CREATE TABLE places (id int PRIMARY KEY, at point); INSERT INTO places VALUES (1, POINT(1.5, 2)), (2, NULL)")
        self.lab.create("places", self.mysql.source("places", "shop.places"))
        self.lab.create("places-copy", self.postgres.change_event_sink("places") | {"topics": "places.shop.places"})
        self.assertEqual(self.result("places-copy"), ("equal",))
        self.capture("back", "public.places")
        self.lab.create("back-copy", self.mysql.change_event_sink("places_back") | {"topics": "back.public.places"})
        self.assertEqual(self.result("back-copy"), ("equal",))
        self.mysql.sql("UPDATE places_back SET at = POINT(2, 1.5) WHERE id = 1")
        self.assertEqual(self.result("back-copy"), ("different", "id=1: differs in at"))

    def test_transforms_filters_and_shards_are_followed(self):
        self.postgres.run("".join(f"""CREATE TABLE shard_{n} (id int PRIMARY KEY, old text, secret text, pin text, dropped text, long text, size float8);
                                      INSERT INTO shard_{n} SELECT i, 'o{n}', 's', 'p', 'd', 'abcdef', 1.5 FROM generate_series(1, 3) i;""" for n in (1, 2)))
        router = {"type": "io.debezium.transforms.ByLogicalTableRouter", "topic.regex": r".*shard_\d", "topic.replacement": "shards", "key.field.name": "shard"}
        self.capture("shards", "public.shard_.*", **transforms(route=router), **{"column.exclude.list": r".*\.dropped", "column.mask.with.2.chars": r".*\.pin",
                                                                                "column.truncate.to.3.chars": r".*\.long"})
        steps = {"row": {"type": "io.debezium.transforms.ExtractNewRecordState", "delete.tombstone.handling.mode": "rewrite", "add.fields": "op,source.table"},
                 "rename": {"type": KAFKA + "ReplaceField$Value", "renames": "old:new"}, "mask": {"type": KAFKA + "MaskField$Value", "fields": "secret"},
                 "cast": {"type": KAFKA + "Cast$Value", "spec": "size:int32"}, "route": {"type": KAFKA + "RegexRouter", "regex": ".*", "replacement": "all_$0"}}
        self.lab.create("merged", self.postgres.sink() | {"topics.regex": "shard.", "pk.mode": "record_key", "auto.create": "true"} | transforms(**steps))
        name = "public.shard_1 + public.shard_2 -> all_shards"
        self.assertEqual(self.verify("merged"), {name: ("unknown", "the column size cannot be compared, because a transform converts it")})
        self.postgres.run("""DELETE FROM shard_1 WHERE id = 1; UPDATE all_shards SET "new" = 'x' WHERE id = 2 AND shard LIKE '%2'""")
        self.assertEqual(self.result("merged", "--skip-column", "size", "--repair"), ("equal", "id=2, shard=shards.public.shard_2: differs in old (repaired)"))

        by_content = {"type": "io.confluent.connect.transforms.ExtractTopic$Key", "field": "shard"}
        self.lab.create("by-content", self.postgres.change_event_sink("by_content") | {"topics": "shards"} | transforms(topic=by_content))
        self.assertEqual(self.result("by-content", "--table", "public.shard_1"),
                         ("unknown", "the pipeline cannot be verified, because the effect of the transform topic (ExtractTopic) depends on each record"))

    def test_a_sink_that_is_behind_is_awaited_or_named_and_never_a_difference(self):
        self.postgres.run("CREATE TABLE late (id int PRIMARY KEY, n int); INSERT INTO late VALUES (1, 0)")
        self.capture("late")
        self.lab.create("late-copy", self.postgres.change_event_sink("late_copy") | {"topics": "late.public.late"})
        self.assertEqual(self.result("late-copy"), ("equal",))
        route = "/connectors/late-copy/verification"

        def waiting_command():
            process = self.command("late-copy")
            self.lab.wait("the wait for the sink", lambda: "the sink late-copy has" in self.lab.worker.get(route).json().get("activity", ""))
            return process

        with self.postgres.transaction("SELECT FROM late_copy FOR UPDATE"):
            self.postgres.run("UPDATE late SET n = 1")
            process = waiting_command()
            self.assertEqual(self.lab.worker.post(route, {}).status, 409)
            process.send_signal(signal.SIGINT)
            self.assertEqual(self.verify("late-copy", process=process)["late-copy"], ("unknown", "not all tables were compared"))
            process = waiting_command()
        self.assertEqual(self.verify("late-copy", process=process), {"public.late -> late_copy": ("equal",)})

        self.lab.worker.put("/connectors/late-copy/pause")
        wait_for_states(self.lab.worker, "late-copy", "PAUSED", "PAUSED")
        self.postgres.run("UPDATE late SET n = 2")
        self.assertEqual(self.result("late-copy"), ("unknown", "the connector late-copy is paused", "id=1: differs in n (this may be lag)"))

        for body, words in (({"rate": 0}, "from 1 to"), ({"tables": "a"}, "array of strings"), ({"fix": True}, "Unknown member"), ({"dry_run": True}, "need"),
                            ({"sources": ["late-copy"]}, "is not a PostgreSQL")):
            response = self.lab.worker.post(route, body)
            self.assertEqual((response.status, words in response.text), (400, True), response)
        self.assertIn("name the sink", self.lab.worker.post("/connectors/late/verification", {}).text)
        self.assertEqual(self.verify("late-copy", "--table", "public.typo"), {"public.typo": ("unknown", "no source sends this table to the sink")})

    def test_a_commit_that_is_streamed_before_it_is_visible_is_no_difference(self):
        self.postgres.run("CREATE TABLE waiting (id int PRIMARY KEY)")
        self.capture("waiting")
        self.lab.create("waiting-copy", self.postgres.change_event_sink("waiting_copy") | {"topics": "waiting.public.waiting"})
        self.postgres.run("INSERT INTO waiting VALUES (0)")
        self.assertEqual(self.result("waiting-copy"), ("equal",))
        self.postgres.run("ALTER SYSTEM SET synchronous_commit = local; ALTER SYSTEM SET synchronous_standby_names = absent; SELECT pg_reload_conf()")
        self.addCleanup(self.postgres.run, "ALTER SYSTEM RESET ALL; SELECT pg_reload_conf()")
        self.postgres.run("CHECKPOINT")  # that process applies the standby's name
        with subprocess.Popen([*self.postgres.psql(), "-c", "SET synchronous_commit = on; INSERT INTO waiting VALUES (1)"], env=CLIENT, stderr=subprocess.DEVNULL):
            try:
                self.lab.wait("the row in the copy", lambda: len(self.postgres.rows("TABLE waiting_copy")) == 2)
                process = self.command("waiting-copy")
                self.lab.wait("the wait", lambda: process.poll() is not None or "not yet visible" in self.lab.worker.get("/connectors/waiting-copy/verification").text)
            finally:
                self.postgres.run("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
        self.assertEqual(self.verify("waiting-copy", process=process), {"public.waiting -> waiting_copy": ("equal",)})

    def test_a_renamed_column_that_the_source_has_yet_to_notice_is_no_difference(self):
        self.postgres.run("CREATE TABLE books (id int PRIMARY KEY, name text); INSERT INTO books VALUES (1, 'a')")
        self.lab.create("books", self.postgres.source("books", "public.books"))  # it checks the catalog every 10 s
        self.lab.create("books-copy", self.postgres.change_event_sink("books_copy") | {"topics": "books.public.books"})
        self.lab.wait("the copy", lambda: self.postgres.rows("SELECT id FROM books_copy"))
        self.postgres.run("ALTER TABLE books RENAME name TO title; INSERT INTO books VALUES (2, 'b')")
        self.lab.wait("the new row", lambda: self.postgres.rows("SELECT id FROM books_copy WHERE id = 2"))
        process = self.command("books-copy")
        self.addCleanup(process.kill)

        def has_ended():
            self.postgres.run("UPDATE books SET title = 'b' WHERE id = 2")  # so that the source passes each mark at once
            return process.poll() is not None

        self.lab.wait("the verification", has_ended)
        self.assertEqual(list(self.verify("books-copy", process=process).values()), [("equal",)])

    def test_nothing_is_left_out_in_silence(self):
        # Without ext on the search path, > compares these keys as text, while ORDER BY ignores their case.
        self.postgres.run("""CREATE SCHEMA ext; CREATE EXTENSION citext SCHEMA ext; CREATE TABLE hidden_a (k ext.citext PRIMARY KEY); CREATE TABLE hidden_b (k int PRIMARY KEY);
                             INSERT INTO hidden_a SELECT CASE WHEN n % 2 = 0 THEN 'a' ELSE 'A' END || n FROM generate_series(1, 20100) n; INSERT INTO hidden_b VALUES (1)""")
        self.capture("hidden", "public.hidden_.")
        self.lab.wait_for_records("hidden.public.hidden_b", 1)
        self.lab.create("hidden-copy", self.postgres.change_event_sink("${topic}") | {"topics.regex": r"hidden\..*"})
        self.assertEqual(list(self.verify("hidden-copy").values()), 2 * [("equal",)])
        self.assertEqual(self.lab.worker.get("/connectors/hidden-copy/verification").json()["tables"][0]["checked"], 20100)
        self.lab.wait("the sink's offset", lambda: "hidden_b" in self.lab.worker.get("/connectors/hidden-copy/offsets").text)
        self.postgres.run("DROP TABLE hidden_b")
        self.assertEqual(self.verify("hidden-copy")["hidden.public.hidden_b"][0], "unknown")

    def test_a_dropped_table_whose_copy_was_emptied_is_no_finding(self):
        self.mysql.sql("CREATE TABLE old_a (id int PRIMARY KEY); CREATE TABLE old_b LIKE old_a; INSERT INTO old_a VALUES (1); INSERT INTO old_b VALUES (1)")
        self.lab.create("old", self.mysql.source("old", "shop.old_.") | {"skipped.operations": "none"})
        self.lab.create("old-copy", self.postgres.change_event_sink("${topic}") | {"topics": "old.shop.old_a,old.shop.old_b", "truncate.enabled": "true"})
        self.assertEqual(list(self.verify("old-copy").values()), 2 * [("equal",)])
        self.mysql.sql("DROP TABLE old_b")
        self.assertEqual(self.verify("old-copy"), {"shop.old_a -> old_shop_old_a": ("equal",)})
        self.postgres.run("INSERT INTO old_shop_old_b VALUES (1)")
        self.assertEqual(self.verify("old-copy")["old.shop.old_b"][0], "unknown")

    def test_the_jdbc_source_and_more_rows_than_one_range_has(self):
        self.mysql.sql("""CREATE TABLE polled (region varchar(5), id int AUTO_INCREMENT, at datetime(6), PRIMARY KEY (region, id), KEY (id));
                          INSERT INTO polled (region, at) VALUES """ + ", ".join(f"('{'aBc'[n % 3]}', '2024-01-01 00:00:00.123456')" for n in range(1, 21001)))
        self.lab.create("poll", {"connector.class": "JdbcSourceConnector", "connection.url": self.mysql.url(), "connection.user": "owner", "connection.password": PASSWORD,
                                 "mode": "incrementing", "table.whitelist": "polled", "topic.prefix": "poll-", "poll.interval.ms": 100})
        self.lab.create("poll-copy", self.postgres.sink() | {"topics": "poll-polled", "table.name.format": "polled", "auto.create": "true", "delete.enabled": "false",
                                                             "pk.mode": "record_value", "pk.fields": "region,id"})
        self.assertEqual(self.result("poll-copy"), ("equal",))
        self.mysql.sql("DELETE FROM polled WHERE id = 21000; INSERT INTO polled (region) VALUES ('z')")
        self.postgres.run("UPDATE polled SET at = NULL WHERE id = 2")
        self.assertEqual(self.result("poll-copy", "--repair"),
                         ("different", "deletions do not reach the copy, because the JDBC source cannot detect deletes",
                          "cannot be repaired, because the JDBC source has no incremental snapshots; reset its offsets to send all rows again",
                          "region=a, id=21000: only in the copy", "region=c, id=2: differs in at"))
        self.assertEqual(self.lab.worker.get("/connectors/poll-copy/verification").json()["tables"][0]["checked"], 21000)


if __name__ == "__main__":
    unittest.main()
