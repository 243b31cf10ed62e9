"""Drives Connect workers, ours or Apache's, through their REST API, and reads and writes topics with kcat."""

import json
import os
import subprocess
import urllib.parse

from tests.harness.waiting import PATIENCE, until

SOURCE = "org.apache.kafka.connect.file.FileStreamSourceConnector"
SINK = "org.apache.kafka.connect.file.FileStreamSinkConnector"
STRING = "org.apache.kafka.connect.storage.StringConverter"
JSON = "org.apache.kafka.connect.json.JsonConverter"


def cluster_settings(name):
    """Those of a distributed worker that both implementations know, with short intervals."""
    settings = {"group.id": name, "key.converter": STRING, "value.converter": STRING, "offset.flush.interval.ms": 200,
                "scheduled.rebalance.max.delay.ms": 0, "heartbeat.interval.ms": 300, "session.timeout.ms": 10000,
                "offset.storage.partitions": 2, "status.storage.partitions": 2}
    for kind in ("config", "offset", "status"):
        settings |= {f"{kind}.storage.topic": f"{name}-{kind}", f"{kind}.storage.replication.factor": 1}
    return settings


def path_of(name, *more):
    return "/".join(["/connectors", urllib.parse.quote(name, safe=""), *more])


def create(worker, name, config):
    response = worker.put(path_of(name, "config"), config)
    assert response.status in (200, 201), response


def status(worker, name):
    response = worker.get(path_of(name, "status"))
    return response.json() if response.status == 200 else {"connector": {"state": None}, "tasks": []}


def wait_for_states(worker, name, connector, *tasks):
    """Returns the status once the connector and its tasks have these states."""
    seen = []

    def look():
        seen[:] = [status(worker, name)]
        return [part["state"] for part in (seen[0]["connector"], *seen[0]["tasks"])] == [connector, *tasks]

    try:
        until(PATIENCE, f"{name} being {connector} {tasks}", look)
    except AssertionError as error:
        raise AssertionError(f"{error}: {seen}") from None
    return seen[0]


def wait_for_task(worker, name, condition):
    """Returns the status of the first task that meets the condition."""
    return until(PATIENCE, f"a task of {name}", lambda: next(filter(condition, status(worker, name)["tasks"]), None))


def offsets(worker, name):
    return [entry["offset"] for entry in worker.get(path_of(name, "offsets")).json()["offsets"]]


def append(path, content):
    with open(path, "ab") as file:
        file.write(content if isinstance(content, bytes) else content.encode())


def lines_in(path):
    """Only the complete ones."""
    if not os.path.exists(path):
        return []
    with open(path, "rb") as file:
        return file.read().decode(errors="replace").split("\n")[:-1]


def wait_for_lines(path, count):
    until(PATIENCE, f"{count} lines in {path}", lambda: len(lines_in(path)) >= count)
    return lines_in(path)


def produce(bootstrap, topic, lines, *options):
    subprocess.run(["kcat", "-P", "-b", bootstrap, "-t", topic, *options], input="".join(f"{line}\n" for line in lines).encode(),
                   check=True, timeout=PATIENCE)


def consume(bootstrap, topic, *options):
    """The records as kcat's JSON; by default only committed ones."""
    done = subprocess.run(["kcat", "-C", "-b", bootstrap, "-t", topic, "-e", "-q", "-J", "-X", "fetch.wait.max.ms=20", *options],
                          capture_output=True, timeout=PATIENCE)
    return [json.loads(line) for line in done.stdout.decode(errors="replace").split("\n")[:-1]]


def wait_for_records(bootstrap, topic, count):
    return until(PATIENCE, f"{count} records in {topic}", lambda: len(records := consume(bootstrap, topic)) >= count and records)
