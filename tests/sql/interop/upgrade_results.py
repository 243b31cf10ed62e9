"""An earlier release starts a query of every kind, those of tests/fixtures/sql/commands-1.0.0.jsonl, and processes half of the input. This
release continues with its state. The results must equal those of a run in which the earlier one continues, also for NULL groups and overflows."""

import argparse
import collections
import functools
import json
import random
import struct
import sys
import time
from pathlib import Path

from tests.harness.paths import BINARY
from tests.harness.services import Platform, Service, services_program
from tests.harness.wire.keyed_records import Record, murmur2
from tests.platform.interop.earlier_release import is_first_release
from tests.sql.oracle.deployment import BROKER, await_none
from tests.sql.oracle.topics import Topics

COMMANDS = [json.loads(line)["command"] for line in (Path(__file__).parents[2] / "fixtures/sql/commands-1.0.0.jsonl").read_text().splitlines()]
RESULTS = {command["source"]["topic"]: command["source"]["type"] for command in COMMANDS if command.get("source", {}).get("derived")}
HOUR, PARTITIONS, ROWS = 3_600_000, 2, 400
START = (time.time_ns() // 1_000_000 // HOUR - 120) * HOUR
END = START + 30 * HOUR  # later records only close windows
CLOSED = END + 23 * HOUR  # after all windows of the earlier records, and before the later ones

Input = tuple[str, int, Record]


def encode(topic: str, key: int, row: dict[str, object] | None, at: int) -> Input:
    plain = struct.pack(">i", key) if topic == "c" else str(key).encode()
    value = None if row is None else json.dumps(row).encode()
    if topic == "c" and row:
        value = str(row["v"] or 0).encode()
    window = struct.pack(">q", at // HOUR * HOUR) if topic == "w" else b""
    return topic, murmur2(plain) % PARTITIONS, Record(plain + window, value, at)


def generate(seed: int) -> list[Input]:
    rng, rows = random.Random(seed), []
    for number in range(ROWS):
        topic = rng.choice("aabctuxw")
        row = {"v": rng.choice([None, 2_000_000_000, *range(6)]), "d": rng.randint(1, 9) / 4, "l": [1, number], "s": {"x": rng.randint(0, 1), "y": number}}
        rows.append(encode(topic, rng.randrange(6), None if topic in "tux" and rng.random() < 0.15 else row, START + number * 53_000))
        if topic == "b" and number % 3 == 0:
            rows.append(encode("c", number, row, START + number * 53_000 + 500))
    for day in range(1, 4):
        for key in range(1000, 1008):
            row = {"v": key, "d": 1, "s": {"x": 0}}
            rows += [encode(topic, key, row, END + day * 24 * HOUR + key * 10 + index) for index, topic in enumerate("tuxabcw")]
    return rows


def is_early_outer_row(result: Record, rows: list[Input]) -> bool:
    """Q15 has no grace period, so a record that arrives before its match first gets a row with NULLs. Repartitioning varies that order."""
    row = json.loads(result.value)
    near = [(topic, json.loads(each.value)) for topic, _, each in rows if topic in "bc" and abs(each.timestamp - result.timestamp) <= HOUR]
    if row["B_K"] is None:
        return any(topic == "b" and value["v"] == row["C_V"] + 1 for topic, value in near)
    return row["C_K"] is None and any(topic == "c" and value + 1 == row["B_V"] for topic, value in near)


def results(topics: Topics, rows: list[Input]) -> dict[str, object]:
    ends = topics.ends(dict.fromkeys(RESULTS, PARTITIONS), is_committed=True)
    found: dict[str, object] = {}
    for topic, kind in RESULTS.items():
        records = [each for index in range(PARTITIONS) for each in topics.read(topic, index, ends[topic, index]) if each.timestamp < END]
        if topic == "Q15":
            records = [each for each in records if not is_early_outer_row(each, rows)]
        latest = {record.key: record.value for record in records}
        found[topic] = collections.Counter(records) if kind == "STREAM" else {key: value for key, value in latest.items() if value}
    return found


def unfinished(topics: Topics, groups: list[str], until_time: int) -> list[str]:
    """The inputs with records that are unread, or that wait and are earlier than `until_time`. Queries hold rows back, so only their statements
    (docs/dev/formats/streams.md) show that. The ends are listed after the commits, so if none remains, no result is on its way."""
    commits = topics.commits(groups)
    names = {topic for found in commits.values() for topic, _ in found}
    counts = {topic: count for topic, count in topics.partition_counts().items() if topic in names}
    ends = topics.ends(counts)
    left = ["a transaction"] * (ends != topics.ends(counts, is_committed=True))
    for group, found in commits.items():
        statements = {place: each["Metadata"].split(";") for place, each in found.items() if each["Metadata"]}
        inputs = {topic for topic, _ in statements}
        if not statements or len(statements) < sum(map(counts.get, inputs)) or any(len(inputs) < int(fields[3]) for fields in statements.values()):
            left.append(group)
        for place, fields in statements.items():
            held, read, waiting = int(fields[8]), int(fields[11]), int(fields[12])
            if 0 <= held < until_time or (found[place]["CommittedOffset"] < ends[place] and (read < ends[place] or waiting < until_time)):
                left.append(f"{group} {place}")
    return left


def execute(server: Service, text: str) -> list[dict]:
    response = server.post("/ksql", {"ksql": text})
    assert response.status == 200, f"{text}: {response}"
    return response.json()


def run(old: str, continuing: str, rows: list[Input]) -> dict[str, object]:
    statements = [command["statement"] for command in COMMANDS]
    steps = [(old, rows[: ROWS // 2], -1), (continuing, rows[ROWS // 2 :], CLOSED)]
    if not is_first_release(old):
        statements = [text.replace("lower(", "less(") for text in statements]  # a new function cannot have a built-in name
        # A count keeps no order and skips versions, so it must commit before the records that only close windows arrive.
        closing = sum(record.timestamp < END for _, _, record in rows)
        steps[1:] = (continuing, rows[ROWS // 2 : closing], -1), (continuing, rows[closing:], CLOSED)
    with Platform(old, BROKER) as platform:
        topics, state = Topics(platform.node.port), Path(platform.folder, "state")
        server = platform.start("sql-server", {"ksql.streams.state.dir": state, "ksql.streams.commit.interval.ms": 200})
        ids = {execute(server, text)[0]["commandStatus"]["queryId"] for text in statements} - {None}
        groups = [execute(server, f"EXPLAIN {query};")[0]["queryDescription"]["consumerGroupId"] for query in ids]
        for number, (binary, part, until_time) in enumerate(steps):
            assert server.stop() == 0, server.output
            databases = {path: path.read_text() for path in state.glob("*/*/IDENTITY")}
            for topic, partition, record in part:
                topics.append(topic, partition, [record])
            server.command[0] = services_program(binary, "sql-server")
            server = server.start().wait_ready()
            assert not (left := await_none(functools.partial(unfinished, topics, groups, until_time))), left
            if number == 0:
                continue
            assert databases and all(path.read_text() == identity for path, identity in databases.items()), "a store was rebuilt"
            for query in ids:
                description = execute(server, f"EXPLAIN {query};")[0]["queryDescription"]
                assert not description["queryErrors"] and not description["queryWarnings"], description
        return results(topics, rows)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the folder with the earlier release's highwater and highwater-services")
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()
    old, rows = str(options.old / "highwater"), generate(options.seed)
    expected = run(old, old, rows)
    assert all(expected.values()), [topic for topic, found in expected.items() if not found]
    found = run(old, options.binary, rows)
    different = [topic for topic in RESULTS if found[topic] != expected[topic]]
    for topic in different:
        print(topic, *sorted(map(repr, found[topic].items() ^ expected[topic].items()))[:6], sep="\n  ")
    print(f"{'FAIL' if different else 'PASS'}: {len(different)} of {len(RESULTS)} results differ; they have {sum(map(len, expected.values()))} rows")
    return int(bool(different))


if __name__ == "__main__":
    sys.exit(main())
