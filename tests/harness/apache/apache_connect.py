"""Apache Kafka's Connect worker, with the interface of services.Service."""

import os
import time

from tests.harness.servers import Apache, Server, free_port
from tests.harness.services import Http, write_properties
from tests.harness.waiting import PATIENCE, until

START_SECONDS = 5 * PATIENCE  # loading plugins is slow


class ApacheWorker(Server, Http):
    """Healthy when the constructor returns. With connector files, it is a standalone worker."""

    def __init__(self, platform, jars, settings, *connector_files, java=None):
        port = free_port()
        Http.__init__(self, f"http://127.0.0.1:{port}")
        own = {"bootstrap.servers": platform.bootstrap, "listeners": self.url, "plugin.discovery": "service_load"}
        config = write_properties(os.path.join(platform.folder, f"apache-{port}.properties"), own | settings)
        java = java or Apache(jars, platform.folder, ["-XX:TieredStopAtLevel=1"]).java
        main = "org.apache.kafka.connect.cli." + ("ConnectStandalone" if connector_files else "ConnectDistributed")
        Server.__init__(self, [*java, main, config, *connector_files], port, config.replace(".properties", ".log"), START_SECONDS)
        platform.processes.append(self)
        until(START_SECONDS, "Apache's worker being healthy", lambda: time.sleep(0.1) or self.is_healthy())

    def is_healthy(self):
        status = self.get("/health").status  # since Kafka 3.9
        return (self.get("/connectors").status if status == 404 else status) == 200
