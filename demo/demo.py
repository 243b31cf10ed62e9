"""Three nodes on this machine, the descriptions of all Debian packages streamed into a topic, and `kill -9` of a leader in the
middle: shows who leads and who has everything, and counts at the end. Leaves nothing behind."""

import argparse
import hashlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

from tests.harness.paths import BINARY
from tests.harness.servers import Process, free_ports
from tests.harness.waiting import PATIENCE
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.placements import Placement, placements

NODES, TOPIC, PARTITIONS = 3, "packages", 3
KEY_END, RECORD_END = b"\x1f", b"\x1e"
LIST_OFFSETS, LATEST = 2, -1


class Failed(Exception):
    pass


def package_index(limit: int | None) -> list[bytes]:
    """Name and description of every package that apt knows, as kcat reads them."""
    index = subprocess.run(["apt-cache", "dumpavail"], check=True, capture_output=True).stdout
    entries = [entry for entry in index.split(b"\n\n") if entry.startswith(b"Package: ")][:limit]
    return [entry[len(b"Package: ") : entry.index(b"\n")] + KEY_END + entry for entry in entries]


def checksum(records: list[bytes]) -> str:
    """The same for the same records in any order: partitions have none between them."""
    return hashlib.sha256(b"".join(sorted(hashlib.sha256(record).digest() for record in records))).hexdigest()[:16]


class Screen:
    """What happened, line by line; below it a bar, where somebody watches."""

    def __init__(self) -> None:
        self.begun, self.live = time.monotonic(), sys.stdout.isatty()

    def tell(self, text: str) -> None:
        print(("\r\033[K" if self.live else "") + f"{time.monotonic() - self.begun:5.1f} s  {text}", flush=True)

    def bar(self, done: int, total: int) -> None:
        if self.live:
            width = 40
            full = width * done // max(total, 1)
            print(f"\r\033[K         [{'#' * full}{'.' * (width - full)}] {done:,} of {total:,} acknowledged", end="", flush=True)


class Cluster(Process):
    """`highwater dev --nodes 3`, which starts a node again that was killed."""

    def __init__(self, binary: str, folder: str) -> None:
        self.binary = binary
        self.first_port = free_ports(2 * NODES)
        command = [binary, "dev", "--nodes", str(NODES), "--port", str(self.first_port), "--data", os.path.join(folder, "data"),
                   "--no-services",
                   # Leaders return to the node that came back within seconds, not within five minutes.
                   "--override", "leader.imbalance.check.interval.seconds=1"]
        # ^C is for this program, which then stops the nodes in their order.
        super().__init__(command, os.path.join(folder, "log"), new_session=True)

    def wait_ready(self) -> dict[int, int]:
        """The process of each node."""
        deadline = time.monotonic() + PATIENCE
        while "Highwater is ready" not in self.output:
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise Failed(f"the nodes did not start:\n{self.output[-2000:]}")
            time.sleep(0.05)
        return {int(node): int(process) for node, process in re.findall(r"(?m)^  node (\d+) +process (\d+)", self.output)}

    @property
    def ports(self) -> list[int]:
        """For clients; the one behind the first is a controller's, as those behind the last."""
        return [self.first_port, *(self.first_port + node for node in range(2, NODES + 1))]

    @property
    def servers(self) -> str:
        return ",".join(f"localhost:{port}" for port in self.ports)

    def tool(self, name: str, *arguments: str) -> str:
        done = subprocess.run([self.binary, name, "--bootstrap-server", self.servers, *arguments], capture_output=True, text=True, timeout=PATIENCE)
        if done.returncode != 0:
            raise Failed(f"highwater {name} {' '.join(arguments)}: {done.stdout}{done.stderr}")
        return done.stdout

    def active_controller(self) -> int:
        found = re.search(r"LeaderId: +(\d+)", self.tool("metadata-quorum", "describe", "--status"))
        return int(found[1]) if found else -1

    def look(self) -> dict[str, Placement]:
        """The partitions as the first node that answers tells them."""
        for port in self.ports:
            try:
                return placements(port, [TOPIC])
            except OSError:
                continue
        return {}

    def acknowledged(self, partitions: dict[str, Placement]) -> int | None:
        """How many records every in-sync replica has; None while a leader does not answer."""
        total = 0
        for name, place in partitions.items():
            if place.leader < 0:
                return None
            try:
                speaker = Speaker(self.ports[place.leader - 1])
                wanted = {"PartitionIndex": int(name.rsplit("-", 1)[1]), "Timestamp": LATEST}
                answer = speaker.call(LIST_OFFSETS, 2, {"ReplicaId": -1, "Topics": [{"Name": TOPIC, "Partitions": [wanted]}]})
                speaker.close()
            except OSError:
                return None
            found = answer["Topics"][0]["Partitions"][0]
            if found["ErrorCode"] != 0:
                return None
            total += found["Offset"]
        return total


class Stream(threading.Thread):
    """Feeds an ordinary client at an even pace, and waits until all of it is acknowledged."""

    def __init__(self, servers: str, records: list[bytes], seconds: float) -> None:
        super().__init__(daemon=True)
        self.records, self.seconds, self.sent, self.problem = records, seconds, 0, ""
        command = ["kcat", "-P", "-b", servers, "-t", TOPIC, "-K", KEY_END.decode(), "-D", RECORD_END.decode(), "-X", "acks=all",
                   "-X", "enable.idempotence=true"]
        self.client = subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE)

    def run(self) -> None:
        begun = time.monotonic()
        try:
            while self.sent < len(self.records):
                due = min(len(self.records), int(len(self.records) * (time.monotonic() - begun) / self.seconds) + 1)
                if self.client.stdin is not None and due > self.sent:
                    self.client.stdin.write(b"".join(record + RECORD_END for record in self.records[self.sent : due]))
                self.sent = due
                time.sleep(0.02)
            said = self.client.communicate()[1].decode(errors="replace")
            self.problem = "" if self.client.returncode == 0 else f"kcat ended with {self.client.returncode}: {said[-500:]}"
        except OSError as problem:
            said = self.client.stderr.read().decode(errors="replace") if self.client.stderr is not None else ""
            self.problem = f"kcat takes no more records: {problem}: {said[-500:]}"


def describe(name: str, place: Placement) -> str:
    leader = f"led by node {place.leader}" if place.leader >= 0 else "without a leader"
    return f"partition {name.rsplit('-', 1)[1]}: {leader}, in sync: {' '.join(map(str, sorted(place.in_sync)))}"


def is_whole(partitions: dict[str, Placement]) -> bool:
    return len(partitions) == PARTITIONS and all(
        len(place.in_sync) == NODES and place.leader == place.replicas[0] for place in partitions.values())


def watch(cluster: Cluster, processes: dict[int, int], stream: Stream, screen: Screen) -> None:
    """Tells every change until all is written and whole again; kills a leader in the middle."""
    seen: dict[str, Placement] = {}
    killed, total, deadline = False, len(stream.records), time.monotonic() + PATIENCE + stream.seconds
    while stream.is_alive() or " is back as process " not in cluster.output or not is_whole(seen):
        if stream.problem or time.monotonic() > deadline:
            raise Failed(stream.problem or f"the cluster did not become whole again: {seen}")
        now = cluster.look()
        for name, place in sorted(now.items()):
            if seen.get(name) != place:
                screen.tell(describe(name, place))
        seen = now or seen
        if not killed and stream.sent >= total // 2 and is_whole(seen):
            active = cluster.active_controller()
            name, victim = next((name, place.leader) for name, place in sorted(seen.items()) if place.leader == active)
            screen.tell(f"kill -9 of node {victim} (process {processes[victim]}), the active controller, which leads partition {name.rsplit('-', 1)[1]}")
            os.kill(processes[victim], signal.SIGKILL)
            killed = True
        done = cluster.acknowledged(seen)
        if done is not None:
            screen.bar(done, total)
        time.sleep(0.05)
    if stream.problem:
        raise Failed(stream.problem)


def read_back(cluster: Cluster) -> list[bytes]:
    command = ["kcat", "-C", "-q", "-e", "-b", cluster.servers, "-t", TOPIC, "-o", "beginning", "-K", KEY_END.decode(), "-D", RECORD_END.decode()]
    done = subprocess.run(command, capture_output=True, timeout=PATIENCE)
    if done.returncode != 0:
        raise Failed(f"reading ended with {done.returncode}: {done.stderr.decode(errors='replace')[-500:]}")
    return done.stdout.split(RECORD_END)[:-1]


def play(binary: str, folder: str, limit: int | None, seconds: float) -> None:
    screen = Screen()
    records = package_index(limit)
    screen.tell(f"{NODES} nodes start on this machine")
    cluster = Cluster(binary, folder)
    try:
        processes = cluster.wait_ready()
        cluster.tool("topics", "--create", "--topic", TOPIC, "--partitions", str(PARTITIONS), "--replication-factor", str(NODES),
                     "--config", "min.insync.replicas=2")
        screen.tell(f"{len(records):,} packages stream into a topic of {PARTITIONS} partitions, each on {NODES} nodes")
        # A client gives up when the first node that it asks has not heard of the topic.
        deadline = time.monotonic() + PATIENCE
        while not all(is_whole(placements(port, [TOPIC])) for port in cluster.ports):
            if time.monotonic() > deadline:
                raise Failed("the nodes do not all know the new topic")
            time.sleep(0.05)
        stream = Stream(cluster.servers, records, seconds)
        stream.start()
        watch(cluster, processes, stream, screen)
        found = read_back(cluster)
        written, read = checksum(records), checksum(found)
        screen.tell(f"written   {len(records):>8,} packages, checksum {written}")
        screen.tell(f"read back {len(found):>8,} packages, checksum {read}")
        if len(found) != len(records) or written != read:
            raise Failed("what was read is not what was written")
    finally:
        status = cluster.stop()
    if status != 0:
        raise Failed(f"the nodes ended with status {status}:\n{cluster.output[-2000:]}")
    screen.tell("Nothing was lost, nothing is there twice. The nodes are stopped, their data is removed.")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--packages", type=int, help="how many of them; all without it")
    parser.add_argument("--seconds", type=float, default=15, help="how long they take to stream in (15)")
    arguments = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="highwater-demo-")
    try:
        play(os.path.abspath(arguments.binary), folder, arguments.packages, arguments.seconds)
        return 0
    except (Failed, OSError, RuntimeError, subprocess.SubprocessError) as problem:
        print(f"\nThe demo failed: {problem}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print()
        return 130
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
