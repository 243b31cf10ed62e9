// What the mapping of an index means for the records of one schema. A field keeps the form in which earlier documents
// have it.
#pragma once

#include <cstddef>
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
  // Those whose column has changed to a kind that their mapping does not fit.
  std::vector<std::size_t> retyped;
  // Of the index, if the rows are captured.
  Json mapping;
  // Why the mapping is unknown, so that the others are empty.
  std::string refusal;

  // Whether the result of read() can differ from the default.
  static bool matter_for(const Schema& schema);
  static TaskResult<IndexFields> read(Servers& servers, const std::string& index, const Schema& schema);

  // Those of a captured row whose mapping is for another kind of values. A user may have chosen it.
  std::vector<std::size_t> of_other_kind(const Schema& schema) const;
  // Those in which searches would find another value than the record's row has.
  std::vector<std::size_t> changed_fields(const Record& record) const;
};

// Maps the fields that dynamic mapping would otherwise guess from their first values. Returns why the server has
// refused that; empty if it has not.
TaskResult<std::string> add_missing_fields(Servers& servers, const std::string& index, const Json& wanted);

}  // namespace highwater::connect::elasticsearch
