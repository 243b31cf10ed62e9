#include "connect/connectors/jdbc/source/options.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/connectors/jdbc/source/query_limit.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::jdbc_source {
namespace {

bool matches(const Regex& pattern, const TableName& table) { return pattern.matches(table.full()).value_or(false); }

std::string without_semicolon(std::string_view sql) {
  for (sql = trim(sql); sql.ends_with(';');) sql = trim(sql.substr(0, sql.size() - 1));
  return std::string(sql);
}

// A plain limit could end within the rows of one timestamp, and the next query would begin after them.
void extend_limit_to_ties(Options& options) {
  const auto limit = Regex::compile(R"((?i)\b(?:LIMIT\s+(\d+)|FETCH\s+(?:FIRST|NEXT)\s+(\d+)\s+ROWS?\s+ONLY))");
  const char* replacement = options.address.mysql ? "" : "FETCH FIRST $1$2 ROWS WITH TIES";
  if (const auto match = limit->search(options.suffix).value_or(std::nullopt); match && options.address.mysql)
    options.row_limit = whole_number<std::int64_t>(match->groups[match->groups[1] ? 1 : 2].value_or("")).value_or(0);
  options.suffix = limit->replace_first(options.suffix, replacement).value_or(options.suffix);
}

std::vector<Regex> read_patterns(Config& config, std::string_view key) {
  std::vector<Regex> patterns;
  for (const std::string& text : config.list(key)) {
    if (auto pattern = Regex::compile(text)) {
      patterns.push_back(std::move(*pattern));
    } else {
      config.reject(key, pattern.error().text);
    }
  }
  return patterns;
}

// A mapping is PATTERN:COLUMN or PATTERN:[COLUMN|COLUMN].
ColumnChoice read_columns(Config& config, std::string_view name_key, std::string_view mapping_key, bool is_used) {
  ColumnChoice choice{.columns = config.list(name_key)};
  for (const std::string& entry : config.list(mapping_key)) {
    const std::size_t colon = entry.rfind(':');
    auto tables = Regex::compile(trim(std::string_view(entry).substr(0, colon)));
    if (colon == std::string::npos || !tables) {
      config.reject(mapping_key, "expected PATTERN:COLUMN or PATTERN:[COLUMN|COLUMN]");
      continue;
    }
    const std::string names = replace_all(replace_all(entry.substr(colon + 1), "[", ""), "]", "");
    const auto columns = http::split_list(names, '|');
    choice.mappings.push_back({std::move(*tables), {columns.begin(), columns.end()}});
  }
  for (const std::string_view key : {name_key, mapping_key})
    if (!is_used && !config.list(key).empty()) config.warn(key, "has no effect with mode=" + config.text("mode"));
  return choice;
}

void read_tables(Config& config, Options& options) {
  options.schema_pattern = config.text(options.pattern_key());
  if (options.address.mysql && !config.text("schema.pattern").empty())
    config.warn("schema.pattern", "has no effect with MySQL; use catalog.pattern");
  if (!options.address.mysql && config.has("catalog.pattern"))
    config.warn("catalog.pattern", "has no effect with PostgreSQL; connection.url names the database");
  if (!options.address.mysql && options.schema_pattern.empty()) options.schema_pattern = "%";
  options.whitelist = config.list("table.whitelist");
  options.blacklist = config.list("table.blacklist");
  options.included = read_patterns(config, "table.include.list");
  options.excluded = read_patterns(config, "table.exclude.list");
  for (const char* key : {"table.whitelist", "table.blacklist", "table.include.list", "table.exclude.list"})
    if (!options.query.empty() && !config.list(key).empty()) config.reject(key, "cannot be combined with query");
  const std::map<std::string, char> kinds{
      {"table", 'r'}, {"partitioned table", 'p'}, {"view", 'v'}, {"materialized view", 'm'}, {"foreign table", 'f'}};
  for (const std::string& type : config.list("table.types")) {
    const auto kind = kinds.find(replace_all(http::to_lower(type), "_", " "));
    if (kind != kinds.end()) {
      options.relation_kinds += kind->second;
    } else {
      config.reject("table.types", "expected TABLE, PARTITIONED TABLE, VIEW, MATERIALIZED VIEW or FOREIGN TABLE");
    }
  }
}

void read_mode(Config& config, Options& options) {
  options.uses_time = config.text("mode").starts_with("timestamp");
  options.uses_id = config.text("mode").ends_with("incrementing");
  options.time_columns = read_columns(config, "timestamp.column.name", "timestamp.columns.mapping", options.uses_time);
  options.id_column = read_columns(config, "incrementing.column.name", "incrementing.column.mapping", options.uses_id);
  if (options.uses_time && options.time_columns.columns.empty() && options.time_columns.mappings.empty())
    config.reject("timestamp.column.name", "is required with mode=" + config.text("mode"));
  options.requires_not_null = config.flag("validate.non.null");
  if (config.has("timestamp.initial")) options.initial_time_ms = config.integer("timestamp.initial");
  options.delay_ms = config.integer("timestamp.delay.interval.ms");
  options.open_transaction_wait_ms = config.integer("highwater.open.transaction.wait.ms");
  if (!options.is_bulk() &&
      limits_rows(options.query, options.address.mysql ? SqlDialect::mysql : SqlDialect::postgres))
    config.reject(config.has("query.masked") ? "query.masked" : "query",
                  "its limit applies before the condition for new rows, so the rows beyond it would never be read; "
                  "move the limit to query.suffix");
  if (!options.is_bulk()) extend_limit_to_ties(options);
  if (!options.uses_time && options.initial_time_ms) config.warn("timestamp.initial", "needs a mode with timestamps");
  if (!options.uses_time && options.delay_ms > 0)
    config.warn("timestamp.delay.interval.ms", "needs a mode with timestamps");
}

NumericMapping read_numeric_mapping(const Config& config) {
  const std::string& mapping = config.text("numeric.mapping");
  if (mapping == "best_fit") return NumericMapping::best_fit;
  if (mapping == "best_fit_eager_double") return NumericMapping::best_fit_eager_double;
  const bool is_by_precision = mapping.empty() ? config.flag("numeric.precision.mapping") : mapping == "precision_only";
  return is_by_precision ? NumericMapping::precision_only : NumericMapping::none;
}

}  // namespace

std::vector<std::string> TableName::spellings() const {
  const std::string quoted = postgres::quote_name(schema) + "." + postgres::quote_name(name);
  if (database.empty()) return {full(), quoted, mysql::quote_name(schema, name)};
  return {full(), quoted, database + "." + full(), postgres::quote_name(database) + "." + quoted};
}

bool TableName::is_named_by(const std::string& entry) const {
  return entry == name || std::ranges::count(spellings(), entry) > 0;
}

const std::vector<std::string>& ColumnChoice::of(const TableName& table) const {
  const auto found = std::ranges::find_if(mappings, [&](const Mapping& known) { return matches(known.tables, table); });
  return found == mappings.end() ? columns : found->columns;
}

std::string Options::quote_name(std::string_view name) const {
  return address.mysql ? mysql::quote_name(name) : postgres::quote_name(name);
}

bool Options::admits(const TableName& table) const {
  const auto names_it = [&](const std::string& entry) { return table.is_named_by(entry); };
  const auto matches_it = [&](const Regex& pattern) { return matches(pattern, table); };
  // Only exclusions try each spelling: an inclusion such as .*shop.* would admit every table of the database shop.
  const auto excludes_it = [&](const Regex& pattern) {
    return std::ranges::any_of(table.spellings(),
                               [&](const std::string& text) { return pattern.matches(text).value_or(true); });
  };
  return (whitelist.empty() || std::ranges::any_of(whitelist, names_it)) && std::ranges::none_of(blacklist, names_it) &&
         (included.empty() || std::ranges::any_of(included, matches_it)) && std::ranges::none_of(excluded, excludes_it);
}

Options read_options(Config& config) {
  Options options{.address = jdbc::read_address(config, "connection.user", jdbc::Access::read),
                  .topic_prefix = std::string(trim(config.text("topic.prefix"))),
                  .query = without_semicolon(config.text(config.has("query.masked") ? "query.masked" : "query")),
                  .suffix = without_semicolon(config.text("query.suffix")),
                  .poll_interval_ms = config.integer("poll.interval.ms"),
                  .table_poll_interval_ms = config.integer("table.poll.interval.ms"),
                  .numeric_mapping = read_numeric_mapping(config),
                  .granularity = config.text("timestamp.granularity")};
  if (config.has("batch.max.rows")) options.batch_rows = static_cast<std::size_t>(config.integer("batch.max.rows"));
  if (config.has("query.masked") && !config.text("query").empty())
    config.reject("query", "cannot be combined with query.masked");
  if (!options.query.empty() && options.topic_prefix.empty())
    config.warn("topic.prefix",
                "is empty, but with a custom query it is used as the whole topic name; set it, or set the topic with a "
                "transform");
  if (const auto zone = datetime::TimeZone::find(config.text("db.timezone"))) {
    options.zone = *zone;
  } else {
    config.reject("db.timezone", zone.error().text);
  }
  if (options.address.mysql && std::exchange(options.numeric_mapping, NumericMapping::none) != NumericMapping::none) {
    config.warn(config.has("numeric.mapping") ? "numeric.mapping" : "numeric.precision.mapping",
                "has no effect with MySQL, as in Confluent's source; cast the column in a query");
  }
  read_tables(config, options);
  read_mode(config, options);
  return options;
}

}  // namespace highwater::connect::jdbc_source
