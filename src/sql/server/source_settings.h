// Turns CREATE SOURCE into the configuration of a connector. Pure. No error quotes the URI.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sql/catalog/database_source.h"
#include "sql/syntax/database_clause.h"

namespace highwater::sql {

struct SourceSettings {
  DatabaseSource source;
  Properties config;                          // with JSON as its format, unless the statement has chosen one
  std::vector<DatabaseClause::Table> tables;  // that the statement names, each with its schema
  std::vector<std::string> schemas;           // the same
  bool has_own_format = false;
};

// `installation` differs between all clusters and service ids, so that their sources share no slot.
SqlResult<SourceSettings> read_source_settings(const Statement& statement, std::string_view installation);

void use_avro(Properties& config);

// Those that the source's connector writes, besides the topics of its tables.
std::vector<std::string> other_topics_of(const Properties& config);

}  // namespace highwater::sql
