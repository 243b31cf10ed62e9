"""A cluster that grows and shrinks under acks=all load. Its balance is measured from Metadata and from the files, not from
what `highwater balance` reports."""

import json
import random
import struct
import subprocess
import threading
import time
from collections import Counter
from contextlib import contextmanager
from pathlib import Path

from tests.harness.clusters import CONTROLLER, Cluster, placements_on
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, record_batch, uvarint

TOPIC = "orders"
RACKS = {1: "a", 2: "b", 3: "c", 4: "a", 5: "d"}
UNASSIGNED = "AAAAAAAAAAAAAAAAAAAAAQ"
BULK = b"x" * 16_000


def poll(what, attempt):
    """until() for attempts that start processes."""
    return until(PATIENCE, what, lambda: attempt() or time.sleep(0.2))


class Lab(Cluster):
    """Brokers 1 to 3 run at first. The topic has three replicas in every fifth partition, and two in the others."""

    def __init__(self, folder, binary, apache=None, kinds=None, extra=None):
        super().__init__(folder, binary, apache, dict.fromkeys(RACKS, "highwater") | (kinds or {}), {"highwater.cores": "1"} | (extra or {}))
        for number, rack in RACKS.items():
            with open(self.nodes[number].config, "a", encoding="utf-8") as file:
                file.write(f"broker.rack={rack}\n")
        self.acknowledged, self.connections = {}, {}
        self.stopping = threading.Event()
        self.writer = threading.Thread(target=self.write_until_stopped)

    def __enter__(self):
        try:
            for node in self.nodes.values():
                node.format("5L6g3nShT-eMCtK--X86sw")
            self.nodes[CONTROLLER].start()
            self.add_brokers(1, 2, 3)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.stop_load()
        super().__exit__()

    def tool(self, *words, status=0):
        done = subprocess.run([self.binary, *words, "--bootstrap-server", self.nodes[2].bootstrap], capture_output=True, text=True,
                              timeout=5 * PATIENCE)
        assert done.returncode == status, (words, done.returncode, done.stdout, done.stderr)
        return done

    def balance(self, *words, status=0):
        # However full the disk of this machine is.
        return self.tool("balance", "--max-disk-percent", "100", "--sample-seconds", "0", *words, status=status)

    @contextmanager
    def slow_run(self, *words):
        """`balance --execute` from the time when its moves onto broker 4 have begun. It is killed at the end."""
        command = [self.binary, "balance", "-b", self.nodes[2].bootstrap, "--execute", "--throttle", "1024", "--max-disk-percent", "100",
                   "--sample-seconds", "0", *words]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as run:
            try:
                poll("moves", lambda: any(4 in each.replicas for each in self.placements()))
                yield run
            finally:
                run.kill()

    def raise_rates(self, *numbers):
        """For each broker. The next batch would overwrite a default rate, and one that is set between batches would stay."""
        for number in numbers:
            self.tool("configs", "--alter", "--broker", str(number), "--add-config",
                      "leader.replication.throttled.rate=50000000,follower.replication.throttled.rate=50000000")

    def add_directory(self, number):
        """A second log directory, before the node is formatted."""
        node = self.nodes[number]
        config, directory = Path(node.config), Path(f"{node.data}-second")
        config.write_text(config.read_text(encoding="utf-8").replace(f"log.dirs={node.data}\n", f"log.dirs={node.data},{directory}\n"), encoding="utf-8")
        return directory

    def knows_directories(self):
        """Whether the brokers have told the controller in which directory each replica of the first topic lies."""
        log = min(Path(self.nodes[CONTROLLER].data, "__cluster_metadata-0").glob("*.log"))
        dump = subprocess.run([self.binary, "dump-log", "--cluster-metadata-decoder", "--files", log], capture_output=True, text=True, timeout=PATIENCE)
        records = [json.loads(line.partition("payload: ")[2])["data"] for line in dump.stdout.splitlines() if '"directories"' in line]
        latest = {each["partitionId"]: each["directories"] for each in records if each["topicId"] == records[0]["topicId"]}
        return latest and not any(UNASSIGNED in directories for directories in latest.values())

    def plan(self, *words):
        return json.loads(self.balance("--output", "json", *words).stdout)

    def add_brokers(self, *numbers):
        for number in numbers:
            self.nodes[number].start()
        poll("the new brokers", lambda: set(numbers) <= self.live_brokers())

    def live_brokers(self):
        listed = subprocess.run(["kcat", "-L", "-J", "-b", self.nodes[2].bootstrap], capture_output=True, timeout=PATIENCE)
        return {broker["id"] for broker in json.loads(listed.stdout)["brokers"]} if listed.returncode == 0 else set()

    def fill(self, partitions, batches):
        """Each partition gets `batches` to three times as many of 16 kB."""
        self.create_topic(TOPIC, [[1 + (index + place) % 3 for place in range(2)] for index in range(partitions)])
        until(PATIENCE, "the topic", self.placements)
        self.reassign({index: [1 + (index + place) % 3 for place in range(3)] for index in range(0, partitions, 5)})
        self.wait_for_rest(lambda placements: len(placements[0].replicas) == 3)
        batch, draws = record_batch([BULK]), random.Random(1)
        for index in range(partitions):
            for _ in range(draws.randint(batches, 3 * batches)):
                until(PATIENCE, "a write", lambda index=index: self.write(index, batch, BULK))

    def reassign(self, targets):
        """Replicas by partition. Unlike the tool, AlterPartitionReassignments takes brokers that are down."""
        moves = b"".join(struct.pack(f">ib{len(brokers)}ib", index, len(brokers) + 1, *brokers, 0) for index, brokers in targets.items())
        topic = uvarint(len(TOPIC) + 1) + TOPIC.encode() + uvarint(len(targets) + 1) + moves + b"\0"
        with Connection(self.nodes[2].port) as connection:
            connection.call(45, 0, struct.pack(">bib", 0, 60_000, 2) + topic + b"\0")

    def placements(self):
        return placements_on(self.nodes[2], TOPIC)

    def write(self, index, batch, value):
        try:
            if index not in self.connections:
                self.connections[index] = Connection(self.nodes[self.placements()[index].leader].port)
            error, offset = self.connections[index].produce_batch(TOPIC, index, batch)
        except (OSError, KeyError, EOFError):
            error = -1
        if error == 0:
            self.acknowledged[index, offset] = value
        elif index in self.connections:
            self.connections.pop(index).__exit__()
        return error == 0

    def start_load(self, pause, size=20):
        self.pause, self.size = pause, size
        self.writer.start()

    def write_until_stopped(self):
        partitions, number = len(self.placements()), 0
        while not self.stopping.wait(self.pause):
            value = str(number).encode().ljust(self.size, b".")
            self.write(number % partitions, record_batch([value]), value)
            number += 1

    def stop_load(self):
        self.stopping.set()
        if self.writer.is_alive():
            self.writer.join()
        while self.connections:
            self.connections.popitem()[1].__exit__()

    def lost_records(self):
        self.stop_load()
        output = subprocess.run(["kcat", "-C", "-e", "-q", "-b", self.nodes[2].bootstrap, "-t", TOPIC, "-f", "%p %o %s\n"], check=True,
                                capture_output=True, timeout=5 * PATIENCE).stdout
        found = {(int(index), int(offset)): value for index, offset, value in (line.split(b" ", 2) for line in output.splitlines())}
        return [place for place, value in self.acknowledged.items() if found.get(place) != value]

    def throttles(self):
        described = [self.tool("configs", "--describe", *entity).stdout
                     for entity in (["--entity-type", "brokers", "--entity-default"], ["--topic", TOPIC])]
        return [line.split()[0] for text in described for line in text.splitlines() if "throttled" in line]

    def wait_for_rest(self, condition=lambda placements: True):
        def at_rest():
            placements = self.placements()
            return condition(placements) and all(each.leader == each.replicas[0] and len(each.in_sync) == len(each.replicas) for each in placements) \
                and "No partition" in self.tool("reassign-partitions", "--list").stdout and not self.throttles()

        poll("the end of all moves and throttles", at_rest)

    def check_change(self, before, brokers):
        """Asserts the promises of a change from the placements `before` to `brokers`, and returns its figures."""
        after = self.placements()
        sizes = [sum(file.stat().st_size for file in Path(self.nodes[each.leader].data, f"{TOPIC}-{index}").glob("*.log"))
                 for index, each in enumerate(after)]

        def loads(placements):
            return {broker: sum(size for size, each in zip(sizes, placements, strict=True) if broker in each.replicas) for broker in brokers}

        def unevenness(values):
            return max(abs(values[broker] * len(brokers) / sum(values.values()) - 1) for broker in brokers)

        for old, new in zip(before, after, strict=True):
            assert set(new.replicas) <= set(brokers) and len({RACKS[broker] for broker in new.replicas}) == len(old.replicas), (old, new)
        even = sum(loads(after).values()) / len(brokers)
        necessary = sum(max(even - load, 0) for load in loads(before).values())
        copied = sum(size * len(set(new.replicas) - set(old.replicas)) for size, old, new in zip(sizes, before, after, strict=True))
        figures = {"bytes": unevenness(loads(after)), "leaders": unevenness(Counter(each.leader for each in after)), "copied": copied,
                   "per necessary byte": copied / necessary}
        assert figures["bytes"] <= 0.1 and figures["leaders"] <= 0.1 and figures["per necessary byte"] <= 1.2, figures
        return figures

    def change_to(self, brokers, *words):
        before = self.placements()
        output = self.balance("--execute", *words)
        self.wait_for_rest()
        figures = self.check_change(before, brokers)
        again = self.balance("--execute", *words).stdout
        assert "Nothing to move" in again and self.plan()["moves"] == 0, again
        return figures, output
