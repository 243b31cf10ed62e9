// Starts, shows and cancels the verification of a sink. The leader runs it.
#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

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

// The members of the body that verify::Request does not take as they are.
struct Choices {
  std::set<std::string> sources;
  bool repairs = false;
  repair::Settings repair;
};

ApiResult<> read_flag(const Json::Member& member, bool& flag) {
  if (!member.value.is_bool()) return api_error(400, fmt::format("\"{}\" must be true or false", member.key));
  flag = member.value.as_bool() == true;
  return {};
}

ApiResult<> read_option(const Json::Member& member, verify::Request& options, Choices& choices) {
  if (member.key == "sources") return read_names(member, choices.sources);
  if (member.key == "repair") return read_flag(member, choices.repairs);
  if (member.key == "dry_run") return read_flag(member, choices.repair.is_dry_run);
  if (member.key == "tables") return read_names(member, options.tables);
  if (member.key == "topics") return read_names(member, options.topics);
  if (member.key == "skip_columns") return read_names(member, options.settings.skipped_columns);
  if (member.key == "rate") {
    HW_ASSIGN(options.bytes_per_second, read_positive(member, INT64_MAX));
  } else if (member.key == "timeout") {
    HW_ASSIGN(const std::int64_t seconds, read_positive(member, max_timeout_s));
    options.settings.timeout = std::chrono::seconds(seconds);
  } else if (member.key == "delete_other_rows") {
    HW_ASSIGN(const std::int64_t limit, read_positive(member, INT64_MAX));
    choices.repair.other_rows_limit = static_cast<std::uint64_t>(limit);
  }
  return {};
}

const ConnectorClass* verifiable_class(const ConnectorState& state) {
  const ConnectorClass* type = find_connector_class(trimmed_value(state.config, "connector.class"));
  return type != nullptr && verify::is_verifiable(*type) ? type : nullptr;
}

// The worker reads the connector's topics with its own credentials.
ApiResult<> require_topics(Api& api, const services::User& user, const ConnectorConfig& config) {
  HW_ASSIGN(const bool is_operator, has_cluster_right(user, Use::change));
  if (is_operator || !config.errors.empty()) return {};
  return api.owners().require_uses(user, config);
}

struct Verifiable {
  std::string name;
  ConnectorPtr state;
  ConnectorConfig config;
};

struct Verifiables {
  std::vector<Verifiable> sources, sinks;
};

Verifiables list_verifiables(Api& api) {
  Verifiables all;
  for (const auto& [name, state] : api.environment().configs.snapshot().connectors)
    if (const ConnectorClass* type = verifiable_class(*state))
      (type->is_sink() ? all.sinks : all.sources)
          .push_back({name, state, parse_connector_config(state->config, api.environment().worker)});
  return all;
}

// Without names, it takes the sources that the user may change and whose topics the sink may read.
ApiResult<verify::SinkAndSources> with_sources(Api& api, const services::User& user, const Verifiable& sink,
                                               std::span<const Verifiable> sources,
                                               const std::set<std::string>& names) {
  HW_TRY(require_topics(api, user, sink.config));
  verify::SinkAndSources result{sink.name, sink.state};
  for (const auto& [name, state, config] : sources) {
    const bool may_feed = verify::may_feed(config, sink.config);
    if (names.empty() ? !may_feed || !may_change(user, name, *state) : !names.contains(name)) {
      result.omits_sources = result.omits_sources || may_feed;
      continue;
    }
    HW_TRY(require_topics(api, user, config));
    result.sources[name] = state;
  }
  return result;
}

ApiResult<> choose_connectors(Api& api, const Request& request, const Verifiable& sink,
                              const std::set<std::string>& names, verify::Request& options) {
  const services::User& user = *services::user_of(request);
  for (const std::string& name : names) HW_TRY(api.authorize(request, Use::change, name));
  const Verifiables all = list_verifiables(api);
  HW_ASSIGN(options.own, with_sources(api, user, sink, all.sources, names));
  for (const std::string& name : names)
    if (!options.own.sources.contains(name))
      return api_error(400, fmt::format("{:.200} is not a PostgreSQL, MySQL, MariaDB or JDBC source", name));
  for (const Verifiable& other : all.sinks) {
    if (other.name == sink.name || !other.config.errors.empty() ||
        !verify::share_destination(sink.config, other.config) || !may_change(user, other.name, *other.state))
      continue;
    if (auto found = with_sources(api, user, other, all.sources, names))
      options.other_sinks.push_back(std::move(*found));
  }
  return {};
}

Reply start_verification(Api& api, const Request& request) {
  Verifiable sink{request.parameter("connector")};
  HW_ASSIGN(sink.state, api.connector(request));
  const ConnectorClass* type = verifiable_class(*sink.state);
  if (type == nullptr || !type->is_sink())
    return api_error(
        400,
        fmt::format("Connector {} is not a JDBC, Iceberg or Elasticsearch sink; name the sink of the copy", sink.name));
  HW_TRY(admit_new_state());
  HW_ASSIGN(const Json body, request.body.empty() ? Json::object() : parse_body(request));
  verify::Request options;
  Choices choices;
  for (const Json::Member& member : body.members()) HW_TRY(read_option(member, options, choices));
  if (choices.repairs) options.repair = choices.repair;
  if (!choices.repairs && (choices.repair.is_dry_run || choices.repair.other_rows_limit > 0))
    return api_error(400, R"("dry_run" and "delete_other_rows" need "repair")");
  sink.config = parse_connector_config(sink.state->config, api.environment().worker);
  if (!sink.config.errors.empty()) return api_error(400, sink.config.error_text());
  HW_TRY(choose_connectors(api, request, sink, choices.sources, options));
  options.hasten_commits = [&jobs = api.worker().jobs()](const std::string& name) { jobs.hasten_commits(name); };
  HW_ASSIGN(const auto verification, api.verifications().start(api.environment(), std::move(options)));
  return ok(verification->status(), 202);
}

ApiResult<Verifications::Pointer> find_verification(Api& api, const Request& request) {
  const std::string& name = request.parameter("connector");
  Verifications::Pointer verification = api.verifications().find(name);
  if (!verification)
    return api_error(
        404, fmt::format(
                 "Connector {} has no verification; verification results are discarded when the leader worker changes",
                 name));
  return verification;
}

// Findings show keys of the sources' rows, so only those may see them who could have started it. A deleted connector's
// name may have passed to another user.
ApiResult<> require_access(Api& api, const Request& request, const verify::Verification& verification) {
  const services::User& user = *services::user_of(request);
  HW_ASSIGN(const bool is_operator, has_cluster_right(user, Use::change));
  if (is_operator) return {};
  for (const auto& [name, state] : verification.connectors())
    HW_TRY(require_connector(user, Use::change, name, state.get()));
  return require_topics(
      api, user, parse_connector_config(verification.request().own.sink_state->config, api.environment().worker));
}

Reply show_verification(Api& api, const Request& request) {
  HW_TRY(api.connector(request));
  return api.run_on_leader(request, [&] -> Reply {
    HW_ASSIGN(const auto verification, find_verification(api, request));
    const Json status = verification->status();
    HW_TRY(require_access(api, request, *verification));
    return ok(status);
  });
}

Reply cancel_verification(Api& api, const Request& request) {
  HW_ASSIGN(const auto verification, find_verification(api, request));
  HW_TRY(require_access(api, request, *verification));
  verification->cancel();
  return no_body(202);
}

}  // namespace

void add_verify_routes(Api& api) {
  constexpr std::string_view path = "/connectors/{connector}/verification";
  api.add("POST", path, RouteKind::leader, start_verification,
          {.members = "sources tables topics skip_columns rate timeout repair dry_run delete_other_rows"});
  api.add("GET", path, RouteKind::change, show_verification);
  api.add("DELETE", path, RouteKind::leader, cancel_verification);
}

}  // namespace highwater::connect
