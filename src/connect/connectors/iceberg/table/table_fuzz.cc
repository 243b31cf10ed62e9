// An input is read as table metadata, as a manifest list and as a manifest. What is accepted can be written again.
#include <string>

#include "common/foundation/base/check.h"
#include "connect/connectors/iceberg/table/manifest_entries.h"
#include "connect/connectors/iceberg/table/offsets.h"
#include "connect/connectors/iceberg/table/test_tables.h"
#include "serde/avro/container.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

using namespace connect::iceberg;

void read_metadata(std::string_view text) {
  const auto table = TableMetadata::parse(Json::parse(text).value_or(Json()));
  if (!table) return;
  HW_CHECK(TableSchema::parse(table->schema.to_json()).value().root == table->schema.root);
  static_cast<void>(serde::parquet::FileSchema::create(to_parquet(table->schema.root)));
  ManifestWriter(table->schema, table->spec).finish();
  if (const auto offsets = StoredOffsets::read(*table, "c", "main")) HW_CHECK(Json::parse(offsets->property_text()));
}

// So that mutations reach the records.
Input uncompressed(std::string_view file) {
  auto reader = serde::avro::ContainerReader::open(file).value();
  auto writer = serde::avro::ContainerWriter::create_raw(reader.schema_json(), serde::avro::FileCodec::null, {});
  std::string out;
  writer.append_encoded(reader.next().value().records, out);
  writer.flush(out);
  return {out.begin(), out.end()};
}

}  // namespace

static void run(ByteView input) {
  const std::string_view bytes(reinterpret_cast<const char*>(input.data()), input.size());
  read_metadata(bytes);
  if (const auto list = read_manifest_list(bytes))
    HW_CHECK(read_manifest_list(write_manifest_list({.first_row_id = 0}, *list)).value() == *list);
  if (!bytes.starts_with("Obj")) return;
  if (const auto removal = remove_entries({.added_files = 1}, bytes, 1, std::nullopt))
    HW_CHECK(removal->remaining == 0);
  static const TableMetadata table = sample_table();
  ManifestWriter merged(table.schema, table.spec);
  if (merged.add_existing({.added_files = 1, .partitions = std::vector<PartitionSummary>(2)}, bytes))
    HW_CHECK(merged.finish().existing_files == 1);
}

static std::vector<Input> seeds() {
  const TableMetadata table = sample_table();
  ManifestWriter writer(table.schema, table.spec);
  const ManifestFile manifests[] = {add_sample_file(writer, 150)};
  const std::string list = write_manifest_list({}, manifests);
  return {{sample_metadata.begin(), sample_metadata.end()},
          {list.begin(), list.end()},
          uncompressed(list),
          uncompressed(writer.content())};
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
