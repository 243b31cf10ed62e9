#include "connect/runtime/tasks/compacted_records.h"

#include <algorithm>
#include <utility>

#include "client/internal/partitioner.h"
#include "connect/api/change_headers.h"
#include "connect/api/clocks.h"
#include "serde/cdc/compaction.h"

namespace highwater::connect {
namespace {

Value zero_key_of(const Schema& schema) {
  switch (schema.type()) {
    case Type::null:
      return {};
    case Type::float32:
      return Value::float32(0);
    case Type::float64:
      return Value::float64(0);
    case Type::decimal:
      return Value::decimal(serde::Decimal(0, schema.scale()));
    case Type::string:
      return Value::string("");
    case Type::bytes:
      return Value::bytes(std::string(1, '\0'));  // a number's bytes must not be empty
    case Type::array:
    case Type::map:
      return Value::container(schema.type(), 0);
    case Type::structure:
      return Value::structure(
          map_items(schema.fields(), [](const serde::Field& field) { return zero_key_of(field.schema); }));
    case Type::boolean:
    case Type::int8:
    case Type::int16:
    case Type::int32:
    case Type::int64:
    case Type::date:
    case Type::time:
    case Type::timestamp:
      break;
  }
  return Value::integer(schema.type(), 0);
}

}  // namespace

void CompactedRecords::add_key(Record& truncate, const Schema& key, Pipeline& pipeline) {
  if (!key) return;
  Record keyed = truncate;
  keyed.key = {key, zero_key_of(key)};
  if (pipeline.transform(keyed) != Verdict::keep) return;
  std::swap(truncate.key, keyed.key);
  if (const auto encoded = pipeline.encode(truncate); !encoded && !encoded.error().error.is_retriable())
    truncate.key = std::move(keyed.key);
}

// JSON ignores these characters, and Avro does not read them. In Protobuf, each follows the tag of the
// highest field number, since a lower one could be a column of the key.
std::string_view CompactedRecords::unique_key(std::string_view key) {
  constexpr std::string_view digits = " \t\n\r";
  const std::string_view tag = has_protobuf_keys_ ? "\xF8\xFF\xFF\xFF\x0F" : " ";
  last_number_ = std::max(last_number_ + 1, wall_clock_us());
  key_ = key;
  for (auto number = static_cast<std::size_t>(last_number_); number > 0; number /= digits.size())
    key_.append(tag) += digits[number % digits.size()];
  return key_;
}

kafka::Record CompactedRecords::with_unique_key(kafka::Record record) {
  headers_.assign(record.headers.begin(), record.headers.end());
  headers_.push_back({cdc::no_key_header, ""});
  record.headers = headers_;
  record.key = unique_key(record.key.value_or(""));
  return record;
}

void CompactedRecords::begin_end_mark(std::int32_t partitions) {
  part_ = Part::before_mark;
  partitions_ = std::max(partitions, 1);
}

kafka::Record CompactedRecords::part_of(kafka::Record event) {
  if (part_ == Part::mark) {
    const std::string_view key = event.key.value_or("");
    if (!event.partition) event.partition = client::partition_of_key(as_bytes(key), partitions_);
    event.key = unique_key(key);
    event.value = std::nullopt;
  } else if (part_ != Part::only) {
    headers_.assign(event.headers.begin(), event.headers.end());
    std::erase_if(headers_, [](const kafka::Header& header) { return header.key == reread_end_header; });
    event.headers = headers_;
  }
  return event;
}

bool CompactedRecords::next_part() {
  part_ = part_ == Part::before_mark ? Part::mark : part_ == Part::mark ? Part::after_mark : Part::only;
  return part_ != Part::only;
}

}  // namespace highwater::connect
