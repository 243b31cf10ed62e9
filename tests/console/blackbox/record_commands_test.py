"""`highwater consume` decodes and searches as the console does, and `highwater produce` reads what it prints."""

import json
import os
import random
import re
import socket
import subprocess
import unittest
import urllib.parse
from typing import Any

from tests.harness.paths import BINARY, DOCS
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until

VISIT = {"type": "record", "name": "Visit", "fields": [
    {"name": "city", "type": "string"}, {"name": "day", "type": {"type": "int", "logicalType": "date"}}]}
VISITS = '{"city":"Köln","day":"2026-03-01"}\n{"city":"Bonn","day":"2026-03-02"}\n'
SAMPLES = (None, b"", b"null", b" a ", "größe 😀".encode(), b"a\r\nb\n", b"\xff\xfe", b"\0\0\0\0\7x", b"\xef\xbb\xbfx", b"\xed\xa0\xbd",
           b'{"city": "K\\u00f6ln", "n": 1.50}', b'{"format":"hex","text":"00"}', bytes(range(256)), b"x" * 70_000)


def in_hex(data: bytes | None) -> dict[str, str] | None:
    return None if data is None else {"format": "hex", "text": data.hex()}


class RecordCommands(unittest.TestCase):
    platform: Platform
    registry: Service
    console: Service

    @classmethod
    def setUpClass(cls) -> None:
        cls.platform = cls.enterClassContext(Platform(BINARY))
        cls.registry = cls.platform.start("registry")
        cls.console = cls.platform.start("console", {"schema.registry.url": cls.registry.url})

    def run_tool(self, words: str, data: bytes | str = b"", status: int = 0, registry: str | None = None) -> tuple[str, str]:
        done = subprocess.run([BINARY, *words.split(), "-b", self.platform.bootstrap], capture_output=True, timeout=PATIENCE,
                              input=data.encode() if isinstance(data, str) else data,
                              env=os.environ | {"HIGHWATER_REGISTRY_URL": registry or self.registry.url})
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout.decode(errors="surrogateescape"), done.stderr.decode()

    def produce(self, words: str, data: bytes | str, status: int = 0) -> str:
        return self.run_tool(f"produce {words}", data, status)[1]

    def consume(self, words: str) -> str:
        output, warnings = self.run_tool(f"consume {words} -e")
        self.assertEqual(warnings, "")
        return output

    def create(self, topic: str, partitions: int = 1, records: list[Any] | None = None, **schemas: Any) -> None:
        self.run_tool(f"topic create {topic} -p {partitions} -c retention.ms=-1")
        until(PATIENCE, topic, lambda: self.console.get(f"/api/topics/{topic}").json().get("records") == 0)
        for part, schema in schemas.items():
            self.assertEqual(self.registry.post(f"/subjects/{topic}-{part}/versions", {"schema": json.dumps(schema)}).status, 200)
        if records:
            response = self.console.post(f"/api/topics/{topic}/import?schemas=false", "\n".join(map(json.dumps, records)))
            self.assertEqual(response.status, 200, response)

    def stored(self, topic: str, partitions: int = 1) -> list[bytes]:
        """As another client reads them. The size of a null is -1."""
        return [subprocess.run(["kcat", "-C", "-e", "-q", "-b", self.platform.bootstrap, "-t", topic, "-p", str(partition),
                                "-f", "%o %T %K %k %S %s %h\n"], capture_output=True, check=True, timeout=PATIENCE).stdout
                for partition in range(partitions)]

    def exported(self, topic: str, text: str = "") -> list[Any]:
        response = self.console.get(f"/api/topics/{topic}/export?filter={urllib.parse.quote(text)}")
        self.assertEqual(response.status, 200, response)
        return sorted(map(json.loads, response.body.splitlines()), key=lambda record: (record["partition"], record["offset"]))

    def closed_port(self) -> str:
        reserved = self.enterContext(socket.socket())
        reserved.bind(("127.0.0.1", 0))
        return f"http://127.0.0.1:{reserved.getsockname()[1]}"

    def test_the_page_runs_as_printed(self) -> None:
        commands = "".join(re.findall(r"(?s)```sh\n(.*?)```", (DOCS / "tools/records.md").read_text(encoding="utf-8")))
        script = f'highwater() {{ "{BINARY}" "$@" -b {self.platform.bootstrap}; }}\n{commands}'
        done = subprocess.run(["bash", "-eo", "pipefail", "-c", script], capture_output=True, text=True, timeout=PATIENCE,
                              env=os.environ | {"HIGHWATER_REGISTRY_URL": self.registry.url})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(done.stdout.startswith('{"city": "Köln"}\n'), done.stdout)
        self.assertEqual(self.stored("visits-copy"), self.stored("visits"))

    def test_the_json_of_consume_gives_an_equal_topic(self) -> None:
        choose = random.Random(1).choice
        headers = [[], [{"key": "h", "value": None}, {"key": "h", "value": ""}], [{"key": "", "key_base64": "/w==", "value": in_hex(b"\0\xff")}]]
        self.create("original", 3, [
            {"partition": choose((0, 1, 2)), "offset": 0, "timestamp": choose((0, 1, 1_709_294_400, 1_709_294_400_123)), "key": in_hex(key),
             "value": in_hex(value), "headers": choose(headers)} for key in SAMPLES for value in SAMPLES])
        original = self.exported("original")
        self.assertEqual((len(original), min(record["timestamp"] for record in original)), (len(SAMPLES) ** 2, 0))
        lines = self.consume("original --json")
        sources = {"copy": lines.encode(), "windows": lines.replace("\n", "\r\n").encode("utf-8-sig"),
                   "imported": self.console.get("/api/topics/original/export").body}
        for topic, source in sources.items():
            self.create(topic, 3)
            output, _ = self.run_tool(f"produce {topic} --input json --json", source)
            self.assertEqual(json.loads(output), {"topic": topic, "written": len(original)})
            self.assertTrue(self.exported(topic) == original, topic)
            self.assertTrue(self.stored(topic, 3) == self.stored("original", 3), topic)

    def test_whole_records_become_values_only_on_request(self) -> None:
        self.create("events", records=[{"key": "k", "value": "v"}])
        self.create("archive")
        line = self.consume("events --json")
        output, error = self.run_tool("produce archive --json", line, 1)
        self.assertEqual(json.loads(output), {"topic": "archive", "written": 0})
        self.assertIn("add --input json", error)
        self.assertNotIn("Warning", self.produce("archive --input text", line))
        self.assertEqual(self.consume("archive"), line)

    def test_partitions_and_times_are_kept_or_ignored(self) -> None:
        lines = "".join(json.dumps({"partition": partition, "timestamp": 5, "key": "k", "value": "v"}) + "\n" for partition in (1, 0, 2))
        for topic, partitions in ("one", 1), ("two", 2), ("keyed", 2):
            self.create(topic, partitions)
        self.assertRegex(self.produce("one --input json", lines), r"\AWarning: topic 'one' has one partition.*\n3 records written")
        self.assertRegex(self.produce("two --input json", lines, 1), r"2 records written.*\nLine 3: .*no partition 2.*--ignore partition")
        self.assertIn("without a timestamp", self.produce("one --input json", '{"offset": 0, "timestamp": -1, "value": "v"}'))
        self.run_tool("topic create expiring")
        self.assertRegex(self.produce("expiring --input json", lines, 1), r"0 records written.*\nLine 1: .*retention.ms.*--ignore timestamp")
        self.produce("expiring --input json --ignore timestamp", lines)
        self.produce("keyed --input json --ignore partition --ignore timestamp -H source=copy", lines)
        self.produce("keyed -k : -H source=copy", "k:v")
        records = [json.loads(line) for line in self.consume("keyed --json").splitlines()]
        self.assertEqual([(record["partition"], record["timestamp"] > 5, record["headers"]) for record in records],
                         [(records[-1]["partition"], True, [{"key": "source", "value": "copy"}])] * 4)

    def test_a_line_that_is_no_record_is_refused(self) -> None:
        self.create("strict")
        for options, line, words in (
                ("", '{"city": "Köln"}', "Line 2: the field 'city' is not allowed in a record.*leave out --input json"),
                ("", '{"value": "a"', "Line 2: invalid JSON"), ("", '{"value": "?", "value_encoding": "base64"}', "not base64"),
                ("", '{"value": "a", "timestamp": 1709294400}', "looks like seconds"),
                ("", '{"value": {"format": "AVRO", "text": "1"}}', "needs --schema"), ("-k :", "", "cannot be combined"),
                ("--ignore key", "", "partition or timestamp"), ("--input csv", "", "text, json or bytes")):
            self.assertRegex(self.produce(f"strict --input json {options}", f"\n{line}\n", 1), words)
        self.assertEqual(self.consume("strict"), "")

    def test_decoded_records_are_encoded_again(self) -> None:
        for topic in "typed", "retyped", "readable":
            self.create(topic, key="string", value=VISIT)
        self.produce("typed --schema -k |", '"\\"a\\""|{"city":"Köln","day":20513}\n"1"|null\n')
        for topic, option in ("retyped", "--schema"), ("readable", "--decode"):
            self.assertNotIn("Warning", self.produce(f"{topic} --input json --schema", self.consume(f"typed {option} --json")))
            self.assertEqual(self.stored(topic), self.stored("typed"))
        self.create("unkeyed", value=VISIT)
        self.assertIn("no schema for keys", self.produce("unkeyed --input json --schema", self.consume("typed --schema --json")))
        self.create("plain")
        self.assertIn("written as JSON text", self.produce("plain --input json", self.consume("typed --decode --json")))
        self.produce("retyped --input json --schema", self.consume("plain -c 1 --json") + self.consume("typed -c 1 --json"))
        self.assertEqual(self.consume("retyped --last 2 --schema -k |"), '"\\"a\\""|{"city":"Köln","day":20513}\n' * 2)

    def test_produce_refuses_plain_text_for_a_topic_with_a_schema(self) -> None:
        self.create("forgotten", key="long", value=VISIT)
        self.assertRegex(self.produce("forgotten", VISITS, 1), r"0 records written.*\nLine 1: the subject 'forgotten-value' .* add --schema")
        self.assertIn("2 records", self.produce("forgotten --ignore schema", VISITS))
        self.assertIn("'forgotten-key'", self.produce("forgotten -k : -Z", "1:", 1))
        self.assertNotIn("Warning", self.produce("forgotten --input text", VISITS) + self.produce("forgotten --schema", VISITS))
        self.assertNotIn("Warning", self.produce("forgotten --input json", self.consume("forgotten --last 2 --json")))
        self.create("schemaless")
        self.assertNotIn("Warning", self.produce("schemaless", VISITS))
        self.assertNotIn("Warning", self.run_tool("produce forgotten", VISITS, registry=self.closed_port())[1])
        self.assertIn("cannot tell", self.produce(f"forgotten --registry {self.closed_port()}", VISITS, 1))

    def test_produce_takes_text_as_editors_save_it(self) -> None:
        self.create("saved", value=VISIT)
        for options in "--input text", "--schema":
            self.assertIn("2 records", self.produce(f"saved {options}", VISITS.replace("\n", "\r\n").encode("utf-8-sig")))
            self.assertIn("iconv -f UTF-16", self.produce(f"saved {options}", VISITS.encode("utf-16"), 1))
        self.assertEqual(self.consume("saved --decode"), VISITS * 2)
        self.create("binary")
        self.assertIn("--input bytes", self.produce("binary", b"\xff\xfe\x00\xdc\n\0", 1))
        self.produce("binary --input bytes", b"\xff\xfe\x01\n")
        self.produce("binary", b"a\0b\0c\0d\0\n")
        self.assertEqual(self.consume("binary --decode"), "0xfffe01\n0x6100620063006400\n")

    def test_the_console_and_consume_find_and_show_the_same(self) -> None:
        self.create("python", records=[{"value": json.dumps(json.loads(line), separators=(",", ":"))} for line in VISITS.splitlines()])
        self.create("avro", value=VISIT)
        self.produce("avro --schema", VISITS)
        for topic in "python", "avro":
            for text, offset in ("Köln", 0), ("2026-03-02", 1):
                self.assertEqual([record["offset"] for record in self.exported(topic, text)], [offset])
                self.assertEqual(json.loads(self.consume(f"{topic} --find {text} --json"))["offset"], offset)
                value = self.console.get(f"/api/topics/{topic}/record?partition=0&offset={offset}").json()["value"]
                self.assertEqual(value.get("unescaped", value["text"]), VISITS.splitlines()[offset])
            self.assertEqual(self.consume(f"{topic} --decode"), VISITS)
            self.assertEqual(json.loads(self.consume(f"{topic} --decode --json --find bonn -c 1"))["value"], {"city": "Bonn", "day": "2026-03-02"})
            self.assertEqual(self.consume(f"{topic} --find Paris"), "")
        self.assertEqual(self.consume("python --find Köln"), '{"city":"K\\u00f6ln","day":"2026-03-01"}\n')
        self.assertEqual(self.consume("avro --schema --find Köln"), '{"city":"Köln","day":20513}\n')

        down = self.closed_port()
        self.assertEqual(self.run_tool("consume python -e --decode --find day", registry=down), (VISITS, ""))
        self.assertIn("may be incomplete: 2 values", self.run_tool("consume avro -e --find 2026", status=1, registry=down)[1])
        self.assertRegex("".join(self.run_tool("consume avro -e --decode", registry=down)), r"\A0x00.*\n0x00.*\nWarning: .*printed as bytes.*\n\Z")

    def test_json_in_a_string_is_searched_too(self) -> None:
        events = "".join(json.dumps({"payload": json.dumps({"city": city})}) + "\n" for city in ("Bonn", "Köln"))
        self.create("outbox", value={"type": "record", "name": "Event", "fields": [{"name": "payload", "type": "string"}]})
        for options in "--input text", "--schema":
            self.produce(f"outbox {options}", events)
        self.assertEqual([record["offset"] for record in self.exported("outbox", "Köln")], [1, 3])
        self.assertEqual([json.loads(line)["offset"] for line in self.consume("outbox --find Köln --json").splitlines()], [1, 3])

    def test_a_search_says_that_the_registry_lacks_a_schema(self) -> None:
        self.create("foreign", records=[{"value": in_hex(b"\0\0\1\0\0\2")}])
        self.assertRegex(self.run_tool("consume foreign -e --find 2026", status=1)[1], r"foreign-0 at offset 0 .*\n.*may be incomplete: 1 value ")


if __name__ == "__main__":
    unittest.main()
