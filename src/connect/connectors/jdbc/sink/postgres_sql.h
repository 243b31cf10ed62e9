// Statements as PostgreSQL's SQL. Names are always quoted and values are parameters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/jdbc/sink/dialect.h"
#include "connect/connectors/jdbc/sink/evolution.h"
#include "connect/connectors/jdbc/sink/postgres_values.h"
#include "connect/connectors/jdbc/sink/statement.h"

namespace highwater::connect::jdbc_sink::pg {

// Generated columns are left out, unless they identify the row. `targets` are those of the statement's columns.
bool is_parameter(const Statement& statement, std::span<const Target> targets, std::size_t index);
// An identity column cannot be updated, so the statement changes no row that has another value in one.
bool compares_identity(const Statement& statement, std::span<const Target> targets);
// Whether Change::needs_same_key makes a difference. The statement then changes no row whose key has other bytes.
bool compares_spelling(const Statement& statement, std::span<const Target> targets);
enum class KeyMatch : std::uint8_t { equal, same_bytes };
std::string change_sql(const Statement& statement, std::span<const Target> targets = {},
                       KeyMatch match = KeyMatch::equal);

// These are several statements.
std::string create_table_sql(const Statement& statement, const Options& options, const ExtensionTypes& extensions = {});
// The column admits null, because the table may have rows.
std::string add_column_sql(const Statement& statement, const Column& column, const Options& options,
                           const ExtensionTypes& extensions);
std::string alter_column_sql(const Statement& statement, const Alteration& alteration, const Options& options);
// Keeps the column's default and comment.
std::string widen_column_sql(const Statement& statement, const Alteration& alteration);
// Whether the text is too long, or has too many digits, for a type as format_type() spells it.
bool exceeds(std::string_view type, std::string_view text);

// Needs PostgreSQL 15. `primary_key` is the name of that constraint.
std::string admit_null_keys_sql(const Statement& statement, const std::string& primary_key);
std::string replace_key_sql(const Statement& statement, const std::string& primary_key);
SideTableSql side_table_sql();

// Each is followed by a zero byte in `text`.
struct Parameters {
  std::string text;
  std::vector<std::optional<std::size_t>> starts;  // nothing for null
};
// `targets` are those of the statement's columns.
Result<void> append_parameters(Parameters& parameters, const Change& change, std::span<const Target> targets,
                               const Options& options);

}  // namespace highwater::connect::jdbc_sink::pg
