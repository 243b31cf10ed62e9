"""The metrics, the console's chart and the REST proxy count as `group show` does, also where a group has no commit."""

import json
import tempfile
import unittest
from contextlib import closing

from tests.harness.monitoring import MonitoredCluster
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, idle_members
from tests.harness.wire.access_control import succeed
from tests.harness.wire.kafka_wire import Connection, delete_records


class LagAgreement(unittest.TestCase):
    """Each broker leads one partition, so a coordinator has to ask others. Each log holds the offsets 2 to 9."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(MonitoredCluster(cls.enterClassContext(tempfile.TemporaryDirectory()), BINARY, idle_members.SETTINGS))
        cls.cluster.create_orders()
        cls.cluster.transfer(10)
        for index in range(3):
            with Connection(cls.cluster.nodes[index + 1].port) as connection:
                assert delete_records(connection, "orders", index, 2) == (0, 2)
        cls.platform = cls.enterClassContext(Platform(BINARY, bootstrap=cls.cluster.nodes[1].bootstrap))
        urls = ",".join(f"http://127.0.0.1:{port}" for port in cls.cluster.http.values())
        cls.consoles = [cls.platform.start("console", {"highwater.console.metrics.interval.ms": 500} | more)
                        for more in ({}, {"highwater.console.metrics.urls": urls})]
        cls.rest = cls.platform.start("rest")
        cls.groups = f"/v3/clusters/{cls.rest.get('/v3/clusters').json()['data'][0]['cluster_id']}/consumer-groups"

    def coordinator(self, group):
        with closing(group_client.Speaker(self.cluster.nodes[1].port)) as speaker:
            port = succeed(speaker, 10, 4, {"KeyType": 0, "CoordinatorKeys": [group]})["Coordinators"][0]["Port"]
        return port, self.enterContext(closing(group_client.Speaker(port)))

    def assert_unread(self, group, expected, has_rest=True):
        shown = json.loads(self.platform.tool("group", "show", group, "--json"))["lag"]["partitions"]
        shown = [row for row in shown if row["topic"] == "orders"]  # a streams group also reads its repartition topic
        self.assertEqual([row["unread"] for row in shown if row["unread"] is not None], expected)
        scrape = self.cluster.scrape()
        self.assertEqual(scrape.values("kafka_consumergroup_lag", consumergroup=group, topic="orders"), expected)
        self.assertEqual(scrape.values("kafka_consumergroup_lag_sum", consumergroup=group, topic="orders"), [sum(expected)])
        self.assertEqual(len(scrape.values("highwater_consumergroup_lag_seconds", consumergroup=group, topic="orders")), len(expected))
        self.assertEqual(scrape.values("kafka_consumergroup_current_offset", consumergroup=group, topic="orders"),
                         [row["offset"] for row in shown if row["offset"] is not None])
        for console in self.consoles:
            until(PATIENCE, "the chart", lambda console=console: [line["lag"][-1] for line in console.get(
                f"/api/group/lag-history?id={group}").json()["topics"] if line["name"] == "orders"] == [sum(expected)])
        if has_rest:
            self.assertEqual([row["lag"] for row in self.rest.get(f"{self.groups}/{group}/lags").json()["data"]], expected)
            self.assertEqual(self.rest.get(f"{self.groups}/{group}/lag-summary").json()["total_lag"], sum(expected))

    def test_a_classic_group_with_and_without_members(self):
        port, speaker = self.coordinator("classic")
        member = group_client.ClassicMember(port, "classic", "reader", ["orders"])
        self.addCleanup(member.speaker.close)
        group_client.gather([member], [{"orders": [0, 1, 2]}])
        self.assert_unread("classic", [8, 8, 8])
        row = self.rest.get(f"{self.groups}/classic/lags/orders/partitions/1").json()
        self.assertEqual((row["current_offset"], row["log_end_offset"], row["client_id"]), (-1, 10, "reader"))
        member.leave()
        group_client.commit(speaker, "classic", {"orders": {0: 7, 1: 1}})
        self.assert_unread("classic", [3, 8, 8])

    def test_a_consumer_group_that_has_never_committed(self):
        member = group_client.ConsumerMember(self.coordinator("modern")[0], "modern", "one", SubscribedTopicNames=["orders"])
        self.addCleanup(member.speaker.close)
        group_client.settle([member], 3)
        self.assert_unread("modern", [8, 8, 8])

    def test_a_streams_group_that_has_never_committed(self):
        idle_members.StreamsMember(self.coordinator("app")[1], "app", "thread", "orders")
        self.assert_unread("app", [8, 8, 8], has_rest=False)

    def test_a_group_that_chooses_its_partitions_has_only_those(self):
        group_client.commit(self.coordinator("chooser")[1], "chooser", {"orders": {1: 6}})
        self.assert_unread("chooser", [4])


if __name__ == "__main__":
    unittest.main()
