"""`highwater tiered verify` on 100,000 segments needs listings, and no request for each: `verify_many.py --binary PATH`.

The records are written into `__remote_log_metadata` of a real node. The store is a mock of S3 that only lists, and counts its requests."""

import argparse
import bisect
import glob
import json
import os
import struct
import sys
import tempfile
import threading
import time
import urllib.parse
from base64 import urlsafe_b64encode
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.broker.interop.tiered.tiered_fixture import TOPIC
from tests.harness.node import Node
from tests.harness.storage.tiered_restore import rows_of, tiered
from tests.harness.storage.tiering import SUFFIXES, TIERED_TOPIC, Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, leader_of

SEGMENTS, SIZE, PAGE, MISSING = 100_000, 4096, 1000, 76_543
METADATA, DESCRIBE = "__remote_log_metadata", 3
INDEXES = {name: {"position": 0, "size": 0} for name in ("offset", "timestamp", "producerSnapshot", "leaderEpoch")}
MANIFEST = json.dumps({"version": "1", "compression": False, "segmentIndexes": INDEXES | {"transaction": None}, "chunkIndex": {
    "type": "fixed", **dict.fromkeys(("originalChunkSize", "originalFileSize", "transformedChunkSize", "finalTransformedChunkSize"), SIZE)}}).encode()


class Listings(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    keys: list[str] = []
    requests: Counter[str] = Counter()

    def do_GET(self) -> None:
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        self.requests["listings" if "list-type" in query else "others"] += 1
        first = bisect.bisect_right(self.keys, max(query.get("start-after", ""), query.get("continuation-token", ""), query.get("prefix", "")))
        page = [key for key in self.keys[first : first + PAGE] if key.startswith(query.get("prefix", ""))]
        more = len(page) == PAGE and first + PAGE < len(self.keys)
        body = (f"<ListBucketResult><IsTruncated>{str(more).lower()}</IsTruncated>"
                + "".join(f"<Contents><Key>{key}</Key><Size>{SIZE}</Size></Contents>" for key in page)
                + (f"<NextContinuationToken>{page[-1]}</NextContinuationToken>" if more else "") + "</ListBucketResult>").encode() if "list-type" in query else MANIFEST
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def text_of(uuid: bytes) -> str:
    return urlsafe_b64encode(uuid).decode().rstrip("=")


def segment_records(topic_id: bytes, number: int) -> list[bytes]:
    """The start and the end of the upload of one offset (docs/dev/formats/tiered-storage.md)."""
    identity = bytes([len(TOPIC) + 1]) + TOPIC.encode() + topic_id + struct.pack(">ib", 0, 0) + (number + 1).to_bytes(16) + b"\0"
    return [b"\1\0\0" + identity + struct.pack(">qqiqqbiqbibbb", number, number, 1, 0, 0, 2, 0, number, 0, SIZE, 0, 0, 0),
            b"\1\1\0" + identity + struct.pack(">iqbbb", 1, 0, 0, 1, 0)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    binary = parser.parse_args().binary
    with tempfile.TemporaryDirectory() as folder, ThreadingHTTPServer(("127.0.0.1", 0), Listings) as store:
        threading.Thread(target=store.serve_forever, daemon=True).start()
        # In its next round, the node would find that its own store lacks the segments, and mark them as incomplete.
        node = Node(os.path.join(folder, "node"), binary, {"highwater.remote.storage.url": f"file://{folder}", "remote.log.manager.task.interval.ms": 86_400_000,
                                                           "rlmm.config.remote.log.metadata.topic.num.partitions": 1})
        node.format()
        node.start()
        try:
            log = Partition(node.port, TOPIC)
            log.create(TIERED_TOPIC)
            with Connection(node.port) as client:
                until(PATIENCE, METADATA, lambda: client.metadata([METADATA], create=False)[1][METADATA][0] == 0)
                leader_of(client, METADATA)
                topic_id = log.call(DESCRIBE, 12, {"Topics": [{"Name": TOPIC}]})["Topics"][0]["TopicId"]
                for first in range(0, SEGMENTS, 1000):
                    values = [value for number in range(first, first + 1000) for value in segment_records(topic_id, number)]
                    assert client.produce(METADATA, 0, values)[0] == 0
            stems = [f"{TOPIC}-{text_of(topic_id)}/0/{number:020}-{text_of((number + 1).to_bytes(16))}" for number in range(SEGMENTS)]
            Listings.keys = [f"{stem}.{suffix}" for stem in stems for suffix in SUFFIXES]
            Listings.keys.remove(f"{stems[MISSING]}.indexes")
            markers = until(PATIENCE, "the store's marker", lambda: glob.glob("highwater/claims/*/*.marker", root_dir=folder))
            Listings.keys = sorted(Listings.keys + markers)
            keys = {"highwater.remote.storage.url": f"s3://bucket?region=us-east-1&endpoint=http://127.0.0.1:{store.server_port}",
                    "rsm.config.storage.aws.access.key.id": "id", "rsm.config.storage.aws.secret.access.key": "secret"}
            began = time.monotonic()
            (row,) = rows_of(tiered(binary, "verify", node.config, node.port, *(f"--override={key}={text}" for key, text in keys.items()),
                                    timeout=10 * PATIENCE), 1)
            seconds = time.monotonic() - began
        finally:
            node.kill()
            store.shutdown()
    findings = [text for text in row["findings"] if "not part of the leader's log" not in text]  # the log is empty
    assert row["checked"] == SEGMENTS and len(findings) == 1 and findings[0].endswith(f"{MISSING}: s3://bucket/{stems[MISSING]}.indexes is missing"), row
    # The claims and the saved topics take a listing each, and eight manifests show whether keys are needed.
    assert Listings.requests == {"listings": SEGMENTS * 3 // PAGE + 2, "others": 8}, Listings.requests
    print(f"ok   {SEGMENTS} segments are verified with {Listings.requests['listings']} listings and 8 reads, in {seconds:.1f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
