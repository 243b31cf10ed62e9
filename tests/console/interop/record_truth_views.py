"""What the views of records and schemas write is what they showed, and they claim nothing that they could not read."""

import json
import re
import struct
from datetime import UTC, datetime

from playwright.sync_api import expect

from tests.console import package_records
from tests.console.interop.fault_views import failing_server
from tests.console.interop.secured import SecuredTest
from tests.harness.schema_registry import ok, record, register
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until

ROW_OFFSETS = "td[data-title=Offset]"


def hex_field(content):
    return {"format": "hex", "text": content.hex()}


def lines(*records):
    return "\n".join(map(json.dumps, records)).encode()


class RecordTest(SecuredTest):
    def create(self, name, *records, partitions=1, config=None):
        ok(self.console.post("/api/topics", {"name": name, "partitions": partitions, "config": config or {}}))
        until(PATIENCE, name, lambda: self.console.get(f"/api/topics/{name}").json().get("records") == 0)
        if records:
            ok(self.console.post(f"/api/topics/{name}/import", lines(*records)))

    def stored(self, topic):
        """The bytes of each record's key and value, and its headers."""
        exported = map(json.loads, self.console.get(f"/api/topics/{topic}/export?key_format=hex&value_format=hex").text.splitlines())
        return [(*(one[part] and bytes.fromhex(one[part]["text"]) for part in ("key", "value")), one["headers"]) for one in exported]

    def field(self, label):
        return self.dialog.get_by_label(label, exact=True)

    def replace(self, label, old, new):
        text = self.field(label).input_value()
        self.assertIn(old, text)
        self.field(label).fill(text.replace(old, new, 1))

    def open_again(self, topic, offset=0):
        self.page.goto(f"/topics/{topic}?record=0-{offset}")
        self.click("Produce again")

    def choose_file(self, name, content):
        self.field("File").set_input_files({"name": name, "mimeType": "text/plain", "buffer": content})

    def refuses(self, text):
        expect(self.dialog.get_by_role("alert")).to_contain_text(text)


class Edits(RecordTest):
    def framed(self, package):
        return struct.pack(">bi", 0, self.platform.schema_id) + package_records.encode(package)

    def test_an_edit_of_another_field_keeps_the_branch_of_a_union(self):
        package = next(one for one in self.platform.packages if "source" not in one)
        self.create("edited-packages", {"key": package["package"], "value": hex_field(self.framed(package))})
        self.open_again("edited-packages")
        expect(self.field("Value")).to_have_value(re.compile(r'"origin": \{\s+"Binary": \{'))
        self.submit("Produce")
        self.open_again("edited-packages")
        self.replace("Value", f'"version": "{package["version"]}"', '"version": "99"')
        self.submit("Produce")
        self.assertEqual([value for _, value, _ in self.stored("edited-packages")],
                         [self.framed(package), self.framed(package), self.framed(package | {"version": "99"})])

    def test_the_shown_text_of_every_package_encodes_to_its_bytes(self):
        self.create("retyped-packages")
        ok(register(self.registry, "retyped-packages-value", json.dumps(package_records.SCHEMA)))
        shown = [json.loads(line) for line in self.console.get("/api/topics/packages/export").text.splitlines()]
        self.page.goto("/topics/retyped-packages")
        self.click("Import")
        self.choose_file("shown.jsonl", lines(*({"value": one["value"]["text"]} for one in shown)))
        self.submit(f"Import {len(shown):,} records")
        self.assertCountEqual([value for _, value, _ in self.stored("retyped-packages")], map(self.framed, self.platform.packages))

    def test_an_edit_keeps_line_ends_and_the_bytes_of_headers(self):
        headers = [{"key": "binary", "value": hex_field(b"\xff\0")}, {"key": "id", "value": hex_field(b"\1\2")}, {"key": "text", "value": " a\r\nb "}]
        self.create("line-ends", {"key": "k\r\n1", "value": "one\r\ntwo\nthree\rfour\r\n", "headers": headers})
        self.open_again("line-ends")
        for label, old, new in (("Key", "1", "2"), ("Value", "one", "zero\n1"), ("Value", "four", "4"), ("Headers", "binary", "renamed"),
                                ("Headers", "0102", "0103"), ("Headers", r"\nb", r"\nc")):
            self.replace(label, old, new)
        self.submit("Produce")
        key, value, headers = self.stored("line-ends")[1]
        self.assertEqual((key, value), (b"k\r\n2", b"zero\r\n1\r\ntwo\nthree\r4\r\n"))
        self.assertEqual([(one["key"], one["value"]["format"], one["value"]["text"]) for one in headers],
                         [("renamed", "hex", "ff00"), ("id", "hex", "0103"), ("text", "text", " a\r\nc ")])

    def test_a_uuid_must_be_one(self):
        self.create("uuids")
        ok(register(self.registry, "uuids-value", record(id={"type": "string", "logicalType": "uuid"})))
        self.page.goto("/topics/uuids")
        self.click("Produce")
        self.fill({"Value": '{"id": "zz"}'})
        self.click("Produce", self.dialog)
        self.refuses("field id: expected uuid")
        self.submit("Produce", {"Value": '{"id": "123e4567-e89b-42d3-a456-426614174000"}'})
        expect(self.rows).to_have_count(1)


class Transfers(RecordTest):
    def test_a_csv_with_the_column_exact_is_encoded_or_refused(self):
        self.create("exact")
        ok(register(self.registry, "exact-value", record(n="int")))
        self.page.goto("/topics/exact")
        self.click("Import")
        self.choose_file("bad.csv", b"key,value,exact\na,not json,\n")
        self.refuses("Line 2 does not match the schema of 'exact-value'")
        self.choose_file("good.csv", b'key,value,exact\na,"{""n"": 1}",\nb,,\n')
        self.submit("Import 2 records")
        expect(self.rows).to_contain_text(["null", 'avro {"n":1}'])

    def test_an_import_is_refused_before_it_writes_what_the_broker_would_refuse(self):
        self.create("compacted", config={"cleanup.policy": "compact", "max.message.bytes": "2000"})
        self.page.goto("/topics/compacted")
        self.click("Import")
        for bad, cause in ({"value": "b"}, "has no key"), ({"key": "b", "value": "b" * 2000}, "max.message.bytes"):
            self.choose_file("three.jsonl", lines({"key": "a", "value": "a"}, bad, {"key": "c", "value": "c"}))
            self.refuses(re.compile(f"Line 2: .*{cause}"))
            expect(self.dialog.get_by_role("button", name="Import", exact=True)).to_be_disabled()
        self.assertEqual(self.stored("compacted"), [])

    def test_an_import_that_failed_continues(self):
        self.create("continued", config={"max.message.bytes": "100000"})
        self.platform.add_user("importer")
        for operation in "Read", "Write":
            self.platform.allow("importer", operation, "--topic", "continued")
        values = [b"a", b"b" * 200_000, b"c"]
        self.log_in("importer")
        until(PATIENCE, "the rights", lambda: self.page.request.post("/api/topics/continued/import?check=true", data={"value": "a"}).ok)
        self.page.goto("/topics/continued")
        self.click("Import")
        self.choose_file("three.txt", b"\n".join(values))
        expect(self.dialog).to_contain_text("The settings of topic 'continued' could not be read")
        self.click("Import 3 records")
        self.refuses("The record in line 2 failed")
        expect(self.dialog).to_contain_text("Another attempt skips them.")
        self.shot("records-import-failed")
        self.platform.tool("configs", "--alter", "--topic", "continued", "--add-config", "max.message.bytes=1000000")
        until(PATIENCE, "the new limit", lambda: self.console.post("/api/topics/continued/records", {"key": "probe", "value": "p" * 200_000}).status == 200)
        self.dialog.get_by_role("button", name="Import the remaining").click()
        expect(self.page.get_by_text("Imported 3 records")).to_be_visible()
        self.assertCountEqual([value for key, value, _ in self.stored("continued") if not key], values)

    def test_an_import_without_a_response_is_not_offered_again(self):
        self.create("unanswered")
        self.page.goto("/topics/unanswered")
        self.click("Import")
        self.choose_file("one.txt", b"a")
        button = self.dialog.get_by_role("button", name="Import 1 record")
        expect(button).to_be_enabled()
        self.page.route("**/import?*", lambda route: route.abort())
        button.click()
        expect(self.dialog).to_contain_text("It is unknown how many records of one.txt were written.")
        expect(button).to_be_disabled()

    def test_a_copy_does_not_pretend_to_keep_timestamps(self):
        self.create("dated", {"value": "a"})
        self.create("append-time", config={"message.timestamp.type": "LogAppendTime"})
        self.page.goto("/topics/dated")
        self.click("Copy to")
        self.fill({"To topic": "append-time"})
        self.click("Copy", self.dialog)
        self.refuses("LogAppendTime")
        self.assertEqual(self.stored("append-time"), [])
        self.fill({"Timestamps": "Set to now"})
        self.click("Copy", self.dialog)
        expect(self.dialog).to_contain_text("Copied 1 record")


class Searches(RecordTest):
    def test_a_search_and_an_export_name_the_failure_of_the_registry(self):
        port = free_port()
        self.enterContext(failing_server(port))
        console = self.platform.start("console", {"schema.registry.url": f"http://127.0.0.1:{port}"})
        self.addCleanup(console.kill)
        self.assertTrue(self.page.request.post(f"{console.url}/api/login", data={"user": "admin", "password": "secret"}).ok)
        self.page.goto(f"{console.url}/topics/packages")
        self.sees(re.compile("Some values are shown as bytes.*An injected failure"))
        self.main.get_by_role("searchbox").fill("installed_size")
        self.sees(re.compile("could not be evaluated for 3,000 records.*An injected failure"))
        self.sees("Some records could not be searched")
        self.click("Export")
        self.click("Download")
        self.refuses(re.compile("The filter needs Schema Registry.*An injected failure"))

    def test_a_tail_shows_a_partition_that_is_added(self):
        self.create("widened", {"value": "first"})
        with self.page.expect_response("**/tail?*"):
            self.page.goto("/topics/widened?live=true")
        ok(self.console.post("/api/topics/widened/partitions", {"total": 2}))
        until(PATIENCE, "the partition", lambda: self.console.post("/api/topics/widened/records", {"value": "added", "partition": 1}).status == 200)
        expect(self.rows).to_contain_text(["added", "first"])

    def test_a_condition_finds_text_that_json_has_escaped(self):
        self.create("escaped", *({"value": json.dumps({"city": city})} for city in ("Köln", "Bonn")))
        self.page.goto("/topics/escaped")
        self.fill({"Where": "value LIKE '%Köln%'"}, self.main)
        self.page.keyboard.press("Enter")
        expect(self.rows).to_have_text([re.compile("Köln")])

    def test_a_typed_date_selects_only_the_records_of_its_range(self):
        days = [datetime(2024, 3, day, 12, tzinfo=UTC).isoformat() for day in (1, 15, 2, 20)]
        self.create("unordered", *({"value": "x", "timestamp": day} for day in days), config={"retention.ms": "-1"})
        self.page.goto("/topics/unordered")
        self.fill({"Start": "Time"}, self.main)
        field = self.main.get_by_label("Time", exact=True)
        field.focus()
        self.page.keyboard.type("03102024", delay=50)
        expect(field).to_have_value(re.compile("^2024-03-10T"))
        expect(self.main.locator(ROW_OFFSETS)).to_have_text(["1", "3"])
        self.page.reload()
        expect(field).to_have_value(re.compile("^2024-03-10T"))

    def test_a_search_that_goes_further_counts_each_record_once(self):
        self.page.goto("/topics/packages?where=ROWOFFSET%20%25%2024%20%3D%200")
        for shown in 50, 100:
            expect(self.rows).to_have_count(shown)
            self.click("Search further")
        self.sees(", 3,000 searched")
        expect(self.main.get_by_role("button", name="Search further")).to_have_count(0)

    def test_back_closes_a_record(self):
        self.page.goto("/topics")
        self.follow("packages")
        for close in self.page.go_back, lambda: self.click("Close"):
            self.rows.first.get_by_role("button").click()
            expect(self.dialog).to_contain_text("avro")
            close()
            expect(self.dialog).to_have_count(0)
            expect(self.page).to_have_url(re.compile("/topics/packages$"))
        self.page.go_back()
        expect(self.page).to_have_url(re.compile("/topics$"))


class Subjects(RecordTest):
    def test_a_blank_is_trimmed_from_a_subject_or_refused(self):
        self.page.goto("/schemas")
        self.click("Register schema")
        self.fill({"Subject": "blank -value", "Schema": '"string"'})
        self.click("Register", self.dialog)
        self.refuses("has a blank")
        self.submit("Register", {"Subject": " blank-value "})
        self.assertEqual([name for name in ok(self.registry.get("/subjects")) if "blank" in name], ["blank-value"])

    def test_the_scale_of_a_decimal_is_compatible_as_in_confluents_registry(self):
        def priced(scale):
            return record(price={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": scale})

        ok(register(self.registry, "scaled-value", priced(2)))
        self.page.goto("/schemas/scaled-value")
        self.click("New version")
        self.submit("Register", {"Schema": priced(4)})
        self.sees("2 versions")

    def test_a_new_version_does_not_undo_one_that_was_registered_meanwhile(self):
        ok(register(self.registry, "raced-value", record(a="int")))
        self.page.goto("/schemas/raced-value")
        self.click("New version")
        ok(register(self.registry, "raced-value", record(a="int", b=("int", 0))))
        self.fill({"Schema": record(a="int", c=("int", 0))})
        self.click("Register", self.dialog)
        self.refuses("Version 2 was registered while you edited version 1.")
        self.assertEqual(ok(self.registry.get("/subjects/raced-value/versions")), [1, 2])

    def test_the_default_level_leaves_the_other_settings_of_a_subject(self):
        ok(register(self.registry, "leveled-value", '"string"'))
        ok(self.registry.put("/config/leveled-value", {"compatibility": "FULL", "normalize": True}))
        self.page.goto("/schemas/leveled-value")
        self.click("Compatibility Full")
        self.submit("Save", {"Level": "The default"})
        self.assertEqual(ok(self.registry.get("/config/leveled-value")), {"compatibilityLevel": "BACKWARD", "normalize": True})
