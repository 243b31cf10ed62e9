"""A stock client against a node: kcat produces, reads back and lists."""

import os
import shutil
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.waiting import PATIENCE, until


def kcat(*arguments, data=None):
    return subprocess.run(["kcat", *arguments], input=data, capture_output=True, timeout=PATIENCE)


@unittest.skipUnless(shutil.which("kcat"), "kcat is not installed")
class Kcat(NodeTest):
    def round_trip(self, node, topic, *options):
        address = f"127.0.0.1:{node.port}"
        lines = b"".join(b"key%d:value %d\n" % (number, number) for number in range(1000))
        sent = kcat("-P", "-b", address, "-t", topic, "-K", ":", *options, data=lines)
        self.assertEqual(sent.returncode, 0, sent.stderr.decode() + node.output)
        with node.connect() as client:  # with acks=0, the producer ends before its records are committed
            until(PATIENCE, "the last record", lambda: client.fetch(topic, 0, 0)[1] >= 1000)
        read = kcat("-C", "-b", address, "-t", topic, "-o", "beginning", "-e", "-q", "-K", ":")
        self.assertEqual(read.returncode, 0, read.stderr.decode())
        self.assertEqual(read.stdout, lines)

    def test_records_come_back_with_every_codec_and_acks(self):
        node = self.dev()
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            for acks in ("0", "1", "all"):
                self.round_trip(node, f"{codec}-{acks}", "-z", codec, "-X", f"acks={acks}")
        self.assertEqual(node.stop(), 0, node.output)

    def test_what_a_client_compresses_is_compressed_on_disk(self):
        """librdkafka sends lz4 uncompressed, without a word, to a server that does not advertise FindCoordinator 0."""
        node = self.dev()
        for codec, number in (("gzip", 1), ("snappy", 2), ("lz4", 3), ("zstd", 4)):
            self.round_trip(node, codec, "-z", codec)
            with open(os.path.join(self.data, f"{codec}-0", f"{0:020}.log"), "rb") as log:
                attributes = int.from_bytes(log.read(23)[21:23], "big")
            self.assertEqual(attributes & 7, number, codec)

    def test_an_idempotent_producer_is_served(self):
        node = self.dev()
        self.round_trip(node, "once", "-X", "enable.idempotence=true")

    def test_the_cluster_is_listed(self):
        node = self.dev()
        self.round_trip(node, "listed")
        listed = kcat("-L", "-b", f"127.0.0.1:{node.port}")
        self.assertIn(b'topic "listed" with 1 partitions', listed.stdout)
        self.assertIn(b"broker 1 at localhost:%d" % node.port, listed.stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
