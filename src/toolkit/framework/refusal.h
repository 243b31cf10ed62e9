// How a tool ends early, as Apache's does: by what it throws, or by a sentence above its options.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/protocol/api/error_code.h"

namespace highwater::client {
struct ClientError;
}

namespace highwater::tools {

struct Refusal {
  // Java's name of what Apache's tool throws; scripts search for it. Empty: `text` and the options are told.
  std::string type;
  std::string text;
  std::shared_ptr<const Refusal> cause;        // what Java tells as "Caused by"
  std::string suppressed;                      // lines between the text and its cause
  api::ErrorCode code = api::ErrorCode::none;  // when a broker refused
  std::optional<std::string> config_error;     // the text of the ConfigException that kept a client from being created

  // As Java prints an exception, without the places in its code.
  std::string as_thrown() const;
};

template <class T>
using Outcome = std::expected<T, Refusal>;

inline std::unexpected<Refusal> thrown(std::string type, std::string text) {
  return std::unexpected(Refusal{.type = std::move(type), .text = std::move(text), .cause = {}, .suppressed = {}});
}
std::unexpected<Refusal> thrown(std::string type, std::string text, Refusal cause);
inline std::unexpected<Refusal> misused(std::string text) {
  return std::unexpected(Refusal{.type = {}, .text = std::move(text), .cause = {}, .suppressed = {}});
}

// One sentence says it all: nothing is printed beside it.
inline constexpr std::string_view terse_type = "org.apache.kafka.tools.TerseException";
inline std::unexpected<Refusal> terse(std::string text) { return thrown(std::string(terse_type), std::move(text)); }

// What a broker answered, by the name of its exception in org.apache.kafka.common.errors. Without words of the broker
// the text is the one that Kafka's clients put there.
Refusal refused_by_broker(api::ErrorCode code);
Refusal refused_by_broker(api::ErrorCode code, std::string_view words);
// The same for an error of the client, which may also be a failed TLS handshake.
Refusal refused_by_broker(const client::ClientError& error);

// As Java wraps what happened elsewhere.
Refusal wrapped(std::string_view type, const Refusal& refusal);
inline Refusal in_execution(const Refusal& refusal) {
  return wrapped("java.util.concurrent.ExecutionException", refusal);
}
template <class T>
Outcome<T> in_execution(Outcome<T> outcome) {
  if (!outcome) return std::unexpected(in_execution(outcome.error()));
  return outcome;
}
inline Refusal at_run_time(const Refusal& refusal) { return wrapped("java.lang.RuntimeException", refusal); }

}  // namespace highwater::tools
