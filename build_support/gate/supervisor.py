"""Runs a command so that none of its processes outlives it or the runner."""

import ctypes
import os
import signal
import time
import traceback
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NoReturn

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
GRACE_SECONDS = 10  # before the next stronger signal
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36  # linux/prctl.h
CLONE_NEWNS, MS_REC, MS_SLAVE = 0x20000, 0x4000, 0x80000  # linux/sched.h, linux/mount.h


def prctl(option: int, value: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, *map(ctypes.c_ulong, (value, 0, 0, 0))) != 0:
        raise OSError(ctypes.get_errno(), "prctl")


def isolate_mounts() -> None:
    """Otherwise a mount namespace that another test creates would copy this one's mounts, and keep their devices busy.

    A process without the right to do this cannot mount devices either.
    """
    libc = ctypes.CDLL(None)
    if libc.unshare(CLONE_NEWNS) == 0:
        libc.mount(None, b"/", None, ctypes.c_ulong(MS_REC | MS_SLAVE), None)


def descendants() -> list[int]:
    children = defaultdict(list)
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError, IndexError):  # the process has ended
            children[int((process / "stat").read_bytes().rpartition(b")")[2].split()[1])].append(int(process.name))
    found = children.pop(os.getpid(), [])
    for pid in found:
        found += children.pop(pid, [])
    return found


def reap() -> dict[int, int]:
    """The exit status of each child that has ended."""
    ended = {}
    with suppress(ChildProcessError):
        while (child := os.waitpid(-1, os.WNOHANG))[0]:
            ended[child[0]] = os.waitstatus_to_exitcode(child[1])
    return ended


def end_descendants() -> None:
    deadline, asked = time.monotonic() + GRACE_SECONDS, set[int]()
    while remaining := descendants():
        is_late = time.monotonic() > deadline
        for pid in remaining if is_late else set(remaining) - asked:
            with suppress(ProcessLookupError, PermissionError):
                os.kill(pid, signal.SIGKILL if is_late else signal.SIGTERM)
        asked.update(remaining)
        signal.sigtimedwait([signal.SIGCHLD], 0.1)
        reap()


def interrupt(leader: int) -> None:
    """Acts like Ctrl-C on a process group, so that a Python test removes its files and prints where it was."""
    os.killpg(leader, signal.SIGINT)
    os.killpg(leader, signal.SIGCONT)
    deadline = time.monotonic() + GRACE_SECONDS
    while leader not in reap() and time.monotonic() < deadline:
        signal.sigtimedwait([signal.SIGCHLD], 0.1)


def supervise(command: Sequence[str], output: int, runner: int, *, folder: str = ".", background: bool = False) -> NoReturn:
    """Runs the command in a forked process, until it ends, SIGTERM arrives or the runner dies. Then it ends all that is left.

    It adopts orphans, because servers under test leave their process group. It has a group of its own, so it outlives a SIGKILL to
    the runner's. The command stays in the runner's group, where sudo can ask for a password. A `background` command gets its own
    group and mount namespace, no input and the default action for every signal.
    """
    status = 1
    try:
        group, events = os.getpgrp(), (signal.SIGTERM, signal.SIGCHLD)
        defaults = {signal.SIGPIPE, signal.SIGXFSZ}
        signal.pthread_sigmask(signal.SIG_BLOCK, events)
        os.setpgid(0, 0)
        os.chdir(folder)
        if background:
            group, defaults = 0, set(signal.Signals) - {signal.SIGKILL, signal.SIGSTOP}
            os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
            isolate_mounts()
        prctl(PR_SET_CHILD_SUBREAPER, 1)
        prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
        if os.getppid() == runner:
            child = os.posix_spawnp(command[0], list(command), os.environ, setpgroup=group, setsigmask=(), setsigdef=defaults,
                                    file_actions=[(os.POSIX_SPAWN_DUP2, output, 1), (os.POSIX_SPAWN_DUP2, output, 2)])
            while child not in (ended := reap()) and signal.sigwait(events) == signal.SIGCHLD:
                pass
            if background and child not in ended:
                interrupt(child)
            end_descendants()
            status = ended.get(child, 1)
    except Exception:
        traceback.print_exc()
    finally:
        os._exit(status if status >= 0 else 128 - status)
