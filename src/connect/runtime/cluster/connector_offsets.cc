#include "connect/runtime/cluster/connector_offsets.h"

#include <fmt/core.h>

#include <algorithm>
#include <type_traits>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/error_code.h"
#include "connect/runtime/tasks/key_schemas.h"
#include "connect/runtime/tasks/sink_gaps.h"
#include "connect/runtime/tasks/sink_positions.h"
#include "connect/runtime/tasks/source_offsets.h"

namespace highwater::connect {
namespace {

using Offsets = std::vector<SourceOffset>;

template <class Error>
std::unexpected<ApiError> failed(const ConnectorConfig& config, const Error& error) {
  return api_error(500, "Cannot access the connector's offsets: " + config.secrets.redact(error.text));
}

bool locates_offsets(std::string_view key) {
  return key == "name" || key == "offsets.storage.topic" || key == restricted_key || key.contains(".override.");
}

// An invalid value elsewhere in the configuration does not matter here. Nor does the class: the offsets of a Java
// plugin are stored where those of a file connector with the same name would be.
ApiResult<ConnectorConfig> parse_for_reading(const TaskEnvironment& environment, const ConnectorState& state) {
  ConnectorConfig config = parse_connector_config(state.config, environment.worker);
  if (config.type != nullptr) return config;
  Properties plain = state.config;
  // Some sources have the key `topics` too.
  const std::string_view name = trimmed_value(state.config, "connector.class");
  const bool is_sink = (plain.contains("topics") || plain.contains("topics.regex")) &&
                       !name.substr(name.rfind('.') + 1).contains("Source");
  std::erase_if(plain, [](const auto& entry) { return !locates_offsets(entry.first); });
  plain["connector.class"] = is_sink ? "FileStreamSink" : "FileStreamSource";
  ConnectorConfig substitute = parse_connector_config(plain, environment.worker);
  if (substitute.type == nullptr) return api_error(400, config.error_text());
  return substitute;
}

template <class T, class Error>
ApiResult<T> checked(const ConnectorConfig& config, Result<T, Error> result) {
  return on_error(std::move(result), [&](const Error& error) { return failed(config, error); });
}

ApiResult<kafka::Admin> open_admin(const TaskEnvironment& environment, const ConnectorConfig& config) {
  return checked(config, open_task_admin(config.admin, environment.runtime, Milliseconds(30'000)));
}

ApiResult<Offsets> read_sink(const TaskEnvironment& environment, const ConnectorConfig& config) {
  HW_ASSIGN(kafka::Admin admin, open_admin(environment, config));
  HW_ASSIGN(const kafka::Offsets committed, checked(config, admin.group_offsets(config.group())));
  Offsets offsets;
  for (const auto& [partition, offset] : committed)
    offsets.push_back({Json::object({{"kafka_partition", partition.index}, {"kafka_topic", partition.topic}}),
                       Json::object({{"kafka_offset", offset}})});
  return offsets;
}

ApiResult<Offsets> read_source(const TaskEnvironment& environment, const ConnectorConfig& config) {
  HW_ASSIGN(const auto store, checked(config, open_offset_store(environment, config)));
  HW_ASSIGN(const SourceOffsets stored, checked(config, store->read(config.common.text("name"))));
  return map_items(stored, [](const auto& entry) { return entry.second; });
}

std::string commit_log_message(const ConnectorConfig& config) {
  return config.secrets.redact(
      fmt::format("This connector resumes from the offsets in the directory _commits below its topics.dir, which this "
                  "request cannot change. To write its topics again, give it another topics.dir, then reset the "
                  "consumer group {} with kafka-consumer-groups. To skip a bad record and save it in a dead letter "
                  "queue, set errors.tolerance=all and errors.deadletterqueue.topic.name.",
                  config.group()));
}

ApiResult<> reset_sink(const TaskEnvironment& environment, const ConnectorConfig& config) {
  HW_ASSIGN(kafka::Admin admin, open_admin(environment, config));
  const auto deleted = admin.delete_group(config.group());
  if (!deleted && deleted.error().code != api::wire_code(api::ErrorCode::group_id_not_found))
    return failed(config, deleted.error());
  HW_TRY(checked(config, SinkGaps(environment.offsets, config).remove_if([](const auto&) { return true; })));
  HW_TRY(checked(config, KeySchemas(environment.offsets, config).clear()));
  return checked(config, SinkPositions(environment.offsets, config).clear());
}

ApiResult<> alter_sink(const TaskEnvironment& environment, const ConnectorConfig& config, const Offsets& changes) {
  kafka::Offsets altered;
  kafka::Partitions removed;
  for (const auto& [partition, offset] : changes) {
    const auto index = whole_number<std::int32_t>(partition["kafka_partition"].text());
    if (partition["kafka_topic"].text().empty() || index.value_or(-1) < 0)
      return api_error(400,
                       "The partition for a sink connector offset must contain the keys 'kafka_topic' and "
                       "'kafka_partition', the latter an integer");
    const kafka::Partition key{partition["kafka_topic"].text(), *index};
    if (offset.is_null()) {
      removed.insert(key);
    } else if ((altered[key] = whole_number<std::int64_t>(offset["kafka_offset"].text()).value_or(-1)) < 0) {
      return api_error(400,
                       "The offset for a sink connector should either be null or contain the key 'kafka_offset', a "
                       "non-negative integer");
    }
  }
  HW_ASSIGN(kafka::Admin admin, open_admin(environment, config));
  HW_ASSIGN(const auto committed, checked(config, admin.group_offsets_with_metadata(config.group())));
  if (!altered.empty()) HW_TRY(checked(config, admin.set_group_offsets(config.group(), altered)));
  if (!removed.empty()) HW_TRY(checked(config, admin.delete_group_offsets(config.group(), removed)));
  return checked(config, SinkPositions(environment.offsets, config).overwrite(altered, removed, committed));
}

bool is_flat(const Json& json) {
  return (json.is_null() || json.is_object()) && std::ranges::none_of(json.members(), [](const Json::Member& member) {
           return member.value.is_array() || member.value.is_object();
         });
}

ApiResult<> alter_source(const TaskEnvironment& environment, const ConnectorState& state, const ConnectorConfig& config,
                         const Offsets& changes) {
  for (const SourceOffset& change : changes) {
    if (!is_flat(change.partition) || !is_flat(change.offset))
      return api_error(400, "Partitions and offsets may only contain primitive types as values");
    if (config.type->validate_offset == nullptr) continue;
    if (const auto valid = config.type->validate_offset(change); !valid) return api_error(400, valid.error().text);
  }
  const bool is_transactional = environment.worker.exactly_once == ExactlyOnce::enabled;
  HW_TRY(checked(config, fence_tasks(environment, config, is_transactional ? state.fenced_task_count : 0)));
  HW_ASSIGN(const auto store, checked(config, open_offset_store(environment, config)));
  return checked(config, store->write(config.common.text("name"), changes));
}

}  // namespace

ApiResult<Offsets> read_offsets(const TaskEnvironment& environment, const ConnectorState& state) {
  HW_ASSIGN(const ConnectorConfig config, parse_for_reading(environment, state));
  return config.type->is_sink() ? read_sink(environment, config) : read_source(environment, config);
}

ApiResult<> change_offsets(const TaskEnvironment& environment, const ConnectorState& state,
                           std::optional<Offsets> changes) {
  const ConnectorConfig config = parse_connector_config(state.config, environment.worker);
  // Only a connector's own code can check its offsets, and knows whether it also keeps them elsewhere.
  if (config.type == nullptr) return api_error(400, config.error_text());
  if (config.type->stores_positions) return api_error(400, commit_log_message(config));
  if (config.type->is_sink())
    return changes ? alter_sink(environment, config, *changes) : reset_sink(environment, config);
  if (!changes) {
    HW_ASSIGN(auto stored, read_source(environment, config));
    for (SourceOffset& entry : stored) entry.offset = {};
    changes = std::move(stored);
  }
  return alter_source(environment, state, config, *changes);
}

}  // namespace highwater::connect
