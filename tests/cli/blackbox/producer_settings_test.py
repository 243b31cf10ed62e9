"""Client settings in the producing tools: each one acts or is reported."""

import os
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster, placements_on
from tests.harness.paths import BINARY, built_program
from tests.harness.waiting import PATIENCE, until

ROUND_ROBIN = "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner"


class ProducerSettings(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.servers = f"127.0.0.1:{self.dev().port}"
        self.tool("kafka-topics", "--create", "--topic", "t", "--partitions", "3", "--config", "max.message.bytes=65536")

    def tool(self, name: str, *arguments: str, data: str = "") -> subprocess.CompletedProcess[str]:
        done = subprocess.run([os.path.join(os.path.dirname(BINARY), name), *arguments, "--bootstrap-server", self.servers], input=data,
                              capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def file(self, text: str, encoding: str = "utf-8") -> str:
        path = os.path.join(self.folder, "client.properties")
        with open(path, "wb") as file:
            file.write(text.encode(encoding))
        return path

    def ends(self) -> list[int]:
        return [int(line.split(":")[2]) for line in self.tool("kafka-get-offsets", "--topic", "t").stdout.splitlines()]

    def test_round_robin_spreads_lines_evenly(self) -> None:
        done = self.tool("kafka-console-producer", "--topic", "t", "--command-property", ROUND_ROBIN, data="line\n" * 30)
        self.assertEqual((done.stderr, self.ends()), ("", [10, 10, 10]))

    def test_input_and_settings_as_editors_save_them(self) -> None:
        def console(tool: str, *options: str, data: bytes = b"") -> subprocess.CompletedProcess[bytes]:
            return subprocess.run([os.path.join(os.path.dirname(BINARY), tool), "--bootstrap-server", self.servers, "--topic", "t", *options],
                                  input=data, capture_output=True, timeout=PATIENCE)

        keyed = ("--reader-property", "parse.key=true")
        self.assertEqual(console("kafka-console-producer", *keyed, data="a\tKöln\r\n".encode("utf-8-sig")).returncode, 0)
        self.tool("highwater", "produce", "t", "-k", "\t", data="a\tBonn\n\n")
        self.assertIn(b"iconv -f UTF-16", console("kafka-console-producer", data="x\n".encode("utf-16")).stderr)
        self.assertIn(b"parse.key must be", console("kafka-console-producer", "--reader-property", 'parse.key="true"', data=b"a\tb\n").stderr)
        self.assertIn(b"print.key must be", console("kafka-console-consumer", "--formatter-property", 'print.key="true"').stderr)
        self.assertEqual(self.tool("highwater", "consume", "t", "-k", ":", "-e").stdout, "a:Köln\na:Bonn\n")
        for encoding, warns in (("utf-8", True), ("utf-8-sig", False), ("latin-1", False)):
            done = self.tool("kafka-topics", "--list", "--command-config", self.file("client.id=Köln\n", encoding))
            self.assertEqual("is read as Latin-1" in done.stderr, warns, encoding)

    def test_batches_above_the_limit_of_the_topic_are_split(self) -> None:
        lines = ("x" * 200 + "\n") * 2000
        done = self.tool("kafka-console-producer", "--topic", "t", "--batch-size", "100000", data=lines)
        self.assertEqual((done.stderr, sum(self.ends())), ("", 2000))
        self.tool("highwater", "produce", "t", data=lines * 10)
        self.assertEqual(sum(self.ends()), 22_000)

    def test_the_load_generator_takes_keys_in_turn_or_by_its_seed(self) -> None:
        def keys(topic: str, *options: str) -> str:
            self.tool("kafka-topics", "--create", "--topic", topic, "--partitions", "1")
            self.tool("kafka-producer-perf-test", "--topic", topic, "--num-records", "40", "--record-size", "1", "--throughput", "-1",
                      "--record-key-range", "4", "--key-distribution", *options)
            return "".join(line[0] for line in self.tool("highwater", "consume", topic, "-k", ":", "-e").stdout.splitlines())

        self.assertEqual(keys("a", "range"), "0123" * 10)
        seeded = keys("b", "random", "--random-seed", "5")
        self.assertEqual(set(seeded), set("0123"))
        self.assertEqual(keys("c", "random", "--random-seed", "5"), seeded)
        self.assertNotEqual(keys("d", "random"), seeded)

    def test_full_memory_ends_the_linger(self) -> None:
        self.tool("kafka-console-producer", "--topic", "t", "--max-memory-bytes", "2000", "--timeout", "100000", data="line\n" * 300)
        self.assertEqual(sum(self.ends()), 300)

    def test_files_as_people_save_them_read_like_the_clean_one(self) -> None:
        clean = f"security.protocol=plaintext\nlinger.ms=1\n{ROUND_ROBIN}\n"
        saved = [(clean, "utf-8"), (clean.replace("\n", " \r\n\r\n"), "utf-8-sig"),
                 (clean.replace("=", ' = "').replace("\n", '";\n'), "utf-8")]
        for count, (text, encoding) in enumerate(saved, 1):
            listed = self.tool("kafka-topics", "--list", "--command-config", self.file(text, encoding))
            self.assertEqual((listed.stdout, listed.stderr), ("t\n", ""))
            self.tool("highwater", "produce", "t", "--command-config", self.file(text, encoding), data="a\nb\nc\n")
            self.assertEqual(self.ends(), [count] * 3)

    def test_settings_without_effect_are_reported_once(self) -> None:
        config = self.file("lingr.ms=1\npartitioner.class=com.example.Own\n")
        for command in (("kafka-console-producer", "--topic", "t"), ("highwater", "produce", "t"), ("highwater", "topic", "list")):
            warnings = self.tool(*command, "--command-config", config).stderr
            self.assertEqual(warnings.count("Did you mean linger.ms?"), 1, warnings)
            self.assertEqual(warnings.count("partitioner.class has no effect"), 1, warnings)

    def test_the_produce_command_commits_its_input_as_one_transaction(self) -> None:
        self.tool("highwater", "produce", "t", "--command-config", self.file("transactional.id=verb\n"), data="a\nb\n")
        read = self.tool("kafka-console-consumer", "--topic", "t", "--from-beginning", "--isolation-level", "read_committed", "--max-messages", "2")
        self.assertEqual(read.stdout, "a\nb\n")


class Racks(NodeTest):
    def test_records_without_a_key_stay_in_the_rack_if_it_has_a_leader(self) -> None:
        cluster = Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"})
        for number, rack in (1, "east"), (2, "west"):
            cluster.nodes[number].add_settings({"broker.rack": rack})
        self.enterContext(cluster)
        target = ("--bootstrap-server", cluster.nodes[1].bootstrap, "--topic")
        for rack, expected in ("west", [False, True, True]), ("north", [True, True, True]), ("", [False, False, False]):
            topic = f"from-{rack}"
            cluster.create_topic(topic, [[1], [2], [2]])
            until(PATIENCE, "the topic on both brokers", lambda topic=topic: all(placements_on(node, topic) for node in cluster.brokers()))
            done = run("producer-perf-test", *target, topic, "--num-records", "200", "--record-size", "100", "--throughput", "-1",
                       "--command-property", "batch.size=1", "partitioner.rack.aware=true", *([f"client.rack={rack}"] if rack else []))
            self.assertEqual("needs client.rack" in done.stderr, not rack, done.stderr)
            self.assertEqual([not line.endswith(":0") for line in run("get-offsets", *target, topic).stdout.split()], expected)


class Library(NodeTest):
    def test_two_threads_produce_with_little_memory_and_oversized_batches(self) -> None:
        program = built_program("library_round_trip")
        done = subprocess.run([program, f"127.0.0.1:{self.dev().port}"], capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual((done.returncode, done.stderr), (0, ""))


if __name__ == "__main__":
    unittest.main()
