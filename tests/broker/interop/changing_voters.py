"""A controller of ours joins a quorum of Apache Kafka's, votes and leaves again, and one of Apache's does the same with ours, by
Apache's own tool: `changing_voters.py --binary PATH --jars DIR --classes DIR [--guest apache|highwater]`.

Topics are made, changed and deleted all the time. While the guest votes, one of the three others is away, so that nothing is
committed without the guest. Afterwards kafka-metadata-shell shows the same metadata on every node."""

import argparse
import glob
import os
import sys
import time
from collections.abc import Iterator
from typing import TextIO

from tests.broker.interop.log_files import batches
from tests.broker.interop.mixed_quorum import (
    SETTINGS,
    SHELL,
    TopicMaker,
    check_descriptions,
    check_snapshots,
    stop_and_compare,
    tree,
    wait_for_snapshots,
    without_leftovers,
)
from tests.cli.interop.tools import Runner
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, OTHER, Node
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until

HOSTS, GUEST = (1, 2, 3), 4
TOPICS = 200


def let_in(quorum: Cluster, runner: Runner, guest: Node) -> None:
    """It has to have caught up: the tool says so until it has."""
    ask(runner, "--bootstrap-server", quorum.nodes[1].bootstrap, "--command-config", guest.config, "add-controller")
    quorum.guests.discard(guest.number)


def let_out(quorum: Cluster, runner: Runner, guest: Node) -> None:
    ask(runner, "--bootstrap-controller", quorum.nodes[1].controller, "remove-controller", "--controller-id", str(guest.number),
        "--controller-directory-id", guest.directory_id())
    quorum.guests.add(guest.number)


def ask(runner: Runner, *arguments: str) -> None:
    status, out, error = runner.run("kafka-metadata-quorum", arguments)
    if status != 0:
        raise RuntimeError(f"kafka-metadata-quorum {' '.join(arguments)}: {status} {out}{error}")


def metadata_up_to(member: Node, end: int) -> Iterator[bytes]:
    """The node's metadata log up to offset `end`. If the log begins behind a snapshot, that snapshot comes first."""
    log = [(int.from_bytes(batch[:8], "big"), batch) for batch in batches(member.metadata)]
    begin = log[0][0]
    if begin > 0:
        (snapshot,) = glob.glob(f"{member.metadata}/{begin:020}-*.checkpoint")
        with open(snapshot, "rb") as file:
            yield file.read()
    yield from (batch for offset, batch in log if offset <= end)


def apache_tree(runner: Runner, path: str) -> list[str]:
    said: list[str] = []
    for command in SHELL:
        status, out, error = runner.run("kafka-metadata-shell", ["--snapshot", path, *command.split()])
        if status != 0:
            raise RuntimeError(f"kafka-metadata-shell {path}: {status} {out[-1000:]}{error[-1000:]}")
        said += out.splitlines()
    return without_leftovers(said)


def check_trees(quorum: Cluster, runner: Runner, end: int, folder: str) -> int:
    """Checks that Apache's shell shows the same metadata for every node; returns how many lines.

    Apache's shell may answer while it still loads (MetadataShell.waitUntilCaughtUp returns after the first image), so it is asked
    again until it shows what our shell shows of node 1."""
    expected: list[str] = []
    for member in quorum.nodes.values():
        path = os.path.join(folder, f"{member.number:020}.log")
        with open(path, "wb") as file:
            file.writelines(metadata_up_to(member, end))
        expected = expected or tree(quorum, path)
        until(PATIENCE, f"kafka-metadata-shell showing on node {member.number} ({member.kind}) what node 1 has",
              lambda path=path: apache_tree(runner, path) == expected)
    return len(expected)


def play(quorum: Cluster, folder: str, runner: Runner, log: TextIO) -> str:
    def tell(what: str) -> None:
        print(f"{time.monotonic() - begun:6.1f} s  {what}", file=log, flush=True)

    begun, guest = time.monotonic(), quorum.nodes[GUEST]
    tell(f"node {quorum.leader()} leads, node {GUEST} ({guest.kind}) looks on")
    maker = TopicMaker(quorum)
    maker.start()
    try:
        maker.more()
        check_descriptions(quorum, runner)
        let_in(quorum, runner, guest)
        check_descriptions(quorum, runner)
        tell(f"node {GUEST} votes")
        absent = quorum.leader()
        quorum.kill(absent)
        maker.more()
        tell(f"topics are made without node {absent}, which led; node {quorum.leader()} leads")
        quorum.start([absent])
        maker.more()
        let_out(quorum, runner, guest)
        check_descriptions(quorum, runner)
        tell(f"node {GUEST} votes no more")
        maker.more(max(5, TOPICS - len(maker.there) - len(maker.gone)))
        wait_for_snapshots(quorum, maker)
    finally:
        maker.stop()
    whole, end = stop_and_compare(quorum, maker)
    lines = check_trees(quorum, runner, end, folder)
    snapshots = check_snapshots(quorum, whole, folder)
    return f"{len(maker.there) + len(maker.gone)} topics, equal logs up to offset {end}, trees of {lines} lines, {snapshots} snapshots"


def run(binary: str, apache: Apache, classes: str, folder: str, log: TextIO, kind: str) -> str:
    """Raises RuntimeError with what went wrong; else says what was compared. `kind` is the guest's."""
    runner = Runner(apache.jars, classes)
    try:
        kinds = {**dict.fromkeys(HOSTS, OTHER[kind]), GUEST: kind}
        with Cluster(folder, binary, apache, kinds, SETTINGS, roles=BOTH, dynamic=True, guests=[GUEST]) as quorum:
            return play(quorum, folder, runner, log)
    except AssertionError as problem:
        raise RuntimeError(str(problem)) from None
    finally:
        runner.close()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--guest", default="highwater", choices=list(OTHER))
    return int(run_alone("changing-voters", parser,
                         lambda given, apache, folder: run(given.binary, apache, given.classes, folder, sys.stdout, given.guest)))


if __name__ == "__main__":
    sys.exit(main())
