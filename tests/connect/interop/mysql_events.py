"""Runs Debezium on Apache's worker and our source on ours over the same MySQL and the same MariaDB, and compares keys, headers, schemas and values."""

import argparse
import contextlib
import json
import os
import re
import sys

from tests.connect.interop.debezium_events import differences, parsed
from tests.connect.interop.mysql_workload import CHANGES, TABLES, VARIANTS, setup
from tests.harness import downloads
from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.mysql import MySql
from tests.harness.paths import BINARY
from tests.harness.services import Platform

CLOCKS = ("ts_ms", "ts_us", "ts_ns")
# Where Debezium changes data, as docs/dev/formats/connector-types.md lists it: the end of the path, and our value.
FAULTS = {
    r"faults.*after.float_": ("1.2345678", "16777215.0"),
    r"faults.*real_(.type)?": ("double", "1.23456789012345"),
    r"faults.*integer_unsigned_(.type)?": ("int64", "4294967295"),
    r"faults.*after.tinyint_1_": ("True",),
    r"faults.*after.datetime_": ("-12219724800000",),
    r"faults.*after.enum_a_b_c_": ("a,b",),
    r"faults.*after.varchar_2_character_set_latin1_": ("\x81",),
    r"varchar_9_default_it_s_.default(ValueExpression)?": ("it's",),
    r"bigint_default_9007199254740993_.default": ("9007199254740993",),
    r"zeros.*after.year_": ("0",),
    r"zeros.*after.timestamp_null_": ("None",),
    r"article(.optional)?": ("True", "None"),
    r"^mariadb.*(before|after).uuid_": ("123e4567-e89b-12d3-a456-426655440000",),
    r"^mariadb.*after.varchar_20_character_set_cp932_": ("日本①",),
}


def capture(database, labs):
    """The records of each lab by topic."""
    database.sql(setup(database.flavor, "before"))
    for side, lab in labs.items():
        for variant, (tables, config) in VARIANTS.items():
            name = f"{database.flavor}_{variant}"
            history = {"schema.history.internal.kafka.topic": f"{name}-history", "schema.history.internal.kafka.bootstrap.servers": lab.bootstrap}
            defaults = {"highwater.copy": "false", "enable.time.adjuster": "true"}  # Debezium's
            lab.create(name, database.source(f"{side}_{name}", tables) | defaults | history | config | {"topic.prefix": name, "highwater.incomplete.tables": ".*"})

    def wait_for(topic, words, variants=VARIANTS):
        for side, lab in labs.items():
            for name in (f"{database.flavor}_{variant}.{topic}" for variant in variants):
                lab.wait(f"{words} in {name} of {side}", lambda lab=lab, name=name: any(
                    words in (record["payload"] or "") for record in lab.consume(name)), seconds=600, interval=1)

    wait_for("shop.zz_marks", '"mark":"before"')
    database.sql(setup(database.flavor, "after") + CHANGES)
    wait_for("shop.zz_marks", '"the end"')
    wait_for("transaction", "shop.zz_marks", ["other"])
    topics = [f"{database.flavor}_{variant}{suffix}" for variant in VARIANTS for suffix in ("", ".transaction", *(f".shop.{table}" for table in TABLES))]
    server = "no UUID" if database.is_mariadb else database.value("SELECT @@server_uuid")
    records = {side: json.loads(json.dumps({topic: [parsed(record) for record in lab.consume(topic)] for topic in topics}).replace(server, "SERVER"))
               for side, lab in labs.items()}
    for lab in labs.values():
        lab.delete_all()
    return records


def without_clocks(record):
    event = (record["value"] or {}).get("payload") or {}
    for part in (event, event.get("source") or {}):
        part |= {name: "clock" for name in CLOCKS if part.get(name)}
        if part.get("snapshot", "") is None:
            part["snapshot"] = "false"  # Debezium leaves it to the field's default
    return record


def corrected(topic, records):
    """Debezium's records with a TIMESTAMP's default in UTC, and with bounds for exactly the transactions that have events."""
    records = json.loads(re.sub("2024-03-01(.)02:55:01", r"2024-02-29\g<1>21:25:01", json.dumps(records)))
    if not topic.endswith(".transaction"):
        return records
    counted = {record["key"]["payload"]["id"] for record in records if record["value"]["payload"]["event_count"]}
    return [record for record in records if record["key"]["payload"]["id"] in counted]


def is_fault(line):
    return any(re.search(f"{path}: ours {re.escape(repr(value))}, ", line) for path, values in FAULTS.items() for value in values)


def compare(ours, theirs):
    found = []
    for topic in theirs:
        own, records = ours[topic], corrected(topic, theirs[topic])
        if topic == "mariadb_other.transaction":  # Debezium does not end that of a TRUNCATE
            truncation = next(record["value"]["payload"] for record in theirs["mariadb_other.shop.keyless"] if record["value"]["payload"]["op"] == "t")
            own = [record for record in own if record["key"]["payload"]["id"] != truncation["transaction"]["id"]]
        found += [f"{topic}: {len(own)} records, Debezium {len(records)}"] * (len(own) != len(records))
        found += [f"{topic}{line}" for pair in zip(own, records) for line in differences(*map(without_clocks, pair))]
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--flavors", default="mysql,mariadb")
    parser.add_argument("--keep", help="a folder for the records of both sides; if it has Debezium's already, Debezium is not run")
    arguments = parser.parse_args()
    settings = worker_settings("events") | {"value.converter.replace.null.with.default": "false"}
    failed = False
    with contextlib.ExitStack() as stack:
        # The topic's name is a part of the schemas, so each side has its own broker.
        platform = stack.enter_context(Platform(arguments.binary))
        labs = {"ours": Lab(platform.bootstrap, platform.start("connect", settings))}
        for flavor in arguments.flavors.split(","):
            records = {}
            if arguments.keep and os.path.exists(path := f"{arguments.keep}/{flavor}-theirs.json"):
                with open(path, encoding="utf-8") as file:
                    records["theirs"] = json.load(file)
            elif "theirs" not in labs:
                other = stack.enter_context(Platform(arguments.binary))
                labs["theirs"] = Lab(other.bootstrap, ApacheWorker(other, arguments.jars, settings | {"plugin.path": downloads.installed("debezium-mysql")}))
            with MySql(flavor, gtids=True, options=["--default-time-zone=+05:30"]) as database:
                records |= capture(database, {side: lab for side, lab in labs.items() if side not in records})
            for side in records if arguments.keep else ():
                with open(f"{arguments.keep}/{flavor}-{side}.json", "w", encoding="utf-8") as file:
                    json.dump(records[side], file)
            every = compare(records["ours"], records["theirs"])
            found = [line for line in every if not is_fault(line)]
            total = sum(map(len, records["theirs"].values()))
            print("\n".join([*dict.fromkeys(found), f"{flavor}: {total} records, {len(found)} differences from Debezium {downloads.DEBEZIUM}, "
                                                    f"besides {len(every) - len(found)} from its known faults"]))
            failed |= bool(found)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
