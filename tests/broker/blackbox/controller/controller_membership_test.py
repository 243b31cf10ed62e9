"""Controllers that leave or come back: unregistration (KIP-1312), and an initial voter with a new directory."""

import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster
from tests.harness.node import random_id
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker

UPDATE_FEATURES, DESCRIBE_CLUSTER, CONTROLLER_REGISTRATION, UNREGISTER_CONTROLLER = 57, 60, 70, 94
UNSUPPORTED_VERSION, INVALID_REQUEST, INVALID_UPDATE_VERSION, NOT_REGISTERED = 35, 42, 95, 136
SETTINGS = {"highwater.cores": 1}


def call(node, key, version, **request):
    with closing(Speaker(node.port)) as speaker:
        return speaker.call(key, version, request)


def unregister(through, number):
    return call(through, UNREGISTER_CONTROLLER, 0, ControllerId=number)["ErrorCode"]


def set_metadata_version(through, level):
    update = {"Feature": "metadata.version", "MaxVersionLevel": level, "UpgradeType": 1}
    return call(through, UPDATE_FEATURES, 2, timeoutMs=60_000, FeatureUpdates=[update])


def wait_registered(controller, numbers):
    until(PATIENCE, f"the registrations {numbers}",
          lambda: {each["BrokerId"] for each in call(controller, DESCRIBE_CLUSTER, 1, EndpointType=2)["Brokers"]} == numbers)


class ControllerMembership(NodeTest):
    def cluster(self, roles, **options):
        kinds = dict.fromkeys(roles, "highwater")
        return self.enterContext(closing(Cluster(self.folder, BINARY, None, kinds, SETTINGS, roles=roles, **options)))

    def test_a_stopped_controller_stays_unregistered_and_a_running_one_registers_again(self):
        cluster = self.cluster({1: "controller", 2: "controller", 3: "broker"}, dynamic=True, guests=[2])
        cluster.format("--release-version", "4.4-IV1")
        cluster.start()
        active, broker = cluster.nodes[1], cluster.nodes[3]
        wait_registered(active, {1, 2})
        self.assertEqual(unregister(broker, 2), UNSUPPORTED_VERSION)
        self.assertEqual(set_metadata_version(broker, 33)["ErrorCode"], 0)
        for through in active, broker:
            self.assertEqual([unregister(through, number) for number in (1, 3, -1)], [INVALID_REQUEST, NOT_REGISTERED, NOT_REGISTERED])
        self.assertEqual(unregister(active, 2), 0)
        wait_registered(active, {1, 2})
        cluster.end(2)
        self.assertEqual(unregister(broker, 2), 0)
        wait_registered(active, {1})
        cluster.end(1)
        cluster.start([1])
        wait_registered(active, {1})
        self.assertEqual(unregister(broker, 2), NOT_REGISTERED)

    def test_a_controller_of_an_older_release_blocks_an_upgrade_before_its_first_fetch(self):
        cluster = self.cluster({1: "controller"}, dynamic=True)
        cluster.format("--release-version", "4.3")
        cluster.start()
        active = cluster.nodes[1]
        wait_registered(active, {1})
        registered = call(active, CONTROLLER_REGISTRATION, 0, ControllerId=4, IncarnationId=bytes(range(16)), ZkMigrationReady=False,
                          Listeners=[{"Name": "CONTROLLER", "Host": "127.0.0.1", "Port": active.port, "SecurityProtocol": 0}],
                          Features=[{"Name": "metadata.version", "MinSupportedVersion": 7, "MaxSupportedVersion": 30}])
        self.assertEqual(registered["ErrorCode"], 0)
        refused = set_metadata_version(active, 33)
        self.assertEqual(refused["ErrorCode"], INVALID_UPDATE_VERSION)
        self.assertIn("Controller 4", refused["ErrorMessage"])

    def test_features_wait_for_the_registration_of_every_static_voter(self):
        cluster = self.cluster(dict.fromkeys((1, 2, 3), "controller"))
        cluster.format("--release-version", "4.3")
        cluster.start([1, 2])
        wait_registered(cluster.nodes[1], {1, 2})
        refused = set_metadata_version(cluster.nodes[cluster.leader()], 33)
        self.assertEqual(refused["ErrorCode"], INVALID_UPDATE_VERSION)
        self.assertIn("controller 3 has not registered", refused["ErrorMessage"])
        cluster.start([3])
        wait_registered(cluster.nodes[1], {1, 2, 3})
        self.assertEqual(set_metadata_version(cluster.nodes[cluster.leader()], 33)["ErrorCode"], 0)

    def test_an_initial_voter_with_a_new_directory_id_replaces_its_former_self_only_with_auto_join(self):
        cluster = self.cluster(dict.fromkeys((1, 2, 3), "controller"), dynamic=True)
        cluster.format()
        node = cluster.nodes[3]
        former, fresh = node.directory_id(), random_id()[:-1] + "A"  # the last digit has only two bits
        identity = Path(node.data, "meta.properties")
        identity.write_text(identity.read_text(encoding="utf-8").replace(former, fresh), encoding="utf-8")
        self.refused(run("server", node.config), 1, "was replaced", "controller.quorum.auto.join.enable")
        node.add_settings({"controller.quorum.auto.join.enable": "true", "controller.quorum.fetch.timeout.ms": 500})
        cluster.start()
        until(PATIENCE, "the new voter", lambda: fresh in cluster.describe().get("CurrentVoters", ""))
        voters = cluster.describe()["CurrentVoters"]
        self.assertNotIn(former, voters)
        self.assertEqual(voters.count("directoryId"), 3)


if __name__ == "__main__":
    unittest.main()
