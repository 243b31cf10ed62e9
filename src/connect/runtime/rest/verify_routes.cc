// Starts, shows and cancels the verification of a sink. The leader runs it.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/rest/api.h"
#include "connect/runtime/rest/verifications.h"

namespace highwater::connect {
namespace {

using http::Request;

constexpr std::int64_t max_timeout_s = 86'400;

ApiResult<> read_names(const Json::Member& member, std::set<std::string>& names) {
  const auto items = member.value.items();
  if (!member.value.is_array() || !std::ranges::all_of(items, &Json::is_string))
    return api_error(400, fmt::format("\"{}\" must be an array of strings", member.key));
  for (const Json& item : items) names.insert(item.text());
  return {};
}

ApiResult<std::int64_t> read_positive(const Json::Member& member, std::int64_t max) {
  const std::int64_t number = member.value.as_int().value_or(0);
  if (number < 1 || number > max)
    return api_error(400, fmt::format("\"{}\" must be an integer from 1 to {}", member.key, max));
  return number;
}

ApiResult<> read_option(const Json::Member& member, verify::Request& options, std::set<std::string>& sources) {
  if (member.key == "sources") return read_names(member, sources);
  if (member.key == "tables") return read_names(member, options.tables);
  if (member.key == "topics") return read_names(member, options.topics);
  if (member.key == "skip_columns") return read_names(member, options.settings.skipped_columns);
  if (member.key == "rate") {
    HW_ASSIGN(options.bytes_per_second, read_positive(member, INT64_MAX));
  } else if (member.key == "timeout") {
    HW_ASSIGN(const std::int64_t seconds, read_positive(member, max_timeout_s));
    options.settings.timeout = std::chrono::seconds(seconds);
  } else if (member.key == "repair" && member.value.is_bool()) {
    options.settings.repairs = member.value.as_bool() == true;
  } else {
    return api_error(400, member.key == "repair" ? "\"repair\" must be true or false"
                                                 : fmt::format("A verification has no option \"{:.100}\"", member.key));
  }
  return {};
}

const ConnectorClass* verifiable_class(const ConnectorState& state) {
  const ConnectorClass* type = find_connector_class(trimmed_value(state.config, "connector.class"));
  return type != nullptr && verify::is_verifiable(*type) ? type : nullptr;
}

// The worker reads and writes the connector's topics with its own credentials.
ApiResult<> require_topics(Api& api, const services::User& user, const ConnectorConfig& config, bool repairs) {
  HW_ASSIGN(const bool is_operator, has_cluster_right(user, Use::change));
  if (is_operator || !config.errors.empty()) return {};
  HW_TRY(api.owners().require_uses(user, config));
  if (!repairs || config.type->is_sink() || config.type->other_topics == nullptr) return {};
  for (const std::string& topic : config.type->other_topics(config.own).read)
    HW_TRY(require(user, {api::AclOperation::write, api::AclResource::topic, topic}));
  return {};
}

// Without names, those that the user may change and whose topics the sink may read.
ApiResult<> choose_sources(Api& api, const Request& request, const ConnectorConfig& sink,
                           const std::set<std::string>& names, verify::Request& options) {
  const services::User& user = *services::user_of(request);
  for (const std::string& name : names) HW_TRY(api.authorize(request, Use::change, name));
  for (const auto& [name, state] : api.environment().configs.snapshot().connectors) {
    const ConnectorClass* type = verifiable_class(*state);
    if (type == nullptr || type->is_sink()) continue;
    const ConnectorConfig config = parse_connector_config(state->config, api.environment().worker);
    const bool may_feed = verify::may_feed(config, sink);
    if (names.empty() ? !may_feed || !may_change(user, name, *state) : !names.contains(name)) {
      options.omits_sources = options.omits_sources || may_feed;
      continue;
    }
    HW_TRY(require_topics(api, user, config, options.settings.repairs));
    options.sources[name] = state;
  }
  for (const std::string& name : names)
    if (!options.sources.contains(name))
      return api_error(400, fmt::format("{:.200} is no PostgreSQL, MySQL, MariaDB or JDBC source", name));
  return {};
}

Reply start_verification(Api& api, const Request& request) {
  verify::Request options{.sink = request.parameter("connector")};
  HW_ASSIGN(options.sink_state, api.connector(request));
  const ConnectorClass* type = verifiable_class(*options.sink_state);
  if (type == nullptr || !type->is_sink())
    return api_error(
        400, fmt::format("Connector {} is no JDBC or Iceberg sink; name the sink that writes the copy", options.sink));
  HW_ASSIGN(const Json body, request.body.empty() ? Json::object() : parse_body(request));
  std::set<std::string> sources;
  for (const Json::Member& member : body.members()) HW_TRY(read_option(member, options, sources));
  const ConnectorConfig sink = parse_connector_config(options.sink_state->config, api.environment().worker);
  if (!sink.errors.empty()) return api_error(400, sink.error_text());
  HW_TRY(require_topics(api, *services::user_of(request), sink, false));
  HW_TRY(choose_sources(api, request, sink, sources, options));
  options.hasten_commits = [&jobs = api.worker().jobs()](const std::string& name) { jobs.hasten_commits(name); };
  HW_ASSIGN(const auto verification, api.verifications().start(api.environment(), std::move(options)));
  return ok(verification->status(), 202);
}

// Findings show keys of the sources' rows, so only those may see them who could have started it. A deleted connector's
// name may have passed to another user.
ApiResult<Verifications::Pointer> find_verification(Api& api, const Request& request) {
  const std::string& name = request.parameter("connector");
  Verifications::Pointer verification = api.verifications().find(name);
  if (!verification)
    return api_error(404, fmt::format("Connector {} has no verification; a new leader keeps none", name));
  const services::User& user = *services::user_of(request);
  HW_ASSIGN(const bool is_operator, has_cluster_right(user, Use::change));
  if (is_operator) return verification;
  const verify::Request& options = verification->request();
  HW_TRY(require_connector(user, Use::change, name, options.sink_state.get()));
  for (const auto& [source, state] : options.sources) HW_TRY(require_connector(user, Use::change, source, state.get()));
  HW_TRY(
      require_topics(api, user, parse_connector_config(options.sink_state->config, api.environment().worker), false));
  return verification;
}

Reply show_verification(Api& api, const Request& request) {
  HW_TRY(api.connector(request));
  return api.run_on_leader(request, [&] -> Reply {
    HW_ASSIGN(const auto verification, find_verification(api, request));
    return ok(verification->status());
  });
}

Reply cancel_verification(Api& api, const Request& request) {
  HW_ASSIGN(const auto verification, find_verification(api, request));
  verification->cancel();
  return no_body(202);
}

}  // namespace

void add_verify_routes(Api& api) {
  constexpr std::string_view path = "/connectors/{connector}/verification";
  api.add("POST", path, RouteKind::leader, start_verification);
  api.add("GET", path, RouteKind::change, show_verification);
  api.add("DELETE", path, RouteKind::leader, cancel_verification);
}

}  // namespace highwater::connect
