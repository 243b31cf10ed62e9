#include "connect/connectors/iceberg/table/metadata.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/config.h"

namespace highwater::connect::iceberg {
namespace {

// These leave room for counting on.
constexpr std::int64_t max_sequence_number = INT64_MAX / 2;
constexpr std::int32_t max_id = INT32_MAX / 2;

Result<void> check_format(const Json& json) {
  const std::int64_t format = json["format-version"].as_int().value_or(0);
  if (format != 2 && format != 3) {
    return failure(fmt::format("it has format version {}, and only 2 and 3 are supported{}", format,
                               format == 1 ? "; upgrade it by setting its property format-version to 2" : ""));
  }
  if (json["properties"].contains("encryption.key-id")) return failure("encrypted tables are not supported");
  return {};
}

const Json* find_by_id(const Json& list, std::string_view key, const Json& id) {
  for (const Json& item : list.items())
    if (id.is_number() && item[key] == id) return &item;
  return nullptr;
}

Result<void> parse_refs(const Json& json, TableMetadata& table) {
  for (const auto& [name, ref] : json["refs"].members()) table.refs[name] = ref;
  // Older writers state "none" as -1.
  if (const std::int64_t current = json["current-snapshot-id"].as_int().value_or(-1); current != -1)
    table.refs.try_emplace("main", Json::object({{"snapshot-id", current}, {"type", "branch"}}));
  for (const auto& [name, ref] : table.refs) {
    const auto id = ref["snapshot-id"].as_int();
    if (!id || !table.snapshots.contains(*id)) return failure("a branch or tag names a snapshot that does not exist");
  }
  return {};
}

}  // namespace

std::int64_t positive_property(const Properties& properties, std::string_view key, std::int64_t otherwise) {
  const std::int64_t number = whole_number<std::int64_t>(trimmed_value(properties, key)).value_or(0);
  return number > 0 ? number : otherwise;
}

Result<TableMetadata> TableMetadata::parse(const Json& json) {
  HW_TRY(check_format(json));
  TableMetadata table{.format = json["format-version"].as_int() == 3 ? 3 : 2,
                      .uuid = json["table-uuid"].text(),
                      .location = json["location"].text(),
                      .last_sequence_number = json["last-sequence-number"].as_int().value_or(-1),
                      .next_row_id = json["next-row-id"].as_int().value_or(0),
                      .last_updated_ms = json["last-updated-ms"].as_int().value_or(0),
                      .last_column_id = as_id(json["last-column-id"]).value_or(INT32_MAX),
                      .schemas = json["schemas"],
                      .properties = properties_of(json["properties"])};
  table.location.erase(table.location.find_last_not_of('/') + 1);
  for (const Json& schema : json["schemas"].items())
    table.last_schema_id = std::max(table.last_schema_id, as_id(schema["schema-id"]).value_or(0));
  for (const Json& spec : json["partition-specs"].items()) table.specs[as_id(spec["spec-id"]).value_or(0)] = spec;
  for (const Json& entry : json["metadata-log"].items()) table.earlier_files.push_back(entry["metadata-file"].text());
  if (const Json* order = find_by_id(json["sort-orders"], "order-id", json["default-sort-order-id"])) {
    for (const Json& field : (*order)["fields"].items()) {
      const std::string& transform = field["transform"].text();
      if (!transform.starts_with("bucket") && transform != "void")
        table.sorted_ids.insert(as_id(field["source-id"]).value_or(no_id));
    }
  }
  const Json* schema = find_by_id(json["schemas"], "schema-id", json["current-schema-id"]);
  const Json* spec = find_by_id(json["partition-specs"], "spec-id", json["default-spec-id"]);
  if (table.uuid.empty() || table.location.empty() || schema == nullptr || spec == nullptr ||
      std::min(table.last_sequence_number, table.next_row_id) < 0 ||
      std::max(table.last_sequence_number, table.next_row_id) > max_sequence_number ||
      std::max(table.last_column_id, table.last_schema_id) > max_id)
    return failure("its metadata lacks a valid uuid, location, sequence number, column id, schema or partition spec");
  HW_ASSIGN(table.schema, TableSchema::parse(*schema));
  HW_ASSIGN(table.spec, PartitionSpec::parse(*spec, table.schema));
  HW_TRY(table.add_snapshots(json));
  HW_TRY(parse_refs(json, table));
  return table;
}

Result<void> TableMetadata::add_snapshots(const Json& json) {
  for (const Json& entry : json["snapshots"].items()) {
    const auto id = entry["snapshot-id"].as_int();
    if (!id) return failure("a snapshot has no id");
    Snapshot& snapshot = snapshots[*id];
    // Some writers remove the parent's id when the parent expires.
    const auto parent_id = snapshot.parent_id ? snapshot.parent_id : entry["parent-snapshot-id"].as_int();
    snapshot = {*id, parent_id, entry["sequence-number"].as_int().value_or(0), entry["manifest-list"].text(),
                properties_of(entry["summary"])};
  }
  return {};
}

std::optional<std::int32_t> TableMetadata::id_of(const TableSchema& wanted) const {
  for (const Json& json : schemas.items()) {
    const auto known = TableSchema::parse(json);
    if (known && known->root == wanted.root &&
        std::ranges::is_permutation(known->identifier_ids, wanted.identifier_ids))
      return known->id;
  }
  return std::nullopt;
}

bool TableMetadata::is_unpartitioned(std::int32_t spec_id) const {
  const auto found = specs.find(spec_id);
  return found != specs.end() && found->second["fields"].size() == 0;
}

const Snapshot* TableMetadata::head(std::string_view branch) const {
  const auto ref = refs.find(refs.contains(branch) ? branch : "main");
  return ref == refs.end() ? nullptr : &snapshots.at(ref->second["snapshot-id"].as_int().value_or(0));
}

const Snapshot* TableMetadata::parent_of(const Snapshot& snapshot) const {
  const auto parent = snapshot.parent_id ? snapshots.find(*snapshot.parent_id) : snapshots.end();
  return parent == snapshots.end() ? nullptr : &parent->second;
}

}  // namespace highwater::connect::iceberg
