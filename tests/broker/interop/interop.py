"""Foreign clients and Apache's own tools against a running node: `interop.py --mode smoke|full --binary PATH --jars DIR [--only NAME,NAME]`.

Prints one line per check and closes with `N passed, N failed, N skipped`. What could not run says NOT RUN, never ok.
"""

import argparse
import glob
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from tests.broker.interop import (
    balancing,
    both_ways,
    changing_voters,
    cloud_disks,
    course_exercise,
    compacted,
    configs_compare,
    connect,
    foreign_brokers,
    from_zookeeper,
    frozen_apache,
    full_disks,
    group_takeover,
    index_takeover,
    killed_writer,
    leftovers,
    logins,
    mixed_authorization,
    mixed_brokers,
    mixed_groups,
    mixed_quorum,
    mixed_repair,
    mixed_voter_repair,
    old_broker as old_brokers,
    power_cuts,
    raised_quorum,
    rolling_takeover,
    rolling_upgrade,
    share_queue,
    takeover,
    word_count,
)
from tests.broker.interop.clients import clients
from tests.cli.interop import share_tools, tools
from tests.client.interop import client_versions, mixed_assignors, shared_group
from tests.harness import corpus as corpora
from tests.harness.node import Node
from tests.harness.paths import built_program
from tests.harness.servers import Apache, apache_jars

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
SMOKE_RECORDS = 5_000
CLIENTS = "clients"
AT_ONCE = max(3, os.cpu_count() or 1)  # each check runs several JVMs
OWN_CLIENT = built_program("own_client")
DUMP_TROUBLE = (b"Invalid", b"invalid", b"corrupt", b"Mismatches", b"mismatch", b"not valid", b"Index sanity check failed",
                b"isvalid: false", b"Could not", b"Exception", b"ERROR", b"Error at")


class Report:
    def __init__(self):
        self.passed = self.failed = self.skipped = 0
        self.lock = threading.Lock()

    def check(self, name, problem):
        """`problem` is None or what went wrong."""
        with self.lock:
            if problem is None:
                self.passed += 1
                print(f"ok   {name}", flush=True)
            else:
                self.failed += 1
                print(f"FAIL {name}: {problem}", flush=True)

    def skip(self, name, why):
        self.skipped += 1
        print(f"NOT RUN {name}: {why}", flush=True)


def kcat_produce(bootstrap, topic, corpus, codec, acks, idempotent):
    command = ["kcat", "-P", "-b", bootstrap, "-t", topic, "-p", "0", "-K", "\x1f", "-D", "\x1e", "-z", codec,
               "-X", f"acks={acks}", "-X", f"enable.idempotence={'true' if idempotent else 'false'}",
               "-X", "message.timeout.ms=60000", "-X", "queue.buffering.max.messages=200000"]
    with open(corpus.path, "rb") as records:
        run = subprocess.run(command, stdin=records, capture_output=True, timeout=120)
    return None if run.returncode == 0 else f"kcat ended with {run.returncode}: {run.stderr[-300:].decode(errors='replace')}"


def kcat_digest(bootstrap, topic, corpus):
    """None when kcat reads back exactly what the corpus holds."""
    command = ["kcat", "-C", "-q", "-e", "-b", bootstrap, "-t", topic, "-p", "0", "-o", "beginning", "-K", "\x1f", "-D", "\x1e"]
    digest = hashlib.sha256()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as kcat:
        total = 0
        while chunk := kcat.stdout.read(1 << 20):
            digest.update(chunk)
            total += len(chunk)
        error = kcat.stderr.read()
        if kcat.wait() != 0:
            return f"kcat ended with {kcat.returncode}: {error[-300:].decode(errors='replace')}"
    return None if digest.hexdigest() == corpus.sha256 else f"sha256 differs after {total} bytes"


def own_client_digest(binary, bootstrap, topic, corpus):
    """None when our own client on io/linux reads back exactly what the corpus holds."""
    host, port = bootstrap.rsplit(":", 1)
    run = subprocess.run([binary, "read", host, port, topic, "0"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=300)
    if run.returncode != 0:
        return f"own_client ended with {run.returncode}: {run.stderr[-300:].decode(errors='replace')}"
    same = hashlib.sha256(run.stdout).hexdigest() == corpus.sha256
    return None if same else f"sha256 differs after {len(run.stdout)} bytes"


def java(apache, report, server, *commands):
    """Runs Clients with the commands given as lists, and takes its lines over into the report."""
    joined = []
    for command in commands:
        joined += (["--"] if joined else []) + [str(part) for part in command]
    run = apache.run("Clients", server.bootstrap, *joined, timeout=300)
    lines = [line for line in run.stdout.decode(errors="replace").split("\n") if line.startswith(("ok ", "FAIL "))]
    for line in lines:
        word, _, rest = line.partition(" ")
        name, _, why = rest.partition(": ")
        report.check(name, None if word == "ok" else why)
    if len(lines) != len(commands):
        report.check("java clients", f"{len(lines)} of {len(commands)} commands answered: {run.stderr[-500:].decode(errors='replace')}")


def variants(mode):
    """(topic, codec, acks, idempotent) of every way in which the corpus is written."""
    if mode == "smoke":
        return [(f"kcat-{codec}", codec, "all", False) for codec in CODECS] + [("kcat-idempotent", "zstd", "all", True)]
    ways = []
    for codec in CODECS:
        for acks in ("0", "1", "all"):
            ways.append((f"kcat-{codec}-acks-{acks}", codec, acks, False))
        ways.append((f"kcat-{codec}-idempotent", codec, "all", True))
    return ways


def read_all(report, server, topics, corpus, moment):
    for topic in topics:
        report.check(f"kcat reads {topic} {moment}", kcat_digest(server.bootstrap, topic, corpus))
        report.check(f"own client reads {topic} {moment}", own_client_digest(OWN_CLIENT, server.bootstrap, topic, corpus))


def console_consumer(report, apache, server, topics, corpus):
    for topic in topics:
        run = apache.run("org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", server.bootstrap, "--topic", topic,
                         "--partition", "0", "--offset", "earliest", "--max-messages", str(corpus.records), "--timeout-ms", "20000",
                         "--formatter-property", "print.key=true", "--formatter-property", "key.separator=\x1f",
                         "--formatter-property", "line.separator=\x1e", timeout=120)
        same = hashlib.sha256(run.stdout).hexdigest() == corpus.sha256
        report.check(f"console consumer reads {topic}", None if same else f"{len(run.stdout)} bytes differ: {run.stderr[-300:]!r}")


def dump_log(report, apache, data):
    """Apache's DumpLogSegments over every file that a clean stop left."""
    logs = sorted(glob.glob(f"{data}/*/*.log"))
    metadata = [path for path in logs if "/__cluster_metadata-0/" in path]
    ordinary = [path for path in logs if path not in metadata]
    tool = "org.apache.kafka.tools.DumpLogSegments"

    def run(name, *args):
        done = apache.run(tool, *args, timeout=300)
        output = done.stdout + done.stderr
        trouble = next((word for word in DUMP_TROUBLE if word in output), None)
        if done.returncode != 0 or trouble:
            at = output.find(trouble) if trouble else 0
            report.check(name, f"status {done.returncode}, {output[max(0, at - 100):at + 300]!r}")
        else:
            report.check(name, None)
        return output

    run(f"dump-log reads {len(ordinary)} logs deeply", "--deep-iteration", "--files", ",".join(ordinary))
    for kind in ("index", "timeindex", "snapshot"):
        files = [path for path in sorted(glob.glob(f"{data}/*/*.{kind}"))]
        if files:
            extra = ["--index-sanity-check"] if kind != "snapshot" else []
            run(f"dump-log accepts {len(files)} .{kind} files", *extra, "--files", ",".join(files))
    checkpoints = sorted(glob.glob(f"{data}/__cluster_metadata-0/*.checkpoint"))
    output = run("dump-log decodes the metadata log", "--cluster-metadata-decoder", "--files", ",".join(metadata + checkpoints))
    report.check("metadata log holds topic records", None if b"TOPIC_RECORD" in output else "no TOPIC_RECORD printed")
    known = b"skipping record" not in output.lower() and b"unknown" not in output.lower()
    report.check("metadata log holds no unknown record", None if known else "an unknown record was printed")


def apache_serves(report, apache, node, topics, corpus):
    """Apache's own server on a copy of the directory: it starts and serves equal bytes."""
    copy = Node(os.path.join(node.folder, "apache"), node.binary, node.settings, apache=apache, kind="apache")
    shutil.copytree(node.data, copy.data)
    # The metadata log holds the addresses.
    copy.port, copy.controller_port = node.port, node.controller_port
    copy.configure(node.settings)
    try:
        server = copy.start()
    except RuntimeError as problem:
        report.check("Apache starts on our directory", str(problem))
        return
    report.check("Apache starts on our directory", None)
    for topic in topics:
        report.check(f"Apache serves {topic} from our directory", kcat_digest(server.bootstrap, topic, corpus))
    server.stop()
    with open(copy.log, encoding="utf-8", errors="replace") as log:
        recovered = [line for line in log if "Recovering unflushed segment" in line and "__cluster_metadata" not in line]
    # Apache always reads the metadata log as if it had not been closed.
    report.check("Apache found nothing to recover", None if not recovered else recovered[0].strip())


def run_check(report, folder, name, work):
    """`work` gets a folder and a log, and returns what it has shown."""
    own, begun = os.path.join(folder, re.sub(r"\W+", "-", name)), time.monotonic()
    try:
        os.mkdir(own)
        with open(os.path.join(own, "progress.log"), "w", encoding="utf-8") as log:
            shown = work(own, log)
    except Exception:
        report.check(f"[{name}, {time.monotonic() - begun:.0f} s]", traceback.format_exc()[-4000:])
    else:
        report.check(f"[{name}, {time.monotonic() - begun:.0f} s] {shown}", None)
        shutil.rmtree(own, ignore_errors=True)


def concurrent_checks(arguments, apache):
    """The work of each by its name. They wait more than they compute."""
    full = arguments.mode == "full"

    def takeovers(own, log):
        rounds = 100 if full else 2
        compared = takeover.run(arguments.binary, apache, own, rounds, int(time.time()), log)
        return f"{rounds} takeovers after kill -9, {compared} recovered logs equal"

    def in_turn(first, killed=False):
        def work(own, log):
            times = 3 if full else 1
            lines, missing = both_ways.run(arguments.binary, apache, own, first, times, log, killed=killed)
            without = f", not offered: {', '.join(missing)}" if missing else ""
            how = ", each killed" if killed else ""
            return f"{times} times both ways from {first}{how}, {lines} lines of inventories equal{without}"

        return work

    def old_broker(own, log):
        jars = apache_jars("old")
        return f"{old_brokers.run(arguments.binary, apache, own, jars, log)} logs of magic 0 and 1 from Kafka 2.8"

    def left_over(own, log):
        return f"what crashes and hands leave in a directory, {leftovers.run(arguments.binary, apache, own, log)} lines equal"

    def tables(own, log):
        return f"logs compacted as by Apache: {compacted.run(arguments.binary, apache, own, log)}"

    def raised(own, log):
        answers = raised_quorum.run(arguments.binary, apache, own, log)
        return f"static quorums raised to kraft.version 1 go both ways, {answers} answers of the tool equal"

    def brokers(own, log):
        foreign_brokers.run(arguments.binary, apache, own, log)
        return "Apache's brokers live and die in a cluster of our controller"

    def mixed(own, log):
        return f"our broker beside one of Apache, {mixed_brokers.run(arguments.binary, apache, own, 3, log)}"

    def alike(own, log):
        scenes, sides = (tools.SCENES, tools.SIDES) if full else (tools.SCENES[:1], tools.SIDES[:2])
        lines, excepted = tools.run(arguments.binary, arguments.jars, arguments.classes, own, log, scenes, sides)
        return f"{lines} command lines of Apache's tools equal, {len(excepted)} kinds of exceptions"

    def lab(server):
        return lambda own, log: course_exercise.run(arguments.binary, apache, arguments.classes, own, server)

    smoke = {"takeovers": takeovers, "tools": alike, "both ways from apache": in_turn("apache")}
    if not full:
        return smoke
    return smoke | {
        "both ways from highwater": in_turn("highwater"),
        "both ways after kill -9": in_turn("highwater", killed=True),
        "leftovers": left_over,
        "balancing": lambda own, log: balancing.run(arguments.binary, apache, own),
        "compacted tables": tables,
        "configurations": lambda own, log: configs_compare.run(arguments.binary, apache, own, log),
        "shared group": lambda own, log: shared_group.run(arguments.binary, arguments.jars, own, None),
        "share and streams tools": lambda own, log: share_tools.run(arguments, own, log),
        "SASL logins": lambda own, log: logins.run(arguments.binary, arguments.jars, arguments.classes, own),
        "raised quorums": raised,
        "authorization": lambda own, log: mixed_authorization.run(arguments.binary, apache, own),
        "ACLs for groups": lambda own, log: mixed_groups.run(arguments.binary, apache, own),
        "brokers of Apache": brokers,
        "brokers of both kinds": mixed,
        "a lab of three brokers": lab("highwater"),
        "the same lab on Apache": lab("apache"),
        "logs of an old broker": old_broker,
    }


def exclusive_checks(arguments, apache):
    """Those that need the machine for themselves. In place of its work, a check that cannot run has the reason."""

    def lead(own, log):
        told = []
        for kinds, apart, dynamic in (("ahh", False, False), ("aah", True, True)):
            place = os.path.join(own, kinds)
            os.mkdir(place)
            told.append(mixed_quorum.run(arguments.binary, apache, arguments.classes, place, log, kinds, apart, dynamic))
        return f"controllers of both kinds lead in turn: {'; '.join(told)}"

    def join(own, log):
        told = []
        for kind in ("highwater", "apache"):
            place = os.path.join(own, kind)
            os.mkdir(place)
            told.append(changing_voters.run(arguments.binary, apache, arguments.classes, place, log, kind))
        return f"controllers of either kind join the other's quorum and leave it: {'; '.join(told)}"

    def take_over(own, log):
        return f"a cluster of Apache changes over node by node, {rolling_takeover.run(arguments.binary, apache, own, 3, log)}"

    def back_up_packages(_own, log):
        command = [sys.executable, "-m", "tests.broker.interop.backup_packages", "--binary", arguments.binary]
        done = subprocess.run(command, check=True, stdout=subprocess.PIPE, stderr=log, text=True)
        return "; ".join(done.stdout.splitlines())

    def count_words(own, log):
        return f"Kafka Streams counts each word exactly once: {word_count.run(arguments.binary, apache, own, 20_000, 5, log)}"

    def copy_lines(own, log):
        return f"Kafka Connect copies each line: {connect.run(arguments.binary, apache, own, connect.jdbc_sink(), 20_000, 5, log)}"

    earlier = os.environ.get("HIGHWATER_EARLIER")
    checks = {
        "rolling upgrade": lambda own, log: rolling_upgrade.run(arguments.binary, earlier, apache, own, log),
        "controllers of both kinds": lead,
        "voters that come and go": join,
        "node by node": take_over,
        "node by node with TLS": lambda own, log: rolling_takeover.run(arguments.binary, apache, own, 1, log, secure=True),
        "the package index from 4.4": lambda own, log: index_takeover.run(arguments.binary, apache, own, "4.4", log),
        "the package index from 4.3": lambda own, log: index_takeover.run(arguments.binary, apache, own, "4.3", log),
        "our client on old brokers": lambda own, log: client_versions.run(arguments.binary, apache, own, log),
        "mixed repair": lambda own, log: mixed_repair.run(arguments.binary, apache, own, log),
        "mixed voter repair": lambda own, _: mixed_voter_repair.run(arguments.binary, apache, own),
        "mixed assignors": lambda own, log: mixed_assignors.run(arguments.binary, apache, own, log),
        "a frozen broker of Apache": lambda own, log: frozen_apache.run(arguments.binary, apache, own),
        "killed amid large writes": lambda own, _: killed_writer.run(arguments.binary, apache, own),
        "backups under load": back_up_packages,
        "words": count_words,
        "share consumers": lambda own, log: share_queue.run(arguments.binary, apache, own, None, log),
        "words in a streams group": lambda own, log: word_count.run(arguments.binary, apache, own, 20_000, 5, log, "streams"),
        "share and streams groups taken over": lambda own, log: group_takeover.run(arguments.binary, apache, own),
        "lines": copy_lines,
        "from ZooKeeper": lambda own, log: from_zookeeper.run(arguments.binary, apache, own, log),
        "power cuts": lambda own, log: power_cuts.run(arguments.binary, apache, own, log),
        "full disks": lambda own, log: full_disks.run(arguments.binary, earlier, apache, own),
        "cloud disks": lambda own, log: cloud_disks.run(arguments.binary, apache, own),
    }
    if not earlier:
        checks["rolling upgrade"] = "HIGHWATER_EARLIER names no earlier release"
    if not power_cuts.is_available():
        checks["power cuts"] = checks["full disks"] = "they need root and loop devices"
    if not cloud_disks.is_available():
        checks["cloud disks"] = "they need root, FUSE and loop devices"
    return checks


def run(arguments, report, folder):
    # Most of its programs live for seconds: what the second compiler makes of them comes too late.
    apache = Apache(arguments.jars, arguments.classes, ["-XX:TieredStopAtLevel=1"]) if arguments.jars else None
    concurrent = concurrent_checks(arguments, apache)
    exclusive = exclusive_checks(arguments, apache) if arguments.mode == "full" else {}
    names = [CLIENTS, *concurrent, *exclusive]
    chosen = arguments.only.split(",") if arguments.only else names
    if unknown := [name for name in chosen if name not in names]:
        sys.exit(f"There is no check named '{unknown[0]}'. The checks are: {','.join(names)}")
    if not apache:
        report.skip("every check with Apache's server", "no jars")
        concurrent = exclusive = {}
    with ThreadPoolExecutor(AT_ONCE) as pool:
        for name in filter(concurrent.__contains__, chosen):
            pool.submit(run_check, report, folder, name, concurrent[name])
        if CLIENTS in chosen:
            try:
                clients_and_tools(arguments, report, folder, apache)
            except Exception:
                report.check(f"[{CLIENTS}]", traceback.format_exc()[-4000:])
    for name in filter(exclusive.__contains__, chosen):
        if isinstance(exclusive[name], str):
            report.skip(name, exclusive[name])
        else:
            run_check(report, folder, name, exclusive[name])


def clients_and_tools(arguments, report, folder, apache):
    full = arguments.mode == "full"
    corpus = corpora.build(folder, None if full else SMOKE_RECORDS)
    if full:
        report.check(f"the package index has {corpus.records} records", None if corpus.records >= 50_000 else "fewer than 50,000")
    node = Node(folder, arguments.binary, clients.SETTINGS)
    node.format()
    server = node.start()
    try:
        ways = variants(arguments.mode)
        for topic, codec, acks, idempotent in ways:
            report.check(f"kcat writes {topic}", kcat_produce(server.bootstrap, topic, corpus, codec, acks, idempotent))
        topics = [way[0] for way in ways]
        read_all(report, server, topics, corpus, "back")
        if apache:
            commands = [["admin"], ["transactions", "java", clients.RECORDS]] + [["codec", codec, 2_000] for codec in CODECS]
            for codec in CODECS if full else ["zstd"]:
                commands.append(["produce-file", f"java-file-{codec}", codec, corpus.path])
                commands.append(["digest", f"java-file-{codec}", corpus.records, corpus.sha256])
                topics.append(f"java-file-{codec}")
            java(apache, report, server, *commands)
            report.check("kcat reads what was moved in transactions", clients.read_back(server.bootstrap, "java", "transactions"))
            console_consumer(report, apache, server, topics if full else topics[-1:], corpus)
        else:
            report.skip("Java clients", "no jars")
        server.kill()
        server = node.start()
        read_all(report, server, topics, corpus, "after kill -9")
        status = server.stop()
        report.check("SIGTERM ends the server with status 0", None if status == 0 else f"status {status}")
        server = node.start()
        read_all(report, server, topics if full else topics[:1], corpus, "after a clean stop")
        server.stop()
        if apache:
            dump_log(report, apache, node.data)
            apache_serves(report, apache, node, topics if full else topics[:2], corpus)
        else:
            report.skip("dump-log and Apache's server on our directory", "no jars")
    finally:
        server.kill()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--mode", choices=["smoke", "full"], default="smoke")
    parser.add_argument("--binary", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--classes", default="")
    parser.add_argument("--only", default="", help="names of checks, separated by commas; an unknown name prints all")
    arguments = parser.parse_args()
    report = Report()
    started = time.monotonic()
    folder = tempfile.mkdtemp(prefix="highwater-interop-")
    try:
        run(arguments, report, folder)
    finally:
        if report.failed:
            print(f"The logs and data of the failed checks are in {folder}.")
        else:
            shutil.rmtree(folder, ignore_errors=True)
    print(f"interop {arguments.mode} took {time.monotonic() - started:.0f} s")
    print(f"{report.passed} passed, {report.failed} failed, {report.skipped} skipped")
    return 1 if report.failed else 0


if __name__ == "__main__":
    sys.exit(main())
