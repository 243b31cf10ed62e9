"""Apache Kafka 4.4.0 writes a dead letter without its record's key and value if it loses the leadership of the record's partition before
it has read the record (ShareGroupDLQRecordFetcher). Highwater leaves that dead letter to the next leader."""

import re
from collections.abc import Iterable
from pathlib import Path

from tests.harness.clusters import Cluster

APACHE_WARNING = re.compile(r"Unable to read records at offset (\d+) for .*topicIdPartition=[\w-]+:(\S+), firstOffset=\d+, lastOffset=(\d+),"
                            r".* due to error NOT_LEADER_OR_FOLLOWER\..*\.ShareGroupDLQRecordFetcher\)")
HIGHWATER_WARNING = "have only headers"


def check_missing_copies(cluster: Cluster, topic: str, records: Iterable[tuple[int, int]]) -> None:
    """Raises unless Apache Kafka has logged that cause for each (partition, offset), and Highwater has omitted no copy."""
    logs = {number: Path(node.log).read_text(encoding="utf-8", errors="replace") for number, node in cluster.nodes.items()}
    if writers := [number for number, log in logs.items() if HIGHWATER_WARNING in log]:
        raise RuntimeError(f"Highwater wrote dead letters without a copy on the nodes {writers}")
    skipped = {(name, offset) for log in logs.values() for first, name, last in APACHE_WARNING.findall(log) for offset in range(int(first), int(last) + 1)}
    if unexplained := [(partition, offset) for partition, offset in records if (f"{topic}-{partition}", offset) not in skipped]:
        raise RuntimeError(f"no node's log explains why the dead letters of {topic} at {unexplained[:20]} have only headers")
