"""Replicas keep the last copy of tiered records: with lost objects or metadata, separate stores, reassignments and late requests."""

import re
import shutil
import socket
import threading
import unittest
from base64 import urlsafe_b64decode
from contextlib import closing, suppress
from pathlib import Path

from tests.harness.cases.node_case import run
from tests.harness.cases.tiered_case import DISABLED, KEEPS_LOCAL, METADATA, SETTINGS, TOPIC, GuardTest, flip
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults.relay import hang_up
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.storage.tiering import EARLIEST, LATEST, LOCAL_START, TIERED_TOPIC, Partition, directory_store, objects_in, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records

FENCE, CLAIM = b"highwater.fence", b"highwater.claims"


class HoldingRelay:
    """Forwards requests to a broker. While `holds` accepts a write of remote metadata, it is kept back instead."""

    def __init__(self, target: int) -> None:
        self.target = target
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.holds = lambda request: False
        self.held: list[bytes] = []
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        hang_up(self.listener)
        self.listener.close()

    def accept(self) -> None:
        with suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        with client, suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as server, client.makefile("rb") as requests:
            threading.Thread(target=self.answer, args=(server, client), daemon=True).start()
            while size := requests.read(4):
                request = size + requests.read(int.from_bytes(size))
                if request[4:6] == b"\0\0" and b"remote-log-metadata-producer" in request and self.holds(request):
                    self.held.append(request)
                else:
                    server.sendall(request)
            hang_up(server)

    @staticmethod
    def answer(server: socket.socket, client: socket.socket) -> None:
        with suppress(OSError):
            while data := server.recv(65536):
                client.sendall(data)
        hang_up(client)

    def deliver(self) -> None:
        """Returns when the first held request has been answered."""
        with socket.create_connection(("127.0.0.1", self.target), timeout=PATIENCE) as server:
            server.sendall(self.held[0])
            assert server.recv(4)


class Brokers(GuardTest):
    def make(self, brokers: tuple[int, ...], settings: dict[str, object] | None = None) -> None:
        """The last one is also the controller, and has the remote metadata."""
        settings = plug_in(1, 1024) | directory_store(self.root) | SETTINGS | {"auto.leader.rebalance.enable": "false"} | (settings or {})
        roles = dict.fromkeys(brokers, "broker") | {brokers[-1]: BOTH}
        self.cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, dict.fromkeys(brokers, "highwater"), settings, roles=roles)))
        self.log = self.on(1)

    def start(self, replicas: list[int], configs: dict[str, object]) -> None:
        self.cluster.start()
        Partition(self.log.port, METADATA).create({"retention.ms": -1}, [[max(self.cluster.nodes)]])
        self.log.create(KEEPS_LOCAL | configs, [replicas])

    def on(self, broker: int) -> Partition:
        return Partition(self.cluster.nodes[broker].port, TOPIC)

    def output(self, broker: int) -> str:
        return Path(self.cluster.nodes[broker].log).read_text()

    def local_start(self, broker: int) -> int:
        return min((int(path.stem) for path in Path(self.cluster.nodes[broker].data, f"{TOPIC}-0").glob("*.log")), default=-1)

    def wait_in_sync(self, *brokers: int) -> None:
        until(PATIENCE, f"the ISR {brokers}", lambda: sorted(placement_of(self.cluster, TOPIC).in_sync) == list(brokers))

    def test_a_broker_whose_directory_was_moved_to_another_disk_deletes_objects_without_a_command(self) -> None:
        self.make((1, 2))
        self.start([1], {"local.retention.bytes": 1})
        self.write(20)
        self.log.wait_tiered(17)
        self.cluster.end(1)
        data = Path(self.cluster.nodes[1].data)
        shutil.copytree(data.rename(f"{data}.old"), data)
        self.cluster.start([1])
        self.log.offset(LATEST)
        with Connection(self.log.port) as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 12), (0, 12))
        until(PATIENCE, "the deletion", lambda: len(self.objects()) == 3)
        self.wait_status(0, set())

    def test_a_broker_with_another_store_keeps_its_records_also_as_leader(self) -> None:
        self.make((1, 2))
        self.start([1, 2], {"local.retention.bytes": 1})
        until(PATIENCE, "the marker", lambda: list(self.root.glob("highwater/claims/*/*.claim")))
        own = Path(self.folder, "not-mounted")
        own.mkdir()
        self.cluster.end(2)
        self.cluster.nodes[2].add_settings(directory_store(own))
        self.cluster.start([2])
        self.wait_in_sync(1, 2)
        self.wait_status(2, {"other_store"})  # before the first upload
        self.write(20)
        self.log.wait_tiered(17)
        self.cluster.end(1)
        self.log = self.on(2)
        self.write(6)
        until(PATIENCE, "the refused upload", lambda: re.search("is delayed.*marker does not exist", self.output(2)))
        self.assertEqual([self.local_start(2), self.log.values(), objects_in(own, TOPIC)], [0, self.written, []])

    def strays(self, broker: int) -> list[Path]:
        return list(Path(self.cluster.nodes[broker].data).glob(f"{TOPIC}-0.*-stray"))

    def test_a_replica_that_is_reassigned_away_keeps_the_last_copy(self) -> None:
        self.make((1, 2))
        self.cluster.nodes[2].add_settings({"log.retention.check.interval.ms": 3_600_000})
        self.start([1, 2], {"local.retention.bytes": 1})
        self.wait_in_sync(1, 2)
        self.write(20)
        self.log.wait_tiered(17)
        damaged = self.objects()[1]
        flip(damaged, 1000)
        self.log.reassign([1])
        until(PATIENCE, "the broker's decision", lambda: "last copy" in self.output(2) or "-delete" in self.output(2))
        [kept] = self.strays(2)
        self.assertIn(self.written[0], (kept / f"{0:020}.log").read_bytes())
        self.wait_status(2, {"objects_missing"})
        flip(damaged, 1000)
        until(PATIENCE, "the deletion of the folder", lambda: not self.strays(2))
        self.wait_status(0, set())

    def lose_records_of(self, *objects: Path) -> None:
        """Only the broker with the remote metadata may be running."""
        broker = max(self.cluster.nodes)
        lost = [urlsafe_b64decode(path.stem[21:] + "==") for path in objects]
        metadata = Partition(self.cluster.nodes[broker].port, METADATA)
        records, end = [value for value in metadata.values() if not any(one in value for one in lost)], metadata.offset(LATEST)
        self.cluster.end(broker)  # so that nobody remembers the segments
        self.cluster.start([broker])
        metadata.offset(LATEST)
        with Connection(metadata.port) as client:
            self.assertEqual(client.produce(METADATA, 0, records)[0], 0)
            self.assertEqual(delete_records(client, METADATA, 0, end)[0], 0)

    def test_lost_metadata_is_not_taken_for_the_deletion_of_an_earlier_disabling(self) -> None:
        self.make((1, 2))
        self.start([1], {})
        self.write(20)
        self.wait_uploaded(17)
        self.log.configure(DISABLED)
        until(PATIENCE, "an empty store", lambda: not self.objects())
        self.log.configure(TIERED_TOPIC)
        self.log.wait_tiered(17)
        self.cluster.end(1)
        self.lose_records_of(*self.objects())
        self.cluster.start([1])
        until(PATIENCE, "the leader's decision", lambda: "neither local nor" in self.output(1) or self.log.offset(EARLIEST) > 0)
        self.assertEqual(self.log.offset(EARLIEST), 0)
        done = run("tiered", "restore", "-c", self.cluster.nodes[1].config, "-b", f"127.0.0.1:{self.log.port}")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.wait_status(0, set())
        self.assertEqual(self.log.values(), self.written)

    def test_a_follower_does_not_discard_records_in_a_gap_of_the_metadata(self) -> None:
        self.make((1, 2, 3))
        self.start([1, 2], {})
        self.write(14)
        self.wait_in_sync(1, 2)
        self.cluster.end(2)
        self.write(6)
        self.log.configure({"local.retention.bytes": 1})
        self.log.wait_tiered(17)
        self.cluster.end(1)
        self.lose_records_of(self.objects()[3])
        self.cluster.start([1, 2])
        until(PATIENCE, "the follower's decision", lambda: "lists no segment with offset 6" in self.output(2) or self.local_start(2) > 6)
        self.assertLessEqual(self.local_start(2), 6)

    def test_a_follower_that_is_behind_does_not_discard_the_last_copy(self) -> None:
        self.make((1, 2, 3))
        self.start([1, 2], {})
        self.write(8)
        self.wait_in_sync(1, 2)
        self.cluster.end(2)
        self.write(12)
        self.log.configure({"local.retention.bytes": 1})
        self.log.wait_tiered(17)
        lost = self.objects()[1]
        content = lost.read_bytes()
        lost.unlink()
        self.cluster.start([2])
        until(PATIENCE, "the follower's decision", lambda: "auxiliary state" in self.output(2) or self.local_start(2) > 0)
        self.assertEqual(self.local_start(2), 0)
        lost.write_bytes(content)
        self.wait_in_sync(1, 2)

    def test_a_new_replica_copies_what_the_store_lacks(self) -> None:
        self.make((1, 2), {"follower.fetch.last.tiered.offset.enable": "true"})
        self.start([1], {"local.retention.bytes": 1})
        self.write(8)
        self.log.wait_tiered(5)
        self.log.configure({"local.retention.bytes": -2})
        self.write(12)
        self.wait_uploaded(17)
        self.objects()[4].write_bytes(b"cut short")  # a listing does not show this
        self.log.reassign([2])
        self.wait_in_sync(2)
        self.assertEqual(self.on(2).values(), self.written)

    def enable_beside_a_late_request(self, holds_fence: bool) -> list[Path]:
        self.make((1, 2))
        relay = self.enterContext(closing(HoldingRelay(self.cluster.nodes[2].port)))
        self.cluster.nodes[2].add_settings({"advertised.listeners": f"PLAINTEXT://127.0.0.1:{relay.port}"})
        self.start([1], {})
        self.write(20)
        self.wait_uploaded(17)
        old = self.objects()
        relay.holds = lambda request: CLAIM not in request and (holds_fence or FENCE not in request)
        self.log.configure(DISABLED)
        until(PATIENCE, "a held request", lambda: relay.held)
        self.log.configure(TIERED_TOPIC)
        self.cluster.end(1)
        relay.holds = lambda request: False
        self.cluster.start([1])
        self.log.wait_tiered(17)
        relay.deliver()
        self.write(6)
        self.log.wait_tiered(23)
        return old

    def test_a_deletion_that_arrives_after_enabling_and_a_restart_costs_no_record(self) -> None:
        old = self.enable_beside_a_late_request(holds_fence=False)
        until(PATIENCE, "the deletion", lambda: not set(old) & set(self.objects()))
        self.assertEqual([self.log.offset(EARLIEST), self.log.offset(LOCAL_START), self.log.values()], [0, 24, self.written])

    def test_a_fence_that_arrives_late_deletes_nothing(self) -> None:
        old = self.enable_beside_a_late_request(holds_fence=True)
        self.assertEqual([self.log.offset(EARLIEST), self.log.values(), self.objects()[:9]], [0, self.written, old])


if __name__ == "__main__":
    unittest.main(verbosity=2)
