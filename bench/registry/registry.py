"""The Schema Registry's memory and load time with many schemas, and its lookups by id per CPU second beside Apicurio Registry.

Apicurio is fetched through Maven and started, unless --peer-url (its Confluent API) and --peer-pid name a running one. The load is h2load's,
over HTTP/1.1 with keep-alive, and both servers are warmed up first."""

import argparse
import json
import re
import subprocess
import tarfile
import time
from contextlib import ExitStack
from pathlib import Path

from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import BINARY, ROOT
from tests.harness.servers import Server, free_port
from tests.harness.services import Http, Platform
from tests.harness.waiting import PATIENCE, until

APICURIO_VERSION = "2.3.1.Final"
LOOKED_UP = 200


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def schema_text(number: int) -> str:
    fields = [{"name": f"field_{number}_{index}", "type": ["null", "string"], "default": None} for index in range(8)]
    return compact({"type": "record", "name": f"Event{number}", "namespace": "com.example", "fields": fields})


def fill_topic(platform: Platform, count: int) -> None:
    """Each schema has a subject of its own, which takes the most memory."""
    lines = []
    for number in range(1, count + 1):
        place = {"subject": f"events-{number}-value", "version": 1}
        lines.append(f"{compact({'keytype': 'SCHEMA', **place, 'magic': 1})}\t{compact({**place, 'id': number, 'schema': schema_text(number)})}\n")
    platform.tool("topics", "--create", "--topic", "_schemas", "--partitions", "1", "--config", "cleanup.policy=compact")
    platform.tool("produce", "_schemas", "--keys", "\t", input="".join(lines))


def megabytes(pid: int, field: str) -> float:
    return int(re.findall(rf"{field}:\s+(\d+)", Path(f"/proc/{pid}/status").read_text(encoding="utf-8"))[0]) * 1024 / 1e6


def start_apicurio(stack: ExitStack, folder: str) -> tuple[str, int]:
    home = ROOT / "build/apicurio"
    jar = home / f"apicurio-registry-app-{APICURIO_VERSION}-runner.jar"
    if not jar.exists():
        subprocess.run(["mvn", "-q", "-B", "dependency:copy", f"-DoutputDirectory={home}",
                        f"-Dartifact=io.apicurio:apicurio-registry-app:{APICURIO_VERSION}:tar.gz:all"], check=True, cwd=folder)
        with tarfile.open(next(home.glob("*.tar.gz"))) as archive:
            archive.extractall(home)
    port = free_port()
    server = Server(["env", "-C", folder, "ENABLE_SENTRY=false", "AUTH_ENABLED=false", f"HTTP_PORT={port}", "java", "-Xmx512m",
                     "-Dquarkus.http.host=127.0.0.1", f"-DCoreEnvironmentBean.socketProcessIdPort={free_port()}",
                     "-DCoordinatorEnvironmentBean.transactionStatusManagerEnable=false", "-jar", str(jar)], port, f"{folder}/apicurio.log")
    stack.callback(server.kill)
    return f"http://127.0.0.1:{port}/apis/ccompat/v6", server.process.pid


def lookup_urls(url: str) -> list[str]:
    """Registers the schemas, unless they exist, and checks what the lookups return."""
    origin, prefix = re.findall(r"(https?://[^/]+)(.*)", url)[0]
    client, urls = Http(origin), []
    until(PATIENCE, url, lambda: client.get(f"{prefix}/subjects?limit=1").status == 200)
    for number in range(1, LOOKED_UP + 1):
        added = client.post(f"{prefix}/subjects/events-{number}-value/versions", {"schema": schema_text(number)})
        path = f"{prefix}/schemas/ids/{added.json()['id']}"
        assert json.loads(client.get(path).json()["schema"]) == json.loads(schema_text(number))
        urls.append(origin + path)
    return urls


def lookups_per_cpu_second(urls: list[str], pid: int, seconds: int) -> float:
    before = cpu_seconds(pid)
    report = subprocess.run(["h2load", "--h1", "-c", "16", "-D", str(seconds), *urls], capture_output=True, text=True, check=True).stdout
    used = cpu_seconds(pid) - before
    succeeded, *others = map(int, re.findall(r"status codes: (\d+) 2xx, (\d+) 3xx, (\d+) 4xx, (\d+) 5xx", report)[0])
    assert succeeded > 0 and not any(others), report
    return succeeded / used


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--schemas", type=int, default=100_000)
    parser.add_argument("--seconds", type=int, default=8)
    parser.add_argument("--peer-warm-up", type=int, default=70, help="seconds of load for the JVM to compile")
    parser.add_argument("--peer-url")
    parser.add_argument("--peer-pid", type=int)
    options = parser.parse_args()
    if bool(options.peer_url) != bool(options.peer_pid):
        parser.error("--peer-url and --peer-pid go together")
    with ExitStack() as stack:
        platform = stack.enter_context(Platform(options.binary))
        fill_topic(platform, options.schemas)
        begun = time.monotonic()
        registry = platform.start("registry")
        load_seconds, pid = time.monotonic() - begun, registry.process.pid
        assert registry.metrics()["highwater_registry_schemas"] == options.schemas
        urls = lookup_urls(registry.url)
        lookups_per_cpu_second(urls, pid, 1)
        ours = lookups_per_cpu_second(urls, pid, options.seconds)
        text = sum(len(schema_text(number)) for number in range(1, options.schemas + 1)) / 1e6
        print(f"{options.schemas} schemas with {text:.0f} MB of text: ready after {load_seconds:.1f} s, {megabytes(pid, 'VmRSS'):.0f} MB resident, "
              f"peak {megabytes(pid, 'VmHWM'):.0f} MB (goal: {3 * text + 50:.0f} MB)", flush=True)
        peer_url, peer_pid = (options.peer_url, options.peer_pid) if options.peer_url else start_apicurio(stack, platform.folder)
        urls = lookup_urls(peer_url)
        lookups_per_cpu_second(urls, peer_pid, options.peer_warm_up)
        theirs = lookups_per_cpu_second(urls, peer_pid, options.seconds)
        print(f"lookups per CPU second: Highwater {ours:.0f}, Apicurio {theirs:.0f}, ratio {ours / theirs:.1f} (goal: 10)")


if __name__ == "__main__":
    main()
