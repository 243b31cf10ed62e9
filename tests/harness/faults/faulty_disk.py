"""Disks that hang, are slow, are full or fail, for the processes that are started with `FaultyDisk.environment`."""

import contextlib
import os
import subprocess

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "faulty_disk.c")


class FaultyDisk:
    """Builds the preload library in `folder`. Each fault covers the paths that begin with `prefix`, in every such process, and
    replaces the earlier fault of its kind."""

    def __init__(self, folder: str) -> None:
        self.folder = os.path.join(os.path.realpath(folder), "faulty-disk")
        os.makedirs(self.folder)
        library = os.path.join(self.folder, "faulty_disk.so")
        subprocess.run(["clang-19", "-shared", "-fPIC", "-Wall", "-Werror", "-o", library, SOURCE], check=True)
        self.environment = {**os.environ, "LD_PRELOAD": library, "FAULTY_DISK": self.folder,
                            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}

    def turn_on(self, fault: str, prefix: str, number: int = 0) -> None:
        draft = os.path.join(self.folder, "draft")
        with open(draft, "w", encoding="utf-8") as file:
            file.write(f"{number} {os.path.realpath(prefix)}\n")
        os.rename(draft, os.path.join(self.folder, fault))

    def hang(self, prefix: str) -> None:
        """Syncs wait until heal()."""
        self.turn_on("hung", prefix)

    def slow(self, prefix: str, milliseconds: int) -> None:
        """Each sync takes this much longer."""
        self.turn_on("slow", prefix, milliseconds)

    def fill(self, prefix: str) -> None:
        """Writes fail with ENOSPC, and statvfs reports no free space."""
        self.turn_on("full", prefix)

    def fail_writes(self, prefix: str) -> None:
        """With EIO."""
        self.turn_on("unwritable", prefix)

    def fail_reads(self, path: str, position: int) -> None:
        """Reads of the 4 KiB block at this position fail with EIO, until another file takes the name."""
        link = os.path.join(self.folder, "unreadable-file")
        with contextlib.suppress(FileNotFoundError):
            os.remove(link)
        os.link(path, link)
        self.turn_on("unreadable", link, position)

    def heal(self) -> None:
        for fault in ("hung", "slow", "full", "unwritable", "unreadable"):
            with contextlib.suppress(FileNotFoundError):
                os.remove(os.path.join(self.folder, fault))
