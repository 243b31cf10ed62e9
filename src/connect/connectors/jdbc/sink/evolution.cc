#include "connect/connectors/jdbc/sink/evolution.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "connect/connectors/jdbc/sink/inferred_schemas.h"
#include "connect/connectors/jdbc/sink/logical_types.h"
#include "serde/cdc/types.h"

namespace highwater::connect::jdbc_sink {
namespace {

constexpr int max_advised = 3;
constexpr std::string_view untyped_comment = "JDBC sink: only nulls so far";

bool needs_null(const Statement& statement, const StoredColumn& column) {
  if (column.is_nullable || column.is_key || statement.removes()) return false;
  if (column.field != nullptr) return column.field->schema.is_optional();
  return !column.is_filled && statement.mode != InsertMode::update;
}

std::string wanted_type(const StoredColumn& column, const TypeRules& rules) {
  return rules.type_of(column.keeps_encoding ? without_logical_type(column.field->schema) : column.field->schema);
}

// The field's own type could round what the column has.
std::string advised_type(const StoredColumn& column, const std::string& wanted, const TypeRules& rules) {
  const auto wider = rules.is_text(column.type) ? std::nullopt : rules.wider_type(column.type, wanted);
  return wider && *wider != column.type ? *wider : wanted;
}

std::string encoding_warning(const Statement& statement, const StoredColumn& column) {
  return fmt::format(
      "The column {} of {} gets its numbers as JSON objects of a scale and a Base64 value, because its type is {}. For "
      "plain numbers, copy into a new table, and take an incremental snapshot if the topic lacks rows",
      printable(column.name), statement.table, column.type);
}

// Foreign text: the databases name the column of a refused value only in their message.
bool is_named(std::string_view refusal, const Advice& advice) {
  const auto has = [&](const char* pattern) {
    return refusal.contains(fmt::format(fmt::runtime(pattern), advice.column));
  };
  return has("\"{}\"") || has("'{}'") || has(".{}'") || has("`{}`") || has(".{}`") || has("field {} ");
}

// Foreign text: PostgreSQL may name only the type.
bool is_mentioned(std::string_view refusal, const Advice& advice) {
  return is_named(refusal, advice) ||
         (!advice.type.empty() && refusal.contains("type " + advice.type.substr(0, advice.type.find('['))));
}

}  // namespace

bool StoredColumn::is_own() const {
  return comment == own_comment(type) || comment == own_required_comment(type) || comment == untyped_comment;
}

std::string own_comment(std::string_view type) { return fmt::format("JDBC sink: {}", type); }

std::string own_required_comment(std::string_view type) { return own_comment(type) + " NOT NULL"; }

std::string new_column_comment(const Column& column, std::string_view type, ColumnConstraints constraints) {
  if (column.schema.name() == untyped_name) return std::string(untyped_comment);
  return constraints.is_required ? own_required_comment(type) : own_comment(type);
}

Alterations plan_alterations(const Statement& statement, std::span<const StoredColumn> columns, const TypeRules& rules,
                             const Options& options) {
  Alterations planned;
  for (const StoredColumn& column : columns) {
    const bool has_type = column.field != nullptr && column.field->schema.name() != untyped_name;
    const std::string wanted = has_type ? wanted_type(column, rules) : "";
    if (column.keeps_encoding && !statement.removes() && cdc::is_variable_decimal(column.field->schema))
      planned.warnings.push_back(encoding_warning(statement, column));
    if (!wanted.empty() && column.comment == untyped_comment && rules.is_text(column.type)) {
      planned.own.push_back({&column, wanted, column.is_nullable, own_comment(wanted)});
      continue;
    }
    const auto common = wanted.empty() || wanted == column.type ? column.type : rules.common_type(column.type, wanted);
    const bool relaxes = needs_null(statement, column);
    if (options.adds_columns && column.is_own()) {
      const bool is_required = column.comment == own_required_comment(column.type);
      const bool is_nullable = column.is_nullable || (relaxes && is_required);
      const std::string type = common.value_or(column.type);
      if (type != column.type || is_nullable != column.is_nullable)
        planned.own.push_back(
            {&column, type, is_nullable, is_required && !is_nullable ? own_required_comment(type) : own_comment(type)});
    }
    if (relaxes || common != column.type)
      planned.advised.push_back(
          {&column, common ? *common : advised_type(column, wanted, rules), column.is_nullable || relaxes, {}});
  }
  return planned;
}

std::optional<Alteration> plan_widening(const Change& change, const StoredColumn& column, Widening kind,
                                        const TypeRules& rules, const Options& options) {
  // A user has changed what the sink had defined.
  if (column.comment.starts_with(own_comment(""))) return std::nullopt;
  if (column.field == nullptr || change.value_of(*column.field, options).is_null())
    return needs_null(*change.statement, column) ? std::optional(Alteration{&column, column.type}) : std::nullopt;
  const auto type = rules.wider_type(column.type, wanted_type(column, rules));
  if (!type || *type == column.type ||
      (rules.is_text(*type) && !rules.is_text(column.type) && kind == Widening::same_kind))
    return std::nullopt;
  return Alteration{&column, *type, column.is_nullable};
}

std::string advised_column(std::string_view refusal, std::span<const Advice> advice) {
  const auto found = std::ranges::find_if(advice, [&](const Advice& entry) { return is_named(refusal, entry); });
  return found == advice.end() ? "" : found->column;
}

std::string advice_for(std::string_view refusal, std::span<const Advice> advice) {
  std::string text;
  for (int count = 0; const Advice& entry : advice)
    if (is_mentioned(refusal, entry) && count++ < max_advised) text += (text.empty() ? "; try " : "; ") + entry.sql;
  return text;
}

}  // namespace highwater::connect::jdbc_sink
