"""docs/migration/mirroring.md runs as written, into `highwater dev` from a cluster with TLS, a login and a registry."""

import json
import os
import re
import unittest
from pathlib import Path

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.connect.connect_api import cluster_settings, produce, wait_for_records
from tests.harness.paths import BINARY, DOCS
from tests.harness.services import Http, Platform, write_properties

PAGE = (DOCS / "migration/mirroring.md").read_text(encoding="utf-8")


class Page(PageTest):
    def write_providers_file(self, provider: Platform, registry_url: str) -> None:
        text = re.findall(r"(?s)```properties\n(.*?)```", PAGE)[0]
        for example, real in {"kafka.example.com:9092": f"localhost:{provider.node.port}", "https://registry.example.com": registry_url,
                              "KEY": provider.auth[0], "SECRET": provider.auth[1]}.items():
            text = text.replace(example, real)
        text += f"ssl.truststore.location={provider.ca}\nschema.registry.ssl.truststore.location={provider.ca}\n"
        Path(self.folder, "client.properties").write_text(text, encoding="utf-8")

    def test_the_commands_run(self) -> None:
        provider = self.enterContext(Platform(BINARY, secure=True))
        registry = provider.start("registry")
        self.write_providers_file(provider, registry.url)
        schema = registry.post("/subjects/orders-value/versions", {"schema": json.dumps("string")}).json()["id"]
        provider.tool("topic", "create", "orders", "--partitions", "1")
        provider.tool("produce", "orders", input="one\ntwo\nthree\n")
        provider.tool("consume", "orders", "--group", "billing", "--count", "2")

        site_a = self.enterContext(Platform(BINARY))
        worker_a = site_a.start("connect", cluster_settings("connect"))
        produce(site_a.bootstrap, "payments", ["paid"])
        write_properties(os.path.join(self.folder, "site-a.properties"), {"bootstrap.servers": site_a.bootstrap})
        script = "echo bootstrap.servers=localhost:9092 > site-b.properties\n" + commands_of("migration/mirroring.md")
        output = self.run_with_services(script.replace("http://site-a:8083", worker_a.url).replace("site-b:8083", "localhost:8083"))

        self.assertIn("TOPIC   PARTITION  STATE    COPIED  SOURCE END  LAG  LAG SECONDS\n"
                      "orders  0          copying  3       3           0    0.0\n", output)
        self.assertEqual(len(re.findall(r"(?m)^orders-0 +equal +3 ", output)), 2)
        self.assertEqual(self.shell(f"highwater consume orders --group billing --end -b localhost:{self.node.port}"), "three\n")
        self.assertEqual(Http(self.urls[8081]).get("/subjects/orders-value/versions/1").json()["id"], schema)
        produce(site_a.bootstrap, "payments", ["paid again"])
        self.assertEqual([record["offset"] for record in wait_for_records(self.node.bootstrap, "payments", 2)], [0, 1])


if __name__ == "__main__":
    unittest.main()
