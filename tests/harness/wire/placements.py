"""Who leads and who holds each partition, as one broker tells it."""

from dataclasses import dataclass

from tests.harness.wire.group_client import Speaker


@dataclass(frozen=True)
class Placement:
    """-1 is no leader."""

    leader: int
    replicas: tuple[int, ...]
    in_sync: frozenset[int]


def placements(port: int, topics: list[str] | None = None) -> dict[str, Placement]:
    """By names as topic-0; of all topics, or of these as far as the broker has heard of them."""
    speaker = Speaker(port)
    try:
        asked = None if topics is None else [{"Name": topic} for topic in topics]
        answer = speaker.call(3, 4, {"Topics": asked, "AllowAutoTopicCreation": False})
    finally:
        speaker.close()
    return {f"{topic['Name']}-{part['PartitionIndex']}": Placement(part["LeaderId"], tuple(part["ReplicaNodes"]), frozenset(part["IsrNodes"]))
            for topic in answer["Topics"] for part in topic["Partitions"]}
