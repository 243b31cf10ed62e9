// Splits a byte stream into JSON objects without parsing them. They may be separated by whitespace or commas, or be the
// elements of an array.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "sql/syntax/error.h"

namespace highwater::sql {

class ObjectSplitter {
 public:
  explicit ObjectSplitter(std::size_t max_object_bytes) : max_bytes_(max_object_bytes) {}

  // Consumes `bytes` up to the end of the next object, or all of them.
  SqlResult<std::optional<std::string>> next(std::string_view& bytes);
  bool is_inside_object() const { return depth_ > 0; }
  // Of the unfinished object.
  std::size_t size() const { return object_.size(); }

 private:
  std::size_t max_bytes_;
  std::string object_;
  std::size_t depth_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
};

}  // namespace highwater::sql
