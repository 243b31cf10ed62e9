// For SQL's CREATE SOURCE and DROP SOURCE: the steps that need a source's secrets and its access to the database.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/source/setup.h"
#include "connect/connectors/postgres/source/setup.h"
#include "connect/runtime/cluster/check_context.h"
#include "connect/runtime/config/capture_advice.h"
#include "connect/runtime/rest/api.h"

namespace highwater::connect {
namespace {

using http::Request;

constexpr Milliseconds database_limit{20'000};

bool reads_postgres(const ConnectorConfig& config) { return config.type->name.ends_with(".PostgresConnector"); }
bool reads_binlog(const ConnectorConfig& config) {
  return config.type->name.ends_with(".MySqlConnector") || config.type->name.ends_with(".MariaDbConnector");
}

std::unexpected<ApiError> database_error(const ConnectorConfig& config, const TaskContext& context,
                                         const TaskError& error) {
  return api_error(error.is_retriable() ? 503 : 400,
                   context.is_cancelled() ? "The database did not answer in time: " + config.secrets.redact(error.text)
                                          : config.secrets.redact(error.text));
}

// Whether a converter without settings would reach a registry. A restricted connector gets no login of the worker's.
bool has_default_registry(const WorkerConfig& worker, const ConnectorConfig& config) {
  const auto is_login = [](const auto& entry) {
    return entry.first.contains("auth.") || entry.first.contains("keystore");
  };
  return worker.registry.contains("schema.registry.url") &&
         (!config.is_restricted || std::ranges::none_of(worker.registry, is_login));
}

Reply check_setup(Api& api, const Request& request) {
  HW_ASSIGN(const Json body, parse_body(request));
  HW_ASSIGN(Properties given, parse_config(body));
  HW_TRY(restrict_unless_operator(*services::user_of(request), std::string(trimmed_value(given, "name")), given));
  const ConnectorConfig parsed = parse_connector_config(given, api.environment().worker);
  if (!parsed.errors.empty()) return api_error(400, parsed.error_text());
  if (!reads_postgres(parsed) && !reads_binlog(parsed))
    return api_error(400, "Only the sources of changes in PostgreSQL, MySQL and MariaDB have a setup");
  CheckContext context(parsed, database_limit);
  TaskResult<capture::Setup> setup = reads_postgres(parsed) ? postgres_source::check_setup(parsed.own, context)
                                                            : mysql_source::check_setup(parsed.own, context);
  if (!setup) return database_error(parsed, context, setup.error());
  for (const auto& [key, text] : parsed.warnings) setup->risks.push_back(text);
  const auto table_json = [](const capture::Setup::Table& table) {
    return Json::object({{"schema", table.schema}, {"name", table.name}, {"topic", table.topic}});
  };
  return ok(Json::object({{"schemas", json_array(setup->schemas)},
                          {"tables", json_array(setup->tables, table_json)},
                          {"statements", json_array(setup->statements)},
                          {"obstacles", json_array(setup->obstacles)},
                          {"risks", json_array(setup->risks)},
                          {"has_registry", has_default_registry(api.environment().worker, parsed)}}));
}

Reply delete_slot(Api& api, const Request& request) {
  const std::string& name = request.parameter("connector");
  HW_ASSIGN(const ConnectorPtr state, api.connector(request));
  if (state->target != TargetState::stopped)
    return api_error(400, fmt::format("Connector {} must be stopped before its slot can be dropped", name));
  HW_TRY(wait_for_tasks(api, name));
  const ConnectorConfig parsed = parse_connector_config(state->config, api.environment().worker);
  if (!parsed.errors.empty()) return api_error(400, parsed.error_text());
  if (!reads_postgres(parsed)) return ok(Json::object());
  const auto shares_slot = [&, slot = slot_of(state->config)](const auto& other) {
    return other.first != name && slot && slot_of(other.second->config) == slot;
  };
  if (std::ranges::any_of(api.environment().configs.snapshot().connectors, shares_slot))
    return api_error(409, "Another connector has the same slot, and would lose changes");
  const CheckContext context(parsed, database_limit);
  const auto removal = postgres_source::remove_slot(parsed.own, context);
  if (!removal) return database_error(parsed, context, removal.error());
  api.worker().writer().note_dropped_slot(state);
  return ok(Json::object({{"slot", removal->slot},
                          {"publication", removal->publication},
                          {"kept_publication", removal->kept_publication}}));
}

}  // namespace

void add_capture_routes(Api& api) {
  api.add("PUT", "/highwater/setup", RouteKind::change, check_setup, {.members = "*"}, Guard::handler,
          http::Audit::denials);
  api.add("DELETE", "/connectors/{connector}/slot", RouteKind::leader, delete_slot);
}

}  // namespace highwater::connect
