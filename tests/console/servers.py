"""Whose brokers and Connect worker the console is tested against: ours, or Apache Kafka's with HIGHWATER_CONSOLE_SERVERS=apache."""

import os
import unittest

from tests.harness import services
from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.servers import Apache, apache_jars

KIND = os.environ.get("HIGHWATER_CONSOLE_SERVERS", "highwater")
assert KIND in ("highwater", "apache"), f"HIGHWATER_CONSOLE_SERVERS must be highwater or apache, not {KIND}"
IS_APACHE = KIND == "apache"


def highwater_only(reason):
    """Skips a test or a class on Apache's servers. `reason` names what they lack."""
    return unittest.skipIf(IS_APACHE, f"Apache Kafka: {reason}")


def apache(folder):
    return Apache(apache_jars(), folder, ["-XX:TieredStopAtLevel=1"]) if IS_APACHE else None


def new_cluster(folder, binary, numbers, settings=None, **options):
    """Not started yet. The arguments are those of Cluster."""
    kinds = dict.fromkeys(numbers if "roles" in options else (CONTROLLER, *numbers), KIND)
    return Cluster(folder, binary, apache(folder), kinds, settings, **options)


class Platform(services.Platform):
    """The other services stay ours, and so does a `secure` broker, which `highwater dev` sets up."""

    def start_broker(self):
        if IS_APACHE and not self.secure:
            self.node.kind, self.node.apache = KIND, apache(self.folder)
        super().start_broker()

    def start(self, verb, settings=None, *arguments, **options):
        if verb != "connect" or not IS_APACHE:
            return super().start(verb, settings, *arguments, **options)
        logins = {prefix + key: value for prefix in ("", "producer.", "consumer.", "admin.") for key, value in self.client.items()}
        # 4.4 does not publish the file connectors.
        return ApacheWorker(self, apache_jars("4.3"), logins | (settings or {}))
