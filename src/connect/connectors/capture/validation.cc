#include "connect/connectors/capture/validation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "connect/connectors/capture/options.h"

namespace highwater::connect::capture {
namespace {

constexpr char table_list_key[] = "table.include.list";
constexpr std::size_t max_named_items = 10;

}  // namespace

void require_qualified_tables(Config& config, std::string_view qualifier) {
  // If another item can match, the connector works, and warn_of_unmatched_tables() names this one.
  const auto may_match = [](const std::string& item) { return item.find_first_of(".\\[") != std::string::npos; };
  const std::vector<std::string> items = config.list(table_list_key);
  if (items.empty() || items.front().empty() || std::ranges::any_of(items, may_match)) return;
  config.reject(table_list_key,
                fmt::format("{0} can match no table, because a table's name is {1}.TABLE; write {1}.{0}", items.front(),
                            qualifier));
}

void warn_of_unmatched_tables(Config& config, std::span<const std::string> captured) {
  if (config.errors().contains(table_list_key)) return;
  std::vector<std::string> unmatched;
  for (const std::string& item : config.list(table_list_key)) {
    Patterns pattern;
    const auto matches = [&](const std::string& name) { return pattern.matches(name); };
    if (!item.empty() && pattern.add(item) && std::ranges::none_of(captured, matches)) unmatched.push_back(item);
    if (unmatched.size() == max_named_items) break;
  }
  if (!unmatched.empty())
    config.warn(table_list_key, fmt::format("names tables that the connector does not find in the database: {}",
                                            fmt::join(unmatched, ", ")));
}

void warn_of_failed_login(Config& config, const TaskError& error) {
  const std::string_view state = error.sql_state;
  // A server does not tell whether a user exists.
  if (state.starts_with("28")) {
    config.warn("database.user", "may be wrong: the database refused the login");
    config.warn("database.password", "may be wrong: the database refused the login");
  } else if (state == "3D000") {
    config.warn("database.dbname", "names a database that does not exist");
  } else if (state.starts_with("08")) {
    config.warn("database.hostname", "or database.port may be wrong: the worker cannot connect to the database");
  }
}

}  // namespace highwater::connect::capture
