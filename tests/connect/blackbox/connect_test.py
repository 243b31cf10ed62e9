"""One Connect worker: file connectors, converters, bad records, bad input, secrets and permissions."""

import http.server
import json
import os
import resource
import shutil
import unittest

from tests.harness.connect.connect_api import (
    JSON,
    SINK,
    SOURCE,
    STRING,
    append,
    cluster_settings,
    consume,
    create,
    lines_in,
    offsets,
    path_of,
    produce,
    status,
    wait_for_lines,
    wait_for_records,
    wait_for_states,
    wait_for_task,
)
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE, until

BROKER = {"group.initial.rebalance.delay.ms": "0"}
PLAIN_JSON = {"value.converter": JSON, "value.converter.schemas.enable": "false"}
AVRO = "io.confluent.connect.avro.AvroConverter"


class WorkerTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, BROKER))
        cls.files, cls.secrets = (os.path.join(cls.platform.folder, name) for name in ("files", "secrets"))
        os.mkdir(cls.files)
        os.mkdir(cls.secrets)
        cls.worker = cls.platform.start("connect", cluster_settings("one") | {
            "highwater.file.allowed.paths": cls.files, "config.providers": "file,env",
            "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
            "config.providers.file.param.allowed.paths": cls.secrets,
            "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider"})

    def setUp(self):
        self.topic = self._testMethodName
        self.input, self.output = (os.path.join(self.files, f"{self.topic}.{end}") for end in ("in", "out"))
        self.source = {"connector.class": SOURCE, "file": self.input, "topic": self.topic}
        self.sink = {"connector.class": SINK, "file": self.output, "topics": self.topic}

    def tearDown(self):
        for name in self.worker.get("/connectors").json():
            self.assertEqual(self.worker.delete(path_of(name)).status, 204)

    def start(self, role, config):
        name = f"{self.topic}-{role}"
        create(self.worker, name, config)
        return name

    def produce(self, *lines):
        produce(self.platform.bootstrap, self.topic, lines)

    def values(self, count):
        return [record["payload"] for record in wait_for_records(self.platform.bootstrap, self.topic, count)]

    def assert_refused(self, config, *words):
        response = self.worker.put("/connectors/refused/config", config)
        self.assertEqual(response.status, 400, response)
        for word in words:
            self.assertIn(word, response.json()["message"])
        return response

    def test_lines_pass_through_a_topic_however_they_end(self):
        append(self.input, "\ufeffone\r\ntwo\rthrée\n\nincomplete")
        source, sink = self.start("source", self.source), self.start("sink", self.sink)
        self.assertEqual(wait_for_lines(self.output, 4), ["one", "two", "thrée", ""])
        append(self.input, " no more\n")
        self.assertEqual(wait_for_lines(self.output, 5)[4], "incomplete no more")
        until(PATIENCE, "the source's offset", lambda: offsets(self.worker, source) == [{"position": os.path.getsize(self.input)}])
        until(PATIENCE, "the sink's offset", lambda: offsets(self.worker, sink) == [{"kafka_offset": 5}])
        wait_for_task(self.worker, sink, lambda task: task.get("lag") == 0)
        self.assertEqual(self.worker.get(path_of(sink, "topics")).json(), {sink: {"topics": [self.topic]}})
        self.assertEqual(self.worker.metrics()[f'highwater_connect_records_written_total{{connector="{sink}",task="0"}}'], 5)

    def test_a_missing_rotated_or_truncated_file_is_followed(self):
        source = self.start("source", self.source)
        self.assertIn("does not exist yet", wait_for_task(self.worker, source, lambda task: task.get("retrying"))["last_error"])
        append(self.input, "first\n")
        self.values(1)
        os.rename(self.input, self.input + ".1")
        append(self.input, "after rotation\n")
        self.values(2)
        with open(self.input, "w", encoding="utf-8") as file:
            file.write("short\n")
        self.assertEqual(self.values(3), ["first", "after rotation", "short"])
        self.assertNotIn("retrying", status(self.worker, source)["tasks"][0])

    def test_utf16_is_named_as_the_cause(self):
        append(self.input, "text\n".encode("utf-16"))
        self.assertIn("UTF-16", wait_for_states(self.worker, self.start("source", self.source), "RUNNING", "FAILED")["tasks"][0]["trace"])

    def test_a_line_that_is_too_large_fails_the_task_unless_tolerated(self):
        append(self.input, f"a\n{'x' * 2_000_000}\nb\n{'y' * 20_000_000}\nc\n")
        source = self.start("source", self.source)
        self.assertIn("errors.tolerance", wait_for_states(self.worker, source, "RUNNING", "FAILED")["tasks"][0]["trace"])
        self.start("source", self.source | {"errors.tolerance": "all"})
        self.assertNotEqual(status(self.worker, source)["tasks"][0]["state"], "FAILED")
        self.assertEqual(self.values(3), ["a", "b", "c"])

    def test_a_poison_record_stops_the_sink_at_its_offset(self):
        self.produce('{"n":0}', '{"n":1}', "not json", '{"n":3}')
        sink = self.start("sink", self.sink | PLAIN_JSON)
        trace = wait_for_states(self.worker, sink, "RUNNING", "FAILED")["tasks"][0]["trace"]
        self.assertIn(f"topic {self.topic}, partition 0, offset 2", trace)
        self.assertNotIn("not json", trace)
        self.assertEqual(offsets(self.worker, sink), [{"kafka_offset": 2}])
        self.worker.put(path_of(sink, "stop"))
        skip = {"offsets": [{"partition": {"kafka_topic": self.topic, "kafka_partition": 0}, "offset": {"kafka_offset": 3}}]}
        self.assertEqual(self.worker.request("PATCH", path_of(sink, "offsets"), skip).status, 200)
        self.worker.put(path_of(sink, "resume"))
        self.assertEqual(wait_for_lines(self.output, 3), ["{n=0}", "{n=1}", "{n=3}"])

    def test_tolerated_records_go_to_the_dead_letter_queue(self):
        produce(self.platform.bootstrap, self.topic, ["k:1", "key:{broken", "k:3"], "-K", ":", "-H", "own=header")
        sink = self.start("sink", self.sink | PLAIN_JSON | {"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "dead",
                                                            "errors.deadletterqueue.context.headers.enable": True})
        self.assertEqual(wait_for_lines(self.output, 2), ["1", "3"])
        [letter] = consume(self.platform.bootstrap, "dead")
        headers = dict(zip(letter["headers"][::2], letter["headers"][1::2], strict=True))
        self.assertEqual((letter["key"], letter["payload"], headers["own"]), ("key", "{broken", "header"))
        self.assertEqual([headers[f"__connect.errors.{key}"] for key in ("topic", "partition", "offset", "connector.name", "stage", "class.name")],
                         [self.topic, "0", "1", sink, "VALUE_CONVERTER", JSON])
        self.assertIn("offset 1", status(self.worker, sink)["tasks"][0]["last_error"])

    def test_json_with_schemas_is_written_and_read(self):
        append(self.input, 'a "line"\n')
        self.start("source", self.source | {"value.converter": JSON})
        self.assertEqual(self.values(1), ['{"schema":{"type":"string","optional":false},"payload":"a \\"line\\""}'])
        schema = {"type": "struct", "fields": [{"field": "id", "type": "int32"}, {"field": "note", "type": "string", "optional": True, "default": "-"}]}
        self.produce(json.dumps({"payload": {"id": 7}, "schema": schema}))
        self.start("sink", self.sink | {"value.converter": JSON})
        self.assertEqual(wait_for_lines(self.output, 2), ['a "line"', "Struct{id=7,note=-}"])

    def test_a_predicate_selects_what_a_transform_drops(self):
        produce(self.platform.bootstrap, self.topic, ["k:one", "k:", "k:two"], "-K", ":", "-Z")
        sink = self.start("sink", self.sink | {"transforms": "drop", "transforms.drop.type": "org.apache.kafka.connect.transforms.Filter",
                                               "transforms.drop.predicate": "gone", "predicates": "gone",
                                               "predicates.gone.type": "org.apache.kafka.connect.transforms.predicates.RecordIsTombstone"})
        until(PATIENCE, "the commit", lambda: offsets(self.worker, sink) == [{"kafka_offset": 3}])
        self.assertEqual(lines_in(self.output), ["one", "two"])

    def test_tasks_wait_for_the_registry_and_resume_by_themselves(self):
        port = free_port()
        formats = {"avro": AVRO, "protobuf": "io.confluent.connect.protobuf.ProtobufConverter", "json": "io.confluent.connect.json.JsonSchemaConverter"}
        append(self.input, "one\ntwo\n")
        self.source |= {"transforms": "t", "transforms.t.type": "org.apache.kafka.connect.transforms.HoistField$Value", "transforms.t.field": "line"}
        for name, converter in formats.items():
            config = {"value.converter": converter, "value.converter.schema.registry.url": f"http://127.0.0.1:{port}", "errors.tolerance": "all",
                      "errors.retry.delay.max.ms": 500}
            source = self.start(f"{name}-source", self.source | config | {"topic": f"{self.topic}-{name}"})
            self.start(f"{name}-sink", self.sink | config | {"topics": f"{self.topic}-{name}", "file": self.output + name})
            self.assertIn(str(port), wait_for_task(self.worker, source, lambda task: task.get("retrying"))["last_error"])
        registry = self.platform.start("registry", port=port)
        for name in formats:
            self.assertEqual(wait_for_lines(self.output + name, 2), ["Struct{line=one}", "Struct{line=two}"])
        self.assertEqual(len(registry.get("/subjects").json()), 3)
        wait_for_task(self.worker, source, lambda task: "retrying" not in task)

    def test_a_key_without_meaning_is_accepted_and_logged(self):
        self.start("sink", self.sink | {"key.converter": STRING, "key.converter.schema.registry.url": "x", "value.converter.converter.encoding": "x"})
        for key in ("key.converter.schema.registry.url", "value.converter.converter.encoding"):
            until(PATIENCE, key, lambda key=key: f"{key} has no effect" in self.worker.output)

    def test_a_transaction_boundary_without_exactly_once_support_is_logged(self):
        boundary = {"transaction.boundary": "interval", "transaction.boundary.interval.ms": 100}
        self.start("source", self.source | boundary)
        for key in boundary:
            until(PATIENCE, key, lambda key=key: f"{key} has no effect without the worker's exactly.once.source.support" in self.worker.output)

    def test_invalid_topic_names_are_refused(self):
        for config, key in ((self.source, "topic"), (self.source, "offsets.storage.topic"), (self.sink, "topics"),
                            (self.sink, "errors.deadletterqueue.topic.name")):
            for name in ("bad topic", "..", "thé", "x" * 250):
                self.assert_refused(config | {key: name}, f"{key}: A topic name must")
        self.assert_refused(self.sink | {"topics": "good, a/b"}, "topics: A topic name must")
        self.start("source", self.source | {"topic": "Az09._-".ljust(249, "x")})

    def test_a_sink_shows_its_lag_while_its_target_is_down_and_loses_nothing(self):
        port, bodies = free_port(), []

        class Target(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                bodies.append(self.rfile.read(int(self.headers["Content-Length"])).decode())
                self.send_response_only(204)
                self.end_headers()

        self.produce("a", "b", "c")
        sink = self.start("sink", {"connector.class": "HttpSink", "topics": self.topic, "http.api.url": f"http://127.0.0.1:{port}/",
                                   "errors.tolerance": "all", "errors.retry.delay.max.ms": 300})
        wait_for_task(self.worker, sink, lambda task: task.get("retrying") and task.get("lag") == 3 and task["state"] == "RUNNING")
        self.assertRegex(self.platform.command("connector", "list", "--url", self.worker.url).stdout, r"RETRYING +0/1 +3\n")
        with http.server.HTTPServer(("127.0.0.1", port), Target) as target:
            target.timeout = PATIENCE
            for _ in range(3):
                target.handle_request()
        self.assertEqual(bodies, ["a", "b", "c"])
        self.assertIn("last_error", wait_for_task(self.worker, sink, lambda task: "retrying" not in task and task["lag"] == 0))

    def test_a_retry_timeout_fails_the_task(self):
        append(self.input, "one\n")
        source = self.start("source", self.source | {"value.converter": AVRO, "errors.retry.timeout": 500,
                                                     "value.converter.schema.registry.url": f"http://127.0.0.1:{free_port()}"})
        self.assertIn("errors.retry.timeout", wait_for_states(self.worker, source, "RUNNING", "FAILED")["tasks"][0]["trace"])

    def test_a_paused_sink_shows_its_lag_and_a_restart_ends_a_failure(self):
        os.mkdir(self.output)
        self.produce("a")
        sink = self.start("sink", self.sink)
        wait_for_states(self.worker, sink, "RUNNING", "FAILED")
        os.rmdir(self.output)
        self.assertEqual(self.worker.post(path_of(sink, "restart?includeTasks=true&onlyFailed=true")).json()["tasks"][0]["state"], "RESTARTING")
        wait_for_lines(self.output, 1)
        self.worker.put(path_of(sink, "pause"))
        wait_for_states(self.worker, sink, "PAUSED", "PAUSED")
        self.produce("b", "c")
        wait_for_task(self.worker, sink, lambda task: task.get("lag") == 2)
        self.assertEqual(lines_in(self.output), ["a"])
        self.worker.put(path_of(sink, "resume"))
        self.assertEqual(wait_for_lines(self.output, 3), ["a", "b", "c"])

    def test_a_source_creates_its_topic_and_may_have_its_own_offset_topic(self):
        append(self.input, "one\n")
        self.start("source", self.source | {"topic.creation.default.partitions": 1, "topic.creation.default.replication.factor": -1,
                                            "topic.creation.groups": "wide", "topic.creation.wide.include": "test_.*",
                                            "topic.creation.wide.partitions": 3, "topic.creation.wide.retention.ms": 12345678,
                                            "offsets.storage.topic": "own-offsets"})
        self.assertEqual(wait_for_records(self.platform.bootstrap, "own-offsets", 1)[0]["payload"], '{"position":4}')
        described = self.platform.tool("topics", "--describe", "--topic", self.topic)
        self.assertIn("PartitionCount: 3", described)
        self.assertIn("retention.ms=12345678", described)

    def test_unknown_classes_and_bad_values_are_refused_by_name(self):
        self.assert_refused({"connector.class": "com.example.Nothing"}, "com.example.Nothing", SINK)
        self.assert_refused({"connector.class": SINK, "topics": "t", "fiel": "x"}, '"fiel". Did you mean "file"')
        self.assert_refused(self.sink | {"value.converter": "com.example.Xml"}, "com.example.Xml")
        self.assert_refused(self.sink | {"value.converter": AVRO, "value.converter.rule.executors": "x"}, "value.converter.rule.executors")
        self.assert_refused(self.sink | {"transforms": "t", "transforms.t.type": "com.example.T"}, "transforms.t.type", "com.example.T")
        self.assert_refused(self.sink | {"tasks.max": 1001}, "tasks.max")
        self.assert_refused(self.sink | {"errors.deadletterqueue.topic.name": self.topic}, "dead letter queue")
        self.assert_refused(self.source | {"exactly.once.support": "required"}, "exactly-once")
        self.assert_refused(self.sink | {"consumer.override.max.poll.records": "many"}, "consumer.override.max.poll.records")
        self.assert_refused(self.sink | {"topics": ["a"]}, "topics")
        self.assert_refused("{", "not JSON")
        self.assertEqual(self.worker.get("/connectors").json(), [])

    def test_the_command_names_what_is_wrong_with_a_file(self):
        text = json.dumps({"name": self.start("sink", self.sink), "config": self.sink})
        for saved, cause in ((text, "Use --replace"), ("\n", "is empty"), (f"[{text}]", "one object"), (f"// sink\n{text},", "JSON at line 2"),
                             (json.dumps(self.sink | {"name": "other", "transform": "x"}), r'Did you mean "transforms"\? Correct it or remove it.\n$')):
            done = self.platform.command("connector", "create", "-", "--url", self.worker.url, input=saved)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, cause)

    def test_a_command_succeeds_only_in_the_state_that_it_asks_for_and_prints_no_secret(self):
        def run(*words, config=None):
            done = self.platform.command("connector", *words, "--url", self.worker.url, input=json.dumps(config))
            found = status(self.worker, "done")
            return done.returncode, done.stdout + done.stderr, [job["state"] for job in (found["connector"], *found["tasks"])]

        os.mkdir(self.output)
        self.produce("a")
        login = 'org.apache.kafka.common.security.plain.PlainLoginModule required password="hunter2";'
        config = self.sink | {"name": "done", "consumer.override.sasl.jaas.config": login}
        code, printed, _ = run("create", "-", config=config)
        self.assertEqual(code, 1)
        self.assertIn("Created connector done, but it has failed", printed)
        os.rmdir(self.output)
        for command, states in (("restart", ["RUNNING"] * 2), ("pause", ["PAUSED"] * 2), ("stop", ["STOPPED"]), ("resume", ["RUNNING"] * 2)):
            self.assertEqual(run(command, "done")[::2], (0, states))
        shown = run("show", "done", "--json")[1]
        self.assertNotIn("hunter2", shown)
        self.assertIn("in place of a secret", run("create", "-", "--replace", config=json.loads(shown)["config"])[1])
        self.assertIn("hunter2", run("show", "done", "--json", "--show-secrets")[1])

    def test_client_overrides_need_the_operator(self):
        for key in ("bootstrap.servers", "ssl.truststore.location", "security.protocol"):
            self.assert_refused(self.sink | {f"consumer.override.{key}": "x"}, key, "override.policy")
        self.produce("a")
        self.start("sink", self.sink | {"consumer.override.group.id": "chosen"})
        until(PATIENCE, "the group", lambda: "chosen" in self.platform.tool("consumer-groups", "--list"))

    def test_files_outside_the_allowed_directories_are_refused(self):
        os.symlink(self.secrets, os.path.join(self.files, "link"))
        for path in (f"{self.secrets}/x", f"{self.files}/../secrets/x", f"{self.files}/link/x", f"{self.files}2/x"):
            self.assert_refused(self.source | {"file": path}, "highwater.file.allowed.paths")
            self.assert_refused(self.sink | {"file": path}, "highwater.file.allowed.paths")
        source = self.start("source", self.source)
        wait_for_task(self.worker, source, lambda task: task.get("retrying"))
        outside = write_properties(f"{self.secrets}/outside", {"a": "b"})
        os.symlink(outside, self.input)
        wait_for_states(self.worker, source, "RUNNING", "FAILED")
        self.assertEqual(consume(self.platform.bootstrap, self.topic), [])

    def test_references_are_resolved_and_never_shown(self):
        store = write_properties(f"{self.secrets}/store", {"topic": self.topic, "word": "hunter2", "path": f"{self.files}/hunter3"})
        reference = f"${{file:{store}:word}}"
        refused = self.assert_refused(self.sink | {"tasks.max": reference}, reference)
        validated = self.worker.put("/connector-plugins/FileStreamSink/config/validate", self.sink | {"name": "x", "tasks.max": reference})
        self.assertEqual(validated.json()["error_count"], 1)
        self.assert_refused(self.sink | {"topics": f"${{file:{shutil.copy(store, self.files)}:topic}}"}, "allowed.paths")
        self.assert_refused(self.sink | {"topics": "${env:PATH}"}, "allowlist.pattern")
        self.assert_refused(self.sink | {"consumer.override.config.providers": "env"}, "can declare config providers")
        self.assert_refused(self.sink | {"topics": f"${{directory:{self.secrets}:store}}"}, "config.providers")
        self.produce("a")
        sink = self.start("sink", self.sink | {"topics": f"${{file:{store}:topic}}"})
        wait_for_lines(self.output, 1)
        self.assertIn("${file:", self.worker.get(path_of(sink, "tasks")).json()[0]["config"]["topics"])
        source = self.start("source", self.source | {"file": f"${{file:{store}:path}}"})
        waiting = wait_for_task(self.worker, source, lambda task: task.get("retrying"))
        until(PATIENCE, "the log line", lambda: f"{store}:path}} does not exist" in self.worker.output)
        self.assertNotIn("hunter", refused.text + validated.text + waiting["last_error"] + self.worker.output)

    def test_a_reference_is_not_shown_inside_a_word_a_list_or_a_key(self):
        store = write_properties(f"{self.secrets}/parts", {"word": "hunter2", "list": "hunter3(,b"})
        word, elements = f"${{file:{store}:word}}", f"${{file:{store}:list}}"
        rules = {"topic.creation.default.partitions": 1, "topic.creation.default.replication.factor": 1}
        for change in ({"tasks.max": "x" + word}, {"tasks.max": word + word}, {"transforms": word}, {"predicates": word},
                       rules | {"topic.creation.default.include": elements}):
            response = self.worker.put("/connector-plugins/FileStreamSource/config/validate", self.source | {"name": "x"} | change)
            self.assertGreater(response.json()["error_count"], 0)
            self.assertNotIn("hunter", response.text)

    def test_a_name_that_no_url_can_have_is_refused(self):
        for name in ".", "..":
            config = self.source | {"name": name}
            self.assertIn("cannot be '.' or '..'", self.worker.post("/connectors", {"name": name, "config": config}).json()["message"])
            self.assertEqual(self.worker.put("/connector-plugins/FileStreamSource/config/validate", config).json()["error_count"], 1)

    def test_a_colon_does_not_lead_a_provider_to_another_file(self):
        key = "/../../secrets/x:key"
        outside = write_properties(f"{self.files}/outside", {key.replace(":", "\\:"): "found"})
        self.assert_refused(self.sink | {"topics": f"${{file:{outside}:{key}}}"}, "allowed.paths")

    def test_a_sink_cannot_share_a_group_by_accident(self):
        self.assert_refused(self.sink | {"consumer.override.group.id": "one"}, "conflicts with Connect worker group one")
        self.assertEqual(self.worker.put(path_of("padded ", "config"), self.sink).status, 400)

    def test_a_failed_write_leaves_no_partial_line(self):
        size = 1 << 30
        append(self.output, "")
        os.truncate(self.output, size)
        limits = resource.prlimit(self.worker.process.pid, resource.RLIMIT_FSIZE)
        self.addCleanup(resource.prlimit, self.worker.process.pid, resource.RLIMIT_FSIZE, limits)
        resource.prlimit(self.worker.process.pid, resource.RLIMIT_FSIZE, (size + 6, limits[1]))
        self.produce("one", "three")
        wait_for_states(self.worker, self.start("sink", self.sink), "RUNNING", "FAILED")
        self.assertEqual(os.path.getsize(self.output), size + len("one\n"))

    def test_a_refusal_says_what_would_work(self):
        self.assert_refused(self.sink | {"file": f"{self.secrets}/x"}, f"({self.files})")
        self.assert_refused(self.sink | {"transforms": "t", "transforms.t.type": "HoistField"}, "transforms.HoistField$Value?")

    def test_a_name_stays_data(self):
        name = 'a/b c%2F"é-0'
        response = self.worker.post("/connectors", {"name": name, "config": self.source})
        self.assertEqual(response.headers["Location"], self.worker.url + path_of(name))
        self.assertEqual(wait_for_states(self.worker, name, "RUNNING", "RUNNING")["name"], name)
        self.assertEqual(self.worker.post("/connectors", {"name": "a\nb", "config": self.source}).status, 400)


class StandaloneTest(unittest.TestCase):
    def test_offsets_survive_a_restart_and_no_topic_is_needed(self):
        with Platform(BINARY, BROKER) as platform:
            source, offset_file = (os.path.join(platform.folder, name) for name in ("input", "offsets"))
            settings = {"offset.storage.file.filename": offset_file, "value.converter": STRING, "highwater.file.allowed.paths": platform.folder}
            connector = os.path.join(platform.folder, "source.properties")
            append(connector, f"\ufeffname=lines\r\nconnector.class=FileStreamSource\r\nfile={source}\r\ntopic=lines\r\n")
            append(source, "one\n")
            worker = platform.start("connect", settings, connector, alias="connect-standalone")
            wait_for_records(platform.bootstrap, "lines", 1)
            second = platform.command("connect", worker.config, "--override", "listeners=http://127.0.0.1:0")
            self.assertIn("another worker uses it", second.stdout + second.stderr)
            self.assertEqual(worker.stop(), 0)
            append(source, "two\n")
            worker.start()
            self.assertEqual([record["payload"] for record in wait_for_records(platform.bootstrap, "lines", 2)], ["one", "two"])
            self.assertEqual(platform.tool("topics", "--list").split(), ["lines"])
            worker.stop()
            os.truncate(offset_file, 50)
            self.assertIn("damaged", "".join(map(str, vars(platform.command("connect", worker.config)).values())))
            append(connector, "batch.size=red\n")
            refused = platform.command("connect", worker.config, connector)
            self.assertEqual(refused.returncode, 78)
            self.assertIn("batch.size", refused.stderr)


class SecureTest(unittest.TestCase):
    def test_changes_and_secrets_need_alter_on_the_cluster(self):
        with Platform(BINARY, BROKER, secure=True) as platform:
            settings = cluster_settings("secure") | {"highwater.file.allowed.paths": platform.folder}
            workers = [platform.start("connect", settings) for _ in range(2)]
            self.assertNotIn("secure-", platform.tool("topics", "--list"))
            source, output = (os.path.join(platform.folder, name) for name in ("in", "out"))
            append(source, "one\n")
            login = platform.client["sasl.jaas.config"]
            create(workers[0], "source", {"connector.class": SOURCE, "file": source, "topic": "t", "producer.override.sasl.jaas.config": login})
            create(workers[1], "sink", {"connector.class": SINK, "file": output, "topics": "t"})
            wait_for_lines(output, 1)
            self.assertEqual(workers[0].as_user(None).get("/connectors").status, 401)
            reader = workers[0].as_user(platform.add_user("reader"))
            platform.allow("reader", "Describe", "--cluster")
            until(PATIENCE, "the permission", lambda: reader.get("/connectors").status == 200)
            for path in ("/connectors?expand=info", "/connectors/source/config", "/connectors/source/tasks"):
                self.assertIn(platform.auth[1], workers[0].get(path).text)
                self.assertNotIn(platform.auth[1], reader.get(path).text)
            origin = workers[1].url
            urls = {"http.api.url": "/hook/hunter2?sig=hunter2,x&code=hunter2", "oauth2.token.url": "?hunter2"}
            create(workers[0], "hook", {"connector.class": "HttpSink", "topics": "quiet", "batch.prefix": f"{origin}/hunter2, a://hunter2@b,c://d/",
                                        "auth.type": "OAUTH2", "oauth2.client.id": "id", "oauth2.client.secret": "unused"}
                   | {key: origin + target for key, target in urls.items()})
            shown = reader.get("/connectors/hook/config").json()
            self.assertEqual([shown[key] for key in (*urls, "batch.prefix")],
                             [f"{origin}/[hidden]", f"{origin}?[hidden]", f"{origin}/[hidden], a://[hidden]@b,c://d/"])
            self.assertNotIn("hunter2", reader.get("/connectors?expand=info&expand=status").text + reader.get("/connectors/hook/tasks").text)
            self.assertIn("hunter2", workers[0].get("/connectors/hook/config").text)
            for response in (reader.delete("/connectors/sink"), reader.put("/connectors/sink/pause"), reader.put("/admin/loggers/root", {"level": "DEBUG"})):
                self.assertEqual(response.status, 403)
            self.assertNotIn(platform.auth[1], workers[0].output + workers[1].output)


if __name__ == "__main__":
    unittest.main()
