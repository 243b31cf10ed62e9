// Errors of this module, and the error codes of Confluent's Schema Registry that it uses.
#pragma once

#include <highwater/serde/error.h>

#include <string>
#include <utility>

namespace highwater::serde {

namespace registry_code {
inline constexpr int forbidden = 40301;
inline constexpr int subject_not_found = 40401;
inline constexpr int version_not_found = 40402;
inline constexpr int schema_not_found = 40403;
inline constexpr int incompatible = 409;
inline constexpr int level_is_chosen = 40970;
inline constexpr int not_permitted = 42205;
}  // namespace registry_code

inline std::unexpected<Error> error_of(Error::Kind kind, std::string text, int code = 0) {
  return std::unexpected(Error{kind, std::move(text), code});
}

}  // namespace highwater::serde
