// The error of a call of the Schema Registry for which a permission is missing.
#pragma once

#include <highwater/serde/error.h>

#include <string>
#include <utility>

namespace highwater::sql {

inline constexpr int registry_forbidden = 40301;  // the registry's error code

inline std::unexpected<serde::Error> registry_denial(std::string text) {
  return std::unexpected(serde::Error{serde::Error::Kind::denied, std::move(text), registry_forbidden});
}

inline bool lacks_permission(const serde::Error& error) { return error.code == registry_forbidden; }

}  // namespace highwater::sql
