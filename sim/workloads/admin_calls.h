// How workloads use the admin client: one attempt per call, so that the checkers see every outcome.
#pragma once

#include "client/admin/topics.h"

namespace highwater::sim {

inline client::admin::Client single_attempt(client::Cluster& cluster, std::int64_t timeout_ms = 5'000) {
  return {.cluster = &cluster, .options = {.operation_timeout = Duration::from_ms(timeout_ms), .retries = 0}};
}

// Whether a change of the cluster's metadata took effect.
template <class T>
client::Certainty certainty_of_change(const client::admin::Result<T>& result) {
  using client::Certainty;
  if (result) return Certainty::written;
  const client::admin::Error& error = result.error();
  if (!error.from_broker()) {
    const bool nothing_sent = error.cause.link == link::LinkError::unreachable ||
                              error.cause.link == link::LinkError::busy || error.is_unsupported();
    return nothing_sent ? Certainty::not_written : Certainty::unknown;
  }
  // The broker or its disk gave up while the records were in flight.
  using enum api::ErrorCode;
  const bool doubtful = error.is(request_timed_out) || error.is(unknown_server_error) ||
                        error.is(kafka_storage_error) || error.is(not_controller) || error.is(network_exception);
  return doubtful ? Certainty::unknown : Certainty::not_written;
}

}  // namespace highwater::sim
