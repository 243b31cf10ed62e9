"""ACLs from outside: the matrix of all APIs, the ACL APIs, revocation, the audit log, and the start of a node."""

import os
import signal
import subprocess
import unittest

from tests.broker.support.access_matrix import CLUSTER_SETTINGS, Matrix
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.paths import BINARY
from tests.harness.servers import free_port, wait_for_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import (
    ANY_ACL,
    CREATE_ACLS,
    DELETE_ACLS,
    DENY,
    DESCRIBE_ACLS,
    PREFIXED,
    SETTINGS,
    STANDARD_AUTHORIZER,
    Kind,
    Op,
    Right,
    acl_count,
    create_acls,
    errors,
    fetch_request,
    fetched,
    fields,
    lock_down,
    on_cluster,
    produce_request,
    succeed,
    topics_request,
)
from tests.harness.wire.group_client import Speaker, apis
from tests.harness.wire.kafka_wire import record_batch

CLIENT = "127.0.0.2"
READ = Right(Op.READ, Kind.TOPIC, "orders")


class Authorization(NodeTest):
    def speaker(self, port, source=None):
        speaker = Speaker(port, source=source)
        self.addCleanup(speaker.close)
        return speaker

    def start(self, settings):
        config = self.config(highwater_cores="1", **settings)
        if not os.path.exists(self.data):
            self.format(config)
        self.node = self.server(config)
        self.admin, self.client = self.speaker(self.node.port), self.speaker(self.node.port, CLIENT)

    def secure(self):
        self.start(CLUSTER_SETTINGS)
        lock_down(self.admin)
        self.topic_id = succeed(self.admin, 19, 7, topics_request("orders"))["Topics"][0]["TopicId"]
        succeed(self.admin, 0, 9, produce_request("orders", record_batch([b"first"])))

    def test_every_api_needs_its_rights_and_no_others(self):
        with Cluster(self.folder, BINARY, None, {1: "highwater"}, CLUSTER_SETTINGS | {"highwater.cores": "1"}) as cluster:
            matrix = Matrix(cluster)
            matrix.run()
        print(f"{len(matrix.cases)} cases, {matrix.requests} requests")
        self.assertFalse(matrix.problems, "\n".join(matrix.problems))
        self.assertEqual(matrix.missing_apis(), set())

    def test_without_an_authorizer_the_acl_apis_say_security_disabled(self):
        requests = {DESCRIBE_ACLS: ANY_ACL, CREATE_ACLS: {"Creations": [READ.acl("*")]}, DELETE_ACLS: {"Filters": [ANY_ACL]}}
        self.start({})
        with Cluster(self.folder, BINARY, None, {1: "highwater"}) as cluster:
            for speaker in (self.admin, *(self.speaker(node.port) for node in cluster.nodes.values())):
                for key, request in requests.items():
                    for version in (1, 2, 3):
                        self.assertEqual(errors(speaker.call(key, version, request)), {54})

    def test_acls_are_validated_stored_once_and_deleted_once(self):
        self.start(SETTINGS)
        good = READ.acl("*")
        bad = [{"ResourceName": ""}, {"ResourceType": 1}, {"ResourceType": 4}, {"ResourcePatternType": 2}, {"Operation": 99},
               {"PermissionType": -1}, {"Principal": "ann"}]
        for _ in range(2):
            response = self.admin.call(CREATE_ACLS, 3, {"Creations": [good, *(good | change for change in bad), good]})
            self.assertEqual(list(fields(response, "ErrorCode")), [0, *[42] * len(bad), 0])
        self.assertEqual(errors(self.admin.call(CREATE_ACLS, 3, {"Creations": [READ.acl(str(host)) for host in range(10_001)]})), {44})
        self.assertEqual(acl_count(self.admin), 1)
        results = self.admin.call(DELETE_ACLS, 3, {"Filters": [ANY_ACL, ANY_ACL | {"Operation": 0}, ANY_ACL]})["FilterResults"]
        self.assertEqual([(one["ErrorCode"], len(one["MatchingAcls"])) for one in results], [(0, 1), (42, 0), (0, 1)])
        self.assertEqual(acl_count(self.admin), 0)

    def test_repeated_filters_cannot_multiply_a_long_acl_without_bound(self):
        self.start(SETTINGS)
        create_acls(self.admin, [READ.acl("h" * 32_000)])
        self.assertEqual(errors(self.admin.call(DELETE_ACLS, 3, {"Filters": [ANY_ACL] * 1_100})), {42})
        self.assertEqual(acl_count(self.admin), 1)

    def test_a_revoked_right_ends_the_data_of_a_session_and_of_a_waiting_fetch(self):
        self.secure()
        create_acls(self.admin, [READ.acl(CLIENT)])
        opened = self.client.call(1, 12, fetch_request("orders") | {"SessionEpoch": 0})
        self.assertIn(b"first", fetched(opened))
        session = {"SessionId": opened["SessionId"], "MinBytes": 1, "MaxWaitMs": 100_000}
        self.client.send(1, 12, fetch_request("orders", 1) | session | {"SessionEpoch": 1})
        create_acls(self.admin, [READ.acl(CLIENT, DENY)])
        succeed(self.admin, 0, 9, produce_request("orders", record_batch([b"second"])))
        for response in (self.client.receive(1, 12), self.client.call(1, 12, session | {"SessionEpoch": 2})):
            self.assertEqual((errors(response), fetched(response)), ({29}, b""))

    def test_a_log_that_was_refused_at_the_start_serves_only_cluster_action(self):
        self.secure()
        succeed(self.admin, 0, 9, produce_request("orders", record_batch([b"second"])))
        create_acls(self.admin, [READ.acl(CLIENT)])
        self.node.stop(signal.SIGTERM)
        segment = os.path.join(self.data, "orders-0", f"{0:020}.log")
        os.truncate(segment, os.path.getsize(segment) - 1)
        self.start(CLUSTER_SETTINGS)
        self.node.wait_for("orders-0 is suspect")
        as_repairer = fetch_request("orders") | {"ReplicaId": -2}
        response = self.client.call(1, 12, as_repairer)
        self.assertEqual((errors(response), fetched(response)), ({56}, b""))
        create_acls(self.admin, [on_cluster(Op.CLUSTER_ACTION).acl(CLIENT)])
        self.assertIn(b"first", fetched(self.client.call(1, 12, as_repairer)))

    def test_the_command_in_a_denial_lifts_it(self):
        self.secure()
        create_acls(self.admin, [Right(Op.ALL, Kind.TOPIC, "ord").acl(CLIENT, DENY, PREFIXED)])
        os.symlink(BINARY, os.path.join(self.folder, "kafka-acls"))
        environment = os.environ | {"PATH": self.folder, "BROKER": f"127.0.0.1:{self.node.port}", "ADMIN_CONFIG": os.devnull}
        for lead in ("To remove this DENY: ", "To allow it: "):
            self.assertEqual(errors(self.client.call(1, 12, fetch_request("orders"))), {29})
            self.node.wait_for(lead)
            line = next(line for line in self.node.lines if lead in line)
            self.assertIn(f"User:ANONYMOUS is Denied operation = READ from host = {CLIENT} on resource = Topic:LITERAL:orders for request = Fetch", line)
            command = line.split(lead)[1].removesuffix("(kafka.authorizer.logger)") + "--force"
            subprocess.run(["/bin/sh", "-c", command], env=environment, check=True, capture_output=True, timeout=PATIENCE)
        self.assertIn(b"first", fetched(self.client.call(1, 12, fetch_request("orders"))))

    def test_a_request_may_be_permitted_in_part(self):
        self.secure()
        create_acls(self.admin, [Right(Op.CREATE, Kind.TOPIC, "mine").acl(CLIENT), READ.acl(CLIENT)])
        mine, other = self.client.call(19, 7, topics_request("other", "mine"))["Topics"]
        self.assertEqual((mine["ErrorCode"], mine["TopicConfigErrorCode"], mine["Configs"], other["ErrorCode"]), (0, 29, [], 29))
        (listed,) = self.client.call(3, 12, {"Topics": None, "IncludeTopicAuthorizedOperations": True})["Topics"]
        self.assertEqual(listed["TopicAuthorizedOperations"], 1 << Op.READ | 1 << Op.DESCRIBE)

    def test_a_configuration_change_is_authorized_before_it_is_validated(self):
        self.secure()
        request = {"Resources": [{"ResourceType": 4, "ResourceName": "1", "Configs": [{"Name": "max.connections", "Value": "many"}]}]}
        for key in (33, 44):
            self.assertEqual((errors(self.admin.call(key, 1, request)), errors(self.client.call(key, 1, request))), ({42}, {31}))

    def test_a_subscribed_pattern_matches_only_visible_topics(self):
        self.secure()
        succeed(self.admin, 19, 7, topics_request("other"))
        create_acls(self.admin, [READ.acl(CLIENT), Right(Op.READ, Kind.GROUP, "g").acl(CLIENT)])
        succeed(self.client, 10, 3, {"Key": "g"})
        member = {"GroupId": "g", "MemberId": "m", "RebalanceTimeoutMs": 60_000, "SubscribedTopicRegex": "o.*", "TopicPartitions": []}

        def assigned():
            response = succeed(self.client, 68, 1, member)
            member["MemberEpoch"] = response["MemberEpoch"]
            return list(fields(response, "TopicId"))

        self.assertEqual(until(PATIENCE, "an assignment", assigned), [self.topic_id])

    def test_the_controller_judges_a_forwarded_request_by_its_client(self):
        with Cluster(self.folder, BINARY, None, {1: "highwater"}, CLUSTER_SETTINGS | {"super.users": " User:x ; User:root"}) as cluster:
            admin, client = self.speaker(cluster.nodes[1].port), self.speaker(cluster.nodes[1].port, CLIENT)
            lock_down(admin)
            controller = self.speaker(cluster.nodes[CONTROLLER].port)
            for name, host, expected in ((b"ANONYMOUS", 2, {29}), (b"ann", 1, {29}), (b"root", 2, set())):
                envelope = {"RequestData": apis()[19].frame(7, topics_request("new"))[4:], "ClientHostAddress": bytes([127, 0, 0, host]),
                            "RequestPrincipal": b"\0\0\5User" + bytes([len(name) + 1]) + name + b"\0\0"}
                self.assertEqual(errors(apis()[19].read(7, controller.call(58, 0, envelope)["ResponseData"][4:])), expected)
            # The broker creates the offsets topic for itself, and other topics under the client's address.
            auto = Right(Op.ALL, Kind.TOPIC, "auto")
            create_acls(admin, [Right(Op.READ, Kind.GROUP, "g").acl(CLIENT), auto.acl(CLIENT), auto.acl("127.0.0.1", DENY)])
            succeed(client, 10, 3, {"Key": "g"})
            succeed(client, 3, 9, {"Topics": [{"Name": "auto"}]})

    def test_acls_hold_after_a_restart_and_are_reported_if_they_do_not_act(self):
        self.secure()
        self.node.stop()
        self.start(SETTINGS)
        self.assertEqual(errors(self.client.call(1, 12, fetch_request("orders"))), {29})
        self.node.stop()
        self.assertNotIn("not take effect", self.node.output)
        self.start({})
        self.node.stop()
        (line,) = [line for line in self.node.lines if "ACL" in line]
        self.assertRegex(line, "WARN .*4 ACLs are stored and do not take effect")

    def test_only_super_users_are_served_until_the_acls_are_loaded(self):
        port = free_port()
        # The second voter never starts, so there is no quorum.
        config = self.config(process_roles="controller", listeners=f"CONTROLLER://127.0.0.1:{port}", advertised_listeners=None,
                             controller_quorum_bootstrap_servers=None, controller_quorum_voters=f"1@127.0.0.1:{port},2@127.0.0.1:{free_port()}", **SETTINGS)
        self.assertEqual(run("format", "-t", run("format", "--random-uuid").stdout.strip(), "-c", config).returncode, 0)
        for user in ("ANONYMOUS", "other"):
            node = self.begin("server", config, "--override", f"super.users=User:{user}")
            wait_for_port(port, node.process, PATIENCE)
            speaker = self.speaker(port)
            self.assertEqual(errors(speaker.call(18, 0, {})), set())
            if user == "other":
                self.assertRaises(ConnectionError, speaker.call, DESCRIBE_ACLS, 3, ANY_ACL)
                node.wait_for("only super.users")
            else:
                self.assertEqual(errors(speaker.call(DESCRIBE_ACLS, 3, ANY_ACL)), set())
            node.kill()

    def test_a_broker_without_cluster_action_joins_once_it_is_granted(self):
        with Cluster(self.folder, BINARY, None, {1: "highwater"}, SETTINGS) as cluster:
            broker, controller = cluster.nodes[1], cluster.nodes[CONTROLLER]
            admin = self.speaker(controller.port)
            acl_count(self.speaker(broker.port))
            broker.stop()
            lock_down(admin)
            create_acls(admin, [Right(Op.CLUSTER_ACTION, Kind.CLUSTER, "kafka-cluster").acl("*", DENY)])
            node = self.begin("server", broker.config)
            until(PATIENCE, "the denial being logged", lambda: "Denied operation = CLUSTER_ACTION" in controller.process.output)
            node.wait_for("CLUSTER_AUTHORIZATION_FAILED")
            succeed(admin, DELETE_ACLS, 3, {"Filters": [ANY_ACL | {"PermissionType": DENY}]})
            node.wait_ready()

    def test_init_gives_each_key_one_verdict(self):
        for key, value, verdict in (("authorizer.class.name", STANDARD_AUTHORIZER, "acts"), ("authorizer.class.name", "a.B", "refused"),
                                    ("super.users", "User:a", "acts"), ("super.users", "a", "refused")):
            lines = run("init", "--from", self.config(**SETTINGS | {key: value})).stdout.splitlines()
            self.assertEqual([line.split()[0] for line in lines if key in line], [verdict])


if __name__ == "__main__":
    unittest.main()
