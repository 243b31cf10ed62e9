"""The fixed shapes of shapes.py, sent to Apache Kafka and to Highwater: codes and sentences must be equal.

fixed.py --binary PATH --jars DIR. Exit status 1 when there is a difference."""

import argparse
import json
import os
import shutil
import socket
import sys
import tempfile
import time

from tests.broker.differential import group_shapes, level_shapes, repacked, shapes, txn_shapes
from tests.broker.differential.nodes import Pair, read_frame
from tests.harness.node import LEVELS_OF_4_3
from tests.harness.wire import access_control
from tests.harness.wire.messages import load_apis

# Ours has settings that Kafka lacks among the configs; their own tests look at those.
DROPPED = {"TopicId", "ThrottleTimeMs", "Configs", "Port"}
SETTLING_SECONDS = 1
COORDINATOR_ERRORS = (14, 15, 16)  # loading, not available, not here


def plain(value):
    """Without what differs from node to node, and without the order that Kafka's hash maps make."""
    if isinstance(value, dict):
        return {name: plain(inner) for name, inner in value.items() if name not in DROPPED}
    if isinstance(value, list):
        return sorted((plain(one) for one in value), key=lambda one: json.dumps(one, sort_keys=True, default=str))
    if isinstance(value, str) and value.startswith("Invalid CIDR notation "):
        return value.partition("': ")[0]  # Apache adds its parser's complaint, and Highwater an example
    return value


class Talk:
    """One connection per listener of a node, opened again when the node closed it."""

    def __init__(self, node):
        self.ports = {shapes.BROKER: node.server.port, shapes.CONTROLLER: node.controller_port}
        self.open = {}

    def call(self, where, frame):
        try:
            if where not in self.open:
                self.open[where] = socket.create_connection(("127.0.0.1", self.ports[where]), timeout=30)
            self.open[where].sendall(frame)
            return read_frame(self.open[where])
        except OSError:
            self.open.pop(where).close()
            return None


def coordinates(node, apis):
    """Whether every coordinator of the groups answers; the first question makes the topic behind them."""
    node.call(apis[group_shapes.FIND].frame(0, {"Key": "first"}))
    for group in group_shapes.NAMES:
        data = node.call(apis[group_shapes.FETCH].frame(5, {"GroupId": group, "Topics": None}))
        if not isinstance(data, bytes) or apis[group_shapes.FETCH].read(5, data[4:])["ErrorCode"] in COORDINATOR_ERRORS:
            return False
    return True


def compare(pair, apis, groups):
    talks = [Talk(node) for node in pair.nodes()]
    sent = different = 0
    for group in groups:
        for key, version, where, value in group():
            frame = apis[key].frame(version, value)
            raw = [talk.call(where, frame) for talk in talks]
            answers = ["closed" if data is None else plain(apis[key].read(version, data[4:])) for data in raw]
            sent += 1
            if answers[0] != answers[1]:
                different += 1
                print(f"--- {apis[key].name} v{version} on the {where}'s listener: {str(value)[:1000]}")
                print(f"  Apache:    {str(answers[0])[:2000]}\n  Highwater: {str(answers[1])[:2000]}", flush=True)
        time.sleep(SETTLING_SECONDS)
    return sent, different


def start(pair, apis):
    def has_broker(node):
        data = node.call(apis[60].frame(0, {}))
        return isinstance(data, bytes) and len(apis[60].read(0, data[4:])["Brokers"]) == 1

    pair.start()
    pair.wait_until_ready(has_broker)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--binary", required=True)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--only-groups", action="store_true", help="only what is about consumer groups and transactions")
    options = parser.parse_args()
    apis = load_apis()
    folder = tempfile.mkdtemp(prefix="highwater-shapes-")
    pair = Pair(folder, options.binary, options.jars)
    try:
        start(pair, apis)
        early, early_different = compare(pair, apis, [group_shapes.GROUPS[0], txn_shapes.before_coordinators])
        pair.wait_until_ready(lambda node: coordinates(node, apis))
        # First: afterwards the brokers are not what they were.
        seen, repacked_different = (repacked.EXPECTED, []) if options.only_groups else repacked.compare(pair, apis)
        sent, different = compare(pair, apis, txn_shapes.GROUPS + group_shapes.GROUPS + ([] if options.only_groups else shapes.GROUPS))
        sent, different = sent + early, different + early_different
        if not options.only_groups:
            pair.stop()
            pair = Pair(os.path.join(folder, "levels"), options.binary, options.jars, access_control.SETTINGS, LEVELS_OF_4_3)
            start(pair, apis)
            by_level, by_level_different = compare(pair, apis, level_shapes.GROUPS)
            sent, different = sent + by_level, different + by_level_different
    finally:
        pair.stop()
        shutil.rmtree(folder, ignore_errors=True)
    for path, apache, ours in repacked_different[:20]:
        print(f"--- {path}: Apache {str(apache)[:400]}, Highwater {str(ours)[:400]}")
    print(f"{sent} fixed shapes, {different} differences")
    print(f"{seen} batches made anew by the codecs of topics, {len(repacked_different)} differences")
    return 1 if different or repacked_different or seen != repacked.EXPECTED else 0


if __name__ == "__main__":
    sys.exit(main())
