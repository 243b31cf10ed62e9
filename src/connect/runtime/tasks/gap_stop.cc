#include "connect/runtime/tasks/gap_stop.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>

#include "common/foundation/regex/regex.h"
#include "connect/api/capture_task.h"
#include "connect/api/gap_causes.h"
#include "connect/api/table_sink.h"
#include "connect/runtime/config/topic_sets.h"

namespace highwater::connect {
namespace {

// Both sinks and sources have this key.
TaskResult<bool> lists_as_incomplete(const ConnectorConfig& config, const std::string& table) {
  for (const std::string& text : config.own.list(accepted_gaps_key)) {
    HW_ASSIGN(const Regex pattern, or_fatal(Regex::compile("(?i)" + text),
                                            fmt::format("Invalid value for configuration {}: ", accepted_gaps_key)));
    if (text == table || pattern.matches(table).value_or(false)) return true;
  }
  return false;
}

// With these settings, the user has asked for what leaves the gap.
bool is_tolerated(const ConnectorConfig& sink, std::string_view cause) {
  return cause == skipped_gap ||
         (cause == unread_gap && sink.common.text("highwater.missing.records.tolerance") == "all");
}

// Such a gap stays listed, and counts again if the topic returns.
bool is_of_dropped_topic(const ConnectorConfig& sink, const SinkGaps::Gap& gap) {
  const auto topics = sink.common.list("topics");
  const bool names_topic = gap.cause == topic_gap || gap.cause == unread_gap || gap.cause == "source";
  return names_topic && !topics.empty() && std::ranges::count(topics, gap.table) == 0;
}

bool may_reach(const ConnectorConfig& source, const std::string& table, const std::string& topic) {
  std::string name = source.own.text("topic.prefix") + "." + (table == any_table ? "" : table);
  // As in the name of a topic, where one underscore stands for a whole character.
  std::erase_if(name, [](char byte) { return (byte & 0xc0) == 0x80; });
  std::ranges::replace_if(
      name, [](unsigned char byte) { return std::isalnum(byte) == 0 && byte != '.' && byte != '-'; }, '_');
  return std::ranges::any_of(routed_topics(source, {{name, table == any_table}}),
                             [&](const TopicSet& set) { return cdc::has_gap({topic}, {set.pattern()}); });
}

// Other sinks take the key of a row from its value, so several rows may share the key of their records.
bool identifies_rows_by_record_key(const ConnectorConfig& sink) {
  for (const char* key : {"pk.mode", "primary.key.mode"})
    if (!sink.own.text(key).empty()) return sink.own.text(key) == "record_key";
  return sink.own.text("iceberg.tables.default-id-columns").empty();
}

std::string as_clause(const std::string& reason) { return reason.substr(0, reason.find_last_not_of('.') + 1); }

// Only the gaps in a source's offset stand for changes that it has missed. Its status also lists what it leaves out for
// good, such as a generated column, which the copy may compute itself.
TaskResult<std::vector<cdc::Gap>> stored_gaps(const TaskEnvironment& environment, const std::string& name,
                                              const ConnectorConfig& source, bool needs_unique_keys) {
  std::vector<cdc::Gap> gaps;
  const auto add = [&](const std::string& table, const std::string& reason) -> TaskResult<> {
    HW_ASSIGN(const bool is_accepted, lists_as_incomplete(source, table));
    if (!is_accepted) gaps.push_back({table, source.secrets.redact(reason)});
    return {};
  };
  if (source.common.text("errors.tolerance") == "all") return gaps;
  HW_ASSIGN(const SourceOffsets offsets, task_result("Reading the source's gaps", environment.offsets.read(name)));
  for (const auto& [id, entry] : offsets) {
    const Json keys = Json::parse(entry.offset["key_gaps"].text()).value_or(Json());
    for (const auto& [table, reason] : keys.members())
      if (needs_unique_keys)
        HW_TRY(add(table, fmt::format("The keys of the source {} do not identify its rows: {}", name,
                                      as_clause(reason.text()))));
    const Json stored = Json::parse(entry.offset["gaps"].text()).value_or(Json());
    for (const Json& gap : stored.items()) {
      if (gap.at(5) == true) continue;  // it is closed, and remains only for SQL's views
      HW_TRY(add(gap.at(0).text(),
                 fmt::format("The source {} has missed changes: {}. Run `highwater connector verify --repair`", name,
                             as_clause(gap.at(2).text()))));
    }
  }
  return gaps;
}

// By topic.
TaskResult<std::vector<cdc::Gap>> gaps_of_sources(const TaskEnvironment& environment, const ConnectorConfig& sink,
                                                  const std::set<std::string>& topics) {
  std::vector<cdc::Gap> found;
  for (const auto& [name, state] : environment.configs.snapshot().connectors) {
    if (!state->config.contains("database.hostname")) continue;
    // A source that is stopped or has failed may show none.
    const auto is_complete = [](const auto& job) {
      return job.second.state == JobState::running && job.second.gaps.count() == 0;
    };
    // The status of an event stream does not show a key that several rows share.
    const bool needs_unique_keys = state->config.contains("message.key.columns") && identifies_rows_by_record_key(sink);
    if (!needs_unique_keys && std::ranges::all_of(environment.statuses.of_connector(name), is_complete)) continue;
    const ConnectorConfig source = parse_connector_config(state->config, environment.worker);
    const auto is_fed = [&](const std::string& topic) { return may_reach(source, any_table, topic); };
    if (!source.errors.empty() || source.type->is_sink() || std::ranges::none_of(topics, is_fed)) continue;
    HW_ASSIGN(const std::vector<cdc::Gap> gaps, stored_gaps(environment, name, source, needs_unique_keys));
    for (const cdc::Gap& gap : gaps)
      for (const std::string& topic : topics)
        if (may_reach(source, gap.table, topic)) found.push_back({topic, gap.reason});
  }
  return found;
}

}  // namespace

bool stops_at_gaps(const ConnectorConfig& sink) {
  return std::ranges::count(sink.type->keys, accepted_gaps_key, &ConfigKey::name) > 0 && is_copy_mode(sink.own);
}

TaskResult<std::string> reason_to_stop(const TaskEnvironment& environment, const ConnectorConfig& sink,
                                       std::span<const SinkGaps::Gap> own, const std::set<std::string>& topics) {
  HW_ASSIGN(std::vector<cdc::Gap> gaps, gaps_of_sources(environment, sink, topics));
  for (const SinkGaps::Gap& gap : own)
    if (!is_tolerated(sink, gap.cause) && !is_of_dropped_topic(sink, gap)) gaps.push_back(gap);
  for (cdc::Gap& gap : gaps) {
    std::erase_if(gap.table, [](char letter) { return letter == '"' || letter == '`'; });
    HW_ASSIGN(const bool is_accepted, lists_as_incomplete(sink, gap.table));
    if (is_accepted) continue;
    return fmt::format(
        "The sink has stopped at a gap: its copy of {0} may differ from the source. {1}. The sink continues by itself "
        "once the gap is closed. To accept an incomplete copy instead, add {0} to the sink's {2}",
        gap.table, gap.reason, accepted_gaps_key);
  }
  return std::string();
}

}  // namespace highwater::connect
