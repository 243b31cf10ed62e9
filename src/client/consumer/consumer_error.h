// An error of a consumer or a group member, with the context that the library and the tools need to report it.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "client/cluster/errors.h"

namespace highwater::client {

struct ConsumerError {
  enum class Kind : std::uint8_t {
    request,    // a request failed: see `cause`
    corrupt,    // a batch fails its checksum or cannot be decoded
    no_offset,  // there is no committed offset and no reset policy
    truncated,  // the log diverged before the position and there is no reset policy
    usage,      // a wrong argument, or the failure of an assignor or a pattern
    timed_out,
  };
  Kind kind = Kind::request;
  std::string text;  // for `request` what was attempted, as "Fetching from orders-0"; otherwise a whole sentence
  ClientError cause = {};

  bool operator==(const ConsumerError& other) const {
    return kind == other.kind && text == other.text && code_of(cause) == code_of(other.cause);
  }

  static ConsumerError of(const ClientError& cause, std::string attempted) {
    return {.text = std::move(attempted), .cause = cause};
  }
  static ConsumerError usage(std::string text) { return {.kind = Kind::usage, .text = std::move(text)}; }
};

template <class T>
using ConsumerResult = Result<T, ConsumerError>;

}  // namespace highwater::client
