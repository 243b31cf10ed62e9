#include "connect/connectors/capture/stored_filters.h"

#include <algorithm>
#include <array>

namespace highwater::connect::capture {
namespace {

constexpr std::size_t max_filter_bytes = 256 << 10;
constexpr std::array filter_kinds{"database", "schema", "table", "column"};

}  // namespace

std::string StoredFilters::text_of(const Config& config) {
  Json lists = Json::object();
  for (const std::string kind : filter_kinds)
    for (const std::string& key : {kind + ".include.list", kind + ".exclude.list"})
      for (const std::string& pattern : config.list(key))
        (lists.contains(key) ? *lists.find(key) : lists.add(key, Json::array())).push(pattern);
  std::string text = lists.dump();
  return text.size() <= max_filter_bytes ? text : "";
}

StoredFilters::StoredFilters(const Json& offset, const Options& options) : options_(options) {
  const std::string& text = offset["filters"].text();
  has_changed_ = !text.empty() && text != options.filters;
  if (!has_changed_) return;
  const Json stored = Json::parse(text).value_or(Json());
  const Json present = Json::parse(options.filters).value_or(Json());
  for (const char* key : {"column.include.list", "column.exclude.list"})
    has_other_columns_ = has_other_columns_ || stored[key] != present[key];
  for (const std::string kind : filter_kinds) {
    Filter& filter = filters_[kind];
    filter.includes = stored.contains(kind + ".include.list");
    for (const Json& pattern : stored[kind + (filter.includes ? ".include.list" : ".exclude.list")].items())
      static_cast<void>(filter.patterns.add(pattern.text()));  // it was valid, unless the offset was edited
  }
}

bool StoredFilters::admits(const std::string& kind, std::string_view name) const {
  const auto found = filters_.find(kind);
  return found == filters_.end() || found->second.patterns.matches(name) == found->second.includes;
}

bool StoredFilters::left_out_table(const std::string& table, const std::string& container) const {
  return !admits(container, table.substr(0, table.find('.'))) || !admits("table", table);
}

bool StoredFilters::left_out_any(const std::string& table, std::span<const std::string> columns) const {
  return has_other_columns_ && std::ranges::any_of(columns, [&](const std::string& column) {
           const std::string name = table + "." + column;
           return options_.columns.admits(name) && !admits("column", name);
         });
}

bool reads_added_table(const std::string& table, Gaps& gaps) {
  const Options& options = gaps.options();
  if (options.snapshot_mode == "no_data" || options.snapshot_mode == "always") return false;
  if (options.is_copy && !options.snapshot_queries.contains(table)) return true;
  gaps.add(table, TableEvent::gained_rows,
           table +
               " has rows from before it was added to the filters, and these rows are missing from its topic; to send "
               "them, request an incremental snapshot");
  return false;
}

}  // namespace highwater::connect::capture
