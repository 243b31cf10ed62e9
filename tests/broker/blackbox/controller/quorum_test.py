"""Three nodes that elect the active controller among them, and quorums whose voters come and go. Controllers die while
topics are made: the others go on, and nothing that was acknowledged is lost."""

import re
import signal
import threading
import time
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

IDS = (1, 2, 3)


def voters(quorum: Cluster) -> set[int]:
    """Empty while there is no active controller."""
    return {int(number) for number in re.findall(r'"id": (\d+)', quorum.describe().get("CurrentVoters", ""))}


def change_voters(quorum: Cluster, *command: str) -> bool:
    """False if the quorum is not ready for the change yet."""
    done = run("metadata-quorum", "--bootstrap-server", quorum.running()[0].bootstrap, *command)
    # The last two follow a change whose response was lost with its leader.
    assert done.returncode == 0 or re.search("Timeout|DuplicateVoter|VoterNotFound", done.stderr + done.stdout), done.stderr + done.stdout
    return done.returncode == 0


def add(quorum: Cluster, number: int) -> None:
    command = ("--command-config", quorum.nodes[number].config, "add-controller")
    until(PATIENCE, f"node {number} voting", lambda: change_voters(quorum, *command) or number in voters(quorum))


def remove(quorum: Cluster, number: int) -> None:
    command = ("remove-controller", "--controller-id", str(number), "--controller-directory-id", quorum.nodes[number].directory_id())
    until(PATIENCE, f"node {number} voting no more", lambda: change_voters(quorum, *command) or number not in (voters(quorum) or {number}))


class TopicMaker(threading.Thread):
    """Creates one topic after the other, through any node that responds."""

    def __init__(self, quorum: Cluster) -> None:
        super().__init__()
        self.quorum, self.ending = quorum, threading.Event()
        self.made: list[tuple[str, float]] = []

    def run(self) -> None:
        count = 0
        while not self.ending.is_set():
            running = self.quorum.running()
            try:
                with Connection(running[count % len(running)].port, timeout=30) as client:
                    while not self.ending.is_set():
                        count += 1
                        if client.create_topic(f"t{count}", 1, 10_000, wait=False) == 0:
                            self.made.append((f"t{count}", time.monotonic()))
            except OSError:
                time.sleep(0.005)

    def more(self) -> None:
        """Waits for ten more topics."""
        before = len(self.made)
        until(PATIENCE, "topics being made", lambda: len(self.made) >= before + 10)


class ControllersTakeOver(NodeTest):
    def quorum(self, settings=None, **layout):
        quorum = Cluster(self.folder, BINARY, None, dict.fromkeys(IDS, "highwater"), settings, roles=BOTH, **layout)
        self.addCleanup(quorum.close)
        return quorum

    def knows_all(self, quorum: Cluster, maker: TopicMaker) -> None:
        """Each node, every topic that was acknowledged."""
        names = [name for name, _ in maker.made]
        for number in IDS:
            with Connection(quorum.nodes[number].port) as client:
                until(PATIENCE, f"node {number} knowing every topic that was acknowledged",
                      lambda client=client: all(error == 0 for error, _ in client.metadata(names, create=False)[1].values()))

    def test_the_active_controller_dies_while_topics_are_made(self) -> None:
        quorum = self.quorum()
        quorum.start()
        maker = TopicMaker(quorum)
        maker.start()
        try:
            for how in (signal.SIGKILL, signal.SIGTERM, signal.SIGKILL):
                maker.more()
                before = quorum.describe()
                victim = int(before["LeaderId"])
                quorum.end(victim, how)
                ended = time.monotonic()
                maker.more()
                pause = next(at for _, at in maker.made if at > ended) - ended
                after = until(PATIENCE, "the quorum being described", quorum.describe)
                self.assertNotEqual(int(after["LeaderId"]), victim)
                elections = int(after["LeaderEpoch"]) - int(before["LeaderEpoch"])
                print(f"{signal.Signals(how).name}: the next topic after {pause:.3f} s, {elections} epochs later")
                quorum.start([victim])
        finally:
            maker.ending.set()
            maker.join()
        self.knows_all(quorum, maker)

    def test_a_quorum_grows_from_one_to_three_and_shrinks_to_another_one(self) -> None:
        quorum = self.quorum(dynamic=True, guests=(2, 3))
        quorum.start([1])
        maker = TopicMaker(quorum)
        maker.start()
        try:
            quorum.start([2, 3])
            for number in (2, 3):
                add(quorum, number)
                maker.more()
            self.assertEqual(voters(quorum), {1, 2, 3})
            leader = quorum.leader()
            quorum.end(leader, signal.SIGKILL)
            maker.more()
            self.assertNotEqual(quorum.leader(), leader)
            quorum.start([leader])
            # The one that was first goes, whether it leads or not; then the next, of two that both have to agree.
            remove(quorum, 1)
            maker.more()
            quorum.end(2, signal.SIGKILL)
            quorum.start([2])
            remove(quorum, 2)
            self.assertEqual(voters(quorum), {3})
            for number in (1, 2):
                quorum.end(number, signal.SIGKILL)
            maker.more()
            self.assertEqual(quorum.leader(), 3)
            quorum.start([1, 2])
        finally:
            maker.ending.set()
            maker.join()
        self.knows_all(quorum, maker)

    def test_add_controller_waits_for_a_node_that_starts_late(self) -> None:
        quorum = self.quorum(dynamic=True, guests=(2, 3))
        quorum.start([1, 2])
        quorum.end(2, signal.SIGTERM)
        command = ("metadata-quorum", "--bootstrap-server", quorum.nodes[1].bootstrap, "--command-config", quorum.nodes[2].config, "add-controller")
        tool = self.begin(*command)
        tool.wait_for("Waiting for node 2 to become a voter")
        quorum.start([2])
        self.assertEqual(tool.process.wait(PATIENCE), 0, tool.output)
        until(PATIENCE, "node 2 voting", lambda: voters(quorum) == {1, 2})
        self.assertEqual(run(*command).returncode, 1)

    def test_remove_controller_waits_for_a_commit_that_takes_long(self) -> None:
        quorum = self.quorum({"controller.quorum.fetch.timeout.ms": "60000"}, dynamic=True)
        quorum.start()
        leader = quorum.nodes[quorum.leader()]
        slow, removed = (node for node in quorum.nodes.values() if node is not leader)
        command = ("metadata-quorum", "--bootstrap-controller", leader.controller, "remove-controller", "--controller-id", str(removed.number),
                   f"--controller-directory-id={removed.directory_id()}")
        slow.process.send(signal.SIGSTOP)  # the remaining two voters must both have the change
        tool = self.begin(*command)
        tool.wait_for(f"Waiting for node {removed.number} to leave the voters")
        slow.process.send(signal.SIGCONT)
        self.assertEqual(tool.process.wait(PATIENCE), 0, tool.output)
        self.assertEqual(voters(quorum), {leader.number, slow.number})
        self.assertEqual(run(*command).returncode, 1)

    def test_controllers_join_by_themselves_when_they_may(self) -> None:
        quorum = self.quorum({"controller.quorum.auto.join.enable": "true"}, dynamic=True, guests=(2, 3))
        quorum.start()
        until(PATIENCE, "all three voting", lambda: voters(quorum) == set(IDS))

    def test_a_quorum_of_the_configuration_is_opened_for_changes(self) -> None:
        quorum = self.quorum()
        quorum.start()
        until(PATIENCE, "the level of the quorum rising", lambda: run(
            "features", "--bootstrap-server", quorum.nodes[1].bootstrap, "upgrade", "--feature", "kraft.version=1").returncode == 0)
        remove(quorum, 3)
        self.assertEqual(voters(quorum), {1, 2})
        add(quorum, 3)
        self.assertEqual(voters(quorum), set(IDS))


if __name__ == "__main__":
    unittest.main()
