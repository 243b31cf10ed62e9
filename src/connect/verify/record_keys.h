// The key of the row that a record changes, as the comparison writes it. Only the evidence of lag passes the
// connectors' conversions in this way; no compared value does.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connect/verify/comparison/plan.h"

namespace highwater::connect::verify {

// Where records have one column of the key.
struct KeyPart {
  std::optional<std::string> constant;
  bool is_in_key = false;                        // of the record; otherwise in its value
  std::optional<std::vector<std::string>> path;  // nothing if they do not have it
  comparison::ColumnType type;                   // in the source
  comparison::Conversion conversion;
  comparison::Rule rule;  // of the source's column
};

// As in comparison::Row::key. Nothing if it cannot be told.
std::optional<std::string> key_of_record(const Record& record, const std::vector<KeyPart>& parts);

}  // namespace highwater::connect::verify
