// A record as JSON for people: the plain style, with every logical type of the specification written out. Dates and
// times are ISO 8601 text with all their digits. A value that its logical type cannot express stays as it is stored.
// Where the value of a union would not tell its branch, it is an object with the branch's name as its only key.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "serde/avro/schema.h"

namespace highwater::serde::avro {

enum class BranchNames : std::uint8_t { where_alike, none };

// All of these append. The first returns whether it has named a branch.
Result<bool> to_readable_json(const Node& type, std::string_view payload, std::string& out,
                              BranchNames names = BranchNames::where_alike);
// Also takes the plain style, but refuses a value without a name that fits two records with the same fields.
Result<void> from_readable_json(const Node& type, std::string_view json, std::string& out);
// The same for an edit of the JSON of `payload`. Each part whose JSON is unchanged keeps its bytes.
Result<void> from_edited_json(const Node& type, std::string_view payload, std::string_view json, std::string& out);
void append_readable_scalar(std::string& out, const Value& value, const Node& type);

// The content of a uuid, a duration or a big-decimal in bytes or a fixed. Nothing unless `value` is its readable form.
std::optional<std::string> bytes_of_readable(const Value& value, const Node& type);
// Nothing unless the text is like 123e4567-e89b-42d3-a456-426614174000.
std::optional<std::string> uuid_bytes(std::string_view text);

// Tells the unions in which two branches can have the same JSON, and remembers them.
class AlikeBranches {
 public:
  bool are_in(const Node& type);

 private:
  std::map<const Node*, bool> known_;
};

}  // namespace highwater::serde::avro
