"""The files of a secured cluster as Kafka operators write them: SASL_SSL on all listeners, JKS stores, a JAAS file, and ACLs."""

import os
import subprocess
from pathlib import Path

from tests.harness.security.certificates import RSA, Authority, write_properties
from tests.harness.waiting import PATIENCE

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
ACCOUNTS = f'{PLAIN} username="node" password="node-secret" user_node="node-secret" user_admin="admin-secret" user_guest="guest-secret";'
# The load runs as a SCRAM user who is not a super user, so each of its requests depends on the ACLs.
GRANTS = (
    ["configs", "--alter", "--entity-type", "users", "--entity-name", "load", "--add-config", "SCRAM-SHA-512=[password=load-secret]"],
    ["acls", "--add", "--allow-principal", "User:load", "--operation", "All", "--topic", "*", "--group", "*", "--transactional-id", "*"],
    ["acls", "--add", "--allow-principal", "User:guest", "--operation", "Read", "--topic", "conf", "--resource-pattern-type", "prefixed"],
)


class SecuredCluster:
    def __init__(self, folder: str) -> None:
        self.authority = Authority(folder, RSA)
        stores = self.authority.jks_settings(self.authority.issue("/O=Example/CN=node"))
        jaas = Path(folder, "jaas.conf")
        jaas.write_text(f"KafkaServer {{\n  {ACCOUNTS}\n  {SCRAM};\n}};\n", encoding="utf-8")
        # Apache's start script passes KAFKA_OPTS to Java; these tests start Java directly.
        self.environment = {**os.environ, **dict.fromkeys(("KAFKA_OPTS", "JDK_JAVA_OPTIONS"), f"-Djava.security.auth.login.config={jaas}")}
        self.settings = {
            **stores,
            "listener.security.protocol.map": "CONTROLLER:SASL_SSL,CLIENTS:SASL_SSL",
            "inter.broker.listener.name": "CLIENTS",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "sasl.mechanism.controller.protocol": "PLAIN",
            "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
            "listener.name.controller.plain.sasl.jaas.config": ACCOUNTS,
            "listener.name.controller.ssl.client.auth": "required",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:node;User:admin",
        }

        def client(user: str, mechanism: str, module: str) -> str:
            return write_properties(os.path.join(folder, f"{user}.properties"), {
                "security.protocol": "SASL_SSL", "sasl.mechanism": mechanism, "ssl.truststore.location": stores["ssl.truststore.location"],
                "sasl.jaas.config": f'{module} username="{user}" password="{user}-secret";'})

        self.admin_config, self.load_config = client("admin", "PLAIN", PLAIN), client("load", "SCRAM-SHA-512", SCRAM)

    def kcat(self, user: str) -> list[str]:
        return ["kcat", "-Xsecurity.protocol=SASL_SSL", f"-Xssl.ca.location={self.authority.certificate}", "-Xsasl.mechanism=PLAIN",
                f"-Xsasl.username={user}", f"-Xsasl.password={user}-secret"]

    def check_guest(self, broker: str) -> None:
        """The guest sees one topic through this broker, and cannot write to it."""
        kcat = [*self.kcat("guest"), "-b", broker, "-m", "60"]
        listed = subprocess.run([*kcat, "-L"], capture_output=True, text=True, timeout=PATIENCE)
        if " 1 topics:" not in listed.stdout or '"configured"' not in listed.stdout:
            raise RuntimeError(f"the guest sees other topics than its own: {listed.stdout}{listed.stderr}")
        written = subprocess.run([*kcat, "-P", "-t", "configured"], input="x\n", capture_output=True, text=True, timeout=PATIENCE)
        if "Topic authorization failed" not in written.stderr:
            raise RuntimeError(f"the guest's write was not denied: {written.stderr}")
