"""HTTP calls as cases: each names its route, and what its response must contain."""

import contextlib
import functools
import itertools
import json
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from bench.services.lab import Lab, expect
from bench.services.table import Case
from tests.harness.services import Service
from tests.harness.waiting import PATIENCE, until


@dataclass(frozen=True)
class Call:
    """In the path and the body, {NAME} is one of the values, and {new} a number that only this call and its steps have."""
    route: str  # "METHOD PATTERN", as the router has it
    text: str = ""  # the response has it `count` times
    count: int = 1
    body: object = None
    query: str = ""
    values: Mapping[str, str] = field(default_factory=dict)
    media_type: str = "application/json"
    before: tuple["Call", ...] = ()  # steps that are not timed
    after: tuple["Call", ...] = ()  # likewise; they check a change whose response is empty, or undo it


FRAME = (Call("GET /healthz", "ok"), Call("GET /readyz"), Call("GET /metrics", "highwater_http_requests_total"))


class Caller:
    """Keeps its connection, as client libraries do."""

    def __init__(self, lab: Lab, service: Service, values: Mapping[str, str]) -> None:
        self.lab, self.values, self.numbers = lab, values, itertools.count(1)
        self.connection = lab.stack.enter_context(contextlib.closing(service.connect()))

    def exchange(self, method: str, path: str, body: bytes | None = None, media_type: str = "application/json") -> bytes:
        self.connection.request(method, path, body, {"Content-Type": media_type} if body else {})
        response = self.connection.getresponse()
        content = response.read()
        assert response.status // 100 == 2, f"{method} {path}: {response.status} {content[:1000]!r}"
        return bytes(content)

    def prepare(self, call: Call, number: int) -> Callable[[], None]:
        values = {**self.values, **call.values, "new": str(number)}

        def filled(text: str) -> str:
            return re.sub(r"\{(\w+)\}", lambda name: filled(values[name[1]]), text)

        method, path = filled(call.route + call.query).split()
        body = None if call.body is None else filled(call.body if isinstance(call.body, str) else json.dumps(call.body)).encode()
        return lambda: expect(self.exchange(method, path, body, call.media_type), filled(call.text), call.count)

    def take_steps(self, steps: tuple[Call, ...], number: int) -> None:
        def succeeds(step: Call) -> bool:
            with contextlib.suppress(AssertionError):
                self.prepare(step, number)()
                return True
            return False

        for step in steps:
            if step.route.startswith("GET "):  # a broker applies a change after it has acknowledged it
                until(PATIENCE, f"'{step.text}' in the response to {step.route}", functools.partial(succeeds, step))
            else:
                self.prepare(step, number)()

    def case(self, call: Call, size: str) -> Case:
        def work() -> float:
            number = next(self.numbers)
            self.take_steps(call.before, number)
            seconds = self.lab.seconds(self.prepare(call, number))
            self.take_steps(call.after, number)
            return seconds

        return Case(f"`{call.route}`", size, work)
