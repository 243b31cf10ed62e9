"""The services begin without rights, and get a shipped right only when a failure names it with their user. A team's work must then succeed with none left over."""

import re
import unittest
from dataclasses import dataclass, replace
from pathlib import Path

from tests.harness.node import NodeProcess
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.shared_installation import SharedInstallation

USERS = "registry|connect|sql-server|rest|console"
ENTRY = re.compile(rf"(?m)^  - {{principal: 'User:({USERS})', allow: \[(.*)\], ([\w-]+): ([^,}}]+)(, pattern: prefixed)?}}\n")
DENIAL = re.compile(rf"User:({USERS}) needs ([A-Z_]+) on (?:the (topic|cluster)|(topic|group|transactional id) ([\w.-]*\w))(?:, and (CREATE))?")


@dataclass(frozen=True)
class Right:
    user: str
    operation: str
    kind: str
    name: str
    is_prefix: bool = False

    def covers(self, named: "Right") -> bool:
        return (self.user, self.operation, self.kind) == (named.user, named.operation, named.kind) and (
            self.kind == "cluster" or named.name == self.name or (self.is_prefix and named.name.startswith(self.name)))


class LeastRights(SharedInstallation):
    def setUp(self) -> None:
        super().setUp()
        self.shell(self.certificates + self.listener + "for file in node-?.properties; do echo group.initial.rebalance.delay.ms=0 >> $file; done")
        self.start_nodes()
        self.running: dict[str, NodeProcess] = {}
        self.granted: set[Right] = set()
        self.shipped: set[Right] = set()
        *prepare, apply = self.users.splitlines()
        self.shell("\n".join(prepare) + "\nrm rights/stock.yaml")
        for file in Path(self.folder, "rights").iterdir():
            for user, operations, kind, name, prefixed in ENTRY.findall(file.read_text()):
                self.shipped |= {Right(user, operation.upper(), kind, name, bool(prefixed)) for operation in operations.split(", ")}
            file.write_text(re.sub(r"acls:\n(  #.*\n)*\Z", "", ENTRY.sub("", file.read_text())))
        self.shell(f"{apply}\n{self.configure}mkdir -p files/sales.sink; printf '%s\\n' highwater.file.{{allowed.paths,restricted.path}}=$PWD/files >> connect.properties")
        self.shell("echo highwater.registry.write.timeout.ms=3000 >> registry.properties")
        # READ and WRITE imply it, and a client would name it first.
        for implied in {replace(right, operation="DESCRIBE") for right in self.shipped if right.kind == "topic"}:
            self.grant(implied)

    def grant(self, right: Right) -> None:
        resource = "--cluster" if right.kind == "cluster" else f"--{right.kind} {right.name}"
        self.shell(f"highwater acls --profile admin --add --allow-principal User:{right.user} --operation {right.operation} {resource}"
                   f" --resource-pattern-type {'prefixed' if right.is_prefix else 'literal'}")
        self.granted.add(right)

    def grant_named(self, text: str) -> bool:
        for line in text.splitlines():
            for user, operation, unnamed, kind, name, further in DENIAL.findall(line):
                kind = (kind or unnamed).replace(" ", "-")
                # "the topic" is the one that the error has named before.
                names = [name] if name else re.findall(r"[\w.-]*\w", line)
                for wanted in filter(None, (operation.replace("_", ""), further)):
                    named = [Right(user, wanted, kind, each) for each in names]
                    if any(right.covers(one) for right in self.granted for one in named):
                        continue
                    matches = [right for right in self.shipped if any(right.covers(one) for one in named)]
                    self.assertTrue(matches, f"no file has this right: {line}")
                    self.grant(matches[0])
                    print(line.strip(), flush=True)
                    return True
        return False

    def achieve(self, service: str, commands: str, expected: str) -> None:
        """Repeats the commands until they print `expected`. The service restarts after each grant, so that no back-off delays it."""
        text = ""

        def attempt() -> str:
            nonlocal text
            text = self.shell(f"set +e; export HIGHWATER_PROFILE=sales\n{commands}\ntrue")
            is_done = re.search(expected, text) is not None
            text += self.shell("highwater status --profile admin || true")
            if self.grant_named(text):
                return "granted"
            return "done" if is_done else ""

        while True:
            if service not in self.running:
                self.running[service] = self.start_service(service)
            try:
                if until(PATIENCE / 3, commands, attempt) == "done":
                    return
            except AssertionError as error:
                self.fail(f"{error}\n{text}\n{self.running[service].output[-3000:]}")
            self.running.pop(service).stop()

    def test_each_shipped_right_is_named_while_it_is_missing(self) -> None:
        self.shell(self.teams[:self.teams.index("  highwater connector")].replace("sales stock", "sales") + "done")
        self.achieve("registry", """echo '"string"' > schema; highwater schema register sales.notes-value schema; highwater schema list""", r"(?m)^sales\.notes-value\b")
        self.achieve("connect", "highwater connector create sales-source.properties; highwater consume sales.pages -e", "userid")
        Path(self.folder, "sink.properties").write_text(
            f"name=sales.sink\nconnector.class=FileStreamSink\ntopics=sales.pages\nfile={self.folder}/files/sales.sink/out\n"
            "key.converter=org.apache.kafka.connect.storage.StringConverter\nvalue.converter=org.apache.kafka.connect.storage.StringConverter\n")
        self.achieve("connect", "highwater connector create sink.properties; cat files/sales.sink/out", "userid")
        self.shell("sed 's/sales.source/sales.more/; s/sales.pages/sales.new/' sales-source.properties > more.properties")
        self.achieve("connect", "highwater connector create more.properties; highwater consume sales.new -e", "userid")
        stream, view = (line.strip().rstrip('"').replace("${team}", "sales").replace("$team", "sales") for line in self.teams.splitlines() if "CREATE" in line)
        self.achieve("sql-server", f'highwater sql -e "{stream}"; highwater sql -e "SHOW STREAMS;"', r"(?m)^\W*SALES_PAGES\b.*sales\.pages")
        self.achieve("sql-server", f'highwater sql -e "{view}"; highwater sql -e "SELECT SUM(pages) FROM sales_visits;"', r"(?m)^\W*[1-9]\d*\W*$")
        self.achieve("sql-server", "echo bad | highwater produce sales.pages --ignore schema; highwater consume default_ksql_processing_log -e --profile admin", '"level"')
        self.achieve("sql-server", """highwater sql -e 'DROP MATERIALIZED VIEW sales_visits;'
            echo left: $( (highwater topic list --all --profile admin; highwater group list --profile admin) | grep -c query_)""", "left: 0")
        self.assertEqual(self.shipped - self.granted, set())


if __name__ == "__main__":
    unittest.main()
