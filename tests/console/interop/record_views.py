"""Filters, decodes, copies, exports and imports records in the browser."""

import json
import re
import tempfile
from typing import Any

from playwright.sync_api import Route, expect

from tests.console.interop.browser import PHONE, BrowserTest
from tests.console.servers import Platform, new_cluster
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until

MARKUP = "<img src=x onerror=alert(1)> 100%&x=#"
SLOW = "LEN(REPLACE(RPAD(value, 2000000, 'y'), 'y', 'z')) = 0"


def order(number: int) -> dict[str, Any]:
    return {"id": number, "status": ("placed", "paid", "shipped")[number % 3], "total": number * 2.5,
            "customer": {"name": MARKUP if number == 5 else f"Customer {number}", "city": "Lisbon"}}


class RecordViews(BrowserTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.platform = cls.enterClassContext(Platform(BINARY))
        cls.registry = cls.platform.start("registry")
        cls.console = cls.platform.start("console", {"schema.registry.url": cls.registry.url})

    def create(self, name: str, records: list[Any] | None = None, **config: str) -> None:
        self.assertEqual(self.console.post("/api/topics", {"name": name, "partitions": 1, "config": config}).status, 200)
        until(PATIENCE, name, lambda: self.size(name) == 0)
        if records:
            self.assertEqual(self.console.post(f"/api/topics/{name}/import", "\n".join(map(json.dumps, records))).status, 200)

    def create_orders(self, name: str, count: int = 60) -> None:
        self.create(name, [{"key": f"order-{number}", "value": order(number)} for number in range(count)])

    def size(self, name: str) -> Any:
        return self.console.get(f"/api/topics/{name}").json().get("records")

    def where(self, condition: str) -> None:
        self.fill({"Where": condition}, self.main)
        self.page.keyboard.press("Enter")

    def choose_file(self, name: str, content: bytes) -> None:
        self.dialog.get_by_label("File", exact=True).set_input_files({"name": name, "mimeType": "text/plain", "buffer": content})

    def test_a_condition_is_kept_in_the_url_and_explains_what_it_misses(self) -> None:
        self.create_orders("orders")
        self.page.goto("/topics/orders")
        self.where("status = 'paid' AND total > 100")
        expect(self.rows).to_have_count(6)
        self.page.reload()
        expect(self.rows).to_have_count(6)
        self.sees("60 searched")
        self.shot("records-condition")
        self.where(f"customer->name = '{MARKUP}'")
        expect(self.rows).to_have_count(1)
        self.page.reload()
        expect(self.main.get_by_label("Where")).to_have_value(f"customer->name = '{MARKUP}'")
        self.where(f"id = '{MARKUP}' OR status = \"paid\"")
        self.sees("could not be evaluated for 60 records")
        self.sees("Text needs single quotes.")
        expect(self.main.locator("img")).to_have_count(0)
        self.shot("records-condition-problems")
        self.where("id = ")
        expect(self.main.get_by_role("alert")).to_contain_text("Invalid condition")

    def test_a_long_search_shows_progress_and_stops(self) -> None:
        self.create_orders("many", 5000)
        self.page.goto("/topics/many?from=oldest")
        self.where(SLOW)
        self.sees(re.compile(r"Searched [1-9][\d,]* of 5,000"))
        self.shot("records-progress")
        self.click("Stop")
        self.sees("No match so far")
        self.click("Search further")
        self.click("Stop")

    def test_binary_formats_are_decoded(self) -> None:
        values = b"\x82\xa2id\x07\xa4tags\x91\xa1a", b"\x08\x96\x01\x12\x05hello", b"\x1b[31mERROR\x1b[0m disk full"
        self.create("binary", [{"value": {"format": "hex", "text": value.hex()}} for value in values])
        self.page.goto("/topics/binary")
        self.sees('msgpack {"id":7,"tags":["a"]}')
        self.sees('protobuf {"1":150,"2":"hello"}')
        self.shot("records-decoded")
        self.main.get_by_role("searchbox").fill("disk full")
        expect(self.rows).to_have_count(1)

    def test_escaped_json_is_found_and_shown_as_text(self) -> None:
        self.create("cities", [{"value": json.dumps({"city": city})} for city in ("Köln", "Bonn")])
        self.page.goto("/topics/cities")
        expect(self.rows).to_have_count(2)
        self.main.get_by_role("searchbox").fill("Köln")
        expect(self.rows).to_have_count(1)
        self.row('{"city": "Köln"}').click()
        expect(self.dialog).to_contain_text('"city": "Köln"')
        self.shot("records-unescaped")
        self.click("Show escapes")
        expect(self.dialog).to_contain_text(r'"city": "K\u00f6ln"')

    def test_the_listed_records_are_sorted_by_a_column(self) -> None:
        totals = {"a": 2**53 + 1, "b": -5, "c": 1.5, "d": None, "e": 1.25, "f": 2**53, "g": "none", "h": 10}
        self.create("totals", [{"key": key, "value": {"total": total}} for key, total in totals.items()])
        self.page.goto('/topics/totals?columns=[["value","total"]]')
        keys = self.main.locator("td.key")
        for title, order in ("total", "bechfagd"), ("total", "gafhcebd"), ("total", "hgfedcba"), ("Key", "abcdefgh"), ("Size", "hbcedgfa"):
            self.main.get_by_role("columnheader").get_by_text(title, exact=True).click()
            expect(keys).to_have_text(list(order))
        self.page.reload()
        expect(keys).to_have_text(list("hbcedgfa"))
        expect(self.main.get_by_role("columnheader", name="Size")).to_have_attribute("aria-sort", "ascending")
        expect(self.main).not_to_contain_text("Sorted among")
        self.create_orders("paged", 300)
        self.page.goto("/topics/paged")
        self.click("Offset")
        self.sees(re.compile(r"Sorted among the \d+ records in this list"))
        self.shot("records-sorted")

    def test_produce_chooses_the_schema_and_warns_of_text(self) -> None:
        self.create("visits")
        schema = {"type": "record", "name": "Visit", "fields": [{"name": "day", "type": {"type": "int", "logicalType": "date"}}]}
        self.assertEqual(self.registry.post("/subjects/visits-value/versions", {"schema": json.dumps(schema)}).status, 200)
        self.page.goto("/topics/visits")
        self.click("Produce")
        self.submit("Produce", {"Value": '{"day": "2024-03-01"}'})
        self.sees('avro {"day":"2024-03-01"}')
        self.click("Produce")
        self.fill({"Value format": "Text"})
        expect(self.dialog).to_contain_text("The subject visits-value has a schema.")
        self.shot("records-produce-warning")

    def test_a_range_is_copied(self) -> None:
        self.create_orders("original")
        self.create("replayed")
        self.page.goto("/topics/original")
        self.fill({"Start": "Offset", "Offset": "10", "End": "Offset", "Last offset": "19"}, self.main)
        expect(self.rows).to_have_count(10)
        self.click("Copy to")
        self.fill({"To topic": "replayed"})
        self.shot("records-copy")
        self.click("Copy", self.dialog)
        expect(self.dialog).to_contain_text("Copied 10 records to replayed.")
        self.follow("replayed")
        expect(self.page.get_by_role("heading", level=1)).to_have_text("replayed")
        expect(self.dialog).to_have_count(0)
        expect(self.rows.first).to_contain_text("order-19")

    def test_a_copy_that_is_stopped_or_fails_says_how_many_it_wrote(self) -> None:
        self.create("uneven", [{"value": "small"}] * 25 + [{"value": "large" * 1000}])
        self.create("stopped")
        self.create("strict", **{"max.message.bytes": "2000"})
        held: list[Route] = []
        self.page.route("**/copy?*", lambda route: held.append(route))

        def release() -> None:
            until(PATIENCE, "a request", lambda: self.page.evaluate("true") and held)
            route = held.pop()
            route.continue_(url=f"{route.request.url}&limit=10")

        self.page.goto("/topics/uneven")
        self.click("Copy to")
        self.fill({"To topic": "stopped"})
        self.click("Copy", self.dialog)
        release()
        expect(self.dialog).to_contain_text("Written so far: 10 records")
        self.shot("records-copy-progress")
        self.click("Stop", self.dialog)
        release()
        expect(self.dialog).to_contain_text("Stopped after writing 20 records")
        self.assertEqual(self.size("stopped"), 20)
        self.click("Done")
        self.click("Copy to")
        self.fill({"To topic": "strict"})
        self.click("Copy", self.dialog)
        for _ in range(3):
            release()
        expect(self.dialog).to_contain_text("The copy failed after writing 25 records. The record at offset 25 of partition 0 failed")
        self.shot("records-copy-failed")

    def test_an_export_is_imported_after_a_preview(self) -> None:
        self.create_orders("exported")
        self.create("imported")
        self.page.goto("/topics/exported")
        self.click("Export")
        with self.page.expect_download() as download:
            self.submit("Download", {"Format": "CSV"})
        self.page.goto("/topics/imported")
        self.click("Import")
        self.choose_file("values.jsonl", b'{"id": 1}')
        expect(self.dialog.get_by_role("alert")).to_contain_text("Line 1: the field 'id' is not allowed in a record")
        self.choose_file("exported.csv", download.value.path().read_bytes())
        expect(self.dialog.get_by_role("listitem").first).to_contain_text("order-0")
        self.shot("records-import")
        self.submit("Import 60 records")
        expect(self.rows.first).to_contain_text("order-59")

    def test_an_export_warns_before_it_omits_records_on_which_the_condition_fails(self) -> None:
        self.create("omitted", [{"value": text} for text in ('{"id": 1}', '{"id": "text"}')])
        self.page.goto("/topics/omitted?where=id%3E0")
        self.click("Export")
        self.dialog.get_by_role("button", name="Download").click()
        expect(self.dialog).to_contain_text("could not be evaluated for 1 record. Partition 0, offset 1")
        self.shot("records-export-warning")
        with self.page.expect_download() as download:
            self.submit("Download anyway")
        self.assertEqual([json.loads(line)["offset"] for line in download.value.path().read_text().splitlines()], [0])

    def test_a_read_only_console_filters_and_exports_but_does_not_write(self) -> None:
        self.create_orders("frozen")
        console = self.platform.start("console", {"highwater.console.read.only": "true"})
        self.page.goto(f"{console.url}/topics/frozen?where=id%3D3")
        expect(self.rows).to_have_count(1)
        self.page.set_viewport_size(PHONE)
        expect(self.main.get_by_label("Start")).to_be_hidden()
        self.click("Options")
        expect(self.main.get_by_label("Start")).to_be_visible()
        expect(self.main.locator(".toolbar .actions button")).to_have_text(["Live tail", "Refresh", "Options", "Columns", "Export"])

    def test_a_partition_without_a_leader_is_named_and_stops_an_export(self) -> None:
        cluster = self.enterContext(new_cluster(self.enterContext(tempfile.TemporaryDirectory()), BINARY, (1, 2, 3)))
        cluster.create_topic("solo", [[2], [1]])
        console = self.enterContext(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap)).start("console")
        cluster.end(2)
        self.page.goto(f"{console.url}/topics/solo")
        self.sees("Partition 0 has no leader, so its records are left out.")
        self.sees("No records to show")
        self.click("Export")
        self.click("Download")
        expect(self.dialog.get_by_role("alert")).to_contain_text("Partition 0 has no leader")
        self.shot("records-export-refused")
