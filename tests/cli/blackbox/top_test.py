"""`highwater top` names planted troubles among twenty ordinary clients, and the commands of its manual run."""

import json
import signal
import subprocess
import tempfile
import time
import unittest
from contextlib import closing

from tests.cli.support.terminal import Terminal
from tests.harness import corpus
from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.page_runner import commands_of
from tests.harness.clusters import Cluster, placements_of
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client
from tests.harness.wire.kafka_wire import Connection, record_batch

SETTINGS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1}
ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]


class Troubles(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.disk = FaultyDisk(folder)
        cls.cluster = cls.enterClassContext(closing(Cluster(folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS, roles=BOTH)))
        for node in cls.cluster.brokers():
            node.environment = cls.disk.environment
        cls.cluster.start()
        cls.server = ("-b", cls.cluster.nodes[1].bootstrap)
        for node in cls.cluster.brokers():
            node.process.wait_for("has been unfenced")  # or another broker would lead its partitions
        for topic in "packages", "skewed":
            cls.cluster.create_topic(topic, ASSIGNMENT)
        cls.entries = [json.dumps(entry).encode() for entry in corpus.packages(1000)]

    def connect(self, client, broker=1):
        connection = self.enterContext(Connection(self.cluster.nodes[broker].port))
        connection.client = client
        return connection

    def write(self, client, partition, values, topic="packages"):
        connection = self.connect(client, ASSIGNMENT[partition][0])
        until(PATIENCE, "the write", lambda: connection.produce(topic, partition, values)[0] == 0)

    def run_top(self, *options):
        return subprocess.run([BINARY, "top", *self.server, *options], capture_output=True, text=True, timeout=PATIENCE, check=False)

    def report(self, *options):
        done = self.run_top("--json", "--window", "60", *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def assert_named(self, kind, *culprit, plant):
        def is_named():
            plant()
            return any(each["kind"] == kind and all(word in each["text"] for word in culprit) for each in self.report()["findings"])

        until(PATIENCE, f"a finding of the kind '{kind}'", is_named)

    def test_1_ordinary_clients_are_listed_and_none_stands_out(self):
        for number in range(60):
            self.write(f"app-{number // 3}", number % 3, self.entries[number::60])
        report = until(PATIENCE, "all brokers", lambda: (found := self.report("--match", "app-"))["brokers"] == [1, 2, 3] and found)
        # The machine that runs the tests may really be slow.
        self.assertEqual([each for each in report["findings"] if not each["kind"].startswith("slow")], [])
        self.assertEqual({(each["client_id"], each["user"], each["topics"][0]["name"]) for each in report["clients"]},
                         {(f"app-{number}", "User:ANONYMOUS", "packages") for number in range(20)})
        rates = [each["bytes_in_per_second"] for each in self.report("--sort", "in", "--limit", "5")["clients"]]
        self.assertEqual((len(rates), rates), (5, sorted(rates, reverse=True)))

    def test_a_flood(self):
        connection = self.connect("loud")

        def flood():
            for _ in range(20):
                connection.socket.sendall(b"".join(connection.frame(18, 0, b"") for _ in range(200)))
                for behind in reversed(range(200)):
                    connection.receive(connection.correlation - behind)

        self.assert_named("flood", "'loud'", "ApiVersions", plant=flood)

    def test_a_producer_per_request(self):
        def produce():
            for entry in self.entries[:12]:
                connection = self.connect("wasteful")
                connection.produce_batch("packages", 0, record_batch([entry], producer=(*connection.producer_id(), 0)))

        self.assert_named("producer per request", "'wasteful'", plant=produce)

    def test_invalid_records_of_a_client_whose_id_has_escape_sequences(self):
        connection = self.connect("<b>\x1b[31m\x9b2J\nx")
        escaped = r"<b>\x1b[31m"
        self.assert_named("rejected writes", escaped, "packages", "CORRUPT_MESSAGE",
                          plant=lambda: connection.produce_batch("packages", 0, record_batch([b"value"]).replace(b"value", b"other")))
        options = ("--window", "60", "--match", "<b>")
        terminal = Terminal(self, "top", *self.server, *options)
        until(PATIENCE, "a refresh", lambda: terminal.wait_for("Cluster").count("Cluster") > 1)
        for text in self.run_top(*options).stdout, terminal.text.replace("\x1b[H\x1b[J", ""):
            self.assertIn(escaped, text)
            self.assertNotRegex(text, "[\x1b\x9b]")

    def test_a_slow_follower_and_a_slow_disk(self):
        self.addCleanup(self.disk.heal)
        self.disk.slow(self.cluster.nodes[3].data, 700)
        self.assert_named("slow follower", "broker 3", plant=lambda: self.write("patient", 0, self.entries[:1]))
        self.assert_named("slow disk", "broker 3", plant=lambda: self.write("patient", 2, self.entries[:1]))
        self.assertRegex(self.run_top("--match", "packages-0").stdout, r"Produce +1 .*\(broker 3\)")

    def test_a_member_that_keeps_leaving(self):
        coordinator = self.connect("setup")
        until(PATIENCE, "a coordinator", lambda: coordinator.call(10, 0, group_client.string("billing")).take("h") == 0)
        port = self.cluster.nodes[placements_of(self.cluster, "__consumer_offsets")[0].leader].port

        def visit(client, remover=None):
            member = group_client.ClassicMember(port, "billing", client, ["packages"])
            with closing(member.speaker):
                group_client.gather([member], [{"packages": [0]}])
                member.speaker = remover or member.speaker
                member.leave()

        self.assert_named("leaving member", "'restless'", "'billing'", plant=lambda: visit("restless"))
        # Like one whose session expires, a member that another client removes announces nothing.
        operator = self.enterContext(closing(group_client.Speaker(port, "operator")))
        self.assert_named("leaving member", "'crashing'", plant=lambda: visit("crashing", operator))

    def test_a_slow_member_among_three_with_the_same_client_id(self):
        self.cluster.create_topic("orders", ASSIGNMENT * 2)
        coordinator = self.connect("setup")
        until(PATIENCE, "a coordinator", lambda: coordinator.call(10, 0, group_client.string("shipping")).take("h") == 0)
        port = self.cluster.nodes[placements_of(self.cluster, "__consumer_offsets")[0].leader].port
        members = [group_client.ClassicMember(port, "shipping", "framework-1.0", ["orders"]) for _ in range(3)]
        group_client.gather(members, [{"orders": [index, index + 3]} for index in range(3)])
        for partition in range(6):
            connection, batch = self.connect("shop", ASSIGNMENT[partition % 3][0]), record_batch(self.entries[:50], int(time.time() * 1000) - 60_000)
            until(PATIENCE, "the write", lambda connection=connection, partition=partition, batch=batch: connection.produce_batch("orders", partition, batch)[0] == 0)

        def commit(*offsets):
            for index, (member, offset) in enumerate(zip(members, offsets, strict=True)):
                group_client.commit(member.speaker, "shipping", {"orders": {index: offset, index + 3: offset}}, member=member.member, epoch=member.generation)

        def group(*words):
            return subprocess.run([BINARY, "group", *words, *self.server], capture_output=True, text=True, timeout=PATIENCE, check=True).stdout

        for member in members:
            self.addCleanup(member.speaker.close)
        for offset in range(10):
            commit(offset, offset, offset)
        self.assertNotIn("slow member", [each["kind"] for each in self.report()["findings"]])
        names = [member.member[:len("framework-1.0-") + 8] for member in members]
        self.assert_named("slow member", f"'{names[1]}'", "'shipping'", "80 records behind in orders-1, orders-4", plant=lambda: commit(50, 10, 50))
        self.assertRegex(self.run_top().stdout, rf"\nshipping +Stable +80 +1m\d+s +orders-[14] +{names[1]}\n")

        shown = json.loads(group("show", "shipping", "--json"))
        self.assertEqual([row["member"] for row in shown["partitions"]], names * 2)
        self.assertEqual({each["member_id"]: (each["name"], each["unread"]) for each in shown["lag"]["members"]},
                         {member.member: (name, unread) for member, name, unread in zip(members, names, (0, 80, 0), strict=True)})
        table = group("show", "shipping")
        self.assertRegex(table, rf"\norders +4 +10 +50 +40 .* {names[1]}\n")
        self.assertRegex(table, rf"\n{names[1]} +/127.0.0.1 +2 +80 +1m\d+s\n")
        self.assertRegex(group(), r"\nshipping +Stable +Classic +consumer +80\n")
        self.assertEqual([each["lag"] for each in json.loads(group("list", "--json")) if each["group"] == "shipping"], [{"unread": 80, "complete": True}])

    def test_a_group_that_is_too_large_for_its_record(self) -> None:
        coordinator = self.connect("setup")
        until(PATIENCE, "a coordinator", lambda: coordinator.call(10, 0, group_client.string("wide")).take("h") == 0)
        port = self.cluster.nodes[placements_of(self.cluster, "__consumer_offsets")[0].leader].port
        member = group_client.ClassicMember(port, "wide", "subscriber", [f"{number:0200}" for number in range(6000)])
        self.addCleanup(member.speaker.close)

        def rebalance() -> bool:
            try:
                group_client.gather([member], [{"packages": [0]}])
            except RuntimeError:
                return False
            return True

        self.assert_named("unstable group", "'wide'", "max.message.bytes", plant=lambda: self.assertFalse(rebalance()))
        remedy = next(each["remedy"] for each in self.report()["findings"] if each["kind"] == "unstable group")
        subprocess.run([BINARY, *remedy.partition(": highwater ")[2].split()], capture_output=True, timeout=PATIENCE, check=True)
        until(PATIENCE, "a stable group", rebalance)

    def test_a_hot_partition(self):
        self.assert_named("hot partition", "skewed-1", "'one-key'", plant=lambda: self.write("one-key", 1, self.entries[:400], "skewed"))
        self.assertIn(f"highwater consume --bootstrap-server {self.server[1]} skewed", self.run_top("--window", "60").stdout)

    def test_with_a_frozen_broker_the_others_are_reported(self):
        frozen = self.cluster.nodes[2].process
        self.addCleanup(frozen.send, signal.SIGCONT)
        frozen.send(signal.SIGSTOP)
        self.assertRegex(" ".join(self.report()["notes"]), "Broker 2 is (left out|down)")

    def test_bad_options_get_a_sentence(self):
        for option, value in ("--sort", "size"), ("--window", "61"), ("--limit", "0"):
            done = self.run_top(option, value)
            self.assertEqual((done.returncode, done.stdout, done.stderr.startswith(f"{option} must be")), (1, "", True))


class Manual(DocTest):
    def test_the_commands_run(self):
        wrapper = f'highwater() {{ command highwater "$@" -b {self.dev().bootstrap}; }}\n'
        output = self.shell(wrapper + "".join(map(commands_of, ("guide/troubleshooting.md", "cluster/top.md", "cluster/debug-bundle.md"))))
        for expected in "No problems were found", "orders-0", "brokers/1/metrics.txt":
            self.assertIn(expected, output)


if __name__ == "__main__":
    unittest.main()
