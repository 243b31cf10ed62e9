"""docs/services/rest.md runs as written, and `highwater produce` and `consume` use schemas."""

import json
import subprocess
import unittest

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.paths import BINARY
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE


class RestPage(PageTest):
    def tool(self, *words, text=None):
        return subprocess.run([BINARY, *words, "-b", f"localhost:{self.node.port}", "--registry", self.urls[8081]], input=text,
                              capture_output=True, text=True, timeout=PATIENCE)

    def test_the_page_and_the_short_commands_work(self):
        output = self.run_with_services(commands_of("services/rest.md"))
        for expected in ('{"id":9007199254740993,"note":"two apples"}\n', '"total_lag":0', '"topic_name":"audit","partition_id"'):
            self.assertIn(expected, output)

        registry = Http(self.urls[8081])
        registry.post("/subjects/people-key/versions", {"schema": '"long"'})
        proto = 'syntax = "proto3"; message Other {} message Person { string name = 1; int64 born = 2; }'
        registry.post("/subjects/people-value/versions", {"schemaType": "PROTOBUF", "schema": proto})
        lines = '\ufeff1|{"name":"Ann","born":9007199254740993}\r\n\r\n2|null\r\n3|{"age":1}\r\n4|{}\r\n'
        done = self.tool("produce", "people", "--schema", "-k", "|", "--message", "Person", text=lines)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"(?s)2 records written.*Line 4: .*age")
        self.assertEqual(self.tool("consume", "people", "-s", "-e", "-k", "|").stdout, '1|{"name":"Ann","born":9007199254740993}\n2|null\n')
        first = json.loads(self.tool("consume", "people", "-s", "-c", "1", "-o", "json").stdout)
        self.assertEqual((first["key"], first["value"]["born"]), (1, 9007199254740993))

        self.assertIn('{"page":"/home","ms":12}\n', self.tool("consume", "clicks", "-s", "-e").stdout)
        self.refused(self.tool("produce", "clicks", "--schema", text="{}"), 1, "clicks-value", "no schema")
        self.refused(self.tool("produce", "orders", "-s", "--message", "Order", text='{"id":1}'), 1, "needs a Protobuf schema")
        self.assertIn("one whole JSON value", self.tool("produce", "orders", "-s", text='{\n"id":1\n}').stderr)
        server = f"-b localhost:{self.node.port}"
        self.assertIn("--schema prints", self.shell(f"script -qec 'highwater consume orders -c 1 {server}' /dev/null < /dev/null | tr -cd ' -~'"))
        self.refused(self.tool("consume", "clicks"), 1, "--registry needs --schema")
        self.shell(f"printf '\\0\\0\\0\\1\\1x' | highwater produce broken -b localhost:{self.node.port}")
        self.refused(self.tool("consume", "broken", "-s", "-e"), 1, "broken-0 at offset 0", "257")

        self.assertEqual(self.tool("consume", "people", "-s", "-e").stderr, "")  # a tombstone needs no schema
        self.shell(f"printf '{{}}\\n{{broken\\n' | highwater produce people {server}")
        mixed = self.tool("consume", "people", "-s", "-e")
        self.assertEqual((mixed.returncode, mixed.stdout.splitlines()[2:]), (0, ["{}", "{broken"]))
        self.assertRegex(mixed.stderr, r"\AWarning: .*people-0 at offset 2 has no schema.*\n\Z")

    def test_the_main_program_links_no_protobuf(self):
        self.assertNotIn("protobuf", subprocess.check_output(["ldd", BINARY], text=True))


if __name__ == "__main__":
    unittest.main()
