#include "connect/connectors/jdbc/sink/mysql_sql.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/jdbc/sink/inferred_schemas.h"
#include "connect/connectors/jdbc/sink/logical_types.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::jdbc_sink::my {
namespace {

using mysql::quote_name;
using Action = Statement::Action;
using Kind = Target::Kind;

constexpr std::size_t usual_statement_bytes = 1 << 20;  // no row is added beyond it
constexpr std::size_t max_deleted_rows = 200;           // with many more, the optimizer may scan the table
constexpr std::size_t max_key_length = 255;             // Debezium's
constexpr std::size_t max_index_bytes = 3072;           // InnoDB's
constexpr std::size_t max_number_bytes = 32;

// `pattern` has the quoted name as {0}.
std::string joined(std::span<const Column> columns, const std::string& pattern, std::string_view separator = ", ") {
  return join_items(columns, separator,
                    [&](const Column& column) { return fmt::format(fmt::runtime(pattern), quote_name(column.name)); });
}

// Around an expression: the bytes of its text. CHAR keeps no spaces at the end.
std::pair<std::string, std::string> spelling_of(const Target& target) {
  const bool is_padded = target.type.starts_with("char");
  return {is_padded ? "CAST(RTRIM(CONVERT(" : "CAST(CONVERT(",
          is_padded ? " USING utf8mb4)) AS BINARY)" : " USING utf8mb4) AS BINARY)"};
}

std::string upsert_tail(const Statement& statement, std::span<const Target> targets, Uniqueness uniqueness,
                        bool needs_same_key, const mysql::Server& server) {
  // VALUES() then gives a warning for each column.
  const bool has_alias = server.is_mysql_since(80019);
  const std::string given = has_alias ? "`new row`.{0}" : "VALUES({0})";
  const std::string stored = replace_all(replace_all(statement.table, "{", "{{"), "}", "}}") + ".{0}";
  const auto keys = std::span(statement.columns).first(statement.key_count);
  std::string is_same = joined(keys, stored + " <=> " + given, " AND ");
  bool checks_row = uniqueness == Uniqueness::other_indexes;
  std::optional<std::size_t> first;  // of the writable columns
  std::vector<Column> assigned;
  for (std::size_t i = 0; i < targets.size(); ++i) {
    if (targets[i].is_generated || statement.columns[i].is_only_inserted) continue;
    const bool is_spelled = i < keys.size() && targets[i].ignores_spelling;
    if (!first) first = i;
    if (i >= keys.size() || is_spelled) assigned.push_back(statement.columns[i]);
    if (!is_spelled || !needs_same_key) continue;
    const auto [open, close] = spelling_of(targets[i]);
    is_same += joined(keys.subspan(i, 1), fmt::format(" AND {0}{1}{2} <=> {0}{3}{2}", open, stored, close, given));
    checks_row = true;
  }
  std::string assignments;
  if (checks_row || assigned.empty()) {
    const auto column = std::span(statement.columns).subspan(first.value_or(0), 1);
    const bool is_assigned = !assigned.empty() && assigned[0].name == column[0].name;
    if (is_assigned) assigned.erase(assigned.begin());
    // SQL has no expression that raises an error, but a subquery with two rows does.
    assignments =
        fmt::format("{0} = IF(IF({1}, 1, (SELECT 1 UNION ALL SELECT 2)), {2}, {2}){3}", quote_name(column[0].name),
                    is_same, joined(column, is_assigned ? given : stored), assigned.empty() ? "" : ", ");
  }
  return fmt::format("{} ON DUPLICATE KEY UPDATE {}{}", has_alias ? " AS `new row`" : "", assignments,
                     joined(assigned, "{0} = " + given));
}

// The length of the literal or word with which the text begins.
std::size_t token_length(std::string_view text) {
  const std::size_t quote = text.find_first_of("' ");
  if (quote == std::string_view::npos || text[quote] == ' ') return std::min(quote, text.size());
  std::size_t at = quote + 1;
  while (at < text.size() && (text[at] != '\'' || text.substr(at).starts_with("''")))
    at += text[at] == '\'' || text[at] == '\\' ? 2U : 1U;
  return std::min(at + 1, text.size());
}

// Removes "WORDS TOKEN" from the start of the text, and returns the token.
std::string_view take_clause(std::string_view& text, std::string_view words) {
  if (!text.starts_with(words)) return {};
  text.remove_prefix(words.size());
  const std::string_view token = text.substr(0, token_length(text));
  text.remove_prefix(token.size());
  return token;
}

bool is_string_type(std::string_view type) {
  return type.ends_with("text") || type.ends_with("blob") || type.starts_with("varbinary") || type == "json";
}

// Keys that differ only by case, accents or trailing spaces must stay different rows.
std::string key_type(const std::string& type, std::size_t length, const mysql::Server& server) {
  const Kind kind = Target::of(type).kind;
  if (kind != Kind::text && !is_string_type(type)) return type;
  if (kind == Kind::binary || !(server.is_mariadb() || server.is_mysql_since(80017)))
    return fmt::format("varbinary({})", kind == Kind::binary ? length : 4 * length);
  return fmt::format("{} CHARACTER SET utf8mb4 COLLATE {}",
                     is_string_type(type) ? fmt::format("varchar({})", length) : type,
                     server.is_mariadb() ? "utf8mb4_nopad_bin" : "utf8mb4_0900_bin");
}

std::string default_clause(const Column& column, const std::string& type, const mysql::Server& server,
                           const Options& options) {
  const Value preset = column_default(column.schema);
  const Target target = Target::of(type);
  std::string literal;
  if (preset.is_null() || !append_literal(literal, preset, column.schema, target, options)) return {};
  // Debezium sends the epoch for CURRENT_TIMESTAMP, and TIMESTAMP begins a second later.
  if (target.kind == Kind::timestamp && (literal < "'1970-01-01 00:00:01" || literal > "'2038-01-19")) return {};
  if (target.kind != Kind::geometry && !is_string_type(type)) return " DEFAULT " + literal;
  if (!server.is_mariadb() && !server.is_mysql_since(80013)) return {};
  // The servers store an expression as text, which keeps only ASCII without escapes intact.
  const auto is_simple = [](char letter) { return letter >= ' ' && letter <= '~' && letter != '\\' && letter != '\''; };
  if (preset.type() == Type::string && !std::ranges::all_of(preset.as_string(), is_simple)) {
    literal = "CONVERT(";
    mysql::append_bytes(literal, preset.as_string());
    literal += " USING utf8mb4)";
  }
  return fmt::format(" DEFAULT ({})", literal);
}

std::string comment_clause(const std::string& comment) {
  return comment.empty() ? "" : " COMMENT " + mysql::quote_text(comment);
}

std::string typed_name(const std::string& name, const std::string& type, bool is_nullable) {
  return fmt::format("{} {}{} {}", quote_name(name), type,
                     Target::of(type).kind == Kind::text ? " CHARACTER SET utf8mb4" : "",
                     is_nullable ? "NULL" : "NOT NULL");
}

std::string value_definition(const Column& column, bool is_nullable, const mysql::Server& server,
                             const Options& options) {
  const std::string type = new_column_type(column.schema, server, options);
  return typed_name(column.name, type, is_nullable) + default_clause(column, type, server, options) +
         comment_clause(new_column_comment(column, type, {.is_required = !is_nullable}));
}

// Of each string in a primary key, in characters.
std::size_t key_length(std::span<const Column> keys, const Options& options) {
  const auto is_string = [&](const Column& key) { return is_string_type(column_type(key.schema, options)); };
  const auto strings = static_cast<std::size_t>(std::ranges::count_if(keys, is_string));
  const std::size_t other_bytes = std::min(max_index_bytes / 2, (keys.size() - strings) * max_number_bytes);
  return std::min(max_key_length, (max_index_bytes - other_bytes) / 4 / std::max<std::size_t>(strings, 1));
}

}  // namespace

ChangeSql::ChangeSql(const Statement& statement, std::vector<Target> targets, Uniqueness uniqueness,
                     const mysql::Server& server)
    : columns_(statement.columns), targets_(std::move(targets)) {
  const std::size_t keys = statement.key_count;
  const std::size_t all = statement.columns.size();
  const auto add_equations = [&](std::size_t from, std::size_t to, const char* first, const char* between) {
    for (std::size_t i = from; i < to; ++i) {
      if (i >= keys && targets_[i].is_generated) continue;
      pieces_.push_back({fmt::format("{}{} {} ", std::exchange(first, between), quote_name(columns_[i].name),
                                     targets_[i].matches_null ? "<=>" : "="),
                         i});
    }
  };
  if (statement.action == Action::look_up) {
    const std::string select =
        fmt::format("{} FROM {} WHERE ", joined(std::span(columns_).subspan(keys), ", {0}", ""), statement.table);
    add_equations(0, keys, select.c_str(), " AND ");
    separator_ = " UNION ALL ";
    max_rows_ = max_deleted_rows;
    is_look_up_ = true;
  } else if (statement.action == Action::remove) {
    head_ = fmt::format("DELETE FROM {} WHERE ", statement.table);
    add_equations(0, keys, "", " AND ");
    for (std::size_t i = 0; i < keys; ++i) {
      if (!targets_[i].ignores_spelling) continue;
      const auto [open, close] = spelling_of(targets_[i]);
      pieces_.push_back({fmt::format(" AND {0}{1}{2} {3} {0}", open, quote_name(columns_[i].name), close,
                                     targets_[i].matches_null ? "<=>" : "="),
                         i, false, close});
    }
    separator_ = " OR ";
    max_rows_ = max_deleted_rows;
  } else if (statement.mode == InsertMode::update) {
    add_equations(keys, all, "", ", ");
    head_ = fmt::format("UPDATE {} SET {}", statement.table,
                        pieces_.empty() ? joined(std::span(statement.columns).first(1), "{0} = {0}") : "");
    add_equations(0, keys, " WHERE ", " AND ");
  } else {
    head_ = fmt::format("INSERT INTO {} ({}) VALUES ", statement.table, joined(statement.columns, "{0}"));
    for (std::size_t i = 0; i < all; ++i) pieces_.push_back({i == 0 ? "(" : ",", i});
    row_end_ = ")";
    separator_ = ",";
    if (statement.mode == InsertMode::upsert) {
      tail_ = upsert_tail(statement, targets_, uniqueness, false, server);
      same_key_tail_ = upsert_tail(statement, targets_, uniqueness, true, server);
    }
    max_rows_ = SIZE_MAX;
    for (Piece& piece : pieces_) piece.is_default = targets_[piece.column].is_generated;
  }
}

void ChangeSql::append_row(std::string& sql, const Change& change, const Options& options, Built& built) const {
  for (const Piece& piece : pieces_) {
    const Column& column = columns_[piece.column];
    sql += piece.text;
    if (piece.is_default) {
      sql += "DEFAULT";
      continue;
    }
    const Value value = change.value_of(column, options);
    const auto appended = append_literal(sql, value, column.schema, targets_[piece.column], options);
    sql += piece.after;
    if (appended) continue;
    built.problem = fmt::format("the field {} cannot be written: {}", printable(column.name), appended.error().text);
    built.is_narrow =
        append_literal(sql, value, column.schema, Target::of(column_type(column.schema, options)), options).has_value();
    return;
  }
  sql += row_end_;
}

ChangeSql::Built ChangeSql::build(std::string& sql, std::span<const Change> changes, std::size_t max_bytes,
                                  const Options& options) const {
  sql = head_;
  Built built;
  const bool needs_same_key = changes.front().needs_same_key;
  const std::string& tail = needs_same_key ? same_key_tail_ : tail_;
  for (const Change& change : changes) {
    if (change.statement != changes.front().statement || built.count == max_rows_) break;
    if (change.needs_same_key != needs_same_key && tail_ != same_key_tail_) break;
    if (built.count > 0 && targets_.front().matches_null && change.has_null_key()) break;  // a delete precedes it
    const std::size_t end = sql.size();
    if (built.count > 0 && end > usual_statement_bytes) break;
    if (built.count > 0) sql += separator_;
    if (is_look_up_) sql += fmt::format("SELECT {}", built.count);
    append_row(sql, change, options, built);
    const bool is_too_long = built.problem.empty() && sql.size() + tail.size() > max_bytes;
    if (is_too_long && built.count == 0) {
      built.problem = fmt::format("its statement has over {} bytes; raise the server's max_allowed_packet", max_bytes);
      built.is_narrow = true;
    }
    if (is_too_long || !built.problem.empty()) {
      sql.resize(end);
      break;
    }
    ++built.count;
  }
  sql += tail;
  return built;
}

std::size_t ChangeSql::invalid_labels(const Change& change, const Options& options) const {
  std::size_t count = 0;
  for (std::size_t i = 0; i < targets_.size() && !change.statement->removes(); ++i) {
    const std::string& type = targets_[i].type;
    const bool has_empty_label = type.contains("('',") || type.contains(",'',") || type.ends_with(",'')");
    if (type.starts_with("enum(") && !has_empty_label && change.value_of(columns_[i], options) == Value::string(""))
      ++count;
  }
  return count;
}

std::string create_table_sql(const Statement& statement, const mysql::Server& server, const Options& options) {
  const auto keys = std::span(statement.columns).first(statement.key_count);
  const std::size_t length = key_length(keys, options);
  std::string parts;
  for (const Column& key : keys) {
    const std::string type = column_type(key.schema, options);
    parts += fmt::format(
        "{} {} NOT NULL{}, ", quote_name(key.name), key_type(type, length, server),
        comment_clause(is_string_type(type) && key.schema.name() != untyped_name ? "" : new_column_comment(key, type)));
  }
  for (const Column& column : std::span(statement.columns).subspan(keys.size()))
    parts += value_definition(column, column.schema.is_optional(), server, options) + ", ";
  if (keys.empty()) {
    parts.resize(parts.size() - 2);
  } else {
    parts += fmt::format("PRIMARY KEY ({})", joined(keys, "{0}"));
  }
  return fmt::format("CREATE TABLE IF NOT EXISTS {} ({}) ENGINE=InnoDB", statement.table, parts);
}

std::string add_columns_sql(const Statement& statement, std::span<const Column* const> columns,
                            const mysql::Server& server, const Options& options) {
  std::string parts;
  for (const Column* column : columns)
    parts += (parts.empty() ? " ADD COLUMN " : ", ADD COLUMN ") + value_definition(*column, true, server, options);
  return "ALTER TABLE " + statement.table + parts;
}

std::string alter_column_sql(const Statement& statement, const Alteration& alteration, const mysql::Server& server,
                             const Options& options) {
  const StoredColumn& column = *alteration.column;
  const std::string definition =
      column.is_key
          ? fmt::format("{} {} {}", quote_name(column.name), key_type(alteration.type, max_key_length, server),
                        column.is_nullable ? "NULL" : "NOT NULL")
          : typed_name(column.name, alteration.type, alteration.is_nullable) +
                (column.field != nullptr ? default_clause(*column.field, alteration.type, server, options) : "");
  return fmt::format("ALTER TABLE {} MODIFY {}{}", statement.table, definition, comment_clause(alteration.comment));
}

std::optional<std::string> widen_column_sql(const Statement& statement, const Alteration& alteration,
                                            std::string_view ddl, std::string_view collation) {
  const StoredColumn& column = *alteration.column;
  const std::string start = fmt::format("\n  {} ", quote_name(column.name));
  if (!ddl.contains(start)) return std::nullopt;
  std::string_view rest = ddl.substr(ddl.find(start) + start.size());
  rest = rest.substr(0, rest.find('\n'));
  if (rest.ends_with(',')) rest.remove_suffix(1);
  // In order: the type, its character set and collation, whether it admits null, and its default.
  std::size_t type_bytes = rest.starts_with("enum(") || rest.starts_with("set(") ? column.type.size() : rest.find(' ');
  for (const std::string_view word : {" unsigned", " zerofill"})
    if (type_bytes < rest.size() && rest.substr(type_bytes).starts_with(word)) type_bytes += word.size();
  const std::string_view line = rest;
  rest.remove_prefix(std::min(type_bytes, rest.size()));
  for (const char* words : {" CHARACTER SET ", " COLLATE "}) take_clause(rest, words);
  std::string definition(line.substr(0, line.size() - rest.size()));
  for (const std::string_view word : {" NOT NULL", " NULL"})
    if (rest.starts_with(word)) rest.remove_prefix(word.size());
  std::string tail(rest);
  if (alteration.type != column.type) {
    definition = alteration.type;
    if (Target::of(alteration.type).kind == Kind::text) {
      definition += " CHARACTER SET utf8mb4";
      if (collation.starts_with("utf8mb4") || collation.ends_with("_bin"))
        definition += fmt::format(" COLLATE {}", collation.starts_with("utf8mb4") ? collation : "utf8mb4_bin");
    }
    const std::string_view preset = is_string_type(alteration.type) ? take_clause(rest, " DEFAULT ") : "";
    if (preset.starts_with('\'') || preset.starts_with("0x")) tail = fmt::format(" DEFAULT ({}){}", preset, rest);
    tail = replace_all(tail, json_check(column.name), "");
    // The current time must have the digits of its column.
    for (const char* digits : {"(1)", "(2)", "(3)", "(4)", "(5)", "(6)"})
      if (alteration.type.ends_with("(6)")) tail = replace_all(tail, fmt::format("_TIMESTAMP{}", digits), "_TIMESTAMP");
    if (alteration.type.ends_with("(6)")) tail = replace_all(tail, " CURRENT_TIMESTAMP", " CURRENT_TIMESTAMP(6)");
  }
  return fmt::format("ALTER TABLE {} MODIFY {} {} {}{}", statement.table, quote_name(column.name), definition,
                     alteration.is_nullable ? "NULL" : "NOT NULL", tail);
}

std::string admit_null_keys_sql(const Statement& statement, std::span<const StoredColumn> keys) {
  std::string sql = fmt::format("ALTER TABLE {} DROP PRIMARY KEY", statement.table);
  for (const StoredColumn& key : keys)
    sql += fmt::format(", MODIFY {} {} NULL{}", quote_name(key.name), key.type, comment_clause(key.comment));
  return fmt::format("{}, ADD UNIQUE KEY {} ({})", sql, null_keys_index,
                     joined(std::span(statement.columns).first(statement.key_count), "{0}"));
}

std::string replace_key_sql(const Statement& statement, std::span<const StoredColumn> stored,
                            const mysql::Server& server, const Options& options) {
  const auto keys = std::span(statement.columns).first(statement.key_count);
  std::string sql = fmt::format("ALTER TABLE {} DROP PRIMARY KEY", statement.table);
  for (const Column& key : keys) {
    const std::string type = column_type(key.schema, options);
    const auto column = std::ranges::find(stored, &key, &StoredColumn::field);
    // An index takes no whole text, and the sink compares its own keys by their bytes.
    if (is_string_type(type) && (column == stored.end() || column->is_own() || column->type.ends_with("text") ||
                                 column->type.ends_with("blob")))
      sql += fmt::format(", MODIFY {} {} NOT NULL", quote_name(key.name),
                         key_type(type, key_length(keys, options), server));
  }
  return fmt::format("{}, ADD PRIMARY KEY ({})", sql, joined(keys, "{0}"));
}

std::string json_check(std::string_view column) { return fmt::format(" CHECK (json_valid({}))", quote_name(column)); }

std::string comment_in(std::string_view ddl) {
  const std::size_t options = ddl.rfind("\n) ENGINE=");
  std::string_view rest = ddl.substr(std::min(options, ddl.size() - 1) + 1);
  rest = rest.substr(0, rest.find('\n'));
  if (options == std::string_view::npos || !rest.contains(" COMMENT='")) return {};
  rest.remove_prefix(rest.find(" COMMENT='"));
  const std::string_view quoted = take_clause(rest, " COMMENT=");
  std::string comment;
  for (std::size_t at = 1; at + 1 < quoted.size(); ++at) {
    const bool is_escape = quoted[at] == '\\';
    const char letter = quoted[is_escape || quoted[at] == '\'' ? ++at : at];
    comment += !is_escape ? letter : letter == 'n' ? '\n' : letter == 'r' ? '\r' : letter == '0' ? '\0' : letter;
  }
  return comment;
}

// The sink's sessions read backslashes as escapes.
std::string comment_table_sql(const std::string& table, std::string_view comment) {
  return fmt::format("ALTER TABLE {} COMMENT = '{}'", table,
                     replace_all(replace_all(comment, "\\", "\\\\"), "'", "''"));
}

SideTableSql side_table_sql() {
  return {.create =
              [](const std::string& table, std::span<const TableState::Column> keys, std::string_view columns,
                 SideTableSql::Life life) {
                const bool is_temporary = life == SideTableSql::Life::temporary;
                std::string definitions, names;
                for (const TableState::Column& key : keys) {
                  const std::string_view type = std::string_view(key.type).substr(0, key.type.find(' '));
                  const bool needs_prefix = is_temporary && (type.ends_with("text") || type.ends_with("blob"));
                  definitions += fmt::format("{} {} NOT NULL, ", quote_name(key.name), key.type);
                  names += fmt::format("{}{}{}", names.empty() ? "" : ", ", quote_name(key.name),
                                       needs_prefix ? "(100)" : "");
                }
                // The server may demand a primary key.
                return fmt::format("CREATE {}TABLE {} ({}{}, {} ({})) ENGINE=InnoDB", is_temporary ? "TEMPORARY " : "",
                                   table, definitions, columns,
                                   is_temporary ? "highwater_id bigint AUTO_INCREMENT PRIMARY KEY, KEY" : "PRIMARY KEY",
                                   names);
              },
          .retype =
              [](const std::string& table, const TableState::Column& key) {
                return fmt::format("ALTER TABLE {} MODIFY {} {} NOT NULL", table, quote_name(key.name), key.type);
              },
          .exclude_writers =
              [](const std::string& table) { return fmt::format("SELECT count(*) FROM {} FOR UPDATE", table); },
          .origin_type = "varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin",
          .qualifies_temporary = true};
}

std::string new_column_type(const Schema& schema, const mysql::Server& server, const Options& options) {
  constexpr int max_dimensions = 16'383;
  const LogicalType* type = options.is_debezium ? find_logical_type(schema) : nullptr;
  if (type == nullptr || type->form != Form::vector || !server.is_mysql_since(90000))
    return column_type(schema, options);
  // In MySQL the number is a maximum.
  const int length = whole_number<int>(schema.parameter("__debezium.source.column.length").value_or("")).value_or(0);
  return fmt::format("vector({})", length > 0 && length < max_dimensions ? length : max_dimensions);
}

}  // namespace highwater::connect::jdbc_sink::my
