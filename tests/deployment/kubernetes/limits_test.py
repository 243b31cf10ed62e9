"""A node and the services under cgroup limits. In a mount namespace, plain files hide the machine's cgroups. Start it with run.sh."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.harness.cpu_time import thread_names
from tests.harness.monitoring import Scrape, get
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until

CGROUPS = Path("/sys/fs/cgroup")
LIMIT = 512 << 20
FILES = {"cgroup": {"memory.limit_in_bytes": LIMIT, "cpu.cfs_quota_us": 50000, "cpu.cfs_period_us": 100000},
         "cgroup2": {"memory.max": LIMIT, "cpu.max": "50000 100000"}}


class LimitsTest(unittest.TestCase):
    def test_budgets_and_threads_follow_the_limits(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for _, point, kind, *_ in map(str.split, Path("/proc/self/mounts").read_text().splitlines()):
            if kind in FILES and Path(point).is_relative_to(CGROUPS):
                group = folder / "cgroups" / Path(point).relative_to(CGROUPS)
                group.mkdir(parents=True, exist_ok=True)
                for name, value in FILES[kind].items():
                    (group / name).write_text(f"{value}\n")
        log = folder / "log"
        script = f"ip link set lo up; mount --bind cgroups {CGROUPS}; exec {BINARY} dev &> log"
        node = self.enterContext(subprocess.Popen(["unshare", "--mount", "bash", "-ec", script], cwd=folder))
        self.addCleanup(node.terminate)
        for port in (8081, 8082, 8083, 8088, 9021):
            until(PATIENCE, "a ready service", lambda: get(port, "/readyz")[0] == 200)

        self.assertRegex(log.read_text(), r"(?s)1 core\(s\).*limit of 512 MiB")
        described = subprocess.check_output([BINARY, "configs", "--bootstrap-server", "localhost:9092", "--describe", "--all", "--broker", "1"], text=True)
        self.assertEqual(re.findall(r"^ +log.cleaner.dedupe.buffer.size=(\d+)", described, re.M), [str(LIMIT // 8)])
        self.assertEqual(Scrape(8081).sum("highwater_registry_state_limit_bytes"), LIMIT // 2)
        (services,) = Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text().split()
        self.assertEqual(list(thread_names(int(services)).values()).count("hw-client"), 1)


if __name__ == "__main__":
    unittest.main()
