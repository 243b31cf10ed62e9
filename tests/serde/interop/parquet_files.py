"""Describes Parquet schemas, and writes files with serde/parquet through the program parquet_write."""

import base64
import dataclasses
import json
import os
import subprocess

from tests.harness.paths import built_program

# In the order of parquet::Kind.
KINDS = "boolean int8 int16 int32 int64 float32 float64 decimal date time timestamp string enum json binary fixed uuid struct list map".split()
UNITS = ["ms", "us", "ns"]
CODECS = {"none": 0, "snappy": 1, "gzip": 2, "zstd": 6}
PROGRAM = os.environ.get("HIGHWATER_PARQUET_WRITE", built_program("parquet_write"))


@dataclasses.dataclass
class Node:
    name: str
    kind: str
    optional: bool = False
    children: list = dataclasses.field(default_factory=list)
    id: int | None = None
    precision: int = 0
    scale: int = 0
    length: int = 0
    unit: str = "ms"
    utc: bool = True

    def described(self):
        return vars(self) | {"kind": KINDS.index(self.kind), "unit": UNITS.index(self.unit), "children": [child.described() for child in self.children]}

    def leaves(self):
        return [leaf for child in self.children for leaf in child.leaves()] or [self]

    def arrow_field(self, pa):
        children = [child.arrow_field(pa) for child in self.children]
        plain = {"boolean": pa.bool_, "date": pa.date32, "enum": pa.string, "json": pa.string, "uuid": lambda: pa.binary(16),
                 "fixed": lambda: pa.binary(self.length), "time": lambda: (pa.time32 if self.unit == "ms" else pa.time64)(self.unit),
                 "decimal": lambda: (pa.decimal128 if self.precision <= 38 else pa.decimal256)(self.precision, self.scale),
                 "timestamp": lambda: pa.timestamp(self.unit, "UTC" if self.utc else None), "struct": lambda: pa.struct(children),
                 "list": lambda: pa.list_(*children), "map": lambda: pa.map_(*children)}
        return pa.field(self.name, (plain.get(self.kind) or getattr(pa, self.kind))(), self.optional)


def encoded(node, value):
    """A struct is a dictionary, and a map a list of pairs, as in pyarrow."""
    if value is None or isinstance(value, int | str):
        return value
    if node.kind == "struct":
        return [encoded(child, value[child.name]) for child in node.children]
    if node.kind == "list":
        return [encoded(node.children[0], item) for item in value]
    if node.kind == "map":
        return [encoded(child, item) for pair in value for child, item in zip(node.children, pair, strict=True)]
    return base64.b64encode(value).decode() if isinstance(value, bytes) else str(value)


def write(path, schema, rows, **options):
    """Returns the writer's metrics."""
    request = {"path": path, "schema": schema.described(), "options": options | {"codec": CODECS[options["codec"]]}}
    lines = "".join(json.dumps(line) + "\n" for line in (request, *(encoded(schema, row) for row in rows)))
    return json.loads(subprocess.run([PROGRAM], input=lines.encode(), stdout=subprocess.PIPE, check=True, timeout=600).stdout)
