"""Every `sh` block of docs/guide runs as printed, except for the ports. A `text` block has lines that the block before it must print."""

import os
import re
import unittest
from pathlib import Path
from unittest import mock

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.page_runner import commands_of
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.paths import BINARY, DOCS
from tests.harness.servers import Process, free_ports
from tests.harness.waiting import PATIENCE, until

GUIDE = DOCS / "guide"
STEP = re.compile(r"(?ms)^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?")
END_OF_STEP = "end-of-step\n"


class Guide(DocTest):
    def run_steps(self, steps):
        """In one shell, since they share variables and background jobs. Returns the output of each."""
        script = "trap 'kill -9 $(jobs -p) 2> /dev/null || true; wait' EXIT\n" + "".join(f"{commands}echo {END_OF_STEP}" for commands, _ in steps)
        environment = {**os.environ, "PATH": f"{os.path.dirname(BINARY)}:{os.environ['PATH']}", "TMPDIR": self.folder}
        shell = Process(["env", "-C", self.folder, "bash", "-ec", script], Path(self.folder, "output"), environment)
        self.addCleanup(lambda: print(shell.output) if shell.stop() else None)
        for number, (commands, _) in enumerate(steps):
            until(PATIENCE, commands, lambda number=number: shell.process.poll() is not None or shell.output.count(END_OF_STEP) > number)
        self.assertEqual(shell.wait(), 0)
        outputs = shell.output.split(END_OF_STEP)[:-1]
        for (commands, expected), output in zip(steps, outputs, strict=True):
            lines = map(str.strip, output.splitlines())  # an iterator, so the order counts
            for line in expected.splitlines():
                self.assertTrue(line in lines, f"{commands}did not print '{line}':\n{output}")
        return outputs

    def test_the_lab_loses_a_record_only_in_the_unclean_election(self):
        port = free_ports(4)
        steps = STEP.findall(re.sub(r"\b909(\d)\b", lambda found: str(port + int(found[1])), (GUIDE / "lab.md").read_text(encoding="utf-8")))
        records = re.compile(r"(?m)^(?:one|two|three|four)$")
        self.assertEqual([records.findall(output) for output in self.run_steps(steps)], [records.findall(expected) for _, expected in steps])

    def test_with_broker_returns_the_status_of_its_command_and_removes_the_broker(self):
        steps = STEP.findall((GUIDE / "applications.md").read_text(encoding="utf-8").split("## Test against a real broker")[1])
        self.run_steps([*steps, ("./with-broker sh -c 'exit 7' || echo status $?\n", "status 7")])
        self.assertEqual(list(Path(self.folder).glob("tmp.*")), [])

    def test_the_load_test_prints_its_latency(self):
        output = self.shell(commands_of("guide/sizing.md").replace("localhost:9092", self.dev().bootstrap))
        self.assertRegex(output, r"1000 records sent, .* 99th")

    def test_the_checklist_finds_the_topics_at_risk(self):
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), roles=BOTH))
        broker = cluster.nodes[1].bootstrap
        steps = STEP.findall((GUIDE / "production.md").read_text(encoding="utf-8"))
        set_minimum, check = (f"{command.strip()} --profile cluster" for command, _ in steps)
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=self.folder))
        self.shell(f"highwater profile create cluster -b {broker}")
        cluster.create_topic("plain", [[1, 2, 3]])
        cluster.create_topic("single", [[1]])
        self.shell(f"kafka-topics --bootstrap-server {broker} --create --topic lax --replica-assignment 1:2:3 --config min.insync.replicas=1")

        def reports(*at_risk):
            output = self.shell(f"set +e\n{check}\ntrue")
            advice = " ".join(line for line in output.splitlines() if line.startswith("advice"))
            named = tuple(sorted(re.findall(r"\b(?:lax|plain|single)\b", advice)))
            return "Topics: 3." in output and "Survives the loss of a node: no" in output and named == at_risk

        until(PATIENCE, "all topics at risk", lambda: reports("lax", "plain", "single"))
        self.shell(set_minimum)
        until(PATIENCE, "the new minimum", lambda: reports("lax", "single"))

    def test_no_other_page_has_commands(self):
        pages = {page.name: page.read_text(encoding="utf-8") for page in GUIDE.glob("*.md")}
        tested = {"lab.md", "applications.md", "sizing.md", "production.md"}
        tested |= {"troubleshooting.md", "tour.md", "operations.md", "secure-cluster.md", "maintenance.md", "takeover.md",
                   "shared-installation.md", "live-views.md"}  # by other tests
        self.assertEqual({name for name, text in pages.items() if "```" in text}, tested)


if __name__ == "__main__":
    unittest.main()
