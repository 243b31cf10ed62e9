"""Runs each node in a cgroup of its own, where the kernel kills it at the limit. The cgroup outlasts the node's processes."""

import collections
import contextlib
import re
from pathlib import Path

from tests.harness.faults.memory_limit import EnforcedLimit, can_enforce_limit
from tests.platform.soak.samples import MIB

LIMIT_MIB = 512


class MemoryLimits:
    """Does nothing where no limit can be enforced."""

    def __init__(self, findings):
        self.findings, self.is_enforced = findings, can_enforce_limit()
        self.cgroups, self.peaks_mib, self.checked = {}, collections.Counter(), set()
        self.lines = [] if self.is_enforced else ["NOT RUN: the memory limit, which needs root and the memory controller of cgroups"]

    def around(self, member, command):
        if not self.is_enforced:
            return command
        if member not in self.cgroups:
            self.cgroups[member] = EnforcedLimit(LIMIT_MIB * MIB)
        return self.cgroups[member].around(command)

    def check_detected(self, member):
        """Once for each process, when it is ready."""
        if self.is_enforced and member.process not in self.checked:
            detected = member.metrics()["highwater_memory_limit_bytes"]
            assert detected == LIMIT_MIB * MIB, f"{member.name} has detected a limit of {detected / MIB:.0f} MiB"
            self.checked.add(member.process)

    def sample(self):
        for member in list(self.cgroups):
            if process := member.process:
                with contextlib.suppress(OSError):  # it is ending
                    if found := re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{process.process.pid}/status").read_text()):
                        self.peaks_mib[member] = max(self.peaks_mib[member], int(found[1]) >> 10)

    def close(self):
        """After the nodes have ended."""
        for member, cgroup in self.cgroups.items():
            if kills := cgroup.kills():
                self.findings.fail(f"the kernel has killed {member.name} {kills} times for its memory")
            self.lines.append(f"{member.name}: at most {self.peaks_mib[member]} of {LIMIT_MIB} MiB resident, {kills} kills by the kernel")
            cgroup.close()
        if self.is_enforced:
            self.lines.append(f"{len(self.checked)} processes have detected the limit")
