#include "sql/runtime/processing_guarantee.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "sql/engine/rebuild.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/query_supervisor.h"
#include "streams/runtime/settings.h"

namespace highwater::sql {
namespace {

constexpr const char* guarantee_key = "processing.guarantee";
constexpr const char* exactly_once = "exactly_once_v2";

bool prefers_exactly_once(const Plan& plan) { return plan.aggregates_table() || plan.is_relational; }

// Begins as a worker does, so it also finds settings that contradict transactions.
kafka::Result<void> try_transactions(const PersistentQuery& query, const ServerSettings& settings) {
  kafka::Config config = application_config(settings, query);
  config[guarantee_key] = exactly_once;
  HW_ASSIGN(streams::Settings read, streams::Settings::read(config));
  read.producer["transactional.id"] = read.application_id + "-probe";
  read.producer["max.block.ms"] = "15000";
  HW_ASSIGN(kafka::Producer producer, kafka::Producer::open(read.producer, settings.runtime));
  return producer.init_transactions();
}

void inherit_guarantee(const PersistentQuery& replaced, Properties& properties) {
  if (prefers_exactly_once(*replaced.plan) && replaced.properties.contains(guarantee_key))
    properties.emplace(guarantee_key, replaced.properties.at(guarantee_key));
}

}  // namespace

SqlResult<void> choose_guarantee(Command& command, const Engine& engine, const ServerSettings& settings,
                                 const Logger& log) {
  if (command.query_id.empty() || command.properties.contains(guarantee_key)) return {};
  if (const auto replaced = engine.queries().find(command.query_id); replaced != engine.queries().end()) {
    inherit_guarantee(replaced->second, command.properties);
    return {};
  }
  if (settings.query_defaults.contains(guarantee_key)) return {};
  Engine changed = engine;
  HW_TRY(changed.apply(command));
  const PersistentQuery& query = changed.queries().at(command.query_id);
  if (!prefers_exactly_once(*query.plan)) return {};
  const kafka::Result<void> tried = try_transactions(query, settings);
  if (tried) {
    command.properties[guarantee_key] = exactly_once;
    return {};
  }
  const auto error = cluster_error("Cannot find out whether the query can use transactions", tried.error());
  if (error.error().kind == ErrorKind::unavailable) return error;
  log.warn("Query {} cannot be exactly-once, so a crash may leave its totals wrong: {}", query.id, tried.error().text);
  return {};
}

bool has_properties(const PersistentQuery& query, Properties properties) {
  properties.erase(std::string(accept_loss_property));
  inherit_guarantee(query, properties);
  return query.properties == properties;
}

std::string repeats_warning(const PersistentQuery& query, const Engine& engine, const ServerSettings& settings) {
  if (!query.target || guarantee_of(query, settings) != exactly_once) return "";
  const auto is_stream = [](const AliasedSource& read) { return read.source->kind == SourceKind::stream; };
  std::set<std::string> seen;
  for (const AliasedSource& input : query.plan->analysis.sources) {
    for (std::vector<std::string> topics{input.source->topic}; !topics.empty();) {
      const std::string topic = std::move(topics.back());
      topics.pop_back();
      if (!seen.insert(topic).second) continue;
      for (const auto& [id, writer] : engine.queries()) {
        if (writer.target->topic != topic || writer.target->read_only) continue;
        const auto& reads = writer.plan->analysis.sources;
        // A table that only follows other tables ends with the same rows after a repeat.
        if (guarantee_of(writer, settings) != exactly_once && std::ranges::any_of(reads, is_stream)) {
          return fmt::format(
              "This query is exactly-once, but {} comes from a query that is at_least_once, so a crash may still "
              "repeat rows or inflate totals. Create that query after SET 'processing.guarantee' = 'exactly_once_v2', "
              "or as a materialized view.",
              quote_identifier(input.source->name));
        }
        for (const AliasedSource& read : reads) topics.push_back(read.source->topic);
      }
    }
  }
  return "";
}

std::string guarantee_of(const PersistentQuery& query, const ServerSettings& settings) {
  return property_or(query.properties, guarantee_key,
                     property_or(settings.query_defaults, guarantee_key, "at_least_once"));
}

}  // namespace highwater::sql
