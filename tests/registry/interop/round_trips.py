"""Each client writes orders in each format, with a referenced schema, and each client reads them from a topic.

A client runs in the folder of the schemas as `CLIENT write|read URL FORMAT TOPIC EXTENSION REFERENCE`. It turns lines of JSON into lines of
hexadecimal records or back. A writer registers order.EXTENSION, which refers to address.EXTENSION by the name REFERENCE.
"""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition

from tests.harness.paths import ROOT
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

HERE = Path(__file__).resolve().parent
FORMATS = {"AVRO": ("avsc", "shop.Address"), "JSON": ("json", "address.json"), "PROTOBUF": ("proto", "address.proto")}
ORDERS = [{"id": number, "price": number / 8 + 0.1, "tags": ["", "größe 📦", 'a"\\\n'], "address": {"city": "東京" * 100, "zip": str(number)}}
          for number in (1, -1, 64, 2**31 - 1, -(2**31))]


def through_topic(bootstrap, topic, records):
    producer = Producer({"bootstrap.servers": bootstrap})
    for record in records:
        producer.produce(topic, bytes.fromhex(record), partition=0)
    assert producer.flush(PATIENCE) == 0
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    received = [message.value().hex() for message in consumer.consume(len(records), PATIENCE)]
    consumer.close()
    return received


def main(binaries, tools):
    clients = {"python": ["env", f"PYTHONPATH={ROOT}", sys.executable, "-m", "tests.registry.interop.python_client"],
               "javascript": ["node", tools / "javascript/main.mjs"], "go": [tools / "go_client"], "highwater": [binaries / "registry_client"]}
    with Platform(binaries / "highwater") as platform:
        registry = platform.start("registry")
        folder = shutil.copytree(HERE / "schemas", os.path.join(platform.folder, "schemas"))
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I.", "--python_out=.", "--include_imports", "-oschemas.pb",
                        "order.proto", "address.proto"], cwd=folder, check=True)

        def run(client, action, kind, topic, lines):
            done = subprocess.run([*clients[client], action, registry.url, kind, topic, *FORMATS[kind]], input="\n".join(lines) + "\n",
                                  capture_output=True, text=True, cwd=folder, timeout=PATIENCE)
            assert done.returncode == 0, f"{client} could not {action} {kind}: {done.stderr[-3000:]}"
            return done.stdout.splitlines()

        for kind in FORMATS:
            records = []
            for writer in clients:
                topic = f"{writer}-{kind}"
                records += through_topic(platform.bootstrap, topic, run(writer, "write", kind, topic, map(json.dumps, ORDERS)))
                assert len(registry.get(f"/subjects/{topic}-value/versions/1").json()["references"]) == 1
            for reader in clients:
                orders = [json.loads(line) for line in run(reader, "read", kind, "any", records)]
                assert orders == ORDERS * len(clients), f"{reader} read {kind} as {orders}"
            print(f"registry: {kind}, {len(clients)} writers x {len(clients)} readers agree")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
