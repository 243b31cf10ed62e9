// The errors of a task, and combinators in place of those of std::expected, which libstdc++ 12 lacks.
#pragma once

#include <highwater/client.h>

#include <cstdint>
#include <string>
#include <type_traits>
#include <utility>

#include "common/foundation/base/result.h"
#include "common/foundation/base/try.h"

namespace highwater::connect {

using kafka::Milliseconds;

struct TaskError {
  enum class Kind : std::uint8_t {
    fatal,      // the task is FAILED until someone restarts it
    retriable,  // the worker replaces the task after a back-off, and resumes from the last committed offsets
    // From SinkTask::put(): after a back-off, the same task gets the same records again, and continues where it
    // stopped. From other calls, as retriable.
    repeatable,
  };
  // Only the causes that a caller treats differently, and that no SQLSTATE tells.
  enum class Cause : std::uint8_t {
    other,
    not_captured,           // the table is not among those that the connector captures
    no_row_order,           // no key orders the table's rows for an incremental snapshot
    server_id_in_use,       // another replica of the MySQL server has the same id
    duplicate_primary_key,  // in MySQL, which has one code for all unique indexes
    schema_refused,         // by the registry, as it would be for every later record of the topic
  };
  Kind kind = Kind::fatal;
  std::string text;
  Milliseconds retry_after{0};  // the least back-off, if the other system named one
  Cause cause = Cause::other;
  std::string sql_state;  // of a statement that PostgreSQL refused

  bool is_retriable() const { return kind != Kind::fatal; }
};

template <class T = void>
using TaskResult = Result<T, TaskError>;

inline std::unexpected<TaskError> fatal(std::string text) {
  return std::unexpected(TaskError{TaskError::Kind::fatal, std::move(text)});
}
inline std::unexpected<TaskError> fatal(TaskError::Cause cause, std::string text) {
  return std::unexpected(TaskError{.text = std::move(text), .cause = cause});
}
inline std::unexpected<TaskError> retriable(std::string text) {
  return std::unexpected(TaskError{TaskError::Kind::retriable, std::move(text)});
}
inline std::unexpected<TaskError> repeatable(std::string text, Milliseconds retry_after = {}) {
  return std::unexpected(TaskError{TaskError::Kind::repeatable, std::move(text), retry_after});
}

// Passes the value, if there is one, to `next`, which returns a result with the same error type.
template <class T, class E, class Next>
auto and_then(std::expected<T, E> result, Next next) {
  if constexpr (std::is_void_v<T>) {
    return result ? next() : std::unexpected(std::move(result.error()));
  } else {
    return result ? next(std::move(*result)) : std::unexpected(std::move(result.error()));
  }
}

// The same for a `next` that cannot fail.
template <class T, class E, class Next>
auto on_success(std::expected<T, E> result, Next next) {
  return and_then(std::move(result), [&](auto&&... value) -> std::expected<decltype(next(value...)), E> {
    if constexpr (std::is_void_v<decltype(next(value...))>) {
      next(value...);
      return {};
    } else {
      return next(value...);
    }
  });
}

// Passes the error, if there is one, to `convert`, which returns a std::unexpected.
template <class T, class E, class Convert>
auto on_error(std::expected<T, E> result, Convert convert)
    -> std::expected<T, std::remove_cvref_t<decltype(convert(result.error()).error())>> {
  if (!result) return convert(result.error());
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

auto or_fatal(auto result, std::string_view prefix = {}) {
  return on_error(std::move(result), [&](const auto& error) { return fatal(std::string(prefix) + error.text); });
}

auto or_failure(auto result, std::string_view prefix = {}) {
  return on_error(std::move(result), [&](const auto& error) { return failure(std::string(prefix) + error.text); });
}

template <class T>
TaskResult<T> as_repeatable(TaskResult<T> result) {
  if (!result && result.error().is_retriable()) result.error().kind = TaskError::Kind::repeatable;
  return result;
}

// Retriable if the error is transient. `action` is like "Committing offsets".
inline std::unexpected<TaskError> kafka_error(std::string_view action, const kafka::Error& error) {
  std::string text = std::string(action) + " failed: " + error.text;
  return error.is_transient() ? retriable(std::move(text)) : fatal(std::move(text));
}

// The same for a result. A Failure, as of the worker's stores, is always retriable.
template <class T, class E>
TaskResult<T> task_result(std::string_view action, std::expected<T, E> result) {
  return on_error(std::move(result), [&](const E& error) {
    if constexpr (std::is_same_v<E, kafka::Error>) return kafka_error(action, error);
    return retriable(std::string(action) + " failed: " + error.text);
  });
}

}  // namespace highwater::connect
