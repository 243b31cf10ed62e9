"""Reads the HTTP endpoint of nodes, and runs the container's entry point as a process."""

import http.client
import os
import re
from contextlib import closing
from pathlib import Path

from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.paths import ROOT
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors, succeed
from tests.harness.wire.group_client import Speaker, commit
from tests.harness.wire.kafka_wire import Connection, record_batch

PACKAGING = ROOT / "packaging"
ENTRYPOINT = str(PACKAGING / "container-entrypoint.sh")
LABEL = r'(\w+)="((?:[^"\\]|\\[\\"n])*)"'


def get(port, path, headers=None, tls=None):
    """Status and body; status 0 if nothing listens."""
    kind, options = (http.client.HTTPSConnection, {"context": tls}) if tls else (http.client.HTTPConnection, {})
    with closing(kind("127.0.0.1", port, timeout=PATIENCE, **options)) as connection:
        try:
            connection.request("GET", path, headers=headers or {})
        except ConnectionRefusedError:
            return 0, ""
        response = connection.getresponse()
        return response.status, response.read().decode()


def wait_ready(port):
    until(PATIENCE, "a ready node", lambda: get(port, "/readyz")[0] == 200)


class Scrape:
    """The samples of some nodes. Rejects malformed lines and duplicate series."""

    def __init__(self, *ports, query="", **options):
        self.samples = {}
        for port in ports:
            status, text = get(port, "/metrics" + query, **options)
            assert status == 200, text
            lines = [line.rpartition(" ") for line in text.split("\n") if line and line[0] != "#"]
            assert len({series for series, _, _ in lines}) == len(lines)
            for series, _, value in lines:
                assert re.fullmatch(rf"\w+(\{{({LABEL},?)+\}})?", series), series
                labels = {key: re.sub(r"\\(.)", lambda m: m[1].replace("n", "\n"), raw) for key, raw in re.findall(LABEL, series)}
                self.samples.setdefault(series.partition("{")[0], []).append((labels, float(value)))

    def values(self, name, **wanted):
        return [value for labels, value in self.samples.get(name, []) if all(labels.get(key, "") == text for key, text in wanted.items())]

    def sum(self, name, **wanted):
        values = self.values(name, **wanted)
        return sum(values) if values else None


class MonitoredCluster(Cluster):
    """Three nodes with two cores each. Node i + 1 leads partition i of the topic "orders"."""

    def __init__(self, folder, binary, extra=None):
        self.http = {number: free_port() for number in (1, 2, 3)}
        settings = {"highwater.cores": "2", "offsets.topic.num.partitions": "3", "min.insync.replicas": "2", **(extra or {})}
        super().__init__(folder, binary, None, dict.fromkeys(self.http, "highwater"), settings, roles=BOTH)
        for number, port in self.http.items():
            self.nodes[number].add_settings({"highwater.http.listeners": f"http://127.0.0.1:{port}"})

    def scrape(self, **options):
        return Scrape(*(self.http[member.number] for member in self.running()), **options)

    def create_orders(self):
        for port in self.http.values():
            wait_ready(port)
        places = [{"PartitionIndex": index, "BrokerIds": [(index + step) % 3 + 1 for step in range(3)]} for index in range(3)]
        topic = {"Name": "orders", "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": places}
        with closing(Speaker(self.nodes[1].port)) as speaker:
            assert not errors(speaker.call(19, 7, {"Topics": [topic], "timeoutMs": 60_000}))
        until(PATIENCE, "all replicas", lambda: len(self.scrape().values("kafka_log_log_size", topic="orders")) == 9)

    def transfer(self, records):
        """Writes that many records to each partition and reads them once. Returns the bytes in either direction."""
        batch = record_batch([bytes(100)] * records)
        for index in range(3):
            with Connection(self.nodes[index + 1].port) as connection:
                error, offset = connection.produce_batch("orders", index, batch)
                assert error == 0 and len(connection.fetch("orders", index, offset)[2]) == len(batch)
        return 3 * len(batch)

    def commit(self, group, offset):
        with closing(Speaker(self.running()[0].port)) as speaker:
            port = succeed(speaker, 10, 4, {"KeyType": 0, "CoordinatorKeys": [group]})["Coordinators"][0]["Port"]
        with closing(Speaker(port)) as speaker:
            commit(speaker, group, {"orders": dict.fromkeys(range(3), offset)})


def container_environment(root, binary, variables):
    """Creates the directories of the image below `root`."""
    for path in ("opt/kafka/config", "etc/kafka/secrets", "mnt/shared/config"):
        Path(root, path).mkdir(parents=True, exist_ok=True)
    return {"PATH": f"{os.path.dirname(binary)}:{os.environ['PATH']}", "HIGHWATER_CONTAINER_ROOT": str(root), **variables}
