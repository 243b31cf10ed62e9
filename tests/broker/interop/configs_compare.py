"""Sends the requests of configs_cases.py to a new node of each kind, and compares the responses:
`configs_compare.py --binary PATH --jars DIR --classes DIR`."""

import argparse
import json
import os
import sys

from tests.broker.interop.configs_cases import CASES
from tests.harness.apache.interop_node import run_alone
from tests.harness.node import Node
from tests.harness.wire.config_requests import alter, incremental_alter
from tests.harness.wire.kafka_wire import Connection, leader_of, settle


def plain(value):
    return json.loads(json.dumps(value))


def ask(port):
    """What was changed is applied a moment after it is acknowledged: asked too early, Apache tells the old values."""
    answers = []
    connection = Connection(port)
    for topic in ("t", "u"):
        connection.create_topic(topic, 1)
        leader_of(connection, topic)
    for name, call, args, options in CASES:
        try:
            answers.append((name, plain(call(connection, *args, **options))))
            if call in (alter, incremental_alter) and not options.get("validate_only"):
                settle(connection)
        except (ConnectionError, OSError) as problem:
            answers.append((name, f"closed: {type(problem).__name__}"))
            connection = Connection(port)
    return answers


PLACES = ("advertised.listeners", "controller.quorum.bootstrap.servers", "controller.quorum.voters", "listeners", "log.dirs")
# Both servers refuse these requests. The field that differs, 3, is the message.
KNOWN = {"broker log.cleaner.threads='0' validate": ["/0/3"], "cluster log.cleaner.threads='0' validate": ["/0/3"]}


def own(key):
    """Keys that Highwater adds to Kafka's."""
    return key.startswith(("highwater.", "confluent.", "sasl.oauthbearer.allow.unverified.")) or key == "log.durability"


def normal(value):
    """Documentation is in each server's own words: what counts is that it is there. Ports and folders differ."""
    if isinstance(value, dict):
        return {k: (bool(v) if k == "doc" else k in PLACES or normal(v)) for k, v in value.items() if not own(k)}
    return [normal(item) for item in value] if isinstance(value, list) else value


def differences(path, ours, theirs):
    if isinstance(ours, dict) and isinstance(theirs, dict):
        for key in sorted(set(ours) | set(theirs)):
            if key not in ours or key not in theirs:
                yield f"{path}/{key}", ours.get(key, "(not there)"), theirs.get(key, "(not there)")
            else:
                yield from differences(f"{path}/{key}", ours[key], theirs[key])
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        for index, (one, other) in enumerate(zip(ours, theirs)):
            yield from differences(f"{path}/{index}", one, other)
    elif ours != theirs:
        yield path, ours, theirs


def answers_of(kind, binary, apache, folder):
    node = Node(os.path.join(folder, kind), binary, apache=apache, kind=kind)
    node.format()
    node.start()
    try:
        return ask(node.port)
    finally:
        node.kill()


def run(binary, apache, folder, log):
    ours, theirs = (answers_of(kind, binary, apache, folder) for kind in ("highwater", "apache"))
    found = [f"{name}: {path} is {here!r}, on Apache Kafka {there!r}" for (name, left), (_, right) in zip(ours, theirs, strict=True)
             for path, here, there in differences("", normal(left), normal(right)) if path not in KNOWN.get(name, ())]
    print(*found, sep="\n", file=log, flush=True)
    if found:
        raise RuntimeError(f"{len(found)} differences, the first: {found[0]}")
    return f"{len(ours)} requests about configurations get the same responses"


if __name__ == "__main__":
    sys.exit(run_alone("configs", argparse.ArgumentParser(description=__doc__), lambda given, apache, folder: run(given.binary, apache, folder, sys.stdout)))
