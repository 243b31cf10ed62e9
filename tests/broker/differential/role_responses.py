"""Normalizes, stores and compares the responses of role_scenario.py."""

import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.broker.differential import batches
from tests.broker.differential.normal import MEMBER, differences, text
from tests.harness.paths import ROOT
from tests.harness.wire.group_client import Value
from tests.harness.wire.messages import default_of

GOLDEN = ROOT / "golden/cluster/former_roles.txt"
VOLATILE = {"TotalBytes", "UsableBytes", "LastTimestamp"}
# Lines of compare() that are deliberate.
EXPECTED = [
    # Apache names the member that waited, and the offset at which the failed write began. Neither is valid afterwards.
    r"former-.* JoinGroup, waiting .* MemberId: .*, got absent",
    r"former-.* Produce, waiting .*\.(BaseOffset: .*, got -1|LogStartOffset: expected 0, got absent)",
    # We name the new leader at once. Apache lets the fetch time out, and calls the partition of an acknowledgement unknown.
    r"former-.* ShareFetch, waiting .* Responses: expected absent, got .*'ErrorCode': 6, 'CurrentLeader': {'LeaderId': 2,.*",
    r"former-.* (ShareAcknowledge|ShareFetch, acknowledging).*ErrorCode: expected 3, got 6",
    r"former-.* (ShareAcknowledge|ShareFetch, waiting).*(NodeEndpoints|CurrentLeader): expected absent, got .*'(NodeId|LeaderId)': 2\b.*",
    # Only our active controller serves these. Clients look for it after NOT_CONTROLLER.
    r"former-controller . (DescribeQuorum|ListPartitionReassignments) .* (ErrorCode: expected absent, got 41|Topics: .*, got absent)",
    # Both name the leader and its epoch, which is what the sender acts on.
    r"former-controller . (Fetch|UpdateRaftVoter) .*(ErrorCode: expected 74, got 6|LogStartOffset: expected 0, got absent|16 . NodeEndpoints: .*)",
    r"former-controller .*ErrorMessage: expected (text, got absent|absent, got text)",
]
Responses = dict[tuple[str, str, int], Value]  # by situation, request and version


def normalize(declared: Any, response: Value, names: Mapping[object, object]) -> Value:
    """Leaves out the fields that have their default. `names` replaces values, or pairs of field and value."""

    def convert(field: Any, value: Any) -> Any:
        if isinstance(value, list):
            return sorted((convert(field, one) for one in value), key=text)
        if isinstance(value, dict):
            return normalize(field.struct, value, names)
        if field.name == "Records":
            return len(batches.take_apart(value)) if value else None
        if field.name.endswith("ErrorMessage"):
            return "text" if value else default_of(field)
        value = names.get((field.name, value), names.get(value, value))
        if isinstance(value, bytes) and value != default_of(field):
            return value.hex()
        return MEMBER.sub("id", value) if isinstance(value, str) else value

    # A broker names any broker as the controller.
    ignored = VOLATILE | ({"ControllerId", "ClusterId"} if "Topics" in response else set())
    converted = [(field, convert(field, response[field.name])) for field in declared.fields if field.name in response.keys() - ignored]
    return {field.name: value for field, value in converted if value != default_of(field)}


def by_versions(entries: list[tuple[tuple[str, str, int], str]]) -> list[str]:
    """One line for all versions of a request that have the same text."""
    versions: dict[tuple[str, str, str], list[str]] = {}
    for (situation, request, version), content in sorted(entries):
        versions.setdefault((situation, request, content), []).append(str(version))
    return [f"{situation} | {request} | {' '.join(numbers)} | {content}" for (situation, request, content), numbers in versions.items()]


def store(responses: Responses, path: Path = GOLDEN) -> None:
    path.write_text("".join(f"{line}\n" for line in by_versions([(key, text(value)) for key, value in responses.items()])))


def load(path: Path = GOLDEN) -> Responses:
    lines = (line.split(" | ") for line in path.read_text().splitlines())
    return {(situation, request, int(version)): json.loads(value) for situation, request, versions, value in lines for version in versions.split()}


def compare(expected: Responses, actual: Responses) -> list[str]:
    return by_versions([(key, f"{path}: expected {left}, got {right}") for key in expected.keys() | actual.keys()
                        for path, left, right in differences(expected.get(key), actual.get(key))])


def unexplained(apache: Responses, ours: Responses) -> list[str]:
    return [line for line in compare(apache, ours) if not any(re.fullmatch(pattern, line) for pattern in EXPECTED)]
