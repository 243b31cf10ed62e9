"""user_mode_linux.py COMMAND...: runs it as root on the kernel of Debian's user-mode-linux, which is 6.1 in Debian 12, and ends with its
status. The guest sees this machine's files read-only. It has one processor, loopback, FUSE, loop devices, and a TMPDIR in memory."""

import ctypes
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.paths import ROOT

SECONDS_MAX = 3600
POWER_OFF = 0x4321FEDC  # reboot(2)


def run_as_init(folder: str, command: list[str]) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    for path in ("/dev/shm", "/dev/results"):
        os.mkdir(path)
    for kind, path, options in (("proc", "/proc", "rw"), ("sysfs", "/sys", "rw"), ("tmpfs", "/dev/shm", "size=75%"), ("hostfs", "/dev/results", folder)):
        subprocess.run(["mount", "-n", "-t", kind, "-o", options, "none", path], check=True)
    for module in ("drivers/block/loop.ko", "fs/fuse/fuse.ko"):
        code = Path("/usr/lib/uml/modules", os.uname().release, "kernel", module).read_bytes()
        if libc.init_module(code, ctypes.c_ulong(len(code)), b"") != 0:
            raise OSError(ctypes.get_errno(), f"cannot load {module}")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    Path("/dev/results/status").write_text(str(subprocess.run(command).returncode))
    os.sync()
    libc.reboot(POWER_OFF)


def run_in_guest(command: list[str]) -> int:
    if shutil.which("linux.uml") is None:
        print("NOT RUN: user-mode-linux is not installed")
        return 0
    with tempfile.TemporaryDirectory(prefix="uml-") as folder:
        init, status = Path(folder, "init"), Path(folder, "status")
        variables = [f"{name}={value}" for name, value in os.environ.items() if name == "PATH" or name.startswith("HIGHWATER")]
        start = f"from {__spec__.name} import run_as_init; run_as_init({folder!r}, {command!r})"
        init.write_text(f"#!/bin/sh\nexec {shlex.join(['env', '-C', str(ROOT), 'TMPDIR=/dev/shm', *variables, sys.executable, '-Bc', start])}\n")
        init.chmod(0o700)
        kernel = ["linux.uml", "mem=3G", "rootfstype=hostfs", "rootflags=/", "ro", "quiet", "loglevel=1", f"init={init}", f"uml_dir={folder}",
                  "con=null", "con0=null,fd:1"]
        # The kernel signals its whole process group when it ends, and makes its output non-blocking.
        with subprocess.Popen(["setpriv", "--pdeathsig", "TERM", "timeout", "-k", "10", str(SECONDS_MAX), *kernel], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", start_new_session=True) as guest:
            for line in guest.stdout:
                print(line, end="", flush=True)
        return int(status.read_text()) if status.exists() else 1


if __name__ == "__main__":
    sys.exit(run_in_guest(sys.argv[1:]))
