// The errors of the REST proxy, with the status and error codes of Confluent's.
#pragma once

#include <highwater/client.h>
#include <highwater/serde/error.h>

#include <string>
#include <string_view>

#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"
#include "common/http/server/reservation.h"

namespace highwater::rest {

// Beyond three digits, the first three are the HTTP status.
enum class Code : int {
  bad_request = 400,
  not_found = 404,
  not_acceptable = 406,
  conflict = 409,
  too_large = 413,
  unsupported_media_type = 415,
  invalid_body = 422,
  too_many_requests = 429,
  unavailable = 503,
  kafka_bad_request = 40002,
  unauthenticated = 40101,
  unauthorized = 40301,
  topic_not_found = 40401,
  partition_not_found = 40402,
  consumer_not_found = 40403,
  unknown_topic_v3 = 40403,
  format_mismatch = 40601,
  consumer_exists = 40902,
  illegal_state = 40903,
  key_schema_missing = 42201,
  value_schema_missing = 42202,
  record_mismatch = 42203,
  invalid_consumer_config = 42204,
  invalid_schema = 42205,
  invalid_batch = 42208,
  kafka_error = 50002,
  kafka_retriable = 50003,
};

struct ApiError {
  Code code = Code::bad_request;
  std::string message;

  int status() const;
  Json to_json() const;
  // Puts "PLACE: " before the message.
  ApiError at(std::string_view place) const;
};

template <class T>
using Outcome = Result<T, ApiError>;

inline std::unexpected<ApiError> refuse(Code code, std::string message) {
  return std::unexpected(ApiError{code, std::move(message)});
}
inline std::unexpected<ApiError> refuse(ApiError error) { return std::unexpected(std::move(error)); }
inline std::unexpected<ApiError> refuse(const http::Rejection& rejection) {
  return refuse(static_cast<Code>(rejection.status), rejection.message);
}
std::unexpected<ApiError> refuse(const kafka::Error& error);
std::unexpected<ApiError> refuse(const serde::Error& error);
// For the result of a reservation.
inline Outcome<void> reserved(const Result<void, http::Rejection>& result) {
  return result ? Outcome<void>() : refuse(result.error());
}

template <class T>
Outcome<T> checked(kafka::Result<T> result) {
  if (!result) return refuse(result.error());
  return std::move(*result);
}

}  // namespace highwater::rest
