#include "connect/connectors/jdbc/sink/postgres_sql.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::connect::jdbc_sink::pg {
namespace {

using postgres::quote_name;
using Action = Statement::Action;

struct Term {
  const Column* column = nullptr;
  std::size_t parameter = 0;
  bool is_nullable = false;
};
using Terms = std::vector<Term>;

// `pattern` has the quoted name as {0} and the parameter's number as {1}.
std::string joined(std::span<const Term> terms, std::string_view pattern, std::string_view separator = ", ") {
  return join_items(terms, separator, [&](const Term& term) {
    return fmt::format(fmt::runtime(pattern), quote_name(term.column->name), term.parameter);
  });
}

// IS NOT DISTINCT FROM would not use an index.
std::string key_condition(const Terms& keys) {
  return join_items(keys, " AND ", [](const Term& key) {
    return joined({&key, 1}, key.is_nullable ? "({0} = ${1} OR {0} IS NULL AND ${1} IS NULL)" : "{0} = ${1}");
  });
}

// The columns of a statement by their use.
struct Roles {
  Terms sent, keys, assigned, identities;
  Terms writable;  // keys that an UPDATE may assign
  Terms spelled;   // those of them that ignore spelling
  bool overrides = false;

  Roles(const Statement& statement, std::span<const Target> targets) {
    for (std::size_t i = 0; i < statement.columns.size(); ++i) {
      const Target target = i < targets.size() ? targets[i] : Target();
      const Term term{&statement.columns[i], sent.size() + 1, target.is_nullable};
      if (is_parameter(statement, targets, i)) sent.push_back(term);
      overrides = overrides || target.is_identity;
      if (i < statement.key_count) keys.push_back(term);
      if (statement.columns[i].is_only_inserted) continue;
      if (target.is_identity && i >= statement.key_count) identities.push_back(term);
      if (!target.is_identity && !target.is_generated) (i < statement.key_count ? writable : assigned).push_back(term);
      if (i < statement.key_count && target.ignores_spelling && !target.is_generated) spelled.push_back(term);
    }
  }
};

std::string update_sql(const Statement& statement, Roles roles) {
  roles.keys.insert(roles.keys.end(), roles.identities.begin(), roles.identities.end());
  const std::string condition = key_condition(roles.keys);
  if (roles.assigned.empty() && roles.writable.empty())
    return fmt::format("SELECT FROM {} WHERE {}", statement.table, condition);
  return fmt::format("UPDATE {} SET {} WHERE {}", statement.table,
                     roles.assigned.empty() ? joined(std::span(roles.writable).first(1), "{0} = {0}")
                                            : joined(roles.assigned, "{0} = ${1}"),
                     condition);
}

std::string conflict_action(const Roles& roles, bool needs_same_key) {
  Terms assigned = roles.assigned.empty() && !roles.identities.empty() ? roles.writable : roles.spelled;
  assigned.insert(assigned.end(), roles.assigned.begin(), roles.assigned.end());
  if (assigned.empty()) return "NOTHING";
  std::string condition = joined(roles.identities, " AND stored.{0} = EXCLUDED.{0}", "");
  if (needs_same_key)
    condition += joined(roles.spelled, R"( AND stored.{0}::text = EXCLUDED.{0}::text COLLATE "C")", "");
  return fmt::format("UPDATE SET {}{}", joined(assigned, "{0} = EXCLUDED.{0}"),
                     condition.empty() ? "" : " WHERE" + condition.substr(4));
}

std::string comment_sql(const Statement& statement, const std::string& name, const std::string& comment) {
  return fmt::format("; COMMENT ON COLUMN {}.{} IS {}", statement.table, quote_name(name), jdbc::literal(comment));
}

// Empty if the field has none.
std::string default_clause(const Column& column, const std::string& type, const Options& options) {
  const Target target{.kind = type.starts_with("bytea")   ? Target::Kind::bytea
                              : type.starts_with("jsonb") ? Target::Kind::json
                              : jdbc::is_in("smallint,integer,bigint,numeric,double precision", type)
                                  ? Target::Kind::number
                              : type.ends_with("vector") || type.ends_with("halfvec") ? Target::Kind::vector
                                                                                      : Target::Kind::other,
                      .is_array = type.ends_with("[]")};
  const Value preset = column_default(column.schema);
  std::string text;
  if (preset.is_null() || !append_column_text(text, preset, column.schema, target, options) || text.contains('\0'))
    return "";
  return " DEFAULT " + jdbc::literal(text);
}

// The values that a column has, as the wider type.
std::string conversion(const std::string& name, const std::string& from, const std::string& to) {
  if (to == "bytea") return fmt::format("convert_to({}, 'UTF8')", name);
  const char* suffix = to.ends_with("[]") ? "[]" : "";
  // A float's own cast to numeric has fewer digits.
  const char* through = from.starts_with("boolean") && !to.starts_with("text") ? "integer"
                        : to.starts_with("numeric")                            ? "text"
                                                                               : nullptr;
  return fmt::format("{}{}::{}", name, through == nullptr ? "" : fmt::format("::{}{}", through, suffix), to);
}

}  // namespace

bool is_parameter(const Statement& statement, std::span<const Target> targets, std::size_t index) {
  if (statement.action == Action::look_up) return index < statement.key_count;
  if (index >= targets.size() || !targets[index].is_generated) return true;
  return index < statement.key_count && (statement.removes() || statement.mode == InsertMode::update);
}

bool compares_identity(const Statement& statement, std::span<const Target> targets) {
  const Roles roles(statement, targets);
  return !roles.identities.empty() && statement.mode != InsertMode::insert &&
         (statement.mode == InsertMode::update || !roles.assigned.empty() || !roles.writable.empty());
}

bool compares_spelling(const Statement& statement, std::span<const Target> targets) {
  return statement.action == Action::write && statement.mode == InsertMode::upsert &&
         !Roles(statement, targets).spelled.empty();
}

std::string change_sql(const Statement& statement, std::span<const Target> targets, KeyMatch match) {
  const bool needs_same_key = match == KeyMatch::same_bytes;
  const Roles roles(statement, targets);
  const std::string has_key = key_condition(roles.keys);
  if (statement.action == Action::look_up)
    return fmt::format("SELECT {} FROM {} WHERE {}", joined(roles.assigned, "{0}"), statement.table, has_key);
  if (statement.action == Action::remove) {
    return fmt::format("DELETE FROM {} WHERE {}{}", statement.table, has_key,
                       joined(roles.spelled, R"( AND {0}::text = ${1}::text COLLATE "C")", ""));
  }
  if (statement.mode == InsertMode::update) return update_sql(statement, roles);
  std::string sql =
      fmt::format("INSERT INTO {}{} ({}){} VALUES ({})", statement.table,
                  roles.identities.empty() && !needs_same_key ? "" : " AS stored", joined(roles.sent, "{0}"),
                  roles.overrides ? " OVERRIDING SYSTEM VALUE" : "", joined(roles.sent, "${1}"));
  if (statement.mode == InsertMode::insert) return sql;
  return fmt::format("{} ON CONFLICT ({}) DO {}", sql, joined(roles.keys, "{0}"),
                     conflict_action(roles, needs_same_key));
}

std::string create_table_sql(const Statement& statement, const Options& options, const ExtensionTypes& extensions) {
  std::string parts;
  std::string comments;
  for (std::size_t index = 0; const Column& column : statement.columns) {
    const std::string type = column_type(column.schema, options, extensions);
    const bool is_required = !column.schema.is_optional();
    parts += fmt::format("{}{} {}{}{}", parts.empty() ? "" : ", ", quote_name(column.name), type,
                         default_clause(column, type, options), is_required ? " NOT NULL" : "");
    comments +=
        comment_sql(statement, column.name,
                    new_column_comment(column, type, {.is_required = index++ >= statement.key_count && is_required}));
  }
  if (statement.key_count > 0) parts += fmt::format(", PRIMARY KEY ({})", joined(Roles(statement, {}).keys, "{0}"));
  return fmt::format("CREATE TABLE {} ({}){}", statement.table, parts, comments);
}

std::string add_column_sql(const Statement& statement, const Column& column, const Options& options,
                           const ExtensionTypes& extensions) {
  const std::string type = column_type(column.schema, options, extensions);
  return fmt::format("ALTER TABLE {} ADD COLUMN {} {}{}{}", statement.table, quote_name(column.name), type,
                     default_clause(column, type, options),
                     comment_sql(statement, column.name, new_column_comment(column, type)));
}

std::string alter_column_sql(const Statement& statement, const Alteration& alteration, const Options& options) {
  const StoredColumn& column = *alteration.column;
  const std::string name = quote_name(column.name);
  const bool is_own = !alteration.comment.empty();
  std::string parts;
  if (alteration.type != column.type && !is_own) parts = fmt::format(", ALTER {} TYPE {}", name, alteration.type);
  if (alteration.type != column.type && is_own) {
    // The old default may have no cast to the new type.
    parts = fmt::format(", ALTER {0} DROP DEFAULT, ALTER {0} TYPE {1} USING {2}", name, alteration.type,
                        conversion(name, column.type, alteration.type));
    const std::string preset = default_clause(*column.field, alteration.type, options);
    if (!preset.empty()) parts += fmt::format(", ALTER {} SET{}", name, preset);
  }
  if (alteration.is_nullable != column.is_nullable) parts += fmt::format(", ALTER {} DROP NOT NULL", name);
  return (parts.empty() ? "" : "ALTER TABLE " + statement.table + parts.substr(1)) +
         (is_own ? comment_sql(statement, column.name, alteration.comment) : "");
}

std::string widen_column_sql(const Statement& statement, const Alteration& alteration) {
  const StoredColumn& column = *alteration.column;
  const std::string name = quote_name(column.name);
  if (alteration.type == column.type)
    return fmt::format("ALTER TABLE {} ALTER {} DROP NOT NULL", statement.table, name);
  // Without a conversion, a longer string or number needs no rewrite of the table.
  const bool is_same_kind = column.type.starts_with(alteration.type) ||
                            (column.type.starts_with("character varying") && alteration.type == "text");
  // A boolean's default has no cast to a number.
  return fmt::format("ALTER TABLE {} {}ALTER {} TYPE {}{}", statement.table,
                     column.type == "boolean" ? fmt::format("ALTER {} DROP DEFAULT, ", name) : "", name,
                     alteration.type, is_same_kind ? "" : " USING " + conversion(name, column.type, alteration.type));
}

// Without a replica identity, a table in a publication would refuse updates.
std::string admit_null_keys_sql(const Statement& statement, const std::string& primary_key) {
  const Terms keys = Roles(statement, {}).keys;
  return fmt::format("ALTER TABLE {} DROP CONSTRAINT {}, {}, ADD UNIQUE NULLS NOT DISTINCT ({}), REPLICA IDENTITY FULL",
                     statement.table, quote_name(primary_key), joined(keys, "ALTER {0} DROP NOT NULL"),
                     joined(keys, "{0}"));
}

std::string replace_key_sql(const Statement& statement, const std::string& primary_key) {
  return fmt::format("ALTER TABLE {} DROP CONSTRAINT {}, ADD PRIMARY KEY ({})", statement.table,
                     quote_name(primary_key), joined(Roles(statement, {}).keys, "{0}"));
}

bool exceeds(std::string_view type, std::string_view text) {
  const std::size_t open = type.find('(') + 1, comma = type.find(',');
  if (open == 0 || !type.ends_with(')')) return false;
  const auto number_at = [&](std::size_t at) {
    return whole_number<int>(type.substr(at, type.find_first_of(",)", at) - at)).value_or(0);
  };
  if (type.starts_with("character"))
    return std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; }) > number_at(open);
  const auto number = type.starts_with("numeric") ? serde::Decimal::parse(text) : std::nullopt;
  return number && number->sign() != 0 &&
         number->precision() - number->scale() > number_at(open) - number_at(comma + 1);
}

SideTableSql side_table_sql() {
  return {
      .create =
          [](const std::string& table, std::span<const TableState::Column> keys, std::string_view columns,
             SideTableSql::Life life) {
            std::string definitions, names;
            for (const TableState::Column& key : keys) {
              definitions += fmt::format("{} {}, ", quote_name(key.name), key.type);
              names += (names.empty() ? "" : ", ") + quote_name(key.name);
            }
            return life == SideTableSql::Life::temporary
                       ? fmt::format("CREATE TEMPORARY TABLE {0} ({1}{2}) ON COMMIT DROP; CREATE INDEX ON {0} ({3})",
                                     table, definitions, columns, names)
                       : fmt::format("CREATE TABLE {} ({}{}, PRIMARY KEY ({}))", table, definitions, columns, names);
          },
      .retype =
          [](const std::string& table, const TableState::Column& key) {
            return fmt::format("ALTER TABLE {0} ALTER {1} TYPE {2} USING {1}::text::{2}", table, quote_name(key.name),
                               key.type);
          },
      .exclude_writers =
          [](const std::string& table) { return fmt::format("LOCK TABLE {} IN SHARE ROW EXCLUSIVE MODE", table); },
      .origin_type = "text"};
}

Result<void> append_parameters(Parameters& parameters, const Change& change, std::span<const Target> targets,
                               const Options& options) {
  for (std::size_t i = 0; i < targets.size(); ++i) {
    if (!is_parameter(*change.statement, targets, i)) continue;
    const Column& column = change.statement->columns[i];
    const Value value = change.value_of(column, options);
    if (value.is_null()) {
      parameters.starts.emplace_back();
      continue;
    }
    const std::size_t start = parameters.text.size();
    if (const auto appended = append_column_text(parameters.text, value, column.schema, targets[i], options); !appended)
      return failure(fmt::format("the field {} cannot be written: {}", printable(column.name), appended.error().text));
    if (parameters.text.find('\0', start) != std::string::npos)
      return failure(
          fmt::format("the field {} has a zero byte, which PostgreSQL cannot store in text", printable(column.name)));
    parameters.text += '\0';
    parameters.starts.emplace_back(start);
  }
  return {};
}

}  // namespace highwater::connect::jdbc_sink::pg
