"""The combinations of file system and I/O engine, and what the tests observe of a node."""

import ctypes
import glob
import json
import os
import unittest
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.harness.cases.node_case import run
from tests.harness.faults import limited_disk
from tests.harness.faults.no_io_uring import without_io_uring
from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until

IO_URING_SETUP = 425


def kernel_has_io_uring() -> bool:
    ring = ctypes.CDLL(None).syscall(IO_URING_SETUP, 1, ctypes.create_string_buffer(120))
    if ring >= 0:
        os.close(ring)
    return ring >= 0


@dataclass(frozen=True)
class Host:
    file_system: str
    has_io_uring: bool

    def __str__(self) -> str:
        return f"{self.file_system} {'with' if self.has_io_uring else 'without'} io_uring"

    def require(self) -> None:
        if not limited_disk.is_available():
            raise unittest.SkipTest("needs root, FUSE and loop devices")
        if self.file_system == "xfs" and not limited_disk.has_xfs():
            raise unittest.SkipTest("needs XFS")
        if self.has_io_uring and not kernel_has_io_uring():
            raise unittest.SkipTest("needs io_uring")

    def disk(self, path: str, size: int = 1 << 30, **options) -> limited_disk.LimitedDisk:
        self.require()
        return limited_disk.LimitedDisk(path, size, file_system=self.file_system, **options)

    def adopt(self, node: Node) -> None:
        """The node also ends with a killed test, since its open files would keep the devices attached."""
        node.command = ["setpriv", "--pdeathsig", "KILL", *(node.command if self.has_io_uring else without_io_uring(node.command))]


HOSTS = [Host(file_system, has_io_uring) for file_system in ("ext4", "xfs") for has_io_uring in (True, False)]


def partitions_in(directory: str, topic: str) -> set[int]:
    return {int(path.rpartition("-")[2]) for path in glob.glob(f"{directory}/{topic}-*")}


def problems(bootstrap: str) -> dict[str, list[str]]:
    """The examples that `highwater status` gives for each problem code."""
    done = run("status", "-b", bootstrap, "-o", "json")
    if done.returncode not in (0, 2, 3):
        return {"status failed": [done.stderr]}
    return {problem["code"]: problem["examples"] for problem in json.loads(done.stdout)["problems"]}


def wait_for_status(bootstrap: str, accepts: Callable[[dict[str, list[str]]], object]) -> dict[str, list[str]]:
    seen = []
    try:
        until(PATIENCE, "the expected status", lambda: seen.append(problems(bootstrap)) or accepts(seen[-1]))
    except AssertionError as problem:
        problem.add_note(f"the last one: {seen[-1]}")
        raise
    return seen[-1]


@contextmanager
def logs_on_failure(*nodes: Node) -> Iterator[None]:
    try:
        yield
    except (AssertionError, OSError) as problem:
        for node in nodes:
            if os.path.exists(node.log):
                problem.add_note(f"node {node.number}:\n{Path(node.log).read_text(errors='replace')[-5000:]}")
        raise
