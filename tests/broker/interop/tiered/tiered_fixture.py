"""What the tests of this folder share: a tiered topic on a cluster, and its Java load. Importing it sets the module path."""

import itertools
import json
import os
from contextlib import closing

from tests.harness import corpus as corpora
from tests.harness.apache.interop_node import Conversation
from tests.harness.clusters import Cluster, placements_of
from tests.harness.servers import Apache
from tests.harness.storage.tiering import ALTER_CONFIGS, LATEST, PLUG_IN, TIERED_TOPIC, Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import Speaker

# Aiven's plug-in 1.0.0 needs a class that Apache Kafka 4.4 has moved.
PLUG_IN_RELEASE = "4.3"
TOPIC, GROUP_RESOURCE = "packages", 32
# The objects of an interrupted upload are collected after two time-outs.
SHORT_TIMEOUT = {"rsm.config.storage.s3.api.call.timeout": 5000}
CLUSTER = {"min.insync.replicas": 2, "group.share.min.heartbeat.interval.ms": 500, "group.share.heartbeat.interval.ms": 500,
           **{f"{topic}.num.partitions": 3 for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")}}


def s3_store(minio) -> dict[str, object]:
    keys = {"backend.class": PLUG_IN + "storage.s3.S3Storage", "s3.bucket.name": "bucket", "s3.region": "us-east-1", "s3.endpoint.url": minio.url,
            "s3.path.style.access.enabled": "true", "aws.access.key.id": minio.KEY, "aws.secret.access.key": minio.SECRET}
    return {"rsm.config.key.prefix": "tiered/"} | {f"rsm.config.storage.{key}": value for key, value in keys.items()}


def check_manifest(text: bytes, settings: dict[str, object]) -> None:
    manifest = json.loads(text)
    assert manifest["compression"] == ("rsm.config.compression.enabled" in settings), manifest
    assert ("encryption" in manifest) == ("rsm.config.encryption.enabled" in settings), manifest


class Lab:
    """The package index is written in `parts`. With each part, new readers start at the first record."""

    def __init__(self, cluster: Cluster, apache: Apache, assignment: list[list[int]], configs: dict[str, object], parts: int, entries: int | None) -> None:
        self.cluster, self.partitions = cluster, len(assignment)
        corpus = corpora.build(cluster.folder, entries)
        self.parts = ((corpus.records * part // parts, f"readers-{part}") for part in itertools.count(1))
        group = [{"Name": "share.auto.offset.reset", "Value": "earliest"}, {"Name": "share.isolation.level", "Value": "read_committed"}]
        with closing(Speaker(cluster.nodes[1].port)) as speaker:
            succeed(speaker, ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": GROUP_RESOURCE, "ResourceName": f"readers-{part + 1}", "Configs": group}
                                                              for part in range(parts)]})
        Partition(cluster.nodes[1].port, TOPIC).create(TIERED_TOPIC | configs, assignment)
        servers = ",".join(node.bootstrap for node in cluster.brokers())
        self.load = Conversation(apache, os.path.join(cluster.folder, "load.log"), "TieredLoad", servers, TOPIC, self.partitions, corpus.path)

    def close(self) -> None:
        self.load.close()

    def begin(self) -> None:
        """Returns with a transaction open and the readers amid the older records."""
        self.load("begin", *next(self.parts))

    def finish(self) -> str:
        self.load("resume")
        return str(self.load("finish"))

    def leaders(self) -> list[Partition]:
        def look() -> list[Partition] | None:
            nodes = [self.cluster.nodes.get(place.leader) for place in placements_of(self.cluster, TOPIC)]
            led = [Partition(node.port, TOPIC, index) for index, node in enumerate(nodes) if node is not None and node.process is not None]
            return led if len(led) == self.partitions else None

        return list(until(PATIENCE, "a leader for each partition", look))

    def ends(self) -> list[int]:
        return [partition.offset(LATEST) for partition in self.leaders()]

    def wait_tiered(self, offsets: list[int]) -> None:
        for partition, offset in zip(self.leaders(), offsets):
            partition.wait_tiered(offset)
