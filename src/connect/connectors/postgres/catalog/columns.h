// The columns, types and indexes of a table in PostgreSQL's catalog, for all connectors and for verify. The results are
// the server's facts, without any conversion. A table that does not exist has none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/postgres/client/connection.h"

namespace highwater::connect::postgres_catalog {

using Oid = std::uint32_t;

// An SQL expression for a table's oid.
class TableId {
 public:
  explicit TableId(Oid id) : sql_(std::to_string(id)) {}
  // As in a query, so it may rely on the search path.
  explicit TableId(std::string_view quoted_name) : sql_("to_regclass(" + postgres::quote_literal(quoted_name) + ")") {}
  const std::string& sql() const { return sql_; }

 private:
  std::string sql_;
};

struct TypeUse {
  Oid id = 0;
  std::int32_t modifier = -1;
};

struct Column {
  std::int64_t number = 0;
  std::string name;
  TypeUse type;
  bool is_required = false;
  bool is_generated = false;
  bool is_serial = false;  // or an identity
  std::string default_expression;
  // In the replica identity's index, because a delete has no other columns. Otherwise in the primary key, or else in
  // the first unique index on columns that are NOT NULL.
  std::optional<int> key_position;
  std::optional<int> primary_position;  // in the primary key, if that is a part of that index
  bool has_deferrable_key = false;
  bool ignores_spelling = false;  // its collation is not deterministic
};

TaskResult<std::vector<Column>> read_columns(postgres::Connection& connection, const TableId& table);

// With domains resolved. For an array, that of the elements.
struct BaseType {
  std::string name;  // pg_type.typname; text for a type that was dropped
  std::int32_t modifier = -1;
  bool is_array = false;
  bool is_enum = false;
  bool is_domain = false;    // the given type is one
  bool is_built_in = false;  // in pg_catalog
  std::string labels;        // of an enum, separated by commas
  int money_scale = 2;       // digits of the fraction in the server's lc_monetary
};

// One for each of `types`.
TaskResult<std::vector<BaseType>> resolve_types(postgres::Connection& connection, std::span<const TypeUse> types);

struct Index {
  std::vector<std::int64_t> columns;  // their numbers
  bool is_unique = false;
};

// The valid ones on plain columns and for all rows. The one that identifies a row in change events comes first.
TaskResult<std::vector<Index>> read_indexes(postgres::Connection& connection, const TableId& table);

// The transactions that last altered these columns. Their types would not show an ALTER with USING.
TaskResult<std::string> read_column_versions(postgres::Connection& connection, Oid table,
                                             std::span<const std::string> names);

// A table's columns in a few characters, to notice changes.
struct ColumnDigest {
  static constexpr std::string_view dropped_name = "-----";

  std::int64_t xmin_hash = 0;       // every change of a column changes it; never 0 for a table that exists
  std::int64_t files = 0;           // the number of its file, which a rewrite changes
  std::string names;                // a hash of 5 characters for each column that the table has or had
  std::string labels;               // the same for the labels of its enum types, oldest first
  std::string keys;                 // NUMBER=XMIN:TYPE for each column of the key or replica identity, with commas
  std::size_t last_filled = 0;      // the number of the last column that was added with a default
  std::string unique_indexes = {};  // differs when they do
};

TaskResult<std::map<Oid, ColumnDigest>> read_column_digests(postgres::Connection& connection,
                                                            std::span<const Oid> tables);

// -- For a query's result --

struct ResultColumn {
  std::string type;  // text for an enum
  bool is_required = false;
  bool is_serial = false;
  std::int64_t sequence = 0;
  int money_scale = 2;
};

// One for each column of the result.
TaskResult<std::vector<ResultColumn>> describe_result(postgres::Connection& connection, const postgres::Rows& result);

// -- For a writer. `settings` are statements that run first, in the same transaction. --

struct WrittenColumn {
  std::string name;
  std::string output_function;  // of the type, or of its elements
  bool has_decimal_comma = false;
  bool is_array = false;
  std::string type;  // as from format_type()
  bool is_required = false;
  bool has_default = false;
  bool is_generated = false;
  bool is_always_identity = false;
  std::string comment;
  bool ignores_spelling = false;  // different strings may be equal
  std::string collation;          // as SQL names it; empty for its type's
};

struct WrittenTable {
  std::vector<WrittenColumn> columns;
  std::string comment;
  std::string schema;     // quoted
  std::string signature;  // of its columns and its comment
};

TaskResult<WrittenTable> read_written_table(postgres::Connection& connection, std::string_view settings,
                                            const TableId& table);
// A statement that fails with a division by zero unless the table has the signature. Both are SQL expressions of text.
std::string signature_check(std::string_view table, std::string_view signature);
// The installed types of pgvector, PostGIS and ltree, each with its name for DDL.
TaskResult<std::map<std::string, std::string>> read_extension_types(postgres::Connection& connection,
                                                                    std::string_view settings);

}  // namespace highwater::connect::postgres_catalog
