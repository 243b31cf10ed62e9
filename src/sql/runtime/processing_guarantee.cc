#include "sql/runtime/processing_guarantee.h"

#include "sql/engine/rebuild.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/query_supervisor.h"
#include "streams/runtime/settings.h"

namespace highwater::sql {
namespace {

constexpr const char* guarantee_key = "processing.guarantee";
constexpr const char* exactly_once = "exactly_once_v2";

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
  if (replaced.properties.contains(guarantee_key))
    properties.emplace(guarantee_key, replaced.properties.at(guarantee_key));
}

}  // namespace

SqlResult<void> choose_guarantee(Command& command, const Engine& engine, const ServerSettings& settings) {
  if (command.query_id.empty() || command.properties.contains(guarantee_key)) return {};
  if (const auto replaced = engine.queries().find(command.query_id); replaced != engine.queries().end()) {
    inherit_guarantee(replaced->second, command.properties);
    return {};
  }
  if (settings.query_defaults.contains(guarantee_key)) return {};
  Engine changed = engine;
  HW_TRY(changed.apply(command));
  const PersistentQuery& query = changed.queries().at(command.query_id);
  const kafka::Result<void> tried = try_transactions(query, settings);
  if (tried) {
    command.properties[guarantee_key] = exactly_once;
    return {};
  }
  auto error = cluster_error("The query cannot use transactions, which make it exactly-once", tried.error());
  if (error.error().kind != ErrorKind::unavailable)
    error.error().text +=
        ". Remove the cause, or accept that a crash repeats results with SET 'processing.guarantee' = 'at_least_once';";
  return error;
}

bool has_properties(const PersistentQuery& query, Properties properties) {
  properties.erase(std::string(accept_loss_property));
  inherit_guarantee(query, properties);
  return query.properties == properties;
}

std::string guarantee_of(const PersistentQuery& query, const ServerSettings& settings) {
  return property_or(query.properties, guarantee_key,
                     property_or(settings.query_defaults, guarantee_key, "at_least_once"));
}

}  // namespace highwater::sql
