// What follows the name in CREATE SOURCE name FROM POSTGRES 'uri'.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/syntax/token_cursor.h"

namespace highwater::sql {

enum class DatabaseSystem : std::uint8_t { postgres, mysql, mariadb };

std::string_view to_sql(DatabaseSystem system);

struct DatabaseClause {
  struct Table {
    std::string schema;  // empty if none was written
    std::string name;
  };

  DatabaseSystem system = DatabaseSystem::postgres;
  std::string uri = {};  // it may have a password
  Position uri_position = {};
  // At most one of these two has items.
  std::vector<Table> tables = {};
  std::vector<std::string> schemas = {};
};

// Reads from FROM to the end of FOR.
DatabaseClause read_database_clause(TokenCursor& in);

// Where the part of such a statement begins that may hold a password. The statement need not be valid.
std::optional<std::size_t> find_database_login(std::string_view statement);

}  // namespace highwater::sql
