"""Uses the schema views against a real registry."""

import json
import random
import urllib.parse

from playwright.sync_api import expect

from tests.console.interop.browser import BrowserTest
from tests.console.servers import Platform
from tests.harness.paths import BINARY

MARKUP = "<img src=x onerror=alert(1)> 100%/#? 🌊"
ID, TOTAL = {"name": "id", "type": "long"}, {"name": "total", "type": "double"}


def order(*fields):
    return json.dumps({"type": "record", "name": "Order", "namespace": "shop", "fields": fields})


def common_lines(left, right):
    lengths = [0] * (len(right) + 1)
    for line in left:
        previous = lengths[:]
        for i, other in enumerate(right):
            lengths[i + 1] = previous[i] + 1 if line == other else max(previous[i + 1], lengths[i])
    return lengths[-1]


class SchemaViews(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        platform = cls.enterClassContext(Platform(BINARY))
        cls.registry = platform.start("registry")
        cls.console = platform.start("console", {"schema.registry.url": cls.registry.url})

    def register(self, subject, schema, **more):
        response = self.registry.post(f"/subjects/{urllib.parse.quote(subject, safe='')}/versions", {"schema": schema, **more})
        self.assertEqual(response.status, 200, response)

    def test_a_subject_from_registration_to_deletion(self):
        self.page.goto("/schemas")
        self.click("Register schema")
        self.fill({"Subject": "orders-value", "Schema": '{"type": "recor"}'})
        self.click("Register", self.dialog)
        expect(self.dialog.get_by_role("alert")).to_contain_text("recor")
        self.submit("Register", {"Schema": order(ID, TOTAL)})
        self.sees('"name": "total"')

        self.click("New version")
        self.fill({"Schema": order(ID, TOTAL, {"name": "note", "type": "string"})})
        self.click("Check compatibility")
        expect(self.dialog.get_by_role("listitem")).to_contain_text(["note"])
        self.shot("schema-incompatible")
        self.fill({"Schema": order(ID, {"name": "note", "type": "string", "default": ""})})
        self.click("Check compatibility")
        expect(self.dialog).to_contain_text("The schema is compatible")
        self.submit("Register")
        self.sees("2 versions")
        self.fill({"Compare with": "Version 1"}, self.main)
        self.page.reload()
        expect(self.main.locator(".removed")).to_contain_text(["total", "double"])
        expect(self.main.locator(".added")).to_contain_text(["note", "string", "default"])
        self.shot("schema-diff")

        self.click("Compatibility Backward")
        self.submit("Save", {"Level": "Full transitive"})
        self.assertEqual(self.registry.get("/config/orders-value").json()["compatibilityLevel"], "FULL_TRANSITIVE")
        self.click("Compatibility Full transitive")
        self.submit("Save", {"Level": "The default"})
        self.assertEqual(self.registry.get("/config/orders-value").status, 404)
        self.click("Delete version")
        self.submit("Delete version")
        self.assertEqual(self.registry.get("/subjects/orders-value/versions").json(), [1])
        self.click("Delete subject")
        self.submit("Delete subject", {"Type orders-value to confirm": "orders-value"})
        self.fill({"Only deleted subjects": True}, self.main)
        self.follow("orders-value")
        self.click("Delete subject permanently")
        self.submit("Delete subject permanently", {"Type orders-value to confirm": "orders-value"})
        self.assertNotIn("orders-value", self.registry.get("/subjects?deleted=true").json())

    def test_references_contexts_and_unusual_names(self):
        self.register("address", 'syntax = "proto3"; message Address { string city = 1; }', schemaType="PROTOBUF")
        self.page.goto("/schemas")
        self.click("Register schema")
        self.submit("Register", {"Subject": "customers-value", "Format": "Protobuf", "References": "address.proto=address@1",
                                 "Schema": 'syntax = "proto3"; import "address.proto"; message Customer { Address home = 1; }'})
        self.follow("address, version 1")
        self.sees("string city = 1;")
        self.click("Delete version")
        self.click("Delete version", self.dialog)
        expect(self.dialog.get_by_role("alert")).to_contain_text("refer")
        self.page.keyboard.press("Escape")
        for name in (MARKUP, ":.team:orders-value", ".."):
            self.register(name, order(ID | {"doc": MARKUP}))
            self.follow("Schemas")
            self.follow(name)
            expect(self.main.locator(".code")).to_contain_text(MARKUP)
        self.follow("Schemas")
        expect(self.row("address")).to_contain_text("ProtobufBackward")
        self.shot("schemas")

    def test_the_difference_is_complete_and_minimal(self):
        chance = random.Random(1)
        self.registry.put("/config/random", {"compatibility": "NONE"})
        versions = [chance.choices("abcd", k=chance.randrange(1, 7)) + [str(i)] for i in range(8)]
        for words in versions:
            self.register("random", json.dumps({"examples": words}), schemaType="JSON")
        texts = [json.dumps({"examples": words}, indent=2).splitlines() for words in versions]
        self.page.goto("/schemas/random?version=2&compare=1")
        for number in range(2, len(versions) + 1):
            self.page.locator(f"a[href^='?version={number}']").click()
            expect(self.main.locator(".added").last).to_contain_text(f'"{number - 1}"')
            before, after = texts[number - 2:number]
            self.assertEqual(self.main.locator(".diff :is(.same, .removed) span").all_text_contents(), before)
            self.assertEqual(self.main.locator(".diff :is(.same, .added) span").all_text_contents(), after)
            expect(self.main.locator(".same")).to_have_count(common_lines(before, after))
