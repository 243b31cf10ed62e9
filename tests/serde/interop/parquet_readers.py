"""pyarrow reads seeded schemas and values back from our Parquet files, and DuckDB every fifth file.

Types, field ids, page checksums, the statistics of each row group and the writer's metrics are compared too. Some rows are invalid: the writer
must refuse exactly those.
"""

import argparse
import base64
import collections
import dataclasses
import datetime
import decimal
import itertools
import json
import math
import os
import random
import struct
import tempfile

from tests.harness import downloads
from tests.serde.interop.parquet_files import CODECS, KINDS, UNITS, Node, write

downloads.make_importable("lake-readers", first=True)

import duckdb  # noqa: E402
import pyarrow as pa  # noqa: E402
import pyarrow.parquet as pq  # noqa: E402

decimal.getcontext().prec = 100
SCALARS = KINDS[:KINDS.index("struct")]
TEXTS, FLOATS, TEMPORALS = ("string", "enum", "json"), ("float32", "float64"), ("date", "time", "timestamp")
PER_SECOND = {"ms": 10**3, "us": 10**6, "ns": 10**9}
LETTERS = "ab z\0\x7f\x80é߿\ud7ff\uffff€😀\U0010ffff"


class Generator:
    def __init__(self, seed, for_duckdb):
        """DuckDB has at most 38 digits, and gives times to Python in microseconds of the years 1 to 9999."""
        self.random, self.for_duckdb, self.ids, self.pools = random.Random(seed), for_duckdb, itertools.count(1), {}
        self.has_ids = self.random.random() < 0.5

    def node(self, name, depth, kinds=None):
        pick = self.random
        kind = pick.choice(kinds or (KINDS[-3:] if depth < 4 and pick.random() < 0.35 else SCALARS))
        node = Node(name, kind, pick.random() < 0.6, id=next(self.ids) if self.has_ids else None, unit=pick.choice(UNITS), utc=pick.random() < 0.5)
        if kind == "struct":
            count = pick.choice([1, 2, 3, 5, 18] if depth == 0 else [1, 2, 3])
            node.children = [self.node(pick.choice(["f", "größe ", "a.b"]) + str(n), depth + 1) for n in range(count)]
        elif kind == "list":
            node.children = [self.node("element", depth + 1)]
        elif kind == "map":
            key = self.node("key", depth + 1, ["string", "int32", "int64", "binary", "decimal", "date"])
            node.children = [dataclasses.replace(key, optional=False), self.node("value", depth + 1)]
        elif kind == "decimal":
            node.precision = pick.choice([1, 9, 10, 18, 19, 38, pick.randint(1, 38 if self.for_duckdb else 76)])
            node.scale, node.length = pick.randint(0, node.precision), pick.choice([0, 0, -1, 16 if node.precision <= 38 else 32])
        elif kind == "fixed":
            node.length = pick.choice([1, 3, 16, 100])
        return node

    def integer(self, low, high):
        return self.random.choice([low, high, 0, max(low, -1), 1, *(self.random.randint(low >> shift, high >> shift) for shift in (0, 0, 0, 4, 20, 50))])

    def scalar(self, node):
        pick, kind = self.random, node.kind
        if kind == "boolean":
            return pick.random() < 0.5
        if kind in FLOATS:
            number = pick.choice([0.0, -0.0, math.inf, -math.inf, math.nan, 1e-45, *(pick.gauss(0, 1000) for _ in range(6))])
            return struct.unpack("f", struct.pack("f", number))[0] if kind == "float32" else number
        if kind == "decimal":
            return decimal.Decimal(self.integer(1 - 10**node.precision, 10**node.precision - 1)).scaleb(-node.scale)
        if kind in TEXTS:
            text = pick.choice(["", "", "", "x" * 62, "\U0010ffff" * 20]) + "".join(pick.choices(LETTERS, k=pick.choice([0, 1, 3, 30])))
            return json.dumps([text]) if kind == "json" else text
        if kind == "binary":
            return pick.choice([b"", b"", b"\xff" * 70, b"\0" * 63]) + pick.randbytes(pick.choice([0, 1, 5, 80]))
        if kind in ("fixed", "uuid"):
            return pick.randbytes(node.length or 16)
        if kind == "time" or (kind == "timestamp" and self.for_duckdb):
            step = 1000 if self.for_duckdb and node.unit == "ns" else 1
            low, high = (0, 86_400) if kind == "time" else (-9 * 10**9, 9 * 10**9)
            return step * self.integer(low * PER_SECOND[node.unit] // step, high * PER_SECOND[node.unit] // step - 1)
        bits = {"date": 20 if self.for_duckdb else 32, "timestamp": 64}.get(kind) or int(kind[3:])
        return self.integer(-(1 << bits - 1), (1 << bits - 1) - 1)

    def value(self, node):
        """Each column has its own share of nulls, number of distinct values and length of runs."""
        pick = self.random
        if id(node) not in self.pools:
            self.pools[id(node)] = (pick.choice([0, 0.1, 0.1, 0.5, 0.97, 1]), pick.choice([1, 3, 40, 10**6]), pick.choice([0, 0, 0.9]), [])
        nulls, distinct, repeats, pool = self.pools[id(node)]
        if node.optional and pick.random() < nulls:
            return None
        if node.kind == "struct":
            return {child.name: self.value(child) for child in node.children}
        count = pick.choice([0, 1, 1, 2, 2, 3, 9]) if node.children else 0
        if node.kind == "list":
            return [self.value(node.children[0]) for _ in range(count)]
        if node.kind == "map":
            return list({self.value(node.children[0]): self.value(node.children[1]) for _ in range(count)}.items())
        if not pool or pick.random() >= repeats:
            pool.append(self.scalar(node) if len(pool) < distinct else pick.choice(pool))
        return pool[-1]

    def options(self):
        pick = self.random.choice
        return {"codec": pick(list(CODECS)), "row_group_bytes": pick([1 << 14, 1 << 16, 1 << 27]), "page_bytes": pick([1, 200, 1 << 20]),
                "page_rows": pick([7, 100, 20_000]), "dictionary_bytes": pick([0, 30, 500, 1 << 20, 1 << 20]), "bound_bytes": pick([1, 16, 64])}


def mapped(node, value, convert):
    """With convert(leaf, value) in place of each scalar."""
    if value is None:
        return None
    if node.kind == "struct":
        return {child.name: mapped(child, value[child.name], convert) for child in node.children}
    if node.kind == "list":
        return [mapped(node.children[0], item, convert) for item in value]
    if node.kind == "map":
        return [(mapped(node.children[0], key, convert), mapped(node.children[1], item, convert))
                for key, item in (value.items() if isinstance(value, dict) else value)]
    return convert(node, value)


def exact(node, value):
    """NaN equals itself, and the two zeros differ."""
    return repr(value) if node.kind in FLOATS else value


def add_cells(node, value, columns):
    """Appends to columns[id(leaf)] what Parquet counts as the leaf's values."""
    if not node.children or not value:
        for leaf in node.leaves():
            columns[id(leaf)].append(None if node.children else value)
        return
    items = [value.values()] if node.kind == "struct" else value if node.kind == "map" else [[item] for item in value]
    for item in items:
        for child, part in zip(node.children, item, strict=True):
            add_cells(child, part, columns)


def sort_keys(leaf, cells):
    """Of the values that bounds cover."""
    values = [cell for cell in cells if cell is not None and not (leaf.kind in FLOATS and math.isnan(cell))]
    if leaf.kind == "decimal":
        return [int(value.scaleb(leaf.scale)) for value in values]
    if leaf.kind in FLOATS:
        return [(value, math.copysign(1, value)) for value in values]
    return [value.encode() for value in values] if leaf.kind in TEXTS else values


def check_bounds(leaf, keys, lower, upper, limit):
    if leaf.kind not in (*TEXTS, "binary"):
        assert (lower, upper) == (min(keys), max(keys)), (leaf, lower, upper)
        return
    assert min(keys).startswith(lower) and len(lower) <= limit and (lower == min(keys) or len(min(keys)) > limit < len(lower) + 4), (leaf, lower)
    assert upper == max(keys) if len(max(keys)) <= limit else upper is None or (upper > max(keys) and len(upper) <= limit), (leaf, upper)
    if leaf.kind in TEXTS:
        (lower + (upper or b"")).decode()


def check_statistics(leaf, cells, chunk, limit, counts):
    statistics, keys = chunk.statistics, sort_keys(leaf, cells)
    assert (chunk.num_values, statistics.null_count) == (len(cells), cells.count(None)), leaf
    encodings = set(chunk.encodings) - {"RLE"}
    counts["chunks " + ("with a dictionary and plain pages" if len(encodings) == 2 else "plain" if encodings == {"PLAIN"} else "with a dictionary")] += 1
    if not keys or len(keys) + cells.count(None) < len(cells) or (leaf.kind == "uuid" and len(set(keys)) > 1):
        assert not statistics.has_min_max, leaf
    elif not statistics.has_min_max:
        assert len(max(keys)) > limit and (limit == 1 or max(keys)[0] in b"\xf4\xff"), leaf
    elif leaf.kind in FLOATS:
        assert (repr(statistics.min_raw), repr(statistics.max_raw)) == (repr(min(keys)[0] or -0.0), repr(max(keys)[0] or 0.0)), leaf
    else:
        bounds = [statistics.min_raw, statistics.max_raw]
        if leaf.kind == "decimal" and isinstance(bounds[0], bytes):
            bounds = [int.from_bytes(bound, "big", signed=True) for bound in bounds]
        check_bounds(leaf, keys, *bounds, limit)


def decoded_bound(leaf, text):
    """From Iceberg's single-value serialization."""
    content = None if text is None else base64.b64decode(text)
    if content is None or leaf.kind in (*TEXTS, "binary", "fixed", "uuid"):
        return content
    if leaf.kind in FLOATS:
        return sort_keys(leaf, struct.unpack("<f" if leaf.kind == "float32" else "<d", content))[0]
    number = int.from_bytes(content, "big" if leaf.kind == "decimal" else "little", signed=True)
    assert leaf.kind != "decimal" or len(content) == max(number, ~number).bit_length() // 8 + 1, leaf
    return number


def check_metadata(schema, rows, metadata, metrics, limit, counts):
    whole, sizes, start = collections.defaultdict(list), collections.Counter(), 0
    assert len(metrics["offsets"]) == metadata.num_row_groups and metadata.metadata[b"test"] == "größe".encode()
    for number, offset in enumerate(metrics["offsets"]):
        group, columns = metadata.row_group(number), collections.defaultdict(list)
        assert offset == (group.column(0).dictionary_page_offset or group.column(0).data_page_offset)
        for row in rows[start:start + group.num_rows]:
            add_cells(schema, row, columns)
        start += group.num_rows
        for index, leaf in enumerate(schema.leaves()):
            check_statistics(leaf, columns[id(leaf)], group.column(index), limit, counts)
            whole[index] += columns[id(leaf)]
            sizes[index] += group.column(index).total_compressed_size
    for index, (leaf, column) in enumerate(zip(schema.leaves(), metrics["columns"], strict=True)):
        cells, keys = whole[index], sort_keys(leaf, whole[index])
        nulls = cells.count(None)
        assert [column[name] for name in ("bytes", "values", "nulls", "nans")] == [sizes[index], len(cells), nulls, len(cells) - nulls - len(keys)], leaf
        if keys and (leaf.kind != "uuid" or len(set(keys)) == 1):
            check_bounds(leaf, keys, decoded_bound(leaf, column["lower"]), decoded_bound(leaf, column["upper"]), limit)
        else:
            assert column["lower"] is column["upper"] is None, leaf


def check_field(node, field):
    assert (field.nullable, (field.metadata or {}).get(b"PARQUET:field_id")) == (node.optional, node.id and str(node.id).encode()), node
    if node.children:
        assert str(field.type).startswith(node.kind + "<"), node
        below = [field.type.key_field, field.type.item_field] if node.kind == "map" else [field.type.field(n) for n in range(field.type.num_fields)]
        for child, child_field in zip(node.children, below, strict=True):
            check_field(child, child_field)
    else:
        assert field.type == node.arrow_field(pa).type or (node.kind == "enum" and field.type == pa.binary()), (node, field)


def with_plain_numbers(node):
    """Python's types cannot hold every date and time."""
    is_short = node.kind == "date" or (node.kind == "time" and node.unit == "ms")
    kind = ("int32" if is_short else "int64") if node.kind in TEMPORALS else node.kind
    return dataclasses.replace(node, kind=kind, optional=node.name != "key", children=[with_plain_numbers(child) for child in node.children])


def check_with_pyarrow(path, schema, rows):
    file = pq.ParquetFile(path, page_checksum_verification=True, arrow_extensions_enabled=False)
    for child, field in zip(schema.children, file.schema_arrow, strict=True):
        check_field(child, field)
    for index, leaf in enumerate(schema.leaves()):
        logical = json.loads(file.schema.column(index).logical_type.to_json())
        assert leaf.kind not in ("enum", "json", "uuid") or logical["Type"].lower() == leaf.kind, leaf
        assert leaf.kind != "time" or logical["isAdjustedToUTC"] == leaf.utc, leaf
    table = file.read(use_threads=False)
    table.validate(full=True)
    found = table.cast(pa.schema(child.arrow_field(pa) for child in with_plain_numbers(schema).children)).to_pylist()
    for found_row, row in zip(found, rows, strict=True):
        assert mapped(schema, found_row, exact) == mapped(schema, row, exact), (found_row, row)
    return file.metadata


def from_duckdb(node, value):
    if node.kind == "date":
        return (value - datetime.date(1970, 1, 1)).days
    if node.kind in TEMPORALS:
        moment = datetime.datetime.combine(datetime.date(1970, 1, 1), value) if node.kind == "time" else value
        elapsed = moment - datetime.datetime(1970, 1, 1, tzinfo=moment.tzinfo and datetime.UTC)
        return elapsed // datetime.timedelta(microseconds=1) * PER_SECOND[node.unit] // 10**6
    return value.bytes if node.kind == "uuid" else exact(node, value)


def check_with_duckdb(database, path, schema, rows):
    found = database.execute("SELECT * FROM read_parquet(?)", [path]).fetchall()
    for found_row, row in zip(found, rows, strict=True):
        assert mapped(schema, dict(zip(row, found_row, strict=True)), from_duckdb) == mapped(schema, row, exact), (found_row, row)
    # A filter skips row groups by their statistics.
    for index, child in enumerate(schema.children):
        values = [row[index] for row in found if row[index] is not None]
        for value in values[:3] if child.kind in (*FLOATS, "int64", "decimal", "string", "binary", "uuid") else ():
            (count,) = database.execute(f'SELECT count(*) FROM read_parquet(?) WHERE "{child.name}" = ?', [path, value]).fetchone()
            assert count == sum(other == value or repr(other) == repr(value) for other in values), (child, value)


def check_seed(seed, path, database, counts):
    generator = Generator(seed, for_duckdb=seed % 5 == 0)
    schema, options = dataclasses.replace(generator.node("row", 0, ["struct"]), optional=False), generator.options()
    count = generator.random.choice([0, 1, 8, 60, 200, 1200 if len(schema.leaves()) < 6 else 100])
    given = [generator.value(schema) for _ in range(count)]
    # The fault is in the last field, after all the others have been accepted.
    last = schema.children[-1]
    refused = [n for n in range(count) if generator.random.random() < 0.03]
    for n in refused:
        given[n] = given[n] | {last.name: 2 if last.kind == "boolean" else True}
    rows = [row for n, row in enumerate(given) if n not in refused]
    metrics = write(path, schema, given, **options)
    assert (metrics["refused"], metrics["rows"], metrics["bytes"]) == (refused, len(rows), os.path.getsize(path))
    check_metadata(schema, rows, check_with_pyarrow(path, schema, rows), metrics, options["bound_bytes"], counts)
    if generator.for_duckdb:
        check_with_duckdb(database, path, schema, rows)
    counts.update({"schemas": 1, "of them also in DuckDB": int(generator.for_duckdb), "columns": len(schema.leaves()), "rows": len(rows),
                   "refused rows": len(refused), "row groups": len(metrics["offsets"])})


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    parser.add_argument("--count", type=int, default=500)
    arguments, counts = parser.parse_args(), collections.Counter()
    database = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
    with tempfile.TemporaryDirectory(prefix="highwater-parquet-") as folder:
        for seed in range(arguments.first, arguments.first + arguments.count):
            try:
                check_seed(seed, f"{folder}/{seed}.parquet", database, counts)
            except Exception as error:
                error.add_note(f"seed {seed}")
                raise
    print(f"pyarrow {pa.__version__}, DuckDB {duckdb.__version__}: " + ", ".join(f"{number} {what}" for what, number in sorted(counts.items())))


if __name__ == "__main__":
    main()
