"""The statements of Debian's sqlsmith. Nearly all use something that the parser refuses, so each also has a tamed form."""

import re
import subprocess
from collections.abc import Iterator, Mapping

from tests.harness.databases.postgres import PASSWORD, USER

KNOWN_TYPES = "int2|int4|int8|bool|numeric|float4|float8|text|varchar|date|time|timestamp|timestamptz|interval|uuid|jsonb|bytea|mood|citext|inet"
RESULT_TYPES = "SELECT proname, typname FROM pg_proc JOIN pg_type ON pg_type.oid = prorettype ORDER BY pg_proc.oid DESC"
NULL = r"cast\(null as [^()]+\)"
# In this order. Without limits and functions, a query has one answer.
REPLACEMENTS = [
    (r"\s+", " "),
    (r" tablesample \w+ \([\d.]+\)", ""),
    (r" limit 1 offset (\d+)", lambda found: f" order by 1 limit 1 offset {int(found[1]) % 7}"),
    (r" limit \d+\b(?! offset)", ""),
    (rf"{NULL} [^\w\s(),]+ {NULL}", "true"),
    (r" (?!(?:=|<>|<|<=|>|>=) )[-~!@#&|<>=?^*]+ ", " <= "),
    (r'\bpublic\.|"', ""),
    (r" as _(\w+)\)", r" as \1[])"),
    (rf" as (?!(?:{KNOWN_TYPES})(?:\[\])?\))[\w.]+(\[\])?\)", " as int4)")]
CALL = re.compile(r"\b(?:pg_catalog|public)\.(?!(?:min|max|sum|count)\()\"?(\w+)\"?\(")


def selects(port: int, seed: int, count: int) -> Iterator[str]:
    target = f"host=127.0.0.1 port={port} user={USER} password={PASSWORD} dbname=postgres"
    command = ["sqlsmith", f"--target={target}", "--dry-run", "--exclude-catalog", f"--seed={seed}", f"--max-queries={count}"]
    for text in subprocess.run(command, capture_output=True, text=True, check=True).stdout.split(";\n"):
        if text.lstrip().lower().startswith(("select", "with")):
            yield text


def without_calls(text: str, result_types: Mapping[str, str]) -> str:
    while call := CALL.search(text):
        end, depth = call.end(), 1
        while depth:
            depth += {"(": 1, ")": -1}.get(text[end], 0)
            end += 1
        is_aggregate = text[end:].lstrip().startswith(("over", "from"))
        text = text[:call.start()] + ("count(*)" if is_aggregate else f"cast(null as {result_types[call[1]]})") + text[end:]
    return text


def tamed(text: str, result_types: Mapping[str, str]) -> str:
    text = without_calls(text, result_types)
    for pattern, replacement in REPLACEMENTS:
        text = re.sub(pattern, replacement, text)
    return text.strip()
