"""A service that is short of memory refuses new state, and goes on with the rest. Files state the cgroup's limit and use."""

import json
import subprocess
import unittest
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.faults.memory_limit import in_full_cgroup, state_memory_use
from tests.harness.faults.power_cut import is_available
from tests.harness.paths import BINARY
from tests.harness.services import Http, Platform, Service
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.crowded_services import BROKER_SETTINGS, KNOWN, PASSWORD, STOPPED, USERS, CrowdedServices
from tests.platform.support.route_crowd import RouteCrowd

LIMIT = 256 << 20


@unittest.skipUnless(is_available(), "needs root and loop devices")
class ServicePressure(unittest.TestCase):
    services: CrowdedServices
    cgroups: Path

    @classmethod
    def setUpClass(cls) -> None:
        platform = cls.enterClassContext(Platform(BINARY, BROKER_SETTINGS))
        cls.cgroups = Path(platform.folder, "cgroups")
        prefix = in_full_cgroup(cls.cgroups, LIMIT)
        cls.services = CrowdedServices(platform, lambda _, command: [*prefix, *command])

    def state_use(self, percent: int, pressure: int) -> None:
        state_memory_use(self.cgroups, LIMIT * percent // 100)
        for server in self.services.servers.values():
            until(PATIENCE, "the pressure", lambda server=server: server.metrics()["highwater_memory_pressure"] == pressure)

    @contextmanager
    def exhausted(self, name: str) -> Iterator[Service]:
        server = self.services.start(name)
        self.state_use(90, 5)
        try:
            yield server
        finally:
            self.state_use(1, 0)

    def assert_refused(self, server: Http, call: str, body: Any = None, status: int = 503) -> None:
        response = server.request(*call.split(), body)
        self.assertEqual((response.status, response.headers["Retry-After"]), (status, "1"), response)
        self.assertIn("short of memory", response.json()["message"])

    def assert_served(self, server: Http, call: str, body: Any = None) -> None:
        response = server.request(*call.split(), body)
        self.assertLess(response.status, 300, response)

    def test_the_registry_takes_only_the_schemas_that_it_has(self) -> None:
        self.assert_served(self.services.start("registry"), "POST /subjects/old/versions", {"schema": '"int"'})
        with self.exhausted("registry") as registry:
            self.assert_refused(registry, "POST /subjects/new/versions", {"schema": '"long"'})
            self.assert_refused(registry, "PUT /config/new", {"compatibility": "NONE"})
            self.assert_served(registry, "POST /subjects/old/versions", {"schema": '"int"'})
            self.assert_served(registry, "PUT /config", {"compatibility": "FULL"})
            self.assert_served(registry, "DELETE /subjects/old")
            self.assert_served(registry, "DELETE /subjects/old?permanent=true")
        self.assert_served(registry, "POST /subjects/new/versions", {"schema": '"long"'})

    def test_the_rest_proxy_refuses_consumers_and_closes_unused_clients(self) -> None:
        instance = f"/consumers/{KNOWN}/instances/{KNOWN}"
        rest = self.services.start("rest")
        self.assert_served(rest, f"POST {instance}/assignments", {"partitions": [{"topic": KNOWN, "partition": 0}]})
        self.assert_served(rest, f"POST {instance}/positions/beginning", {"partitions": [{"topic": KNOWN, "partition": 0}]})
        with self.exhausted("rest"):
            self.assert_refused(rest, "POST /consumers/new", {})
            self.assert_refused(rest, f"POST {instance}/subscription", {"topics": [f"topic{number}" for number in range(1000)]})
            self.assert_served(rest, f"GET /topics/{KNOWN}")
            until(PATIENCE, "the eviction", lambda: (now := rest.metrics())["highwater_rest_users"] == 0 and now["highwater_http_buffered_bytes"] < 1 << 20)
            self.assertEqual(until(PATIENCE, "a record", lambda: rest.get(f"{instance}/records?max_bytes=1").json())[0]["offset"], 0)
            self.assert_served(rest, f"DELETE {instance}")

    def test_connect_refuses_connectors_and_tasks(self) -> None:
        config = self.services.file_connector("Sink")
        with self.exhausted("connect") as worker:
            self.assert_refused(worker, "POST /connectors", {"name": "new", "config": config})
            self.assert_refused(worker, f"PUT /connectors/{KNOWN}/config", config | {"note": "x" * 10_000})
            self.assert_refused(worker, f"PUT /connectors/{STOPPED}/resume")
            self.assert_served(worker, f"PUT /connectors/{KNOWN}/config", config | {"consumer.override.fetch.max.bytes": "100000"})
            for call in ("GET /connectors?expand=info", f"PUT /connectors/{KNOWN}/pause", f"PUT /connectors/{KNOWN}/resume", f"DELETE /connectors/{KNOWN}"):
                self.assert_served(worker, call)

    def test_the_sql_server_refuses_objects(self) -> None:
        self.assert_served(self.services.start("sql-server"), "POST /ksql", {"ksql": "CREATE TYPE earlier AS INT;"})
        with self.exhausted("sql-server") as server:
            for text in ("CREATE TYPE later AS INT;", f"CREATE STREAM copied AS SELECT * FROM {KNOWN};"):
                self.assert_refused(server, "POST /ksql", {"ksql": text}, 429)
            for text in ("CREATE TYPE IF NOT EXISTS earlier AS INT;", "SHOW TYPES;", f"INSERT INTO {KNOWN} VALUES ('x');", "DROP TYPE earlier;"):
                self.assert_served(server, "POST /ksql", {"ksql": text})

    def test_postgres_clients_get_a_few_connections_and_statements(self) -> None:
        with self.exhausted("sql-server"), RouteCrowd(self.services, "sql-server", 1) as crowd:
            statuses = [crowd.in_session((b"P", f"s{number}\0SELECT '{crowd.new_text()}'\0\0\0"), (b"S", "")) for number in range(40)]
            self.assertEqual((statuses[0], statuses[-1]), (200, 503))
            self.assertEqual(crowd.in_session((b"P", "\0SHOW STREAMS\0\0\0"), (b"S", "")), 200)
            self.assertEqual(crowd.in_session((b"Q", "DEALLOCATE ALL\0")), 200)
            # On a slow machine, the first ones are idle for long enough to be replaced.
            self.assertIn(503, (crowd.connect().status for _ in range(1000)))

    def test_a_login_to_the_console_replaces_the_oldest_session(self) -> None:
        with self.exhausted("console") as console:
            browser = console.as_user(None)
            cookies = [{"Cookie": browser.post("/api/login", {"user": user, "password": PASSWORD}).headers["Set-Cookie"].partition(";")[0]}
                       for user in USERS[:33]]
            self.assertEqual([browser.get("/api/session", cookies[index]).status for index in (0, 1, -1)], [401, 200, 200])
            self.assert_refused(console, f"POST /api/topics/{KNOWN}/tail", {})

    def test_status_names_the_service(self) -> None:
        platform = self.services.platform
        worker = platform.start("connect", cluster_settings("without-login"))
        worker.kill()
        worker.command = self.services.limited("connect", worker.command)
        worker.start().wait_ready()
        self.addCleanup(worker.kill)
        with self.exhausted("registry"):
            until(PATIENCE, "the pressure", lambda: worker.metrics()["highwater_memory_pressure"] == 5)
            command = [BINARY, "status", "--json", "--bootstrap-server", platform.bootstrap, "--connect", worker.url]
            # It leaves out a service that is slow to respond.
            until(PATIENCE, "the problem", lambda: any(
                problem["code"] == "service_memory_short" and f"{worker.url} is short of memory" in problem["summary"]
                for problem in json.loads(subprocess.run(command, capture_output=True, timeout=PATIENCE).stdout)["problems"]))

    def test_a_large_scrape_is_streamed(self) -> None:
        worker = self.services.start("connect")
        name, tasks = "x" * 1000, 120
        config = self.services.file_connector("Sink") | {"tasks.max": str(tasks)}
        self.assert_served(worker, "POST /connectors", {"name": name, "config": config, "initial_state": "PAUSED"})
        self.addCleanup(worker.delete, f"/connectors/{name}")
        until(PATIENCE, "the tasks", lambda: worker.get("/metrics").text.count(f'commits_total{{connector="{name}"') == tasks)
        response = worker.get("/metrics")
        self.assertEqual(response.headers["Transfer-Encoding"], "chunked")
        types = [line for line in response.text.splitlines() if line.startswith("# TYPE")]
        self.assertEqual(types, sorted(set(types)))
        self.assertIn("# TYPE process_resident_memory_bytes gauge", types)


if __name__ == "__main__":
    unittest.main()
