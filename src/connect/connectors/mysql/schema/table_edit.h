// The clauses of one CREATE TABLE or ALTER TABLE statement, and their effect. The server does not run clauses one
// after another: DROP, CHANGE and RENAME name the old table's columns, while AFTER and new keys name the new table's.
// CREATE TABLE is an edit of an empty table.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/result.h"
#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/schema/column_parser.h"
#include "connect/connectors/mysql/schema/table.h"

namespace highwater::connect::mysql_schema {

constexpr std::size_t max_columns = 4096;
constexpr std::size_t max_indexes = 256;

// In each clause, `conditional` means IF EXISTS or IF NOT EXISTS.
struct TableEdit {
  struct Definition : ColumnDefinition {
    std::string replaces = {};  // CHANGE and MODIFY
    bool conditional = false;
    bool first = false;
    std::string after = {};
  };
  // ALTER COLUMN and RENAME COLUMN
  struct Adjustment {
    std::string column = {};
    bool conditional = false;
    std::string new_name = {};
    std::optional<Default> default_value = {};
    std::optional<bool> invisible = {};
  };
  struct Drop {
    std::string name = {};
    bool conditional = false;
  };
  struct NewIndex {
    Index index = {};
    bool conditional = false;
    bool without_overlaps = false;  // the period's columns follow the parts
  };
  struct IndexRename {
    std::string from = {};
    std::string to = {};
  };

  std::vector<Definition> definitions = {};
  std::vector<Adjustment> adjustments = {};
  std::vector<Drop> dropped_columns = {};
  std::vector<NewIndex> indexes = {};
  std::vector<Drop> dropped_indexes = {};
  std::vector<IndexRename> renamed_indexes = {};
  std::string charset = {};
  std::string convert_to = {};
  std::optional<std::string> engine = {};
  std::optional<std::string> comment = {};
  std::optional<bool> versioned = {};
  std::optional<std::vector<std::string>> period = {};
  std::optional<bool> is_sequence = {};

  // What concerns the catalog rather than the definition.
  bool has_query = false;  // CREATE TABLE ... SELECT
  std::optional<TableId> new_id = {};
  std::string unlogged_by = {};
  bool only_loses_rows = false;
  std::optional<TableId> exchanged_table = {};
  std::optional<TableId> table_from_partition = {};
  std::optional<TableId> table_to_partition = {};
};

// Whether the edit renames a column, adds one that is not null, or may convert values.
bool changes_values(const Table& old, const TableEdit& edit);

// The old names of the columns that it renames, by their new names, and an empty one for each that it adds.
std::map<std::string, std::string> former_names(const Table& old, const TableEdit& edit);

// Whether the changed table has a key, and that may have other columns or values than the old one.
bool changes_key(const Table& old, const Table& changed);
// Whether a unique index of the copy can have refused some of the old table's rows.
bool may_lose_rows(const Table& old, const Table& copy);

// Fails if the edit does not fit the table, which means that the definition was already wrong.
Result<Table> apply_edit(const Table& old, TableEdit edit, const std::string& database_charset, const Server& server,
                         const Session& session);

}  // namespace highwater::connect::mysql_schema
