"""Whether byte quotas hold within 10 % over a minute, and whether an unlimited client notices the throttled ones. The
throttled clients use four connections each and ignore throttle_time_ms, so only the server's muting holds them back.

quotas.py --bin DIR [--seconds N]"""

import argparse
import os
import statistics
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing

from tests.harness.node import Node
from tests.harness.wire.access_control import errors, fetch_request, fetched, produce_request, set_quota, succeed, topics_request
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import record_batch

QUOTA, CONNECTIONS = 1_000_000, 4
BATCH = record_batch([bytes(64_000)])


def transfer(port: int, client: str, end: float) -> int:
    """The bytes that one connection has moved by `end`."""
    key, version, request = (0, 9, produce_request("written", BATCH)) if client == "producer" else (1, 12, fetch_request("read"))
    total = 0
    with closing(Speaker(port, client)) as speaker:
        while True:
            response = speaker.call(key, version, request)
            if errors(response):
                raise RuntimeError(f"the {client} got {response}")
            if time.monotonic() > end:
                return total
            total += len(BATCH) if client == "producer" else len(fetched(response))


def latency_ms(speaker: Speaker, end: float) -> float:
    """The median of small writes until `end`."""
    request, times = produce_request("other", record_batch([bytes(100)])), []
    while (begun := time.monotonic()) < end:
        response = speaker.call(0, 9, request)
        times.append(time.monotonic() - begun)
        if errors(response) or response["ThrottleTimeMs"]:
            raise RuntimeError(f"the unlimited client got {response}")
        time.sleep(0.01)
    return 1000 * statistics.median(times)


def measure(port: int, seconds: int) -> bool:
    with closing(Speaker(port)) as other, ProcessPoolExecutor(2 * CONNECTIONS) as pool:
        succeed(other, 19, 7, topics_request("written", "read", "other"))
        for topic in ("written", "other", *["read"] * 20):
            succeed(other, 0, 9, produce_request(topic, BATCH))
        for client in ("producer", "consumer"):
            set_quota(other, client, f"{client}_byte_rate", QUOTA)
        alone = latency_ms(other, time.monotonic() + seconds / 6)
        end = time.monotonic() + seconds
        running = {client: [pool.submit(transfer, port, client, end) for _ in range(CONNECTIONS)] for client in ("producer", "consumer")}
        beside = latency_ms(other, end)
        shares = {client: sum(one.result() for one in futures) / seconds / QUOTA for client, futures in running.items()}
    for client, share in shares.items():
        print(f"{client}: {share:.1%} of {QUOTA} bytes/s over {seconds} s (gate: 90 % to 110 %)")
    print(f"unlimited client: median {alone:.3f} ms alone, {beside:.3f} ms beside them (gate: 1.5 times)")
    return all(0.9 <= share <= 1.1 for share in shares.values()) and beside <= 1.5 * alone


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--seconds", type=int, default=60)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="highwater-quotas-") as folder:
        node = Node(folder, os.path.join(arguments.bin, "highwater"), {"highwater.cores": "2", "log.durability": "page-cache"})
        node.format()
        server = node.start()
        try:
            return 0 if measure(node.port, arguments.seconds) else 1
        finally:
            server.kill()


if __name__ == "__main__":
    sys.exit(main())
