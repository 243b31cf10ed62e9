// The captured columns that a table's events lack, because PostgreSQL does not publish them or they have no field type.
#pragma once

#include <string>
#include <vector>

#include "connect/connectors/postgres/source/publication.h"

namespace highwater::connect::postgres_source {

struct LeftOutColumn {
  std::string name;     // empty for a problem of chosen_key.h
  std::string problem;  // a sentence with the remedy
};

// `events` are those of the table's published columns.
std::vector<LeftOutColumn> describe_left_out_columns(const CapturedTable& table, const Attributes& attributes,
                                                     const Table& events, const Options& options);

}  // namespace highwater::connect::postgres_source
