"""The short form of `make test-hosts`: whole nodes on block devices that fail and hang."""

import unittest

from tests.broker.hosts.device_failures import lost_after_failure
from tests.broker.hosts.disk_case import DiskCase
from tests.broker.hosts.host import Host


class RealDisks(DiskCase):
    def test_a_device_failure_loses_no_acknowledged_record(self):
        for seed in range(4):
            with self.subTest(seed=seed):
                self.assertEqual(lost_after_failure(seed), {})

    def test_a_hung_disk_affects_only_itself(self):
        self.check_hang(Host("ext4", has_io_uring=False))

    def test_a_failed_disk_affects_only_itself(self):
        self.check_failure(Host("xfs", has_io_uring=False))


if __name__ == "__main__":
    unittest.main(verbosity=2)
