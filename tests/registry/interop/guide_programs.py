"""The programs of docs/guide/applications.md run as printed, except for the ports. run.sh puts their libraries on PATH and CLASSPATH."""

import json
import re
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from tests.harness.cases.page_runner import PageTest
from tests.harness.paths import DOCS
from tests.harness.servers import Process
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

SECTION = (DOCS / "guide/applications.md").read_text(encoding="utf-8").split("\n## A program with schemas\n")[1].split("\n## ")[0]
BLOCKS = dict(re.findall(r"(?ms)^```(\w+)\n(.*?)^```$", SECTION))
FILES = {"python": "orders.py", "go": "main.go", "java": "Orders.java"}
COMMANDS = {"python": ["python3", "orders.py"], "go": ["./orders"], "java": ["java", "Orders.java"]}
GROUPS = {"python": "billing", "go": "shipping", "java": "reports"}
NOTE = {"name": "note", "type": "string", "default": ""}


class GuidePrograms(PageTest):
    def start(self, language):
        log = Path(self.folder, f"{language}.log")
        log.unlink(missing_ok=True)
        program = Process(["env", "--default-signal=INT", "-C", self.folder, *COMMANDS[language], f"{language}-1"], log)
        self.addCleanup(program.kill)
        return program

    def orders_of(self, program, count):
        def orders():
            self.assertIsNone(program.process.poll(), program.output)
            found = re.findall(r"(?m)^\d \w+$", program.output)
            return len(found) >= count and sorted(found)

        return until(PATIENCE, f"{count} orders", orders)

    def test_each_program_reads_all_versions_and_registers_none(self):
        self.run_with_services(BLOCKS["sh"])
        broker, registry = f"localhost:{self.node.port}", self.urls[8081]
        for language, name in FILES.items():
            Path(self.folder, name).write_text(BLOCKS[language].replace("localhost:9092", broker).replace("http://localhost:8081", registry))
        shutil.copytree(Path(__file__).parent / "guide_go", self.folder, dirs_exist_ok=True)
        subprocess.run(["go", "build", "-mod=readonly", "-o", "orders", "."], cwd=self.folder, check=True)

        schema_file = Path(self.folder, "order.avsc")
        schema = json.loads(schema_file.read_text())
        Path(self.folder, "next.avsc").write_text(json.dumps(schema | {"fields": [NOTE, *schema["fields"]]}))
        self.shell(f"""export HIGHWATER_REGISTRY_URL={registry}
            highwater schema register orders-value next.avsc
            echo '{{"note": "fine", "item": "flour", "quantity": 4}}' | highwater produce orders --schema -b {broker}""")

        programs = {language: self.start(language) for language in COMMANDS}
        for language, program in programs.items():
            self.assertEqual(self.orders_of(program, 4), ["1 tea", "2 rice", "3 salt", "4 flour"], language)
            describe = f"kafka-consumer-groups --bootstrap-server {broker} --describe --group {GROUPS[language]}"
            self.assertRegex(self.shell(describe), rf"(?m) {language}-1 *$")
            self.assertEqual(program.stop(signal.SIGINT), 130 if language == "java" else 0, program.output)
            offsets = self.shell(describe)
            self.assertIn("has no active members", offsets)
            self.assertEqual(sum(map(int, re.findall(r" orders +\d +(\d+) ", offsets))), 4, offsets)

        records = map(json.loads, self.shell(f"highwater consume orders --end --json -b {broker} 2> /dev/null").splitlines())
        partitions = [record["partition"] for record in records if record["key"] == "ada"]
        self.assertEqual(partitions, partitions[:1] * 3)

        schema_file.write_text(json.dumps(schema | {"fields": [*schema["fields"], NOTE]}))
        for language in COMMANDS:
            program = self.start(language)
            self.assertEqual(program.wait(), 1)
            self.assertRegex(program.output, "40403|(?i:schema not found)")
        self.assertEqual(Http(registry).get("/subjects/orders-value/versions").json(), [1, 2])


if __name__ == "__main__":
    unittest.main()
