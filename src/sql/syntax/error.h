// Why a SQL statement failed, and where in its text.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::sql {

// Lines and columns count from 1. Line 0 means that the position is unknown.
struct Position {
  std::uint32_t line = 0;
  std::uint32_t column = 0;
};

enum class ErrorKind : std::uint8_t {
  syntax,           // not in the grammar
  invalid,          // refused on purpose
  not_implemented,  // valid in the dialect but missing here; never satisfies a test that expects an error
  unavailable,      // the cluster or the registry failed; a retry may succeed
  denied,           // the user lacks a permission
  too_large,        // the request or its result exceeds a limit
  too_many,         // the user's requests together exceed one
};

// Refines an ErrorKind, for clients that expect a code.
enum class ErrorCause : std::uint8_t {
  other,
  unknown_source,
  unknown_column,
  unknown_function,
  duplicate_source,
  bad_value,
  unsupported,            // valid in PostgreSQL; the text names the construct
  snapshot_too_old,       // a store lacks the cut that is read
  serialization_failure,  // a view has never had the cut that a transaction holds
};

struct Error {
  ErrorKind kind = ErrorKind::invalid;
  std::string text;
  Position position;
  std::size_t quote_bytes = 0;  // at the end of the text: they quote the statement, which may hold a password
  ErrorCause cause = ErrorCause::other;

  // "line 2:14: text", or the text alone.
  std::string message() const {
    if (position.line == 0) return text;
    return "line " + std::to_string(position.line) + ":" + std::to_string(position.column) + ": " + text;
  }
};

template <class T>
using SqlResult = std::expected<T, Error>;

inline std::unexpected<Error> invalid(std::string text, Position position = {}) {
  return std::unexpected(Error{ErrorKind::invalid, std::move(text), position});
}

inline std::unexpected<Error> invalid(ErrorCause cause, std::string text, Position position = {}) {
  return std::unexpected(Error{.text = std::move(text), .position = position, .cause = cause});
}

inline std::unexpected<Error> unsupported(std::string text, Position position = {}) {
  return invalid(ErrorCause::unsupported, std::move(text), position);
}

inline std::unexpected<Error> not_implemented(std::string text, Position position = {}) {
  return std::unexpected(Error{ErrorKind::not_implemented, std::move(text), position});
}

inline std::unexpected<Error> unavailable(std::string text) {
  return std::unexpected(Error{ErrorKind::unavailable, std::move(text), {}});
}

inline std::unexpected<Error> unavailable(ErrorCause cause, std::string text) {
  return std::unexpected(
      Error{.kind = ErrorKind::unavailable, .text = std::move(text), .position = {}, .cause = cause});
}

}  // namespace highwater::sql
