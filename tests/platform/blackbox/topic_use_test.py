"""The map of use, as the commands show it: across teams, with services that are unnamed or down, and for docs/tools/topic-use.md."""

import json
import os
import pty
import unittest

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.connect.connect_api import cluster_settings, create, wait_for_states
from tests.harness.connect.connector_mocks import Mock
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.teams import BROKER, PREFIXED, copy, stream
from tests.platform.support.topic_use import run


def use_of(platform, topic, *words, config=None):
    """Nothing while the topic or a right has not reached the broker."""
    done = run(platform, "topic", "describe", topic, "-o", "json", *words, config=config)
    return json.loads(done.stdout)["use"] if done.returncode == 0 else {"verdict": None, "uses": []}


def users_of(*arguments, **options):
    return sorted(f"{use['kind']} {use['name'] or '?'} {use['role']}" for use in use_of(*arguments, **options)["uses"])


def create_topics(platform, *topics):
    for topic in topics:
        platform.tool("topic", "create", topic)
    until(PATIENCE, "the topics", lambda: use_of(platform, topics[-1])["verdict"])


class Teams(unittest.TestCase):
    def test_a_team_learns_whether_its_topics_are_used_but_not_by_whom(self):
        platform = self.enterContext(Platform(BINARY, BROKER, secure=True))
        ann, bob = platform.add_user("ann"), platform.add_user("bob")
        platform.allow("bob", "All", "--topic", "b.", "--group", "connect-b.", *PREFIXED)
        platform.allow("bob", "Read", "--topic", "a.sunk")
        platform.allow("ann", "Read", "--topic", "shared")
        platform.allow("ann", "All", "--topic", "a.", *PREFIXED)
        login = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="{ann[1]}";'
        as_ann = {"config": write_properties(f"{platform.folder}/ann", platform.client | {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": login})}
        create_topics(platform, "shared", "a.sunk", "a.read", "a.queried", "a.dead", "a.free")
        platform.tool("produce", "a.read", input="x\n")
        platform.tool("consume", "a.read", "-g", "connect-secret-job", "-e")
        self.assertEqual(use_of(platform, "a.free", **as_ann)["verdict"], "unused")
        shared = run(platform, "topic", "describe", "shared", **as_ann)
        self.assertEqual((shared.returncode, "DESCRIBE_CONFIGS" in shared.stderr, "uses it" in shared.stdout), (0, True, True), shared)
        self.assertEqual([use for use in users_of(platform, "a.read", **as_ann) if use != "producer ? writes"], ["consumer group ? reads"])
        platform.tool("produce", "a.written", input="x\n")
        self.assertEqual(users_of(platform, "a.written", **as_ann), ["producer ? writes"])
        kept = run(platform, "topic", "delete", "a.written", "--if-unused")
        self.assertEqual(kept.returncode, 1)
        self.assertRegex(kept.stderr, r"producer \S+ writes it \(in the last minute, as User:admin at ")
        platform.tool("configs", "--alter", "--group", "later", "--add-config", "errors.deadletterqueue.topic.name=a.dead")
        until(PATIENCE, "the group's setting", lambda: users_of(platform, "a.dead") == ["share group later writes"])
        self.assertEqual(users_of(platform, "a.dead", **as_ann), ["share group ? writes"])
        self.assertEqual(use_of(platform, "a.free")["owners"], ["User:ann"])

        files = f"{platform.folder}/files"
        worker = platform.start("connect", cluster_settings("workers") | {"highwater.file.restricted.path": files, "highwater.login.cache.ms": 200})
        sql = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state"})
        create(worker.as_user(bob), "b.secret", {"connector.class": "FileStreamSink", "topics": "a.sunk", "file": f"{files}/b.secret/out",
                                                 "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "b.dead",
                                                 "errors.deadletterqueue.topic.replication.factor": "1"})
        wait_for_states(worker, "b.secret", "RUNNING", "RUNNING")
        ok(sql.post("/ksql", {"ksql": stream("input", "a.queried") + copy("secret", "b.secret", "input")}))
        both = ("--connect", worker.url, "--sql", sql.url)

        self.assertEqual([gap["source"] for gap in use_of(platform, "a.free", **as_ann)["unknown"]], ["connect", "sql"])
        self.assertIn("not everything could be checked", run(platform, "status").stdout)
        self.assertEqual(use_of(platform, "a.free", *both[:2], **as_ann)["verdict"], "unknown")
        self.assertEqual(use_of(platform, "a.free", *both, **as_ann)["verdict"], "unused")
        self.assertEqual([use_of(platform, "a.read", *both, **who)["verdict"] for who in (as_ann, {})], ["in use"] * 2)
        self.assertEqual(users_of(platform, "a.sunk", *both, **as_ann), ["connector ? reads"])
        self.assertEqual(users_of(platform, "a.queried", *both, **as_ann), ["query ? reads", "stream INPUT needs"])
        for service in (worker, sql):
            self.assertNotIn("secret", json.dumps(service.as_user(ann).get("/highwater/uses").json()).lower())
        self.assertEqual(users_of(platform, "a.sunk", *both), ["connector b.secret reads"])
        self.assertEqual(users_of(platform, "workers-config", *both), ["service Connect needs"])

        bob_has = json.loads(platform.tool("acl", "explain", "--user", "bob", "-o", "json", *both))
        self.assertIn(("a.sunk", ["READ", "DESCRIBE"]), [(right["name"], right["operations"]) for right in bob_has["rights"]])
        self.assertIn(("connector", "b.secret"), [(owned["kind"], owned["name"]) for owned in bob_has["owns"]])

        platform.tool("acls", "--remove", "--force", "--allow-principal", "User:bob", "--operation", "Read", "--topic", "a.sunk")
        held = until(PATIENCE, "a held connector", lambda: "b.secret is held" in (done := run(platform, "status", *both)).stdout and done)
        self.assertEqual(held.returncode, 2)
        self.assertRegex(held.stdout, r"no longer has READ on topic a.sunk.*\n +Remedy: .*hand-over")

        worker.stop()
        refused = run(platform, "topic", "delete", "a.free", "--if-unused", *both, **as_ann)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("Connect did not answer", refused.stderr)
        self.assertIn("service_unreachable", run(platform, "status", "-o", "json", *both).stdout)

    def test_a_mirror_on_a_cluster_where_the_caller_has_no_rights_makes_the_use_unknown(self):
        source, target = (self.enterContext(Platform(BINARY, BROKER, secure=secure)) for secure in (False, True))
        target.add_user("ann")
        target.allow("ann", "Describe", "--topic", "open.", *PREFIXED)
        worker = target.start("connect", cluster_settings("connect"))
        create_topics(source, "closed.copied", "open.copied", "open.free")
        create(worker, "dr", {"connector.class": "io.highwater.connect.MirrorConnector", "source.cluster.bootstrap.servers": source.bootstrap,
                              "topics": ".*copied"})
        as_ann = {"config": write_properties(f"{source.folder}/ann", {"ssl.truststore.location": target.ca})}
        named = ("--connect", worker.url.replace("://", "://ann:secret@"))
        until(PATIENCE, "the mirror", lambda: users_of(source, "open.copied", *named, **as_ann) == ["mirror ? reads"])
        self.assertEqual(use_of(source, "open.free", *named, **as_ann)["verdict"], "unused")
        self.assertRegex(use_of(source, "closed.copied", *named, **as_ann)["reason"], "^a mirror on another cluster may read the topic")


class WithoutLogin(unittest.TestCase):
    def test_a_service_that_is_too_old_or_refuses_the_caller_is_not_checked(self):
        platform = self.enterContext(Platform(BINARY, BROKER))
        create_topics(platform, "kept")
        routes = {"/": {"version": "4.3.0", "commit": "highwater-1.0.0", "kafka_cluster_id": json.loads(run(platform, "status", "-o", "json").stdout)["cluster_id"]},
                  "/connectors": {}}
        for code, status in (404, 0), (401, 0), (403, 0), (500, 2):
            with self.subTest(code), Mock(lambda request, code=code: (200, json.dumps(routes[request.path])) if request.path in routes else (code, "{}"), []) as old:
                named = "--connect", old.url, "--sql", old.url
                done = run(platform, "status", *named)
                self.assertEqual((done.returncode, done.stdout.count("Not checked: ")), (status, 0 if status else 2), done)
                self.assertEqual(run(platform, "topic", "delete", "kept", "--if-unused", *named).returncode, 1)

    def test_stopped_work_schemas_and_mirrors_are_shown_and_deleting_tells_of_them(self):
        platform, far = (self.enterContext(Platform(BINARY, BROKER)) for _ in range(2))
        worker = platform.start("connect", cluster_settings("connect") | {"highwater.file.allowed.paths": platform.folder})
        registry = platform.start("registry", {"kafkastore.topic": "types", "kafkastore.topic.replication.factor": 1})
        named = ("--connect", worker.url, "--registry", registry.url)
        create_topics(platform, "out", "typed")
        create_topics(far, "original")
        far.tool("produce", "original", input="x\n")
        source = {"connector.class": "FileStreamSource", "topic": "out", "file": f"{platform.folder}/in"}
        self.assertEqual(worker.post("/connectors", {"name": "idle", "config": source, "initial_state": "STOPPED"}).status, 201)
        ok(registry.post("/subjects/typed-value/versions", {"schema": '"string"'}))
        self.assertEqual(users_of(platform, "out", *named), ["connector idle writes"])
        self.assertEqual(users_of(platform, "types", *named), ["service Schema Registry needs"])
        self.assertEqual(users_of(platform, "typed", *named), ["schema typed-value needs"])
        self.assertEqual(run(platform, "topic", "delete", "typed", "--if-unused", *named).returncode, 0)

        far_file = write_properties(f"{far.folder}/client", {"bootstrap.servers": far.bootstrap})
        created = platform.command("mirror", "create", "dr", "--source", far_file, "--topics", "original", "--url", worker.url)
        self.assertEqual(created.returncode, 0, created.stderr)
        until(PATIENCE, "the copy", lambda: users_of(platform, "original") == ["mirror dr writes"])
        until(PATIENCE, "the original",
              lambda: [use for use in users_of(far, "original", *named[:2]) if not use.startswith("producer ")] == ["mirror dr reads"])
        self.assertEqual(users_of(platform, "original", *named), ["mirror dr writes"])
        until(PATIENCE, "the record", lambda: platform.tool("consume", "original", "-e"))
        far.tool("topic", "delete", "original", "--yes")
        create_topics(far, "original")
        until(PATIENCE, "a stopped partition", lambda: "mirror dr has failed" in run(platform, "status", *named[:2]).stdout)

        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, b"n\n")
        asked = run(platform, "topic", "delete", "out", *named, stdin=theirs, stdout=theirs, stderr=theirs)
        self.assertEqual((asked.returncode, b"[y/N]" in os.read(ours, 4096)), (1, True))
        script = run(platform, "topic", "delete", "out", *named)
        self.assertEqual((script.returncode, script.stderr), (1, "'out' is in use: connector idle writes it. Nothing was changed. Add --yes to confirm.\n"))
        script = run(platform, "topic", "delete", "out", "--yes", *named)
        self.assertEqual((script.returncode, script.stdout), (0, "Deleted topic 'out'.\n"))
        self.assertEqual(script.stderr, "Warning: 'out' is in use: connector idle writes it.\n")

    def test_sql_does_not_delete_a_topic_that_has_readers(self):
        platform = self.enterContext(Platform(BINARY, BROKER))
        sql = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state"})
        ok(sql.post("/ksql", {"ksql": stream("s", "t")}))
        platform.tool("produce", "t", input="{}\n")
        platform.tool("consume", "t", "-g", "billing", "-e")
        dropped = sql.post("/ksql", {"ksql": "DROP STREAM s DELETE TOPIC;"})
        self.assertEqual(dropped.status, 400)
        self.assertIn("Topic 't' is in use: consumer group billing reads it (no members now).", dropped.json()["message"])
        self.assertIn("t", platform.tool("topics", "--list").split())


class Page(PageTest):
    def test_the_commands_of_the_manual(self):
        output = self.run_with_services(commands_of("tools/topic-use.md"))
        self.assertRegex(output, r"producer \S+ +writes .*\nconsumer group billing +reads +empty +-\nkept\n")
        self.assertIn("Deleted topic 'orders'.\n", output)


if __name__ == "__main__":
    unittest.main()
