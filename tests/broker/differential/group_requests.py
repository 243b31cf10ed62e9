"""Draws the requests of a sequence about consumer groups. Several clients take part, each with a connection of its own,
because a join and a sync are answered when others have come. Mostly right, often nearly so: another's member id, a stale
generation, a group of the other kind."""

from dataclasses import dataclass, field

from tests.broker.differential.environment import Symbol
from tests.broker.differential.mangle import mangle_frame, mangle_value
from tests.broker.differential.request import Request

COMMIT, FETCH, FIND, JOIN, HEARTBEAT, LEAVE, SYNC, DESCRIBE, LIST, DELETE, OFFSET_DELETE = 8, 9, 10, 11, 12, 13, 14, 15, 16, 42, 47
BEAT, DESCRIBE_CONSUMERS = 68, 69
WEIGHTS = {COMMIT: 9, FETCH: 7, FIND: 2, JOIN: 10, HEARTBEAT: 5, LEAVE: 4, SYNC: 6, DESCRIBE: 4, LIST: 3, DELETE: 2, OFFSET_DELETE: 4,
           BEAT: 14, DESCRIBE_CONSUMERS: 4}
KEYS = sorted(WEIGHTS)
CLIENTS = 5
SESSION_MS = 60_000  # no member may fall out in the course of a sequence
BAD_SESSIONS = [0, -1, 5999, 1_800_001, -(1 << 31), (1 << 31) - 1]
# A rebalance with a short timeout goes with the clock.
TIMED = {"SessionTimeoutMs", "RebalanceTimeoutMs"}
EMPTY_ASSIGNMENT = b"\0\0\0\0\0\0\xff\xff\xff\xff"
LONGEST_METADATA = 4096
LEFT, LEFT_STATIC = -1, -2


def text(value):
    return len(value).to_bytes(2, "big") + value.encode()


def subscription(topics):
    return b"\0\0" + len(topics).to_bytes(4, "big") + b"".join(map(text, topics)) + b"\xff\xff\xff\xff"


@dataclass
class Member:
    """A classic one, as its client believes it to be."""

    identity: object  # symbol, or "" before the first answer
    generation: int = -1
    instance: str | None = None
    waits: bool = False  # for the answer to a join or a sync
    synced: bool = False
    leads: list | None = None  # the members that it may assign to


@dataclass
class Consumer:
    """A member of KIP-848: its id is its own choice, so that it is equal on both nodes."""

    identity: str
    epoch: int = 0
    instance: str | None = None
    owned: list = field(default_factory=list)  # (topic, [partition])


@dataclass
class Group:
    name: str
    members: list = field(default_factory=list)
    consumers: list = field(default_factory=list)
    rebalances: bool = False


class GroupGenerator:
    def __init__(self, random, prefix, apis, served, topics):
        """`topics`: name -> number of partitions."""
        self.random, self.prefix, self.apis, self.served, self.topics = random, prefix, apis, served, topics
        self.keys = [key for key in KEYS if key in served]
        # Members of both protocols meet in `either` and in the modern ones. Partitions go by the ids of members, and those of
        # classic members are given by chance: where they meet, only members of the new protocol subscribe.
        self.either = Group(f"{prefix}either")
        self.groups = {name: Group(name) for name in (f"{prefix}{letter}" for letter in "gh")} | {self.either.name: self.either}
        self.modern = {name: Group(name) for name in (f"{prefix}{letter}" for letter in "mn")}
        # Here the server names the members, by chance, and partitions go by names: so there are none to give.
        self.nameless = Group(f"{prefix}s")
        self.drawn = 0

    # -- what many requests draw -----------------------------------------------------------------------------------------------

    def group(self, modern=False):
        """Mostly one of the wanted kind."""
        draw = self.random.random()
        if draw < 0.04:
            return Group(self.random.choice(["", self.prefix + self.random.choice(["missing", "x" * 300, "ünï", "a b"])]))
        return self.random.choice(sorted((self.modern if modern != (draw < 0.1) else self.groups).values(), key=lambda one: one.name))

    def offsets_group(self):
        return self.group(self.random.random() < 0.45)

    def topic(self):
        draw = self.random.random()
        if draw < 0.93:
            return self.random.choice(sorted(self.topics))
        return self.random.choice([f"{self.prefix}missing", "", "bad/name", "x" * 250])

    def partitions(self, topic):
        count = self.topics.get(topic, 1)
        return [index if self.random.random() < 0.95 else self.random.choice([count, -1, 1000])
                for index in sorted(self.random.sample(range(count), self.random.randint(0 if self.random.random() < 0.1 else 1, count)))]

    def identified(self, request, name):
        """A topic by name or by id, as the version wants it."""
        return {"TopicId": Symbol("topic id", name)} if request.version >= 10 else {"Name": name}

    def bent(self, value, *others):
        """The value itself, nearly always."""
        return self.random.choice(others) if self.random.random() < 0.07 else value

    def some_topics(self):
        return sorted({self.topic() for _ in range(self.random.choice([1, 1, 2]))})

    def anyone(self, group):
        """(member id, generation or epoch, instance) of someone in the group, or of nobody."""
        random = self.random
        everyone = [(one.identity, one.generation, one.instance) for one in group.members]
        everyone += [(one.identity, one.epoch, one.instance) for one in group.consumers]
        if not everyone or random.random() < 0.08:
            return random.choice([("", -1, None), ("forged", 1, None), ("", 0, None), ("forged", -1, "i0")])
        identity, generation, instance = random.choice(everyone)
        other = random.choice(everyone)
        return (self.bent(identity, other[0], "forged", ""), self.bent(generation, -1, 0, generation - 1, generation + 1, 1 << 30),
                self.bent(instance, "i0", "i1", None, "nobody"))

    # -- one request -----------------------------------------------------------------------------------------------------------

    def next(self, free):
        """The next request, from one of the clients that do not wait for an answer; `free` is not empty."""
        self.drawn += 1
        member = self.urgent()
        key = self.random.choices(self.keys, [WEIGHTS[key] for key in self.keys])[0]
        if member is not None:
            key = JOIN if member[0].rebalances else SYNC
        low, high = self.served[key]
        version = high if self.random.random() < 0.3 else self.random.randint(low, high)
        request = Request(key, version, {})
        request.speaker = self.random.choice(free)
        request.client = f"client{request.speaker}"
        if member is not None:
            (self.join if key == JOIN else self.sync)(request, *member)
        else:
            MAKERS[key](self, request)
            self.mangle(request)
        return request

    def urgent(self):
        """Mostly, who must speak for a rebalance to go on."""
        if self.random.random() < 0.3:
            return None
        waiting = [(group, one) for group in self.groups.values() for one in group.members
                   if not one.waits and (group.rebalances or (one.generation > 0 and not one.synced))]
        return self.random.choice(waiting) if waiting else None

    def mangle(self, request):
        random = self.random
        message = self.apis[request.key].request
        draw = random.random()
        if draw < 0.06:
            before = {name: request.value[name] for name in TIMED if name in request.value}
            done = mangle_value(random, message, request.version, request.value)
            request.value |= before
            if done:
                request.mangled.append(done)
                self.keep_in_sequence(request.value)
        elif draw < 0.07 and request.key not in (JOIN, BEAT):
            request.frame_seed = random.randrange(1 << 30)
        elif draw < 0.08:
            request.version = random.choice([message.versions.highest + 1, 99, -1])
            request.mangled.append(f"version {request.version}")

    def keep_in_sequence(self, value):
        """Other sequences draw the same odd group ids. A classic member that they left there would make assignments go by chance."""
        name = value.get("GroupId")
        if isinstance(name, (str, bytes)) and name.strip() and not str(name).startswith(self.prefix):
            value["GroupId"] = name + (self.prefix if isinstance(name, str) else self.prefix.encode())

    def frame(self, request, correlation, environment, random_class):
        frame = self.apis[request.key].frame(request.version, request.value, correlation, request.client, environment)
        if request.frame_seed is None:
            return frame
        frame, done = mangle_frame(random_class(request.frame_seed), frame)
        if done not in request.mangled:
            request.mangled.append(done)
        return frame

    # -- the classic protocol --------------------------------------------------------------------------------------------------

    def draw_join(self, request):
        group = self.group()
        free = [one for one in group.members if not one.waits]
        if free and (self.random.random() < 0.5 or len(group.members) > 3):
            self.join(request, group, self.random.choice(free))
            return
        member = Member("", instance=self.random.choice([None, None, None, "i0", "i1"]) if request.version >= 5 else None)
        self.join(request, group, member)

    def join(self, request, group, member):
        random = self.random
        protocols = random.choices([["range"], ["range", "roundrobin"], ["roundrobin", "range"], ["sticky"], [], ["range", "range"]],
                                   [10, 4, 3, 0.5, 0.3, 0.2])[0]
        mixed = group is self.either or group.name not in self.groups
        metadata = subscription([]) if mixed else random.choices([subscription(sorted(self.topics)), subscription([]), b"", b"garbage", b"\0" * 5000], [10, 1, 1, 0.1, 0.5])[0]
        request.value = {
            "GroupId": group.name, "SessionTimeoutMs": self.bent(SESSION_MS, *BAD_SESSIONS), "RebalanceTimeoutMs": SESSION_MS,
            "MemberId": self.bent(member.identity, "forged", ""), "GroupInstanceId": member.instance,
            "ProtocolType": self.bent("consumer", "connect", ""), "Protocols": [{"Name": name, "Metadata": metadata} for name in protocols],
            "Reason": random.choice([None, "because"])}
        request.learns = ("member id", self.drawn, "MemberId")
        request.about = (group, member)

    def draw_sync(self, request):
        group = self.group()
        free = [one for one in group.members if not one.waits]
        self.sync(request, group, self.random.choice(free) if free else Member("forged", 1))

    def sync(self, request, group, member):
        random = self.random
        assignments = [{"MemberId": one, "Assignment": random.choice([EMPTY_ASSIGNMENT, b"", b"mine", b"\1" * 2000])} for one in member.leads or []]
        request.value = {
            "GroupId": group.name, "GenerationId": self.bent(member.generation, 0, -1, member.generation + 1, member.generation - 1),
            "MemberId": self.bent(member.identity, "", "forged"), "GroupInstanceId": self.bent(member.instance, "i0", "nobody"),
            "ProtocolType": self.bent(random.choice([None, "consumer"]), "connect"),
            "ProtocolName": self.bent(None, "range", "sticky"), "Assignments": self.bent(assignments, [], [{"MemberId": "forged", "Assignment": b"x"}])}
        if request.version < 3:
            request.value["GroupInstanceId"] = None
        request.about = (group, member)

    def heartbeat(self, request):
        group = self.group()
        member, generation, instance = self.anyone(group)
        request.value = {"GroupId": group.name, "GenerationId": generation, "MemberId": member, "GroupInstanceId": instance}

    def leave(self, request):
        group = self.group()
        member, _, instance = self.anyone(group)
        if request.version < 3:
            request.value = {"GroupId": group.name, "MemberId": member}
        else:
            leaving = [{"MemberId": member, "GroupInstanceId": instance, "Reason": None}]
            if self.random.random() < 0.15:
                member, _, instance = self.anyone(group)
                leaving.append({"MemberId": member, "GroupInstanceId": instance, "Reason": "tired"})
            request.value = {"GroupId": group.name, "Members": self.bent(leaving, [])}
        request.about = (group, None)

    # -- KIP-848 ---------------------------------------------------------------------------------------------------------------

    def beat(self, request):
        random = self.random
        group = self.nameless if request.version == 0 and random.random() < 0.05 else self.group(modern=True)
        member = self.consumer_of(group)
        if group.name in self.groups and group is not self.either:
            member.epoch = member.epoch or 1  # who joined would bring the new protocol
        value = {"GroupId": group.name, "MemberId": self.bent(member.identity, "forged"), "MemberEpoch": member.epoch,
                 "InstanceId": member.instance if member.epoch <= 0 else None, "RackId": random.choice([None, None, "rack"])}
        full = member.epoch == 0 or random.random() < 0.2
        if full:
            topics, assignors = self.policy(group)
            value |= {"RebalanceTimeoutMs": SESSION_MS, "SubscribedTopicNames": topics, "ServerAssignor": self.bent(random.choice(assignors), "sticky", "")}
        if member.epoch > 0:
            value["MemberEpoch"] = self.bent(member.epoch, 0, member.epoch - 1, member.epoch + 1, LEFT, LEFT_STATIC, -3)
            if random.random() < 0.07:
                value["MemberEpoch"] = LEFT if member.instance is None else random.choice([LEFT, LEFT_STATIC])
        if full or random.random() < 0.7:
            value["TopicPartitions"] = [{"TopicId": Symbol("topic id", topic), "Partitions": indexes} for topic, indexes in
                                        ([] if value["MemberEpoch"] == 0 else self.bent(member.owned, [(self.topic(), [0])], []))]
        if value["MemberEpoch"] == 0:
            value["TopicPartitions"] = self.bent([], None)
        request.value = value
        request.learns = ("member id", self.drawn, "MemberId")
        request.about = (group, member)

    def policy(self, group):
        """(topics to subscribe to, assignors to choose from). The uniform assignor goes through several topics in the order of
        their ids, which are given by chance: where it may be chosen, there is one."""
        if group is self.nameless:
            return [], [None]
        if group.name == f"{self.prefix}n":
            return self.random.choice([sorted(self.topics), self.some_topics(), []]), ["range"]
        return self.random.choice([["groups-t"], ["groups-t"], []]), [None, None, "uniform", "range"]

    def consumer_of(self, group):
        if group.consumers and (self.random.random() < 0.75 or len(group.consumers) > 3):
            return self.random.choice(group.consumers)
        if group is self.nameless:
            return Consumer("")
        # Never a former one: Apache remembers the static member that it was.
        return Consumer(f"m{self.drawn}", instance=self.random.choice([None, None, "i0", "i1"]))

    # -- offsets ---------------------------------------------------------------------------------------------------------------

    def metadata(self):
        return self.random.choices(["", None, "note", "é" * 2000, "x" * LONGEST_METADATA, "x" * (LONGEST_METADATA + 1), "x" * 30_000],
                                   [10, 3, 5, 0.5, 1, 1, 0.2])[0]

    def commit(self, request):
        random = self.random
        group = self.offsets_group()
        member, generation, instance = self.anyone(group) if random.random() < 0.8 else ("", -1, None)
        topics = [self.identified(request, topic) | {"Partitions": [
            {"PartitionIndex": index, "CommittedOffset": random.choices([random.randrange(100), 0, -1, -5, 1 << 62], [12, 2, 1, 0.5, 0.5])[0],
             "CommittedLeaderEpoch": random.choice([-1, -1, 0, 5]), "CommittedMetadata": self.metadata()} for index in self.partitions(topic)]}
            for topic in self.some_topics()]
        request.value = {"GroupId": group.name, "GenerationIdOrMemberEpoch": generation, "MemberId": member,
                         "GroupInstanceId": instance if request.version >= 7 else None, "RetentionTimeMs": -1, "Topics": topics}

    def fetch(self, request):
        random = self.random

        def topics():
            if random.random() < 0.35 and request.version >= 2:
                return None
            return [(self.identified(request, topic) | {"PartitionIndexes": self.partitions(topic)}) for topic in self.some_topics()]

        if request.version < 8:
            request.value = {"GroupId": self.offsets_group().name, "Topics": topics(), "RequireStable": random.random() < 0.3}
            return
        groups = []
        for _ in range(random.choice([1, 1, 1, 2, 0])):
            group = self.offsets_group()
            member, epoch, _ = self.anyone(group) if random.random() < 0.4 else (None, -1, None)
            groups.append({"GroupId": group.name, "MemberId": member, "MemberEpoch": epoch, "Topics": topics()})
        request.value = {"Groups": groups, "RequireStable": random.random() < 0.3}

    def delete_offsets(self, request):
        request.value = {"GroupId": self.offsets_group().name, "Topics": [
            {"Name": topic, "Partitions": [{"PartitionIndex": index} for index in self.partitions(topic)]} for topic in self.some_topics()]}

    # -- questions -------------------------------------------------------------------------------------------------------------

    def names(self):
        return [self.offsets_group().name for _ in range(self.random.choice([1, 1, 2, 3, 0]))]

    def find(self, request):
        kind = self.random.choices([0, 5, -1], [12, 0.5, 0.3])[0] if request.version >= 1 else 0
        if request.version < 4:
            request.value = {"Key": self.offsets_group().name, "KeyType": kind}
        else:
            request.value = {"CoordinatorKeys": self.names(), "KeyType": kind}

    def describe(self, request):
        request.value = {"Groups": self.names(), "IncludeAuthorizedOperations": self.random.random() < 0.3}

    def describe_consumers(self, request):
        request.value = {"GroupIds": self.names(), "IncludeAuthorizedOperations": self.random.random() < 0.3}

    def list(self, request):
        random = self.random
        states = random.choice([[], [], ["Stable"], ["stable", "EMPTY"], ["PreparingRebalance", "CompletingRebalance"], ["Assigning", "Reconciling"],
                                ["Dead"], ["asleep"], [""]])
        types = random.choice([[], [], ["classic"], ["Consumer"], ["consumer", "classic"], ["share"], ["planet"]])
        request.value = {"StatesFilter": states if request.version >= 4 else [], "TypesFilter": types if request.version >= 5 else []}

    def delete(self, request):
        request.value = {"GroupsNames": self.names()}


MAKERS = {COMMIT: GroupGenerator.commit, FETCH: GroupGenerator.fetch, FIND: GroupGenerator.find, JOIN: GroupGenerator.draw_join,
          HEARTBEAT: GroupGenerator.heartbeat, LEAVE: GroupGenerator.leave, SYNC: GroupGenerator.draw_sync,
          DESCRIBE: GroupGenerator.describe, LIST: GroupGenerator.list, DELETE: GroupGenerator.delete,
          OFFSET_DELETE: GroupGenerator.delete_offsets, BEAT: GroupGenerator.beat,
          DESCRIBE_CONSUMERS: GroupGenerator.describe_consumers}
