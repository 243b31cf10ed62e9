#include "sql/engine/with_clause.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "sql/catalog/catalog.h"

namespace highwater::sql {
namespace {

struct NumericProperty {
  std::string_view name;
  std::int64_t min;
  std::int64_t max;
};

constexpr NumericProperty numeric_properties[] = {{"PARTITIONS", 1, INT32_MAX},
                                                  {"REPLICAS", -1, INT16_MAX},
                                                  {"RETENTION_MS", -1, INT64_MAX},
                                                  {"KEY_SCHEMA_ID", 0, INT32_MAX},
                                                  {"VALUE_SCHEMA_ID", 0, INT32_MAX}};

std::vector<std::string_view> property_names(StatementKind kind) {
  if (kind == StatementKind::insert_select) return {"QUERY_ID"};
  if (kind == StatementKind::alter_source) return {"ON_ERROR"};
  std::vector<std::string_view> names = {"KAFKA_TOPIC",
                                         "FORMAT",
                                         "KEY_FORMAT",
                                         "VALUE_FORMAT",
                                         "KEY_DELIMITER",
                                         "VALUE_DELIMITER",
                                         "KEY_SCHEMA_FULL_NAME",
                                         "VALUE_SCHEMA_FULL_NAME",
                                         "VALUE_AVRO_SCHEMA_FULL_NAME",
                                         "KEY_PROTOBUF_NULLABLE_REPRESENTATION",
                                         "VALUE_PROTOBUF_NULLABLE_REPRESENTATION",
                                         "TIMESTAMP",
                                         "TIMESTAMP_FORMAT",
                                         "WRAP_SINGLE_VALUE",
                                         "CLEANUP_POLICY",
                                         "ON_ERROR"};
  for (const NumericProperty& property : numeric_properties) names.push_back(property.name);
  if (kind == StatementKind::create_source) names.insert(names.end(), {"WINDOW_TYPE", "WINDOW_SIZE", "ENVELOPE"});
  return names;
}

SqlResult<void> check_property_value(const std::string& name, const Expr& value) {
  if (value.text.empty()) return invalid(name + " must not be empty.", value.position);
  if (name == "WRAP_SINGLE_VALUE" && upper_case(value.text) != "TRUE" && upper_case(value.text) != "FALSE") {
    return invalid(name + " must be true or false.", value.position);
  }
  if (name == "ON_ERROR" && upper_case(value.text) != "FAIL" && upper_case(value.text) != "SKIP")
    return invalid("ON_ERROR must be 'FAIL' or 'SKIP'.", value.position);
  const auto number = whole_number<std::int64_t>(value.text);
  for (const NumericProperty& property : numeric_properties) {
    if (property.name != name || (number && *number >= property.min && *number <= property.max)) continue;
    return invalid(fmt::format("{} must be a whole number from {} to {}.", name, property.min, property.max),
                   value.position);
  }
  return {};
}

}  // namespace

SqlResult<WithClause> WithClause::read(const Statement& statement) {
  const std::vector<std::string_view> known = property_names(statement.kind);
  WithClause with;
  for (const WithProperty& property : statement.properties) {
    const std::string name = upper_case(property.name);
    if (std::ranges::find(known, name) == known.end()) {
      const std::string hint = suggest_name(name == "TOPIC" ? "KAFKA_TOPIC" : name, known);
      return invalid(fmt::format("This statement has no property {}.{}", name, hint), property.position);
    }
    HW_TRY(check_property_value(name, *property.value));
    std::vector<std::string> targets = {name};
    if (name == "FORMAT") targets = {"KEY_FORMAT", "VALUE_FORMAT"};
    if (name == "VALUE_AVRO_SCHEMA_FULL_NAME") targets = {"VALUE_SCHEMA_FULL_NAME"};
    for (const std::string& target : targets) {
      const auto [entry, added] = with.entries_.emplace(target, property);
      if (!added)
        return invalid(fmt::format("{} cannot be combined with {}.", name, entry->second.name), property.position);
    }
  }
  return with;
}

std::string WithClause::text(const std::string& name) const { return has(name) ? entries_.at(name).value->text : ""; }

std::optional<std::int64_t> WithClause::number(const std::string& name) const {
  return whole_number<std::int64_t>(text(name));
}

std::optional<bool> WithClause::flag(const std::string& name) const {
  if (!has(name)) return std::nullopt;
  return upper_case(text(name)) == "TRUE";
}

Position WithClause::position(const std::string& name) const {
  return has(name) ? entries_.at(name).position : Position{};
}

}  // namespace highwater::sql
