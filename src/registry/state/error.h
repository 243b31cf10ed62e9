// Errors of the Schema Registry, with the codes of Confluent's API.
#pragma once

#include <string>
#include <utility>

#include "common/foundation/base/result.h"

namespace highwater::registry {

enum class Code : int {
  bad_request = 400,
  needs_too_much_memory = 413,
  too_many_requests = 429,
  unavailable = 503,
  forbidden = 40301,
  subject_not_found = 40401,
  version_not_found = 40402,
  schema_not_found = 40403,
  subject_soft_deleted = 40404,
  subject_not_soft_deleted = 40405,
  version_soft_deleted = 40406,
  version_not_soft_deleted = 40407,
  config_not_found = 40408,
  mode_not_found = 40409,
  association_not_found = 40410,
  incompatible = 40901,
  resource_is_associated = 40903,
  subject_is_associated = 40904,
  subject_is_strongly_associated = 40905,
  no_live_version = 40907,
  association_is_frozen = 40908,
  level_is_chosen = 40970,  // Highwater's own, in place of `incompatible` for a request with tableChanged
  invalid_schema = 42201,
  invalid_version = 42202,
  invalid_config = 42203,
  invalid_mode = 42204,
  not_permitted = 42205,
  reference_exists = 42206,
  id_mismatch = 42207,
  invalid_subject = 42208,
  too_large = 42209,
  invalid_rule_set = 42210,
  context_not_empty = 42211,
  invalid_association = 42212,
  batch_too_large = 42213,
  store = 50001,
  timeout = 50002,
  no_leader = 50004,
};

struct Error {
  Code code = Code::bad_request;
  std::string message;

  int status() const {
    const int number = static_cast<int>(code);
    return number < 1000 ? number : number / 100;
  }
};

template <class T>
using Outcome = Result<T, Error>;

inline std::unexpected<Error> refuse(Code code, std::string message) {
  return std::unexpected(Error{code, std::move(message)});
}

}  // namespace highwater::registry
