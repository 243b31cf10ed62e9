"""The tools and routes that write, read and search records. These are Debian's package index, repeated, as JSON with seven fields."""

import contextlib
import functools
import itertools
import json
from collections.abc import Callable

from bench.services.calls import Caller
from bench.services.lab import Lab, expect
from bench.services.rest import V2_JSON
from bench.services.table import Case, Work
from tests.cli.interop.tool_lines import CLASSES
from tests.harness import corpus
from tests.harness.schema_registry import ok, record, register

SCHEMA = record("Package", id="int", package="string", version="string", section="string", maintainer="int", bytes="long", summary="string")
NEEDLE = "the-last-package"
REQUEST_RECORDS = 500
packages = functools.cache(corpus.packages)


def lines(rows: int) -> list[bytes]:
    return [json.dumps({"id": number, "package": NEEDLE if number == rows else it["package"], "version": it["version"], "section": it.get("section", ""),
                        "maintainer": len(it["maintainer"]), "bytes": int(it.get("size", 0)), "summary": it["description"]}, separators=(",", ":")).encode()
            for number, it in zip(range(1, rows + 1), itertools.cycle(packages(rows)))]


class Records:
    def __init__(self, stack: contextlib.ExitStack, binary: str, rows: int) -> None:
        self.lab = lab = Lab(stack, binary)
        self.rows, self.lines, self.numbers = rows, lines(rows), itertools.count()
        self.input = b"\n".join(self.lines) + b"\n"
        lab.site.create("read")
        lab.run(lab.kcat("-P", "-t", "read"), self.input)
        self.proxy, self.console = lab.start("rest"), lab.start("console")
        self.caller = Caller(lab, self.proxy, {})

    def tool(self, *words: str) -> list[object]:
        return [self.lab.binary, *words, "--bootstrap-server", self.lab.bootstrap]

    def writing(self, write: Callable[[str], object], has_schema: bool = False) -> Work:
        def work() -> float:
            topic = f"written{next(self.numbers)}"
            self.lab.site.create(topic)
            self.lab.site.range(topic)
            if has_schema:
                ok(register(self.lab.registry, f"{topic}-value", SCHEMA))
            seconds = self.lab.seconds(lambda: write(topic))
            assert self.lab.site.range(topic) == (0, self.rows)
            self.lab.site.delete(topic)
            return seconds

        return work

    def posting(self, path: str, form: bytes, item: bytes = b"%s", separator: bytes = b",", media_type: str = "application/json") -> Work:
        def post(topic: str) -> None:
            for first in range(0, self.rows, REQUEST_RECORDS):
                body = form % separator.join(item % line for line in self.lines[first:first + REQUEST_RECORDS])
                self.caller.exchange("POST", path.format(topic), body, media_type)

        return self.writing(post)

    def fetch_by_rest(self) -> float:
        def fetch() -> None:
            self.caller.exchange("POST", instance + "/assignments", json.dumps({"partitions": [{"topic": "read", "partition": 0}]}).encode())
            remaining = self.rows
            while remaining:
                count = self.caller.exchange("GET", instance + "/records?timeout=60000").count(b'"summary"')
                assert 0 < count <= remaining
                remaining -= count

        instance = "/consumers/reader/instances/one"
        ok(self.proxy.post("/consumers/reader", {"name": "one", "format": "json", "auto.offset.reset": "earliest", "auto.commit.enable": "false"}))
        seconds = self.lab.seconds(fetch)
        self.caller.exchange("DELETE", instance)
        return seconds

    def search_in_console(self) -> float:
        return self.lab.seconds(lambda: expect(self.console.post(f"/api/topics/read/scan?from=oldest&filter={NEEDLE}").body, NEEDLE))

    def cases(self) -> list[Case]:
        lab, rows, size = self.lab, self.rows, f"{self.rows:,} records"
        kcat = lab.kcat("-Ceq", "-t", "read", "-X", "fetch.wait.max.ms=10")
        writer = ("kcat", self.writing(lambda topic: lab.run(lab.kcat("-P", "-t", topic), self.input)))
        reader, json_reader = (("kcat", lab.printing(functools.partial(list, kcat + more), "summary", rows)) for more in ([], ["-J"]))
        search = ("kcat and grep", lab.printing(lambda: ["sh", "-c", f'"$@" | grep -F {NEEDLE}', "sh", *kcat], NEEDLE))
        dump = ["--print-data-log", "--files", f"{lab.platform.node.data}/read-0/{0:020}.log"]
        v3 = f"/v3/clusters/{ok(self.proxy.get('/v3/clusters'))['data'][0]['cluster_id']}"
        return [
            Case("`produce`", size, self.writing(lambda topic: lab.run(self.tool("produce", topic), self.input)), *writer),
            Case("`produce --schema`", size, self.writing(lambda topic: lab.run(self.tool("produce", topic, "--schema"), self.input), True), *writer),
            Case("`consume`", size, lab.printing(lambda: self.tool("consume", "read", "--end"), "summary", rows), *reader),
            Case("`consume --json`", size, lab.printing(lambda: self.tool("consume", "read", "--end", "--json"), "summary", rows), *json_reader),
            Case("`consume --find`", size, lab.printing(lambda: self.tool("consume", "read", "--end", "--find", NEEDLE), NEEDLE), *search),
            Case("the console's search", size, self.search_in_console, *search),
            Case("`kafka-dump-log`", size, lab.printing(lambda: [lab.binary, "dump-log", *dump], "summary", rows),
                 "Apache's", lab.printing(lambda: lab.apache(CLASSES["kafka-dump-log"], *dump), "summary", rows)),
            Case("REST v2: produce", size, self.posting("/topics/{}", b'{"records":[%s]}', b'{"value":%s}', media_type=V2_JSON), *writer),
            Case("REST v3: produce", size, self.posting(v3 + "/topics/{}/records", b"%s", b'{"value":{"type":"JSON","data":%s}}', b"\n"), *writer),
            Case("REST: post events", size, self.posting("/events/{}", b"[%s]"), *writer),
            Case("REST v2: consume", size, self.fetch_by_rest, *json_reader)]


def cases(stack: contextlib.ExitStack, binary: str, rows: int) -> list[Case]:
    return Records(stack, binary, rows).cases()
