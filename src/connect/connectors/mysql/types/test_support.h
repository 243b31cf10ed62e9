// Column types from their definitions in SQL, for tests.
#pragma once

#include <string>

#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/types/column_type.h"

namespace highwater::connect::mysql_types {

inline ColumnType type_of(const std::string& definition, const TypeOptions& options = {}) {
  const bool is_mariadb = definition.starts_with("uuid") || definition.starts_with("inet");
  mysql_schema::Catalog catalog({.mariadb = is_mariadb, .version = is_mariadb ? 101100 : 90000});
  (void)catalog.apply("CREATE TABLE d.t (c " + definition + ") CHARSET utf8mb4", {}).value();
  return ColumnType::make(catalog.tables().at(0)->columns.at(0), options).value();
}

}  // namespace highwater::connect::mysql_types
