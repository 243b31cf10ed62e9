#include "connect/connectors/iceberg/sink/routing.h"

#include <fmt/core.h>

#include <set>

#include "common/http/message.h"
#include "connect/api/value_text.h"
#include "connect/connectors/iceberg/sink/options.h"

namespace highwater::connect::iceberg {

Router::Router(const Config& config)
    : field_(config.text("iceberg.tables.route-field")), is_dynamic_(config.flag("iceberg.tables.dynamic-enabled")) {
  const std::vector<std::string> names = config.list("iceberg.tables");
  for (const std::string& name : std::set(names.begin(), names.end())) {
    route_.tables.push_back(name);
    std::optional<Regex>& regex = listed_.emplace_back(name, std::nullopt).second;
    if (const std::string key = fmt::format("iceberg.table.{}.route-regex", name); config.has(key))
      if (auto compiled = Regex::compile(config.text(key))) regex = std::move(*compiled);
  }
}

Result<const Route*> Router::route(const Record& record) {
  if (field_.empty()) return &route_;
  const auto member = find_member(record.value.value, record.value.schema, field_);
  std::optional<std::string> text;
  if (member && !member->value.is_null()) append_java_text(text.emplace(), member->value, member->schema);
  if (text && text == last_text_) return &route_;
  last_text_.reset();
  route_ = {};
  if (!text) {
    route_.reason = fmt::format("its field {} is null or missing", field_);
  } else if (is_dynamic_) {
    std::string name = http::to_lower(*text);
    const auto valid = check_table_name(name);
    if (valid) route_.tables.push_back(std::move(name));
    if (!valid) route_.reason = valid.error().text;
  } else {
    for (const auto& [name, regex] : listed_) {
      const Result<bool> matches = regex ? regex->matches(*text) : false;
      if (!matches)
        return failure(fmt::format("The route-regex of the table {} failed: {}", name, matches.error().text));
      if (*matches) route_.tables.push_back(name);
    }
    if (route_.tables.empty()) route_.reason = fmt::format("its field {} matches no route-regex", field_);
  }
  last_text_ = std::move(text);
  return &route_;
}

}  // namespace highwater::connect::iceberg
