"""Three brokers in three racks with the topics, groups and traffic of a small shop."""

import contextlib
import json
import math
import random
import subprocess
import tempfile
import threading
import time

from tests.console.servers import IS_APACHE, Platform, new_cluster
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until

TOPICS = {"orders": 6, "payments": 3, "inventory": 3, "shipments": 2, "page-views": 4}


def order(chance, number):
    value = {"id": number, "status": chance.choice(["placed", "paid", "shipped"]), "total": round(chance.uniform(5, 400), 2),
             "currency": "EUR", "items": [{"sku": f"sku-{chance.randrange(1000, 9999)}", "quantity": chance.randint(1, 4)}]}
    return f"order-{number}|{json.dumps(value)}\n"


class Shop(contextlib.ExitStack):
    def __init__(self, binary):
        super().__init__()
        self.binary, self.stopping = binary, threading.Event()

    def start(self):
        settings = {"default.replication.factor": "3", "offsets.topic.num.partitions": "3", "group.initial.rebalance.delay.ms": "0"}
        self.cluster = new_cluster(self.enter_context(tempfile.TemporaryDirectory()), self.binary, (1, 2, 3), settings)
        urls = [f"http://127.0.0.1:{free_port()}" for _ in range(3)]
        for node, url, rack in zip(self.cluster.brokers(), urls, "abc", strict=True):
            node.add_settings({"broker.rack": f"zone-{rack}", "highwater.http.listeners": url})
        self.enter_context(self.cluster)
        self.bootstrap = ",".join(node.bootstrap for node in self.cluster.brokers())
        self.platform = self.enter_context(Platform(self.binary, bootstrap=self.bootstrap))
        self.registry = self.platform.start("registry")
        metrics = {"highwater.console.metrics.urls": None if IS_APACHE else ",".join(urls), "highwater.console.metrics.interval.ms": 2000}
        self.console = self.platform.start("console", metrics | {"schema.registry.url": self.registry.url})
        for name, partitions in TOPICS.items():
            self.create(name, partitions)
        self.kcat("-G", "billing", "-q", "-X", "auto.offset.reset=earliest", "-X", "client.id=billing-1", "orders", "payments")
        producers = [self.kcat("-P", "-K|", "-X", "linger.ms=100", "-t", name) for name in TOPICS]
        thread = threading.Thread(target=self.feed, args=(producers,))
        thread.start()
        self.callback(thread.join)
        self.callback(self.stopping.set)
        return self

    def create(self, name, partitions=1):
        until(PATIENCE, name, lambda: self.console.post("/api/topics", {"name": name, "partitions": partitions}).status == 200)
        until(PATIENCE, name, lambda: self.console.get(f"/api/topics/{name}").json().get("records") == 0)

    def kcat(self, *arguments):
        process = self.enter_context(subprocess.Popen(["kcat", "-E", "-b", self.bootstrap, *arguments], stdin=subprocess.PIPE,
                                                      stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, text=True))
        self.callback(process.kill)
        return process

    def feed(self, producers):
        chance, number = random.Random(1), 10_000
        while not self.stopping.wait(0.25):
            for producer, weight in zip(producers, (30, 12, 6, 3, 20), strict=True):
                count = round(weight * (1 + 0.4 * math.sin(time.time() / 15)))
                producer.stdin.write("".join(order(chance, number + i) for i in range(count)))
                producer.stdin.flush()
                number += count
