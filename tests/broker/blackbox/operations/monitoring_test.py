"""/metrics, the probes and `highwater status`."""

import json
import re
import signal
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http.client import HTTPException
from unittest import mock

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.clusters import Cluster
from tests.harness.monitoring import PACKAGING, MonitoredCluster, Scrape, get
from tests.harness.node import SINGLE_NODE
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority
from tests.harness.servers import free_port
from tests.harness.storage.tiering import objects_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed, topics_request
from tests.harness.wire.group_client import ClassicMember, ConsumerMember, Speaker, commit, gather, settle
from tests.harness.wire.kafka_wire import produce_when_led, record_batch
from tests.harness.wire.txn_client import Producer

TRAFFIC = "kafka_server_brokertopicmetrics_"
MARKUP = '<b>"} 1\nup{a="\\é'


def http_port(node):
    return int(re.search(r"Metrics are at \S+:(\d+)/metrics", node.output)[1])


def status(member):
    done = run("status", "-b", member.bootstrap, "-o", "json")
    return done.returncode, {problem["code"] for problem in json.loads(done.stdout)["problems"]} if done.stdout else set()


class MonitoringTest(DocTest):
    def single(self, **settings):
        config = self.config(**{"highwater_http_listeners": "http://127.0.0.1:0", "offsets_topic_replication_factor": "1",
                                "offsets_topic_num_partitions": "1", "log_durability": "page-cache", **settings})
        if not self.begun:
            self.format(config)
        node = self.server(config)
        return node, http_port(node)

    def test_a_cluster_reports_its_traffic_lag_and_failures(self):
        with MonitoredCluster(self.folder, BINARY) as cluster:
            cluster.create_orders()
            size = cluster.transfer(10)
            cluster.commit(MARKUP, 4)
            seen = cluster.scrape()
            expected = {TRAFFIC + "messagesin_total": 30, TRAFFIC + "bytesin_total": size, TRAFFIC + "bytesout_total": size,
                        "kafka_log_log_size": 3 * size, "kafka_topic_partitions": 3, "kafka_topic_partition_current_offset": 30}
            self.assertEqual({name: seen.sum(name, topic="orders") for name in expected}, expected)
            self.assertEqual(seen.values("kafka_consumergroup_lag", consumergroup=MARKUP), [6, 6, 6])
            self.assertEqual(seen.values("kafka_consumergroup_current_offset_sum", consumergroup=MARKUP), [12])
            for request in ("Produce", "FetchConsumer"):
                self.assertEqual(seen.sum("highwater_request_duration_seconds_count", request=request), 3)
            self.assertGreater(seen.sum("kafka_network_requestmetrics_remotetimems", request="Produce", quantile="0.99"), 0)
            self.assertGreaterEqual(seen.sum("highwater_log_fsync_duration_seconds_count"), 9)
            self.assertEqual(cluster.scrape(query="?dialect=confluent").sum(TRAFFIC + "messagesinpersec", topic=""), 30)
            self.assertGreater(min(cluster.scrape().values("highwater_consumergroup_lag_seconds")), 0)
            cluster.commit(MARKUP, 10)
            self.assertEqual(cluster.scrape().values("highwater_consumergroup_lag_seconds"), [0, 0, 0])
            until(PATIENCE, "a healthy cluster", lambda: status(cluster.nodes[1]) == (0, set()))

            # A frozen leader costs the lag of its partitions, not the scrape.
            coordinator = next(number for number, port in cluster.http.items() if Scrape(port).values("kafka_consumergroup_lag"))
            leader = cluster.leader()
            first, second = sorted(set(cluster.http) - {coordinator}, key=lambda number: number == leader)
            cluster.nodes[first].process.send(signal.SIGSTOP)
            until(PATIENCE, "an unknown lag", lambda: Scrape(cluster.http[coordinator]).sum("highwater_consumergroup_unknown_lags") == 1)
            cluster.kill(first)
            until(PATIENCE, "smaller ISRs", lambda: cluster.scrape().sum("kafka_cluster_partition_atminisr", topic="orders") == 3)
            self.assertGreaterEqual(cluster.scrape().sum("kafka_server_replicamanager_isrshrinks_total"), 3)
            code, problems = status(cluster.nodes[coordinator])
            self.assertEqual((code, problems - {"controllers_behind"}), (2, {"brokers_down", "under_replicated"}))
            cluster.kill(second)
            until(PATIENCE, "a critical cluster", lambda: status(cluster.nodes[coordinator])[0] == 3)

    def test_a_controller_without_a_quorum_is_alive_but_not_ready(self):
        port = free_port()
        with closing(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2), "highwater"), roles="controller")) as quorum:
            quorum.nodes[1].add_settings({"highwater.http.listeners": f"http://127.0.0.1:{port}"})
            quorum.start([1])
            self.assertEqual([get(port, path)[0] for path in ("/healthz", "/readyz", "/metrics")], [200, 503, 200])
            quorum.start([2])
            until(PATIENCE, "readiness", lambda: get(port, "/readyz")[0] == 200)
            self.assertEqual(Scrape(port).sum("kafka_controller_kafkacontroller_globaltopiccount"), 0)
            self.assertIsNone(Scrape(port).sum("kafka_server_replicamanager_leadercount"))
            quorum.kill(2)
            until(PATIENCE, "the end of readiness", lambda: get(port, "/readyz")[0] == 503)

    def test_slices_miss_nothing_and_scrapes_do_not_disturb_a_stop(self):
        node, port = self.single(highwater_cores="2")
        with closing(Speaker(node.port)) as speaker:
            succeed(speaker, 19, 7, topics_request("wide", partitions=600))
            until(PATIENCE, "all logs", lambda: len(Scrape(port).values("kafka_log_log_size", topic="wide")) == 600)
            for number in range(300):
                commit(speaker, f"group-{number}", {"wide": {number: number}})
        self.assertEqual(sorted(Scrape(port).values("kafka_consumergroup_current_offset")), list(range(300)))
        statuses = []

        def scrape_until_the_end():
            while node.process.poll() is None:
                with suppress(OSError, HTTPException):
                    statuses.append(get(port, "/metrics")[0])

        with ThreadPoolExecutor(3) as pool:
            for _ in range(3):
                pool.submit(scrape_until_the_end)
            try:
                until(PATIENCE, "some scrapes", lambda: statuses.count(200) > 3)
            finally:
                self.assertEqual(node.stop(), 0)

    def test_rejected_records_count_as_errors_and_deleted_topics_disappear(self):
        node, port = self.single()
        with node.connect() as connection:
            connection.create_topic("t", 1)
            produce_when_led(connection, "t", 0, [b"good"])
            self.assertEqual(connection.produce_batch("t", 0, record_batch([b"good"]).replace(b"good", b"evil"))[0], 2)
            seen = Scrape(port)
            self.assertEqual([seen.sum(TRAFFIC + name, topic="t") for name in ("messagesin_total", "failedproducerequests_total")], [1, 1])
            self.assertEqual(seen.sum("kafka_network_requestmetrics_errors_total", request="Produce", error="CORRUPT_MESSAGE"), 1)
            connection.delete_topic("t")
        until(PATIENCE, "the topic's series ending", lambda: 'topic="t"' not in get(port, "/metrics")[1])
        self.assertEqual(Scrape(port).sum(TRAFFIC + "messagesin_total"), 1)
        self.assertEqual(get(port, "/metrics?dialect=jmx")[0], 400)
        self.assertEqual(get(port, "/metrics", {"Content-Length": "100000"})[0], 413)
        self.assertEqual(get(port, "/metrics", {"Origin": "http://page.example"})[0], 403)

    def test_late_transactions_producer_ids_and_rebalances_are_counted(self):
        node, port = self.single(**SINGLE_NODE, transaction_state_log_num_partitions="1")
        with node.connect() as connection, closing(Speaker(node.port)) as speaker:
            connection.create_topic("t", 2)
            producer = Producer(speaker, "pay", joins=True)
            self.assertEqual([producer.begin(900_000), producer.put("t", 0, [b"recent"])], [0, 0])
            with mock.patch("time.time", return_value=time.time() - 1201):
                self.assertEqual(producer.put("t", 1, [b"late"]), 0)
            commit(speaker, "classic", {"t": {0: 0}})
        classic, consumer = ClassicMember(node.port, "classic", "a", ["t"]), ConsumerMember(node.port, "new", "b", SubscribedTopicNames=["t"])
        for member in (classic, consumer):
            self.addCleanup(member.speaker.close)
        gather([classic], [{"t": [0, 1]}])
        settle([consumer], 2)
        expected = {"replicamanager_partitionswithlatetransactionscount": 1, "replicamanager_produceridcount": 2,
                    "group_coordinator_metrics_group_completed_rebalance_count_total": 1, "group_coordinator_metrics_consumer_group_rebalance_count_total": 1}
        seen = Scrape(port)
        self.assertEqual({name: seen.sum("kafka_server_" + name) for name in expected}, expected)

    def test_the_cleaner_reports_a_dirty_log_and_its_compaction(self):
        node, port = self.single(log_cleanup_policy="compact", log_cleaner_backoff_ms="20", log_roll_ms="1", log_cleaner_min_cleanable_ratio="1")
        dirty = "kafka_log_logcleanermanager_max_dirty_percent"
        self.shell(f"for i in 1 2; do echo k:v | highwater console-producer --bootstrap-server {node.bootstrap} --topic t "
                   "--property parse.key=true --property key.separator=:; done")
        until(PATIENCE, "a dirty log", lambda: Scrape(port).sum(dirty) == 100)
        self.shell(f"highwater configs --bootstrap-server {node.bootstrap} --alter --topic t --add-config min.cleanable.dirty.ratio=0.1")
        until(PATIENCE, "a clean log", lambda: (seen := Scrape(port)).sum(dirty) == 0 and seen.sum("highwater_log_compactions_total") == 1)
        self.assertEqual(Scrape(port).values("kafka_log_logcleanermanager_uncleanable_partitions_count", logDirectory=self.data), [0])

    def test_other_host_names_are_accepted_if_they_are_listed(self):
        _, port = self.single(highwater_http_allowed_hosts="node.test")
        self.assertEqual([get(port, "/metrics", {"Host": host})[0] for host in ("node.test:9404", "other.test")], [200, 403])

    def test_a_secured_node_serves_metrics_only_as_configured(self):
        authority = Authority(self.folder + "/ca")
        secured = {"listeners": "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
                   "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT", **authority.pem_settings(authority.issue("/CN=node"))}
        for settings, expected in (({}, 403), ({"highwater_http_allow_anonymous": "true"}, 200)):
            node, port = self.single(**secured, **settings)
            self.assertEqual([get(port, "/metrics")[0], get(port, "/readyz")[0]], [expected, 200])
            node.stop()
        token, tls = "0123456789abcdef", authority.context()
        node, port = self.single(**secured, highwater_http_listeners="https://127.0.0.1:0", highwater_http_token=token)
        for wrong in ("", "Bearer " + token[:-1], "Bearer " + token.upper()):
            self.assertEqual(get(port, "/metrics", {"Authorization": wrong}, tls)[0], 401)
        seen = Scrape(port, headers={"Authorization": "Bearer " + token}, tls=tls)
        self.assertAlmostEqual(seen.sum("highwater_certificate_expiry_timestamp_seconds", listener="SSL"), time.time() + 30 * 86400, delta=3600)
        described = run("configs", "--bootstrap-server", f"127.0.0.1:{node.port}", "--describe", "--all", "--broker", "1")
        self.assertEqual(described.returncode, 0)
        self.assertNotIn(token, node.output + described.stdout)

    def test_bad_settings_stop_the_start(self):
        for key, value in (("listeners", "9404"), ("listeners", "http://127.0.0.1:0/metrics"), ("listeners", "https://127.0.0.1:0"),
                           ("token", ""), ("tls.listener.name", "SSL"), ("allowed.hosts", "node.test:9404")):
            self.refused(run("server", self.config(**{"highwater.http." + key: value})), 78, "highwater.http." + key)
        with socket.create_server(("127.0.0.1", 0)) as taken:
            config = self.config(highwater_http_listeners=f"http://127.0.0.1:{taken.getsockname()[1]}")
            self.refused(run("server", config), 1, "highwater.http.listeners")

    def test_the_commands_of_the_manual_work_on_a_development_node(self):
        node = self.dev()
        script = re.search(r"```sh\n(.*?)```", (PACKAGING.parent / "docs/cluster/monitoring.md").read_text(), re.S)[1]
        output = self.shell(script.replace(":9404", f":{http_port(node)}").replace(":9092", f":{node.port}"))
        for words in ("ok\n", "kafka_brokers 1", "is healthy"):
            self.assertIn(words, output)

    def test_the_commands_for_tiered_storage_work_and_are_counted(self):
        node = self.dev("--tiered")
        script = re.search(r"```sh\n(.*?)```", (PACKAGING.parent / "docs/storage/tiered-storage.md").read_text(), re.S)[1]
        self.assertIn("1000", self.shell(script.replace(":9092", f":{node.port}")).splitlines())
        [shown] = json.loads(run("topic", "show", "history", "-b", node.bootstrap, "-o", "json").stdout)["partitions"]
        self.assertEqual((shown["first_offset"], shown["first_local_offset"]), (0, 1000))
        size = sum(path.stat().st_size for path in objects_in(self.data + "-remote", "history") if path.suffix == ".log")
        self.assertEqual(shown["remote_bytes"], size)
        # The lag is computed once in each task interval.
        until(PATIENCE, "the end of the lag", lambda: Scrape(http_port(node)).values(TRAFFIC + "remotecopylagbytes", topic="history") == [0])
        scrape = Scrape(http_port(node))
        for topic in ("", "history"):
            for name, value in (("copybytes_total", size), ("fetchbytes_total", size), ("logsizebytes", size), ("copylagbytes", 0),
                                ("fetcherrors_total", 0)):
                self.assertEqual(scrape.values(TRAFFIC + "remote" + name, topic=topic), [value], name)
        self.assertLessEqual(set(re.findall(r"[a-z]\w+_remote\w+", (PACKAGING / "monitoring/alerts.yml").read_text())), set(scrape.samples))


if __name__ == "__main__":
    unittest.main()
