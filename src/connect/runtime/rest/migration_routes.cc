// The worker's part of `highwater connector migrate`: it stores each connector's progress, and takes the steps that
// need its secrets and its access to Kafka and to databases. Only operators may use these routes.
#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "connect/connectors/capture/signal_topic.h"
#include "connect/connectors/postgres/source/handover.h"
#include "connect/migration/plan/translation.h"
#include "connect/migration/plan/worker_settings.h"
#include "connect/runtime/cluster/check_context.h"
#include "connect/runtime/cluster/kept_settings.h"
#include "connect/runtime/rest/api.h"
#include "connect/runtime/tasks/sink_positions.h"

namespace highwater::connect {
namespace {

using http::Request;

constexpr const char* progress_owner = "highwater.migration:";  // in the offset store, in place of a connector's name
constexpr std::size_t max_progress_bytes = 64 << 10;
constexpr Milliseconds handover_limit{45'000};
constexpr Milliseconds admin_limit{30'000};
// In the order of Handover::Step.
constexpr std::array<std::string_view, 6> handover_steps{"check",     "prepare",   "idle",
                                                         "take-over", "hand-back", "release"};

Json last_progress(const Api& api, const std::string& name) {
  return api.environment().offsets.last_read(progress_owner, Json::object({{"connector", name}}));
}

// Without the default header converter, and without one that has a secret.
Json inheritable_converters(const WorkerConfig& worker) {
  Json shown = Json::object();
  for (const std::string key : {"key.converter", "value.converter", "header.converter"}) {
    Properties own = worker.converters;
    std::erase_if(own, [&](const auto& entry) { return !entry.first.starts_with(key); });
    const auto is_secret = [&](const auto& entry) {
      return is_secret_key(entry.first) || worker.secrets.redact(entry.second) != entry.second;
    };
    if (trimmed_value(own, key).ends_with("SimpleHeaderConverter") || std::ranges::any_of(own, is_secret)) continue;
    for (const auto& [name, value] : own) shown.add(name, value);
  }
  return shown;
}

Reply list_migrations(Api& api, const Request& request) {
  HW_TRY(reserve_for(request, api.environment().offsets.bytes_of(progress_owner)));
  HW_ASSIGN(const auto stored, or_status(503, api.environment().offsets.read(progress_owner)));
  Json connectors = Json::object();
  for (const auto& [id, entry] : stored) connectors.add(entry.partition["connector"].text(), entry.offset);
  const WorkerConfig& worker = api.environment().worker;
  Json settings =
      Json::object({{"consumer.auto.offset.reset", "earliest"}, {"consumer.isolation.level", "read_committed"}});
  if (worker.exactly_once == ExactlyOnce::enabled) settings.add("exactly.once.source.support", "enabled");
  for (const auto& [prefix, client] : {std::pair{"producer.", &worker.producer}, {"consumer.", &worker.consumer}})
    for (const auto& [key, value] : *client)
      if (migration::is_portable_client_key(prefix + key)) settings.set(prefix + key, worker.secrets.redact(value));
  return ok(Json::object({{"settings", settings},
                          {"converters", inheritable_converters(worker)},
                          {"connectors", connectors},
                          {"keeps_settings", true}}));
}

Reply get_former_defaults(Api& api, const Request& request) {
  HW_ASSIGN(const Json body, parse_body(request));
  HW_ASSIGN(const Properties given, parse_config(body["config"]));
  return ok(json_object(former_defaults(given, api.environment().worker)));
}

Reply store_progress(Api& api, const Request& request) {
  HW_ASSIGN(const Json body, parse_body(request));
  if (request.body.size() > max_progress_bytes)
    return api_error(413, "The request body with the migration's state must not exceed 64 KiB");
  const SourceOffset entry{Json::object({{"connector", request.parameter("name")}}), body.size() == 0 ? Json() : body};
  if (!entry.offset.is_null() && api.environment().offsets.last_read(progress_owner, entry.partition).is_null())
    HW_TRY(admit_new_state());
  const auto written = api.environment().offsets.write(progress_owner, {&entry, 1});
  return written ? no_body(204) : api_error(503, written.error().text);
}

TaskResult<> hand_over_sink(const TaskEnvironment& environment, const ConnectorConfig& config, Handover& handover) {
  // After a later move, what the other cluster has read meanwhile would look skipped.
  if (handover.step == Handover::Step::release)
    if (const auto cleared = SinkPositions(environment.offsets, config).clear(); !cleared)
      return retriable(cleared.error().text);
  if (handover.step != Handover::Step::check && handover.step != Handover::Step::idle) return {};
  if (config.type->stores_positions)
    handover.notes.emplace_back(
        "If the connector has run on the new cluster before, first delete the directory _commits/CONNECTOR below its "
        "topics.dir; otherwise it "
        "resumes from the old offsets stored there.");
  HW_ASSIGN(kafka::Admin admin, open_task_admin(config.admin, environment.runtime, admin_limit));
  const auto group = admin.describe_group(config.group());
  if (!group && group.error().code != api::wire_code(api::ErrorCode::group_id_not_found))
    return retriable(fmt::format("the group {} cannot be read: {}", config.group(), group.error().text));
  if (group && !group->members.empty())
    handover.awaited = fmt::format("the members of the group {} to leave", config.group());
  return {};
}

// Debezium may keep its schema history in a file, in a database or in another Kafka cluster.
TaskResult<> check_schema_history(const TaskEnvironment& environment, const ConnectorConfig& config,
                                  const std::string& topic, Handover& handover) {
  HW_ASSIGN(kafka::Admin admin, open_task_admin(config.admin, environment.runtime, admin_limit));
  const kafka::Partition partition{topic, 0};
  const auto first = admin.with({.retries = 0}).list_offsets({partition}, kafka::earliest).at(partition);
  const auto end = first ? admin.list_offsets({partition}, kafka::latest).at(partition) : first;
  if (end && *end > *first) {
    handover.notes.push_back(fmt::format("It continues the schema history in the topic {}.", topic));
  } else {
    handover.obstacles.push_back(
        fmt::format("The new worker finds no schema history in the topic {}{}. Move the history into that topic of "
                    "this Kafka cluster first.",
                    topic, end ? "" : ": " + end.error().text));
  }
  return {};
}

// Debezium reads only partition 0 of its signal topic, and has its position in a consumer group. A release that does
// not commit there starts at the topic's end; for a read-only MySQL source, behind a member of its offset.
TaskResult<> copy_signal_position(kafka::Admin& admin, const Config& config, const std::string& topic, Json& offset,
                                  Handover& handover) {
  std::string group = "kafka-signal";
  for (const char* key : {"signal.kafka.groupId", "signal.consumer.group.id"})
    if (config.has(key)) group = config.text(key);
  const auto facts = admin.describe_topic(topic);
  if (!facts)
    return is_unknown_topic(facts.error()) ? TaskResult<>() : kafka_error("Looking up topic " + topic, facts.error());
  HW_ASSIGN(const kafka::Offsets committed, task_result("Reading the group " + group, admin.group_offsets(group)));
  const kafka::Partition first{topic, 0};
  const bool uses_group = handover.commits_signals || committed.contains(first);
  if (handover.step == Handover::Step::hand_back) {
    // An offset that Debezium never advances would make it repeat signals at each start.
    const kafka::Position own = capture::signal_positions_of(offset)[0];
    if (!uses_group || own.topic_id != facts->id) return {};
    return task_result("Committing to the group " + group, admin.set_group_offsets(group, {{first, own.offset}}));
  }
  const kafka::Partitions partitions = partitions_of_topic(topic, std::ssize(facts->partitions));
  capture::SignalPositions positions;
  for (const auto& [partition, end] : admin.list_offsets(partitions, kafka::latest)) {
    HW_ASSIGN(const std::int64_t next, task_result("Looking up topic " + topic, end));
    positions[partition.index] = {facts->id, next};
  }
  const auto last = offset["incremental_snapshot_signal_offset"].as_int();
  if (uses_group || last)
    positions[0].offset = std::max(last.value_or(-1) + 1, committed.contains(first) ? committed.at(first) : 0);
  capture::set_signal_positions(offset, positions);
  if (handover.step == Handover::Step::check)
    handover.notes.push_back(
        fmt::format("It continues reading signal topic {} from Debezium's position, now at offset {}.", topic,
                    positions[0].offset));
  return {};
}

// Without a right on the group, the connector still moves.
TaskResult<> hand_over_signals(const TaskEnvironment& environment, const ConnectorConfig& config, Handover& handover) {
  const auto own =
      std::ranges::find_if(handover.offsets, [](const auto& one) { return one.partition.contains("server"); });
  if (!handover.is_from_apache || !config.type->name.starts_with("io.debezium.") || own == handover.offsets.end())
    return {};
  for (const std::string& topic : config.type->other_topics(config.own).read) {
    HW_ASSIGN(kafka::Admin admin, open_task_admin(config.admin, environment.runtime, admin_limit));
    const TaskResult<> copied = copy_signal_position(admin, config.own, topic, own->offset, handover);
    if (copied || copied.error().is_retriable()) return copied;
    handover.notes.push_back(
        fmt::format("Earlier signals in topic {} will be executed again. {}", topic, copied.error().text));
  }
  return {};
}

TaskResult<> hand_over_source(const TaskEnvironment& environment, ConnectorConfig& config, Handover& handover) {
  CheckContext context(config, handover_limit);
  const ConnectorClass& type = *config.type;
  if (type.name.ends_with(".PostgresConnector")) return postgres_source::hand_over(config.own, context, handover);
  if (handover.step != Handover::Step::check) return {};
  if (type.check_server != nullptr) HW_TRY(type.check_server(config.own, context));
  for (const SourceOffset& offset : handover.offsets)
    if (const auto valid = type.validate_offset != nullptr ? type.validate_offset(offset) : Result<void>(); !valid)
      return fatal("an offset is not valid here: " + valid.error().text);
  if (!type.name.starts_with("io.debezium.") || type.other_topics == nullptr || handover.offsets.empty()) return {};
  const OtherTopics topics = type.other_topics(config.own);
  for (const std::string& topic : topics.state) HW_TRY(check_schema_history(environment, config, topic, handover));
  return {};
}

// The source's own steps replace its offset, which has the position of its signals only on our side.
TaskResult<> hand_over(const TaskEnvironment& environment, ConnectorConfig& config, Handover& handover) {
  using enum Handover::Step;
  if (config.type->is_sink()) return hand_over_sink(environment, config, handover);
  if (handover.step == hand_back) HW_TRY(hand_over_signals(environment, config, handover));
  HW_TRY(hand_over_source(environment, config, handover));
  return handover.step == check || handover.step == take_over ? hand_over_signals(environment, config, handover)
                                                              : TaskResult<>();
}

Reply take_handover_step(Api& api, const Request& request) {
  if (request.parameter("step") == "defaults") return get_former_defaults(api, request);
  const auto step = std::ranges::find(handover_steps, request.parameter("step"));
  if (step == handover_steps.end()) return api_error(404, "A migration has no such step");
  HW_ASSIGN(const Json body, parse_body(request));
  HW_ASSIGN(Properties given, parse_config(body["config"]));
  given["name"] = request.parameter("name");
  ConnectorConfig config = parse_connector_config(given, api.environment().worker);
  if (!config.errors.empty()) return api_error(400, config.error_text());
  Handover handover{.step = static_cast<Handover::Step>(step - handover_steps.begin()),
                    .is_from_apache = body["apache"] == true,
                    .commits_signals = body["commits_signals"] == true,
                    .mark = body["mark"]};
  for (const Json& entry : body["offsets"].items())
    if (!entry["offset"].is_null()) handover.offsets.push_back({entry["partition"], entry["offset"]});
  const TaskResult<> taken = hand_over(api.environment(), config, handover);
  if (!taken && (!taken.error().is_retriable() || handover.step == Handover::Step::check))
    return api_error(500, "On the new worker: " + config.secrets.redact(taken.error().text));
  if (!taken) handover.awaited = "this error to clear: " + taken.error().text;
  const auto redacted = [&](const std::vector<std::string>& texts) {
    return json_array(texts, [&](const std::string& text) { return config.secrets.redact(text); });
  };
  return ok(Json::object({{"offsets", json_array(handover.offsets, &SourceOffset::to_json)},
                          {"mark", handover.mark},
                          {"awaited", config.secrets.redact(handover.awaited)},
                          {"obstacles", redacted(handover.obstacles)},
                          {"notes", redacted(handover.notes)}}));
}

}  // namespace

std::string migration_phase(const Api& api, const std::string& name) {
  const Json progress = last_progress(api, name);
  return progress["phase"].text();
}

ApiResult<> check_migrated_settings(Api& api, ConfigWriter::Change& change) {
  if (last_progress(api, change.name).is_null() && change.initial_state != TargetState::stopped) return {};
  // Another worker may just have stored a phase.
  if (const auto read = api.environment().offsets.read(progress_owner); !read) return api_error(503, read.error().text);
  const auto progress = migration::Progress::from_json(last_progress(api, change.name));
  if (progress.phase == migration::Phase::preparing)
    for (const std::string& key : progress.kept_keys) change.kept_settings[key] = trimmed_value(change.config, key);
  if (progress.phase != migration::Phase::moved) return {};
  const Connectors connectors = api.environment().configs.snapshot().connectors;
  const auto present = connectors.find(change.name);
  const bool exists = present != connectors.end();
  if (exists && change.mode == ConfigWriter::Mode::create) return {};  // the writer reports the conflict
  const std::string keys =
      migration::omitted_keys(progress.edited_keys, exists ? &present->second->config : nullptr, change.config);
  if (keys.empty()) return {};
  return api_error(400, fmt::format("The configuration lacks {}, which the migration of {} has set to preserve the "
                                    "connector's behavior. Add them from {}.",
                                    keys, change.name,
                                    exists ? "its present configuration; to remove them on purpose, use a PATCH request"
                                           : "the old worker's properties file, together with their related settings"));
}

// Without {connector} in their paths, they need the right on the cluster.
void add_migration_routes(Api& api) {
  api.add("GET", "/migrations", RouteKind::change, list_migrations);
  api.add("PUT", "/migrations/{name}", RouteKind::change, store_progress,
          {.members = "phase state edited_keys kept_keys mark old_group old_workers"});
  api.add("POST", "/migrations/{name}/{step}", RouteKind::change, take_handover_step,
          {.members = "config apache commits_signals mark offsets{partition offset}"});
}

}  // namespace highwater::connect
