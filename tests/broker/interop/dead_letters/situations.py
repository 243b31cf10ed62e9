"""Dead letters on one node, which must be the same on either server: `situations.py --binary PATH --jars DIR --classes DIR --server KIND`."""

import argparse
import os
import sys
from contextlib import closing

from tests.broker.interop.dead_letters.client import AT_LIMIT, COPY, ENABLED, SETTINGS, Client, Letter
from tests.harness.apache.interop_node import run_alone
from tests.harness.node import Node
from tests.harness.servers import Apache


def mixed_acknowledgements(client: Client, name: str) -> list[Letter]:
    client.queue(name, "share.delivery.count.limit=2")
    client("topic", f"dlq.{name}", 1, ENABLED)
    client("produce", name, 0, "none", 5, 5, 5, 5)
    client.join(name)
    client("work", "arla", 5)
    return [Letter(1), Letter(2, deliveries=2, message=AT_LIMIT)]


def closed_session(client: Client, name: str) -> list[Letter]:
    client.queue(name, "share.delivery.count.limit=2", COPY)
    client("topic", f"dlq.{name}", 1, ENABLED)
    client("produce", name, 0, "none", 5)
    for _ in range(2):
        client.join(name)
        client("poll")
        client("leave")
    client.join(name)
    return [Letter(0, 5, 2, AT_LIMIT)]


def expired_lock(client: Client, name: str) -> list[Letter]:
    client.queue(name, "share.delivery.count.limit=2", "share.record.lock.duration.ms=3000")
    client("topic", f"dlq.{name}", 1, ENABLED)
    client("produce", name, 0, "none", 5)
    client.join(name)
    client("work", "l", 1)
    client("poll")
    client("letters", f"dlq.{name}", 1)
    client("leave")
    client.join(name)
    return [Letter(0, None, 2, AT_LIMIT)]


def compressed_copies(client: Client, name: str) -> list[Letter]:
    client.queue(name, COPY)
    client("topic", f"dlq.{name}", 1, ENABLED)
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        client("produce", name, 0, codec, 10, 0, 3000)
    client.join(name)
    client("work", "arr", 15)
    return [Letter(offset, (10, 0, 3000)[offset % 3]) for offset in range(15) if offset % 3]


def large_records(client: Client, name: str) -> list[Letter]:
    client.queue(name, COPY)
    client("topic", f"dlq.{name}", 1, ENABLED, "max.message.bytes=2000")
    client("produce", name, 0, "none", 900, 900, 900, 5000, 900)
    client("produce", name, 0, "gzip", 400_000)
    client.join(name)
    client("work", "r", 6)
    return [Letter(offset, size) for offset, size in enumerate((900, 900, 900, None, 900, None))]


def many_records(client: Client, name: str) -> list[Letter]:
    client.queue(name, COPY)
    client("topic", f"dlq.{name}", 1, ENABLED)
    for _ in range(5):
        client("produce", name, 0, "lz4", *[20] * 500)
    client.join(name)
    client("work", "r", 2500)
    return [Letter(offset, 20) for offset in range(2500)]


def partitions(client: Client, name: str) -> list[Letter]:
    client.queue(name, leaders="1,1,1")
    client("topic", f"dlq.{name}", "1,1", ENABLED)
    for partition in range(3):
        client("produce", name, partition, "none", 5)
    client.join(name)
    client("work", "r", 3)
    return [Letter(0, source_partition=partition, partition=partition % 2) for partition in range(3)]


def cleared_name(client: Client, name: str) -> list[Letter]:
    client.queue(name)
    client("topic", f"dlq.{name}", 1, ENABLED)
    client("produce", name, 0, "none", 5)
    client.join(name)
    client("work", "r", 1)
    client("finish", f"{name}-workers")
    client("configure", "GROUP", f"{name}-workers", "errors.deadletterqueue.topic.name=")
    client("produce", name, 0, "none", 5)
    client("work", "r", 1)
    return [Letter(0)]


def created_topic(client: Client, name: str) -> list[Letter]:
    client("configure", "BROKER", 1, "errors.deadletterqueue.auto.create.topics.enable=true")
    client.queue(name)
    client("produce", name, 0, "none", 5, 5)
    client.join(name)
    client("work", "r", 2)
    return [Letter(0), Letter(1)]


SITUATIONS = (mixed_acknowledgements, closed_session, expired_lock, compressed_copies, large_records, many_records, partitions, cleared_name, created_topic)


def run(binary: str, apache: Apache, folder: str, kind: str) -> str:
    node = Node(os.path.join(folder, "node"), binary, SETTINGS, apache=apache, kind=kind)
    node.format()
    try:
        node.start()
        with closing(Client(apache, folder, node.bootstrap)) as client:
            for situation in SITUATIONS:
                name = situation.__name__.replace("_", "-")
                client.finish(name, situation(client, name))
    finally:
        node.kill()
    return f"dead letters on {kind}: {len(SITUATIONS)} situations"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", choices=("highwater", "apache"), required=True)
    return run_alone("dead-letters", parser, lambda given, apache, folder: run(given.binary, apache, folder, given.server))


if __name__ == "__main__":
    sys.exit(main())
