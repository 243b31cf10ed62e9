"""schema_pairs.py COUNT SEED: prints pairs of Avro schemas as JSON Lines. The reader's is the writer's after random changes."""

import copy
import json
import random
import sys

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
LOGICAL = [
    {"type": "int", "logicalType": "date"},
    {"logicalType": "timestamp-micros", "type": "long"},
    {"type": "long", "logicalType": "timestamp-millis"},
    {"type": "string", "avro.java.string": "String"},
    {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 6},
]
PROMOTIONS = {"int": ["long", "float", "double"], "long": ["float", "double"], "float": ["double"], "bytes": ["string"], "string": ["bytes"]}
SCALAR_DEFAULTS = {"null": None, "boolean": True, "int": -7, "long": 2**62 + 1, "float": 1.5, "double": -2.5e-7, "bytes": "\x01\xff", "string": "é\n"}


def kind(schema):
    return "union" if isinstance(schema, list) else schema if isinstance(schema, str) else schema["type"]


def branch_key(schema):
    return schema.get("name", schema["type"]) if isinstance(schema, dict) else schema


def default_of(schema):
    """Raises KeyError for a reference to a named type."""
    match kind(schema):
        case "union":
            return default_of(schema[0])
        case "record":
            return {field["name"]: default_of(field["type"]) for field in schema["fields"]}
        case "enum":
            return schema["symbols"][-1]
        case "fixed":
            return "x" * schema["size"]
        case "array":
            return [default_of(schema["items"])]
        case "map":
            return {"k": default_of(schema["values"])}
    return SCALAR_DEFAULTS[kind(schema)]


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.count = 0
        self.lacks_alias = False

    def chance(self, probability):
        return self.random.random() < probability

    def name(self, prefix):
        self.count += 1
        return f"{prefix}{self.count}"

    def named(self, type_name):
        schema = {"name": self.random.choice(["a.", "a.", "a.b."]) + self.name("T"), "type": type_name}
        if self.chance(0.2):
            schema |= {"extra": {"z": 1.50, "a": [1e10]}, "doc": 'a "doc"'}
        return schema

    def union(self, branches):
        flat = [each for branch in branches for each in (branch if isinstance(branch, list) else [branch])]
        return list({branch_key(branch): branch for branch in flat}.values())

    def field(self, depth, outer):
        field = {"name": self.name("f"), "type": self.schema(depth, outer)}
        if self.chance(0.1):
            field["order"] = self.random.choice(["ascending", "descending", "ignore"])
        return self.with_default(field) if self.chance(0.6) else field

    def with_default(self, field):
        try:
            return field | {"default": default_of(field["type"])}
        except KeyError:
            return {key: value for key, value in field.items() if key != "default"}

    def record(self, depth, outer):
        schema = self.named("record")
        count = self.random.randint(0 if outer else 1, 5)
        return schema | {"fields": [self.field(depth - 1, [*outer, schema["name"]]) for _ in range(count)]}

    def schema(self, depth, outer):
        choice = self.random.randrange(13 if depth > 0 else 7)
        if choice < 4:
            return self.random.choice(PRIMITIVES)
        if choice == 4:
            return dict(self.random.choice(LOGICAL))
        if choice == 5:
            return self.named("enum") | {"symbols": self.random.sample("ABCDE", self.random.randint(1, 4))}
        if choice == 6:
            return self.named("fixed") | {"size": self.random.randint(0, 5)}
        if choice == 7:
            return {"type": "array", "items": self.schema(depth - 1, outer)}
        if choice == 8:
            return {"values": self.schema(depth - 1, outer), "type": "map"}
        if choice == 9:
            return self.record(depth, outer)
        if choice == 10 and outer:
            return ["null", self.random.choice(outer)]
        return self.union([self.schema(depth - 1, outer) for _ in range(self.random.randint(1, 4))])

    def changed(self, schema, rate, renamed):
        if isinstance(schema, list):
            branches = [self.changed(branch, rate, renamed) for branch in schema]
            if self.chance(rate):
                self.random.shuffle(branches)
            if self.chance(rate):
                branches = branches[1:] + [self.schema(0, [])] if self.chance(0.5) else [self.schema(0, []), *branches]
            return branches[0] if self.chance(rate / 3) and branches[0] in PRIMITIVES else self.union(branches)
        if isinstance(schema, str) and schema not in PRIMITIVES:
            return renamed.get(schema, schema)
        if self.chance(rate / 5):
            return self.schema(1, [])
        if isinstance(schema, str):
            schema = self.random.choice(PROMOTIONS[schema]) if schema in PROMOTIONS and self.chance(2 * rate) else schema
        else:
            self.change_in_place(schema, rate, renamed)
        return self.union(["null", schema]) if self.chance(rate / 2) else schema

    def change_in_place(self, schema, rate, renamed):
        if "name" in schema and self.chance(rate):
            old = schema["name"]
            moves = self.chance(0.3)
            renamed[old] = schema["name"] = "c." + old.rsplit(".")[-1] if moves else "a." + self.name("N")
            if self.chance(0.7):
                schema["aliases"] = [old]
            else:
                self.lacks_alias = True
        if "size" in schema and self.chance(rate / 2):
            schema["size"] += 1
        if "symbols" in schema and self.chance(2 * rate):
            schema["symbols"] = self.random.sample("ABCDE", self.random.randint(3, 5))
            if self.chance(0.5):
                schema["default"] = schema["symbols"][0]
        for key in ("items", "values"):
            if key in schema:
                schema[key] = self.changed(schema[key], rate, renamed)
        if "fields" in schema:
            self.change_fields(schema, rate, renamed)

    def change_fields(self, schema, rate, renamed):
        fields = []
        for field in schema["fields"]:
            if self.chance(rate / 2):
                continue
            field["type"] = self.changed(field["type"], rate, renamed)
            if self.chance(rate):
                field |= {"aliases": [field["name"]] if self.chance(0.7) else [], "name": self.name("g")}
            fields.append(self.with_default(field) if "default" in field else field)
        if self.chance(2 * rate):
            fields.insert(self.random.randint(0, len(fields)), self.field(2, []))
        if self.chance(rate):
            self.random.shuffle(fields)
        schema["fields"] = fields

    def pair(self):
        self.lacks_alias = False
        writer = self.record(3, []) if self.chance(0.8) else self.schema(3, [])
        reader = self.changed(copy.deepcopy(writer), self.random.choice([0.1, 0.2, 0.35]), {})
        return {"writer": json.dumps(writer), "reader": json.dumps(reader), "lacks_alias": self.lacks_alias}


if __name__ == "__main__":
    generator = Generator(int(sys.argv[2]))
    for _ in range(int(sys.argv[1])):
        print(json.dumps(generator.pair()))
