// Partition specs and their transforms (table specification, "Partitioning" and appendix B).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/iceberg/table/schema.h"

namespace highwater::connect::iceberg {

struct Transform {
  enum class Function : std::uint8_t { identity, year, month, day, hour, always_null, bucket, truncate };
  Function function = Function::identity;
  std::int32_t width = 0;  // of bucket and truncate; positive

  bool is_temporal() const { return function >= Function::year && function <= Function::hour; }
  // As in a spec: "day", "bucket[16]".
  std::string text() const;
};

// An element of the setting partition-by: "region", "day(time)", "bucket(id, 16)".
struct PartitionTerm {
  std::string column;
  Transform transform;
};
Result<std::vector<PartitionTerm>> parse_partition_terms(std::string_view text);

struct PartitionField {
  Transform transform;
  Field source;
  std::vector<std::size_t> source_path;  // in a row; empty for `void` of a dropped column
  Field result;                          // with the id and name of the partition field
};

struct PartitionSpec {
  std::int32_t id = 0;
  std::vector<PartitionField> fields;

  static Result<PartitionSpec> parse(const Json& json, const TableSchema& schema);
  // For a new table.
  static Result<PartitionSpec> create(std::span<const PartitionTerm> terms, const TableSchema& schema);
  Json fields_json() const;

  // A struct with one value for each field. It fails if a result is beyond the range of its type.
  Result<Value> partition_of(const Value& row) const;
  // "region=eu/time_day=2024-03-04/". Only for people: the values are shortened, and have safe characters only.
  std::string directory_of(const Value& partition) const;
};

std::int32_t murmur3(std::string_view bytes);

}  // namespace highwater::connect::iceberg
