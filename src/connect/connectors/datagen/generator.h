// Generates records of an Avro schema. A record depends only on the schema and a Position, so a source that stores the
// position continues as if it had never stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/datagen/rule.h"

namespace highwater::connect::datagen {

// Of one record: its bytes, values and steps of regular expressions together.
inline constexpr std::size_t max_record_work = 8 << 20;

struct Position {
  std::uint64_t seed = 0;
  // How many values each iteration has given. One in an array or a union does not advance once per record.
  std::vector<std::int64_t> counters;
};

class Generator {
 public:
  // The schema must be a record. An error names the field.
  static Result<Generator> create(std::string_view schema_text);

  const serde::Schema& schema() const { return model_; }
  std::size_t counter_count() const { return counter_count_; }
  // One sentence for each annotation that has no effect.
  const std::vector<std::string>& warnings() const { return warnings_; }

  // Advances `position`, which has counter_count() counters.
  Result<serde::Value> next(Position& position) const;

 private:
  class Writer;

  Result<void> add_type(const serde::avro::Node& type, const std::string& path, std::size_t depth);
  Result<void> add_rule(const void* owner, const serde::avro::Node& type, const Json& annotations,
                        const std::string& path);

  std::shared_ptr<const serde::avro::AvroSchema> avro_;
  serde::Schema model_;
  serde::DecoderPtr decoder_;
  // For every Node that the root reaches, and for each RecordField with annotations of its own.
  std::map<const void*, Rule> rules_;
  std::size_t counter_count_ = 0;
  std::vector<std::string> warnings_;
};

}  // namespace highwater::connect::datagen
