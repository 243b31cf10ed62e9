"""The admin tools with files as people save them, Java's patterns and formatters, and a broker that is down."""

import json
import os
import re
import struct
import subprocess
import unittest

from tests.cli.support.tools import ToolTest
from tests.harness.clusters import Cluster, placements_of, placements_on
from tests.harness.paths import BINARY, built_program
from tests.harness.servers import free_port, free_ports
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, txn_client

LONG = "net.example.shipping.parcels.scanned.v2"


class OneNode(ToolTest):
    def setUp(self):
        super().setUp()
        self.port = self.dev("--override", "offsets.topic.num.partitions=1", "--override", "transaction.state.log.num.partitions=1",
                             "--override", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                             "--override", "super.users=User:ANONYMOUS").port
        for topic in (LONG, "parcels"):
            self.write(topic, [b"x"] * 9)

    def reset(self, content, *words):
        return self.groups("--reset-offsets", "--group", "g", "--from-file", self.file("offsets.csv", content), *words)

    def test_saved_csv_files_read_like_the_clean_one(self):
        clean = f"{LONG},0,3\nparcels,0,4\n"
        for content in (clean, clean.replace(LONG, f'"{LONG}"') + "\n", re.sub(r"[^,\n]+", r'"\g<0>"', clean), "\ufeff" + clean,
                        clean.replace("\n", "\r\n\r\n"), "sep=;\n" + clean.replace(",", ";") + ";;\n", clean.replace(",", " , "),
                        clean.replace(",", "\t").encode(), "Topic,Partition,Offset\n" + clean,
                        f"offset;group;topic;partition\n3;g;{LONG};0\n4;g;parcels;0"):
            with self.subTest(content):
                self.assertEqual(self.reset(content, "--dry-run", "--export"), clean + "\n")

    def test_an_export_of_several_groups_is_read_back(self):
        odd = 'night "shift", ü; b'
        exported = self.groups("--reset-offsets", "--group", "g", "--group", odd, "--topic", "parcels", "--to-offset", "6", "--dry-run", "--export")
        self.reset(exported, "--group", odd, "--execute")
        self.assertEqual((self.committed("g"), self.committed(odd)), ([6], [6]))

    def test_a_wrong_csv_row_is_named_and_no_group_changes(self):
        self.reset("parcels,0,1", "--execute")
        for row, cause in (("h,parcles,0,2", "topic 'parcles' does not exist"), ("h,parcels,5,2", "topic 'parcels' has no partition 5"),
                           ("h,parcels,0,1,500", "expected 4 fields"), ("h,parcels,0,1.5E+3", "'1.5E+3' is not an offset"),
                           (f"h,{'x' * 40_000},0,2", "a field is longer"),
                           ("g,parcels,0,8", "parcels-0 has another offset on line 1"), ('"h,parcels,0,2', "a quote is never closed")):
            self.assertIn(f"offsets.csv, line 3: {cause}", self.reset(f"g,parcels,0,7\n\n{row}\n", "--group", "h", "--execute"))
            self.assertEqual(self.committed("g"), [1])

    def test_a_date_needs_no_leading_zeros(self):
        for year, offset in ((2001, 0), (2999, 9)):
            self.groups("--reset-offsets", "--group", "g", "--topic", "parcels", "--to-datetime", f"{year}-2-3T4:05:06.0", "--execute")
            self.assertEqual(self.committed("g"), [offset])

    def test_patterns_look_ahead_and_behind(self):
        for pattern in ("^(?!net|__).*", r"[^_].*(?<!\.v2)"):
            self.assertEqual(self.tool("topics", "--list", "--topic", pattern).stdout, "parcels\n")
            self.assertEqual(self.tool("get-offsets", "--topic", pattern).stdout, "parcels:0:9\n")
        self.write("zones", [b"north"])
        self.assertEqual(self.tool("console-consumer", "--include", "(?!.*parcels).*", "--from-beginning", "--max-messages", "1").stdout, "north\n")
        self.assertIn("match limit", self.tool("topics", "--delete", "--topic", r"parcels|(.+)+\s", status=1).stdout)
        self.assertIn("parcels", self.tool("topics", "--list").stdout.split())

    def test_every_tool_names_the_place_of_a_json_error(self):
        plan = '"partitions": [{"topic": "parcels", "partition": 0, "replicas": [1]}]'
        for words, member in ((["reassign-partitions", "--execute", "--reassignment-json-file"], plan),
                              (["reassign-partitions", "--verify", "--reassignment-json-file"], plan),
                              (["reassign-partitions", "--generate", "--broker-list", "1", "--topics-to-move-json-file"], '"topics": [{"topic": "parcels"}]'),
                              (["delete-records", "--offset-json-file"], plan.replace('"replicas": [1]', '"offset": 2')),
                              (["leader-election", "--election-type", "preferred", "--path-to-json-file"], plan)):
            good = f'{{"version": 1,\n{member}\n}}'
            done = self.tool(*words, self.file("plan.json", good.replace('{"topic"', '{"dry_run": 1, "topic"')), status=1)
            self.assertRegex(done.stdout + done.stderr, r'line 2, column \d+: the field "dry_run" is none of')
            done = self.tool(*words, self.file("plan.json", good.replace("]\n}", "],\n}")), status=1)
            self.assertIn("plan.json, line 3, column 1: not valid JSON: unexpected '}'", done.stdout + done.stderr)
            done = self.tool(*words, self.file("plan.json", f"\ufeff{good}\nKeep this for the rollback\n".replace("\n", "\r\n")))
            self.assertIn("parcels", done.stdout)
            self.assertIn("line 4, column 1: ignoring the text", done.stderr)

    def test_delete_records_names_an_unknown_topic_and_applies_no_part_of_a_bad_file(self):
        def delete(*entries, status):
            plan = {"partitions": [{"topic": topic, "partition": index, "offset": 5} for topic, index in entries]}
            return self.tool("delete-records", "--offset-json-file", self.file("delete.json", json.dumps(plan)), status=status)

        self.assertRegex(delete(("parcles", 0), status=0).stdout, "parcles-0\terror: .*UnknownTopicOrPartition")
        self.assertIn("is longer", delete((LONG, 0), ("x" * 40_000, 0), status=1).stderr)
        self.assertIn("out of range", delete((LONG, 0), ("parcels", 2**32), status=1).stderr)
        self.assertEqual(self.tool("get-offsets", "--time", "earliest").stdout.split(), [f"{LONG}:0:0", "parcels:0:0"])

    def test_the_library_administers_while_an_offset_is_pending(self):
        speaker = group_client.Speaker(self.port)
        self.addCleanup(speaker.close)
        group_client.commit(speaker, "pending", {"parcels": {0: 2}})
        producer = txn_client.Producer(speaker, "copier", joins=True)
        self.assertEqual((producer.begin(600_000), producer.put_offset("pending", "parcels", 0, 5)), (0, 0))
        self.assertEqual(self.committed("pending"), [2])
        done = subprocess.run([built_program("admin_api")], capture_output=True, text=True, timeout=PATIENCE,
                              env=os.environ | {"BOOTSTRAP_SERVERS": f"127.0.0.1:{self.port}"})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def formatted(self, topic, formatter):
        count = self.tool("get-offsets", "--topic", topic).stdout.strip().split(":")[-1]
        done = self.tool("console-consumer", "--topic", topic, "--from-beginning", "--max-messages", count, "--formatter-property",
                         "line.separator=|", "--formatter", f"org.apache.kafka.tools.consumer.{formatter}MessageFormatter")
        return [json.loads(text) for text in done.stdout.split("|")[:-1]]

    def test_formatters_print_internal_topics_as_json(self):
        self.reset("parcels,0,4", "--execute")
        self.groups("--delete", "--group", "g")
        member = group_client.ClassicMember(self.port, "sorters", "sorter", ["parcels"])
        self.addCleanup(member.speaker.close)
        group_client.gather([member], [{"parcels": [0]}])
        commit, tombstone = self.formatted("__consumer_offsets", "Offsets")
        self.assertEqual(commit["key"], {"type": 1, "data": {"group": "g", "topic": "parcels", "partition": 0}})
        self.assertEqual((commit["value"]["data"]["offset"], tombstone["value"]), (4, None))
        self.assertEqual(self.formatted("__consumer_offsets", "GroupMetadata")[-1]["value"]["data"]["members"][0]["clientId"], "sorter")
        self.tool("console-producer", "--topic", "parcels", "--command-property", "transactional.id=loader", data="y\n")
        first = self.formatted("__transaction_state", "TransactionLog")[0]
        self.assertEqual((first["key"], first["value"]["data"]["transactionStatus"]), ({"type": 0, "data": {"transactionalId": "loader"}}, "Empty"))

    def test_windowed_deserializers_print_key_and_window(self):
        for kind, serde, value, text in (("Time", "String", b"eu" + struct.pack(">q", 1000), "[eu@1000/1500]"),
                                         ("Session", "Integer", struct.pack(">iqq", 7, 90, 20), "[7@20/90]")):
            self.write(kind, [value])
            done = self.tool("console-consumer", "--topic", kind, "--from-beginning", "--max-messages", "1",
                             "--value-deserializer", f"org.apache.kafka.streams.kstream.{kind}WindowedDeserializer",
                             "--formatter-property", "value.deserializer.window.size.ms=500", "--formatter-property",
                             f"value.deserializer.windowed.inner.deserializer.class=org.apache.kafka.common.serialization.Serdes${serde}Serde")
            self.assertEqual(done.stdout, text + "\n")


class BrokerDown(ToolTest):
    def test_a_broker_that_advertises_a_closed_port_is_named(self):
        self.port = free_ports(2)
        self.begin("dev", "--data", self.data, "--port", str(self.port),
                   "--override", f"advertised.listeners=PLAINTEXT://127.0.0.1:{free_port()}").wait_ready()
        self.tool("topic", "create", "parcels")
        until(PATIENCE, "the topic", lambda: "parcels" in self.tool("topics", "--list").stdout)
        for verb in ("topic", "group"):
            self.refused(self.tool(verb, "list", status=1), 1, "Broker 1", "advertised.listeners")

    def test_tools_return_what_the_live_brokers_have(self):
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}))
        self.port = cluster.nodes[1].port
        cluster.create_topic("__consumer_offsets", [[1]] * 50)
        cluster.create_topic("split", [[1], [2], [1]])
        cluster.create_topic("mirrored", [[1, 2]])
        until(PATIENCE, "the topics on both brokers", lambda: all(placements_on(node, "mirrored") for node in cluster.brokers()))
        self.write("split", [b"x"] * 4)
        self.groups("--reset-offsets", "--group", "g", "--topic", "split:0,1", "--to-earliest", "--execute")
        cluster.nodes[2].kill()
        until(PATIENCE, "a partition without leader", lambda: placements_of(cluster, "split")[1].leader == -1)

        rows = [line.split()[2:6] for line in self.groups("--describe", "--group", "g").splitlines() if line.startswith("g ")]
        self.assertEqual(rows, [["0", "0", "4", "4"], ["1", "0", "-", "-"]])
        shown = self.tool("group", "show", "g", "--output", "json")
        self.assertEqual([row["lag"] for row in json.loads(shown.stdout)["partitions"]], [4, None])
        offsets = self.tool("get-offsets", "--topic", "split")
        self.assertEqual(offsets.stdout.split(), ["split:0:4", "split:2:0"])
        for done in (shown, offsets, self.tool("topic", "list"), self.tool("topic", "show", "split")):
            self.assertRegex(done.stderr, "split-1 .*no leader")

        plan = self.file("delete.json", json.dumps({"partitions": [{"topic": "split", "partition": index, "offset": -1} for index in (0, 1)]}))
        self.assertRegex(self.tool("delete-records", "--offset-json-file", plan).stdout, "split-0\tlow_watermark: 4\n.*split-1\terror: .*no leader")

        plan = self.file("plan.json", json.dumps({"partitions": [{"topic": "mirrored", "partition": 0, "replicas": [1]}]}))
        moved = self.tool("reassign-partitions", "--execute", "--throttle", "654321", "--reassignment-json-file", plan)
        self.assertIn("Successfully started", moved.stdout)
        self.assertIn("Broker 2 is not running", moved.stderr)
        until(PATIENCE, "the throttle of broker 1", lambda: "throttled.rate" in self.tool("configs", "--describe", "--broker", "1").stdout)
        until(PATIENCE, "the move", lambda: "is completed" in self.tool("reassign-partitions", "--verify", "--reassignment-json-file", plan).stdout)


if __name__ == "__main__":
    unittest.main()
