// Gives JSON without a schema, such as that of a SQL view, the schema that its values show. No I/O.
#pragma once

#include <highwater/serde/codec.h>

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "connect/api/record.h"

namespace highwater::connect::jdbc_sink {

// The names of the schemas of a field that has only been null, and of a whole number, which may stand for a time.
inline constexpr std::string_view untyped_name = "highwater.json.Null";
inline constexpr std::string_view json_integer_name = "highwater.json.Integer";

// Reads such a number as Connect and SQL write it: days for a date, otherwise milliseconds.
Result<Value> json_time(const Value& number, Type type);

class InferredSchemas {
 public:
  // Leaves change events as they are: their times and decimals cannot be read without their schemas.
  void add_to(Record& record);

 private:
  void infer(TypedValue& part, std::optional<std::string_view> bytes, Schema& last) const;

  serde::DecoderPtr exact_ = serde::json_decoder();
  std::map<std::string, std::pair<Schema, Schema>> last_;  // of the key and the value, by topic
};

}  // namespace highwater::connect::jdbc_sink
