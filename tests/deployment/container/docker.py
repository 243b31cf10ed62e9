"""Containers and Compose projects on the engine that engine.sh has started."""

import json
import os
import subprocess
import tempfile
import unittest
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from tests.harness.waiting import PATIENCE, until

IMAGE = "highwater"


def attempt(*words: str | Path, text: str = "", folder: Path | None = None) -> subprocess.CompletedProcess[str]:
    """Runs `docker WORDS`. Both of its outputs are in `stdout`."""
    assert os.environ.get("HIGHWATER_OWN_ENGINE"), "run this with tests/deployment/container/engine.sh, since it removes all containers"
    return subprocess.run(["docker", *words], input=text, cwd=folder, env=os.environ | {"PWD": str(folder or Path.cwd())},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", timeout=3 * PATIENCE)


def docker(*words: str | Path, text: str = "", folder: Path | None = None) -> str:
    done = attempt(*words, text=text, folder=folder)
    assert done.returncode == 0, f"docker {' '.join(map(str, words))} ended with {done.returncode}:\n{done.stdout[-2000:]}"
    return done.stdout


def remove_everything() -> None:
    """All containers, volumes and networks. The images stay."""
    if containers := docker("ps", "--all", "--quiet").split():
        attempt("rm", "--force", *containers)  # fails for one that is removing itself
        until(PATIENCE, "the removal of all containers", lambda: not docker("ps", "--all", "--quiet"))
    if volumes := docker("volume", "ls", "--quiet").split():
        docker("volume", "rm", *volumes)
    docker("network", "prune", "--force")


class Container:
    def __init__(self, name: str) -> None:
        self.name = name

    def inspect(self) -> dict[str, Any]:
        return json.loads(docker("container", "inspect", self.name))[0]

    @property
    def state(self) -> dict[str, Any]:
        return self.inspect()["State"]

    @property
    def output(self) -> str:
        return docker("logs", self.name)

    def run(self, *command: str, text: str = "") -> subprocess.CompletedProcess[str]:
        return attempt("exec", "--interactive", self.name, *command, text=text)

    def check(self, *command: str, text: str = "") -> str:
        return docker("exec", "--interactive", self.name, *command, text=text)

    def assert_running(self) -> None:
        state = self.state
        assert state["Running"], f"{self.name} ended with {state['ExitCode']}:\n{self.output[-1500:]}"

    def wait_for_line(self, text: str) -> None:
        until(PATIENCE, f"'{text}' from {self.name}", lambda: text in self.output or self.assert_running())

    def wait_healthy(self) -> "Container":
        """Until the engine says so."""
        until(PATIENCE, f"the health of {self.name}", lambda: self.state["Health"]["Status"] == "healthy" or self.assert_running())
        return self

    def wait(self) -> int:
        return int(docker("wait", self.name))

    def stop(self) -> int:
        """The exit status, which is 137 if Docker had to kill it."""
        docker("stop", self.name)
        return self.wait()

    def remove(self) -> None:
        """With its anonymous volumes."""
        docker("rm", "--force", "--volumes", self.name)


class Project:
    def __init__(self, folder: Path, *options: str) -> None:
        """`options` are those of `docker compose` itself."""
        self.folder, self.options = folder, options

    def compose(self, *words: str, text: str = "") -> str:
        return docker("compose", *self.options, *words, text=text, folder=self.folder)

    def up(self, *services: str) -> None:
        done = attempt("compose", *self.options, "up", "--wait", "--wait-timeout", str(2 * PATIENCE), "--pull=never", *services, folder=self.folder)
        assert done.returncode == 0, f"{done.stdout[-1000:]}\n{self.compose('logs', '--tail=8')}"

    def containers(self) -> dict[str, Container]:
        """By service, also those that have ended."""
        lines = self.compose("ps", "--all", "--format", "container {{.Service}} {{.Name}}").splitlines()
        return {words[1]: Container(words[2]) for words in map(str.split, lines) if words[:1] == ["container"]}

    def stop(self) -> dict[str, int]:
        """The exit status of each service."""
        self.compose("stop")
        return {service: container.state["ExitCode"] for service, container in self.containers().items()}


class EngineTest(unittest.TestCase):
    """Each test has a folder that containers may read, and leaves the engine empty."""

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="project-")), "example")
        self.folder.mkdir(0o755)
        docker("network", "create", "test")
        self.addCleanup(remove_everything)

    def start(self, name: str, variables: Mapping[str, str] | None = None, *options: str, command: Sequence[str] = ()) -> Container:
        """`docker run OPTIONS highwater COMMAND`, in place of any container of that name. Containers reach each other by name."""
        attempt("rm", "--force", "--volumes", name)
        docker("run", "--detach", "--pull=never", "--network=test", f"--name={name}", f"--hostname={name}",
               *(f"--env={key}={value}" for key, value in (variables or {}).items()), *options, IMAGE, *command)
        return Container(name)

    def project(self, text: str) -> Project:
        (self.folder / "compose.yml").write_text(text)
        return Project(self.folder)
