// Client errors, and the one classification of error codes. It applies to a response's top-level code and to the code
// of each topic, partition or group in it. Kafka: the subclasses of RetriableException, and the response handlers of
// Sender, TransactionManager, FetchCollector, AbstractCoordinator, ConsumerCoordinator and KafkaAdminClient.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "common/link/channel.h"
#include "common/protocol/api/error_code.h"

namespace highwater::client {

// Either the connection failed or the broker said no.
struct ClientError {
  enum class Origin : std::uint8_t { link, broker };
  Origin origin = Origin::link;
  link::LinkError link = link::LinkError::disconnected;
  api::ErrorCode code = api::ErrorCode::none;
  std::string detail = {};  // for people; often empty
  link::AuthenticationStep failed_step = link::AuthenticationStep::none;

  // A failed TLS handshake or login counts as a refusal by the broker, so that nobody retries it.
  static ClientError of(link::LinkError error, std::string text = {}) {
    if (error != link::LinkError::authentication) return {.origin = Origin::link, .link = error};
    return {Origin::broker, error, api::ErrorCode::sasl_authentication_failed, std::move(text)};
  }
  static ClientError of(api::ErrorCode error) { return {.origin = Origin::broker, .code = error}; }
  bool is(api::ErrorCode error) const { return origin == Origin::broker && code == error; }
};

template <class T>
using ClientResult = Result<T, ClientError>;

// What a client does about an error.
enum class ErrorAction : std::uint8_t {
  none,              // the request succeeded
  retry,             // send it again after a backoff
  refresh_metadata,  // look up the leader or the controller, then retry
  find_coordinator,  // look up the coordinator, then retry
  rejoin,            // the member's generation or epoch is over: join the group again
  reset_offset,      // apply auto.offset.reset
  split_batch,       // retry in smaller batches; a single record fails
  reset_sequence,    // retry with a new producer epoch; in a transaction, abort
  abort,             // the transaction can only be aborted
  fail,              // report the error for this request or partition; the client stays usable
  fatal,             // report the error; this producer or group member cannot continue
};

// A code without a rule is `fail` or `fatal`, never `none`.
ErrorAction classify(api::ApiKey api, api::ErrorCode code);
// A lost connection is `find_coordinator` for requests to a coordinator and `refresh_metadata` for all others.
ErrorAction classify(api::ApiKey api, const ClientError& error);
// The rule for APIs without one of their own: none, retry, refresh_metadata, find_coordinator or fail.
ErrorAction classify(api::ErrorCode code);

// Whether the same request may succeed later.
constexpr bool is_retriable(ErrorAction action) {
  return action == ErrorAction::retry || action == ErrorAction::refresh_metadata ||
         action == ErrorAction::find_coordinator;
}

// How certain an answer to one attempt to write is (the three-valued outcome of a history).
enum class Certainty : std::uint8_t {
  written,      // it is in the log
  not_written,  // this attempt left nothing in the log
  unknown       // it may be in the log, or may still get there
};

// What the error of one Produce attempt says about its batch.
Certainty certainty_of_write(const ClientError& error);
// The broker's code, or the nearest one for a connection error.
api::ErrorCode code_of(const ClientError& error);

}  // namespace highwater::client
