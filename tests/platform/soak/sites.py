"""The two clusters with their services: the source with three nodes and tiered storage, and the mirror's target with one node.

Nodes know each other by certificates. Clients log in over TLS, with SCRAM or with OAuth tokens."""

import os
import subprocess

from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.security.certificates import connect_tls
from tests.harness.security.oauth_platform import INHERIT, prefixed
from tests.harness.servers import free_port
from tests.harness.services import CLIENT_PREFIXES, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import STANDARD_AUTHORIZER
from tests.harness.wire.sasl_client import SaslConnection, jaas
from tests.platform.soak import accounts, settings
from tests.platform.soak.members import METRICS_TOKEN, NodeMember, ServiceMember

PARTITIONS = 3


def run(*arguments, binary=BINARY, check=True):
    """A command of the product."""
    done = subprocess.run([binary, *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3 * PATIENCE)
    assert done.returncode == 0 or not check, f"`{' '.join(map(str, arguments))}` ended with {done.returncode}:\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done


class Site:
    """`services` has the number of instances of each verb. The names of all members begin with `prefix`."""

    def __init__(self, folder, prefix, binary, authority, provider, limits, *, nodes, services, store=None):
        self.folder, self.authority, self.provider, self.ca = folder, authority, provider, authority.certificate
        folder.mkdir()
        self.serials = {}
        self.replace_certificates()
        self.cluster = Cluster(str(folder), binary, None, dict.fromkeys(range(1, nodes + 1), "highwater"), roles=BOTH)
        self.nodes = [NodeMember(f"{prefix}node-{number}", f"{prefix}node", node, limits) for number, node in self.cluster.nodes.items()]
        self.bootstrap = ",".join(member.node.bootstrap for member in self.nodes)
        self.services = [ServiceMember(f"{prefix}{verb}-{number}", prefix + verb, verb, folder / f"{verb}-{number}", self.ca)
                         for verb, count in services.items() for number in range(1, count + 1)]
        self.members = [*self.nodes, *self.services]
        for member in self.nodes:
            self.cluster.configure(member.node, self.node_settings(member) | (self.store_settings(store) if store else {}))
        for member in self.services:
            member.settings = self.service_settings(member)
        for member in self.members:
            member.use(binary)

    def replace_certificates(self):
        for name in "node", "service":
            os.replace(self.authority.issue(f"/CN={name}"), self.folder / f"{name}.pem")
            self.serials[name] = self.authority.issued

    def shows_newest_certificate(self, member):
        with connect_tls(member.port, self.authority.context()) as connection:
            return int(connection.socket.getpeercert()["serialNumber"], 16) == self.serials["node" if member in self.nodes else "service"]

    def node_settings(self, member):
        node, replicas = member.node, len(self.nodes)
        listeners = f"CLIENTS://{node.bootstrap},NODES://127.0.0.1:{free_port()}"
        own = {
            "listeners": f"{listeners},CONTROLLER://{node.controller}", "advertised.listeners": listeners, "inter.broker.listener.name": "NODES",
            "listener.security.protocol.map": "CLIENTS:SASL_SSL,NODES:SSL,CONTROLLER:SSL",
            "listener.name.nodes.ssl.client.auth": "required", "listener.name.controller.ssl.client.auth": "required",
            "authorizer.class.name": STANDARD_AUTHORIZER, "super.users": "User:CN=node;User:admin",
            "sasl.enabled.mechanisms": f"{accounts.MECHANISM},OAUTHBEARER", "delegation.token.secret.key": "the-key-of-the-tokens",
            "listener.name.clients.scram-sha-512.sasl.jaas.config": jaas(accounts.MECHANISM),
            "listener.name.clients.oauthbearer.sasl.jaas.config": jaas("OAUTHBEARER"),
            "sasl.oauthbearer.jwks.endpoint.url": f"{self.provider.url}/jwks", "sasl.oauthbearer.expected.issuer": self.provider.url,
            "sasl.oauthbearer.expected.audience": "kafka", "highwater.http.listeners": member.http.url, "highwater.http.token": METRICS_TOKEN,
            "auto.create.topics.enable": "false", "default.replication.factor": replicas, "min.insync.replicas": min(replicas, 2),
            "transaction.state.log.min.isr": min(replicas, 2), "share.coordinator.state.topic.min.isr": min(replicas, 2)}
        for topic in "offsets.topic", "transaction.state.log", "share.coordinator.state.topic":
            own |= {f"{topic}.num.partitions": 3, f"{topic}.replication.factor": replicas}
        return settings.NODE | self.authority.pem_settings(str(self.folder / "node.pem")) | own

    @staticmethod
    def store_settings(store):
        return settings.TIERING | {
            "highwater.remote.storage.url": f"s3://bucket/tiered?region=us-east-1&endpoint={store.url}",
            "rsm.config.storage.aws.access.key.id": store.KEY, "rsm.config.storage.aws.secret.access.key": store.SECRET,
            "rlmm.config.remote.log.metadata.topic.num.partitions": 3}

    def service_settings(self, member):
        verb, trust = member.verb, {"ssl.truststore.location": self.ca}
        own = prefixed(CLIENT_PREFIXES.get(verb, ""), self.client(verb)) | prefixed("listeners.https.", trust | {"ssl.keystore.location": self.folder / "service.pem"})
        registry = trust | {"url": self.registry_urls()}
        if verb == "rest":
            own |= prefixed("schema.registry.", registry)
        elif verb == "connect":
            own |= {"exactly.once.source.support": "enabled", "offset.storage.partitions": 2, "status.storage.partitions": 2,
                    "highwater.file.allowed.paths": self.authority.folder}
        elif verb == "sql-server":
            own |= prefixed("ksql.schema.registry.", registry | INHERIT) | {"ksql.streams.state.dir": member.data, "ksql.streams.num.standby.replicas": 1}
        elif verb == "console":
            own |= prefixed("schema.registry.", registry) | prefixed("connect.", trust | {"url": self.http("connect").url})
            own |= prefixed("ksql.", trust | {"url": self.http("sql-server").url})
            own |= prefixed("highwater.console.metrics.", {"urls": ",".join(node.http.url for node in self.nodes), "bearer.auth.token": METRICS_TOKEN})
        return settings.SERVICES[verb] | own

    def client(self, user):
        login = accounts.token_login(user, self.provider) if user in accounts.TOKEN_USERS else accounts.password_login(user)
        return {"bootstrap.servers": self.bootstrap, "security.protocol": "SASL_SSL"} | self.authority.pem_settings() | login

    def client_file(self, user):
        path = self.folder / f"{user}.properties"
        return path if path.exists() else write_properties(path, self.client(user))

    def instances(self, verb):
        return [member for member in self.services if member.verb == verb]

    def registry_urls(self):
        return ",".join(member.http.url for member in self.instances("registry"))

    def http(self, verb, user="admin", turn=0):
        instances = self.instances(verb)
        return instances[turn % len(instances)].http.as_user(accounts.login(user))

    def tool(self, *arguments, user="admin", **options):
        place = 1 if arguments[0] in ("features", "metadata-quorum", "transactions") else len(arguments)  # these want options before the action
        return run(*arguments[:place], "--bootstrap-server", self.bootstrap, "--command-config", self.client_file(user), *arguments[place:], **options)

    def connect_tool(self, *arguments, user="admin", **options):
        return run(*arguments, "--url", self.http("connect").url, "--command-config", self.client_file(user), **options)

    def has_this_build(self):
        return all(member.binary == BINARY for member in self.services)

    def status(self):
        sql = ["--sql", self.http("sql-server").url] if self.instances("sql-server") else []
        return self.tool("status", "--connect", self.http("connect").url, *sql, check=False)

    def grant(self, rights):
        for right in rights:
            self.tool("acls", "--add", *accounts.acl_arguments(right))

    def create_topic(self, topic, *configs, partitions=PARTITIONS):
        """Returns when every broker knows it, and so all earlier changes too."""
        def is_shown(member):
            with SaslConnection(member.port) as connection:
                connection.socket = self.authority.context().wrap_socket(connection.socket, server_hostname="127.0.0.1")
                connection.scram("admin", mechanism=accounts.MECHANISM)
                return not connection.request("Metadata", 12, Topics=[{"Name": topic}], AllowAutoTopicCreation=False)["Topics"][0]["ErrorCode"]

        self.tool("topics", "--create", "--topic", topic, "--partitions", partitions, *(word for config in configs for word in ("--config", config)))
        until(PATIENCE, f"{topic} on every broker", lambda: all(map(is_shown, self.nodes)))

    def start(self, rights):
        users = [f"{accounts.MECHANISM}=[name={user},password={accounts.password(user)}]" for user in accounts.PASSWORD_USERS]
        self.cluster.format(*(word for user in users for word in ("--add-scram", user)))
        self.cluster.start()
        for member in self.nodes:
            member.process = member.node.process
        until(PATIENCE, "ready nodes", lambda: all(member.is_ready() for member in self.nodes))
        self.grant(rights)
        self.create_topic("first")  # so that the ACLs apply everywhere
        self.tool("topics", "--delete", "--topic", "first")
        for member in self.services:
            member.start()
        for member in self.services:
            member.process.wait_ready()
