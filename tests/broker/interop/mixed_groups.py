"""ACLs for groups beside Apache Kafka, which ignores them: nobody gains a right through its broker or its controller."""

import argparse
import sys
from contextlib import ExitStack, closing

from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.security.identity_providers import base64url
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import DENY, PREFIXED, STANDARD_AUTHORIZER, Op
from tests.harness.wire.group_rights import POLICY_VIOLATION, TOPIC_DENIED, acl, count_acls, grant
from tests.harness.wire.sasl_client import SECURITY, SaslConnection, jaas

SETTINGS = {
    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT", "inter.broker.listener.name": "SECURE",
    "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
    "listener.name.secure.oauthbearer.sasl.jaas.config": jaas("OAUTHBEARER", unsecuredLoginStringClaim_sub="node"),
    "listener.name.secure.oauthbearer.sasl.server.callback.handler.class":
        f"{SECURITY}.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
    "authorizer.class.name": STANDARD_AUTHORIZER, "super.users": "User:node;User:ANONYMOUS;Group:admins",
    "highwater.oauthbearer.groups.claim.name": "groups"}
RULES = (acl("Group:team", Op.ALL, "team", pattern=PREFIXED), acl("User:*", Op.ALL, "open", pattern=PREFIXED),
         acl("User:*", Op.ALL, "staff", pattern=PREFIXED), acl("Group:contractors", Op.ALL, "staff", DENY, PREFIXED))


class Users:
    def __init__(self, cluster: Cluster, stack: ExitStack) -> None:
        self.cluster, self.stack, self.topics = cluster, stack, 0

    def connect(self, broker: int, user: str, *groups: str) -> SaslConnection:
        names = ",".join(f'"{name}"' for name in groups)
        parts = '{"alg":"none"}', f'{{"sub":"{user}","exp":4000000000,"groups":[{names}]}}'
        connection: SaslConnection = self.stack.enter_context(SaslConnection(self.cluster.nodes[broker].port))
        return connection.bearer("".join(base64url(part.encode()) + "." for part in parts))

    def expect(self, error: int, broker: int, prefix: str, *groups: str) -> None:
        """A user in these groups creates a topic, which the broker forwards to the controller."""
        self.topics += 1
        found = self.connect(broker, "ann", *groups).create_topic(f"{prefix}-{self.topics}", 1)
        if found != error:
            raise RuntimeError(f"creating {prefix}-{self.topics} through broker {broker} in the groups {groups}: error {found} instead of {error}")

    def wait_for_node_without_groups(self, number: int) -> None:
        admin = self.connect(1, "node")
        until(PATIENCE, f"node {number} being the one without groups",
              lambda: admin.request("DescribeCluster", 0, IncludePolicy=True)["Policy"]["NodeWithoutGroups"] == number)

    def check_mixed(self, foreign: int) -> None:
        self.wait_for_node_without_groups(foreign)
        self.expect(0, 1, "staff", "team")
        self.expect(TOPIC_DENIED, 1, "staff", "contractors")
        self.expect(TOPIC_DENIED, 1, "team", "team", "admins")
        result = self.connect(1, "node").request("CreateAcls", 3, Creations=[acl("Group:team", Op.READ, "x", DENY)])["Results"][0]
        if result["ErrorCode"] != POLICY_VIOLATION or f"Node {foreign} does not support groups" not in self.cluster.nodes[1].process.output:
            raise RuntimeError(f"no refusal or no warning for a DENY that node {foreign} ignores: {result}")


def run(binary: str, apache: Apache, folder: str) -> str:
    with ExitStack() as stack:
        cluster = stack.enter_context(closing(Cluster(folder, binary, apache, {1: "highwater", 2: "apache"}, SETTINGS)))
        users = Users(cluster, stack)
        cluster.start([CONTROLLER, 1])
        grant(users.connect(1, "node"), *RULES)
        users.expect(0, 1, "team", "team")

        cluster.start([2])
        until(PATIENCE, "the ACLs on Apache's broker", lambda: count_acls(users.connect(2, "node")) == len(RULES))
        users.check_mixed(2)
        users.expect(0, 2, "open", "contractors")
        users.expect(TOPIC_DENIED, 2, "staff", "contractors")  # Apache's envelope has no groups, so they are unknown
        cluster.end(2)
        users.connect(1, "node").request("UnregisterBroker", 0, BrokerId=2)
        users.wait_for_node_without_groups(-1)
        users.expect(0, 1, "team", "team")

        cluster.end(CONTROLLER)
        cluster.nodes[CONTROLLER].start("apache")
        users.check_mixed(CONTROLLER)
        cluster.end(1)
        cluster.configure(cluster.nodes[1], SETTINGS | {"highwater.groups.in.mixed.cluster": "true"})
        cluster.start([1])
        users.wait_for_node_without_groups(-1)
        users.expect(TOPIC_DENIED, 1, "staff", "contractors")
        if users.connect(1, "ann", "team").metadata(["team-1"], create=False)[1]["team-1"][0] == TOPIC_DENIED:
            raise RuntimeError("highwater.groups.in.mixed.cluster=true does not let a group grant")
    return f"{users.topics} forwarded requests of users with groups, beside Apache's broker and under Apache's controller"


if __name__ == "__main__":
    sys.exit(run_alone("groups", argparse.ArgumentParser(), lambda arguments, apache, folder: run(arguments.binary, apache, folder)))
