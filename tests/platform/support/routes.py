"""The HTTP routes of a server, as it logs them with `--log-level debug`."""

import re
from dataclasses import dataclass
from typing import Any

from tests.harness.servers import Process
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

Members = dict[str, Any]  # by name: the members of that object, or None if its content is not declared


@dataclass(frozen=True)
class Route:
    server: str
    method: str
    pattern: str
    parameters: str
    members: str

    def __str__(self) -> str:
        return f"{self.server} {self.method} {self.pattern}"

    def member_tree(self) -> Members:
        levels: list[Members] = [{}]
        name = ""
        for token in re.findall(r"[{}]|[^{} ]+", self.members):
            if token == "{":
                levels[-1][name] = {}
                levels.append(levels[-1][name])
            elif token == "}":
                levels.pop()
            else:
                levels[-1][name := token] = None
        return levels[0]


def routes_of(name: str, server: Http, process: Process) -> list[Route]:
    # A server logs its routes before it answers a request.
    server.get("/healthz")
    until(PATIENCE, f"the log of {name}", lambda: "GET /healthz 200" in process.output)
    found = re.findall(r"Route (\S+) (\S+) parameters=\((.*?)\) members=\((.*?)\)", process.output)
    assert found, name
    return [Route(name, *fields) for fields in found]
