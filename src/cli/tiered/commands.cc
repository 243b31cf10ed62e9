#include "cli/tiered/commands.h"

#include <fmt/format.h>

#include <cstddef>
#include <vector>

#include "broker/machines/tiering/metadata_records.h"
#include "broker/node/config/load.h"
#include "cli/tiered/service_groups.h"
#include "client/admin/configs.h"
#include "client/admin/copies.h"
#include "client/admin/offsets.h"
#include "client/admin/validation.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/internal_topics.h"
#include "toolkit/framework/console.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools::tiered {
namespace {

constexpr std::size_t topics_per_request = 1000;
constexpr Offset skipped_offsets_max = 2'000'000'000;  // the offsets within a segment have 31 bits

Result<void> read_settings(Session& session, std::set<admin::ConfigResource> resources, LiveTopics& topics) {
  const admin::ConfigQuery query{{"remote.storage.enable", std::string(configs::restore_key)}};
  for (const auto& [resource, entries] :
       session.wait(admin::describe_configs(session.admin(), std::move(resources), query))) {
    if (!entries && entries.error().is(api::ErrorCode::unknown_topic_or_partition)) {
      topics.erase(resource.name);
      continue;
    }
    if (!entries)
      return failure(fmt::format("The settings of topic '{}' cannot be read: {}", resource.name,
                                 failure_of(session.refusal(entries.error(), "describeConfigs", resource.name)).text));
    LiveTopic& topic = topics.at(resource.name);
    for (const admin::ConfigEntry& entry : *entries) {
      if (entry.name == "remote.storage.enable") topic.is_tiered = entry.value == "true";
      if (entry.name == configs::restore_key) topic.restoring = configs::parse_restored_topic(entry.value.value_or(""));
    }
  }
  return {};
}

Result<void> add_assignments(const Arguments& arguments, std::string_view option, configs::ConfigMap& values) {
  for (const std::string& assignment : arguments.values(option)) {
    const std::size_t equals = assignment.find('=');
    if (equals == 0 || equals == std::string::npos) return failure(fmt::format("{} takes KEY=VALUE.", option));
    values[assignment.substr(0, equals)] = assignment.substr(equals + 1);
  }
  return {};
}

}  // namespace

Result<configs::ConfigMap> read_store_keys(const Arguments& arguments) {
  configs::ConfigMap keys;
  if (const auto path = arguments.text("--config")) {
    HW_ASSIGN(keys, node::read_config_file(*path));
  }
  HW_TRY(add_assignments(arguments, "--override", keys));
  keys.erase("process.roles");  // a controller's file will do if it has the keys
  return keys;
}

Result<CreationOptions> read_creation_options(const Arguments& arguments, Offset skipped_by_default) {
  CreationOptions options;
  if (const auto factor = arguments.integer("--replication-factor")) {
    if (*factor < 1) return failure("--replication-factor must be at least 1.");
    options.replication_factor = static_cast<std::int16_t>(*factor);
  }
  HW_TRY(add_assignments(arguments, "--set", options.settings));
  options.skipped_offsets = arguments.long_integer("--skip-offsets").value_or(skipped_by_default);
  if (options.skipped_offsets < 0 || options.skipped_offsets > skipped_offsets_max)
    return failure(fmt::format("--skip-offsets must be between 0 and {}.", skipped_offsets_max));
  options.accepts_loss = arguments.has("--accept-loss");
  options.accepts_expiry = arguments.has("--accept-expiry");
  options.is_dry_run = arguments.has("--dry-run");
  return options;
}

void print_skipped_offsets(const CreationOptions& options) {
  if (options.skipped_offsets == 0) return;
  complain(
      "New records begin {} offsets after the restored ones. A group shows this gap as lag until it commits an offset "
      "after it.\n",
      options.skipped_offsets);
}

Result<Uuid> create_restored_topic(Session& session, admin::NewTopic topic, configs::ConfigMap settings,
                                   const CreationOptions& options) {
  settings[std::string(api::lineage_key)] = api::unfinished_lineage;
  topic.configs.assign(settings.begin(), settings.end());
  topic.replication_factor = options.replication_factor.value_or(topic.replication_factor);
  const auto id = session.call("createTopics",
                               options.is_dry_run ? admin::validate_new_topic(session.admin(), topic)
                                                  : admin::create_topic(session.admin(), topic),
                               topic.name);
  if (id) return *id;
  std::string_view advice;
  if (id.error().code == api::ErrorCode::invalid_replication_factor)
    advice = " Start more brokers, or give --replication-factor";
  if (id.error().code == api::ErrorCode::invalid_config) advice = " Change the setting with --set";
  return failure(fmt::format("{}{}", failure_of(id.error()).text, advice));
}

Failure failure_of(const Refusal& refusal) {
  return {refusal.cause ? refusal.text + ": " + refusal.cause->as_thrown() : refusal.text};
}

Result<LiveTopics> find_live_topics(Session& session) {
  HW_ASSIGN(const Catalog catalog, as_result(ask_catalog(session)));
  LiveTopics topics;
  std::set<admin::ConfigResource> resources;
  for (const auto& [name, topic] : catalog.topics) {
    topics[name] = {topic.id, static_cast<std::int32_t>(topic.leaders.size())};
    if (!api::is_internal_topic(name) && name != tiering::metadata_topic)
      resources.insert({admin::ConfigKind::topic, name});
    if (resources.size() == topics_per_request) HW_TRY(read_settings(session, std::exchange(resources, {}), topics));
  }
  if (!resources.empty()) HW_TRY(read_settings(session, std::move(resources), topics));
  return topics;
}

// The log start is asked for last: whatever lies below the others and not below it must exist.
LiveLogs find_live_logs(Session& session, const PartitionNames& partitions, admin::Leaderless leaderless) {
  LiveLogs logs;
  if (partitions.empty()) return logs;
  for (const PartitionName& partition : partitions) logs[partition] = LiveLog();
  for (const auto& [time, field] :
       {std::pair(OffsetTime::earliest_local, &LiveLog::local_start), std::pair(OffsetTime::latest, &LiveLog::end),
        std::pair(OffsetTime::earliest, &LiveLog::start)})
    for (const auto& [partition, offset] :
         session.wait(admin::list_offsets(session.admin(), partitions, std::to_underlying(time), leaderless))) {
      Result<LiveLog>& log = logs.at(partition);
      if (log && offset) (*log).*field = *offset;
      if (log && !offset)
        log = failure("its offsets are unknown: " + failure_of(session.refusal(offset.error(), "listOffsets")).text);
    }
  return logs;
}

Result<std::optional<std::string>> find_read_error(Session& session, const PartitionName& partition,
                                                   const Uuid& topic_id, Offset offset) {
  admin::Client client = session.admin();
  client.options.retries = 0;  // a broker that loads the range again answers without its error
  for (Attempts attempts = session.attempts();;) {
    const auto batches = session.wait(admin::fetch_batches(client, partition, topic_id, offset, 1));
    if (batches && !batches->empty()) return std::nullopt;
    std::string cause = "the leader returns no records";
    if (!batches) {
      const admin::Error& error = batches.error();
      for (const api::ErrorCode code : {api::ErrorCode::kafka_storage_error, api::ErrorCode::corrupt_message})
        if (error.is(code)) return std::string(api::error_name(code));
      cause = failure_of(session.refusal(error, "fetch", partition.topic)).text;
    }
    if ((!batches && batches.error().is(api::ErrorCode::topic_authorization_failed)) || !attempts.again())
      return failure(fmt::format("{} cannot be read at offset {}: {}", partition.text(), offset, cause));
  }
}

}  // namespace highwater::tools::tiered
