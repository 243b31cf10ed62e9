"""The I/O layer's contract and whole nodes on ext4 and XFS, with and without io_uring."""

import os
import subprocess
import tempfile
import unittest

from tests.broker.hosts.disk_case import DiskCase
from tests.broker.hosts.host import HOSTS, Host
from tests.harness.faults.limited_disk import UNLIMITED
from tests.harness.paths import built_program


class Contract(unittest.TestCase):
    def test_the_contract_holds_on_each_file_system(self):
        for name in ("ext4", "xfs"):
            with self.subTest(name), tempfile.TemporaryDirectory() as folder, Host(name, False).disk(f"{folder}/disk", limits=UNLIMITED) as disk:
                done = subprocess.run([built_program("common_test"), "--module=common/io/contract", "--subcase-exclude=simulator"],
                                      env=os.environ | {"TMPDIR": disk.path}, capture_output=True, text=True)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Disks(DiskCase):
    def on_each_host(self, check):
        for host in HOSTS:
            with self.subTest(str(host)):
                check(host)

    def test_a_hung_disk_affects_only_itself(self):
        self.on_each_host(self.check_hang)

    def test_a_frozen_disk_affects_only_itself(self):
        self.on_each_host(self.check_freeze)

    def test_a_failed_disk_affects_only_itself(self):
        self.on_each_host(self.check_failure)

    def test_a_disk_that_another_program_fills_affects_only_itself(self):
        self.on_each_host(self.check_filled_by_another_program)

    def test_a_node_continues_after_a_pause_of_its_only_disk(self):
        self.on_each_host(self.check_pause_of_only_disk)

    def test_records_can_use_most_of_a_disk_and_their_deletion_frees_it(self):
        self.on_each_host(self.check_filled_by_records)


if __name__ == "__main__":
    unittest.main(verbosity=2)
