"""A REST proxy under test, and its requests."""

import base64
import itertools
import json
import unittest

from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

NAMES = (f"t{number}" for number in itertools.count())


def v2(embedding):
    return {"Content-Type": f"application/vnd.kafka.{embedding}.v2+json"}


def b64(data):
    return base64.b64encode(data).decode()


class ProxyTest(unittest.TestCase):
    secure = False

    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": 0},
                                                      secure=cls.secure))
        cls.registry = cls.platform.start("registry")
        cls.rest = cls.start_proxy({})
        cls.v3 = "/v3/clusters/" + cls.rest.get("/v3/clusters").json()["data"][0]["cluster_id"]

    @classmethod
    def start_proxy(cls, settings):
        return cls.platform.start("rest", {"schema.registry.url": cls.registry.url, "highwater.rest.schema.cache.ms": 0,
                                           "schema.registry.ssl.truststore.location": cls.platform.ca} | settings)

    def ok(self, response, status=200):
        self.assertEqual(response.status, status, response)
        return response.json() if response.body else None

    def fails(self, response, code, *words):
        self.assertEqual((response.status, response.json()["error_code"]), (int(str(code)[:3]), code), response)
        for word in words:
            self.assertIn(word, response.json()["message"])

    def topic(self, partitions=1, **more):
        name = next(NAMES)
        self.ok(self.rest.post(f"{self.v3}/topics", {"topic_name": name, "partitions_count": partitions} | more), 201)
        until(PATIENCE, name, lambda: self.rest.get(f"/topics/{name}/partitions/0/offsets").status == 200)
        return name

    def register(self, subject, schema, kind="AVRO"):
        return self.ok(self.registry.post(f"/subjects/{subject}/versions", {"schema": schema, "schemaType": kind}))["id"]

    def stored(self, topic):
        return [json.loads(line) for line in self.platform.tool("consume", topic, "-e", "-o", "json").splitlines()]

    def consumer(self, topic, embedding="json", rest=None, **more):
        """The path of a consumer in the group of the topic's name."""
        rest = rest or self.rest
        created = self.ok(rest.post(f"/consumers/{topic}", {"format": embedding, "auto.offset.reset": "earliest"} | more))
        path = created["base_uri"].removeprefix(rest.url)
        self.ok(rest.post(f"{path}/subscription", {"topics": [topic]}), 204)
        return path

    def read(self, path, count, rest=None, query=""):
        records = []
        until(PATIENCE, "records", lambda: records.extend(self.ok((rest or self.rest).get(f"{path}/records{query}"))) or len(records) >= count)
        return records
