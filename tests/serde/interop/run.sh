#!/usr/bin/env bash
# run.sh [SEED]: our Parquet files in pyarrow and DuckDB.
# Then our Avro beside Apache's Java library on 2,000 seeded pairs of schemas, and our container files read by it.
set -euo pipefail
cd "$(dirname "$0")/../../.."
here=tests/serde/interop
if python3 -m tests.harness.downloads lake-readers; then
  [ -n "${HIGHWATER_SKIP_BUILD:-}" ] || build_support/build.sh release parquet_write
  python3 -B -m tests.serde.interop.parquet_readers --first "${1:-1}"
else
  echo "NOT RUN: Parquet files in pyarrow and DuckDB"
fi
if ! jars=$(tests/harness/apache/jars.sh avro); then
  echo "NOT RUN: the comparison with Apache Avro"
  exit 0
fi
[ -n "${HIGHWATER_SKIP_BUILD:-}" ] || build_support/build.sh release avro_comparison
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -B -m tests.serde.interop.schema_pairs 2000 "${1:-1}" > "$work/pairs.jsonl"
build/release/bin/avro_comparison write "$work"
timeout 600 java -XX:TieredStopAtLevel=1 -cp "$jars/*" $here/AvroOracle.java "$work"
build/release/bin/avro_comparison compare "$work"
