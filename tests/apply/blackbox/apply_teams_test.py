"""`apply` and `export` for several teams: scopes, exact rights, what is in use, SQL, owners and Kubernetes' files."""

import json
import re
import unittest
from pathlib import Path

from tests.apply.support.site import TeamSite
from tests.harness.connect.connect_api import JSON, SINK, SOURCE, cluster_settings, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.security.ldap_platform import Company, directory_entries
from tests.harness.security.ldap_server import SLAPD
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

PIPELINE = """scope: [{0}.*]
topics: {{{0}.in: {{partitions: 1}}}}
sql:
  - |
    CREATE TYPE {0}_money AS DECIMAL(9, 2);
    CREATE FUNCTION {0}_twice(n INT) RETURNS INT RETURN n * 2;
    CREATE STREAM {0}_in (n INT) WITH (KAFKA_TOPIC='{0}.in', VALUE_FORMAT='JSON');
    CREATE STREAM {0}_out WITH (KAFKA_TOPIC='{0}.out') AS SELECT {0}_twice(n) AS n FROM {0}_in WHERE n < 10;
    INSERT INTO {0}_out SELECT n FROM {0}_in WHERE n > 100;
"""


def kafka_user(name: str, *topics: str) -> str:
    rules = [{"resource": {"type": "topic", "name": topic}, "operations": ["Read"]} for topic in topics]
    return json.dumps({"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaUser", "metadata": {"name": name},
                       "spec": {"authorization": {"type": "simple", "acls": rules}}})


def signs(printed: str) -> list[str]:
    return re.findall(r"(?m)^[-+~!] .*", printed)


class Teams(unittest.TestCase):
    def site(self, *services: str) -> TeamSite:
        return TeamSite(self.enterContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}, secure=True)), *services)

    def test_a_declared_user_loses_what_the_files_lack_within_their_scope(self) -> None:
        site = self.site()
        site.apply(kafka_user("ann", "orders", "salaries"))
        planned = site.apply(kafka_user("ann", "orders", "new"), "--dry-run")
        self.assertEqual(signs(planned), ["- ACL allow User:ann Read on topic salaries", "+ ACL allow User:ann Read on topic new"])
        self.assertIn("Add --yes", site.apply(kafka_user("ann", "orders", "new"), status=1))
        site.apply(kafka_user("ann", "orders"), "--yes")
        self.assertNotIn("salaries", site.export())

        def team(*topics: str) -> str:
            return "users: {a.app: {password: x}}\nacls: " + json.dumps([{"principal": "User:a.app", "allow": "Read", "topic": name} for name in topics])

        site.apply(team("a.1", "a.2"))
        site.apply("scope: [b.*]\nacls: [{principal: 'User:a.app', allow: Read, topic: b.1}]")
        self.assertIn("user a.app keeps a password", site.apply(kafka_user("a.app"), "--dry-run"))
        self.assertRegex(site.apply(team("a.1"), "--yes"), r"(?s)^No changes.*User:a.app keeps ACLs that only --prune acls removes: .* a.2; .* b.1")
        printed = site.apply(team("a.1"), "--scope", "a.*", "--yes")
        self.assertEqual(signs(printed), ["- ACL allow User:a.app Read on topic a.2"])
        self.assertRegex(printed, "keeps ACLs outside the scope: .* b.1")
        self.assertIn("add User:a.app to the scope", site.apply(team("b.1"), "--scope", "a.*", status=1))
        self.assertIn("--scope does not include", site.apply("scope: [b.*]\nacls: []", "--scope", "a.*", status=1))
        self.assertIn("--scope is empty", site.apply("acls: []", "--scope", "", "--prune", "acls", "--yes", status=1))
        self.assertEqual(site.apply(kafka_user("b.app"), "--scope", "b.*", "--prune", "acls", "--yes"), "No changes.\n")

        warned = site.apply("acls: [{principal: 'Group:Contractors', deny: Read, topic: a}, {principal: 'User:a', deny: Read, topic: 'pay.*'}]", "--dry-run")
        self.assertRegex(warned, r"(?s)ACL of Group:Contractors: it matches nobody.*no topic can have the name 'pay.\*'")

    def test_a_grant_to_another_team_is_named_after_its_line_is_removed(self) -> None:
        site = self.site()
        own, other = (f"{{principal: 'User:{team}.api', allow: Read, topic: pay.orders}}" for team in ("pay", "ship"))
        site.apply(f"scope: [pay.*]\nacls: [{own}, {other}]")
        for rest in (f"acls: [{own}]", "acls: []", "topics: {}"):
            self.assertIn("User:ship.api keeps ACLs that only --prune acls removes", site.apply("scope: [pay.*]\n" + rest, "--yes"))
        self.assertEqual(site.apply("scope: [ship.*]\nacls: []"), "No changes.\n")
        printed = site.apply(f"scope: [pay.*]\nacls: [{own}]", "--prune", "acls", "--yes")
        self.assertEqual(signs(printed), ["- ACL allow User:ship.api Read on topic pay.orders"])

    def test_a_team_lifts_no_other_denial_and_does_not_lock_itself_out(self) -> None:
        site = self.site()
        site.apply("""users: {a.ci: {password: secret}}
acls:
  - {principal: 'User:a.ci', allow: All, topic: a., pattern: prefixed}
  - {principal: 'User:a.ci', allow: [Alter, DescribeConfigs], cluster: true}
  - {principal: 'Group:a.team', allow: Read, topic: a., pattern: prefixed}
  - {principal: 'User:a.app', deny: Read, topic: b.1}""")
        scope = ("--scope", "a.*,User:a.app", *site.login("a.ci"), "--yes")
        self.assertRegex(site.apply(kafka_user("a.app", "b.1"), *scope), r"(?s)^\+ ACL allow .*topic b.1 is outside the scope, so .*keeps ACLs outside the scope: deny")
        printed = site.apply("{kind: KafkaUserList, items: []}", *scope, "--prune", "topics,users,acls,quotas")
        self.assertEqual(signs(printed), ["- ACL allow User:a.app Read on topic b.1"])
        self.assertEqual(printed.count("stays, because you need it to apply files"), 4)
        self.assertEqual(signs(site.apply("acls: []", *scope, "--prune", "acls")), ["- ACL allow Group:a.team Read on topic prefix a."])
        self.assertIn("need a --scope", site.apply(kafka_user("a.app"), "--prune", "topics", status=1))

    def test_what_is_in_use_or_unknown_stays(self) -> None:
        site = self.site("registry", "connect")
        source = Path(site.platform.folder, "in.txt")
        source.write_text("one\n")
        connectors = {"files": {"config": {"connector.class": SOURCE, "file": str(source), "topic": "lines"}},
                      "capture": {"state": "stopped", "config": {
                          "connector.class": "io.debezium.connector.mysql.MySqlConnector", "topic.prefix": "db", "database.hostname": "127.0.0.1",
                          "database.port": "9", "database.user": "u", "database.server.id": "7", "schema.history.internal.kafka.topic": "history"}}}
        site.apply("topics: {lines: {}, idle: {}, read: {}, history: {config: {retention.ms: -1}}}\n"
                   "schemas: {lines-value: {versions: [{schema: '\"int\"'}]}, idle-value: {versions: [{schema: '\"int\"'}]},"
                   " lines-shop.Line: {versions: [{schema: '\"int\"'}]}}")
        # The plan alone: these connectors do not exist yet.
        planned = site.apply(json.dumps({"topics": {}, "connectors": {"files": connectors["files"]}}), "--prune", "topics", "--dry-run")
        self.assertIn("topic lines stays, because connector files, which the files declare, uses it", planned)
        self.assertEqual(site.services["connect"].post("/connectors", {"name": "capture", "initial_state": "STOPPED",
                                                                       "config": connectors["capture"]["config"]}).status, 201)
        site.apply(json.dumps({"connectors": connectors}))
        site.platform.tool("produce", "read", input="one\n")
        site.platform.tool("consume", "read", "--group", "readers", "--count", "1")

        state = "topics: {_schemas: {replicas: 1}, history: {}}"
        self.assertRegex(site.apply(state, "--prune", "settings", "--yes"), r"(?s)^No changes.*_schemas keeps cleanup.policy.*history keeps retention.ms")
        for setting in ("_schemas: {config: {cleanup.policy: delete}}", "history: {config: {retention.ms: 1000}}"):
            self.assertIn("may delete records", site.apply(f"topics: {{{setting}}}", status=1))

        unnamed = site.platform.command("apply", "-", "-b", site.platform.bootstrap, "--command-config", site.platform.client_file,
                                        "--prune", "topics", "--yes", input="topics: {}")
        self.assertEqual((unnamed.returncode, unnamed.stdout), (1, "No changes.\n"), unnamed.stderr)
        self.assertRegex(unnamed.stderr, "topic idle stays, because it is unknown whether the topic is in use: .*--connect")
        site.platform.tool("produce", "written", input="one\n")
        printed = site.apply("topics: {}\nschemas: {}", "--prune", "topics,schemas", "--yes")
        self.assertRegex(printed, r"topic written stays, because producer \S+ writes it")
        self.assertEqual(signs(printed), ["- subject idle-value", "- topic idle and its records"])
        for kept in ("topic history stays, because connector capture", "topic lines stays, because connector files writes",
                     "topic read stays, because .*consumer group readers", "subject lines-value stays", "subject lines-shop.Line stays"):
            self.assertRegex(printed, kept)
        self.assertNotIn("topic delete", printed)

    def test_kubernetes_files_from_several_paths_and_a_failed_connector(self) -> None:
        site = self.site("registry", "connect")
        folder = Path(site.platform.folder, "files")
        folder.mkdir()
        topic = {"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaTopic", "metadata": {"name": "t.b"}}
        for name, text in {"a.yaml": "scope: [t.*]\ntopics: {t.a: {}}\nschemas: {t.s: {versions: [{type: JSON, file: s.json}]}}",
                           "b.json": json.dumps({"apiVersion": "v1", "kind": "List", "items": [topic]}, indent="\t"),
                           "s.json": '{"type": "object", "kind": "x"}', "package.json": '{"name": "tool"}'}.items():
            (folder / name).write_text(text)
        rendered = ("# Source: chart\n---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaConnector\nmetadata: {name: t.sink}\n"
                    f"spec: {{class: {SINK}, tasksMax: 1, config: {{topics: t.a, file: {folder}/out.txt, value.converter: {JSON}}}}}\n")
        site.apply("topics: {t.b: {}, t.old: {}, other: {}}")

        def run(*options: str, text: str = rendered):
            return site.platform.command("apply", folder, folder / "a.yaml", "-", *site.options, "--prune", "topics", "--yes", *options, input=text)

        self.assertIn("standard input declares nothing", run(text="").stderr)
        done = run()
        self.assertEqual(signs(done.stdout), ["- topic t.old and its records", "+ topic t.a", "+ schema 1 of subject t.s", "+ connector t.sink"], done.stderr)
        self.assertRegex(done.stderr, r"^Note: \S*package.json, line 1: this document is skipped")
        site.platform.tool("produce", "t.a", input="no JSON\n")
        self.assertIn("warning: it reads topic t.a from the start", site.apply(rendered.replace("t.sink", "t.renamed"), "--dry-run"))
        wait_for_states(site.services["connect"], "t.sink", "RUNNING", "FAILED")
        self.assertRegex(run().stdout, r"^! connector t.sink has failed\n    .+\n    .*connector restart --url .+ t.sink\nThe cluster matches the files, but")
        self.assertEqual(json.loads(run("--output", "json").stdout)["problems"][0]["kind"], "failed")

    def test_sql_is_planned_replaced_exported_and_pruned(self) -> None:
        site = self.site("registry", "sql-server")
        first = PIPELINE.format("a")
        self.assertEqual(len(signs(site.apply(first, "--dry-run"))), 6)
        self.assertRegex(site.apply(first.replace("n < 10", "m < 10"), status=1), r"line \d+ \(line 4 of its SQL\): .*\bM\b")
        self.assertIn("stream B_OUT is outside the scope", site.apply(first.replace("a_out", "b_out"), status=1))
        self.assertIn("the topic b.out of stream A_OUT is outside", site.apply(first.replace("a.out", "b.out"), status=1))
        self.assertIn("Only definitions", site.apply("sql: DROP STREAM a_in DELETE TOPIC;", status=1))
        self.assertIn("sql: []", site.export())
        site.apply("topics: {a.in: {partitions: 1}}")
        site.platform.tool("produce", "a.in", input='{"n": 1}\n{"n": 101}\n')
        site.apply(first)
        self.assertEqual(site.apply(first.replace("SELECT", "select  /* same */")), "No changes.\n")

        def results() -> set[int]:
            return {json.loads(line)["N"] for line in site.platform.committed("a.out").splitlines()}

        until(PATIENCE, "the results of earlier records", lambda: results() == {2, 101})
        self.assertIn("warning: This new query writes to topic a.out, which already has records", site.apply(first.replace("a_out", "a_renamed"), "--dry-run"))
        edited = first.replace("n * 2", "n * 3").replace("n > 100", "n > 50")
        self.assertIn("with --prune sql", site.apply(edited, status=1))
        changes = signs(site.apply(edited, "--prune", "sql"))
        self.assertRegex("\n".join(changes), r"^~ function A_TWICE\n~ stream A_OUT\n~ query INSERTQUERY_\d+ into A_OUT$")
        site.platform.tool("produce", "a.in", input='{"n": 2}\n{"n": 51}\n')
        until(PATIENCE, "the results of the new statements", lambda: results() >= {6, 51})

        site.apply("scope: b.*\ntopics: {b.typed: {}}\nschemas: {b.typed-value: {versions: [{schema: {type: record, name: R, fields: [{name: n, type: int}]}}]}}\n"
                   "sql: [\"CREATE STREAM b_typed WITH (KAFKA_TOPIC='b.typed', VALUE_FORMAT='AVRO'); ALTER STREAM b_typed ADD COLUMN m INT;\", "
                   "\"CREATE STREAM b_copy AS SELECT * FROM a_in;\"]")
        exported = site.export()
        self.assertEqual(site.apply(exported), "No changes.\n")
        printed = site.apply("scope: [a.*]\ntopics: {}\nsql: []", "--prune", "sql,topics", "--yes")
        self.assertRegex("\n".join(signs(printed)), r"^- query \S+ into A_OUT and its state\n- stream A_OUT, its query and its state\n"
                                                    r"- function A_TWICE\n- type A_MONEY\n- topic a.out and its records$")
        self.assertIn("stream A_IN is not dropped, because stream B_COPY needs it", printed)
        site.apply(exported)
        self.assertEqual(site.export("--scope", "a.*").count("statements:"), 5)

    def test_an_index_is_applied_exported_and_pruned(self) -> None:
        site = self.site("sql-server")
        views = ("scope: a.*\nsql: |\n  CREATE TABLE a_rows (id INT PRIMARY KEY, n INT, m INT) WITH (KAFKA_TOPIC='a.rows', VALUE_FORMAT='JSON', PARTITIONS=1);\n"
                 "  CREATE MATERIALIZED VIEW a_all WITH (KAFKA_TOPIC='a.all') AS SELECT * FROM a_rows;\n")
        indexed = views + "  CREATE INDEX by_n ON a_all (n);\n  CREATE INDEX ON a_all (m DESC);\n"
        self.assertEqual(signs(site.apply(indexed))[2:], ["+ index BY_N", "+ index A_ALL_M_IDX"])
        self.assertEqual(site.apply(indexed), "No changes.\n")
        self.assertEqual(signs(site.apply(indexed.replace("(n);", "(n, m);"))), ["~ index BY_N"])
        exported = site.export()
        self.assertIn("CREATE INDEX BY_N ON A_ALL (N, M);", exported)
        self.assertEqual(site.apply(exported), "No changes.\n")
        self.assertEqual(sorted(signs(site.apply(views, "--prune", "sql", "--yes"))), ["- index A_ALL_M_IDX", "- index BY_N"])
        self.assertNotIn("INDEX", site.export())

    def test_an_export_names_what_it_leaves_out_and_needs_only_a_prefix(self) -> None:
        site = self.site("registry", "connect", "sql-server")
        site.apply("topics: {a.t: {config: {retention.ms: 5}}, b.t: {}}\nusers: {ann: {password: secret}}\n"
                   "groups: {a.g: {config: {share.auto.offset.reset: earliest}}}\nschemas: {a.t-value: {versions: [{schema: '\"int\"'}]}}\n"
                   "acls: [{principal: 'User:ann', allow: All, topic: a., pattern: prefixed}]")
        sink = {"connector.class": SINK, "topics": "b.t", "file": f"{site.platform.folder}/unused.txt"}
        site.apply(json.dumps({"connectors": {"b.sink": {"state": "stopped", "config": sink}}}))  # Connect creates its topics now
        site.platform.tool("configs", "--alter", "--broker", "1", "--add-config", "num.io.threads=9")
        until(PATIENCE, "the broker's setting", lambda: "num.io.threads of broker 1" in site.platform.command("export", *site.options).stderr)
        done = site.platform.command("export", *site.options)
        self.assertIn("share.auto.offset.reset: earliest", done.stdout)
        self.assertRegex(done.stderr, "internal topics: .*_schemas.*connect-config")
        own = site.login("ann")
        for scope in ((), ("--scope", "a.*")):
            done = site.platform.command("export", *site.options, *own, *scope)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(done.stdout, r"(?s)a.t:.*retention.ms: 5.*a.t-value:")
            self.assertNotIn("b.t", done.stdout + done.stderr)
            for part in ("users", "ACLs", "quotas", "the settings of groups .*"):
                self.assertRegex(done.stderr, f"Note: {part} are left out")
            self.assertEqual(site.apply(done.stdout, *own), "No changes.\n")

    def test_a_namesake_on_another_connect_cluster_keeps_its_topic_and_a_mirror_stays(self) -> None:
        site = self.site("connect")
        first = site.services["connect"]
        second = site.platform.start("connect", site.settings_of("connect") | cluster_settings("second"))
        site.apply("topics: {theirs: {}}")
        sink = {"connector.class": SINK, "topics": "theirs", "file": f"{site.platform.folder}/unused.txt"}
        mirror = {"connector.class": "Mirror", "source.cluster.bootstrap.servers": site.platform.bootstrap, "topics": "none"}
        for worker, name, config in ((first, "sink", sink), (second, "sink", sink), (first, "standby", mirror)):
            created = worker.post("/connectors", {"name": name, "initial_state": "STOPPED", "config": config})
            self.assertEqual(created.status, 201, created)
        printed = site.apply("topics: {}\nconnectors: {}", "--connect", f"{first.url},{second.url}", "--prune", "topics,connectors", "--yes")
        self.assertEqual(signs(printed), ["- connector sink"])
        self.assertIn("the files declare no connector on Connect cluster second: sink", printed)
        self.assertIn("topic theirs stays, because connector sink", printed)


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class Owners(unittest.TestCase):
    def test_a_group_owns_the_work_and_held_work_is_shown(self) -> None:
        company = self.enterContext(Company(BINARY, directory_entries(["ann"], {"pay": ["ann"]}), {"group.initial.rebalance.delay.ms": "0"}))
        site = TeamSite(company, "connect", "sql-server", settings={"highwater.login.cache.ms": 200, "highwater.file.restricted.path": company.files})
        for name in ("pay.sink", "pay.new"):
            Path(company.files, name).mkdir(parents=True)
        rights = """acls:
  - {principal: 'Group:pay', allow: All, topic: pay., pattern: prefixed}
  - {principal: 'Group:pay', allow: All, group: connect-pay., pattern: prefixed}
  - {principal: 'Group:pay', allow: Write, topic: _confluent-ksql-default__command_topic}
"""
        work = f"""scope: [pay.*, 'Group:pay']
topics: {{pay.in: {{}}}}
connectors: {{pay.sink: {{config: {{connector.class: {SINK}, topics: pay.in, file: {company.files}/pay.sink/out.txt}}}}}}
sql: |
  CREATE STREAM pay_in (n INT) WITH (KAFKA_TOPIC='pay.in', VALUE_FORMAT='JSON');
  CREATE STREAM pay_out WITH (KAFKA_TOPIC='pay.out') AS SELECT * FROM pay_in;
"""
        owned = "owner: Group:pay\n" + work
        self.assertEqual(site.apply(owned + rights).count("owner: Group:pay"), 3)
        self.assertEqual(site.export().count("owner: Group:pay"), 3)
        handed = site.apply("owner: User:admin\n" + work)
        self.assertEqual(handed.count("owner: Group:pay -> User:admin"), 2)
        self.assertIn("stream PAY_IN keeps its owner Group:pay", handed)
        self.assertIn("- user admin (SCRAM-SHA-512)\n    you need it to apply files\n    connector pay.sink of User:admin will be paused (state 'held') if", site.apply("users: {}", "--prune", "users", "--dry-run"))
        self.assertEqual(site.apply(owned).count("owner: User:admin -> Group:pay"), 2)
        site.apply("owner: Group:pay\nsql: CREATE TYPE pay_code AS INT;")
        site.apply("sql: CREATE TYPE pay_code AS STRING;")
        self.assertRegex(site.export(), r"PAY_CODE`? AS STRING;\n +owner: Group:pay")
        self.assertIn("Group:paymnts", site.apply("owner: Group:paymnts\n" + work.replace("pay_out", "pay_more"), "--dry-run", status=1))
        revoking = site.apply(owned.replace("pay.sink", "pay.new") + "acls: []", "--prune", "acls", "--dry-run")
        self.assertRegex(revoking, r"on group prefix connect-pay.\n    connector pay.new of Group:pay will be paused \(state 'held'\) if .*\n    connector pay.sink of")
        self.assertRegex(site.apply(owned + "acls: []", "--prune", "acls", "--yes"), r"on topic prefix pay.\n    connector pay.sink .*\n    query CSAS_PAY_OUT")
        until(PATIENCE, "the holds", lambda: signs(site.apply(owned)) == ["! connector pay.sink is held", "! stream PAY_OUT is held"])


if __name__ == "__main__":
    unittest.main()
