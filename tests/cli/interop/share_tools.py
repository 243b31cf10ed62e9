"""The tools of share groups and streams groups: Apache's at Apache's node beside ours at ours.

share_tools.py --binary PATH --jars DIR --classes DIR [--against apache]. `--against apache` runs our tools at a second
Apache node."""

import argparse
import os
import sys
import tempfile
from contextlib import closing

from tests.cli.interop import tools
from tests.cli.interop.tool_lines import lines_of
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import idle_members
from tests.harness.wire.group_client import ClassicMember, Speaker, commit, gather
from tests.harness.wire.kafka_wire import Connection, leader_of, record_batch

SHARE = "kafka-share-groups --bootstrap-server {b}"
STREAMS = "kafka-streams-groups --bootstrap-server {b}"
CONSUME = "kafka-console-share-consumer --bootstrap-server {b} --topic jobs"
VERIFY = "kafka-verifiable-share-consumer --bootstrap-server {b} --topic jobs --offset-reset-strategy earliest"
RESET = "kafka-streams-application-reset --bootstrap-server {b}"
COUNTED = "--formatter-property print.delivery=true --formatter-property print.offset=true"
FILES = {"plan.csv": "words,0,2\nwords,1,0\n", "jobs.csv": "jobs,0,4\n", "other.csv": "other,jobs,0,1\n"}

MISUSE = f"""
{SHARE}
{SHARE} --no
{SHARE} --members
{SHARE} --describe
{SHARE} --describe --group a --members --state
{SHARE} --delete
{SHARE} --delete --group a --all-groups
{SHARE} --delete --group a --topic t
{SHARE} --delete-offsets --group a
{SHARE} --reset-offsets --group a
{SHARE} --reset-offsets --group a --dry-run
{SHARE} --reset-offsets --group a --dry-run --all-topics
{SHARE} --reset-offsets --group a --dry-run --all-topics --from-file x
{SHARE} --reset-offsets --group a --dry-run --all-topics --to-offset 1 --to-current
{SHARE} --list --state wrong
{STREAMS}
{STREAMS} --no
{STREAMS} --verbose
{STREAMS} --list --topology
{STREAMS} --describe --group a --topology --members
{STREAMS} --describe
{STREAMS} --delete
{STREAMS} --delete --group a --all-input-topics
{STREAMS} --delete-offsets --group a
{STREAMS} --delete-offsets --group a --group b --input-topic t
{STREAMS} --reset-offsets --group a
{STREAMS} --reset-offsets --group a --dry-run --delete-all-internal-topics
{STREAMS} --list --execute
{STREAMS} --list --delete-internal-topic t
{STREAMS} --list --state wrong
kafka-console-share-consumer --bootstrap-server {{b}}
kafka-console-share-consumer --topic jobs
{CONSUME} --release --reject
{CONSUME} --group a --command-property group.id=b
{RESET}
{RESET} --application-id a --to-earliest --to-latest
"""

SHARE_LINES = f"""
{SHARE} --reset-offsets --group queue --topic jobs --to-earliest --dry-run
{SHARE} --reset-offsets --group queue --topic jobs --to-earliest --execute
{CONSUME} --group queue --max-messages 5 --command-property share.acquire.mode=batch_optimized --release {COUNTED}
{CONSUME} --group queue --max-messages 5 --command-property share.acquire.mode=batch_optimized {COUNTED}
{CONSUME} --group queue --timeout-ms 2000
{SHARE} --reset-offsets --group queue --all-topics --to-datetime 2020-01-01T00:00:00.000 --execute
{SHARE} --describe --group queue
{SHARE} --describe --group queue --members
{SHARE} --reset-offsets --group queue --topic jobs --to-offset 99 --dry-run
{SHARE} --reset-offsets --group queue --topic jobs --to-offset 2 --execute --export
*{SHARE} --reset-offsets --group queue --topic jobs --topic words --to-current --dry-run --export
{SHARE} --reset-offsets --group queue --from-file {{files}}/jobs.csv --execute
{SHARE} --reset-offsets --group queue --all-topics --to-current --dry-run
{SHARE} --reset-offsets --group queue --from-file {{files}}/other.csv --dry-run
{SHARE} --describe --group queue --state
{SHARE} --describe --group busy --members
{SHARE} --describe --group busy --members --verbose
{SHARE} --describe --group busy --state --verbose
{SHARE} --describe --group busy --offsets --verbose
{SHARE} --describe --group nobody
{SHARE} --describe --group running
*{SHARE} --list
*{SHARE} --list --state
{SHARE} --list --state empty
*kafka-groups --bootstrap-server {{b}} --list --share
*kafka-groups --bootstrap-server {{b}} --list --streams
{SHARE} --reset-offsets --group busy --topic jobs --to-latest --execute
{SHARE} --reset-offsets --group queue --topic jobs:7 --to-latest --execute
{SHARE} --delete-offsets --group busy --topic jobs
{SHARE} --delete-offsets --group queue --topic jobs --topic missing
{SHARE} --describe --group queue
*{SHARE} --delete --group queue --group busy --group nobody
{VERIFY} --group-id verified --max-messages 5 --verbose
{VERIFY} --group-id patterned --max-messages 5 --acknowledgement-mode sync --ack-pattern reject
{VERIFY} --group-id patterned --ack-pattern reject
"""

STREAMS_LINES = f"""
*{STREAMS} --list
*{STREAMS} --list --state
{STREAMS} --list --state stable
*{STREAMS} --describe --group running
*{STREAMS} --describe --group running --verbose
{STREAMS} --describe --group running --members
{STREAMS} --describe --group running --members --verbose
{STREAMS} --describe --group running --state
{STREAMS} --describe --group stopped --state --verbose
{STREAMS} --describe --group stopped
{STREAMS} --describe --group running --topology
{STREAMS} --describe --group nobody --topology
{STREAMS} --describe --group nobody
{STREAMS} --reset-offsets --group running --all-input-topics --to-earliest --execute
*{STREAMS} --reset-offsets --group stopped --all-input-topics --to-latest --dry-run
*{STREAMS} --reset-offsets --group stopped --input-topic words:0 --shift-by -1 --execute --export
{STREAMS} --reset-offsets --group stopped --input-topic jobs --to-earliest --dry-run
*{STREAMS} --reset-offsets --group stopped --from-file {{files}}/plan.csv --execute
{STREAMS} --delete-offsets --group stopped --input-topic words:1
{STREAMS} --delete-offsets --group stopped --all-input-topics
*{STREAMS} --delete --group running --group nobody
{STREAMS} --delete --group stopped --delete-all-internal-topics
*{RESET} --application-id old --input-topics words --dry-run
*{RESET} --application-id old --input-topics words,missing --to-offset 2 --dry-run
*{RESET} --application-id old --input-topics words --shift-by -1 --intermediate-topics jobs --dry-run
*{RESET} --application-id old --input-topics words --from-file {{files}}/plan.csv --dry-run
*{RESET} --application-id old --input-topics words --by-duration PT1H --dry-run
*{RESET} --application-id old --input-topics words
{RESET} --application-id stuck --force
*kafka-consumer-groups --bootstrap-server {{b}} --describe --group old
kafka-topics --bootstrap-server {{b}} --list --exclude-internal
"""


def write_topics(side):
    with Connection(side.port) as connection:
        for topic, partitions in ("jobs", 1), ("words", 2), ("old-store-changelog", 1), ("old-output", 1):
            connection.create_topic(topic, partitions)
            leader_of(connection, topic)
        for topic in "jobs", "words":
            batch = record_batch([f"record {number}".encode() for number in range(5)], tools.BASE_TIME)
            until(PATIENCE, f"writing to {topic}", lambda topic=topic, batch=batch: connection.produce_batch(topic, 0, batch)[0] == 0)


def play(side):
    side.start()
    write_topics(side)
    stuck = ClassicMember(side.port, "stuck", "thread", ["words"])
    with closing(Speaker(side.port)) as speaker, closing(stuck.speaker):
        for group in "running", "stopped":
            member = idle_members.StreamsMember(speaker, group, "member-a", "words")
            commit(speaker, group, {"words": {0: 3, 1: 0}}, member=member.member, epoch=member.epoch)
        member.leave()
        commit(speaker, "old", {"words": {0: 4, 1: 0}})
        gather([stuck], [{"words": [0, 1]}])
        idle_members.ShareMember(speaker, "busy", "member-b", "jobs")
        side.run(lines_of(MISUSE + SHARE_LINES + STREAMS_LINES))
    if side.own:
        side.compare_decoders({"--share-group-state-decoder": ["__share_group_state-*/*.log"], "--offsets-decoder": ["__consumer_offsets-*/*.log"]})


class Side(tools.Side):
    def serve(self, extra):
        super().serve(idle_members.SETTINGS | extra)


def run(options, folder, out, against="highwater"):
    """What `interop.py` calls. Returns a summary; RuntimeError if a line differs."""
    os.makedirs(os.path.join(folder, "files"))
    tools.write_files(os.path.join(folder, "files"), FILES)
    with closing(Side("apache", folder, options)) as theirs, closing(Side(f"{against}-own", folder, options, own=True)) as ours:
        tools.at_once([theirs, ours], play)
    different, _ = tools.compare(theirs.answers, ours.answers, True, out)
    if different:
        raise RuntimeError(f"{len(different)} of {len(theirs.answers)} command lines differ")
    return f"{len(theirs.answers)} command lines and {ours.decoded} decoded lines equal"


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--binary", required=True)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--classes", required=True)
    parser.add_argument("--against", choices=["apache", "highwater"], default="highwater")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="highwater-share-tools-") as folder:
        print("ok  ", run(options, folder, sys.stdout, options.against))
    return 0


if __name__ == "__main__":
    sys.exit(main())
