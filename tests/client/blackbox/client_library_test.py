"""The client for other programs: installed, found by CMake, and used by the examples against a node."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.paths import BUILD, ROOT
from tests.harness.servers import Process
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.txn_client import read

COMPILER = shutil.which("c++") or "clang++-19"


def made(*command: str) -> None:
    done = subprocess.run(command, capture_output=True, text=True, timeout=600)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(command)}:\n{done.stdout[-5000:]}{done.stderr[-5000:]}")


class ClientLibrary(NodeTest):
    place: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.place = tempfile.mkdtemp(prefix="highwater_client_")
        cls.addClassCleanup(shutil.rmtree, cls.place, True)
        made("cmake", "--install", str(BUILD), "--component", "client", "--prefix", f"{cls.place}/installed")
        # As somebody else builds: with the system's compiler, and none of our flags.
        made("cmake", "-S", f"{ROOT}/examples", "-B", f"{cls.place}/built", f"-DCMAKE_PREFIX_PATH={cls.place}/installed",
             f"-DCMAKE_CXX_COMPILER={COMPILER}", "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror")
        made("cmake", "--build", f"{cls.place}/built", "--parallel", "2")

    def setUp(self) -> None:
        super().setUp()
        self.servers = f"127.0.0.1:{self.dev().port}"

    def run_example(self, name: str, *words: str, data: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([f"{self.place}/built/{name}", self.servers, *words], input=data, capture_output=True, text=True,
                              timeout=PATIENCE)

    def said(self, name: str, *words: str, data: str = "") -> str:
        done = self.run_example(name, *words, data=data)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def consume(self, group: str, topic: str) -> Process:
        self.begun += 1
        log = os.path.join(self.folder, f"consumer{self.begun}.log")
        consumer = Process([f"{self.place}/built/consume", self.servers, group, topic], log)
        self.addCleanup(consumer.kill)
        return consumer

    def test_the_program_of_the_page_builds_with_pkg_config(self) -> None:
        page = (ROOT / "docs/clients/client.md").read_text(encoding="utf-8")
        program = re.findall(r"(?s)```cpp\n(.*?)```", page)[0].replace("localhost:9092", self.servers)
        Path(self.folder, "first.cc").write_text(program.replace('{"group.id"', '{"message.timeout.ms", "60000"}, {"group.id"'))
        (build,) = re.findall(r"(?m)^g\+\+ (.*)", page)
        (found,) = Path(self.place, "installed").rglob("highwater-client.pc")
        made("env", "-C", self.folder, f"PKG_CONFIG_PATH={found.parent}", "bash", "-ec", f"{COMPILER} {build}")
        printed = subprocess.check_output([f"{self.folder}/a.out"], env={"LD_LIBRARY_PATH": str(found.parent.parent)}, text=True, timeout=PATIENCE)
        self.assertEqual(printed, "two apples\n")

    def test_a_share_group_works_through_jobs(self) -> None:
        self.said("administer", "create", "jobs", "1")
        self.said("produce", "jobs", data="2\nnot a number\n3\n")
        reset = run("share-groups", "--bootstrap-server", self.servers, "--reset-offsets", "--group", "workers", "--topic", "jobs", "--to-earliest", "--execute")
        self.assertNotIn("Error", reset.stdout)
        worker = Process([f"{self.place}/built/work", self.servers, "workers", "jobs"], os.path.join(self.folder, "worker.log"))
        self.addCleanup(worker.kill)
        until(PATIENCE, "both results", lambda: worker.lines == ["2\t4", "3\t9"])
        self.assertEqual(worker.stop(signal.SIGINT), 0)

    def test_a_group_reads_what_was_produced_and_goes_on_where_it_stopped(self) -> None:
        self.said("administer", "create", "orders", "3")
        lines = [f"{i}:order {i}" for i in range(1000)]
        self.assertEqual(self.said("produce", "orders", data="\n".join(lines) + "\n"), "1000 records written\n")
        self.assertEqual(self.said("administer", "topics"), "orders: 3 partitions, 1000 records\n")

        def records(consumer: Process) -> list[str]:
            return [line for line in consumer.lines if "\t" in line]

        first = self.consume("kitchen", "orders")
        until(PATIENCE, "all orders", lambda: len(records(first)) == 1000)
        self.assertEqual(sorted(records(first)), sorted(line.replace(":", "\t", 1) for line in lines))
        self.assertEqual(first.stop(signal.SIGINT), 0)
        self.assertIn("giving up orders-0", first.output)

        self.said("produce", "orders", data="late:one more\n")
        second = self.consume("kitchen", "orders")
        until(PATIENCE, "the last order", lambda: records(second))
        self.assertEqual(records(second), ["late\tone more"])
        until(PATIENCE, "no lag", lambda: self.said("administer", "groups").count(": 0 records behind") == 3)
        self.assertEqual(second.stop(signal.SIGINT), 0)

    def test_two_members_share_a_topic(self) -> None:
        self.said("administer", "create", "shared", "2")
        members = [self.consume("pair", "shared") for _ in range(2)]

        def owned(consumer: Process) -> set[str]:
            now: set[str] = set()
            for line in consumer.lines:
                verb, _, partition = line.rpartition(" ")
                now = now | {partition} if verb == "reading" else now - {partition}
            return now

        until(PATIENCE, "a partition for each", lambda: [len(owned(one)) for one in members] == [1, 1])
        members[0].stop(signal.SIGINT)
        until(PATIENCE, "both partitions for who stayed", lambda: len(owned(members[1])) == 2)

    def test_records_are_transferred_exactly_once_over_a_kill(self) -> None:
        self.said("administer", "create", "orders", "3")
        self.said("administer", "create", "bills", "2")
        orders = [f"order {i}" for i in range(3000)]

        def bills() -> list[bytes]:
            speaker = Speaker(int(self.servers.rpartition(":")[2]))
            values = [value for partition in (0, 1) for value in read(speaker, "bills", partition)["values"]]
            speaker.close()
            return values

        transfers = [self.transfer()]
        for begin in range(0, len(orders), 1000):
            self.said("produce", "orders", data="\n".join(orders[begin : begin + 1000]) + "\n")
            if begin == 0:
                until(PATIENCE, "the first bills", bills)
                transfers[0].kill()
                transfers.append(self.transfer())
        until(PATIENCE, "all bills", lambda: len(bills()) >= len(orders))
        self.assertEqual(transfers[1].stop(signal.SIGINT), 0, transfers[1].output)
        self.assertEqual(sorted(bills()), sorted(order.upper().encode() for order in orders))

    def test_an_older_transfer_is_fenced(self) -> None:
        self.said("administer", "create", "orders", "1")
        older = self.transfer()
        self.said("produce", "orders", data="first\n")
        until(PATIENCE, "the first order", lambda: "1 records" in older.lines)
        newer = self.transfer()
        # It has the id before it has a partition: the older one finds out with its next transaction.
        until(PATIENCE, "an id for the newer one", lambda: self.is_fenced(older))
        self.assertIn("another producer has taken over transactional.id=billing-transfer", older.output)
        until(PATIENCE, "the newer one at work", lambda: any("records" in line for line in newer.lines))
        self.assertEqual(newer.stop(signal.SIGINT), 0, newer.output)

    def is_fenced(self, transfer: Process) -> bool:
        self.said("produce", "orders", data="another\n")
        return transfer.process.poll() is not None

    def transfer(self) -> Process:
        self.begun += 1
        log = os.path.join(self.folder, f"transfer{self.begun}.log")
        transfer = Process([f"{self.place}/built/transfer", self.servers, "billing", "orders", "bills"], log)
        self.addCleanup(transfer.kill)
        return transfer

    def test_mistakes_are_told_in_one_sentence(self) -> None:
        for words, sentence in ((["create", "a/b", "1"], "a/b"), (["create", "x", "0"], "partition")):
            done = self.run_example("administer", *words)
            self.assertEqual(done.returncode, 1)
            self.assertEqual(len(done.stderr.splitlines()), 1, done.stderr)
            self.assertIn(sentence, done.stderr.lower())
        self.servers = "nowhere"
        done = self.run_example("produce", "orders")
        self.assertEqual((done.returncode, done.stderr), (2, "bootstrap.servers=nowhere: 'nowhere' is not host:port\n"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
