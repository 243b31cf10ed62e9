#include "connect/connectors/capture/options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <ranges>

#include "common/foundation/base/try.h"
#include "common/foundation/base/unicode.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/connectors/capture/gaps.h"
#include "connect/connectors/capture/stored_filters.h"

namespace highwater::connect::capture {
namespace {

constexpr std::size_t max_mask_length = 1 << 20;
constexpr std::size_t max_topic_length = 249;

std::vector<TableRule> read_key_columns(Config& config) {
  const std::string key = "message.key.columns";
  std::vector<TableRule> rules = read_table_rules(config, key, ';');
  for (const TableRule& rule : rules)
    for (const std::string_view column : http::split_list(rule.value))
      if (const auto added = Patterns().add(column); !added) config.reject(key, added.error().text);
  return rules;
}

// The keys PREFIX N .chars, shortest length first.
std::vector<LengthRule> read_length_rules(Config& config, std::string_view prefix) {
  constexpr std::string_view suffix = ".chars";
  std::vector<LengthRule> rules;
  for (const auto& [key, value] : config.values()) {
    if (!key.starts_with(prefix)) continue;
    const std::string_view rest = std::string_view(key).substr(prefix.size());
    const auto length = whole_number<std::size_t>(rest.substr(0, rest.size() - suffix.size()));
    if (length && *length <= max_mask_length && rest.ends_with(suffix)) {
      rules.push_back({Patterns(config, key), *length});
    } else {
      config.reject(key, "the key must end with N.chars, where N is a length of at most 1048576");
    }
  }
  std::ranges::sort(rules, {}, &LengthRule::length);
  return rules;
}

std::map<std::string, std::string> read_snapshot_queries(Config& config) {
  const std::string key = "snapshot.select.statement.overrides";
  std::map<std::string, std::string> queries;
  for (const std::string& table : config.list(key)) {
    const std::string name = replace_all(table, "\"", "");
    const std::string& query = config.text(key + "." + (config.has(key + "." + table) ? table : name));
    if (query.empty()) config.reject(key, "there is no statement in " + key + "." + table);
    queries[name] = query.substr(0, query.find_last_not_of("; \t\r\n") + 1);
  }
  for (const auto& [name, query] : config.values())
    if (name.starts_with(key + ".") && !queries.contains(replace_all(name.substr(key.size() + 1), "\"", "")))
      config.warn(name, "has no effect, because " + key + " does not list the table");
  return queries;
}

std::string read_skipped_operations(Config& config) {
  if (!config.has("skipped.operations")) {
    if (!config.has("truncate.handling.mode")) return config.flag("highwater.copy") ? "" : "t";
    return config.text("truncate.handling.mode") == "include" ? "" : "t";
  }
  std::string operations;
  for (const std::string& operation : config.list("skipped.operations")) {
    if (operation == "none") continue;
    if (operation.size() != 1 || !std::string_view("cudt").contains(operation))
      config.reject("skipped.operations", "expected c, u, d, t or none");
    operations += operation;
  }
  return operations;
}

std::string current_snapshot_mode(const std::string& mode) {
  if (mode == "never" || mode == "schema_only") return "no_data";
  return mode == "exported" ? "initial" : mode;
}

void read_signal_channels(Config& config, Options& options) {
  const std::string key = "signal.enabled.channels";
  const std::vector<std::string> channels = config.list(key);
  for (const std::string& channel : channels)
    if (channel != "source" && channel != "kafka")
      config.warn(key, "has no effect for " + channel + "; use source or kafka");
  const auto is_on = [&](std::string_view channel, const std::string& channel_key) {
    const bool is_listed = std::ranges::count(channels, channel) > 0;
    if (!is_listed && config.has(channel_key))
      config.warn(channel_key, "has no effect unless " + key + " lists " + std::string(channel));
    return is_listed;
  };
  if (is_on("source", "signal.data.collection")) options.signal_tables = config.list("signal.data.collection");
  if (!is_on("kafka", "signal.kafka.topic")) return;
  const std::string& topic = config.text("signal.kafka.topic");
  options.signal_topic = topic.empty() ? options.prefix + "-signal" : topic;
}

void read_metadata_topics(Config& config, Options& options) {
  if (config.flag("provide.transaction.metadata"))
    options.transaction_topic = options.prefix + "." + config.text("topic.transaction");
  if (options.heartbeat_interval.count() > 0) {
    const std::string& name = config.text("topic.heartbeat.name");
    options.heartbeat_topic = name.empty() ? config.text("topic.heartbeat.prefix") + "." + options.prefix : name;
  } else if (!options.heartbeat_query.empty()) {
    config.warn("heartbeat.action.query", "has no effect without heartbeat.interval.ms");
  }
}

void check_topic_names(Config& config) {
  for (const char* key :
       {"topic.prefix", "topic.transaction", "topic.heartbeat.prefix", "topic.heartbeat.name", "signal.kafka.topic"})
    if (topic_name(config.text(key)) != config.text(key))
      config.reject(key, "may contain only letters, digits, dots, hyphens and underscores");
}

// As Debezium's UnicodeReplacementFunction, which works on UTF-16 and pads only numbers of up to two digits.
std::string escaped_topic_name(std::string_view name) {
  std::string topic;
  for (const int unit : unicode::to_utf16(name)) {
    if (unit < 0x80 && (std::isalnum(unit) != 0 || unit == '.' || unit == '-')) {
      topic += static_cast<char>(unit);
    } else {
      topic += fmt::format("_u{}{:x}", unit < 0x100 ? "00" : "", unit);
    }
  }
  return topic;
}

std::string numbered(std::span<const std::string> sentences) {
  constexpr std::size_t max_sentences = 1000;
  if (sentences.size() == 1) return sentences.front();
  std::string text;
  for (std::size_t i = 0; i < std::min(sentences.size(), max_sentences); ++i)
    text += fmt::format("{}({}) {}", i == 0 ? "" : ". ", i + 1, sentences[i]);
  if (sentences.size() > max_sentences) text += fmt::format(". There are {} more", sentences.size() - max_sentences);
  return text;
}

}  // namespace

Patterns::Patterns(Config& config, const std::string& key) {
  for (const std::string& pattern : config.list(key))
    if (const auto added = add(pattern); !added) config.reject(key, added.error().text);
}

Result<void> Patterns::add(std::string_view pattern) {
  HW_ASSIGN(Regex compiled, Regex::compile("(?i)" + std::string(pattern)));
  patterns_.push_back(std::move(compiled));
  return {};
}

bool Patterns::matches(std::string_view name) const {
  return std::ranges::any_of(patterns_, [&](const Regex& pattern) { return pattern.matches(name).value_or(false); });
}

NameFilter::NameFilter(Config& config, const std::string& name)
    : includes_(!config.list(name + ".include.list").empty()),
      patterns_(config, name + (includes_ ? ".include.list" : ".exclude.list")) {
  if (includes_ && !config.list(name + ".exclude.list").empty())
    config.reject(name + ".exclude.list", "cannot be combined with " + name + ".include.list");
}

std::vector<TableRule> read_table_rules(Config& config, const std::string& key, char separator) {
  std::vector<TableRule> rules;
  for (const auto part : std::views::split(config.text(key), separator)) {
    const std::string_view item = trim(std::string_view(part));
    if (item.empty()) continue;
    const std::size_t colon = item.rfind(':');
    TableRule& rule = rules.emplace_back();
    if (colon != std::string_view::npos) rule.value = trim(item.substr(colon + 1));
    if (rule.value.empty()) config.reject(key, "each item needs a table, a colon and a value");
    if (const auto added = rule.tables.add(trim(item.substr(0, colon))); !added) config.reject(key, added.error().text);
  }
  return rules;
}

Options::Options(Config& config)
    : tables(config, "table"),
      columns(config, "column"),
      filters(StoredFilters::text_of(config)),
      skipped_operations(read_skipped_operations(config)),
      is_copy(config.flag("highwater.copy")),
      skips_unchanged_rows(config.flag("skip.messages.without.change")),
      skips_bad_changes(config.text("event.processing.failure.handling.mode") != "fail"),
      substitutes_values(!is_copy && !skips_bad_changes &&
                         config.text("event.converting.failure.handling.mode") != "fail"),
      incomplete_tables(config, "highwater.incomplete.tables"),
      altered_tables(config, "highwater.snapshot.altered.tables"),
      snapshot_mode(current_snapshot_mode(config.text("snapshot.mode"))),
      snapshot_tables(config, "snapshot.include.collection.list"),
      snapshot_queries(read_snapshot_queries(config)),
      chunk_rows(config.integer("incremental.snapshot.chunk.size")),
      heartbeat_interval(config.integer("heartbeat.interval.ms")),
      heartbeat_query(config.text("heartbeat.action.query")),
      prefix(config.text("topic.prefix")),
      escapes_topics(config.text("topic.naming.strategy").contains("Unicode")),
      merges_topics(config.flag("highwater.merged.tables")),
      writes_tombstones(config.flag("tombstones.on.delete")),
      schema_name_mode(config.text("schema.name.adjustment.mode")),
      field_name_mode(config.flag("sanitize.field.names") ? "avro" : config.text("field.name.adjustment.mode")),
      key_columns(read_key_columns(config)),
      masks(read_length_rules(config, "column.mask.with.")),
      truncations(read_length_rules(config, "column.truncate.to.")),
      type_modes(TypeModes::read(config)),
      described_columns(config, "column.propagate.source.type"),
      described_types(config, "datatype.propagate.source.type") {
  read_signal_channels(config, *this);
  read_metadata_topics(config, *this);
  check_topic_names(config);
  if (const char* key = "event.converting.failure.handling.mode";
      is_copy && config.has(key) && config.text(key) != "fail")
    config.warn(key,
                "has no effect in copy mode (highwater.copy=true), where a value that does not fit its field is a bad "
                "record and is always rejected");
  // The rights of a connector's owner are checked for the topics that begin with the prefix as it is written.
  if (escapes_topics && prefix.contains('_'))
    config.reject("topic.prefix", "may not contain an underscore, which this topic.naming.strategy escapes");
}

// As in Debezium, every item that names the table adds those of its columns that exist.
std::vector<std::size_t> Options::key_cells(const std::string& table, std::span<const std::string> names,
                                            const Logger* log) const {
  std::vector<std::size_t> cells;
  for (const TableRule& rule : key_columns) {
    if (!rule.tables.matches(table)) continue;
    for (const std::string_view given : http::split_list(rule.value)) {
      Patterns pattern;
      const auto matches = [&](const std::string& name) { return pattern.matches(name); };
      if ((!pattern.add(given) || std::ranges::none_of(names, matches)) && log != nullptr)
        log->warn("message.key.columns names {}, which is not a column of {}; the key omits it", given, table);
      for (std::size_t cell = 0; cell < names.size(); ++cell)
        if (matches(names[cell]) && std::ranges::count(cells, cell) == 0) cells.push_back(cell);
    }
  }
  return cells;
}

std::string Options::topic_of(const std::string& table) const {
  return (escapes_topics ? escaped_topic_name : topic_name)(prefix + "." + table).substr(0, max_topic_length);
}

TablePolicy Options::policy_for(const std::string& table) const {
  using enum TablePolicy::Altered;
  return {.is_copy = is_copy,
          .accepts_gaps = incomplete_tables.matches(table),
          .sends_truncates = !skips('t'),
          .is_merged = merges_topics,
          .wants_old_rows = snapshot_mode != "no_data" || !skips('t'),
          .altered = altered_tables.empty()          ? by_default
                     : altered_tables.matches(table) ? listed
                                                     : unlisted};
}

std::vector<std::string> Options::copy_obstacles() const {
  std::vector<std::string> obstacles;
  if (!is_copy) return obstacles;
  if (!skipped_operations.empty())
    obstacles.push_back(
        fmt::format("skipped.operations leaves out {}; remove that setting", fmt::join(skipped_operations, ", ")));
  if (!streams()) obstacles.emplace_back("snapshot.mode=initial_only reads no changes; use initial");
  if (skips_bad_changes)
    obstacles.emplace_back("event.processing.failure.handling.mode skips rows; remove that setting");
  return obstacles;
}

void Options::report_obstacles(Config& config, std::vector<std::string> obstacles,
                               std::vector<std::string> risks) const {
  if (is_copy) {
    if (const auto refused = refuse_obstacles(std::move(obstacles)); !refused)
      config.reject("highwater.copy", refused.error().text);
  } else {
    risks.insert(risks.begin(), obstacles.begin(), obstacles.end());
  }
  if (risks.empty()) return;
  if (is_copy)
    return config.warn(
        "highwater.copy",
        "is true, but the copy may be incomplete (consumers may not get every change): " + numbered(risks));
  config.warn("database.hostname", "names a server where the connector may fail or miss changes: " + numbered(risks));
}

TaskResult<> Options::refuse_obstacles(std::vector<std::string> obstacles) const {
  const std::vector<std::string> own = copy_obstacles();
  obstacles.insert(obstacles.begin(), own.begin(), own.end());
  if (!is_copy || obstacles.empty()) return {};
  return fatal(
      fmt::format("A complete copy is not possible: {}. If consumers need only a stream of events, which may miss "
                  "changes, set highwater.copy=false",
                  numbered(obstacles)));
}

bool Options::describes(const std::string& table, const std::string& column, const std::string& type) const {
  return described_columns.matches(table + "." + column) || described_types.matches(table + "." + type);
}

std::string TopicOwners::try_claim(const std::string& table, const Options& options) {
  const auto& [topic, owner] = *tables_.try_emplace(options.topic_of(table), table).first;
  if (owner == table || options.incomplete_tables.matches(owner) || options.incomplete_tables.matches(table)) return "";
  return fmt::format(
      "The tables {} and {} have the same topic, {}; set topic.naming.strategy to a Unicode naming strategy, or "
      "capture only one of them",
      owner, table, topic);
}

TaskResult<> TopicOwners::claim(const std::string& table, Gaps& gaps) {
  const std::string problem = try_claim(table, gaps.options());
  return problem.empty() ? TaskResult<>() : gaps.report(table, problem);
}

void TopicOwners::release(const std::string& table, const Options& options) {
  if (const auto found = tables_.find(options.topic_of(table)); found != tables_.end() && found->second == table)
    tables_.erase(found);
}

std::string topic_name(std::string_view name) {
  std::string topic;
  for (const char letter : name) {
    const auto byte = static_cast<unsigned char>(letter);
    if ((byte & 0xc0) == 0x80) continue;  // one underscore for a whole character
    topic += (byte < 0x80 && std::isalnum(byte) != 0) || letter == '.' || letter == '-' ? letter : '_';
  }
  return topic;
}

}  // namespace highwater::connect::capture
