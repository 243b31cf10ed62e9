"""Plants a secret in every setting that can hold one, and looks for it in all that the console returns and logs.

The settings come from the product's declarations. Every host is a port of this test on the loopback interface.
"""

import http.client
import http.server
import json
import re
import threading
import unittest
import urllib.parse

from tests.harness.connect.connect_api import STRING, cluster_settings, create, path_of, wait_for_states
from tests.harness.paths import BINARY, ROOT
from tests.harness.security import rights_matrix
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE, until

MARK = "planted"
CONNECT = "/api/proxy/connect"
JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="{}";'
HOLDS_URL = re.compile(r"(url|uri|endpoint)$")
# The worker's API lists neither the keys that end with a name of the user's choice, nor older spellings.
PREFIX_DECLARATION = re.compile(r'\{"([^"]+\.)", (?:KeyType::)?password\b')
OLDER_DECLARATION = re.compile(r'older_key\("([^"]+)", "([^"]+)"\)')


class Target(http.server.BaseHTTPRequestHandler):
    """Refuses every request, and repeats it in the error."""

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = f"no route {self.path}; {self.headers['X-Tenant']}; {self.headers['Authorization']}".encode()
        self.send_response(404)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST

    def log_message(self, *_):
        pass


class Secrets(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        target = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Target))
        threading.Thread(target=target.serve_forever, daemon=True).start()
        cls.addClassCleanup(target.shutdown)
        cls.host = f"127.0.0.1:{target.server_port}"
        cls.url = f"http://ann:{MARK}1@{cls.host}/{MARK}2?password={MARK}3"
        cls.platform = cls.enterClassContext(Platform(BINARY, {
            "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
            "ssl.keystore.password": MARK, "sasl.oauthbearer.token.endpoint.url": cls.url}))
        # A worker creates it only with its first connector, and a test writes to it.
        cls.platform.tool("topics", "--create", "--topic", "connect-config", "--partitions", "1", "--config", "cleanup.policy=compact")
        cls.worker = cls.platform.start("connect", cluster_settings("connect"))
        cls.sql = cls.platform.start("sql-server", {"ksql.connect.url": cls.worker.url, "ksql.connect.basic.auth.user.info": f"ann:{MARK}",
                                                     "ksql.streams.state.dir": f"{cls.platform.folder}/state"})
        cls.own_file = {"connect.url": cls.worker.url, "ksql.url": cls.sql.url, "schema.registry.url": f"http://{cls.host}",
                        "highwater.console.metrics.urls": f"http://{cls.host}/{MARK}", "highwater.console.metrics.interval.ms": 500,
                        "highwater.console.metrics.bearer.auth.token": MARK,
                        "connect.basic.auth.user.info": f"ann:{MARK}", "ksql.bearer.auth.token": MARK,
                        "schema.registry.basic.auth.user.info": f"ann:{MARK}"}
        # The broker has no SASL, so the console's login to this cluster keeps failing.
        further = {"bootstrap.servers": cls.platform.bootstrap, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
                   "sasl.jaas.config": JAAS.format(MARK), "authentication.method": "NONE"}
        cls.own_file |= {"highwater.console.clusters": "b"} | {f"highwater.console.cluster.b.{key}": value for key, value in further.items()}
        cls.console = cls.platform.start("console", cls.own_file)
        cls.console.post("/api/topics", {"name": "orders", "partitions": 1})
        until(PATIENCE, "a record", lambda: cls.console.post("/api/topics/orders/records", {"value": "one"}).status == 200)
        cls.broker = cls.console.get("/api/health").json()["brokers"][0]["id"]
        cls.broker_keys = cls.console.get(f"/api/brokers/{cls.broker}/config").json()

    def tearDown(self):
        self.assert_clean(self.console.output, "the console's log")

    def assert_clean(self, text, where):
        at = text.find(MARK)
        self.assertEqual(at, -1, f"{where}: {text[max(0, at - 100):at + 20]}")

    def call(self, method, path, body=None, console=None):
        response = (console or self.console).request(method, path, body)
        self.assert_clean(f"{response.headers}{response.text}", f"{method} {path}")
        return response

    def secret_for(self, key):
        if HOLDS_URL.search(key):
            return self.url
        return JAAS.format(f"{MARK}4") if key.endswith("jaas.config") else f"{MARK}5"

    def client_secrets(self, prefix):
        keys = [key["name"] for key in self.broker_keys if key["name"].startswith(("ssl.", "sasl.")) and (key["sensitive"] or HOLDS_URL.search(key["name"]))]
        self.assertIn("sasl.jaas.config", keys)
        return {prefix + key: self.secret_for(key) for key in keys}

    def declared_secrets(self, plugin, prefix=""):
        definitions = self.worker.get(f"/connector-plugins/{urllib.parse.quote(plugin)}/config").json()
        return {prefix + key["name"]: self.secret_for(key["name"]) for key in definitions
                if key["type"] == "PASSWORD" or HOLDS_URL.search(key["name"])}

    def planted_configs(self):
        """One for each connector class. `tasks.max` is invalid, so that none starts or contacts a server."""
        plugins = self.worker.get("/connector-plugins?connectorsOnly=false").json()
        sources = "".join(path.read_text() for folder in ("connect", "mirror") for path in (ROOT / "src" / folder).rglob("*.cc"))
        shared = {f"{prefix}account": f"{MARK}6" for prefix in PREFIX_DECLARATION.findall(sources)}
        self.assertIn("iceberg.catalog.adls.sas-token.account", shared)
        clients = ["producer.override.", "consumer.override.", "admin.override.", "source.cluster.", "target.cluster."]
        converters = []
        for index, plugin in enumerate(plugins):
            if plugin["type"] in ("transformation", "predicate"):
                prefix = f"{'transforms' if plugin['type'] == 'transformation' else 'predicates'}.step{index}."
                if secrets := self.declared_secrets(plugin["class"], prefix):
                    shared |= secrets | {f"{prefix}type": plugin["class"]}
            elif plugin["type"].endswith("converter") and self.declared_secrets(plugin["class"]):
                converters.append(plugin["class"])
        connectors = [plugin["class"] for plugin in plugins if plugin["type"] in ("source", "sink")]
        self.assertGreaterEqual(len(connectors), len(converters))
        self.assertGreater(len(converters), 2)
        for index, connector in enumerate(connectors):
            config = shared | self.declared_secrets(connector)
            if "Mirror" in connector:
                config |= self.client_secrets("source.cluster.")
            elif clients:
                config |= self.client_secrets(clients.pop(0))
            config |= {older: config[current] for older, current in OLDER_DECLARATION.findall(sources) if current in config}
            if index < len(converters):
                role = ("key.converter", "value.converter")[index % 2]
                config |= self.declared_secrets(converters[index], f"{role}.") | {role: converters[index]}
            yield config | {"name": f"c{index}", "connector.class": connector, "tasks.max": "none"}

    def read_connector_routes(self, name, console=None):
        for call in rights_matrix.CONNECT:
            if call.route.startswith("GET /connectors/{connector}"):
                self.call("GET", CONNECT + call.route.split()[1].format(connector=name, task=0), console=console)

    def read_all_routes(self, topic, console=None):
        for call in rights_matrix.CONNECT:
            if call.route.startswith("GET") and "{" not in call.route:
                self.call("GET", CONNECT + (call.path or call.route.split()[1]), console=console)
        for call in rights_matrix.CONSOLE:
            if call.route.startswith("GET"):
                path = (call.path or call.route.split()[1]).replace("b.data", topic).replace("{broker}", str(self.broker))
                if not path.split("?")[0].endswith("/export"):
                    self.call("GET", path, console=console)

    def run_sql(self, statement, **more):
        return self.call("POST", "/api/proxy/sql/ksql", {"ksql": statement} | more)

    def test_the_secrets_of_every_plugin_stay_in_connect(self):
        configs = list(self.planted_configs())
        # The worker refuses an invalid configuration, so it gets them as it would from its predecessor.
        records = "".join(json.dumps({"key": f"connector-{config['name']}", "value": json.dumps({"properties": config, "defaults": 1}, separators=(",", ":"))}) + "\n"
                          for config in configs)
        self.platform.tool("produce", "connect-config", "--input", "json", input=records)
        for config in configs:
            name, plugin = config["name"], urllib.parse.quote(config["connector.class"])
            wait_for_states(self.worker, name, "FAILED")
            self.addCleanup(self.worker.delete, path_of(name))
            self.assertEqual(self.worker.get(path_of(name, "config")).json(), config)
            shown = self.call("GET", CONNECT + path_of(name, "config")).json()
            self.assertEqual((shown.keys(), shown["tasks.max"]), (config.keys(), "none"))
            self.read_connector_routes(name)
            for body in config, shown:
                self.assertEqual(self.call("PUT", f"{CONNECT}/connector-plugins/{plugin}/config/validate", body).status, 200)
            self.assertEqual(self.call("PUT", CONNECT + path_of(name, "config"), shown).status, 400)
            self.assertEqual(self.call("POST", f"{CONNECT}/connectors", {"name": "new", "config": config | {"name": "new"}}).status, 400)
            properties = ", ".join(f"'{key}'='{value}'" for key, value in config.items() if key != "name")
            self.assertEqual(self.run_sql(f"CREATE SINK CONNECTOR other WITH ({properties});").status, 400)
            self.assertEqual(self.run_sql(f"DESCRIBE CONNECTOR `{name}`; SHOW CONNECTORS;").status, 200)
        self.read_all_routes("connect-config")
        self.read_all_routes("connect-status")
        self.assertEqual(self.call("GET", "/api/topics/connect-config/export?where=value%20IS%20NOT%20NULL").status, 403)
        with self.assertRaises((http.client.IncompleteRead, ConnectionError)) as aborted:
            self.console.get("/api/topics/connect-config/export")
        self.assert_clean(str(getattr(aborted.exception, "partial", "")), "the aborted export")
        self.assertEqual(self.call("POST", "/api/topics/connect-config/copy", {"target": "orders"}).status, 403)
        self.assertEqual(self.call("GET", "/api/topics/connect-status/export").status, 200)
        self.assertIn("passwords", self.call("POST", "/api/proxy/sql/query", {"ksql": "PRINT 'connect-config' FROM BEGINNING LIMIT 5;"}).text)

    def hook(self):
        return {"connector.class": "HttpSink", "topics": "orders", "http.api.url": f"http://{self.host}/hooks/{MARK}7", "max.retries": "0",
                "headers": f"X-Tenant:{MARK}8|Authorization:Bearer {MARK}9", "key.converter": STRING, "value.converter": STRING}

    def test_a_running_connector_shows_no_secret_also_in_a_read_only_console(self):
        properties = ", ".join(f"'{key}'='{value}'" for key, value in self.hook().items())
        self.assertEqual(self.run_sql(f"CREATE SINK CONNECTOR `hook` WITH ({properties});").status, 200)
        self.addCleanup(self.worker.delete, path_of("hook"))
        until(PATIENCE, "the task's error", lambda: "no route" in self.call("GET", CONNECT + path_of("hook", "status")).text)
        self.assertIn("no route", self.run_sql("DESCRIBE CONNECTOR `hook`;").text)
        frozen = self.platform.start("console", self.own_file | {"highwater.console.read.only": "true"})
        for console in self.console, frozen:
            self.read_connector_routes("hook", console)
            self.read_all_routes("orders", console)
        self.assert_clean(frozen.output, "the log of the read-only console")

    def test_saving_keeps_a_secret_unless_it_could_reach_another_host(self):
        config, path = self.hook() | {"name": "kept"}, CONNECT + path_of("kept", "config")
        create(self.worker, "kept", config)
        self.addCleanup(self.worker.delete, path_of("kept"))
        edited = self.call("GET", path).json() | {"max.retries": "1"}
        self.assertEqual(self.call("PUT", path, edited).status, 200)
        self.assertEqual(self.worker.get(path_of("kept", "config")).json(), config | {"max.retries": "1"})

        moved = {"http.api.url": f"http://{self.host}".replace("127.0.0.1", "localhost")}
        for method, body in ("PUT", edited | moved), ("PATCH", moved):
            refusal = self.call(method, path, body)
            self.assertEqual((refusal.status, "Enter headers again" in refusal.text), (400, True), refusal)
        validation = self.call("PUT", f"{CONNECT}/connector-plugins/HttpSink/config/validate", edited | moved).json()
        self.assertEqual([key["value"]["name"] for key in validation["configs"] if key["value"]["errors"]], ["headers"])
        self.assertEqual(validation["error_count"], 1)
        self.assertEqual(self.call("PUT", path, edited | moved | {"headers": f"X-Tenant:{MARK}0"}).status, 200)
        self.assertEqual(self.worker.get(path_of("kept", "config")).json()["headers"], f"X-Tenant:{MARK}0")

    def test_the_settings_of_brokers_topics_and_sql_show_no_secret(self):
        topic_keys = self.call("GET", "/api/topics/orders/config").json()
        for path, keys in (f"/api/brokers/{self.broker}/config", self.broker_keys), ("/api/topics/orders/config", topic_keys):
            for key in keys:
                if key["sensitive"] or HOLDS_URL.search(key["name"]):
                    self.call("PATCH", path, {"config": {key["name"]: self.secret_for(key["name"])}})
            self.assertEqual(self.call("GET", path).status, 200)
        self.assertIn("http://[hidden]@", self.call("GET", f"/api/brokers/{self.broker}/config").text)
        self.assertIn("whole value", self.call("PATCH", "/api/topics/orders/config", {"config": {"segment.ms": "[hidden]"}}).text)
        self.call("PUT", "/api/users", {"name": "ann", "mechanism": "SCRAM-SHA-256", "password": MARK})
        for key, value in self.client_secrets("ksql.streams.").items():
            for verb in "SET", "ALTER SYSTEM":
                self.run_sql(f"{verb} '{key}'='{value}';")
            self.run_sql("SHOW PROPERTIES;", streamsProperties={key: value})
        self.assertEqual(self.run_sql("SHOW PROPERTIES;").status, 200)
        self.assertGreaterEqual(self.call("GET", "/clusters/b/api/topics").status, 500)
        self.read_all_routes("orders")

    def test_a_refused_start_quotes_no_secret(self):
        keys = ("connect.url", "ksql.url", "schema.registry.url", "highwater.console.metrics.urls", "highwater.console.external.url",
                "highwater.console.oidc.issuer")
        settings = self.platform.settings("console") | self.own_file | dict.fromkeys(keys, self.url) | self.client_secrets("")
        settings |= {"highwater.console.oidc.client.secret": MARK}
        done = self.platform.command("console", write_properties(f"{self.platform.folder}/bad.properties", settings | {"listeners": "http://127.0.0.1:0"}))
        self.assertEqual(done.returncode, 78, done)
        self.assert_clean(done.stdout + done.stderr, "the refusal")


if __name__ == "__main__":
    unittest.main()
