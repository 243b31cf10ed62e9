// The types that all clients share. <highwater/client.h> describes the library.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <expected>
#include <map>
#include <set>
#include <string>

namespace highwater::kafka {

using Milliseconds = std::chrono::milliseconds;

// Settings by Kafka's names. For all clients:
//   bootstrap.servers       host:port of some brokers, separated by commas; the others are found through them
//   client.id               what brokers call this client in their logs and quotas
//   request.timeout.ms      how long an answer may take (30000)
//   security.protocol       PLAINTEXT (default), SSL, SASL_PLAINTEXT or SASL_SSL, with Java's ssl.* and sasl.* keys
using Config = std::map<std::string, std::string>;

struct Error {
  enum class Kind : std::uint8_t {
    config,       // a setting or an argument is wrong
    unreachable,  // no broker answers, or the connection was lost
    timed_out,    // the time that was given is over
    refused,      // a broker said no: see `code`
    unsupported,  // the broker does not know this request, or not in a version that this client speaks
    damaged,      // what came is not what Kafka's protocol or the record's checksum promises
    closed,       // this object was closed
    fenced,       // another client has taken over the transactional.id or the group.instance.id: close this one
  };

  Kind kind = Kind::config;
  std::int16_t code = 0;  // of Kafka's protocol, as 3 for UNKNOWN_TOPIC_OR_PARTITION; 0 when no broker said one
  std::string text = {};  // for people
  // Of a change or a record: nobody knows whether it was carried out. Without it, it certainly was not.
  bool maybe_done = false;

  // Whether the same work, with a new client if necessary, can succeed without a change by a person: true for an
  // outage, false for a missing permission or a wrong setting.
  bool is_transient() const;
};

template <class T>
using Result = std::expected<T, Error>;

struct Partition {
  std::string topic = {};
  std::int32_t index = 0;

  auto operator<=>(const Partition&) const = default;
};
using Partitions = std::set<Partition>;

// The offset of a record is its number in its partition.
using Offsets = std::map<Partition, std::int64_t>;

// Where an offset is looked for: at a timestamp, or at one of the ends.
inline constexpr std::int64_t latest = -1;
inline constexpr std::int64_t earliest = -2;

class Runtime;

}  // namespace highwater::kafka
