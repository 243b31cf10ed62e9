"""Two single-node clusters and MirrorMaker processes between them, for black boxes and for tests beside Apache's MirrorMaker."""

import itertools
import re
import struct
import subprocess

from tests.harness.connect.connect_api import consume
from tests.harness.node import Node
from tests.harness.servers import Process
from tests.harness.services import Http, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker, commit, find_coordinator
from tests.harness.wire.kafka_wire import Connection, leader_of, produce_when_led
from tests.harness.wire.txn_client import read

OFFSET_FETCH = 9
SMALL = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "highwater.cores": 1}
# For one broker, and with short intervals.
QUICK = {f"{topic}.replication.factor": 1 for topic in ("checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage",
                                                        "status.storage", "config.storage")}
QUICK |= {f"{job}.interval.seconds": 1 for job in ("refresh.topics", "refresh.groups", "sync.topic.configs", "sync.topic.acls",
                                                   "emit.checkpoints", "sync.group.offsets")}
QUICK |= {"replication.factor": 1, "offset.storage.partitions": 2, "status.storage.partitions": 1}


def numbered(first, end, prefix="r"):
    return [f"{prefix}{number}".encode() for number in range(first, end)]


class Site:
    def __init__(self, folder, binary, settings=None, **options):
        self.node = Node(folder, binary, SMALL | (settings or {}), **options)
        self.binary, self.bootstrap = binary, self.node.bootstrap

    def __enter__(self):
        self.node.format()
        self.node.start()
        self.connection, self.speaker = Connection(self.node.port), Speaker(self.node.port)
        return self

    def __exit__(self, *_):
        self.connection.__exit__()
        self.speaker.close()
        self.node.kill()

    def reconnect(self):
        """After a restart of the node."""
        self.connection.__exit__()
        self.speaker.close()
        self.connection, self.speaker = Connection(self.node.port), Speaker(self.node.port)

    def tool(self, *arguments):
        done = subprocess.run([self.binary, *arguments, "--bootstrap-server", self.bootstrap], capture_output=True, text=True, timeout=PATIENCE)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def create(self, topic, partitions=1, *settings):
        self.tool("topics", "--create", "--topic", topic, "--partitions", str(partitions), *(f"--config={one}" for one in settings))
        for partition in range(partitions):
            leader_of(self.connection, topic, partition)

    def delete(self, topic):
        assert self.connection.delete_topic(topic) == 0

    def partitions(self, topic):
        return len(self.connection.metadata([topic], create=False)[1][topic][1])

    def settings(self, topic):
        """Those that the topic has of its own."""
        return dict(re.findall(r"(?m)^ +(\S+)=(\S*) sensitive", self.tool("configs", "--describe", "--topic", topic)))

    def write(self, topic, values, partition=0):
        produce_when_led(self.connection, topic, partition, values)

    def values(self, topic, partition=0):
        """The committed ones; none if the partition does not exist."""
        return read(self.speaker, topic, partition)["values"] if partition < self.partitions(topic) else []

    def wait_for(self, topic, values, partition=0):
        """Until the partition holds exactly these."""
        until(PATIENCE, f"{len(values)} records in {topic}-{partition}", lambda: len(self.values(topic, partition)) >= len(values))
        assert (found := self.values(topic, partition)) == values, f"{topic}-{partition} holds {found[:5]} ... {found[-5:]}, {len(found)} records"

    def commit(self, group, topic, offset, partition=0, metadata=""):
        commit(self.speaker, group, {topic: {partition: offset}}, metadata)

    def committed(self, group):
        """(offset, metadata) by (topic, partition)."""
        find_coordinator(self.speaker, group)
        answer = self.speaker.call(OFFSET_FETCH, 5, {"GroupId": group, "Topics": None})
        return {(topic["Name"], one["PartitionIndex"]): (one["CommittedOffset"], one["Metadata"])
                for topic in answer["Topics"] for one in topic["Partitions"]}

    def wait_for_offset(self, group, topic, at_least, partition=0):
        def look():
            offset = self.committed(group).get((topic, partition), (-1,))[0]
            return offset >= at_least and (offset,)

        return until(PATIENCE, f"{group} reaching offset {at_least} of {topic}-{partition}", look)[0]

    def records(self, topic):
        """Keys and values of partition 0, as bytes."""
        output = subprocess.run(["kcat", "-C", "-b", self.bootstrap, "-t", topic, "-p", "0", "-e", "-q", "-X", "fetch.wait.max.ms=10", "-f", "%K %S %k%s"],
                                capture_output=True, timeout=PATIENCE).stdout
        records = []
        while output:
            key, value, output = output.split(b" ", 2)
            key, value = max(int(key), 0), max(int(value), 0)
            records.append((output[:key], output[key:key + value]))
            output = output[key + value:]
        return records

    def last_offset(self, topic):
        """Of the last committed record of partition 0."""
        return consume(self.bootstrap, topic, "-p", "0")[-1]["offset"]

    def checkpoints(self, alias, group):
        """(upstream, downstream) of each, in order."""
        prefix = struct.pack(">h", len(group)) + group.encode()
        return [struct.unpack(">hqq", value[:18])[1:] for key, value in self.records(f"{alias}.checkpoints.internal") if key.startswith(prefix)]


def write_file(path, alias, source, target, settings):
    """For the flow from `alias` to B. FLOW in a key stands for its name."""
    own = {"clusters": f"{alias}, B", f"{alias}.bootstrap.servers": source.bootstrap, "B.bootstrap.servers": target.bootstrap, "FLOW.enabled": "true",
           "B.offset.flush.interval.ms": 200, "B.scheduled.rebalance.max.delay.ms": 0, "B.heartbeat.interval.ms": 200}
    return write_properties(path, {key.replace("FLOW", f"{alias}->B"): value for key, value in (QUICK | own | settings).items()})


class MirrorMaker(Process, Http):
    """Our `connect-mirror-maker`, with the address of its status."""

    starts = itertools.count()

    def __init__(self, binary, path, *arguments):
        log = f"{path}.{next(self.starts)}.log"
        Process.__init__(self, [binary, "connect-mirror-maker", path, *arguments], log)
        Http.__init__(self, self.wait_for(r"MirrorMaker is listening on (\S+)")[1])

    def wait_for(self, pattern):
        def look():
            ended = self.process.poll() is not None
            found = re.search(pattern, self.output)
            assert found or not ended, self.output
            return found

        try:
            return until(PATIENCE, f"a line with '{pattern}'", look)
        except AssertionError as error:
            self.kill()
            raise AssertionError(f"{error}\n{self.output[-5000:]}") from None

    def wait_for_trouble(self, words):
        """Returns the status of the task that shows them."""
        return until(PATIENCE, f"'{words}' in a status",
                     lambda: next((task for task in self.get("/status").json() if words in task.get("last_error", "")), None))
