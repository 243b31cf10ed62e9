// Operating errors are return values. E is the small enum of the room that speaks; Failure is for people.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

namespace highwater {

// What went wrong. Code branches on `cause` and `code`, never on `text`.
struct Failure {
  // Only the causes that a caller treats differently.
  enum class Cause : std::uint8_t { other, not_found, invalid_value };

  std::string text;  // one sentence that names the thing and the way out
  Cause cause = Cause::other;
  int code = 0;  // the error_code of a REST API, such as 40401
};

template <class T, class E = Failure>
using Result = std::expected<T, E>;

inline std::unexpected<Failure> failure(std::string text) { return std::unexpected(Failure{std::move(text)}); }
inline std::unexpected<Failure> failure(Failure::Cause cause, std::string text) {
  return std::unexpected(Failure{std::move(text), cause});
}

}  // namespace highwater
