// Finds the dates and times in a record that was decoded as JSON, by its schema.
#pragma once

#include <highwater/serde/parsed_schema.h>

#include <span>

namespace highwater::decoding {

// The part of a schema that describes a value. An empty one knows no time.
class TimeFields {
 public:
  TimeFields() = default;
  explicit TimeFields(serde::ParsedSchemaPtr schema);

  // `value` is what the steps of a FieldPath lead to. Returns it with the texts of times as those types, in
  // milliseconds.
  serde::Value typed(const serde::Value& value, std::span<const serde::Value> steps) const;

 private:
  serde::ParsedSchemaPtr avro_;  // its model lacks the times that are finer than milliseconds
  serde::Schema model_;          // of the other formats
};

}  // namespace highwater::decoding
