"""A cloud disk: ext4 or XFS on a block device that is limited to 3,000 operations and 125 MB/s, and takes 1 ms for a sync. It needs root, FUSE and
a loop device. As a program, it measures such a disk and fails unless the limits hold and a power cut loses only unsynced writes.

Reads, writes and syncs share the limits and are served in order, whoever issues them. An operation is a sync, or a transfer of at most
256 KiB. An idle device saves up 10 ms of each limit. limited_disk.c is the device.

By default the device has a volatile cache: a write is answered at once, and is durable after the next sync. Without the cache, like most
network disks, it gets no syncs: every request takes 1 ms, requests overlap, and a write is durable when it is answered."""

import argparse
import errno
import functools
import mmap
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import astuple, dataclass
from pathlib import Path
from typing import Self

from tests.harness.faults.power_cut import unmount
from tests.harness.waiting import PATIENCE, until

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "limited_disk.c")
BLOCK_BYTES, OPERATION_BYTES_MAX, MIB = 4096, 256 << 10, 1 << 20
MADV_POPULATE_WRITE = 23
JOURNAL_MAGIC = {"ext4": bytes.fromhex("c03b3998"), "xfs": bytes.fromhex("feedbabe")}


@dataclass(frozen=True)
class Limits:
    """0: no limit."""

    operations_per_second: int = 3000
    bytes_per_second: int = 125_000_000
    sync_ns: int = 1_000_000

    def seconds_for(self, counts: "Counts") -> float:
        """The least time that these requests take."""
        return max(counts.operations / self.operations_per_second, (counts.bytes_read + counts.bytes_written) / self.bytes_per_second)


CLOUD_DISK, UNLIMITED = Limits(), Limits(0, 0, 0)


@dataclass(frozen=True)
class Counts:
    """Of the requests that the device has completed."""

    reads: int
    writes: int
    syncs: int
    bytes_read: int
    bytes_written: int

    def __sub__(self, earlier: "Counts") -> "Counts":
        return Counts(*(now - before for now, before in zip(astuple(self), astuple(earlier), strict=True)))

    @property
    def operations(self) -> int:
        return self.reads + self.writes + self.syncs


def is_available() -> bool:
    return os.geteuid() == 0 and all(map(os.path.exists, ("/dev/fuse", "/dev/loop-control")))


def run(*command: str, descriptors: tuple[int, ...] = ()) -> str:
    ended = subprocess.run(command, capture_output=True, text=True, check=False, pass_fds=descriptors)
    if ended.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: {ended.stderr.strip()}")
    return ended.stdout.strip()


def has_xfs() -> bool:
    if shutil.which("mkfs.xfs") is None:
        return False
    is_module = any(Path("/lib/modules", os.uname().release, "kernel/fs/xfs").glob("xfs.ko*"))
    return is_module or "xfs" in Path("/proc/filesystems").read_text(encoding="ascii").split()


@functools.cache
def device_program() -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        run("clang-19", "-O1", "-Wall", "-Werror", "-o", f"{folder}/program", SOURCE)
        return Path(folder, "program").read_bytes()


class LimitedDisk:
    """A context manager that mounts an empty disk at `path`. Its content is in a sparse, unnamed file beside it. If this process is
    killed, the device removes itself.

    With `is_in_memory`, the content takes `size` bytes of memory instead, and there is no `cut`. That is for several disks at their
    limits, which the machine's own disk may not carry."""

    def __init__(self, path: str, size: int = 8 << 30, limits: Limits = CLOUD_DISK, has_cache: bool = True, is_in_memory: bool = False,
                 file_system: str = "ext4") -> None:
        self.path, self.size, self.limits, self.has_cache = os.path.abspath(path), size, limits, has_cache
        self.is_in_memory, self.file_system = is_in_memory, file_system
        self.freezer: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        os.makedirs(self.path, exist_ok=True)
        with ExitStack() as stack, tempfile.TemporaryDirectory(prefix="limited-disk-", dir=os.path.dirname(self.path)) as folder:
            self.attach(stack, folder)
            if not self.has_cache:
                stack.enter_context(self.writing_through())
            self.mount()
            stack.callback(self.unmount)
            if self.file_system == "ext4":
                os.rmdir(os.path.join(self.path, "lost+found"))  # Kafka refuses it in a log directory
            run("sync", "--file-system", self.path)
            self.command("limit", *astuple(self.limits))
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *problem: object) -> None:
        self.stack.close()

    def attach(self, stack: ExitStack, folder: str) -> None:
        program, image, served = (os.path.join(folder, name) for name in ("limited_disk", "image", "served"))
        Path(program).write_bytes(device_program())
        os.chmod(program, 0o700)
        if self.is_in_memory:
            self.memory = os.memfd_create("limited-disk")
            stack.callback(os.close, self.memory)
            image = f"/proc/{os.getpid()}/fd/{self.memory}"
        with open(image, "wb") as file, open(served, "wb"):
            file.truncate(self.size if self.is_in_memory else 2 * self.size)
        if self.file_system == "xfs":
            run("mkfs.xfs", "-q", "-K", "-s", f"size={BLOCK_BYTES}", "-d", f"size={self.size}", image)
        else:
            run("mkfs.ext4", "-q", "-m", "0", "-b", str(BLOCK_BYTES), "-E", "nodiscard,lazy_journal_init=1", image, str(self.size // BLOCK_BYTES))
        with ExitStack() as setup:
            fuse = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
            setup.callback(os.close, fuse)
            content = os.dup(self.memory) if self.is_in_memory else open_direct(image)
            setup.callback(os.close, content)
            options = f"fd={fuse},rootmode=100600,user_id=0,group_id=0,max_read={OPERATION_BYTES_MAX}"
            run("mount", "-i", "-c", "-t", "fuse", "-o", options, "limited-disk", served, descriptors=(fuse,))
            setup.callback(run, "umount", "-i", "-c", "--lazy", served)
            # In a session of its own, so that it outlives a signal to our process group until the disk is unmounted.
            self.server = stack.enter_context(subprocess.Popen([program, str(fuse), str(content), str(self.size), self.path], text=True,
                                                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, pass_fds=(fuse, content),
                                                               start_new_session=True))
            self.device = run("losetup", "--find", "--show", "--direct-io=on", f"--sector-size={BLOCK_BYTES}", served)
            # An open loop device is detached when it is closed.
            setup.callback(run, "losetup", "--detach", self.device)
            stack.callback(os.close, os.open(self.device, os.O_RDONLY))

    @contextmanager
    def writing_through(self) -> Iterator[None]:
        setting = Path("/sys/block", os.path.basename(self.device), "queue/write_cache")
        self.command("uncached", setting)
        setting.write_text("write through", encoding="ascii")
        try:
            yield
        finally:
            setting.write_text("write back", encoding="ascii")
            self.command("cached")

    def mount(self) -> None:
        run("mount", "-t", self.file_system, "-o", "noinit_itable" if self.file_system == "ext4" else "defaults", self.device, self.path)
        self.is_mounted = True

    def unmount(self) -> None:
        if self.is_mounted:
            self.command("limit", *astuple(UNLIMITED))
            self.resume()
            self.thaw()
            unmount(self.path)
            self.is_mounted = False

    def is_released(self) -> bool:
        """A mount namespace that was created meanwhile has a copy of the mount. Until it ends, a new mount gets the old file system."""
        try:
            os.close(os.open(self.device, os.O_RDONLY | os.O_EXCL))
        except OSError as problem:
            if problem.errno != errno.EBUSY:
                raise
            return False
        return True

    def command(self, *words: object) -> Counts:
        assert self.server.stdin is not None and self.server.stdout is not None
        self.server.stdin.write(" ".join(map(str, words)) + "\n")
        self.server.stdin.flush()
        return Counts(*map(int, self.server.stdout.readline().split()))

    def populate(self) -> None:
        """Takes the memory now. On a virtual machine, the first use of a page can cost ten times as much as a write to it."""
        for offset in range(0, self.size if self.is_in_memory else 0, 64 * MIB):
            with mmap.mmap(self.memory, min(64 * MIB, self.size - offset), offset=offset) as part:
                part.madvise(MADV_POPULATE_WRITE)

    def counts(self) -> Counts:
        return self.command("count")

    def cpu_seconds(self) -> float:
        """Of the device's process, without the kernel's loop driver."""
        return time.clock_gettime(~self.server.pid << 3 | 2)

    @contextmanager
    def unlimited(self) -> Iterator[None]:
        """To prepare a measurement. What was written meanwhile is synced before the limits apply again."""
        with unlimited([self]):
            yield

    def cut(self, seed: int = 0) -> None:
        """Loses every write that is not durable, or with a seed a random half of those blocks. All I/O fails from now on."""
        assert not self.is_in_memory, "a disk in memory keeps no earlier content"
        self.command("cut", seed)

    def cut_at(self, request: int, seed: int = 0, in_commit: bool = False) -> None:
        """Like `cut`, when this request arrives. The next one is 1. With `in_commit`, only writes to the file system's journal count."""
        assert request > 0 and not self.is_in_memory
        self.command("cut", seed, request, int.from_bytes(JOURNAL_MAGIC[self.file_system], sys.byteorder) if in_commit else 0)

    def hang(self) -> None:
        """The device stops answering. A process that waits for it cannot be killed before `resume`."""
        self.command("hang")

    def resume(self) -> None:
        self.command("resume")

    def freeze(self) -> None:
        """As for a snapshot: even writes to the page cache block until `thaw`, or until this process is killed."""
        assert self.freezer is None and os.stat(self.path).st_dev == os.stat(self.device).st_rdev
        script = "trap '' INT TERM PIPE; fsfreeze --freeze . || exit; echo; read -r _; fsfreeze --unfreeze ."
        self.freezer = subprocess.Popen(["sh", "-c", script], cwd=self.path, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        if self.freezer.stdout is None or not self.freezer.stdout.readline():
            raise RuntimeError(f"cannot freeze {self.path}")

    def thaw(self) -> None:
        if self.freezer is not None:
            self.freezer.communicate()
            self.freezer = None

    def restore(self) -> None:
        """After a cut, once no process uses the disk."""
        self.unmount()
        until(PATIENCE, f"the release of {self.device} by other mount namespaces", self.is_released)
        run("blockdev", "--flushbufs", self.device)
        self.command("restore")
        self.mount()
        self.command("limit", *astuple(self.limits))


@contextmanager
def unlimited(disks: Sequence[LimitedDisk]) -> Iterator[None]:
    for disk in disks:
        disk.command("limit", *astuple(UNLIMITED))
    yield
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda disk: run("sync", "--file-system", disk.path), disks))
    for disk in disks:
        disk.command("limit", *astuple(disk.limits))


def write_back(disks: Sequence[LimitedDisk]) -> None:
    """Writes what the page cache still holds, without the limits."""
    with unlimited(disks):
        pass


def open_direct(path: str) -> int:
    """Past the page cache, where the file system allows it."""
    try:
        return os.open(path, os.O_RDWR | os.O_CREAT | os.O_DIRECT)
    except OSError as problem:
        if problem.errno != errno.EINVAL:
            raise
        return os.open(path, os.O_RDWR | os.O_CREAT)


def per_second(call: Callable[[int, list[mmap.mmap], int], int], file: int, size: int, seconds: float) -> float:
    """The calls that eight threads complete, each in its own part of the file."""
    threads, began = 8, time.monotonic()
    part = os.fstat(file).st_size // threads

    def repeat(thread: int) -> int:
        count = 0
        with mmap.mmap(-1, size) as memory:
            while time.monotonic() < began + seconds:
                call(file, [memory], thread * part + count * size % part)
                count += 1
        return count

    with ThreadPoolExecutor(threads) as pool:
        return sum(pool.map(repeat, range(threads))) / (time.monotonic() - began)


def measure(disk: LimitedDisk, seconds: float) -> Iterator[tuple[str, float, float]]:
    """The name, the measured value and the limit of each figure."""
    limits, path = disk.limits, os.path.join(disk.path, "measured")
    size = int(limits.bytes_per_second * seconds) // (8 * MIB) * 8 * MIB
    with open(path, "wb") as cached:
        for _ in range(size // MIB):
            cached.write(bytes(MIB))
        began = time.monotonic()
        os.fsync(cached.fileno())
        yield "write-back, MB/s", size / (time.monotonic() - began) / 1e6, limits.bytes_per_second / 1e6
    with ExitStack() as stack:
        file = open_direct(path)
        stack.callback(os.close, file)
        for name, call in (("writes", os.pwritev), ("reads", os.preadv)):
            yield f"{name} of 4 KiB per second", per_second(call, file, BLOCK_BYTES, seconds), limits.operations_per_second
            yield f"{name} of 1 MiB, MB/s", per_second(call, file, MIB, seconds) * MIB / 1e6, limits.bytes_per_second / 1e6
        os.fsync(file)
        took = []
        memory = stack.enter_context(mmap.mmap(-1, BLOCK_BYTES))
        for _ in range(100):
            began = time.monotonic()
            if not disk.has_cache:
                os.pwritev(file, [memory], 0)
            os.fdatasync(file)
            took.append(time.monotonic() - began)
        yield f"{'syncs' if disk.has_cache else 'writes'} per second, one at a time", 1 / statistics.median(took), 1e9 / limits.sync_ns


def loses_only_unsynced_writes(disk: LimitedDisk) -> bool:
    path = os.path.join(disk.path, "cut")
    with ExitStack() as stack, mmap.mmap(-1, BLOCK_BYTES) as memory:
        file = open_direct(path)
        stack.callback(os.close, file)
        for content, is_synced in ((b"1", True), (b"2", True), (b"3", False)):
            memory[:1] = content
            os.pwritev(file, [memory], 0)
            if is_synced:
                os.fsync(file)
        disk.cut()
    disk.restore()
    with suppress(FileNotFoundError), open(path, "rb") as restored:
        return restored.read(1) == (b"2" if disk.has_cache else b"3")
    return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--folder", help="where the disk's content lies; the system's folder for temporary files without it")
    parser.add_argument("--seconds", type=float, default=1, help="of each measurement")
    parser.add_argument("--uncached", action="store_true", help="a device without a volatile cache")
    arguments = parser.parse_args()
    if not is_available():
        print("NOT RUN: the limited disk needs root, FUSE and loop devices")
        return 1
    is_right = True
    with tempfile.TemporaryDirectory(dir=arguments.folder) as folder, LimitedDisk(os.path.join(folder, "disk"), has_cache=not arguments.uncached) as disk:
        print(f"{'':34}{'measured':>9}{'limit':>9}{'CPU':>6}")
        began, cpu = time.monotonic(), disk.cpu_seconds()
        for name, value, limit in measure(disk, arguments.seconds):
            is_near = 0.8 * limit <= value <= 1.05 * limit
            share = (disk.cpu_seconds() - cpu) / (time.monotonic() - began)
            print(f"{name:34}{value:9,.0f}{limit:9,.0f}{share:6.0%}{'' if is_near else '  WRONG'}", flush=True)
            is_right &= is_near
            began, cpu = time.monotonic(), disk.cpu_seconds()
        is_cut_right = loses_only_unsynced_writes(disk)
        print(f"a power cut loses exactly the unsynced writes: {'yes' if is_cut_right else 'NO'}")
    return 0 if is_right and is_cut_right else 1


if __name__ == "__main__":
    sys.exit(main())
