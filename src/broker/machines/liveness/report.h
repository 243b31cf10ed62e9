// What the probes between Highwater nodes carry; docs/dev/formats/wire.md has the bytes. A probe connection is known by
// its client id. Only on such a connection does ApiVersions list the feature, and only a node that lists it gets
// probes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/wire/writer.h"

namespace highwater::liveness {

inline constexpr std::string_view probe_client_id = "highwater-probe";
inline constexpr std::string_view probe_feature = "highwater.probes";
inline constexpr std::string_view floor_key = "highwater.node.silence.min.ms";

// One process of a broker.
struct BrokerId {
  NodeId node = no_node;
  BrokerEpoch epoch = -1;

  bool operator==(const BrokerId&) const = default;
};

inline constexpr std::size_t reported_brokers_max = 1000;

// The brokers that respond to a broker's probes. It lists the exceptions, so that its size does not grow with a healthy
// cluster. Broker epochs are metadata offsets, so the sender knows every registration up to `newest_epoch`.
struct Reach {
  BrokerEpoch newest_epoch = -1;
  std::vector<NodeId> except;  // ascending

  bool includes(const BrokerId& broker) const;
  bool operator==(const Reach&) const = default;
};

// A node's sign of life for the active controller, with the brokers that it finds silent.
struct Report {
  BrokerId sender;  // with epoch -1 unless it is a registered broker
  std::vector<BrokerId> silent;
  bool is_full = false;                       // no log directory of the sender has space for a new partition
  std::optional<Reach> reach = std::nullopt;  // none from a node that is no broker, or of an earlier release

  bool operator==(const Report&) const = default;
};

// A report is the body of a BrokerHeartbeat request of this version, with a tagged field of our own.
inline constexpr std::int16_t report_heartbeat_version = 0;

// Writes at most reported_brokers_max silent brokers, and no reach with more exceptions than that.
void encode_report(wire::Writer& writer, const Report& report);
std::optional<Report> decode_report(ByteView body);

}  // namespace highwater::liveness
