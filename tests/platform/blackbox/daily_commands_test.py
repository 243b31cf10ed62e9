"""The short commands that change topics, groups, ACLs, schemas and connectors, and what they ask first."""

import json
import os
import pty
import signal
import subprocess
import unittest
from pathlib import Path
from unittest import mock

from tests.harness.cases.doc_runner import DocTest
from tests.harness.paths import BINARY, DOCS
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until


class DailyCommands(DocTest):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {
            "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
            "group.initial.rebalance.delay.ms": 0, "super.users": "User:ANONYMOUS",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}))
        cls.enterClassContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=cls.platform.folder, HIGHWATER_PROFILE="test"))
        worker = cls.platform.start("connect", {"highwater.file.allowed.paths": cls.platform.folder, "offset.flush.interval.ms": 100})
        cls.platform.tool("profile", "create", "test", "--registry", cls.platform.start("registry").url, "--connect", worker.url)

    def json(self, command):
        return json.loads(self.shell(f"highwater {command} --json 2> errors || {{ cat errors; false; }}"))

    def eventually(self, expected, read):
        until(PATIENCE, str(expected), lambda: read() == expected)

    def records(self, topic):
        return [json.loads(line) for line in self.shell(f"highwater consume {topic} -e --json").splitlines()]

    def answer(self, answer, command):
        """Runs it on a terminal, and returns its exit status."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, answer + b"\n")
        return subprocess.run([BINARY, *command.split()], stdin=theirs, stdout=theirs, stderr=theirs, timeout=PATIENCE).returncode

    def start(self, command, **options):
        process = self.enterContext(subprocess.Popen([BINARY, *command.split()], cwd=self.folder, stdout=subprocess.DEVNULL, **options))
        self.addCleanup(process.kill)
        return process

    def test_tabs_headers_and_tombstones(self):
        self.assertEqual(self.json(r"produce tabs -k '\t' -Z -H a=1=2 -H b= <<< $'k\tv\nk\t'"), {"topic": "tabs", "written": 2})
        headers = [{"key": "a", "value": "1=2"}, {"key": "b", "value": ""}]
        self.assertEqual([(each["key"], each["value"], each["headers"]) for each in self.records("tabs")], [("k", "v", headers), ("k", None, headers)])
        self.shell(r"highwater produce tabs -k '\x1f' <<< $'e\x1f'; highwater produce tabs -k '\' <<< 'a\b'")
        self.assertEqual(self.shell(r"highwater consume tabs -e -k '\t'"), "k\tv\nk\tnull\ne\t\na\tb\n")
        self.assertIn("needs --keys", self.shell("highwater produce tabs -Z <<< a", 1))
        self.assertIn("Line 1 has no ':'", self.shell("highwater produce tabs -Z -k : <<< a", 1))
        self.assertIn("NAME=VALUE", self.shell("highwater produce tabs -H a <<< a", 1))

    def test_a_tombstone_goes_where_kcat_put_the_key(self):
        self.shell(f"""highwater topic create users -p 6; seq -f u%g:x 60 | kcat -P -K : -t users -b {self.platform.bootstrap}
                       seq -f u%g: 60 | highwater produce users -k : -Z""")
        records = self.records("users")
        self.assertEqual((len(records), len({(each["key"], each["partition"]) for each in records})), (120, 60))

    def test_an_open_transaction_is_named_and_left_out(self):
        self.shell("highwater produce paid <<< done; highwater consume paid -g payer -e; echo transactional.id=pay-1 > file")
        writer = self.start("produce paid --profile test --command-config file", stdin=subprocess.PIPE, bufsize=0)
        writer.stdin.write(b"open\n")
        until(PATIENCE, "the transaction", lambda: "open_transactions" in self.json("topic show paid"))
        self.assertIn("'pay-1'", self.shell("highwater group show payer"))
        self.assertEqual(self.shell("highwater consume paid -e 2> errors"), "done\n")
        self.assertRegex(Path(self.folder, "errors").read_text(), "(?s)ends before an open transaction in paid-0.*'pay-1'")
        self.shell("highwater produce paid <<< later")
        self.assertEqual(self.shell("highwater consume paid -e --uncommitted"), "done\nopen\nlater\n")
        self.assertIn("The output is incomplete", self.shell("highwater consume paid -e", 1))
        self.assertIn("ends before an open transaction", self.shell("highwater consume paid -g payer -e"))

        # The reader waits for the transaction, and the copy lacks its aborted record.
        copy = self.enterContext(subprocess.Popen(["bash", "-o", "pipefail", "-c", f"{BINARY} consume paid -e --json | {BINARY} produce copy --input json"],
                                                  stderr=subprocess.DEVNULL))
        writer.send_signal(signal.SIGINT)
        self.assertEqual(copy.wait(PATIENCE), 0)
        self.assertEqual(self.shell("highwater consume copy -e --uncommitted"), "done\nlater\n")

    def test_a_topic_is_altered(self):
        self.shell("highwater topic create kept -c retention.ms=-1")
        self.assertEqual(self.answer(b"n", "topic alter kept -c retention.ms=604800"), 1)
        self.assertEqual(self.answer(b"n", "topic alter kept -c cleanup.policy=delete segment.ms=9000000"), 0)
        self.assertRegex(self.shell("highwater topic alter kept --unset retention.ms cleanup.policy < /dev/null", 1), "older than 7 days.*--yes")
        self.shell("highwater topic alter kept --unset retention.ms cleanup.policy --yes")
        self.assertEqual(self.answer(b"y", "topic alter kept -p 3"), 0)
        self.eventually(3, lambda: len(self.json("topic show kept")["partitions"]))
        for words, error in (("-p 2 -c segment.ms=8000000", "none can be removed"), ("--unset segment.m", "Did you mean 'segment.ms'"),
                             ("", "Name a change"), ("-c segment.ms=soon", "Invalid value")):
            self.assertIn(error, self.shell(f"highwater topic alter kept {words}", 1))
        self.assertEqual(self.json("topic show kept")["settings"], {"segment.ms": "9000000"})

    def test_a_group_is_reset(self):
        self.shell("seq 5 | highwater produce read; highwater consume read -g readers -e")
        self.assertEqual(self.answer(b"n", "group reset readers --to earliest"), 1)
        for command in "group reset readers --to earliest", "group delete readers", "topic delete read":
            self.assertIn("Add --yes", self.shell(f"highwater {command} < /dev/null", 1))
        for words, old, new in (("--to 1 --dry-run", 5, 1), ("--shift-by -2", 5, 3), ("--since 1h", 3, 0), ("--to 99", 0, 5),
                                ("--to earliest", 5, 0), ("--since 2999-01-01", 0, 5), ("--to 4 -t read:0", 5, 4)):
            self.assertEqual(self.json(f"group reset readers {words} --yes")["partitions"],
                             [{"topic": "read", "partition": 0, "old_offset": old, "new_offset": new}])
        self.assertEqual(self.shell("highwater consume read -g readers -e"), "5\n")
        for words, error in (("readres --to 0", "Did you mean"), ("readers --to 2h", "--since"), ("readers --to 0 -t raed", "no topic"),
                             ("readers --to 0 -t read:7", "do not exist")):
            self.assertIn(error, self.shell(f"highwater group reset {words}", 1))
        self.assertIn("creates a consumer group", self.shell("highwater group reset fresh --to latest -t read"))
        self.shell("highwater share-groups --reset-offsets --group queue --topic read --to-earliest --execute; highwater group reset queue --to 2 --yes")
        self.assertEqual(self.json("group show queue")["partitions"][0]["start"], 2)
        self.start("consume read -g readers")
        self.eventually(1, lambda: self.json("group show readers")["members"])
        self.assertIn("active members", self.shell("highwater group reset readers --to 0", 1))

    def test_the_acls_of_the_manual(self):
        def rules(words=""):
            return {(row["principal"], row["permission"], row["operation"]) for row in self.json(f"acl list {words}")}

        self.shell((DOCS / "tools/tools.md").read_text(encoding="utf-8").split("### ACLs")[1].split("```sh\n")[1].split("```")[0])
        denied = {("User:alice", "DENY", operation) for operation in ("WRITE", "DELETE")}
        shop = {("User:shop", "ALLOW", operation) for operation in ("WRITE", "DESCRIBE", "CREATE")}
        self.eventually(denied | shop, rules)
        self.assertEqual((rules("--topic orders --user shop"), rules("--cluster")), (shop, set()))
        for words, error in (("delete", "Name a --user"), ("delete --user ''", "is empty"), ("delete --topic orders", "nothing was deleted"),
                             ("allow --user a --topic t", "--operation"), ("allow --user a --topic t --operation Raed", "no operation"),
                             ("allow --user a --group g --operation Write", "only supports"), ("allow --user a --consumer --topic t", "--group")):
            self.assertIn(error, self.shell(f"highwater acl {words}", 1))
        self.assertEqual(self.answer(b"n", "acl delete --user shop"), 1)
        self.assertIn("Add --yes", self.shell("highwater acl delete --user shop < /dev/null", 1))
        self.shell("highwater acl delete --user shop --dry-run; highwater acl delete --topic orders --deny --yes")
        self.eventually(shop, rules)

    def test_a_schema_is_deleted(self):
        self.shell("""for type in int long double; do highwater schema register typed-value - --type avro <<< "\\"$type\\""; done
                      highwater produce typed --schema --schema-version 2 <<< 7""")
        self.assertEqual(self.answer(b"n", "schema delete typed-value"), 1)
        self.assertIn("is empty", self.shell("highwater schema delete typed-value --version ''", 1))
        self.assertEqual(self.json("schema delete typed-value --version latest --permanent --yes")["versions"], [3])
        self.assertIn("Add --yes", self.shell("highwater schema delete typed-value < /dev/null", 1))
        self.assertEqual(self.json("schema delete typed-value --yes")["versions"], [1, 2])
        self.assertEqual((self.json("schema list"), self.shell("highwater consume typed --schema -e")), ([], "7\n"))
        self.assertIn("--yes", self.shell("highwater schema delete typed-value --permanent < /dev/null", 1))
        self.assertEqual(self.json("schema delete typed-value --permanent --yes")["versions"], [1, 2])
        self.assertEqual(self.json("schema list --deleted"), [])

    def test_the_offsets_of_a_connector(self):
        def positions():
            return [entry["offset"]["position"] for entry in self.json("connector offsets lines")["offsets"]]

        source = Path(self.platform.folder, "in.txt")
        source.write_text("one\ntwo\n")
        Path(self.folder, "file").write_text(f"name=lines\nconnector.class=FileStreamSource\nfile={source}\ntopic=lines\n")
        self.assertEqual(self.json("connector create file"), {"connector": "lines", "action": "create"})
        self.eventually([8], positions)
        self.assertIn("STOPPED", self.shell("highwater connector offsets lines --reset --yes", 1))
        self.json("connector stop lines")
        offsets = self.json("connector offsets lines")
        offsets["offsets"][0]["offset"] = {"position": 4}
        Path(self.folder, "file").write_text(json.dumps(offsets), encoding="utf-8-sig")
        self.json("connector offsets lines --set file --yes")
        self.assertIn("--yes", self.shell("highwater connector offsets lines --reset < /dev/null", 1))
        self.assertEqual(positions(), [4])
        self.json("connector offsets lines --reset --yes")
        self.assertEqual(positions(), [])


if __name__ == "__main__":
    unittest.main()
