"""`highwater mirror` between two clusters, each with a Connect worker."""

import contextlib
import json
import os
import pty
import shutil
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from typing import Any

from tests.harness.connect.connect_api import cluster_settings, consume, create, path_of, produce, wait_for_states
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority
from tests.harness.services import Platform, services_program, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.txn_client import Producer
from tests.mirror.support.old_broker import OldBroker, legacy_message

BROKER = {"log.cleaner.backoff.ms": "50", "highwater.cores": "1", "transaction.state.log.num.partitions": "1", "offsets.topic.num.partitions": "1"}


class MirrorTest(unittest.TestCase):
    is_secure = False

    @classmethod
    def setUpClass(cls) -> None:
        cls.source = cls.enterClassContext(Platform(BINARY, BROKER, secure=cls.is_secure))
        cls.target = cls.enterClassContext(Platform(BINARY, BROKER, secure=cls.is_secure))
        cls.worker = cls.target.start("connect", cluster_settings("connect"))
        cls.source_file = write_properties(os.path.join(cls.source.folder, "source.properties"), {"bootstrap.servers": cls.source.bootstrap})

    def mirror(self, *words: str, status: int = 0, **options: Any) -> str:
        login = ["--command-config", self.target.client_file] if self.is_secure else []
        done = self.target.command("mirror", *words, *login, *([] if "--url" in words else ["--url", self.worker.url]),
                                   **{"stdin": subprocess.DEVNULL} | options)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return str(done.stdout if "json" in words else done.stdout + done.stderr)

    def json_of(self, *words: str, status: int = 0) -> Any:
        return json.loads(self.mirror(*words, "-o", "json", status=status))

    def wait_for_status(self, name: str, **wanted: object) -> Any:
        def look() -> Any:
            status = json.loads(self.target.command("mirror", "status", name, "--url", self.worker.url, "-o", "json").stdout)
            return all((status["partitions"][0] if status["partitions"] else {}).get(key, "") == value for key, value in wanted.items()) and status

        return until(PATIENCE, f"{name} with {wanted}", look)

    def start(self, name: str, records: int = 3, *settings: str) -> None:
        """A topic with one partition, and a mirror of that name which has copied it."""
        self.source.tool("topic", "create", name, "--partitions", "1", *(f"--config={setting}" for setting in settings))
        produce(self.source.bootstrap, name, [f"key{n}:value{n}" for n in range(records)], "-K", ":")
        self.assertRegex(self.mirror("create", name, "--source", self.source_file, "--topics", name), f"^Created mirror '{name}' with 1 topic.\n")
        self.addCleanup(self.target.command, "mirror", "delete", name, "--yes", "--url", self.worker.url)
        self.wait_for_status(name, copied=records, lag=0)

    def transactions(self, name: str) -> Producer:
        speaker = Speaker(self.source.node.port)
        self.addCleanup(speaker.close)
        producer = Producer(speaker, name, False)
        self.assertEqual(producer.begin(), 0)
        return producer

    def partitions_of(self, name: str, *words: str) -> list[Any]:
        """The parts of a verification that finds no difference, without that of the settings."""
        return [part for part in self.json_of("verify", name, *words) if part["name"] != "settings"]

    def findings(self, name: str, status: int = 1) -> list[str]:
        return [finding for part in self.json_of("verify", name, status=status) for finding in part["findings"]]


class Commands(MirrorTest):
    def test_status_shows_the_lag_of_a_paused_mirror_and_verify_accepts_it(self) -> None:
        self.start("lagging")
        self.assertEqual(self.mirror("pause", "lagging"), "Paused mirror 'lagging'.\n")
        self.wait_for_status("lagging", state="paused", lag=0)
        produce(self.source.bootstrap, "lagging", ["d", "e"])
        status = self.wait_for_status("lagging", copied=3, source_end=5, lag=2)
        self.assertEqual((status["state"], status["lag"]), ("paused", 2))
        self.assertGreaterEqual(status["lag_seconds"], 0)
        self.assertRegex(self.mirror("status", "lagging"), r"(?m)^lagging +0 +paused +3 +5 +2 +\d+\.\d$")
        self.assertIn("has not caught up", self.mirror("status", "lagging", "--wait", "--timeout", "1", status=1))
        self.assertRegex(self.mirror("list"), r"(?m)^lagging +paused +1 +2 +\d+\.\d +0$")
        self.assertRegex(self.mirror("verify", "lagging"), r"(?m)^lagging-0 +equal +3 +2$")
        self.mirror("create", "lagging", "--source", self.source_file, "--topics", "lagging", "--replace")
        self.assertEqual(self.json_of("status", "lagging")["state"], "paused")
        self.assertEqual(self.json_of("resume", "lagging"), {"mirror": "lagging", "resumed": True})
        self.wait_for_status("lagging", copied=5, lag=0, lag_seconds=0)
        self.assertIn("Did you mean 'lagging'?", self.mirror("status", "laging", status=1))
        self.assertIn("Add --yes", self.mirror("delete", "lagging", status=1))
        self.mirror("delete", "lagging", "--yes")
        self.assertEqual(self.json_of("list"), [])
        self.assertEqual(len(consume(self.target.bootstrap, "lagging")), 5)

    def test_a_failover_names_a_partition_that_was_not_checked_for_missed_tombstones(self) -> None:
        self.start("unchecked", 3, "cleanup.policy=compact")
        (stored,) = until(PATIENCE, "the partition's state", lambda: [
            one for one in self.worker.get(path_of("unchecked", "offsets")).json()["offsets"] if "position" in one["offset"]])
        self.worker.put(path_of("unchecked", "stop"))
        wait_for_states(self.worker, "unchecked", "STOPPED")
        stored["offset"]["needs_audit"] = True
        until(PATIENCE, "the changed state", lambda: self.worker.request("PATCH", path_of("unchecked", "offsets"), {"offsets": [stored]}).status == 200)
        self.assertIn("unchecked-0: not yet checked for missed tombstones", self.mirror("failover", "unchecked", "--yes"))

    def test_verify_leaves_out_aborted_records_and_keeps_its_rate(self) -> None:
        self.start("mixed")
        producer = self.transactions("mixed")
        for commits in False, True, False:
            self.assertEqual((producer.put("mixed", 0, [b"x" * 20_000] * 2), producer.end(commits)), (0, 0))
        for codec in "gzip", "zstd":
            produce(self.source.bootstrap, "mixed", ["y" * 500] * 2, "-z", codec, "-H", "trace=1")
        self.wait_for_status("mixed", copied=16)
        began = time.monotonic()
        self.assertEqual([(part["result"], part["checked"], part["lag"]) for part in self.partitions_of("mixed", "--rate", "320000")],
                         [("equal", 9, 0)])
        self.assertGreater(time.monotonic() - began, 0.5)
        self.assertIn("is not the mirror's target", self.mirror("verify", "mixed", "-b", self.source.bootstrap, status=1))
        self.assertIn("is not the mirror's source", self.mirror("verify", "mixed", "--source-server", self.target.bootstrap, status=1))

    def test_verify_finds_other_content_and_deleted_records(self) -> None:
        self.start("changed")
        self.worker.put(path_of("changed", "pause"))  # the command also works on a connector that Connect has paused
        until(PATIENCE, "the pause", lambda: self.json_of("status", "changed")["state"] == "paused")
        self.mirror("pause", "changed")
        self.target.tool("configs", "--alter", "--topic", "changed", "--delete-config", "highwater.mirror")
        until(PATIENCE, "a foreign record", lambda: subprocess.run(
            ["kcat", "-P", "-b", self.target.bootstrap, "-t", "changed"], input=b"forged\n", capture_output=True, timeout=PATIENCE).returncode == 0)
        produce(self.source.bootstrap, "changed", ["true"])
        self.delete_records(self.target, "changed", 2)
        self.assertEqual(self.findings("changed"), ["offset 3: 1 record with different content in the copy",
                                                    "offsets 0 to 1: 2 records removed from the copy, but not by the target topic's retention"])
        self.source.tool("topic", "delete", "changed", "--yes")
        produce(self.source.bootstrap, "changed", ["again"])
        self.assertIn("the source has recreated this topic", self.findings("changed")[0])

    def delete_records(self, platform: Platform, topic: str, before: int) -> None:
        plan = Path(platform.folder, "delete.json")
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": before}]}), encoding="utf-8")
        platform.tool("delete-records", "--offset-json-file", str(plan))

    def test_verify_accepts_compaction_on_one_side(self) -> None:
        self.start("table", 3, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
        self.mirror("pause", "table")

        def is_compacted() -> bool:
            produce(self.source.bootstrap, "table", ["key0:later"], "-K", ":")
            return bool(consume(self.source.bootstrap, "table")[0]["offset"] == 1)

        until(PATIENCE, "the source's compaction", is_compacted)
        self.assertEqual([(part["result"], part["checked"]) for part in self.partitions_of("table")], [("equal", 2)])

    def test_verify_reads_an_old_throttled_source_and_finds_its_damage(self) -> None:
        broker = self.enterContext(contextlib.closing(OldBroker("old")))
        broker.log = [(-1, legacy_message(offset, b"legacy")) for offset in range(2)]
        broker.append(record_batch([b"current"]))
        self.mirror("create", "old", "--source", self.source_file, "--source-server", broker.bootstrap, "--topics", "old")
        self.addCleanup(self.mirror, "delete", "old", "--yes")
        self.assertIn("old: the setting redpanda.remote.read is not copied", self.mirror("status", "old", "--wait"))
        self.mirror("failover", "old", "--yes")
        broker.throttled_fetches = 3
        self.assertRegex(self.mirror("verify", "old"), r"(?m)^old-0 +equal +3 ")
        broker.log[1:] = [(-1, legacy_message(1, b"legacy")[:-1] + b"!")]
        self.assertEqual(self.findings("old"), ["offset 2: copied, but now beyond the source's end offset", "the source has a damaged batch at offset 1"])

    def test_a_client_certificate_needs_no_file_on_the_worker(self) -> None:
        authority = Authority(os.path.join(self.source.folder, "authority"))
        identity = authority.issue("/CN=any")
        node = Node(os.path.join(self.source.folder, "mutual"), BINARY,
                    BROKER | authority.pem_settings(identity) | {"inter.broker.listener.name": "SSL", "ssl.client.auth": "required",
                                                                 "listener.security.protocol.map": "SSL:SSL,CONTROLLER:PLAINTEXT"})
        node.format()
        node.start()
        self.addCleanup(node.kill)
        subprocess.run(["openssl", "pkcs12", "-export", "-in", identity, "-passout", "pass:store-secret", "-out", identity + ".p12"], check=True)
        file = write_properties(identity + ".properties", authority.pem_settings() | {
            "security.protocol": "SSL", "ssl.keystore.type": "PKCS12", "ssl.keystore.location": identity + ".p12",
            "ssl.keystore.password": "store-secret", "ssl.key.password": "store-secret"})
        subprocess.run([BINARY, "produce", "mutual", "-b", node.bootstrap, "--command-config", file], input=b"one\n", check=True,
                       capture_output=True, timeout=PATIENCE)
        self.mirror("create", "mutual", "--source", file, "--source-server", node.bootstrap, "--topics", "mutual")
        self.addCleanup(self.mirror, "delete", "mutual", "--yes")
        self.mirror("status", "mutual", "--wait")
        self.assertRegex(self.mirror("verify", "mutual"), r"(?m)^mutual-0 +equal +1 +0$")
        plaintext = write_properties(identity + ".plaintext", {"bootstrap.servers": node.bootstrap})
        self.assertIn("set security.protocol in the file of --source", self.mirror("verify", "mutual", "--source", plaintext, status=1))
        shown = self.target.command("connector", "show", "mutual", "--url", self.worker.url).stdout
        self.assertIn("ssl.keystore.key=[hidden]", shown)
        self.assertNotRegex(shown + self.worker.output, "PRIVATE KEY|store-secret")

    def test_a_loss_is_reported_until_it_is_accepted_and_afterwards(self) -> None:
        self.start("overtaken")
        self.assertIn("no loss to accept", self.mirror("resume", "overtaken", "--accept-loss", status=1))
        self.mirror("pause", "overtaken")
        produce(self.source.bootstrap, "overtaken", ["d", "e", "f", "g"])
        self.delete_records(self.source, "overtaken", 5)
        self.mirror("resume", "overtaken")
        self.wait_for_status("overtaken", state="failed")
        self.assertRegex(self.mirror("status", "overtaken", status=1), r"(?m)^overtaken-0: .*3")
        loss = ["offsets 3 to 4: removed from the source, and never copied"]
        self.assertEqual(self.findings("overtaken"), loss)
        self.assertIn("was not promoted", self.mirror("promote", "overtaken", status=1))
        self.wait_for_status("overtaken", state="failed")
        self.delete_records(self.source, "overtaken", 6)  # retention goes on meanwhile
        loss = ["offsets 3 to 5: removed from the source, and never copied"]
        self.mirror("resume", "overtaken", "--accept-loss", "--yes")
        self.assertEqual(self.wait_for_status("overtaken", copied=7)["notes"], ["overtaken-0: " + loss[0]])
        self.assertEqual(self.findings("overtaken"), loss)

    def test_a_mirror_whose_source_is_silent_is_cut_off(self) -> None:
        self.start("silent")
        self.source.broker.kill()
        self.addCleanup(lambda: self.source.broker.process.poll() is None or self.source.start_broker())

        def listed() -> Any:
            time.sleep(0.5)
            return next((row["state"], row["problems"]) for row in self.json_of("list") if row["name"] == "silent")

        until(PATIENCE, "the cut", lambda: listed() == ("cut_off", 1))
        self.assertRegex(self.mirror("status", "silent", status=1), r"cut off: its source has not responded for \d+ s\.")
        self.assertEqual(self.worker.get(path_of("silent", "report")).json()["problem"]["kind"], "stalled")
        self.source.start_broker()
        until(PATIENCE, "the source", lambda: listed() == ("mirroring", 0))

    def test_failover_reports_the_known_tail_and_verify_all_of_it(self) -> None:
        self.start("site")
        self.mirror("pause", "site")
        produce(self.source.bootstrap, "site", ["d", "e"])
        self.wait_for_status("site", source_end=5)
        self.source.broker.kill()
        self.addCleanup(lambda: self.source.broker.process.poll() is None or self.source.start_broker())
        self.wait_for_status("site", lag=None, lag_seconds=None)
        self.assertRegex(self.mirror("status", "site"), r"(?m)^site +paused +1 +unknown +unknown")
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, b"n\ny\n")
        failover = [BINARY, "mirror", "failover", "site", "--url", self.worker.url]
        declined, confirmed = (subprocess.run(failover, stdin=theirs, stderr=theirs, stdout=subprocess.PIPE, text=True, timeout=PATIENCE, check=False)
                               for _ in range(2))
        self.assertEqual((declined.returncode, confirmed.returncode), (1, 0))
        self.assertIn("site-0: offsets 3 to 4: not copied", confirmed.stdout)
        (partition,) = self.json_of("failover", "site")["partitions"]
        self.assertEqual((partition["end"], partition["source_end"], partition["missing"]), (3, 5, 2))
        produce(self.target.bootstrap, "site", ["new"])
        self.assertIn("failed over", self.mirror("resume", "site", status=1))

        self.source.start_broker()
        producer = self.transactions("site")
        for commits in False, True:
            self.assertEqual((producer.put("site", 0, [b"late"]), producer.end(commits)), (0, 0))
        until(PATIENCE, "the marker", lambda: len(consume(self.source.bootstrap, "site")) == 6)
        self.assertEqual(producer.put("site", 0, [b"undecided"]), 0)
        self.assertEqual(self.findings("site"), ["offsets 3 to 7: 3 records on the source but never copied",
                                                 "offset 9: never copied, and not readable until a transaction on the source ends"])

    def test_a_failover_does_not_count_a_recreated_topic_by_the_old_offsets(self) -> None:
        self.start("reborn")
        self.source.tool("topic", "delete", "reborn", "--yes")
        self.source.tool("topic", "create", "reborn", "--partitions", "1")
        produce(self.source.bootstrap, "reborn", list("vwxyz"))
        self.wait_for_status("reborn", state="failed", source_end=5)
        result = self.json_of("failover", "reborn", "--yes", status=1)
        self.assertEqual([(row["end"], row["missing"]) for row in result["partitions"]], [(3, None)])
        self.assertIn("reborn-0: no record of the source's new topic was copied", result["notes"])
        self.assertIn("5 records of the new topic on the source but never copied", self.findings("reborn"))
        repeated = self.json_of("failover", "reborn", status=1)
        self.assertEqual(([row["missing"] for row in repeated["partitions"]], repeated["notes"]), ([None], result["notes"]))

    def test_a_replace_names_the_topics_that_stay_failed_over(self) -> None:
        self.start("drilled")
        self.mirror("failover", "drilled", "--topic", "drilled", "--yes")
        produce(self.target.bootstrap, "drilled", ["drill"])
        produce(self.source.bootstrap, "drilled", ["d", "e"])
        options = ("--source", self.source_file, "--topics", "drilled", "--set-aside")
        self.assertRegex(self.mirror("create", "drilled", *options, "--replace"), "failed over, and stay so: drilled. .*another mirror")
        self.mirror("create", "drilled-again", *options)
        self.addCleanup(self.mirror, "delete", "drilled-again", "--yes")
        self.wait_for_status("drilled-again", copied=5, lag=0)
        self.assertEqual(self.findings("drilled-again", status=0), [])

    def test_one_topic_is_promoted_and_comes_back(self) -> None:
        self.start("moved")
        self.source.tool("topic", "create", "stays", "--partitions", "1")
        self.mirror("create", "moved", "--source", self.source_file, "--topics", "moved", "--topics", "stays", "--replace",
                    "--set", "mirror.promote.quiet.ms=0")
        old_worker = self.source.start("connect", cluster_settings("old"))
        self.addCleanup(old_worker.kill)
        back = ("failback", "moved", "--to-url", old_worker.url, "--source", self.source_file, "--source-server", self.target.bootstrap)
        self.assertIn("nothing to fail back", self.mirror(*back, status=1))
        self.assertIn("no mirrored topic 'move'", self.mirror("promote", "moved", "--topic", "move", status=1))
        self.assertEqual([(row["topic"], row["end"], row["missing"]) for row in self.json_of("promote", "moved", "--topic", "moved")["partitions"]],
                         [("moved", 3, 0)])
        produce(self.target.bootstrap, "moved", ["written at the target"])
        produce(self.source.bootstrap, "stays", ["still mirrored"])
        until(PATIENCE, "the other topic", lambda: consume(self.target.bootstrap, "stays"))
        self.assertEqual(self.mirror(*back), "Created mirror 'moved-back' with 1 topic.\n")
        until(PATIENCE, "the way back", lambda: len(consume(self.source.bootstrap, "moved")) == 4)
        self.assertRegex(self.mirror("verify", "moved-back", "--url", old_worker.url), r"(?m)^moved-0 +equal +4 +0$")
        self.assertEqual(self.findings("moved", status=0), [])

        loop = self.mirror("create", "loop", "--url", old_worker.url, "--source", self.source_file, "--source-server", self.target.bootstrap,
                           "--topics", "stays", status=1)
        self.assertRegex(loop, r"(?s)stays.*loop of mirrors.*Mirror 'loop' was not created")

    def test_a_refused_mirror_leaves_nothing_behind(self) -> None:
        for name in "taken", "taken.not":
            self.source.tool("topic", "create", name, "--partitions", "1")
        produce(self.target.bootstrap, "taken", ["other data"])
        refused = ("create", "refused", "--source", self.source_file, "--topics")
        self.assertIn("No topic", self.mirror(*refused, "take", status=1))
        self.assertRegex(self.mirror(*refused, "taken.*", status=1), r"(?s)taken holds unrelated data.*Mirror 'refused' was not created")
        self.assertIn("comma", self.mirror(*refused, "t{1,2}aken", status=1))
        self.assertIn("topics", self.mirror(*refused, "*", status=1))
        self.assertIn("loop", self.mirror(*refused, "taken", "--source-server", self.target.bootstrap, status=1))
        self.assertNotIn("refused", self.worker.get("/connectors").json())
        self.assertNotIn("taken.not", self.target.tool("topic", "list"))

        produce(self.source.bootstrap, "_schemas", ["excluded by default"])
        self.addCleanup(self.source.tool, "topic", "delete", "_schemas", "--yes")
        self.assertRegex(self.mirror(*refused, "taken.*|_schemas", "--exclude-topics", "taken"),
                         r"with 1 topic.\ntopics: _schemas, taken are not copied: .*\nschemas: Not copied, because schema.registry.url is not set")
        self.assertEqual([part["name"] for part in self.partitions_of("refused")], ["taken.not-0"])
        self.addCleanup(self.mirror, "delete", "refused", "--yes")
        self.assertIn("already exists", self.mirror(*refused, "taken", status=1))
        self.assertIn("was not changed", self.mirror(*refused, "nothing", "--replace", status=1))
        self.assertEqual(self.worker.get(path_of("refused", "config")).json()["topics"], "taken.*|_schemas")

        create(self.worker, "datagen", {"connector.class": "DatagenConnector", "kafka.topic": "generated", "quickstart": "users", "iterations": "1"})
        self.addCleanup(self.worker.delete, path_of("datagen"))
        self.assertIn("is not an offset-preserving mirror", self.mirror("delete", "datagen", "--yes", status=1))


class Secure(MirrorTest):
    is_secure = True

    def test_a_providers_file_works_on_a_worker_without_files_and_its_secret_stays_hidden(self) -> None:
        password = 'very"secret\\word'
        user, _ = self.source.add_user("reader", password)
        self.source.tool("topic", "create", "orders", "--partitions", "1")
        self.source.tool("produce", "orders", input="one\n")
        download = Path(self.source.folder, "download")
        download.mkdir()
        shutil.copy(self.source.ca, download / "ca.pem")
        settings = {"bootstrap.servers": f"localhost:{self.source.node.port}", "security.protocol": "SASL_SSL", "sasl.mechanisms": "SCRAM-SHA-512",
                    "sasl.username": user, "sasl.password": password, "ssl.ca.location": "ca.pem", "acks": "all"}
        file = write_properties(download / "client.properties", settings)
        words = ("create", "secure", "--source", str(file), "--topics", "orders")
        self.source.allow(user, "Describe", "--topic", "orders")
        said = self.mirror(*words, status=1)
        self.assertRegex(said, r"(?s)READ.*was not created")
        self.assertNotIn("orders", self.target.tool("topic", "list"))
        for operation in "Read", "DescribeConfigs":
            self.source.allow(user, operation, "--topic", "orders")
        write_properties(file, settings | {"sasl.password": password + "x"})
        said += self.mirror(*words, status=1)
        write_properties(file, settings)
        said += self.mirror(*words)
        self.assertIn("Warning: A mirror does not use acks", said)
        shutil.rmtree(download)
        self.mirror("status", "secure", "--wait")
        for command in ("verify", "secure"), ("status", "secure"), ("status", "secure", "-o", "json"), ("list",):
            said += self.mirror(*command)
        said += self.target.command("connector", "show", "secure", "--url", self.worker.url, "--command-config", self.target.client_file).stdout
        self.assertIn("sasl.jaas.config=[hidden]", said)
        for path in path_of("secure", "report"), path_of("secure", "status"), "/metrics":
            said += self.worker.get(path).text
        self.assertNotRegex(said + self.worker.output, r"very.{1,4}secret")

        viewer = self.target.add_user("viewer")
        console = self.target.start("console", {"connect.url": self.worker.url, "connect.ssl.truststore.location": self.target.ca})
        report = "/api/proxy/connect" + path_of("secure", "report")
        self.assertIn(console.as_user(viewer).get(report).status, (403, 404))
        viewer = self.target.add_user("watcher")
        self.target.allow("watcher", "Describe", "--cluster")
        until(PATIENCE, "the right", lambda: console.as_user(viewer).get(report).status == 200)
        as_viewer = ("secure", "--user", ":".join(viewer))
        self.assertIn("mirroring", self.mirror("status", *as_viewer))
        self.assertIn("Use --source", self.mirror("verify", *as_viewer, status=1))
        for command in ("pause",), ("promote",), ("failover", "--yes"), ("delete", "--yes"):
            self.mirror(*command, *as_viewer, status=1)
        self.assertEqual(self.json_of("status", "secure")["state"], "mirroring")


class SourceFiles(unittest.TestCase):
    """These are refused before a worker is asked."""

    def test_a_file_that_cannot_work_gets_one_sentence(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        authority = Authority(str(folder / "authority"))
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        servers = f"bootstrap.servers={address}\n"
        for text, words in {
                "security.protocol=SSL\n": "bootstrap.servers is missing",
                servers + "sasl.jaas.config=x required username='{{ CLUSTER_API_KEY }}';": "sasl.jaas.config still has a placeholder",
                servers + "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM": "IAMLoginModule required",
                servers + "sasl.username=a\nsasl.password=hunter2": "security.protocol is not",
                servers + "security.protocol=TLS": "security.protocol must be one of",
                servers + "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config=x required password=hunter2": "sasl.jaas.config",
                servers + "security.protocol=SSL\nssl.truststore.location=gone.jks": "gone.jks: No such file",
                servers + f"security.protocol=SSL\nssl.keystore.location={authority.certificate}": "ssl.keystore.location"}.items():
            with self.subTest(words):
                (folder / "client.properties").write_text(text, encoding="utf-8")
                done = subprocess.run([services_program(BINARY, "mirror"), "mirror", "create", "m", "--topics", "t", "--source", "client.properties",
                                       "--url", address], cwd=folder, capture_output=True, text=True, timeout=PATIENCE)
                self.assertEqual((done.returncode, done.stdout, done.stderr.count("\n")), (1, "", 1), done.stderr)
                self.assertIn(words, done.stderr)
                self.assertNotIn("hunter2", done.stderr)


if __name__ == "__main__":
    unittest.main()
