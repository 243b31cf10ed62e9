"""Seeded input: bursts of records that are hours or days apart, each in some of the partitions."""

import dataclasses
import random

from .model import DAY, HOUR, SECOND, START, Column, Order, Row, Scalar, Source, Type

COLUMNS = [Column("k", Type.STRING, is_label=True), Column("g", Type.STRING, is_label=True), Column("f", Type.STRING, is_label=True),
           Column("s", Type.STRING), Column("n", Type.INT), Column("v", Type.BIGINT), Column("d", Type.DOUBLE), Column("m", Type.DECIMAL)]
KEYS = [f"k{number}" for number in range(14)]
TEXTS = ["", "a", "ab", "Ab", "b c", "it's", 'q"\\', "5 €"]


def generate_sources(rng: random.Random, order: Order) -> list[Source]:
    partitions = rng.randint(2, 4)

    def source(name: str, more_partitions: int = 0, has_time_column: bool = False) -> Source:
        return Source(name=name, is_table=name[0] == "t", columns=COLUMNS, partitions=partitions + more_partitions, order=order,
                      has_time_column=has_time_column, is_constant=name == "t0")

    return [source("t0"), source("s1"), source("s2", has_time_column=rng.random() < 0.5), source("s3"),
            source("t1"), source("t2"), source("t3"), source("t4", more_partitions=1)]


def generate_values(rng: random.Random) -> dict[str, Scalar]:
    # Sums of quarters are exact in any order.
    values: dict[str, Scalar] = {
        "g": rng.choice([*KEYS[:4], "K1", "other"]), "f": rng.choice([*KEYS, "none", "nobody", "missing"]), "s": rng.choice(TEXTS),
        "n": rng.randint(-3, 9), "v": rng.randint(-50, 200), "d": rng.randint(-40, 80) / 4, "m": rng.randint(-500, 2000) / 100}
    return {name: None if rng.random() < 0.1 else value for name, value in values.items()}


def generate_changes(rng: random.Random, source: Source, key: str, time: int) -> list[Row]:
    """A table's row often changes again before a join has seen the first change."""
    if rng.random() < 0.04:
        return [Row(source, rng.randrange(source.partitions), None, time, generate_values(rng))]
    versions = [None if rng.random() < (0.15 if source.is_table else 0.03) else generate_values(rng)]
    while source.is_table and rng.random() < 0.4:
        kept = {name: value for name, value in (versions[-1] or {}).items() if rng.random() < 0.7}
        versions.append(generate_values(rng) | kept)
    return [Row(source, source.partition_of(key), key, time, values) for values in versions]


def generate_rows(rng: random.Random, sources: list[Source], count: int) -> list[Row]:
    """In time order. Streams have ties and hit the bounds of windows. No table changes at the time of a stream's record."""
    constant, *changing = sources
    rows = [row for key in KEYS for row in generate_changes(rng, constant, key, START - HOUR)]
    time, bursts = START, 6
    for burst in range(bursts):
        idle = rng.randrange(constant.partitions) if burst % 2 == 0 else None
        keys = [key for key in KEYS if constant.partition_of(key) != idle]
        for _ in range(count // bursts):
            source = rng.choices(changing, [1 if each.is_table else 2 for each in changing])[0]
            time += rng.choice([0] * 7 + [SECOND, SECOND, 2 * SECOND])
            rows += generate_changes(rng, source, rng.choice(keys), time + source.is_table)
        time += rng.choice([HOUR, DAY, 3 * DAY])
    return sorted(rows, key=lambda row: row.time)


def skewed(rng: random.Random, rows: list[Row]) -> list[Row]:
    """Gives each partition a clock of its own."""
    ahead = rng.sample([0, HOUR, DAY, 5 * DAY, 12 * DAY], 5)
    return [row if row.source.is_constant else dataclasses.replace(row, time=row.time + ahead[row.partition]) for row in rows]
