"""Plays a sequence of requests about groups against both nodes. An answer may wait until another client speaks; which ones
wait must be the same on both nodes after every request."""

import re
import select
import struct
import time
from random import Random

from tests.broker.differential.environment import Symbol
from tests.broker.differential.expected_differences import joins_oddly
from tests.broker.differential.group_requests import BEAT, CLIENTS, DESCRIBE, FIND, JOIN, LEAVE, LEFT, LIST, SYNC, GroupGenerator
from tests.broker.differential.nodes import CLOSED, SILENT, WAITING
from tests.broker.differential.normal import Normal, differences
from tests.harness.wire.messages import Malformed

GIVEN = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-|^[\w-]{22}$")  # ids that servers made
BLOCKING = {JOIN, SYNC}
AGREE_SECONDS = 10
ODD_SECONDS = 2  # for what may never be answered
QUIET_SECONDS = 0.004
ALONE_SECONDS = 0.2
TOPICS = {"groups-t": 3, "groups-u": 1}
COORDINATORS = 50  # partitions of __consumer_offsets
MEMBER_ID_REQUIRED, UNKNOWN_MEMBER, REBALANCES = 79, 25, 27


def java_hash(text):
    """String.hashCode of ASCII."""
    value = 0
    for letter in text:
        value = value * 31 + ord(letter) & 0xFFFFFFFF
    return value - (1 << 32) if value >= 1 << 31 else value


def one_group_each(partitions):
    """Names that fall to every coordinator."""
    found = {}
    number = 0
    while len(found) < partitions:
        found.setdefault(abs(java_hash(f"probe-{number}")) % partitions, f"probe-{number}")
        number += 1
    return sorted(found.values())


class Line:
    """One client's connection to one node, and what it waits for."""

    def __init__(self, node):
        self.node, self.socket, self.data, self.answer = node, None, b"", None

    def send(self, frame):
        self.data, self.answer = b"", None
        try:
            if self.socket is None:
                self.socket = self.node.connect()
            self.socket.sendall(frame)
        except OSError:
            self.end(CLOSED)

    def end(self, answer):
        self.answer = answer
        if self.socket is not None:
            self.socket.close()
        self.socket = None

    def pump(self):
        """Called when there is something to read."""
        try:
            part = self.socket.recv(1 << 20)
        except OSError:
            part = b""
        if not part:
            self.end(CLOSED)
            return
        self.data += part
        if len(self.data) >= 4 and len(self.data) >= 4 + struct.unpack(">i", self.data[:4])[0]:
            self.answer = self.data[4:]


class GroupPlayer:
    """Borrows from the player of other sequences what both need: the nodes, the harness's own questions, wanted differences."""

    def __init__(self, player):
        self.player, self.pair, self.apis = player, player.pair, player.apis
        self.waiting = {}  # client -> request
        self.lines = []  # per node: client -> Line

    def play(self, seed, prefix, count, outcome):
        for node in self.pair.nodes():
            node.begin_sequence()
        self.lines = [[Line(node) for _ in range(CLIENTS)] for node in self.pair.nodes()]
        self.waiting = {}
        try:
            for node in self.pair.nodes():
                self.learn_topics(node)
            generator = GroupGenerator(Random(seed), prefix, self.apis, self.player.served, TOPICS)
            while len(outcome.played) < count and not outcome.differences and not outcome.ended:
                self.step(generator, outcome)
        except (RuntimeError, OSError) as trouble:
            outcome.trouble = str(trouble)
        finally:
            for line in self.lines[0] + self.lines[1]:
                line.end(None)
        return outcome

    def learn_topics(self, node):
        for name in TOPICS:
            node.environment.learn("topic id", name, self.player.describe(node, name)["TopicId"])

    def prepare(self):
        """The topics of all sequences, and every coordinator knowing them: the image comes to each some time later."""
        wished = [{"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1} for name, partitions in TOPICS.items()]
        for node in self.pair.nodes():
            self.player.ask(node, 19, 5, {"Topics": wished, "timeoutMs": 30_000})
        for node in self.pair.nodes():
            self.player.ask(node, FIND, 0, {"Key": "the first question makes the topic of offsets"})
            for name in one_group_each(COORDINATORS):
                self.player.until(lambda node=node, name=name: self.assigns(node, name), f"{node.name} assigning partitions to {name}")

    def assigns(self, node, group):
        answer = self.player.ask(node, BEAT, 0, {"GroupId": group, "MemberId": "first", "SubscribedTopicNames": sorted(TOPICS), "TopicPartitions": [],
                                                 "RebalanceTimeoutMs": 1000})
        given = answer["Assignment"] is not None and len(answer["Assignment"]["TopicPartitions"]) == len(TOPICS)
        self.player.ask(node, BEAT, 0, {"GroupId": group, "MemberId": "first", "MemberEpoch": LEFT})
        return given

    # -- one request -----------------------------------------------------------------------------------------------------------

    def step(self, generator, outcome):
        free = [client for client in range(CLIENTS) if client not in self.waiting] or [self.hang_up()]
        request = generator.next(free)
        self.player.correlation = (self.player.correlation + 2) & 0x7FFFFFF0
        request.correlation = self.player.correlation
        for node, lines in zip(self.pair.nodes(), self.lines, strict=True):
            lines[request.speaker].send(generator.frame(request, request.correlation, node.environment, Random))
        self.waiting[request.speaker] = request
        self.collect(request)
        outcome.by_key[request.key] = outcome.by_key.get(request.key, 0) + 1
        answered = [client for client in sorted(self.waiting) if any(lines[client].answer is not None for lines in self.lines)]
        if request.speaker not in answered:
            outcome.played.append((request, WAITING))
            self.observe(generator, request, WAITING)
            outcome.ended = joins_oddly(request)
        for client in answered:
            self.learn(client)
        for client in sorted(answered, key=lambda client: client == request.speaker, reverse=True):
            self.compare(generator, self.waiting.pop(client), client, outcome)
            if outcome.differences or outcome.ended:
                return

    def hang_up(self):
        """When all wait, one of them goes away; who it was stays in its group."""
        client = min(self.waiting, key=lambda client: self.waiting[client].correlation)
        self.waiting.pop(client).about[1].waits = False
        for lines in self.lines:
            lines[client].end(None)
        return client

    def collect(self, request):
        """Returns when the same answers have come from both nodes, and no other one is on its way."""
        odd = bool(request.mangled) or request.frame_seed is not None
        deadline = time.monotonic() + (ODD_SECONDS if odd else AGREE_SECONDS)
        # Alone in a group, a member is soon answered.
        alone = request.key in BLOCKING and not any(one.waits for one in request.about[0].members)
        patience = time.monotonic() + (ALONE_SECONDS if alone else 0)
        quiet = False
        while time.monotonic() < deadline:
            if self.pump(QUIET_SECONDS):
                quiet = False
                continue
            come = [{client for client in self.waiting if lines[client].answer is not None} for lines in self.lines]
            if come[0] != come[1] or (request.speaker not in come[0] and request.key not in BLOCKING):
                continue
            if len(come[0]) == len(self.waiting) or (quiet and time.monotonic() > patience):
                return
            # A coordinator takes requests about a group one after the other.
            for node in self.pair.nodes():
                self.player.ask(node, DESCRIBE, 0, {"Groups": [getattr(request, "about", (None,))[0].name if request.about else "x"]})
            quiet = True

    def pump(self, seconds):
        lines = [lines[client] for lines in self.lines for client in self.waiting if lines[client].answer is None and lines[client].socket]
        ready = select.select([line.socket for line in lines], [], [], seconds)[0] if lines else []
        for line in lines:
            if line.socket in ready:
                line.pump()
        return bool(ready)

    # -- what came -------------------------------------------------------------------------------------------------------------

    def compare(self, generator, request, client, outcome):
        raw = [self.read(request, lines[client]) for lines in self.lines]
        normal = [Normal(node, request.key).answer(self.own(generator, request, answer)) if isinstance(answer, dict) else answer
                  for node, answer in zip(self.pair.nodes(), raw, strict=True)]
        outcome.played.append((request, normal[0]))
        found = [one for one in differences({"answer": normal[0]}, {"answer": normal[1]})
                 if not self.player.is_expected(request, one, normal, outcome)]
        outcome.differences, outcome.answers = found, tuple(normal)
        if not found:
            self.observe(generator, request, raw[0])
            # Apache counts what such a member speaks otherwise than we do, and refuses others for it.
            outcome.ended = outcome.ended or joins_oddly(request) and isinstance(raw[0], dict) and raw[0]["ErrorCode"] == 0

    def read(self, request, line):
        data = line.answer
        if data is None:
            line.end(None)
            return WAITING if request.key in BLOCKING else SILENT
        if not isinstance(data, bytes):
            return data
        if struct.unpack(">i", data[:4])[0] != request.correlation:
            return "another correlation id"
        try:
            return self.apis[request.key].read(request.version, data[4:])
        except Malformed as error:
            return f"not an answer of this API ({error}): {data.hex()}"

    @staticmethod
    def own(generator, request, answer):
        """Without groups of other sequences."""
        if request.key != LIST:
            return answer
        return answer | {"Groups": [group for group in answer["Groups"] if group["GroupId"].startswith(generator.prefix)]}

    def learn(self, client):
        """A member's id, before any answer is compared: those to others may name it."""
        request = self.waiting[client]
        for node, lines in zip(self.pair.nodes(), self.lines, strict=True):
            answer = self.read(request, lines[client]) if request.key in (JOIN, BEAT) and lines[client].answer is not None else None
            if isinstance(answer, dict) and GIVEN.search(answer["MemberId"] or ""):
                if ("member id", answer["MemberId"]) not in node.environment.names:
                    node.environment.learn("member id", request.learns[1], answer["MemberId"])

    # -- what clients believe afterwards: it only steers the generator -------------------------------------------------------------

    def observe(self, generator, request, answer):
        if request.about is None or request.mangled or not (isinstance(answer, dict) or answer == WAITING):
            return
        group, member = request.about
        if answer == WAITING:
            member.waits = True
            group.rebalances = group.rebalances or request.key == JOIN
            if member not in group.members:
                group.members.append(member)
        elif request.key == JOIN:
            self.joined(group, member, answer)
        elif request.key == SYNC:
            member.waits, member.synced = False, answer["ErrorCode"] == 0
            if answer["ErrorCode"] == REBALANCES:
                member.synced, group.rebalances = True, True
            elif answer["ErrorCode"] != 0 and member in group.members:
                group.members.remove(member)
        elif request.key == LEAVE and answer["ErrorCode"] == 0:
            gone = [str(one["MemberId"]) for one in request.value.get("Members", [request.value])]
            group.members = [one for one in group.members if str(one.identity) not in gone]
        elif request.key == BEAT:
            self.beaten(group, member, request, answer)

    def joined(self, group, member, answer):
        member.waits = False
        names = self.pair.apache.environment.names
        if answer["ErrorCode"] in (0, MEMBER_ID_REQUIRED) and ("member id", answer["MemberId"]) in names:
            member.identity = Symbol("member id", names["member id", answer["MemberId"]])
            if member not in group.members:
                group.members.append(member)
        elif member in group.members:
            group.members.remove(member)
        if answer["ErrorCode"] == 0:
            member.generation, member.synced = answer["GenerationId"], False
            member.leads = [Symbol("member id", names["member id", one["MemberId"]]) for one in answer["Members"]
                            if ("member id", one["MemberId"]) in names]
            group.rebalances = any(one.waits for one in group.members)

    def beaten(self, group, member, request, answer):
        if answer["ErrorCode"] != 0 or request.value["MemberEpoch"] < 0:
            if member in group.consumers and (request.value["MemberEpoch"] == LEFT or answer["ErrorCode"] == UNKNOWN_MEMBER):
                group.consumers.remove(member)
            member.epoch = 0
            return
        member.epoch = answer["MemberEpoch"]
        names = self.pair.apache.environment.names
        if ("member id", answer["MemberId"]) in names:
            member.identity = Symbol("member id", names["member id", answer["MemberId"]])
        if member not in group.consumers:
            group.consumers.append(member)
        if answer["Assignment"] is not None:
            member.owned = [(names["topic id", one["TopicId"]], one["Partitions"]) for one in answer["Assignment"]["TopicPartitions"]]
