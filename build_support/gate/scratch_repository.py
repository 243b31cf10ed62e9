"""A git repository with a copy of the gate's scripts, for the tests of those scripts."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from build_support.gate.changes import CHART

ROOT = Path(__file__).resolve().parents[2]


class ScratchRepositoryTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.root = self.folder / "tree"
        self.root.mkdir()
        self.git("init", "--initial-branch=main")

    def git(self, *arguments: str) -> None:
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *identity, *arguments], cwd=self.root, check=True, capture_output=True)

    def write(self, name: str, text: str) -> None:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        if text.startswith("#!"):
            path.chmod(0o755)

    def copy(self, *names: str) -> None:
        for name in names:
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, self.root / name)

    def commit(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            self.write(name, text)
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message=change")

    def set_version(self, version: str) -> None:
        self.commit({CHART: f"version: &version {version}\n"})

    def move(self, old: str, new: str) -> None:
        (self.root / new).parent.mkdir(parents=True, exist_ok=True)
        (self.root / old).rename(self.root / new)

    def move_to_clone(self, *options: str) -> None:
        self.git("clone", *options, f"file://{self.root}", str(self.folder / "clone"))
        self.root = self.folder / "clone"

    def environment(self) -> dict[str, str]:
        """The settings of a gate or a make that runs this test do not reach its commands, and neither do the modules of the real tree."""
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("HIGHWATER_", "MAKE", "PYTHONPATH"))}
        return inherited | {"XDG_CACHE_HOME": str(self.folder / "cache"), "PYTHONDONTWRITEBYTECODE": "1"}

    def execute(self, *command: str, **variables: str) -> tuple[int, str]:
        """The exit status and the output."""
        environment = self.environment() | variables
        # In a session of its own. The runner of test-full starts processes in its group from another group. When one of them ends,
        # the kernel sends SIGHUP and SIGCONT to the stopped members of an orphaned group, such as the server of another test.
        done = subprocess.run(command, cwd=self.root, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                              start_new_session=True)
        return done.returncode, done.stdout
