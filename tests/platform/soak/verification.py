"""Every `verify` of the product, and comparisons that do not rely on it. Each function returns what it has found to be right, or raises."""

import collections
import json
import re
import shutil
import time

from tests.harness.waiting import PATIENCE, until
from tests.platform.soak import settings
from tests.platform.soak.accounts import OWNER
from tests.platform.soak.pipeline import COPY, DOWNLOADS, EVENT_PARTITIONS, MIRROR, PACKAGES, SINK, VISITS, WINDOW_MS, select
from tests.platform.soak.readers import read_retained
from tests.platform.soak.sites import run


def become_equal(what, expected, look):
    """Waits for the pipeline to deliver. Both sides are dictionaries."""
    found = {}

    def is_equal():
        nonlocal found
        found = look()
        return found == expected

    try:
        until(PATIENCE, what, is_equal)
    except AssertionError as error:
        differences = [(key, expected.get(key), found.get(key)) for key in expected.keys() | found.keys() if expected.get(key) != found.get(key)]
        raise AssertionError(f"{error}: {len(differences)} differences (key, expected, found), such as {differences[:5]}") from None
    assert expected, f"{what}: there is nothing to compare"
    return f"{what}: {len(expected)} equal"


def database_copies(pipeline):
    def packages(**where):
        return {row["package"]: row for row in pipeline.database.rows("SELECT * FROM packages", **where)}

    def sections(query, **where):
        return {row["section"]: (row["n"], row["bytes"]) for row in pipeline.database.rows(query, **where)}

    expected = sections("SELECT section, count(*) AS n, sum(size) AS bytes FROM packages GROUP BY section")
    yield become_equal("rows of the copy", packages(), lambda: packages(**COPY))
    yield become_equal("sections in the sink, against PostgreSQL's GROUP BY", expected, lambda: sections(
        'SELECT "SECTION" AS section, "PACKAGES" AS n, "BYTES" AS bytes FROM sections WHERE "PACKAGES" <> 0', **COPY))
    yield become_equal("sections in a pull query", expected, lambda: {
        name: (count, size) for name, count, size in select(pipeline.source.http("sql-server", OWNER), "SELECT section, packages, bytes FROM sections;") if count})


def events(pipeline, topic, acknowledged, readers):
    """A request that failed may have stored its events, so the readers may have more than was acknowledged."""
    reused = {place: sent for place, sent in acknowledged.items() if len(sent) > 1}
    assert not reused, f"{len(reused)} offsets were acknowledged twice, such as {next(iter(reused.items()))}"
    for reader in readers:
        yield become_equal(f"acknowledged events of {topic} at the {reader.name}", {place: sent[0] for place, sent in acknowledged.items()},
                           lambda: {place: json.loads(record.value) for place, record in reader.records.copy().items() if place in acknowledged})
    stored = readers[0].records.copy()
    numbers = collections.Counter(json.loads(record.value)["n"] for record in stored.values())
    assert len(numbers) == len(stored), f"events were stored twice: {numbers.most_common(5)}"
    yield become_equal(f"all events of {topic} at both readers", stored, readers[1].records.copy)
    for name, site in ("source", pipeline.source), ("target", pipeline.target):
        retained = read_retained(site, topic)
        due = {place for place, record in stored.items() if record.timestamp_ms > time.time() * 1000 - settings.RETENTION}
        yield become_equal(f"retained events of {topic} on the {name}", {place: stored.get(place) for place in due | retained.keys()}, retained.copy)


def active_partitions(pipeline, readers, load_end):
    """Every node has all partitions of the wide topic in sync, and each of them has delivered records throughout, on both clusters."""
    count = EVENT_PARTITIONS[VISITS]
    for site, reader in zip((pipeline.source, pipeline.target), readers, strict=True):
        in_sync = collections.Counter(",".join(re.findall(r"Isr: (\S+)", site.tool("topics", "--describe", "--topic", VISITS).stdout)).split(","))
        assert in_sync == {str(member.node.number): count for member in site.nodes}, f"the replicas in sync, by node: {in_sync}"
        records = collections.Counter(partition for partition, _ in reader.records.copy())
        assert len(records) == count, f"the {reader.name} has read {len(records)} partitions"
        silence = max(reader.longest_silence, load_end - min(reader.arrivals.values()))
        assert silence < PATIENCE, f"a partition has given the {reader.name} no record for {silence:.0f} s"
        yield (f"{count} active partitions on {', '.join(member.name for member in site.nodes)}: each has had at least {min(records.values())} records, "
               f"at most {silence:.0f} s apart")


def download_counts(pipeline, reader):
    stored = reader.records.copy()
    server, since = pipeline.source.http("sql-server", OWNER), (max(record.timestamp_ms for record in stored.values()) - 120_000) // WINDOW_MS * WINDOW_MS
    keys = [(json.loads(record.value)["section"], record.timestamp_ms // WINDOW_MS * WINDOW_MS) for record in stored.values()]
    yield become_equal("downloads per section", dict(collections.Counter(section for section, _ in keys)), lambda: dict(select(server, "SELECT section, n FROM totals;")))
    yield become_equal("downloads per section and window", dict(collections.Counter(key for key in keys if key[1] >= since)), lambda: {
        (section, start): count for section, start, count in select(server, f"SELECT section, WINDOWSTART, n FROM recent WHERE WINDOWSTART >= {since};")})


def assert_nothing_skipped(done):
    """A `verify` that lacks a right only warns."""
    assert not re.search(r"were not (checked|compared)", done.stderr), done.stderr


def connector(pipeline):
    pipeline.source.connect_tool("connector", "verify", SINK, user=OWNER)
    yield "connector verify"


def mirror(pipeline):
    pipeline.target.connect_tool("mirror", "status", MIRROR, "--wait", "--timeout", PATIENCE)
    done = pipeline.target.connect_tool("mirror", "verify", MIRROR, "--source", pipeline.source_file, "--target-registry", pipeline.target.registry_urls())
    assert_nothing_skipped(done)
    yield "mirror verify"


def tiered(pipeline):
    assert_nothing_skipped(pipeline.source.tool("tiered", "verify", "--content", "-c", pipeline.source.nodes[0].node.config))
    yield "tiered verify --content"


def replicas(pipeline):
    topics = pipeline.source.tool("topics", "--list").stdout.split()
    for topic in topics:
        pipeline.source.tool("verify", topic)
    yield f"verify of {len(topics)} topics"


def backups(pipeline):
    nodes = [*pipeline.source.nodes, *pipeline.target.nodes]
    for member in nodes:
        folder = f"{member.folder}/backup"
        shutil.rmtree(folder, ignore_errors=True)
        run("backup", "-c", member.node.config, folder)
        run("backup", "--verify", folder)
        shutil.rmtree(folder)
    yield f"backup --verify of {len(nodes)} nodes"


def health(pipeline):
    for site in pipeline.source, pipeline.target:
        done = site.status()
        assert done.returncode == 0, done.stdout + done.stderr
        site.tool("acl", "check")
    yield "status and acl check of both clusters"


def log_directories(pipeline):
    """Of stopped nodes."""
    for member in *pipeline.source.nodes, *pipeline.target.nodes:
        run("init", "--from", member.node.config)
    yield "init of the stopped nodes' log directories"


def daily_work(pipeline, guests):
    """Shows that the shortened settings have had their effect. These guests have left long ago."""
    site = pipeline.source
    for command in ("groups", "--list"), ("transactions", "list"), ("delegation-tokens", "--describe"), ("topics", "--list"):
        listed = site.tool(*command).stdout
        left = [line for line in listed.splitlines() for guest in guests if any(f"{guest.name}{end}" in line.lower() for end in "._ ")]
        assert not left, f"{command[0]} still lists {left[:5]}"
    yield f"groups, transactional ids, tokens and topics of {len(guests)} former guests are gone"
    for topic in PACKAGES, DOWNLOADS:
        start, local = ([int(line.rpartition(":")[2]) for line in site.tool("get-offsets", "--topic", topic, "--time", which).stdout.split()]
                        for which in ("earliest", "earliest-local"))
        assert start and all(0 < first < first_local for first, first_local in zip(start, local, strict=True)), (topic, start, local)
    yield "retention has trimmed both tiers"
    passes = max(member.metrics()["highwater_scrub_passes_total"] for member in site.nodes)
    assert passes > 1, "the scrubber has not repeated its pass"
    yield f"{passes:.0f} passes of one node's scrubber"


UNDER_LOAD = (connector, mirror, tiered, replicas, backups)
