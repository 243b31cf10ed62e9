"""The latency of one event per HTTP request beside our native producer, both at a fixed rate with acks=all and no linger. The ways take
turns in short windows on one broker. Build the targets highwater, highwater-services and rest_load first."""

import argparse
import json
import os
import subprocess

from tests.harness.paths import BINARY, built_program
from tests.harness.services import Platform, Service

EVENT = {"id": 9007199254740993, "page": "/products/42", "agent": "Mozilla/5.0 (X11; Linux x86_64)", "seconds": 1.25}
SCHEMA = {"type": "record", "name": "Click", "fields": [
    {"name": name, "type": kind} for name, kind in zip(EVENT, ("long", "string", "string", "double"))]}
GOAL_MS = 2.0


def http_way(rest: Service, path: str, body: object, content_type: str = "application/json") -> list[str]:
    text = json.dumps(body)
    head = f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: {content_type}\r\nContent-Length: {len(text)}\r\n\r\n"
    return ["http", str(rest.port), head + text]


def prepare_ways(platform: Platform) -> tuple[Service, dict[str, list[str]]]:
    """The arguments of rest_load, by the topic that they write to."""
    registry = platform.start("registry")
    rest = platform.start("rest", {"schema.registry.url": registry.url})
    for subject in ("events-avro-value", "v3-avro-value"):
        assert registry.post(f"/subjects/{subject}/versions", {"schema": json.dumps(SCHEMA)}).status == 200
    cluster = rest.get("/v3/clusters").json()["data"][0]["cluster_id"]
    return rest, {
        "native": ["native", platform.bootstrap, "native", json.dumps(EVENT)],
        "events-json": http_way(rest, "/events/events-json", EVENT),
        "events-avro": http_way(rest, "/events/events-avro", EVENT),
        "v2-json": http_way(rest, "/topics/v2-json", {"records": [{"value": EVENT}]}, "application/vnd.kafka.json.v2+json"),
        "v3-avro": http_way(rest, f"/v3/clusters/{cluster}/topics/v3-avro/records", {"value": {"data": EVENT}}),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--load", default=built_program("rest_load"))
    parser.add_argument("--rate", type=int, default=1000)
    parser.add_argument("--seconds", type=float, default=0.25, help="of a window")
    parser.add_argument("--rounds", type=int, default=50)
    options = parser.parse_args()

    def window(way: list[str], count: int) -> list[int]:
        return [int(line) for line in subprocess.check_output([options.load, str(options.rate), str(count), *way], timeout=120).split()]

    with Platform(options.binary) as platform:
        rest, ways = prepare_ways(platform)
        latencies: dict[str, list[int]] = {topic: [] for topic in ways}
        for topic, way in ways.items():
            platform.tool("topic", "create", topic, "-p", "1")
            window(way, 200)
        os.sync()  # other files would delay the broker's fsync
        for _ in range(options.rounds):
            for topic, way in ways.items():
                latencies[topic] += window(way, int(options.rate * options.seconds))
        for topic, samples in latencies.items():
            assert rest.get(f"/topics/{topic}/partitions/0/offsets").json()["end_offset"] >= len(samples) + 200, topic

    def percentile(topic: str, part: float) -> float:
        return sorted(latencies[topic])[int(part * len(latencies[topic]))] / 1000

    print(f"{'ms':12} {'p50':>7} {'p99':>7} {'p99.9':>7}  p99 above native")
    for topic in ways:
        above = percentile(topic, 0.99) - percentile("native", 0.99)
        verdict = "" if topic == "native" else f"{above:+.2f} ({'within' if above <= GOAL_MS else 'BEYOND'} {GOAL_MS:g} ms)"
        print(f"{topic:12} {percentile(topic, 0.5):7.2f} {percentile(topic, 0.99):7.2f} {percentile(topic, 0.999):7.2f}  {verdict}")


if __name__ == "__main__":
    main()
