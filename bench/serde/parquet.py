"""The size of our Parquet files beside pyarrow's, with the default settings of both, and our writer's rows per CPU second.
Fails if a file exceeds 1.2 times pyarrow's. Build the target parquet_write first."""

import argparse
import decimal
import os
import random
import sys
import tempfile
from typing import Any

from tests.harness import corpus, downloads
from tests.serde.interop.parquet_files import Node, write

downloads.make_importable("lake-readers", first=True)

import pyarrow as pa  # noqa: E402
import pyarrow.parquet as pq  # noqa: E402

GATE = 1.2
Table = tuple[list[Node], list[dict[str, Any]]]


def package_index() -> Table:
    texts = ["package", "version", "architecture", "section", "priority", "maintainer", "homepage", "description", "filename"]
    fields = [*(Node(name, "string", True) for name in texts), Node("size", "int64"), Node("sha256", "binary"),
              Node("depends", "list", children=[Node("element", "string")])]
    return fields, [{name: entry.get(name) for name in texts} | {
        "size": int(entry.get("size", 0)), "sha256": bytes.fromhex(entry.get("sha256", "")),
        "depends": [item for item in entry.get("depends", "").split(", ") if item]} for entry in corpus.packages()]


def orders(count: int) -> Table:
    pick = random.Random(1)
    item = Node("element", "struct", children=[Node("sku", "string"), Node("quantity", "int32"), Node("price", "decimal", precision=12, scale=2)])
    fields = [Node("id", "int64"), Node("customer", "int64"), Node("placed", "timestamp"), Node("status", "string"), Node("gift", "boolean", True),
              Node("items", "list", children=[item]), Node("labels", "map", children=[Node("key", "string"), Node("value", "string")])]

    def line() -> dict[str, Any]:
        product = int(pick.paretovariate(0.4)) % 20_000
        return {"sku": f"SKU-{product:06}", "quantity": pick.choice([1, 1, 1, 2, 5]), "price": decimal.Decimal(product * 7919 % 50_000).scaleb(-2)}

    return fields, [{"id": n, "customer": pick.randrange(50_000), "placed": 1_790_000_000_000 + 40 * n + pick.randrange(40),
                     "status": pick.choice(["paid"] * 8 + ["open", "cancelled"]), "gift": pick.choice([None] * 9 + [True]),
                     "items": [line() for _ in range(pick.randint(1, 4))],
                     "labels": [("channel", pick.choice(["web", "app"]))] * pick.randint(0, 1)} for n in range(count)]


def readings(count: int) -> Table:
    pick = random.Random(2)
    fields = [Node("time", "timestamp", unit="us"), Node("sensor", "string"), Node("celsius", "float32", True), Node("load", "float64"), Node("trace", "uuid")]
    return fields, [{"time": 1_790_000_000_000_000 + n // 1000 * 10**6, "sensor": f"hall-{n % 1000}", "load": pick.random(), "trace": pick.randbytes(16),
                     "celsius": round(pick.gauss(20, 4) * 8) / 8 if pick.random() < 0.99 else None} for n in range(count)]


def compare(name: str, table: Table, folder: str) -> float:
    """Returns the largest ratio."""
    fields, rows = table
    expected = pa.Table.from_pylist(rows, pa.schema(field.arrow_field(pa) for field in fields))
    ratios = []
    for codec in ("none", "snappy", "gzip", "zstd"):
        ours = write(f"{folder}/ours", Node("row", "struct", children=fields), rows, codec=codec)
        if not pq.read_table(f"{folder}/ours").cast(expected.schema).equals(expected):
            raise RuntimeError(f"{name} with {codec} reads back different")
        pq.write_table(expected, f"{folder}/theirs", compression=codec, store_schema=False)
        theirs = os.path.getsize(f"{folder}/theirs")
        ratios.append(ours["bytes"] / theirs)
        print(f"{name:14} {len(rows):7} rows  {codec:7} {ours['bytes']:10} bytes, pyarrow {theirs:10}  {ratios[-1]:.2f}x  "
              f"{len(rows) / ours['cpu_seconds']:9.0f} rows per CPU second", flush=True)
    return float(max(ratios))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=200_000, help="of the generated tables")
    count = parser.parse_args().rows
    index = package_index()
    with tempfile.TemporaryDirectory(prefix="highwater-parquet-") as folder:
        worst = max(compare("package index", index, folder), compare("1,000 packages", (index[0], index[1][:1000]), folder),
                    compare("orders", orders(count), folder), compare("readings", readings(count), folder))
    print(f"pyarrow {pa.__version__}; the largest ratio is {worst:.2f}")
    sys.exit(worst > GATE)


if __name__ == "__main__":
    main()
