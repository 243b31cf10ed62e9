#include "broker/server/handlers/logger_changes.h"

#include <fmt/format.h>

#include "broker/server/handlers/broker_names.h"
#include "broker/server/network/core_activity.h"
#include "common/foundation/base/log_levels.h"
#include "common/machines/configs/alter_op.h"
#include "common/machines/configs/broker_settings.h"
#include "common/protocol/api/request_log.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using configs::AlterOp;

ChangeVerdict refused(ErrorCode error, std::string why) { return {error, std::move(why)}; }

// Null unless the logger is that of one client.
RequestLog* request_log_for(std::string_view logger, const Doors& doors) {
  return doors.activity != nullptr && logger.starts_with(api::client_logger_prefix)
             ? &doors.activity->node().request_log
             : nullptr;
}

std::string_view logged_client(std::string_view logger) { return logger.substr(api::client_logger_prefix.size()); }

bool is_logger(std::string_view name, const Doors& doors) {
  return doors.log_levels->knows(name) || request_log_for(name, doors) != nullptr;
}

bool logs_too_many_clients(const AskedChange& change, const Doors& doors) {
  if (doors.activity == nullptr) return false;
  auto clients = doors.activity->node().request_log.client_levels();
  for (const AskedChange::Key& key : change.keys) {
    if (request_log_for(key.name, doors) == nullptr || configs::alter_op(key.operation) != AlterOp::set) continue;
    clients.try_emplace(std::string(logged_client(key.name)));
    if (clients.size() > RequestLog::clients_max) return true;
  }
  return false;
}

std::optional<ChangeVerdict> check_level(const AskedChange::Key& key, const Doors& doors) {
  if (!is_logger(key.name, doors))
    return refused(ErrorCode::invalid_config, fmt::format("Logger {} does not exist!", key.name));
  if (!key.value) return ChangeVerdict{ErrorCode::unknown_server_error, std::nullopt};
  if (log_level(*key.value)) return std::nullopt;
  return refused(ErrorCode::invalid_config,
                 fmt::format("Cannot set the log level of {} to {} as it is not a supported log level. Valid log "
                             "levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN",
                             key.name, *key.value));
}

std::optional<ChangeVerdict> check(const AskedChange::Key& key, const Doors& doors) {
  const auto op = configs::alter_op(key.operation);
  if (!op)
    return refused(
        ErrorCode::invalid_request,
        fmt::format("Unknown operation type {} is not allowed for the BROKER_LOGGER resource", key.operation));
  switch (*op) {
    case AlterOp::set:
      return check_level(key, doors);
    case AlterOp::remove:
      if (!is_logger(key.name, doors))
        return refused(ErrorCode::invalid_config, fmt::format("Logger {} does not exist!", key.name));
      if (key.name == LogLevels::root)
        return refused(ErrorCode::invalid_request, "Removing the log level of the root logger is not allowed");
      return std::nullopt;
    case AlterOp::append:
    case AlterOp::subtract:
      return refused(
          ErrorCode::invalid_request,
          fmt::format("{} operation is not allowed for the BROKER_LOGGER resource", configs::alter_op_name(*op)));
  }
  return std::nullopt;
}

}  // namespace

ChangeVerdict change_loggers(const AskedChange& change, ChangeMode mode, const RequestContext& context) {
  const NodeId node = context.doors.settings->node_id;
  const auto id = broker_number(change.name);
  if (!id)
    return refused(ErrorCode::invalid_request, fmt::format("Node id must be an integer, but it is: {}", change.name));
  if (*id != node)
    return refused(ErrorCode::invalid_request,
                   fmt::format("Unexpected node id. Expected {}, but received {}", node, *id));
  LogLevels& levels = *context.doors.log_levels;
  for (const AskedChange::Key& key : change.keys)
    if (auto refusal = check(key, context.doors)) return std::move(*refusal);
  if (logs_too_many_clients(change, context.doors))
    return refused(ErrorCode::invalid_config,
                   fmt::format("At most {} clients can have a request logger. Delete a request logger first.",
                               RequestLog::clients_max));
  if (mode == ChangeMode::validate_only) return {};
  for (const AskedChange::Key& key : change.keys) {
    const bool sets = configs::alter_op(key.operation) == AlterOp::set;
    if (RequestLog* log = request_log_for(key.name, context.doors)) {
      log->set_client_level(logged_client(key.name), sets ? log_level(*key.value) : std::nullopt);
    } else if (sets) {
      levels.set(key.name, *log_level(*key.value));
    } else {
      levels.reset(key.name);
    }
  }
  return {};
}

std::map<std::string, LogLevel> all_loggers(const RequestContext& context) {
  auto loggers = context.doors.log_levels->all();
  if (context.doors.activity != nullptr)
    for (const auto& [client, level] : context.doors.activity->node().request_log.client_levels())
      loggers[std::string(api::client_logger_prefix) + client] = level;
  return loggers;
}

}  // namespace highwater::server
