// A table for the tests and the fuzz target of this module.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "connect/connectors/iceberg/table/manifest.h"

namespace highwater::connect::iceberg {

inline constexpr std::string_view sample_metadata = R"j({
  "format-version": 2, "table-uuid": "u", "location": "s3://b/t/", "last-sequence-number": 3, "last-column-id": 9,
  "current-schema-id": 1, "default-spec-id": 0, "current-snapshot-id": 30,
  "schemas": [{"type": "struct", "schema-id": 1, "identifier-field-ids": [1], "fields": [
    {"id": 1, "name": "id", "required": true, "type": "int", "doc": "the key"},
    {"id": 2, "name": "price", "required": false, "type": "decimal(9, 2)"},
    {"id": 3, "name": "at", "required": false, "type": {"type": "struct", "fields": [
      {"id": 5, "name": "time", "required": false, "type": "timestamptz"}]}},
    {"id": 4, "name": "tags", "required": false, "type": {"type": "map", "key-id": 6, "key": "string", "value-id": 7,
      "value-required": true, "value": {"type": "list", "element-id": 8, "element": "float", "element-required": true}}}]}],
  "partition-specs": [{"spec-id": 0, "fields": [
    {"name": "price_trunc", "transform": "truncate[50]", "source-id": 2, "field-id": 1000},
    {"name": "at.time_day", "transform": "day", "source-id": 5, "field-id": 1001}]}],
  "properties": {"highwater.offsets.main.c":
    "{\"version\":1,\"topics\":[{\"name\":\"t\",\"id\":\"i\",\"sequence-number\":2,\"partitions\":{\"0\":[5,20,20,7],\"1\":[3,9,9,7]}}]}"},
  "snapshots": [
    {"snapshot-id": 10, "sequence-number": 1, "manifest-list": "a", "summary": {"highwater.offsets.c":
      "{\"version\":1,\"topics\":[{\"name\":\"t\",\"id\":\"i\",\"partitions\":{\"0\":10}}]}"}},
    {"snapshot-id": 20, "parent-snapshot-id": 10, "sequence-number": 2, "manifest-list": "b", "summary": {"highwater.offsets.c":
      "{\"version\":1,\"topics\":[{\"name\":\"t\",\"id\":\"i\",\"partitions\":{\"0\":20,\"1\":9}}]}"}},
    {"snapshot-id": 30, "parent-snapshot-id": 20, "sequence-number": 3, "manifest-list": "c", "summary": {"operation": "replace"}}]})j";

inline TableMetadata sample_table() { return TableMetadata::parse(Json::parse(sample_metadata).value()).value(); }

// Of one file with two rows.
inline ManifestFile add_sample_file(ManifestWriter& writer, std::int64_t cents) {
  writer.add({.path = "s3://b/t/data/" + std::to_string(cents),
              .partition = Value::structure({Value::decimal(serde::Decimal(cents, 2)), Value()}),
              .rows = 2,
              .bytes = 100,
              .columns = {{.id = 1, .values = 2, .lower = "abcd"}},
              .split_offsets = {4}});
  return writer.finish();
}

}  // namespace highwater::connect::iceberg
