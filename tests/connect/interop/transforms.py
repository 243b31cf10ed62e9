"""Every transform and predicate of Apache Kafka Connect, with many settings on many records, beside Apache's classes.

A case is a line of JSON: type, config, key and value as JsonConverter's envelopes, timestamp and header keys. Its result is the
changed record, a predicate's answer, "dropped", "error", or "invalid" for the settings."""

import argparse
import collections
import json
import subprocess
import sys
from pathlib import Path

from tests.harness.paths import built_program

PACKAGE = "org.apache.kafka.connect.transforms."
TIME = 1_700_000_123_456


def scalar(kind, field=None, **more):
    return {"type": kind, "optional": False, **({"field": field} if field else {}), **more}


def logical(name, kind, field=None, **more):
    return scalar(kind, field, name=f"org.apache.kafka.connect.data.{name}", version=1, **more)


def struct(*fields, **more):
    return {"type": "struct", "optional": False, "fields": list(fields), **more}


ADDRESS = struct(scalar("string", "city"), scalar("int32", "zip", optional=True, default=7), field="address", optional=True)
ORDER = struct(scalar("int64", "id"), scalar("string", "text", optional=True, default="12"), scalar("double", "ratio"), scalar("boolean", "flag"),
               logical("Timestamp", "int64", "at"), logical("Date", "int32", "day"), logical("Time", "int32", "hour"),
               logical("Decimal", "bytes", "cost", parameters={"scale": "2"}), scalar("bytes", "blob"), scalar("string", "when"),
               scalar("array", "tags", items=scalar("string")), ADDRESS, name="Order", version=2, doc="An order", parameters={"a": "b"})
ROW = {"id": 4_294_967_497, "text": "-5", "ratio": -300.75, "flag": True, "at": TIME, "day": 19_000, "hour": 3_600_001, "cost": "BNI=",
       "blob": "AAE=", "when": "2024-02-29 13:14", "tags": ["a"], "address": {"city": "Oslo", "zip": None}}
DATA = [None, *({"schema": schema, "payload": payload} for schema, payload in [
    (ORDER, ROW), ({**ORDER, "optional": True}, {**ROW, "text": None, "ratio": 1e30, "address": None, "at": -1}),
    (ORDER, {**ROW, "text": "x", "when": "never"}), ({**ORDER, "optional": True}, None),
    (struct(scalar("map", "m", keys=scalar("string"), values=scalar("int32"))), {"m": {"a": 1}}),
    (None, ROW), (None, {"id": None, "a.b": {"c": {"d": 1}, "e": {}}, "text": "TRUE"}), (None, [1]), (None, TIME), (None, "2024-02-29 13:14"),
    (scalar("int64"), TIME), (scalar("string", optional=True, default="1"), "77"), (scalar("float"), 2.5), (scalar("int8", name="small"), -3)])]
NO_DEFAULTS = {"replace.null.with.default": "false"}
FORMAT = {"format": "yyyy-MM-dd HH:mm"}
TYPES = ["int8", "int16", "int32", "int64", "float32", "float64", "boolean", "string"]

OF_KEYS_AND_VALUES = {
    "Cast": [*({"spec": spec} for kind in TYPES for spec in (kind, f"id:{kind},ratio:{kind},flag:{kind},at:{kind},day:{kind},hour:{kind},cost:{kind}",
                                                             f"text:{kind}, absent:{kind}", f"blob:{kind}")),
             {"spec": "text:INT32", **NO_DEFAULTS}, {"spec": "tags:string"}, {"spec": "bytes"}, {"spec": "int8,id:int8"}, {"spec": "a:b:c"}, {}],
    "ExtractField": [*({"field": name} for name in ("id", "text", "address", "absent", "a.b")), {"field": "text", **NO_DEFAULTS}, {},
                     *({"field": path, "field.syntax.version": "v2"} for path in ("address.zip", "`a.b`.c.d", "id.x", "`a.b", "address."))],
    "Flatten": [{}, {"delimiter": "_"}],
    "HeaderFrom": [{"fields": "id,text", "headers": "i,t", "operation": "move"}, {"fields": "address", "headers": "trace", "operation": "copy"},
                   {"fields": "text", "headers": "t", "operation": "move", **NO_DEFAULTS}, {"fields": "absent", "headers": "a", "operation": "copy"},
                   {"fields": "id,text", "headers": "i", "operation": "copy"}, {"fields": "id", "headers": "i", "operation": "drop"}],
    "HoistField": [{"field": "line"}, {}],
    "InsertField": [{"topic.field": "t!", "partition.field": "p?", "offset.field": "o", "timestamp.field": "ts", "static.field": "s", "static.value": "v"},
                    {"topic.field": "id"}, {"topic.field": "t", **NO_DEFAULTS}, {"static.field": "s"}, {}],
    "MaskField": [*({"fields": names} for names in ("id,text,ratio,flag,at,day,hour,tags,absent", "blob", "address", "m")),
                  *({"fields": "id,text,ratio", "replacement": text} for text in ("9", "1.5", "***")), {"fields": "cost", "replacement": "9.99"},
                  {"fields": "flag", "replacement": "1"}, {"fields": "text", **NO_DEFAULTS}, {}],
    "ReplaceField": [{"exclude": "blob,tags"}, {"include": "id,text,day", "exclude": "day", "renames": "id:key"}, {"renames": "id:text,text:id"},
                     {"include": "text", **NO_DEFAULTS}, {"renames": "id"}, {}],
    "SetSchemaMetadata": [{"schema.name": "Renamed"}, {"schema.version": "9", **NO_DEFAULTS}, {}],
    "TimestampConverter": [*({"field": name, "target.type": kind, **FORMAT} for name in ("", "at", "day", "hour", "when", "absent", "ratio")
                             for kind in ("string", "unix", "Date", "Time", "Timestamp")),
                           *({"field": name, "target.type": kind, "unix.precision": unit} for unit in ("seconds", "microseconds", "nanoseconds")
                             for name, kind in (("at", "unix"), ("id", "Timestamp"))),
                           {"target.type": "string"}, {"target.type": "unix", "format": "q"}, {"target.type": "epoch"}],
}
OF_RECORDS = {
    "ValueToKey": [{"fields": "text,id"}, {"fields": "text", **NO_DEFAULTS}, {"fields": "absent"}, {}],
    "InsertHeader": [{"header": "source", "value.literal": "the shop"}, {"header": "trace"}],
    "DropHeaders": [{"headers": "trace,absent"}, {}],
    "Filter": [{}],
    "RegexRouter": [{"regex": r"(\w+)\.(?<region>.*)", "replacement": "${region}-$1"}, {"regex": "orders", "replacement": "x"},
                    {"regex": ".*", "replacement": "$2"}, {"regex": "(", "replacement": "x"}],
    "TimestampRouter": [{}, {"topic.format": "${timestamp}/${topic}", "timestamp.format": "yyyy-ww'h'HH"}],
    "predicates.HasHeaderKey": [{"name": "trace"}, {}],
    "predicates.RecordIsTombstone": [{}],
    "predicates.TopicNameMatches": [{"pattern": "orders.*"}, {"pattern": "orders"}, {"pattern": "["}],
}


def cases():
    steps = [(f"{name}${part}", config) for name, configs in OF_KEYS_AND_VALUES.items() for config in configs for part in ("Key", "Value")]
    for name, config in steps + [(name, config) for name, configs in OF_RECORDS.items() for config in configs]:
        for index, data in enumerate(DATA):
            changed, other = ("key", "value") if name.endswith("$Key") else ("value", "key")
            yield {"type": PACKAGE + name, "config": config, changed: data, other: DATA[-1],
                   "timestamp": TIME if index % 5 != 3 else None, "headers": ["trace", "id", "trace"] if index % 2 else []}


def known_difference(test, ours, theirs):
    """Where Apache fails or loses data and we do not."""
    part = "key" if test["type"].endswith("$Key") else "value"
    schema = (test[part] or {}).get("schema")
    if "SetSchemaMetadata" in test["type"] and theirs == "error" and schema and schema["type"] != "struct":
        return "Apache's SetSchemaMetadata fails on anything but a struct"
    if not isinstance(ours, dict) or not isinstance(theirs, dict):
        return None
    if "TimestampConverter" in test["type"] and not schema and {**ours, part: "error"} == theirs:
        return "Apache's JsonConverter cannot write a time without a schema"
    if "Cast" in test["type"] and json.loads(json.dumps(ours).replace("1969-12-31T", "")) == theirs:
        return "Apache's Cast drops the date of a time before 1970"
    return None


def parse(line):
    # Java 17 prints this float32 with one digit more than it needs.
    return json.loads(line.replace("1.70000017E12", "1.7000002E12"))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--driver", default=built_program("transform_driver"))
    parser.add_argument("--jars", required=True)
    options = parser.parse_args()
    tests = list(cases())
    text = "".join(json.dumps(test) + "\n" for test in tests)
    java = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{options.jars}/*", str(Path(__file__).with_name("TransformDriver.java"))]
    theirs = [parse(line[1:]) for line in subprocess.check_output(java, input=text, text=True).splitlines() if line.startswith("=")]
    ours = [json.loads(line) for line in subprocess.check_output([options.driver], input=text, text=True).splitlines()]
    different = [(test, own, other) for test, own, other in zip(tests, ours, theirs, strict=True) if own != other]
    reasons = collections.Counter(known_difference(*each) for each in different)
    for test, own, other in different:
        if not known_difference(test, own, other):
            print(json.dumps({"case": test, "ours": own, "apache": other}))
    for reason, count in reasons.items():
        print(f"{count} cases: {reason or 'UNEXPLAINED'}")
    records = sum(isinstance(result, dict) for result in theirs)
    print(f"{len(tests) - len(different)} of {len(tests)} cases equal; {records} of them result in a record")
    return 1 if reasons[None] else 0


if __name__ == "__main__":
    sys.exit(main())
