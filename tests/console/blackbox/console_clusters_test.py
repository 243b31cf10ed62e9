"""The console with several clusters, in read-only mode, and while a broker is down."""

import http.server
import json
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path
from typing import Any, ClassVar

from tests.harness.clusters import Cluster
from tests.harness.paths import BINARY
from tests.harness.security import rights_matrix
from tests.harness.servers import free_port
from tests.harness.services import Http, Platform, write_properties
from tests.harness.waiting import PATIENCE, until

READ_ONLY = "highwater.console.read.only"
# The routes that are not GET, and still change nothing in the cluster.
READS = ("/api/login", "/api/logout", "/plan", "/reset-preview", "/search", "/scan", "/tail")


def of_cluster(name: str, settings: dict[str, Any]) -> dict[str, Any]:
    return {f"highwater.console.cluster.{name}.{key}": value for key, value in settings.items()}


class Recorder(http.server.BaseHTTPRequestHandler):
    """Stands in for the other services."""

    requests: ClassVar[list[tuple[str, str, str | None, bytes]]] = []

    def answer(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.requests.append((self.command, self.path, self.headers["Authorization"], body))
        self.send_response(204)
        self.end_headers()

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = answer

    def log_message(self, *_: Any) -> None:
        pass


class TwoClusters(unittest.TestCase):
    """The first cluster has a password file. `prod` is another, with SASL, and `frozen` is the first again, read-only."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.first = cls.enterClassContext(Platform(BINARY))
        cls.prod = cls.enterClassContext(Platform(BINARY, secure=True))
        recorder = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Recorder))
        threading.Thread(target=recorder.serve_forever, daemon=True).start()
        cls.addClassCleanup(recorder.shutdown)
        services = dict.fromkeys(("schema.registry.url", "connect.url", "ksql.url"), f"http://127.0.0.1:{recorder.server_port}")
        users = Path(cls.first.folder, "users.properties")
        users.write_text("ana: first-secret\n", encoding="utf-8")
        cls.login = {"highwater.login.password.file": users}
        cls.settings = cls.login | {"highwater.console.name": "test", "highwater.console.clusters": "prod, frozen"}
        cls.settings |= of_cluster("prod", {"bootstrap.servers": cls.prod.bootstrap} | cls.prod.client | services)
        cls.settings |= of_cluster("frozen", {"bootstrap.servers": cls.first.bootstrap, READ_ONLY: "true"} | cls.login | services)
        cls.console = cls.first.start("console", cls.settings, auth=("ana", "first-secret"))
        cls.browser = Http(cls.console.url)

    def setUp(self) -> None:
        Recorder.requests.clear()

    def log_in(self, path: str, user: str, password: str) -> dict[str, str]:
        cookie = self.browser.post(f"{path}/api/login", {"user": user, "password": password}).headers["Set-Cookie"]
        self.assertIn(f"; Path={path}/api;", cookie)
        return {"Cookie": cookie.split(";")[0]}

    def test_each_cluster_has_its_own_path_topics_and_audit_lines(self) -> None:
        self.assertEqual(self.browser.get("/api/clusters").json(), [
            {"name": "test", "path": ""}, {"name": "prod", "path": "/clusters/prod"}, {"name": "frozen", "path": "/clusters/frozen"}])
        admin = self.console.as_user(self.prod.auth)
        self.assertEqual(admin.post("/clusters/prod/api/topics", {"name": "only-prod"}).status, 200)
        until(PATIENCE, "the topic", lambda: admin.get("/clusters/prod/api/topics/only-prod").status == 200)
        self.assertEqual(self.console.get("/api/topics/only-prod").status, 404)
        until(PATIENCE, "an audit line", lambda: 'service=console/prod user="User:admin"' in self.console.output)
        self.assertIn("<title>", self.browser.get("/clusters/prod/topics/api").text)
        self.assertEqual(self.browser.get("/clusters/other/api/session").status, 404)

    def test_a_login_for_one_cluster_reaches_no_other(self) -> None:
        sessions = {"": self.log_in("", "ana", "first-secret"), "/clusters/prod": self.log_in("/clusters/prod", *self.prod.auth),
                    "/clusters/frozen": self.log_in("/clusters/frozen", "ana", "first-secret")}
        for owner, cookie in sessions.items():
            for path in sessions:
                self.assertEqual(self.browser.get(f"{path}/api/topics", cookie).status, 200 if path == owner else 401, (owner, path))
        self.assertEqual(self.browser.get("/clusters/prod/api/proxy/sql/info", sessions[""]).status, 401)
        # A browser repeats the password that it was asked for at /metrics.
        self.assertEqual(self.console.get("/clusters/prod/api/proxy/sql/info", {"User-Agent": "Mozilla/5.0"}).status, 401)
        self.assertEqual(Recorder.requests, [])
        self.assertNotIn("Login of ana", self.console.output)
        self.browser.post("/api/logout", {}, sessions[""])
        self.assertEqual(self.browser.get("/clusters/prod/api/session", sessions["/clusters/prod"]).json()["user"], "User:admin")

    def test_a_read_only_cluster_refuses_every_route_that_changes(self) -> None:
        self.assertTrue(self.console.get("/clusters/frozen/api/session").json()["read_only"])
        routes = [call.route.split() for call in rights_matrix.CONSOLE if not call.route.startswith(("GET", "*"))]
        self.assertGreater(len(routes), 25)
        for method, pattern in routes:
            response = self.console.request(method, "/clusters/frozen" + pattern.replace("{name}", "missing"), {})
            self.assertEqual(response.status == 403 and "read-only" in response.text, not pattern.endswith(READS), (method, pattern, response))

    def test_a_read_only_cluster_forwards_only_what_reads(self) -> None:
        def send(method: str, path: str, body: Any = None) -> int:
            return self.console.request(method, f"/clusters/frozen/api/proxy/{path}", body).status

        show = {"ksql": "SHOW TOPICS;"}
        for method, path, body in (
                ("POST", "registry/subjects/a/versions", {}), ("DELETE", "registry/subjects/a", None), ("PUT", "registry/mode", {}),
                ("POST", "registry/ksql", show), ("PUT", "connect/connectors/a/pause", None), ("PATCH", "connect/connectors/a/offsets", {}),
                ("POST", "sql/inserts-stream", show), ("POST", "sql/close-query", {}), ("POST", "sql/ksql/terminate", {}),
                ("POST", "sql/ksql", {"ksql": "SHOW TOPICS; DROP STREAM s;"}), ("POST", "sql/query-stream", {"sql": "TERMINATE ALL;"})):
            self.assertEqual(send(method, path, body), 403, (method, path))
        self.assertEqual(send("POST", "sql/ksql", '{"ksql": "SHOW TOPICS;"} {"ksql": "DROP STREAM s;"}'), 400)
        self.assertEqual(Recorder.requests, [])
        self.assertEqual([send("GET", path) for path in ("registry/subjects", "connect/connectors")], [204, 204])
        self.assertEqual(send("POST", "sql/ksql", '{"ksql": "DROP STREAM s;", "ksql": "SHOW TOPICS;"}'), 204)
        self.assertEqual(Recorder.requests[-1][3].decode(), json.dumps(show, separators=(",", ":")))

    def test_settings_that_would_leave_a_cluster_open_stop_the_start(self) -> None:
        def start(settings: dict[str, Any]) -> subprocess.CompletedProcess[str]:
            base = self.first.settings("console") | {"listeners": "http://127.0.0.1:0", "highwater.console.clusters": "b"}
            base |= of_cluster("b", {"bootstrap.servers": self.first.bootstrap})
            return self.first.command("console", write_properties(f"{self.first.folder}/bad.properties", base | settings))

        for settings, message in (
                (self.login, "cluster.b.authentication.method: this cluster has no login"),
                (self.login | of_cluster("b", {"authentication.method": "NONE"}), "highwater.http.allowed.hosts"),
                (of_cluster("b", {"bootstrap.servers": None}), "cluster.b.bootstrap.servers: it is missing"),
                (of_cluster("b", {"read.only": "true"}), f"the key is {READ_ONLY}"), (of_cluster("c", {READ_ONLY: "true"}), "is not in"),
                (of_cluster("b", {"ssl.truststore.locaton": "x"}), "cluster.b.ssl.truststore.locaton"), ({READ_ONLY: "yes"}, READ_ONLY),
                ({"highwater.console.clusters": "b,b"}, "two clusters"), ({"highwater.console.clusters": "b,../a"}, "name must have")):
            done = start(settings)
            self.assertEqual((done.returncode, message in done.stderr), (78, True), (settings, done.stderr))

    def test_read_only_is_the_default_of_the_further_clusters(self) -> None:
        same = {"bootstrap.servers": self.first.bootstrap}
        console = self.first.start("console", {READ_ONLY: "true", "highwater.console.clusters": "a,b"} | of_cluster("a", same)
                                   | of_cluster("b", same | {READ_ONLY: "false"}))
        statuses = [console.post(f"{path}/api/topics", {"name": "new"}).status for path in ("", "/clusters/a", "/clusters/b")]
        self.assertEqual(statuses, [403, 403, 200])
        self.assertEqual(console.stop(), 0)

    def test_internal_topics_keep_their_records(self) -> None:
        self.assertEqual(self.console.post("/api/topics", {"name": "connect-configs"}).status, 200)
        self.assertTrue(until(PATIENCE, "the topic", lambda: self.console.get("/api/topics/connect-configs").json().get("internal")))
        self.assertNotIn("connect-configs", self.console.get("/api/partitions").text)
        for name, loss in ("connect-configs", "all connectors"), ("__consumer_offsets", "committed offsets"), ("_schemas", "all schemas"):
            path = f"/api/topics/{name}"
            for response in (self.console.delete(path), self.console.delete(f"{path}/records"),
                             self.console.request("PATCH", f"{path}/config", {"config": {"cleanup.policy": "delete"}})):
                self.assertEqual((response.status, loss in response.text), (409, True), response)
            self.assertEqual(self.console.post(f"{path}/partitions", {"total": 99}).status, 409)


class BrokerDown(unittest.TestCase):
    def test_what_a_stopped_broker_knew_is_unknown_and_its_partitions_come_first(self) -> None:
        settings = {"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "2"}
        cluster = Cluster(self.enterContext(tempfile.TemporaryDirectory()), BINARY, None, {1: "highwater", 2: "highwater"}, settings)
        urls = [f"http://127.0.0.1:{free_port()}" for _ in cluster.brokers()]
        for node, url in zip(cluster.brokers(), urls, strict=True):
            node.add_settings({"highwater.http.listeners": url})
        self.enterContext(cluster)
        cluster.create_topic("pair", [[2, 1], [1, 2]])
        cluster.create_topic("solo", [[2]])
        platform = self.enterContext(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap))
        console = platform.start("console", {"highwater.console.metrics.urls": ",".join(urls), "highwater.console.metrics.interval.ms": 500})
        until(PATIENCE, "a record", lambda: console.post("/api/topics/solo/records", {"value": "x"}).status == 200)
        offsets = {"offsets": [{"topic": "solo", "partition": 0, "offset": 0}]}
        until(PATIENCE, "a commit", lambda: console.put("/api/group/offsets?id=late", offsets).status == 200)

        def points(after: int = 0) -> list[dict[str, Any]]:
            return list(console.get(f"/api/traffic?after={after}").json()["points"])

        known = until(PATIENCE, "the lag", lambda: next((point for point in points() if point["lag"] == 1), None))
        self.assertGreater(console.get("/api/topics/solo").json()["bytes"], 0)
        cluster.end(2)
        until(PATIENCE, "rates without lag", lambda: any(point["lag"] is None and point["records_in"] == 0 for point in points(known["time"])))
        self.assertEqual({point["lag"] for point in points(known["time"])} - {1}, {None})
        self.assertEqual({size["bytes"] for size in console.get("/api/topic-sizes").json()}, {None})
        rows = console.get("/api/partitions?problems=true&limit=2").json()["partitions"]
        self.assertEqual([(row["topic"], row["partition"]) for row in rows], [("solo", 0), ("pair", 0)])
        plan = console.post("/api/balance/plan", {"sample_seconds": 0}).json()
        self.assertEqual([(broker["state"], broker["after"]["leaders"]) for broker in plan["brokers"]], [("up", 3), ("down", 0)])


if __name__ == "__main__":
    unittest.main()
