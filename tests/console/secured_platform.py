"""Three nodes with SCRAM and ACLs, the services with their logins, and the package index. Every password is "secret"."""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.console import package_records
from tests.console.servers import IS_APACHE, Platform, new_cluster
from tests.harness import corpus
from tests.harness.connect.connect_api import cluster_settings
from tests.harness.schema_registry import ok
from tests.harness.services import NO_RETENTION_CHECK, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import SCRAM, client_settings, jaas

MECHANISM = "SCRAM-SHA-512"
ADMIN = ("admin", "secret")
LOGIN = client_settings(MECHANISM, username=ADMIN[0], password=ADMIN[1])
# Apache's brokers refuse the SCRAM messages of Debian's librdkafka.
KCAT_MECHANISM = "PLAIN" if IS_APACHE else MECHANISM
BROKER_SETTINGS = NO_RETENTION_CHECK | {
    "inter.broker.listener.name": "SASL_PLAINTEXT", "listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": ",".join(dict.fromkeys((*SCRAM, KCAT_MECHANISM))), "sasl.mechanism.inter.broker.protocol": MECHANISM,
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas("PLAIN", user_admin=ADMIN[1]) if IS_APACHE else None,
    **{f"listener.name.sasl_plaintext.{name.lower()}.sasl.jaas.config": LOGIN["sasl.jaas.config"] for name in SCRAM},
    # The nodes are anonymous on the controllers' listener.
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:admin;User:ANONYMOUS",
    "default.replication.factor": 3, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3,
    "share.coordinator.state.topic.num.partitions": 3, "group.initial.rebalance.delay.ms": 0}


class SecuredPlatform(Platform):
    """`service_settings` are by verb. A `package_count` of None loads the whole index."""

    def __init__(self, binary, broker_settings=None, service_settings=None, package_count=3000):
        super().__init__(binary, bootstrap="not known yet")
        self.cluster = new_cluster(self.folder, binary, (1, 2, 3), BROKER_SETTINGS | (broker_settings or {}), roles="broker,controller")
        self.bootstrap = ",".join(node.bootstrap for node in self.cluster.brokers())
        self.auth, self.client, self.client_file = ADMIN, LOGIN, write_properties(f"{self.folder}/admin.properties", LOGIN)
        self.kcat = ["kcat", "-b", self.bootstrap, "-X", "security.protocol=SASL_PLAINTEXT", "-X", f"sasl.mechanism={KCAT_MECHANISM}",
                     "-X", f"sasl.username={ADMIN[0]}", "-X", f"sasl.password={ADMIN[1]}"]
        self.files = Path(self.folder, "files")
        self.files.mkdir()
        self.service_settings = service_settings or {}
        try:
            with ThreadPoolExecutor() as pool:
                index = pool.submit(corpus.packages, package_count)
                self.cluster.format("--add-scram", f"{MECHANISM}=[name={ADMIN[0]},password={ADMIN[1]}]")
                self.cluster.start()
                until(PATIENCE, "three brokers", self.has_all_brokers)
                self.start_services(pool)
                self.packages = index.result()
            self.load_packages()
        except BaseException:
            self.close()
            raise

    def has_all_brokers(self):
        try:
            return self.tool("cluster", "list-endpoints").count("127.0.0.1") == len(self.cluster.nodes)
        except AssertionError:
            return False

    def start(self, verb, settings=None, *arguments, **options):
        return super().start(verb, (settings or {}) | self.service_settings.get(verb, {}), *arguments, **options)

    def start_services(self, pool):
        replicated = {f"{kind}.storage.replication.factor": 3 for kind in ("config", "offset", "status")}
        worker = pool.submit(self.start, "connect", cluster_settings("connect") | replicated | {"highwater.file.allowed.paths": self.files})
        self.registry = self.start("registry")
        self.sql = self.start("sql-server", {
            "ksql.schema.registry.url": self.registry.url, "ksql.schema.registry.basic.auth.credentials.source": "SASL_INHERIT",
            "ksql.streams.state.dir": f"{self.folder}/state"})
        self.worker = worker.result()
        self.console = self.start("console", {"schema.registry.url": self.registry.url, "connect.url": self.worker.url, "ksql.url": self.sql.url})

    def load_packages(self):
        self.tool("topic", "create", package_records.TOPIC, "--partitions", "3")
        registered = self.registry.post(f"/subjects/{package_records.SUBJECT}/versions", {"schema": json.dumps(package_records.SCHEMA)})
        self.schema_id = ok(registered)["id"]
        package_records.write(self.kcat, self.schema_id, self.packages)

    def close(self):
        for process in reversed(self.processes):
            process.kill()
        self.cluster.close()
        super().close()
