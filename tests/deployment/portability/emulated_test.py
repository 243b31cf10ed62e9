"""Other processors, under qemu. HIGHWATER names the x86-64 program; build/arm64 has the other one."""

import signal
import subprocess
import unittest
from pathlib import Path

from demo.demo import package_index
from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY, ROOT
from tests.harness.waiting import PATIENCE

ARM64 = ("qemu-aarch64-static", "-L", str(ROOT / "build/arm64-sysroot"))
ARM64_BINARY = str(ROOT / "build/arm64/bin/highwater")
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


class Emulated(NodeTest):
    def kcat(self, node, *words, data=None):
        return subprocess.run(["kcat", "-b", node.bootstrap, "-q", *words], input=data, stdout=subprocess.PIPE, check=True,
                              timeout=10 * PATIENCE).stdout

    def write(self, node, records):
        for number, codec in enumerate(CODECS):
            self.kcat(node, "-P", "-t", codec, "-z", codec, "-X", "enable.idempotence=true", "-D", "\x1e",
                      data=b"\x1e".join(records[number::len(CODECS)]))

    def check(self, node, records):
        for number, codec in enumerate(CODECS):
            read = self.kcat(node, "-C", "-t", codec, "-o", "beginning", "-e", "-X", "check.crcs=true", "-D", "\x1e")
            self.assertTrue(read.split(b"\x1e")[:-1] == records[number::len(CODECS)], f"the records of {codec} differ")

    def test_x86_reads_the_package_index_that_arm64_stored(self):
        records = package_index(None)
        arm64 = self.dev(before=ARM64, program=ARM64_BINARY)
        self.write(arm64, records)
        self.check(arm64, records)
        arm64.stop(signal.SIGKILL)  # so that the next start verifies every checksum
        x86 = self.dev()
        self.check(x86, records)
        self.assertNotRegex(x86.output, "ERROR|[cC]orrupt")
        self.assertEqual(x86.stop(), 0)
        self.check(self.dev(before=ARM64, program=ARM64_BINARY), records)
        print(f"{len(records)} packages, {sum(map(len, records))} bytes")

    def test_arm64_uses_its_crc_instructions(self):
        trace = Path(self.folder, "trace")
        tests = [ROOT / "build/arm64/bin/common_test", "--module=common/foundation/crypto", "--minimal"]
        subprocess.run([*ARM64, "-cpu", "cortex-a72", "-d", "in_asm", "-D", trace, *tests], check=True)
        self.assertRegex(trace.read_text(), r"crc32c[bhwx]")

    def test_x86_needs_no_instruction_beyond_the_first_64_bit_processors(self):
        records = package_index(500)
        node = self.dev(before=("qemu-x86_64-static", "-cpu", "qemu64"), program=BINARY)
        self.write(node, records)
        self.check(node, records)


if __name__ == "__main__":
    unittest.main()
