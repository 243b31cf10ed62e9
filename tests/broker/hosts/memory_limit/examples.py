"""Crowds of one kind of client, each of which once took a node down or held up its other clients."""

import asyncio
import os
from contextlib import suppress
from pathlib import Path

from tests.broker.hosts.memory_limit.batches import records
from tests.broker.hosts.memory_limit.consumer import JAVA_RECEIVE_BUFFER_BYTES, Consumer
from tests.broker.hosts.memory_limit.crowd import Crowd, run
from tests.broker.hosts.memory_limit.ledger import Partition
from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.hosts.memory_limit.options import MIB, Options
from tests.broker.hosts.memory_limit.producer import Producer
from tests.harness.cpu_time import loop_threads
from tests.harness.faults.limited_disk import LimitedDisk
from tests.harness.node import Node
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection

MB = 1_000_000


def committed_backlog(options: Options) -> str:
    """1 GiB. After a restart, 40 consumers with read_committed read 48 partitions with a transaction of 1 MB each."""

    async def load(crowd: Crowd) -> None:
        partitions = crowd.watch.create_topic("backlog", [[1]] * 48)
        producer = crowd.add(Producer, records(100_000), transactional_id="backlog")
        for _ in range(10):
            await producer.transact(partitions)
        await catch_up(crowd, partitions, options.clients(40), is_read_committed=True)

    return run(LimitedCluster(options, 1, 1024), load)


def small_partitions(options: Options) -> str:
    """1 GiB and four cores. After a restart, 100 consumers read 400 partitions with 50 kB each."""

    async def load(crowd: Crowd) -> None:
        partitions = crowd.watch.create_topic("backlog", [[1]] * 400)
        await crowd.fill(partitions, 1, 50_000)
        await catch_up(crowd, partitions, options.clients(100), is_read_committed=False)

    return run(LimitedCluster(options, 1, 1024, {"highwater.cores": 4}), load)


async def catch_up(crowd: Crowd, partitions: list[Partition], clients: range, is_read_committed: bool) -> None:
    await asyncio.to_thread(crowd.watch.restart, 1)
    crowd.watch.waits.clear()
    consumers = [crowd.add(Consumer, dict.fromkeys(partitions, 0), is_read_committed=is_read_committed) for _ in clients]
    last_offsets = crowd.last_offsets(partitions)
    await crowd.together(consumer.read_through(last_offsets) for consumer in consumers)


def new_producers(options: Options) -> str:
    """Three nodes with 512 MiB and one core. 150 new connections each write 1 MB to one leader at the same moment."""

    async def load(crowd: Crowd) -> None:
        partitions = crowd.watch.create_topic("burst", [[1, 2, 3]] * 12)
        await crowd.fill(partitions, 1, 1000)
        await crowd.together(crowd.add(Producer, records(MB)).write(partitions[number % 12]) for number in options.clients(150))

    return run(LimitedCluster(options, 3, 512, {"highwater.cores": 1}), load)


def slow_producers(options: Options) -> str:
    """512 MiB. Eight producers each send two records of 10 MB at 1 MB/s. None may be disconnected."""

    async def write(producer: Producer, partition: Partition) -> None:
        await producer.write(partition)
        await producer.write(partition)

    async def load(crowd: Crowd) -> None:
        partitions, large = crowd.watch.create_topic("large", [[1]] * 8), records(10 * MB, record_bytes=10 * MB)
        await crowd.together(write(crowd.add(Producer, large, bytes_per_second=MB), partitions[number % 8]) for number in options.clients(8))

    return run(LimitedCluster(options, 1, 512, {"message.max.bytes": 20 * MB}), load)


def bytes_in_send_buffers(node: Node) -> int:
    sockets = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:])
    return sum(int(queues[:8], 16) for _, local, _, _, queues, *_ in sockets if local.endswith(f":{node.port:04X}"))


def stalled_consumers(options: Options) -> str:
    """256 MiB. 400 consumers with Java's receive buffer fetch different parts of 400 MB, and pause for 10 s within a response. The send buffers
    must stay below the limit too: cgroup v1 counts only their pages of files, so there the node would be killed only in some runs."""
    cluster = LimitedCluster(options, 1, 256)
    most_buffered = 0

    async def watch_send_buffers() -> None:
        nonlocal most_buffered
        while True:
            most_buffered = max(most_buffered, await asyncio.to_thread(bytes_in_send_buffers, cluster.nodes[1]))
            assert most_buffered < cluster.limit_bytes, f"the send buffers hold {most_buffered // MIB} MiB"
            await asyncio.sleep(0.5)

    async def load(crowd: Crowd) -> None:
        partitions = crowd.watch.create_topic("backlog", [[1]] * 40)
        await crowd.fill(partitions, 20, MB // 2)
        crowd.start(watch_send_buffers())
        offsets, reads = crowd.watch.ledger.offsets(partitions[0]), []
        for number in options.clients(400):
            own, first = partitions[number % 20::20], number // 20 % 10 * 2
            consumer = crowd.add(Consumer, dict.fromkeys(own, offsets[first]), receive_buffer_bytes=JAVA_RECEIVE_BUFFER_BYTES, pause_seconds=10, pauses=1)
            reads.append(crowd.start(consumer.read_through(dict.fromkeys(own, offsets[first + 1]))))
            await asyncio.sleep(0.01 / options.factor)
        await asyncio.gather(*reads)

    return f"{run(cluster, load)}; the send buffers held {most_buffered // MIB} MiB"


def bytes_read_by_event_loops(node: Node) -> int:
    """From the disk. The first core runs on the main thread."""
    loops = loop_threads(node.process.process.pid)
    return sum(int((task / "io").read_text().split("read_bytes:")[1].split()[0]) for task in loops)


def evicted_responses(options: Options) -> str:
    """256 MiB and a cloud disk, without io_uring. 48 consumers read 576 MB, and wait for 5 s before they read a response. The event loops
    may read a tenth of that from the disk themselves, which leaves room for the program's own pages."""
    cluster = LimitedCluster(options, 1, 256, has_io_uring=False)
    read_by_loops = 0

    async def load(crowd: Crowd) -> None:
        nonlocal read_by_loops
        partitions = crowd.watch.create_topic("backlog", [[1]] * 12)
        await crowd.fill(partitions, 48, MB)
        before, offsets, reads = bytes_read_by_event_loops(cluster.nodes[1]), crowd.watch.ledger.offsets(partitions[0]), []
        for number in options.clients(48):
            own = dict.fromkeys(partitions, offsets[number % 48])
            reads.append(crowd.add(Consumer, own, receive_buffer_bytes=JAVA_RECEIVE_BUFFER_BYTES, pause_seconds=5, pauses=1).read_through(own))
        await crowd.together(reads)
        read_by_loops = bytes_read_by_event_loops(cluster.nodes[1]) - before
        assert read_by_loops < len(reads) * 12 * MB // 10, f"the event loops have read {read_by_loops // MB} MB from the disk"

    with LimitedDisk(cluster.nodes[1].data, 2048 * MIB, has_cache=False):
        return f"{run(cluster, load)}; the event loops read {read_by_loops // MB} MB"


def open_files_of_topic(node: Node) -> list[str]:
    paths = []
    for descriptor in Path(f"/proc/{node.process.process.pid}/fd").iterdir():
        with suppress(OSError):
            paths.append(os.readlink(descriptor))
    return [path for path in paths if "/deleted-topic-" in path]


def deleted_topic(options: Options) -> str:
    """512 MiB and Apache's send buffer. A consumer stalls within a response from 12 partitions, whose topic is then deleted. The node must
    close their files."""
    cluster = LimitedCluster(options, 1, 512, {"socket.send.buffer.bytes": 102400, "log.segment.delete.delay.ms": 0})

    async def load(crowd: Crowd) -> None:
        partitions, node = crowd.watch.create_topic("deleted-topic", [[1]] * 12), cluster.nodes[1]
        await crowd.fill(partitions, 10, MB)
        consumers = [crowd.add(Consumer, dict.fromkeys(partitions, 0), receive_buffer_bytes=JAVA_RECEIVE_BUFFER_BYTES, pause_seconds=3600, pauses=1)
                     for _ in options.clients(1)]
        for consumer in consumers:
            crowd.start(consumer.poll(partitions))
            await consumer.has_paused.wait()
        assert open_files_of_topic(node)
        with Connection(node.port) as connection:
            assert connection.delete_topic("deleted-topic") == 0
        for partition in partitions:
            del crowd.watch.ledger.batches[partition]
        await asyncio.to_thread(until, 90, "the deleted files being closed", lambda: not open_files_of_topic(node))

    return run(cluster, load)


EXAMPLES = {load.__name__.replace("_", "-"): load
            for load in (committed_backlog, small_partitions, new_producers, slow_producers, stalled_consumers, evicted_responses, deleted_topic)}
