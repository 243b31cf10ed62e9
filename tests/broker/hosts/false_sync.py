"""Shows, without Highwater, whether this kernel lets fdatasync succeed for a lost append.

The data of two files reaches a device without a cache. Then the device fails, and with it the commit of both sizes. The first file's sync
reports that. For the second, ext4 finds its transaction finished and may not notice that it was aborted."""

import ctypes
import errno
import os
import tempfile
import unittest
from collections.abc import Callable

from tests.broker.hosts.host import Host

WRITE_AND_WAIT = 7  # sync_file_range(2)


def outcome(call: Callable[..., object], *arguments: object) -> str:
    try:
        call(*arguments)
    except OSError as problem:
        return errno.errorcode[problem.errno]
    return "success"


def observe(host: Host) -> str:
    with tempfile.TemporaryDirectory() as folder, host.disk(f"{folder}/disk", has_cache=False) as disk:
        with open(f"{disk.path}/first", "wb", buffering=0) as first, open(f"{disk.path}/second", "wb", buffering=0) as second:
            os.fsync(second)
            for file in (first, second):
                file.write(bytes(8192))
                assert ctypes.CDLL(None).sync_file_range(file.fileno(), ctypes.c_int64(0), ctypes.c_int64(0), WRITE_AND_WAIT) == 0
            disk.cut()
            syncs = " and ".join(outcome(os.fdatasync, file) for file in (first, second))
            # It joins a transaction, and changes nothing. A sound file system answers ENODATA.
            probe = outcome(os.removexattr, second.fileno(), "user.absent")
        disk.restore()
        return f"the syncs return {syncs}, fremovexattr {probe}; the second file keeps {os.path.getsize(second.name)} of 8192 bytes"


if __name__ == "__main__":
    for file_system in ("ext4", "xfs"):
        try:
            print(f"Linux {os.uname().release}, {file_system}: {observe(Host(file_system, has_io_uring=False))}")
        except unittest.SkipTest as reason:
            print(f"NOT RUN: {reason}")
