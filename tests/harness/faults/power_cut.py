"""A disk that can lose its power. It needs root and two loop devices.

The data lies on ext4 in an image, which lies on a second ext4. A cut shuts the outer one down without flushing it, so every write that no
sync followed is lost, also a direct one, as in the cache of a disk."""

import fcntl
import os
import struct
import subprocess

from tests.harness.waiting import PATIENCE, until

EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2


def is_available() -> bool:
    return os.geteuid() == 0 and os.path.exists("/dev/loop-control")


def make_image(path: str, size: int) -> None:
    with open(path, "wb") as image:
        image.truncate(size)
        subprocess.run(["mkfs.ext4", "-q", "-m", "0", "-E", "nodiscard", path], check=True, capture_output=True)
        os.fsync(image.fileno())


def unmount(path: str) -> None:
    """Waits while it is busy: the mapped segments of an ended node stay open as long as another program reads its entry in /proc."""
    def attempt() -> bool:
        result = subprocess.run(["umount", path], capture_output=True, text=True, env=os.environ | {"LC_ALL": "C"})
        if result.returncode != 0 and "busy" not in result.stderr:
            raise OSError(result.stderr)
        return result.returncode == 0

    until(PATIENCE, f"the release of {path}", attempt)


class Disk:
    """Mounted at `path` until it is closed. The images are sparse files beside it."""

    def __init__(self, path: str, size: int = 1 << 30) -> None:
        self.path, self.outer, self.outer_image = path, f"{path}.outer", f"{path}.img"
        self.image = os.path.join(self.outer, "disk.img")
        self.mounted: list[str] = []
        os.makedirs(self.path)
        os.makedirs(self.outer)
        try:
            make_image(self.outer_image, size + size // 4)
            self.mount(self.outer_image, self.outer)
            make_image(self.image, size)
            self.mount(self.image, self.path)
            os.rmdir(os.path.join(self.path, "lost+found"))  # Kafka refuses it in a log directory
            for each in (self.path, self.outer):
                subprocess.run(["sync", "--file-system", each], check=True)
        except BaseException:
            self.close()
            raise

    def mount(self, image: str, path: str) -> None:
        subprocess.run(["mount", "-t", "ext4", "-o", "loop", image, path], check=True, capture_output=True)
        self.mounted.append(path)

    def cut(self) -> None:
        descriptor = os.open(self.outer, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)

    def restore(self) -> None:
        """After a cut, once no process uses the disk."""
        self.close()
        self.mount(self.outer_image, self.outer)
        self.mount(self.image, self.path)

    def close(self) -> None:
        while self.mounted:
            unmount(self.mounted.pop())
