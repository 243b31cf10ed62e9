"""The Elasticsearch, HTTP, S3 and HDFS sinks against servers that inject errors. tests/connect/interop has the real servers."""

import json
import os
import re
import ssl
import unittest
from unittest import mock

from tests.harness.connect.connect_api import offsets, path_of, wait_for_states
from tests.harness.connect.connector_fixture import PLAIN, Lab, worker_settings
from tests.harness.connect.connector_mocks import (
    Bucket,
    FileSystem,
    Index,
    Mock,
    RetainedGoogleBucket,
    data_files,
    elasticsearch,
    hdfs,
    hdfs_error,
    http_sink,
    losing_response,
    numbered,
    s3,
    s3_error,
)
from tests.harness.paths import BINARY, ROOT
from tests.harness.security.certificates import Authority
from tests.harness.services import Platform


class Sinks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("sinks")))

    def tearDown(self):
        self.lab.delete_all()
        self.assertNotIn("hunter2", self.lab.worker.output)

    def mock(self, respond, *faults):
        return self.enterContext(Mock(respond, faults))

    def feed(self, name, config, records):
        self.lab.produce(name, records)
        self.lab.create_sink(name, config)

    def test_the_authority_in_ssl_cert_file_is_trusted(self) -> None:
        authority, bucket = Authority(f"{self.platform.folder}/authority"), Bucket()
        server, context = self.mock(bucket), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(authority.issue("/CN=localhost"))
        server.socket = context.wrap_socket(server.socket, server_side=True)
        with mock.patch.dict(os.environ, {"SSL_CERT_FILE": authority.certificate, "AWS_CA_BUNDLE": "", "REQUESTS_CA_BUNDLE": ""}):
            lab = Lab(self.platform.bootstrap, self.platform.start("connect", worker_settings("private")))
        self.addCleanup(lab.worker.stop)
        lab.produce("private", numbered(2))
        lab.create_sink("private", s3(f"https://127.0.0.1:{server.server_port}"))
        lab.wait("the file", lambda: list(data_files(bucket).values()) == [[0, 1]])

    def test_unsupported_keys_and_bad_values_are_refused_by_name(self):
        url = self.mock((200, "")).url
        for config, key, value in [(elasticsearch(url), "data.stream.type", "logs"), (elasticsearch(url), "connection.url", "localhost:9200"),
                                   (http_sink(url), "http.api.url", "http://${key}/"), (http_sink(url), "connection.user", "unused"),
                                   (s3(url), "s3.part.size", (5 << 20) - 1), (s3(url), "s3.credentials.provider.class", "a.B"),
                                   (s3(url), "format.class", "com.example.OrcFormat"), (s3(url), "topics.dir", "a/../b"),
                                   (hdfs(url), "hdfs.url", "file:///data"), (hdfs(url), "hive.integration", "true")]:
            self.assertEqual(self.lab.errors(config | {"topics": "t"}), {})
            self.assertEqual(list(self.lab.errors(config | {"topics": "t", key: value})), [key])

    def test_a_write_method_that_aivens_class_does_not_have_is_a_warning(self) -> None:
        confluent = elasticsearch(self.mock((200, "")).url) | {"name": "checked", "topics": "t", "write.method": "index"}
        aiven = confluent | {"connector.class": "io.aiven.kafka.connect.opensearch.OpensearchSinkConnector"}
        self.assertEqual((list(self.lab.errors(confluent)), self.lab.errors(aiven)), (["write.method"], {}))
        response = self.lab.worker.put(f"/connector-plugins/{aiven['connector.class']}/config/validate", {key: str(value) for key, value in aiven.items()})
        self.assertIn("use index.write.method", response.text)
        self.assertEqual(list(self.lab.errors(aiven | {"write.method": "UPSERT", "external.version.header": "v"})), ["external.version.header"])

    def test_the_documented_connectors_are_valid(self):
        pages = "".join(page.read_text(encoding="utf-8") for page in ROOT.glob("docs/connect/connectors*.md"))
        examples = re.findall(r"```json\n(.*?)```", pages, re.DOTALL)
        self.assertGreaterEqual(len(examples), 6)
        for example in examples:
            self.assertEqual(self.lab.errors(json.loads(example)["config"]), {})

    def test_bulk_items_are_retried_in_order_or_refused_alone(self):
        index = Index()
        server = self.mock(index, ("_bulk", (429, "", {"Retry-After": 1})), ("_bulk", losing_response(lambda _: True)))
        self.feed("items", elasticsearch(server.url), [("a", {"n": 1, "fail": 429}), ("b", {"n": 2, "fail": 400}), ("a", {"n": 3}),
                                                       ("k" * 513, {"n": 4}), ("c", {"n": 5})])
        self.assertEqual(sorted(self.lab.refused_keys("items", 2)), ["b", "k" * 513])
        self.lab.wait("the retry", lambda: len(server.seen("_bulk")) >= 4 and index.documents == {"a": 3, "c": 5})
        first, second, _, last = server.seen("_bulk")
        self.assertGreaterEqual(second.time - first.time, 0.9)
        self.assertEqual(re.findall(rb'"n":(\d)', last.body), [b"1", b"3"])

    def test_a_bulk_request_that_is_too_large_is_split(self):
        index = Index(max_bytes=400)
        down = self.mock(None)
        self.feed("large", elasticsearch(down.url, self.mock(index).url), [*numbered(20), ("big", {"n": "x" * 400})])
        self.assertEqual(self.lab.refused_keys("large", 1), ["big"])
        self.assertEqual(index.documents, {str(n): n for n in range(20)})

    def test_a_refused_document_stops_the_task_and_is_named(self):
        self.feed("strict", elasticsearch(self.mock(Index()).url) | {"errors.tolerance": "none"},
                  [("a", {"n": 1}), ("b", {"fail": 400})])
        self.assertRegex(self.lab.wait_for_failure("strict"), "topic strict, partition 0, offset 1.*by the test")

    def test_no_sink_follows_a_redirect_to_another_server(self):
        other = self.mock((200, ""))
        for name, config, status in [("moved-index", elasticsearch, 307), ("moved-api", http_sink, 307), ("moved-bucket", s3, 301)]:
            self.feed(name, config(self.mock((status, "", {"Location": other.url, "x-amz-bucket-region": "eu-west-1"})).url), numbered(1))
            self.assertIn("s3.region is eu-west-1" if config is s3 else other.url, self.lab.wait_for_failure(name))
        self.assertEqual(other.requests, [])

    def test_http_batches_survive_throttling_redirects_and_a_bad_record(self):
        accepted = []

        def respond(request):
            numbers = [record["n"] for record in json.loads(request.body)]
            accepted.extend([] if 2 in numbers else numbers)
            return 422 if 2 in numbers else 200, ""

        server = self.mock(respond, ("/api", (429, "")), ("/api", (503, "")), ("/api", (308, "", {"Location": "/new"})))
        self.feed("batches", http_sink(server.url + "/api") | {"batch.max.size": 4, "headers": "X-Key: hunter2"}, numbered(6))
        self.assertEqual(self.lab.refused_keys("batches", 1), ["2"])
        self.lab.wait("the other records", lambda: accepted == [0, 1, 3, 4, 5])
        self.assertEqual([(request.headers["X-Key"], len(json.loads(request.body))) for request in server.seen("POST /new")], [("hunter2", 4)])

    def test_an_endpoint_that_is_gone_fails_the_task_instead_of_skipping_records(self):
        self.feed("gone", http_sink(self.mock((410, "")).url), numbered(2))
        self.assertIn("410", self.lab.wait_for_failure("gone"))
        self.assertEqual(self.lab.consume("gone-refused"), [])

    def test_http_keys_stay_in_their_segment_and_an_expired_token_is_renewed(self):
        server = self.mock((200, ""), ("/token", (200, {"access_token": "old"})), ("/token", (200, {"access_token": "new"})), ("DELETE", (401, "")))
        self.feed("keys", http_sink(server.url + "/${topic}/${key}") | {"behavior.on.null.values": "delete", "auth.type": "OAUTH2",
                  "oauth2.token.url": server.url + "/token", "oauth2.client.id": "id", "oauth2.client.secret": "hunter2"},
                  [("../a?b", {"n": 1}), ("c", None)])
        self.lab.wait("the delete", lambda: len(server.seen("DELETE")) == 2)
        self.assertEqual([(request.target, request.headers["Authorization"]) for request in server.seen("/keys/")],
                         [("/keys/..%2Fa%3Fb", "Bearer old"), ("/keys/c", "Bearer old"), ("/keys/c", "Bearer new")])

    def test_s3_files_appear_once_despite_throttling_and_lost_responses(self):
        bucket = Bucket()
        server = self.mock(bucket, ("partNumber", s3_error(503, "SlowDown")), ("partNumber", s3_error(400, "RequestTimeout")),
                           ("uploads", s3_error(307, "TemporaryRedirect")), ("PUT .*_commits", s3_error(409, "ConditionalRequestConflict")),
                           ("PUT .*_commits.*2$", losing_response(bucket)), ("POST .*uploadId", s3_error(200, "InternalError")),
                           ("POST .*uploadId", losing_response(bucket)))
        self.feed("objects", s3(server.url), numbered(6))
        expected = {f"topics/objects/partition=0/objects+0+{n:010}.json": [n, n + 1] for n in (0, 2, 4)}
        self.lab.wait("the files", lambda: data_files(bucket) == expected)
        self.assertEqual((server.faults, bucket.uploads), ([], {}))

    def test_an_earlier_file_of_the_name_does_not_hide_that_an_upload_was_removed(self):
        bucket = Bucket()
        bucket.files["topics/removed/partition=0/removed+0+0000000000.json"] = b'{"n":0}\n'
        server = self.mock(bucket, ("POST .*uploadId", lambda request: bucket.uploads.clear() or bucket(request)))
        self.feed("removed", s3(server.url), numbered(2))
        self.assertIn("was removed before it was published", self.lab.wait_for_failure("removed"))
        commit = json.loads(bucket.files[max(name for name in bucket.files if "_commits" in name)])
        self.assertEqual(commit["files"][0]["id"], "1")  # as earlier releases read it
        self.lab.worker.post(path_of("removed", "tasks/0/restart"))
        self.lab.wait("the next task's look at the file", lambda: len(server.seen("^HEAD")) == 2)
        self.assertIn("was removed before it was published", self.lab.wait_for_failure("removed"))

    def test_a_task_is_replaced_after_a_retriable_error_and_resumes_at_the_commit(self):
        bucket = Bucket()
        server = self.mock(bucket, ("PUT .*_commits", s3_error(412, "PreconditionFailed")))
        self.feed("again", s3(server.url), numbered(2))
        self.lab.wait("the records that the first task held", lambda: list(data_files(bucket).values()) == [[0, 1]])
        self.assertIn("another task has committed", self.lab.worker.get(path_of("again", "status")).text)

        self.lab.wait("the end of the commit", lambda: offsets(self.lab.worker, "again") == [{"kafka_offset": 2}])
        directory, number = max(name for name in bucket.files if "_commits" in name).rsplit("/", 1)
        bucket.files[f"{directory}/{int(number) + 1:019}"] = b'{"format":1,"next_offset":3,"files":[]}'
        self.lab.produce("again", numbered(7)[2:])
        self.lab.wait("the records after the other task's commit", lambda: list(data_files(bucket).values()) == [[0, 1], [3, 4], [5, 6]])

    def test_offsets_that_a_commit_log_overrides_cannot_be_changed(self):
        for name, config, store in (("kept-s3", s3, Bucket()), ("kept-hdfs", hdfs, FileSystem())):
            self.feed(name, config(self.mock(store).url), numbered(2))
            self.lab.wait("the commit", lambda name=name: offsets(self.lab.worker, name) == [{"kafka_offset": 2}])
            self.lab.worker.put(path_of(name, "stop"))
            wait_for_states(self.lab.worker, name, "STOPPED")
            rewind = {"offsets": [{"partition": {"kafka_topic": name, "kafka_partition": 0}, "offset": {"kafka_offset": 0}}]}
            for method, body in (("PATCH", rewind), ("DELETE", None)):
                response = self.lab.worker.request(method, path_of(name, "offsets"), body)
                self.assertEqual(response.status, 400, response)
                self.assertRegex(response.json()["message"], f"_commits.*consumer group connect-{name}")
            self.assertEqual(offsets(self.lab.worker, name), [{"kafka_offset": 2}])

            store.files.clear()  # as the message advises
            self.platform.tool("consumer-groups", "--group", f"connect-{name}", "--reset-offsets", "--to-earliest", "--all-topics", "--execute")
            self.lab.worker.put(path_of(name, "resume"))
            self.lab.wait("the file again", lambda store=store: list(data_files(store).values()) == [[0, 1]])

    def test_s3_goes_on_without_the_permission_to_delete(self):
        bucket = Bucket()
        server = self.mock(lambda request: s3_error(403, "AccessDenied") if request.method == "DELETE" else bucket(request))
        self.feed("undeletable", s3(server.url), numbered(6))
        self.lab.wait("the files", lambda: sorted(data_files(bucket).values()) == [[0, 1], [2, 3], [4, 5]])
        self.assertIn("needs s3:DeleteObject", self.lab.worker.output)

    def test_s3_assumes_its_role_again_when_the_token_has_expired(self):
        bucket = Bucket()
        sts = self.mock(lambda _: (200, "<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
                                        f"<SessionToken>{len(sts.requests)}</SessionToken>"))
        server = self.mock(bucket, ("partNumber", s3_error(400, "ExpiredToken")))
        self.feed("assumed", s3(server.url) | {"s3.credentials.provider.class": "AwsAssumeRoleCredentialsProvider", "highwater.sts.url": sts.url,
                                               "s3.credentials.provider.sts.role.arn": "arn"}, numbered(2))
        self.lab.wait("the file", lambda: list(data_files(bucket).values()) == [[0, 1]])
        self.assertEqual([request.headers["x-amz-security-token"] for request in server.seen("partNumber")], ["1", "2"])

    def test_s3_repeats_the_errors_that_the_libraries_of_aws_repeat(self):
        bucket = Bucket()
        sts = self.mock((200, "<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"), ("POST", s3_error(400, "InvalidIdentityToken")))
        server = self.mock(bucket, ("partNumber", s3_error(400, "ThrottlingException")))
        self.feed("repeated", s3(server.url) | {"s3.credentials.provider.class": "AwsAssumeRoleCredentialsProvider", "highwater.sts.url": sts.url,
                                                "s3.credentials.provider.sts.role.arn": "arn"}, numbered(2))
        self.lab.wait("the file", lambda: list(data_files(bucket).values()) == [[0, 1]])

    def test_gcs_fills_a_bucket_with_a_retention_policy_despite_lost_responses_and_a_restart(self):
        def files():
            return sorted(rows for name, rows in data_files(bucket).items() if not name.startswith(".uploads"))

        bucket = RetainedGoogleBucket()
        server = self.mock(bucket, ("POST /upload.*o.uploadType", losing_response(bucket)), ("compose", losing_response(bucket)))
        config = PLAIN | {"connector.class": "io.confluent.connect.gcs.GcsSinkConnector", "store.url": server.url, "gcs.bucket.name": "bucket", "flush.size": 2,
                          "gcs.credentials.json": json.dumps({"access_token": "hunter2"}), "format.class": "io.confluent.connect.gcs.format.json.JsonFormat"}
        self.feed("retained", config, numbered(4))
        self.lab.wait("the files", lambda: files() == [[0, 1], [2, 3]])
        self.lab.remove("retained")
        self.feed("retained", config, numbered(6)[4:])
        self.lab.wait("the next file", lambda: files() == [[0, 1], [2, 3], [4, 5]])
        self.lab.wait("the warning", lambda: "stay in .uploads" in self.lab.worker.output)
        self.assertEqual(server.faults, [])

    def test_s3_without_credentials_sends_nothing_and_its_errors_hide_the_request(self):
        server = self.mock(s3_error(403, "SignatureDoesNotMatch"))
        self.feed("anonymous", {key: value for key, value in s3(server.url).items() if not key.startswith("aws.")}, numbered(1))
        self.assertIn("no credentials", self.lab.wait_for_failure("anonymous"))
        self.assertEqual(server.requests, [])
        self.feed("denied", s3(server.url), numbered(1))
        self.assertRegex(self.lab.wait_for_failure("denied"), "SignatureDoesNotMatch: injected$")

    def test_hdfs_files_appear_once_despite_a_standby_safe_mode_and_lost_responses(self):
        files = FileSystem()
        standby = self.mock(hdfs_error(403, "StandbyException"))
        active = self.mock(files, ("CREATE", hdfs_error(403, "SafeModeException")), ("datanode", losing_response(files)),
                           ("RENAME.*_commits.*0002(&|$)", losing_response(files)), ("renameoptions", losing_response(files)))
        self.feed("files", hdfs(standby.url, active.url), numbered(6))
        expected = {f"topics/files/partition=0/files+0+{n:010}+{n + 1:010}.json": [n, n + 1] for n in (0, 2, 4)}
        self.lab.wait("the files, and one commit", lambda: data_files(files) == expected and len(files.files) == 4)
        self.assertEqual(active.faults, [])

    def test_files_are_partitioned_by_time_and_rotate_by_record_time_and_by_the_clock(self):
        bucket = Bucket()
        times = ["2024-03-30T22:59:00Z", "2024-03-30T23:00:00Z", "yesterday", "2024-03-31T21:59:00Z"]
        self.feed("days", s3(self.mock(bucket).url) | {
            "partitioner.class": "io.confluent.connect.storage.partitioner.DailyPartitioner", "timezone": "Europe/Berlin", "flush.size": 100,
            "timestamp.extractor": "RecordField", "rotate.interval.ms": 3_600_000, "rotate.schedule.interval.ms": 500},
            [(str(n), {"n": n, "timestamp": text}) for n, text in enumerate(times)])
        expected = {f"topics/days/year=2024/month=03/day={day}/days+0+{n:010}.json": [n] for day, n in ((30, 0), (31, 1), (31, 3))}
        self.lab.wait("the files", lambda: data_files(bucket) == expected)
        self.assertEqual(self.lab.refused_keys("days", 1), ["2"])


if __name__ == "__main__":
    unittest.main()
