"""Our library and tools produce, consume in a group and administer against Apache Kafka 2.8, 3.8 and 4.4."""

import contextlib
import os
import subprocess

from tests.broker.interop import old_broker
from tests.harness.node import Node
from tests.harness.paths import FIXTURES
from tests.harness.servers import apache_jars
from tests.harness.waiting import PATIENCE, until

RELEASES = ("2.8", "3.8", "4.4")


@contextlib.contextmanager
def broker(release, binary, apache, folder):
    """Yields the address of a running Apache broker."""
    with contextlib.ExitStack() as running:
        if release == "4.4":
            settings = {"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3", "auto.create.topics.enable": "false"}
            node = Node(folder, binary, settings, apache=apache)
            node.format()
            running.callback(node.start("apache").kill)
        else:
            node = old_broker.OldBroker(apache_jars("old" if release == "2.8" else release), folder)
            running.callback(node.stop, "killed")
        yield f"127.0.0.1:{node.port}"


def expect(what, found, wanted):
    if found != wanted:
        raise RuntimeError(f"{what}: {str(found)[:300]} instead of {str(wanted)[:300]}")


def output(binary, name, *arguments, data=""):
    done = subprocess.run([os.path.join(os.path.dirname(binary), name), *arguments], input=data, capture_output=True, text=True, timeout=300)
    if done.returncode != 0:
        raise RuntimeError(f"{name} {' '.join(arguments)}: status {done.returncode}: {(done.stdout + done.stderr)[-600:]}")
    return done.stdout


def use_tools(tool):
    topic, group = ("--topic", "lines"), ("--group", "readers")

    def consume(count):
        return sorted(tool("kafka-console-consumer", *topic, *group, "--from-beginning", "--max-messages", str(count)).split())

    def lag():
        rows = [line.split() for line in tool("kafka-consumer-groups", "--describe", *group).splitlines()]
        return sum(int(row[5]) for row in rows if row[:2] == ["readers", "lines"])

    first, second = [f"a{i:03}" for i in range(300)], [f"b{i:03}" for i in range(50)]
    tool("kafka-topics", "--create", *topic, "--partitions", "3")
    tool("kafka-console-producer", *topic, "--command-property", "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner",
         data="\n".join(first))
    expect("end offsets", tool("kafka-get-offsets", *topic).split(), [f"lines:{index}:100" for index in range(3)])
    expect("described partitions", tool("kafka-topics", "--describe", *topic).count("Leader: 1"), 3)
    expect("the group's records", consume(300), first)
    tool("highwater", "produce", "lines", data="\n".join(second))
    expect("the lag", lag(), 50)
    expect("the records after the commit", consume(50), second)
    expect("highwater consume", sorted(tool("highwater", "consume", "lines", "-e").split()), first + second)
    tool("kafka-consumer-groups", *group, *topic, "--reset-offsets", "--to-earliest", "--execute")
    expect("the lag after the reset", lag(), 350)
    for command in (("highwater", "group", "show", "readers"), ("highwater", "topic", "list"), ("kafka-log-dirs", "--describe")):
        expect(f"{command} names the topic", "lines" in tool(*command), True)
    tool("kafka-configs", "--alter", *topic, "--add-config", "retention.ms=7200000")
    until(PATIENCE, "the changed setting", lambda: "retention.ms=7200000" in tool("kafka-configs", "--describe", *topic))
    tool("kafka-consumer-groups", "--delete", *group)
    expect("the groups", tool("kafka-consumer-groups", "--list").split(), ["reader"])
    tool("kafka-topics", "--delete", *topic)
    until(PATIENCE, "the deletion", lambda: "lines" not in tool("kafka-topics", "--list").split())


def use_client(binary, servers):
    output(binary, "library_round_trip", servers)
    use_tools(lambda *command, data="": output(binary, *command, "--bootstrap-server", servers, data=data))


def run(binary, apache, folder, log):
    with open(FIXTURES / "java_error_classes.txt", "rb") as fixture:
        expect("the error classes of the Java client", apache.run("ErrorClasses").stdout, fixture.read())
    for release in RELEASES:
        own = os.path.join(folder, release)
        os.mkdir(own)
        print(f"Apache Kafka {release}", file=log, flush=True)
        with broker(release, binary, apache, own) as servers:
            use_client(binary, servers)
    return f"library and tools produce, consume in a group and administer on Apache Kafka {', '.join(RELEASES)}"
