"""Copies of PostgreSQL's tables in a real Elasticsearch. HIGHWATER_EARLIER names the `highwater` of an earlier release. Those before 1.2.0 wrote dates as days."""

import json
import os
import re
import subprocess
import threading
import unittest

from tests.connect.support.search_copies import UNWRAP, gaps_of, routed
from tests.harness.connect.connect_api import offsets, wait_for_states
from tests.harness.connect.connector_fixture import ACCEPTS_GAPS, Lab, with_schema, worker_settings
from tests.harness.connect.connector_mocks import Mock
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.storage.targets import Search
from tests.harness.waiting import PATIENCE

EARLIER = os.environ.get("HIGHWATER_EARLIER")
LONG = "(SELECT string_agg(md5(k::text), '') FROM generate_series(1, 200) k)"
DAY_MS = 86_400_000


class Copies(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.search, cls.postgres = cls.enterClassContext(Search()), cls.enterClassContext(Postgres())

    def setUp(self):
        self.platform = self.enterContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": 0}))
        self.lab = Lab(self.platform.bootstrap, self.platform.start("connect", worker_settings("search")))

    def capture(self, name, partitions=1, times="connect"):
        """Returns the topic of the table."""
        topic = f"{name}.public.{name}"
        self.platform.tool("topic", "create", topic, "--partitions", str(partitions))
        self.lab.create(name, self.postgres.source(name, f"public.{name}") | {"highwater.copy": "true", "time.precision.mode": times})
        return topic

    def copy(self, name, topic, config):
        self.lab.create(name, self.search.sink() | UNWRAP | {"topics": topic} | config)

    def expect(self, query, *indexes):
        rows = {str(row["id"]): row for row in self.postgres.rows(query)}
        for index in indexes:
            self.lab.wait(f"{query} in {index}", lambda index=index: self.search.documents(index) == rows, interval=0.3)

    def test_long_values_truncates_and_rereads_with_several_tasks(self):
        self.postgres.run(f"CREATE TABLE a (id int PRIMARY KEY, n int, body text); INSERT INTO a SELECT n, 0, CASE WHEN n < 50 THEN n || {LONG} END FROM generate_series(1, 1200) n")
        topic = self.capture("a", partitions=3)
        self.copy("replaced", topic, {"tasks.max": 2})
        self.copy("merged", topic, routed(".*", "merged") | {"write.method": "upsert"})
        for sql in ("", "UPDATE a SET n = 1 WHERE id < 99; UPDATE a SET n = 2 WHERE id < 9", "UPDATE a SET id = -id WHERE id < 3",
                    "BEGIN; CREATE TABLE b (LIKE a INCLUDING ALL); INSERT INTO b SELECT * FROM a WHERE id < 30; DROP TABLE a; ALTER TABLE b RENAME TO a; COMMIT",
                    "TRUNCATE a; INSERT INTO a VALUES (7, 7, 'new')", "INSERT INTO a VALUES (8, 8, 'again')"):
            self.postgres.run(sql)
            self.expect("SELECT * FROM a", topic, "merged")
        self.assertEqual(gaps_of(self.lab, "replaced") + gaps_of(self.lab, "merged"), [])

    def test_a_sink_without_settings_follows_deletes_truncates_and_dropped_columns(self):
        self.postgres.run("CREATE TABLE bare (id int PRIMARY KEY, n int, secret text); INSERT INTO bare SELECT n, 0, 's' FROM generate_series(1, 9) n")
        # This source reads no table again, so only the sink can remove the column from the other documents.
        self.lab.create("bare", self.postgres.source("bare", "public.bare") | {"highwater.copy": "false", "skipped.operations": "none"})
        plain = {"connector.class": self.search.sink()["connector.class"], "connection.url": self.search.url, "topics": "bare.public.bare"}
        self.lab.create("plain", plain)
        self.lab.create("flat", plain | UNWRAP | routed(".*", "bare"))
        for sql in ("", "DELETE FROM bare WHERE id > 2", "TRUNCATE bare; INSERT INTO bare VALUES (3, 0, 's'), (4, 0, 's')", "ALTER TABLE bare DROP secret; UPDATE bare SET n = 1 WHERE id = 3",
                    "UPDATE bare SET n = 2"):
            self.postgres.run(sql)
            self.expect("SELECT * FROM bare", "bare.public.bare", "bare")
        self.search.delete("/bare.public.bare/_doc/4")
        self.assertEqual(self.verify("plain", "--repair"), ("equal", "id=4: missing in the copy (repaired)"))

    def test_added_partitions_stop_old_and_new_indexes_until_upserts_and_a_repair(self):
        self.postgres.run("CREATE TABLE grown (id int PRIMARY KEY, n int); INSERT INTO grown SELECT n, 0 FROM generate_series(1, 60) n")
        topic = self.capture("grown")
        sinks = {name: routed(".*", name) | {"consumer.override.metadata.max.age.ms": 200} for name in ("grown-old", "grown-new")}
        self.copy("grown-old", topic, sinks["grown-old"])
        self.expect("TABLE grown", "grown-old")
        self.lab.worker.put("/connectors/grown/stop")
        wait_for_states(self.lab.worker, "grown", "STOPPED")
        self.platform.tool("topics", "--alter", "--topic", topic, "--partitions", "3")
        self.lab.worker.put("/connectors/grown/resume")
        self.postgres.run("UPDATE grown SET n = 1; DELETE FROM grown WHERE id > 50")
        self.copy("grown-new", topic, sinks["grown-new"])
        for name, config in sinks.items():
            self.assertRegex(self.lab.wait_for_failure(name), f"more partitions.*set write.method=upsert.*verify {name} --repair")
            self.copy(name, topic, config | {"write.method": "upsert"})
            self.assertEqual(self.verify(name, "--repair")[0], "equal")
            wait_for_states(self.lab.worker, name, "RUNNING", "RUNNING")
        self.postgres.run("UPDATE grown SET n = 2; DELETE FROM grown WHERE id > 40")
        self.expect("TABLE grown", *sinks)

    def test_early_times_infinities_and_nan_survive(self):
        self.postgres.run("""CREATE TABLE early (id int PRIMARY KEY, coarse timestamp(3), fine timestamp, f float8);
                             INSERT INTO early SELECT id, t, t, f FROM (VALUES (1, '1970-01-01 00:00:01'::timestamp, 1::float8), (2, '1960-01-01 00:00:00.123', 'NaN'),
                               (3, '-infinity', '-infinity'), (4, '0044-03-15 00:00:00.5 BC', 'infinity')) v(id, t, f)""")
        topic = self.capture("early", times="adaptive")
        self.copy("times", topic, {})
        self.assertEqual(self.verify("times"), ("equal",))
        for field in ("coarse", "fine"):
            self.assertEqual([self.found(topic, field, gte="1970-01-01"), self.found(topic, field, gte="0001-01-01", lt="1970-01-01")], [["1"], ["2"]])

    def test_a_row_that_is_marked_as_deleted_keeps_its_values_and_counts_as_absent_without_a_mapping(self):
        self.postgres.run("CREATE TABLE w (id int PRIMARY KEY, name text NOT NULL, note text); INSERT INTO w VALUES (1, 'pen', NULL), (2, 'ink', 'x')")
        topic = self.capture("w")
        self.search.put(f"/{topic}", {"mappings": {"properties": {"id": {"type": "long"}}, "dynamic": False}})
        self.copy("marked", topic, {"transforms.row.delete.tombstone.handling.mode": "rewrite"})
        self.lab.wait("the rows", lambda: len(self.search.documents(topic)) == 2, interval=0.3)
        self.postgres.run("DELETE FROM w WHERE id = 1")
        self.lab.wait("the mark", lambda: self.search.documents(topic)["1"]["__deleted"] == "true", interval=0.3)
        self.assertEqual(self.search.documents(topic)["1"], {"id": 1, "name": "pen", "note": None, "__deleted": "true"})
        self.assertEqual(self.verify("marked"), ("equal",))

    def verify(self, sink, *options):
        command = [BINARY, "connector", "verify", sink, "--url", self.lab.worker.url, "-o", "json", *options]
        (table,) = json.loads(subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False).stdout)
        return table["result"], *table["findings"]

    def test_the_emptied_index_of_a_dropped_table_is_no_finding(self):
        self.postgres.run("CREATE TABLE d1 (id int PRIMARY KEY); CREATE TABLE d2 (LIKE d1 INCLUDING ALL); INSERT INTO d1 VALUES (1); INSERT INTO d2 VALUES (1)")
        self.lab.create("d", self.postgres.source("d", "public.d[12]") | {"highwater.copy": "true", "status.update.interval.ms": 100})
        self.copy("dropped", "d.public.d1,d.public.d2", {})
        self.expect("SELECT * FROM d2", "d.public.d2")
        self.postgres.run("DROP TABLE d2")
        self.lab.wait("the truncate event", lambda: self.search.documents("d.public.d2") == {}, interval=0.3)
        self.assertEqual(self.verify("dropped"), ("equal",))

    def test_verify_finds_and_repairs_the_documents_that_differ(self):
        self.postgres.run("""CREATE TABLE v (id int PRIMARY KEY, ok bool, price numeric(9, 2), r real, note text, raw bytea, day date, at timestamp,
                                             stamp timestamptz, counts int[], tags text[], doc jsonb, u uuid);
                             INSERT INTO v SELECT n, n % 2 = 0, n / 7.0, 0.1, 'é"' || n, '\\x00ff', '2024-02-29', '2024-01-01 12:00:00.5', now(), '{1,2}',
                                                  '{"x y",NULL}', '{"a": [1, null]}', gen_random_uuid() FROM generate_series(1, 1200) n;
                             INSERT INTO v (id) VALUES (0)""")
        topic = self.capture("v")
        self.copy("verified", topic, {})
        self.assertEqual(self.verify("verified"), ("equal",))
        document = self.search.documents(topic)["7"]
        self.search.put(f"/{topic}/_doc/7?version_type=external&version=1100", document | {"day": 0, "counts": [1]})
        self.search.delete(f"/{topic}/_doc/8")
        self.search.put(f"/{topic}/_doc/2000", document | {"id": 2000})
        findings = ("id=7: differs in day, counts", "id=8: missing in the copy", "id=2000: only in the copy")
        self.assertEqual(self.verify("verified"), ("different", *findings))
        self.assertEqual(self.verify("verified", "--repair", "--delete-other-rows", "1"), ("equal", *(f"{text} (repaired)" for text in findings)))

    def test_verify_reads_the_fields_that_the_mapping_does_not_list(self):
        self.postgres.run("""CREATE TABLE u (id int PRIMARY KEY, "a.b" int, note text, ok bool, raw bytea, counts int[], stamp timestamptz, unset text);
                             INSERT INTO u VALUES (1, 2, 'x', true, '\\x00ff', '{1,2}', now())""")
        self.search.put("/unlisted", {"mappings": {"properties": {"id": {"type": "long"}}, "dynamic": False}})
        topic = self.capture("u")
        for index in ("dotted", "unlisted"):
            self.copy(index, topic, routed(".*", index))
            self.assertEqual(self.verify(index), ("equal",))
            self.search.put(f"/{index}/_doc/1", self.search.documents(index)["1"] | {"a.b": 3, "unset": "stale"})
            self.assertEqual(self.verify(index), ("different", "id=1: differs in a.b, unset"))

    def found(self, index, field, **bounds):
        self.search.post(f"/{index}/_refresh")
        return sorted(hit["_id"] for hit in self.search.post(f"/{index}/_search", {"query": {"range": {field: bounds}}}).json()["hits"]["hits"])

    def test_debeziums_numbers_and_times_can_be_searched(self):
        self.postgres.run("""CREATE TABLE n (id int PRIMARY KEY, price numeric, day date, at timestamp, coarse timestamp(3), stamp timestamptz);
                             INSERT INTO n SELECT id, price, t, t, t, t::timestamptz FROM (VALUES (1, 7, '1960-01-02 03:04:05.678901'::timestamp),
                               (2, 12.345, '2024-03-04 12:00:00.000001'), (3, NULL, 'infinity'), (4, NULL, '0044-03-15 BC'), (5, NULL, '12024-01-01')) v(id, price, t)""")
        topic = self.capture("n", times="adaptive")
        sinks = {"mapped": {}, "dynamic": {"schema.ignore": "true"}}
        for name, config in sinks.items():
            self.copy(name, topic, routed(".*", name) | config)
            self.assertEqual(self.verify(name), ("equal",))
            self.lab.remove(name)
        self.postgres.run("ALTER TABLE n ADD later timestamp; INSERT INTO n SELECT 6, 0.5, day, at, coarse, stamp, at FROM n WHERE id = 2")
        for name, config in sinks.items():
            self.copy(name, topic, routed(".*", name) | config)
            self.assertEqual(self.verify(name), ("equal",))
            self.assertEqual(self.search.documents(name)["2"]["price"], 12.345)
            self.assertEqual(self.found(name, "price", gt=12.3, lt=12.4), ["2"])
            self.assertEqual(self.found(name, "later", gte="2024-03-04", lte="2024-03-04"), ["6"])
            for field in ("day", "at", "coarse", "stamp"):
                self.assertEqual([self.found(name, field, gte="2024-03-04", lte="2024-03-04"), self.found(name, field, lt="1961-01-01")], [["2", "6"], ["1", "4"]])
            self.assertNotIn("last_error", self.lab.worker.get(f"/connectors/{name}/status").text)

    def test_later_columns_and_wider_numbers_are_mapped_by_their_schema(self):
        self.postgres.run("CREATE TABLE m (id int PRIMARY KEY, qty smallint); INSERT INTO m VALUES (1, 1), (2, 2)")
        strings = [{"strings": {"match_mapping_type": "string", "mapping": {"type": "keyword"}}}]
        self.search.put("/precreated", {"mappings": {"properties": {"id": {"type": "long"}}}})
        self.search.put("/templated", {"mappings": {"properties": {"id": {"type": "long"}}, "dynamic_templates": strings, "date_detection": False}})
        self.search.put("/closed", {"mappings": {"properties": {"id": {"type": "long"}}, "dynamic": False}})
        topic, indexes = self.capture("m"), ("created", "precreated", "templated", "closed")
        for index in indexes:
            self.copy(index, topic, routed(".*", index))
        self.expect("SELECT * FROM m", *indexes)
        self.postgres.run("""ALTER TABLE m ADD price numeric(12, 2), ADD code varchar(20), ALTER qty TYPE bigint;
                             UPDATE m SET price = 1234567.89, code = '2024-01-15' WHERE id = 1; UPDATE m SET price = 1234567.91, code = 'ABC', qty = 5000000000 WHERE id = 2""")
        self.expect("SELECT * FROM m", *indexes)
        for index in indexes[:3]:
            self.assertEqual([self.found(index, "price", lte=1234567.89), self.found(index, "qty", gt=2**32)], [["1"], ["2"]])
        fields = {index: self.search.get(f"/{index}/_mapping").json()[index]["mappings"]["properties"] for index in indexes}
        self.assertEqual([fields[index].get("code", {}).get("type") for index in indexes], ["text", "text", "keyword", None])

    def type_gap(self, name):
        return json.loads(re.search(r'"Indexed values.*?[^\\]"', json.dumps(self.lab.wait("the gap", lambda: gaps_of(self.lab, name))))[0])

    def rebuild(self, name, advice):
        self.lab.worker.put(f"/connectors/{name}/stop")
        wait_for_states(self.lab.worker, name, "STOPPED")
        self.search.delete(re.search(r"DELETE (\S+)", advice)[1])
        path, body = advice.split("PUT ")[1].split(" ", 1)
        self.assertEqual(self.search.put(path, json.JSONDecoder().raw_decode(body)[0]).status, 200)
        self.assertEqual(self.lab.worker.delete(f"/connectors/{name}/offsets").status, 200)
        self.lab.worker.put(f"/connectors/{name}/resume")

    def test_a_column_of_another_kind_is_a_gap_until_the_advised_rebuild(self):
        self.postgres.run("CREATE TABLE t (id int PRIMARY KEY, at int, day int, n text); INSERT INTO t VALUES (1, 1700000000, 20240101, 'x9'), (2, 5, 20240102, '0100')")
        topic = self.capture("t", times="adaptive")
        self.copy("retyped", topic, ACCEPTS_GAPS)
        self.expect("SELECT * FROM t", topic)
        self.lab.worker.put("/connectors/retyped/stop")
        wait_for_states(self.lab.worker, "retyped", "STOPPED")
        self.postgres.run("""ALTER TABLE t ALTER at TYPE timestamp USING to_timestamp(at), ALTER day TYPE date USING day::text::date, ALTER n TYPE int USING ltrim(n, 'x')::int;
                             UPDATE t SET n = n""")
        self.lab.worker.put("/connectors/retyped/resume")
        self.rebuild("retyped", self.type_gap("retyped"))
        self.lab.wait("the new values", lambda: {row["n"] for row in self.search.documents(topic).values()} == {9, 100}, interval=0.3)
        self.assertEqual([self.found(topic, "n", gt=50), self.found(topic, "at", gte="2023-01-01"), self.found(topic, "day", gte="2024-01-02", lte="2024-01-02")], [["2"], ["1"], ["2"]])
        self.assertEqual(gaps_of(self.lab, "retyped"), [])
        self.postgres.run("ALTER TABLE t ALTER n TYPE text; UPDATE t SET n = 'ignored'")
        self.assertIn("Indexed values of n", self.type_gap("retyped"))

    def test_chosen_mappings_are_no_gap_and_a_former_timestamp_is_a_date(self):
        fields = {"code": {"type": "keyword"}, "micros": {"type": "long"}, "written": {"type": "date"}}
        for times in ("connect", "adaptive"):
            self.postgres.run(f"""CREATE TABLE {times} (id int PRIMARY KEY, code int, micros timestamp, written text, coarse timestamp(3), fine timestamp, zoned timestamptz);
                                  INSERT INTO {times} SELECT 1, 1, t, '2024-01-01', t, t, t FROM CAST('2024-01-01 10:00' AS timestamp) t""")
            topic, name = self.capture(times, times=times), f"{times}-copy"
            self.search.put(f"/{topic}", {"mappings": {"properties": fields}})
            self.copy(name, topic, {})
            self.lab.wait("the row", lambda topic=topic: self.search.documents(topic), interval=0.3)
            self.postgres.run(f"ALTER TABLE {times} ALTER code TYPE bigint, ALTER coarse TYPE date, ALTER fine TYPE date, ALTER zoned TYPE date; UPDATE {times} SET code = 2")
            self.lab.wait("the update", lambda topic=topic: self.search.documents(topic).get("1", {}).get("code") == 2, interval=0.3)
            self.assertEqual([self.found(topic, field, gte="2024-01-01", lte="2024-01-01") for field in ("coarse", "fine", "zoned")], [["1"]] * 3)
            self.assertEqual(gaps_of(self.lab, name), [])

    def test_the_advised_rebuild_takes_changed_types(self):
        def rebuild(text):
            self.rebuild("rebuilt", text)
            self.lab.wait("the last row", lambda: self.search.documents(topic).get("1") == self.postgres.rows("SELECT * FROM r")[0], interval=0.3)

        self.postgres.run("CREATE TABLE r (id int PRIMARY KEY, amount int, zip int); INSERT INTO r VALUES (1, 1, 1)")
        topic = self.capture("r")
        self.copy("rebuilt", topic, ACCEPTS_GAPS)
        self.expect("SELECT * FROM r", topic)
        self.postgres.run("ALTER TABLE r ALTER amount TYPE numeric(9, 2); UPDATE r SET amount = 1.5")
        rebuild(self.type_gap("rebuilt"))
        self.postgres.run("ALTER TABLE r ALTER zip TYPE text; UPDATE r SET zip = 'SW1'")
        rebuild(self.lab.wait_for_failure("rebuilt"))
        self.assertEqual((self.found(topic, "amount", gt=1.4, lt=1.6), gaps_of(self.lab, "rebuilt")), (["1"], []))

    def test_fields_that_were_mapped_for_the_encoding_keep_it(self):
        self.postgres.run("CREATE TABLE o (id int PRIMARY KEY, price numeric, day date, at timestamp); INSERT INTO o VALUES (1, 12.345, '1970-01-03', '1970-01-01 00:00:01')")
        fields = {"day": {"type": "integer"}, "at": {"type": "long"}, "price": {"properties": {"scale": {"type": "integer"}, "value": {"type": "binary"}}}}
        self.search.put("/o.public.o", {"mappings": {"properties": fields}})
        self.copy("encoded", self.capture("o", times="adaptive"), {})
        self.expect("""SELECT 1 AS id, '{"scale": 3, "value": "MDk="}'::json AS price, 2 AS day, 1000000 AS at""", "o.public.o")
        self.lab.wait_for_trouble("encoded", "The number price is written as an object")

    def test_a_time_keeps_the_form_that_the_documents_of_its_index_have(self):
        self.postgres.run("""CREATE TABLE p (id int PRIMARY KEY, day date, at timestamp, coarse timestamp(3), price numeric(9, 2));
                             INSERT INTO p VALUES (1, '1970-01-03', '1970-01-01 00:00:01', '1970-01-01 00:00:01', 1.5)""")
        topic, columns, date = self.capture("p", times="adaptive"), ("day", "at", "coarse"), {"type": "date"}
        day, second, converted = "1970-01-03T00:00:00.000000Z", "1970-01-01T00:00:01.000000Z", {"day": "1970-01-06", "at": 5}
        self.assertEqual(self.search.put("/_ingest/pipeline/own", {"processors": []}).status, 200)
        # The mapping, the pipeline, an earlier document, and what the sink writes.
        coarse = "1970-01-01T00:00:01.000Z"  # since the server would take 1000 for a year
        cases = {"unused": (date, None, {}, [2 * DAY_MS, second, coarse]),
                 "days": (date, None, {"day": 5}, [2, second, coarse]),
                 "timestamps": (date, None, {"day": [5, 1_700_000_000_001]}, [2 * DAY_MS, second, coarse]),
                 "texts": (date, None, dict.fromkeys(columns, second), [day, second, second]),
                 "piped": (date, "own", converted, [2, 1_000_000, coarse]),
                 "unpiped": (date, "_none", converted, [2 * DAY_MS, second, coarse]),
                 "keywords": ({"type": "keyword"}, None, {"at": 5}, [day, 1_000_000, second]),
                 "seconds": (date | {"format": "epoch_second"}, None, {}, [2, 1_000_000, 1000])}
        for index, (mapping, pipeline, earlier, expected) in cases.items():
            with self.subTest(index):
                self.search.put(f"/{index}", {"mappings": {"properties": dict.fromkeys(columns, mapping)}, "settings": {"index.default_pipeline": pipeline}})
                self.assertEqual(self.search.put(f"/{index}/_doc/0?refresh", earlier).status, 201)
                self.copy(index, topic, ACCEPTS_GAPS | routed(".*", index))
                document = self.lab.wait("the row", lambda index=index: self.search.documents(index).get("1"), interval=0.3)
                self.assertEqual([document[column] for column in columns], expected)
                price = self.search.get(f"/{index}/_mapping").json()[index]["mappings"]["properties"]["price"]
                self.assertEqual(price["type"], "float" if pipeline == "own" else "double")
        self.lab.wait_for_trouble("days", "is written in days")

    def test_a_key_of_several_columns_gives_a_document_for_each_row(self):
        self.postgres.run(r"""CREATE TABLE k (sale text, line text, at timestamp DEFAULT '2024-01-01', n int, PRIMARY KEY (sale, line, at));
                              INSERT INTO k VALUES ('a', '1'), ('a', '2'), ('a:b', 'c'), ('a', 'b:c'), ('a\', 'b:c'), ('', ''), (repeat('x', 600), '1'), (repeat('x', 600), '2')""")
        topic = self.capture("k", partitions=2, times="adaptive")
        self.copy("lines", topic, {"transforms": "row"})
        self.copy("partial", topic, routed(".*", "partial") | {"transforms.id.field": "at"})
        self.assertIn("overwrite each other", self.lab.wait_for_failure("partial"))
        self.lab.remove("partial")
        for sql, count in (("", 8), ("DELETE FROM k WHERE line = '2'; UPDATE k SET line = '3' WHERE line = '1'", 6)):
            self.postgres.run(sql)
            self.assertEqual((self.verify("lines"), len(self.search.documents(topic))), (("equal",), count))
        time = "1704067200000000"
        document = self.search.documents(topic)[f"a:3:{time}"]
        self.search.delete(f"/{topic}/_doc/a:3:{time}")
        self.search.put(f"/{topic}/_doc/z:9:{time}", document | {"sale": "z", "line": "9"})
        self.assertEqual(self.verify("lines")[0], "different")
        self.assertEqual((self.verify("lines", "--repair", "--delete-other-rows", "1")[0], len(self.search.documents(topic))), ("equal", 6))
        self.postgres.run("TRUNCATE k; INSERT INTO k VALUES ('a', '3')")
        self.lab.wait("the truncate", lambda: list(self.search.documents(topic)) == [f"a:3:{time}"], interval=0.3)

    def forward(self, request):
        with self.search.open(request.method, request.target, request.body or None) as response:
            return response.status, response.read()

    def test_equal_rows_that_another_task_upserts_during_a_truncate_stay(self):
        removing, reloaded = threading.Event(), threading.Event()
        self.addCleanup(reloaded.set)

        def delay_removal(request):
            if b"external_gte" in request.body:
                removing.set()
                reloaded.wait()
            is_reload = removing.is_set() and b"doc_as_upsert" in request.body
            response = self.forward(request)
            if is_reload:
                reloaded.set()
            return response

        def owners():
            lines = self.platform.tool("consumer-groups", "--describe", "--group", "connect-reloaded").splitlines()
            return {line.split()[-1] for line in lines if topic in line} - {"-"}

        load = "INSERT INTO f SELECT generate_series(1, 20)"
        self.postgres.run(f"CREATE TABLE f (id int PRIMARY KEY); {load}")
        topic, proxy = self.capture("f", partitions=2), self.enterContext(Mock(delay_removal, []))
        self.copy("reloaded", topic, {"tasks.max": 2, "write.method": "upsert", "connection.url": proxy.url, "read.timeout.ms": 60_000})
        self.expect("SELECT * FROM f", topic)
        self.lab.wait("a partition for each task", lambda: len(owners()) == 2, interval=0.3)
        self.postgres.run("TRUNCATE f")
        self.lab.wait("the removal", removing.is_set)
        self.postgres.run(load)
        self.lab.wait("the end of the removal", lambda: proxy.seen("DELETE /_search/scroll"))
        self.expect("SELECT * FROM f", topic)

    def test_a_search_that_has_timed_out_is_repeated(self):
        def timed_out(request):
            page = json.loads(self.forward(request)[1])
            return 200, page | {"timed_out": True, "hits": page["hits"] | {"hits": []}}

        self.postgres.run("CREATE TABLE s (id int PRIMARY KEY)")
        topic, proxy = self.capture("s"), self.enterContext(Mock(self.forward, []))
        self.copy("slow", topic, {"connection.url": proxy.url})
        self.assertEqual(self.verify("slow"), ("equal",))
        self.search.put(f"/{topic}/_doc/0", {"id": 0})
        proxy.faults.append((r"_search\?scroll", timed_out))
        self.assertEqual(self.verify("slow"), ("different", "id=0: only in the copy"))
        self.search.delete(f"/{topic}/_doc/0")
        self.postgres.run("INSERT INTO s SELECT generate_series(1, 1200)")
        self.expect("SELECT * FROM s", topic)
        proxy.faults.append(("POST /_search/scroll", timed_out))
        self.postgres.run("TRUNCATE s")
        self.expect("SELECT * FROM s", topic)
        self.assertEqual(proxy.faults, [])

    def test_the_default_timeout_of_the_cluster_does_not_apply(self):
        def with_short_default(request):
            status, body = self.forward(request)
            if request.path.endswith("/_search") and "timeout" not in request.target and b'"timeout"' not in request.body:
                return status, json.loads(body) | {"timed_out": True}
            return status, body

        self.postgres.run("CREATE TABLE q (id int PRIMARY KEY, day date); INSERT INTO q VALUES (1, '2024-03-04')")
        topic, proxy = self.capture("q"), self.enterContext(Mock(with_short_default, []))
        self.search.put(f"/{topic}", {"mappings": {"properties": {"day": {"type": "date"}}}})
        self.copy("patient", topic, {"connection.url": proxy.url})
        self.assertEqual(self.verify("patient"), ("equal",))
        self.assertTrue(proxy.seen("/_search$") and proxy.seen(r"/_search\?scroll"))

    def test_a_repeated_write_does_not_undo_a_delete_that_the_index_has_forgotten(self):
        def throttle_first(request):
            rest = self.search.post("/_bulk?refresh", request.body.split(b"\n", 2)[2]).json()["items"]
            self.assertIn("delete", rest[0])
            # The server's clock is coarse. A later delete shows when it has passed this one.
            self.search.delete("/g/_doc/probe?version_type=external&version=2")
            self.lab.wait("gc_deletes", lambda: self.search.delete("/g/_doc/probe?version_type=external&version=1").status == 404)
            return 200, {"items": [{"index": {"status": 429, "error": {"type": "injected"}}}, *rest]}

        self.search.put("/g", {"settings": {"index.gc_deletes": "0s"}})
        proxy = self.enterContext(Mock(self.forward, [("_bulk", throttle_first)]))
        row = with_schema({"id": 1})
        self.lab.produce("g", [(row, row), (row, None)])
        self.copy("forgotten", "g", {"connection.url": proxy.url, "transforms": "id", "read.timeout.ms": 60_000})
        self.lab.wait("the offset", lambda: offsets(self.lab.worker, "forgotten") == [{"kafka_offset": 2}])
        self.assertEqual(self.search.documents("g"), {})

    def test_after_retention_only_an_index_with_the_full_name_is_emptied(self):
        self.postgres.run("CREATE TABLE c (id int PRIMARY KEY); INSERT INTO c VALUES (1), (2)")
        topic = self.capture("c")
        self.copy("own", topic, {})
        self.copy("shared", topic, ACCEPTS_GAPS | routed(".*", "c"))
        self.expect("SELECT * FROM c", topic, "c")
        plan = os.path.join(self.platform.folder, "expired.json")
        with open(plan, "w", encoding="utf-8") as file:
            json.dump({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": -1}]}, file)
        self.platform.tool("delete-records", "--offset-json-file", plan)
        self.postgres.run("INSERT INTO c VALUES (3); TRUNCATE c; INSERT INTO c VALUES (4)")
        self.expect("SELECT * FROM c", topic)
        self.lab.wait_for_trouble("shared", "the sink cannot determine which source table 2 of the rows came from")
        self.expect("SELECT unnest(ARRAY[1, 2, 4]) AS id", "c")

    def test_a_date_is_found_and_a_changed_type_is_named(self):
        self.postgres.run("CREATE TABLE d (id int PRIMARY KEY, day date, zip int); INSERT INTO d VALUES (1, '2024-03-04', 1), (2, '1960-01-02', 2), (3, '1990-01-02', 3)")
        topic = self.capture("d")
        self.copy("dates", topic, ACCEPTS_GAPS)
        self.lab.wait("the rows", lambda: len(self.search.documents(topic)) == 3, interval=0.3)
        for row in self.postgres.rows("SELECT * FROM d"):
            found = self.search.post(f"/{topic}/_search", {"query": {"range": {"day": {"gte": row["day"], "lte": row["day"]}}}}).json()
            self.assertEqual([hit["_id"] for hit in found["hits"]["hits"]], [str(row["id"])])
        self.postgres.run("ALTER TABLE d ALTER zip TYPE text; UPDATE d SET zip = '01234'")
        self.lab.wait_for_trouble("dates", "Indexed values of zip")
        self.postgres.run("UPDATE d SET zip = 'SW1'")
        trace = self.lab.wait_for_failure("dates")
        self.assertIn("To rebuild the index", trace)
        self.assertNotIn("errors.tolerance", trace)

    @unittest.skipUnless(EARLIER, "needs HIGHWATER_EARLIER")
    def test_an_index_of_an_earlier_release_continues(self):
        def switch_to(platform):
            self.lab.worker.stop()
            self.lab.worker = platform.start("connect", worker_settings("search"))

        version = subprocess.run([EARLIER, "--version"], capture_output=True, text=True, timeout=PATIENCE, check=True).stdout
        writes_days = tuple(map(int, re.search(r"(\d+)\.(\d+)\.\d+", version).groups())) < (1, 2)
        query = f"SELECT id, n, body, (day - '1970-01-01')::bigint * {1 if writes_days else DAY_MS} AS day FROM e"
        old = self.enterContext(Platform(EARLIER, bootstrap=self.platform.bootstrap))
        switch_to(old)
        self.postgres.run(f"CREATE TABLE e (id int PRIMARY KEY, n int, body text, day date); INSERT INTO e SELECT n, 0, {LONG}, '2024-03-04' FROM generate_series(1, 3) n")
        topic = self.capture("e")
        self.copy("kept", topic, {})
        self.expect(query, topic)
        self.lab.wait("the offset", lambda: offsets(self.lab.worker, "kept"))
        switch_to(self.platform)
        self.postgres.run("UPDATE e SET n = 1 WHERE id = 1; DELETE FROM e WHERE id = 2")
        self.expect(query, topic)
        if writes_days:
            self.lab.wait_for_trouble("kept", "is written in days")
        else:
            self.assertNotIn("written in days", self.lab.worker.get("/connectors/kept/status").text)
        self.lab.remove("kept")
        self.copy("kept", topic, {"highwater.copy": "false", "truncate.enabled": "true"})
        self.postgres.run("TRUNCATE e; INSERT INTO e VALUES (9, 0, 'new', '2024-03-05')")
        self.expect(query, topic)
        self.assertEqual(gaps_of(self.lab, "kept"), [])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
