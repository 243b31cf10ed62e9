#include "rest/api_error.h"

#include <fmt/core.h>

#include <array>

#include "common/protocol/api/retriable_errors.h"

namespace highwater::rest {
namespace {

using api::ErrorCode;

constexpr std::array<std::pair<ErrorCode, Code>, 18> kafka_codes{{
    {ErrorCode::sasl_authentication_failed, Code::unauthenticated},
    {ErrorCode::topic_authorization_failed, Code::unauthorized},
    {ErrorCode::group_authorization_failed, Code::unauthorized},
    {ErrorCode::cluster_authorization_failed, Code::unauthorized},
    {ErrorCode::unknown_topic_or_partition, Code::topic_not_found},
    {ErrorCode::group_id_not_found, Code::not_found},
    {ErrorCode::message_too_large, Code::too_large},
    {ErrorCode::record_list_too_large, Code::too_large},
    {ErrorCode::invalid_topic_exception, Code::kafka_bad_request},
    {ErrorCode::topic_already_exists, Code::kafka_bad_request},
    {ErrorCode::invalid_partitions, Code::kafka_bad_request},
    {ErrorCode::invalid_replication_factor, Code::kafka_bad_request},
    {ErrorCode::invalid_replica_assignment, Code::kafka_bad_request},
    {ErrorCode::invalid_config, Code::kafka_bad_request},
    {ErrorCode::invalid_request, Code::kafka_bad_request},
    {ErrorCode::security_disabled, Code::kafka_bad_request},
    {ErrorCode::invalid_record, Code::kafka_bad_request},
    {ErrorCode::invalid_timestamp, Code::kafka_bad_request},
}};

Code code_of(const kafka::Error& error) {
  using Kind = kafka::Error::Kind;
  for (const auto& [kafka_code, code] : kafka_codes)
    if (api::wire_code(kafka_code) == error.code) return code;
  if (error.kind == Kind::config) return Code::illegal_state;
  if (error.kind == Kind::unreachable || error.kind == Kind::timed_out || error.kind == Kind::closed)
    return Code::kafka_retriable;
  return api::is_retriable(ErrorCode{error.code}) ? Code::kafka_retriable : Code::kafka_error;
}

Code code_of(const serde::Error& error) {
  using Kind = serde::Error::Kind;
  switch (error.kind) {
    case Kind::record:
      return Code::record_mismatch;
    case Kind::schema:
    case Kind::config:
    case Kind::not_found:
      return Code::invalid_schema;
    case Kind::incompatible:
      return Code::conflict;
    case Kind::denied:
      return Code::unauthorized;
    case Kind::unreachable:
      break;
  }
  return Code::unavailable;
}

}  // namespace

int ApiError::status() const {
  const int number = static_cast<int>(code);
  return number > 999 ? number / 100 : number;
}

Json ApiError::to_json() const { return Json::object({{"error_code", static_cast<int>(code)}, {"message", message}}); }

ApiError ApiError::at(std::string_view place) const { return {code, fmt::format("{}: {}", place, message)}; }

std::unexpected<ApiError> refuse(const kafka::Error& error) { return refuse(code_of(error), error.text); }

std::unexpected<ApiError> refuse(const serde::Error& error) { return refuse(code_of(error), error.text); }

}  // namespace highwater::rest
