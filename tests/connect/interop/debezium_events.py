"""Runs Debezium on Apache's worker and our source on ours over the same changes, and compares keys, headers, schemas and values."""

import argparse
import json
import sys

from tests.harness import downloads
from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.postgres import Postgres, literal
from tests.harness.paths import BINARY
from tests.harness.services import Platform

# Type: two values.
COLUMNS = {
    "boolean": ("t", "f"), "smallint": ("1", "-32768"), "integer": ("2", "-2147483648"), "bigint": ("3", "9223372036854775807"), "oid": ("4", "4294967295"),
    "real": ("1.1", "NaN"), "double precision": ("1e300", "-Infinity"), "numeric(10,2)": ("12.30", "-0.01"), "numeric(30)": ("1", "1" + "0" * 25),
    "numeric": ("1.25", "-100.500"), "money": ("12.34", "0.01"), "text": ("grüß\t\"\\\n😀", ""), "varchar(10)": ("a", "\\N"), "char(4)": ("ab", "abcd"),
    "bytea": ("\\x00ff", ""), "json": ('{"a":  1}', "[]"), "jsonb": ('{"b":[1,2]}', "null"), "xml": ("<a/>", "<b>c</b>"),
    "uuid": ("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "00000000-0000-0000-0000-000000000001"), "date": ("2024-02-29", "1969-12-31"),
    "time": ("13:25:01.123456", "00:00"), "time(3)": ("13:25:01.5", "23:59:59"), "timetz": ("13:25:01.25+02", "01:00:00+05"),
    "timestamp": ("2024-02-29 13:25:01.123456", "infinity"), "timestamp(3)": ("2024-02-29 13:25:01.5", "1969-12-31 23:59:59.999"),
    "timestamptz": ("2024-02-29 13:25:01.12+02", "1950-01-01 00:00:00+00"), "timestamptz(3)": ("2024-02-29 13:25:01.5+02", "2000-01-01 00:00:00+00"),
    "interval": ("1 year 2 months 3 days 04:05:06.789", "-1.5 seconds"), "inet": ("192.0.2.1", "2001:db8::/32"), "cidr": ("192.0.2.0/24", "10.0.0.0/8"),
    "macaddr": ("08:00:2b:01:02:03", "00:00:00:00:00:00"), "int4range": ("[1,5)", "empty"), "bit(1)": ("1", "0"), "bit(10)": ("1000000001", "0000000011"),
    "mood": ("sad", "glad"), "positive": ("1", "2"), "integer[]": ("{1,NULL,3}", "{}"), "text[]": ('{a,"b,\\"c",NULL}', '{""}'),
    "numeric(5,2)[]": ("{1.50}", "{-2.25,3.00}"), "uuid[]": ("{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}", "{}"), "date[]": ("{2024-02-29}", "{}"),
    "decimal": ("100", "0.0"), "timestamp(0)": ("infinity", "-infinity"), "timestamptz(0)": ("2024-02-29 13:25:01+02", "infinity"),
    "tsvector": ("a b", "c"), "hstore": ("a=>1,b=>NULL", ""), "point": ("(1.5,2)", "(0,-1e300)"),
}
LARGE = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) n)"
TABLES = f"""
CREATE EXTENSION hstore;
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE DOMAIN positive AS integer CHECK (VALUE > 0);
CREATE TABLE kinds (id int PRIMARY KEY, {", ".join(f'"{kind}" {kind}' for kind in COLUMNS)});
CREATE TABLE defaults (id serial PRIMARY KEY, name text NOT NULL, n int NOT NULL, day date NOT NULL, word varchar(9) DEFAULT 'word',
                       amount numeric(6,2) NOT NULL DEFAULT -1.5, flag boolean DEFAULT true, made timestamptz NOT NULL DEFAULT now(),
                       at timestamp DEFAULT CURRENT_TIMESTAMP, uid uuid DEFAULT gen_random_uuid());
CREATE TABLE toasted (b int, a int, n int, body text, raw bytea, doc jsonb, words text[], PRIMARY KEY (a, b));
CREATE TABLE whole (id int PRIMARY KEY, n int, body text);
CREATE TABLE keyless (n int);
ALTER TABLE whole REPLICA IDENTITY FULL;
ALTER TABLE keyless REPLICA IDENTITY FULL;
"""
CHANGES = """
UPDATE kinds SET integer = 7 WHERE id = 11; UPDATE kinds SET id = 20 WHERE id = 12; DELETE FROM kinds WHERE id = 13;
UPDATE defaults SET word = NULL WHERE id = 2; DELETE FROM defaults WHERE id = 1;
UPDATE toasted SET n = 1 WHERE a = 10; UPDATE whole SET n = 1 WHERE id = 10; DELETE FROM whole WHERE id = 10;
UPDATE keyless SET n = 11 WHERE n = 10; DELETE FROM keyless WHERE n = 11;
ALTER TABLE whole ADD added text; INSERT INTO whole VALUES (30, 0, 'a', 'b'); TRUNCATE keyless;
"""
NAMES = ("defaults", "keyless", "kinds", "toasted", "whole")
VARIANTS = {"plain": {}, "other": {"decimal.handling.mode": "string", "time.precision.mode": "connect", "tombstones.on.delete": "false",
                                   "interval.handling.mode": "string", "binary.handling.mode": "base64", "provide.transaction.metadata": "true",
                                   "field.name.adjustment.mode": "avro", "column.mask.with.3.chars": "public.defaults.name",
                                   "column.truncate.to.2.chars": "public.kinds.text", "skipped.operations": "none",
                                   # In base64, Debezium has null for an unchanged bytea, where we have the placeholder.
                                   "column.exclude.list": r"public\.kinds\.(xml|json),public\.toasted\.raw"}}
# Unless it is set, only Debezium replaces NULL.
UNWRAP = {"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState", "transforms.row.replace.null.with.default": "true"}
VARIANTS |= {"rows": UNWRAP} | {mode.replace("-", "_"): UNWRAP | {
    "transforms.row.delete.tombstone.handling.mode": mode, "transforms.row.add.fields": "op,table,source.db:origin", "transforms.row.add.headers": "op,source.schema"}
    for mode in ("drop", "rewrite", "rewrite-with-tombstone")}


def inserts(base):
    rows = (f"({base + n + 1}, {', '.join(literal(values[n]) if n < 2 else 'NULL' for values in COLUMNS.values())})" for n in range(3))
    return f"""INSERT INTO kinds VALUES {", ".join(rows)}; INSERT INTO defaults (name, n, day) VALUES ('a', 1, '2024-01-01');
               INSERT INTO toasted VALUES (1, {base}, 0, {LARGE}, {LARGE}::bytea, to_jsonb({LARGE}), ARRAY[{LARGE}]);
               INSERT INTO whole VALUES ({base}, 0, {LARGE}); INSERT INTO keyless VALUES ({base});"""


def parsed(record):
    headers = record.get("headers", [])
    # Debezium also adds __debezium.context.* headers, which name its task. Ours marks the changes of rows without a key.
    return {"key": record["key"] and json.loads(record["key"]), "value": record["payload"] and json.loads(record["payload"]),
            "headers": {name: text for name, text in zip(headers[::2], headers[1::2]) if ".context." not in name and name not in ("__highwater.op", "__highwater.types")}}


def comparable(record):
    """Without the time of processing, and for a snapshot without its position."""
    record = parsed(record)
    if record["value"] and "op" in (record["value"]["payload"] or {}):
        event = record["value"]["payload"]
        event |= dict.fromkeys(("ts_ms", "ts_us", "ts_ns"))
        if event["op"] == "r":
            event["source"] |= dict.fromkeys(("ts_ms", "ts_us", "ts_ns", "txId", "lsn", "sequence"))
        else:
            event["source"]["snapshot"] = event["source"]["snapshot"] or "false"  # Debezium leaves it to the field's default
            event["source"]["sequence"] = json.loads(event["source"]["sequence"])[1]
    return record


def differences(ours, theirs, path=""):
    if isinstance(ours, dict) and isinstance(theirs, dict):
        return [line for key in ours | theirs for line in differences(ours.get(key, "(none)"), theirs.get(key, "(none)"), f"{path}.{key}")]
    if isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        labels = (item.get("field", item.get("name", n)) if isinstance(item, dict) else n for n, item in enumerate(ours))
        return [line for label, left, right in zip(labels, ours, theirs) for line in differences(left, right, f"{path}.{label}")]
    return [] if ours == theirs else [f"{path}: ours {str(ours)[:200]!r}, Debezium's {str(theirs)[:200]!r}"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--jars", required=True)
    arguments = parser.parse_args()
    # The topic's name is a part of the schemas, so each side has its own broker.
    with Postgres() as database, Platform(arguments.binary) as platform, Platform(arguments.binary) as other:
        settings = worker_settings("events") | {"value.converter.replace.null.with.default": "false"}
        apache = ApacheWorker(other, arguments.jars, settings | {"plugin.path": downloads.installed("debezium")})
        labs = {"theirs": Lab(other.bootstrap, apache), "ours": Lab(platform.bootstrap, platform.start("connect", settings))}
        database.run(TABLES + inserts(0))
        defaults = {"highwater.copy": "false", "interval.handling.mode": "numeric"}  # Debezium's
        for side, lab in labs.items():
            for variant, config in VARIANTS.items():
                lab.create(variant, database.source(f"{side}_{variant}", "public.*") | defaults | config | {"topic.prefix": variant})
        for sql in (inserts(10) + CHANGES, None):
            for side, lab in labs.items():
                for variant in VARIANTS:
                    lab.wait(f"the events of {side}", lambda lab=lab, topic=f"{variant}.public.whole", sql=sql: any(
                        sql or '"added":"b"' in (record["payload"] or "") for record in lab.consume(topic)), seconds=300, interval=1)
            if sql:
                database.run(sql)
        for lab in labs.values():
            lab.wait("the truncation", lambda lab=lab: '"op":"t"' in lab.consume("other.public.keyless")[-1]["payload"], interval=1)
        found, total = [], 0
        for topic in (f"{variant}.public.{name}" for variant in VARIANTS for name in NAMES):
            ours, theirs = ([comparable(record) for record in labs[side].consume(topic)] for side in ("ours", "theirs"))
            total += len(theirs)
            found += [f"{topic}: {len(ours)} records, Debezium {len(theirs)}"] * (len(ours) != len(theirs))
            found += [f"{topic}{line}" for pair in zip(ours, theirs) for line in differences(*pair)]
    print("\n".join([*dict.fromkeys(found), f"{total} records with {len(COLUMNS)} column types: {len(found)} differences from Debezium {downloads.DEBEZIUM}"]))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
