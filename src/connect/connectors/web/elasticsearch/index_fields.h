// What the mapping of an index means for the records of one schema. A field keeps the form in which earlier documents
// have it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/web/elasticsearch/field_forms.h"
#include "connect/connectors/web/elasticsearch/servers.h"

namespace highwater::connect::elasticsearch {

struct IndexFields {
  FieldForm forms;
  // Paths of the date fields in which earlier documents have days.
  std::vector<std::string> dates_in_days;
  // Paths of the decimals that are mapped as objects of a scale and a value.
  std::vector<std::string> encoded_decimals;
  // The fields of a captured row that the index converts to numbers.
  std::vector<std::pair<std::size_t, cdc::NumberColumn>> numbers;
  // Why the mapping is unknown, so that the others are empty.
  std::string refusal;

  // Whether the result of read() can differ from the default.
  static bool matter_for(const Schema& schema);
  static TaskResult<IndexFields> read(Servers& servers, const std::string& index, const Schema& schema);

  // The first field in which searches would find another value than the row has.
  std::optional<std::size_t> changed_field(const Value& row) const;
};

}  // namespace highwater::connect::elasticsearch
