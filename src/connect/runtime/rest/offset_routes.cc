// Shows, alters and resets the offsets of a connector.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/runtime/cluster/connector_offsets.h"
#include "connect/runtime/rest/api.h"

namespace highwater::connect {
namespace {

using http::Request;

constexpr std::int64_t task_stop_limit_ms = 30'000;

Reply get_offsets(Api& api, const Request& request) {
  HW_ASSIGN(const ConnectorPtr state, api.connector(request));
  HW_TRY(reserve_for(request, api.environment().offsets.bytes_of(request.parameter("connector"))));
  HW_ASSIGN(const auto offsets, read_offsets(api.environment(), *state));
  return ok(Json::object({{"offsets", json_array(offsets, &SourceOffset::to_json)}}));
}

// The worker commits with its own credentials.
ApiResult<> check_may_change(const Api& api, const services::User& user, const ConnectorState& state,
                             const std::vector<SourceOffset>& changes) {
  HW_ASSIGN(const bool is_operator, has_cluster_right(user, Use::change));
  if (is_operator) return {};
  const ConnectorConfig parsed = parse_connector_config(state.config, api.environment().worker);
  if (!parsed.errors.empty()) return api_error(400, parsed.error_text());
  HW_TRY(api.owners().require_uses(user, parsed));
  for (const SourceOffset& change : changes)
    if (const std::string& topic = change.partition["kafka_topic"].text(); parsed.type->is_sink() && !topic.empty())
      HW_TRY(require(user, {api::AclOperation::read, api::AclResource::topic, topic}));
  return {};
}

// The worker keeps the offsets of sources in memory.
ApiResult<> admit_offsets(const Api& api, const std::string& name, const ConnectorState& state,
                          const std::vector<SourceOffset>& changes) {
  ApiResult<> admitted = admit_new_state();
  if (admitted || connector_type(state) == "sink") return {};
  const auto is_new = [&](const SourceOffset& change) {
    return !change.offset.is_null() && api.environment().offsets.last_read(name, change.partition).is_null();
  };
  return std::ranges::any_of(changes, is_new) ? admitted : ApiResult<>();
}

Reply change(Api& api, const Request& request, const std::optional<std::vector<SourceOffset>>& changes) {
  const std::string& name = request.parameter("connector");
  const auto is_stopped = [&](const ConnectorState& state) -> ApiResult<> {
    if (state.target == TargetState::stopped && state.tasks.empty()) return {};
    return api_error(
        400,
        fmt::format(
            "Connectors must be in the STOPPED state before their offsets can be modified. This can be done for the "
            "specified connector by issuing a 'PUT' request to the '/connectors/{}/stop' endpoint",
            name));
  };
  ConfigWriter& writer = api.worker().writer();
  HW_TRY(writer.with_connector(name, is_stopped));
  HW_TRY(wait_for_tasks(api, name));
  HW_TRY(writer.with_connector(name, [&](const ConnectorState& state) -> ApiResult<> {
    HW_TRY(is_stopped(state));
    HW_TRY(check_may_change(api, *services::user_of(request), state, changes.value_or(std::vector<SourceOffset>())));
    // A reset reads all offsets.
    HW_TRY(changes ? admit_offsets(api, name, state, *changes)
                   : reserve_for(request, api.environment().offsets.bytes_of(name)));
    return change_offsets(api.environment(), state, changes);
  }));
  const char* verb = changes ? "altered" : "reset";
  const std::string message = fmt::format("The offsets for this connector have been {} successfully", verb);
  return ok(Json::object({{"message", message}}));
}

Reply alter_offsets(Api& api, const Request& request) {
  HW_ASSIGN(const auto body, parse_body(request));
  std::vector<SourceOffset> changes;
  for (const Json& entry : body["offsets"].items()) {
    if (!entry.contains("partition") || !entry.contains("offset"))
      return api_error(400, "Each entry of \"offsets\" needs a partition and an offset, which may be null");
    changes.push_back({entry["partition"], entry["offset"]});
  }
  if (changes.empty()) return api_error(400, "Partitions / offsets need to be provided for an alter offsets request");
  return change(api, request, changes);
}

}  // namespace

ApiResult<> wait_for_tasks(Api& api, const std::string& name) {
  for (const std::int64_t deadline = monotonic_ms() + task_stop_limit_ms;;) {
    const auto statuses = api.environment().statuses.of_connector(name);
    if (std::ranges::none_of(statuses, [](const auto& entry) { return entry.first.is_task(); })) return {};
    if (monotonic_ms() > deadline || !api.worker().wait(Milliseconds(50)))
      return api_error(409, fmt::format("The tasks of connector {} have not stopped yet; try again", name));
  }
}

void add_offset_routes(Api& api) {
  api.add("GET", "/connectors/{connector}/offsets", RouteKind::read, get_offsets);
  api.add("PATCH", "/connectors/{connector}/offsets", RouteKind::leader, alter_offsets,
          {.members = "offsets{partition offset}"});
  api.add("DELETE", "/connectors/{connector}/offsets", RouteKind::leader,
          [](Api& self, const Request& request) { return change(self, request, std::nullopt); });
}

}  // namespace highwater::connect
