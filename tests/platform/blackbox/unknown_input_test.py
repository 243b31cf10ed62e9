"""Every HTTP route of every server refuses an unknown parameter, and an unknown member at each level of its body.

The routes and their members come from the servers' logs, so a new route is tested without an entry here.
"""

import re
import unittest

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import NO_RETENTION_CHECK, Http, Platform, Service
from tests.platform.support.routes import routes_of

UNKNOWN = "misspelled"
# The only routes that may take every name, as patterns of "SERVER METHOD PATH".
ANY_PARAMETER = {
    r"console GET /\{path\.\.\.\}": "the page reads its own address",
    r"console GET /api/oidc/callback": "identity providers add parameters",
    r"console \* /api/proxy/.*": "the service behind it checks",
}
ANY_MEMBER = {
    r"rest POST /events/\{topic\}": "the body is records",
    r"console POST /api/topics/\{name\}/import": "the body is records",
    r"connect (PUT|PATCH) /connectors/\{connector\}/config": "the body is a configuration",
    r"connect PUT /connector-plugins/\{plugin\}/config/validate": "the body is a configuration",
    r"connect PUT /highwater/setup": "the body is a configuration",
    r"console \* /api/proxy/.*": "the service behind it checks",
}


def bodies_of(members):
    """For each object whose members are fixed: a body with the unknown one there, and the names that it accepts."""
    for name, inner in members.items():
        if inner is not None:
            yield from (({name: body}, accepted) for body, accepted in bodies_of(inner))
    if "*" not in members:
        yield {UNKNOWN: 1}, list(members)


class UnknownInput(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        platform = cls.enterClassContext(Platform(BINARY, bootstrap="unset"))
        monitoring = Http(f"http://127.0.0.1:{free_port()}")
        node = Node(platform.folder, BINARY, NO_RETENTION_CHECK | {"highwater.http.listeners": monitoring.url})
        node.format()
        node.command = [*node.command, "--log-level", "debug"]
        broker = node.start()
        platform.processes.append(broker)
        platform.bootstrap = node.bootstrap
        cls.servers = {}

        def start(verb, settings):
            cls.servers[verb] = platform.start(verb, settings, "--log-level", "debug")
            return cls.servers[verb].url

        registry = start("registry", {})
        start("rest", {"schema.registry.url": registry})
        connect = start("connect", cluster_settings("connect"))
        sql = start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state", "highwater.sql.postgres.listener": "127.0.0.1:0"})
        start("console", {"schema.registry.url": registry, "connect.url": connect, "ksql.url": sql})
        cls.servers["mirror-maker"] = Service(BINARY, "mirror-maker", platform.folder, {
            "clusters": "A, B", "A.bootstrap.servers": f"127.0.0.1:{free_port()}", "B.bootstrap.servers": node.bootstrap, "A->B.enabled": "true"},
            "--log-level", "debug")
        platform.processes.append(cls.servers["mirror-maker"])
        logs = cls.servers | {"broker": broker}
        cls.servers["broker"] = monitoring
        cls.routes = [route for name, process in logs.items() for route in routes_of(name, cls.servers[name], process)]

    def send(self, route, query="", body=None):
        return self.servers[route.server].request(route.method.replace("*", "POST"), re.sub(r"\{.*?\}", "1", route.pattern) + query, body)

    def assert_refused(self, server, response, kind, accepted=(), statuses=(400,)):
        self.assertIn(response.status, statuses, response)
        text = response.text
        if server != "broker":
            error = response.json()
            text = error["message"]
            self.assertEqual(error["error_code"], 40000 if server == "sql-server" else response.status)
        if server == "registry":
            self.assertEqual(response.headers["Content-Type"], "application/vnd.schemaregistry.v1+json")
        self.assertIn(f"Unknown {kind} '{UNKNOWN}'", text)
        self.assertIn(", ".join(accepted) or f"takes no {kind}s", text)

    def test_an_unknown_parameter_is_refused(self):
        for route in self.routes:
            with self.subTest(str(route)):
                accepted = [word.partition(":")[0] for word in route.parameters.split()]
                if "*" in accepted:
                    self.assertRegex(str(route), f"^({'|'.join(ANY_PARAMETER)})$")
                else:
                    self.assert_refused(route.server, self.send(route, f"?{UNKNOWN}=1"), "parameter", accepted)

    def test_an_unknown_member_is_refused_at_every_level(self):
        for route in self.routes:
            with self.subTest(str(route)):
                bodies = list(bodies_of(route.member_tree()))
                if not any(UNKNOWN in body for body, _ in bodies):
                    self.assertRegex(str(route), f"^({'|'.join(ANY_MEMBER)})$")
                for body, accepted in bodies:
                    is_v2 = route.server == "rest" and not route.pattern.startswith("/v3/")
                    self.assert_refused(route.server, self.send(route, body=body), "member", accepted, (400, 422) if is_v2 else (400,))

    def test_the_console_passes_on_the_refusal_of_a_service(self):
        for server, name, path in (("registry", "registry", "/subjects/a/versions"), ("connect", "connect", "/connectors"), ("sql-server", "sql", "/ksql")):
            for kind, query, body in (("parameter", f"?{UNKNOWN}=1", {}), ("member", "", {UNKNOWN: 1})):
                with self.subTest(server=server, kind=kind):
                    response = self.servers["console"].post(f"/api/proxy/{name}{path}{query}", body)
                    self.assertEqual(response.status, 400, response)
                    self.assertIn(f"Unknown {kind} '{UNKNOWN}'", response.json()["message"])

    def test_what_known_clients_send_is_accepted(self):
        schema = {"schema": '"int"', "schemaType": "AVRO", "references": [], "metadata": None, "ruleSet": None}
        statement = {"streamsProperties": {}, "requestProperties": {}, "sessionVariables": {}, "commandSequenceNumber": None}
        for client, server, call, body in (
                ("Confluent's .NET client", "registry", "POST /subjects/a/versions?normalize=False", schema),
                ("Confluent's Java client", "registry", "POST /subjects/a/versions?normalize=false&force=true", schema),
                ("Confluent's Java client", "registry", "GET /schemas?subjectPrefix=a&aliases=true&resourceType=topic&associationType=key&lifecycle=WEAK", None),
                ("Confluent's Go client", "registry", "POST /subjects/a?normalize=false&deleted=false", schema | {"subject": "a", "guid": ""}),
                ("Confluent's Python client", "registry", "GET /subjects?deleted=false&deleted_only=false&offset=0&limit=-1&subject=a", None),
                ("Confluent's Python client", "registry", "GET /schemas/ids/1?subject=a&reference_format=qualified", None),
                ("Confluent's JavaScript client", "registry", "GET /subjects/a/versions/1?deleted=false&format=resolved", None),
                ("franz-go", "registry", "GET /schemas/ids/1/versions?normalize=true&force=true", None),
                ("franz-go", "registry", "GET /subjects/a/versions/1?normalize=true&force=true&limit=5", None),
                ("Kafka UI", "connect", "GET /connectors?search=a&expand=status&expand=info", None),
                ("Strimzi", "connect", "PUT /admin/loggers/root?scope=cluster", {"level": "DEBUG"}),
                ("ksqlDB's CLI", "sql-server", "POST /ksql", statement | {"ksql": "SHOW STREAMS;"})):
            with self.subTest(client=client, call=call):
                response = self.servers[server].request(*call.split(), body)
                self.assertIn(response.status, (200, 204), response)


if __name__ == "__main__":
    unittest.main()
