"""Apache's own tools and ours, against Apache's node and ours: stdout, stderr and exit status of every line of tool_lines.py
must be those of Apache's tools at Apache's node.

tools.py --binary PATH --jars DIR --classes DIR [--scenes NAMES] [--sides NAMES] [--answers FILE]. One virtual machine per
side runs all lines in order. Whoever works on our tools keeps Apache's answers in a file: then `--sides highwater-own` takes half a
minute."""

import argparse
import base64
import collections
import difflib
import glob
import itertools
import json
import os
import shlex
import shutil
import struct
import subprocess
import sys
import tempfile
import threading
import time

from tests.cli.interop import (
    acl_lines,
    acl_scenario,
    group_lines,
    group_scenario,
    help_lines,
    tool_differences,
    tool_lines,
    tool_misuse,
    tool_records,
)
from tests.cli.interop.tool_lines import lines_of
from tests.cli.interop.tool_normalization import normal
from tests.harness.node import SINGLE_NODE, Node, write_config
from tests.harness.paths import APACHE
from tests.harness.servers import Apache, free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, crc32c, leader_of, record_batch, settle

CLUSTER_ID = "dG9vbHMtb2YtQXBhY2hlLQ"
# No retention: the records are of 2020, so that times in answers say who wrote them.
SETTINGS = {"log.retention.ms": "-1", "log.cleaner.enable": "false", "num.partitions": "1",
            # Members of groups beat only when the scene wants it.
            "group.consumer.max.session.timeout.ms": "1800000", "group.consumer.session.timeout.ms": "1800000"}
# Each core takes blocks of producer ids, and the metadata log tells each block.
OWN_SETTINGS = {"highwater.cores": "1"}
BASE_TIME = 1_600_000_000_000
CHANGES = ("--create", "--alter", "--delete", "--execute", "--offset-json-file")
LINE_SECONDS = PATIENCE
SHELL_TRIES = 50  # Apache's metadata shell answers before it has read its file, now and then


class Runner:
    """Tools of java/Tools.java: one line in, one answer out."""

    def __init__(self, jars, classes):
        log4j = APACHE / "tools-log4j2.yaml"
        self.process = subprocess.Popen(
            ["java", "-Xmx768m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.security.manager=allow",
             "--add-opens=java.base/java.lang=ALL-UNNAMED",
             f"-Dlog4j2.configurationFile={log4j}", "-cp", f"{classes}:{jars}/*", "Tools"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)

    def run(self, name, arguments, text=""):
        """(status, stdout, stderr) of the tool that reads this text."""
        words = [text, tool_lines.CLASSES[name], *arguments]
        self.process.stdin.write(" ".join(base64.b64encode(word.encode()).decode() for word in words) + "\n")
        self.process.stdin.flush()
        watchdog = threading.Timer(LINE_SECONDS, self.process.kill)
        watchdog.start()
        answer = self.process.stdout.readline()
        watchdog.cancel()
        if not answer:
            raise RuntimeError(f"the virtual machine of the tools ended, or was ended after {LINE_SECONDS} s, at {name} {arguments}")
        status, out, err = answer.rstrip("\n").split(" ")
        return int(status), base64.b64decode(out).decode(), tool_lines.SCRIPT_WARNINGS.get(name, "") + base64.b64decode(err).decode()

    def close(self):
        self.process.stdin.close()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


class OwnTools:
    """The tools that are links to our program. What is not built yet is Apache's, so that each line finds what it expects."""

    def __init__(self, options):
        self.options = options
        self.others = None

    def run(self, name, arguments, text=""):
        link = os.path.join(os.path.dirname(os.path.abspath(self.options.binary)), name)
        if os.path.islink(link):
            ended = subprocess.run([link, *arguments], input=text.encode(), capture_output=True, timeout=LINE_SECONDS)
            return ended.returncode, ended.stdout.decode(errors="replace"), ended.stderr.decode(errors="replace")
        return self.apaches().run(name, arguments, text)

    def apaches(self):
        if self.others is None:
            self.others = Runner(self.options.jars, self.options.classes)
        return self.others

    def close(self):
        if self.others is not None:
            self.others.close()


class Side:
    """One node, the tools beside it (Apache's, or ours: `own`), and what they answered."""

    def __init__(self, name, folder, options, own=False):
        self.name, self.options, self.own = name, options, own
        self.folder = os.path.join(folder, name)
        self.files = os.path.join(folder, "files")
        self.is_apache = name.startswith("apache")
        apache = Apache(options.jars, options.classes, server_flags=["-Xmx768m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"])
        self.settings = SETTINGS if self.is_apache else SETTINGS | OWN_SETTINGS
        self.node = Node(self.folder, options.binary, self.settings, apache=apache, kind="apache" if self.is_apache else "highwater")
        self.data, self.config, self.port, self.controller_port = self.node.data, self.node.config, self.node.port, self.node.controller_port
        self.runner = OwnTools(options) if self.own else Runner(options.jars, options.classes)
        self.server = None
        nobody = free_port()
        self.places = {"b": f"127.0.0.1:{self.port}", "c": f"127.0.0.1:{self.controller_port}", "n": f"127.0.0.1:{nobody}",
                       "data": self.data, "files": self.files}
        self.names = {self.data: "DATA", self.folder: "FOLDER", self.files: "FILES", str(self.port): "PORT",
                      str(self.controller_port): "CPORT", str(nobody): "NOBODY"}
        self.answers = []  # (line, what came), in order
        self.rights = []  # the same of acl_scenario.py
        self.kept_in = self.answers
        self.storage_ends = []
        self.kept = None  # the file that keeps the answers
        self.decoded = 0  # lines that both tools printed alike
        self.progress = open(os.path.join(self.folder, "progress"), "w", encoding="utf-8")

    def start(self):
        self.node.format(CLUSTER_ID)
        self.serve({})

    def serve(self, extra):
        """Starts the node, on what it left, with these settings beside the usual ones."""
        self.node.configure(self.settings | extra)
        self.server = self.node.start()
        until(PATIENCE, f"{self.name} knowing its broker", self.has_broker)

    def has_broker(self):
        try:
            with Connection(self.port) as connection:
                return len(connection.metadata([])[0]) == 1
        except OSError:
            return False

    def settle(self):
        """A change is applied a moment after it is acknowledged."""
        if self.server.process.poll() is None:
            with Connection(self.port) as connection:
                settle(connection)

    def run(self, lines):
        for line in lines:
            ordered = not line.startswith("*")
            command, _, text = line.lstrip("*").format(**self.places).partition(" <<< ")
            name, *arguments = shlex.split(command)
            begun = time.monotonic()
            status, out, err = self.runner.run(name, arguments, text.replace("\\n", "\n").replace("\\t", "\t"))
            print(f"{time.monotonic() - begun:.2f} {status} {line}", file=self.progress, flush=True)
            if any(word in CHANGES for word in arguments):
                self.settle()
            out, err = (normal(line, text, self.names) for text in (out, err))
            self.kept_in.append((line, (status, out if ordered else sorted(out), err if ordered else sorted(err))))

    def restart_tools(self):
        """Failed tools leave their clients running, which would log into the output of later tools."""
        if not self.own:
            self.runner.close()
            self.runner = Runner(self.options.jars, self.options.classes)

    def begin_rights(self):
        self.kept_in = self.rights

    def run_storage(self):
        """Exit statuses of kafka-storage: Apache's, or the link beside our program."""
        config = os.path.join(self.folder, "storage.properties")
        write_config(config, os.path.join(self.folder, "storage"), self.port, self.controller_port, SINGLE_NODE)
        link = os.path.join(os.path.dirname(os.path.abspath(self.options.binary)), "kafka-storage")
        for line in lines_of(tool_lines.STORAGE):
            name, *arguments = shlex.split(line.format(s=config))
            if self.is_apache:
                status = self.runner.run(name, arguments)[0]
            else:
                status = subprocess.run([link, *arguments], capture_output=True, timeout=LINE_SECONDS).returncode
            self.storage_ends.append((line, status))

    def compare_decoders(self, decoded):
        """Our kafka-dump-log and Apache's print the records of Kafka's own logs alike: the files are the same, so each line is."""
        for decoder, patterns in decoded.items():
            found = [path for pattern in patterns for path in sorted(glob.glob(f"{self.data}/{pattern}"))]
            files = [path for path in found if os.path.getsize(path) > 0]
            if not files:
                raise RuntimeError(f"{self.name}: nothing to read for {decoder}")
            arguments = [decoder, "--files", ",".join(files)]
            ours, theirs = self.runner.run("kafka-dump-log", arguments), self.runner.apaches().run("kafka-dump-log", arguments)
            if ours != theirs:
                raise RuntimeError(f"{self.name}: {decoder} of Apache's tool and of ours: {unlike(theirs, ours)} {theirs[2][:500]}")
            self.decoded += ours[1].count("\n")

    def compare_formatters(self):
        """Both console consumers print the same JSON for the fullest partitions of the coordinators' topics."""
        for topic, formatter in (("__consumer_offsets", "Offsets"), ("__consumer_offsets", "GroupMetadata"), ("__transaction_state", "TransactionLog")):
            records = subprocess.run([os.path.abspath(self.options.binary), "consume", topic, "-e", "--output", "json", "-b", self.places["b"]],
                                     capture_output=True, check=True, timeout=LINE_SECONDS).stdout.splitlines()
            printed = ""
            for partition, count in collections.Counter(json.loads(record)["partition"] for record in records).most_common(6):
                arguments = ["--bootstrap-server", self.places["b"], "--topic", topic, "--partition", str(partition), "--offset", "earliest",
                             "--max-messages", str(count), "--formatter", f"org.apache.kafka.tools.consumer.{formatter}MessageFormatter"]
                ours, theirs = (runner.run("kafka-console-consumer", arguments) for runner in (self.runner, self.runner.apaches()))
                if ours[:2] != theirs[:2]:
                    raise RuntimeError(f"{self.name}: {formatter}MessageFormatter of Apache's tool and of ours: {unlike(theirs, ours)}")
                printed += ours[1]
            if not printed:
                raise RuntimeError(f"{self.name}: nothing to read for {formatter}MessageFormatter")

    def compare_shells(self):
        """Our kafka-metadata-shell and Apache's print the same of the same files, all of it."""
        found = [path for kind in ("log", "checkpoint") for path in sorted(glob.glob(f"{self.data}/__cluster_metadata-0/*.{kind}"))
                 if not path.endswith("00-0000000000.checkpoint")]  # only voters: Apache's shell waits for metadata
        for path, command in itertools.product(found, tool_lines.SHELL):
            arguments = ["--snapshot", path, *shlex.split(command)]
            ours = self.runner.run("kafka-metadata-shell", arguments)
            for _ in range(SHELL_TRIES):
                theirs = self.runner.apaches().run("kafka-metadata-shell", arguments)
                if ours[:2] == theirs[:2]:
                    break
            else:
                raise RuntimeError(f"{self.name}: {command} of Apache's shell and of ours in {path}: {unlike(theirs, ours)}")
            self.decoded += ours[1].count("\n")

    def write_records(self):
        """The same bytes in both nodes, two producers, several segments."""
        with Connection(self.port) as connection:
            for topic in ("first", "rolled"):
                leader_of(connection, topic)
            producer, epoch = until(PATIENCE, "having a producer id", lambda: init_producer(connection))
            for count in range(6):
                values = [f"value {count}.{number}".encode() for number in range(count + 1)]
                self.produce(connection, "first", 0, record_batch(values, BASE_TIME + count))
            sequence = 0
            for count in range(1, 4):
                values = [f"idempotent {count}.{number}".encode() for number in range(count)]
                self.produce(connection, "first", 1, of_producer(record_batch(values, BASE_TIME + 10 * count), producer, epoch, sequence))
                sequence += count
            if error := connection.create_topic("remote", 1):
                raise RuntimeError(f"creating remote was answered with {error}")
            leader_of(connection, "remote")
            self.produce(connection, "remote", 0, record_batch(remote_records(), BASE_TIME))
            for count in range(16):
                self.produce(connection, "rolled", 0, record_batch([b"x" * 100_000], BASE_TIME + 100 + count))

    @staticmethod
    def produce(connection, topic, partition, batch):
        error, _ = connection.produce_batch(topic, partition, batch)
        if error:
            raise RuntimeError(f"producing to {topic}-{partition} answered {error}")

    def check_init(self, fate):
        """`highwater init` tells `fate` of the directory, and changes nothing."""
        command = [os.path.abspath(self.options.binary), "init", "--from", self.config]
        told = subprocess.run(command, capture_output=True, text=True, timeout=60)
        if told.returncode != 0 or not any(line.startswith(f"  {fate}") for line in told.stdout.split("\n")):
            raise RuntimeError(f"highwater init does not tell that the directory is '{fate}': {told.stdout}{told.stderr}")

    def stop(self):
        self.check_init("in use")
        status = self.server.stop()
        self.check_init("opens")
        print(f"the node ended with {status}", file=self.progress, flush=True)
        if not self.is_apache and status != 0:
            raise RuntimeError(f"{self.name} ended with {status}")
        segments = sorted(glob.glob(f"{self.data}/rolled-0/*.log"))
        snapshots = sorted(glob.glob(f"{self.data}/first-1/*.snapshot"))
        self.places["rolled"] = os.path.basename(segments[-1])[:20]
        self.places["first"] = os.path.basename(snapshots[-1])[:20] if snapshots else "none"

    def close(self):
        if self.server:
            self.server.kill()
        self.runner.close()
        self.progress.close()


def unlike(theirs, ours):
    """The first line in which two answers differ, or how they ended."""
    pairs_of_lines = zip(theirs[1].split("\n"), ours[1].split("\n"))
    return next((pair for pair in pairs_of_lines if pair[0] != pair[1]), (theirs[0], ours[0]))


def remote_records():
    """One record of each type that __remote_log_metadata has, and one that it has not."""
    topic = b"\x07orders" + bytes(range(16)) + struct.pack(">i", 2) + b"\0"
    segment = topic + bytes(range(16, 32)) + b"\0"
    epochs = b"\x03" + struct.pack(">iqb", 0, 10, 0) + struct.pack(">iqb", 4, 15, 0)
    place = struct.pack(">qqiqq", 10, 19, 1, BASE_TIME, BASE_TIME + 1) + epochs + struct.pack(">i", 1000)
    return [b"\x01\x00\x00" + segment + place + b"\x00\x01\x01\x00\x01\x01",  # tag 0: without a transaction index
            b"\x01\x01\x00" + segment + struct.pack(">iq", 1, BASE_TIME) + b"\x04abc\x02\x00",
            b"\x01\x02\x00" + topic + struct.pack(">iq", 1, BASE_TIME) + b"\x01\x00",
            b"\x01\x03\x00" + bytes(range(16, 32)) + place + b"\x00\x03\x00",
            b"\x01\x09\x00"]


def init_producer(connection):
    """(id, epoch), or None while the node has no block of ids yet."""
    answer = connection.call(22, 0, struct.pack(">hi", -1, 60_000))
    answer.take("i")
    error, producer, epoch = answer.take("hqh")
    return None if error else (producer, epoch)


def of_producer(batch, producer, epoch, sequence):
    """The batch as an idempotent producer's."""
    tail = bytearray(batch[21:])
    tail[22:36] = struct.pack(">qhi", producer, epoch, sequence)
    return batch[:17] + struct.pack(">I", crc32c(bytes(tail))) + bytes(tail)


def at_once(sides, work):
    problems = []

    def guarded(side):
        try:
            work(side)
        except (RuntimeError, OSError, ValueError, AssertionError, subprocess.SubprocessError) as problem:
            problems.append(f"{side.name}: {problem}")
            print(problems[-1], file=side.progress, flush=True)

    threads = [threading.Thread(target=guarded, args=(side,)) for side in sides]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if problems:
        raise RuntimeError("; ".join(problems))


SCENES = ("cluster", "records", "rights")


def play(side, scenes):
    side.start()
    if "cluster" in scenes:
        side.run(lines_of(tool_lines.TOPICS))
        side.run(lines_of(tool_lines.CONFIGS))
        side.write_records()
        side.run(lines_of(tool_lines.OFFSETS))
        side.run(lines_of(tool_lines.CLUSTER))
        group_scenario.play(side)
    if "records" in scenes:
        side.run(lines_of(help_lines.HELP))
        side.run(lines_of(tool_misuse.MISUSE))
        side.run(lines_of(acl_lines.MISUSE))
        side.run(lines_of(tool_misuse.UNREACHABLE))
        side.restart_tools()
        side.run(lines_of(tool_records.RECORDS))
    if "cluster" in scenes:
        side.restart_tools()
        side.stop()
        if side.own:
            side.compare_decoders(tool_lines.DECODED)
        side.run(lines_of(tool_lines.OFFLINE))
        side.run_storage()
    elif "rights" in scenes:
        side.server.stop()
    if "rights" in scenes:
        acl_scenario.play(side)
        if side.own and "cluster" in scenes:
            side.compare_formatters()
        side.server.stop()
        if side.own:
            side.compare_decoders(acl_lines.DECODED)
    if side.own and side.server.process.poll() is not None:  # files of a running node are locked
        side.compare_shells()
    if side.kept:
        Recorded.keep(side, side.kept)


def compare(theirs, ours, own, out):
    """(lines that differ with their first changes, how many are equal but for each exception), of the answers of two sides; `own` are our tools'."""
    different, excepted = [], {}
    for (line, left), (_, right) in zip(theirs, ours, strict=True):
        if left == right:
            continue
        if own:
            reason, left, right = tool_differences.without_own_words(line, left, right)
            if left == right:
                excepted[reason] = excepted.get(reason, 0) + 1
                continue
        reason, left, right = tool_differences.without_expected(line, left, right)
        if left == right:
            excepted[reason] = excepted.get(reason, 0) + 1
            continue
        changes = difflib.unified_diff(left[1] + left[2], right[1] + right[2], lineterm="", n=0)
        different.append((line, [change[:200] for change in itertools.islice(changes, 3, 6)]))
        print(f"--- {line}\n  Apache ends with {left[0]}, Highwater with {right[0]}", file=out)
        for name, one, other in (("stdout", left[1], right[1]), ("stderr", left[2], right[2])):
            for changed in list(difflib.unified_diff(one, other, f"{name} Apache", f"{name} Highwater", lineterm="", n=1))[:40]:
                print(f"    {changed[:600]}", file=out)
    for reason, count in excepted.items():
        print(f"{count} lines equal but for: {reason}", file=out)
    return different, excepted


def write_files(folder, contents):
    for name, content in contents.items():
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(content)


class Recorded:
    """What Apache's tools answered at Apache's node in an earlier run."""

    def __init__(self, path):
        with open(path, encoding="utf-8") as file:
            kept = json.load(file)
        self.answers = [(line, tuple(answer)) for line, answer in kept["answers"]]
        self.rights = [(line, tuple(answer)) for line, answer in kept["rights"]]
        self.storage_ends = [tuple(end) for end in kept["storage_ends"]]

    @staticmethod
    def keep(side, path):
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"answers": side.answers, "rights": side.rights, "storage_ends": side.storage_ends}, file, indent=0)


REFERENCE, SIDES = "apache", ("highwater", "highwater-own", "apache-own")
TITLES = {"highwater": "Apache's tools at Highwater", "highwater-own": "Our tools at Highwater", "apache-own": "Our tools at Apache"}


def run(binary, jars, classes, folder, out, scenes=SCENES, names=SIDES, kept=None):
    """What `interop.py` calls: how many lines were equal; RuntimeError when one was not."""
    options = argparse.Namespace(binary=binary, jars=jars, classes=classes)
    files = os.path.join(folder, "files")
    os.makedirs(files)
    write_files(files, tool_lines.FILES | group_lines.FILES | acl_lines.FILES)
    reference = Recorded(kept) if kept and os.path.exists(kept) else None
    sides = []
    try:
        if reference is None:
            reference = Side(REFERENCE, folder, options)
            reference.kept = kept
            sides.append(reference)
        for name in names:
            sides.append(Side(name, folder, options, own=name.endswith("-own")))
        at_once(sides, lambda side: play(side, scenes))
    finally:
        for side in sides:
            side.close()
    different, excepted = [], {}
    for side, theirs, ours in pairs(reference, sides):
        print(f"{TITLES[side.name]}:", file=out)
        those, reasons = compare(theirs, ours, side.own, out)
        different, excepted = different + those, excepted | reasons
    for side in sides:
        if not side.is_apache and "cluster" in scenes:
            check_storage_ends(reference, side)
    print(f"{sum(side.decoded for side in sides)} lines of kafka-dump-log's decoders and kafka-metadata-shell equal", file=out)
    lines = len(reference.answers) + len(reference.rights)
    if different:
        raise RuntimeError(f"{len(different)} of {lines} command lines of Apache's tools answered differently: {different[:5]}")
    return lines, excepted


def pairs(reference, sides):
    """(side, answers of Apache's tools, its own), where they must be equal. Apache's node has rights, ours says that it has none."""
    rights = {True: reference.rights} | {False: side.rights for side in sides if side.name == "highwater"}
    for side in sides:
        if side is not reference:
            yield side, reference.answers, side.answers
            if side.own and side.is_apache in rights:
                yield side, rights[side.is_apache], side.rights


def check_storage_ends(reference, side):
    """kafka-storage ends as Apache's."""
    if unequal := [both for both in zip(reference.storage_ends, side.storage_ends, strict=True) if both[0] != both[1]]:
        raise RuntimeError(f"kafka-storage ends differently: {unequal}")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--binary", required=True)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--classes", required=True)
    parser.add_argument("--sides", default=",".join(SIDES), help="only these of them, separated by commas")
    parser.add_argument("--scenes", default=",".join(SCENES), help="only these of them, separated by commas")
    parser.add_argument("--answers", help="a file that keeps what Apache's tools say at Apache's node")
    options = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="highwater-tools-")
    begun = time.monotonic()
    try:
        lines, excepted = run(options.binary, options.jars, options.classes, folder, sys.stdout, options.scenes.split(","),
                              options.sides.split(","), options.answers)
    except RuntimeError as problem:
        print(problem)
        return 1
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    print(f"{lines} command lines of Apache's tools equal, {len(excepted)} exceptions, {time.monotonic() - begun:.0f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
