// What a broker sends each voter to renew its lease; docs/dev/formats/wire.md has the bytes. See
// docs/dev/decisions/0012.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/machines/liveness/report.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/uuid.h"

namespace highwater::liveness {

// The topics in which a broker acknowledges writes before they are replicated (acks=0 and acks=1). Their partitions
// keep it as leader until its session ends.
struct AcksOneTopics {
  // Stands for every topic when there are more than `ids_max`.
  static constexpr Uuid all = {};
  static constexpr std::size_t ids_max = 1000;

  std::vector<Uuid> ids;  // ascending

  bool contains(const Uuid& topic) const;
  bool operator==(const AcksOneTopics&) const = default;
};

struct LeaseRequest {
  BrokerId sender;
  Offset metadata_offset = no_offset;  // that the sender has applied
  std::int64_t version = 0;            // of `topics`; rises within one broker epoch
  Duration valid_for;                  // afterwards the receiver must assume all topics
  AcksOneTopics topics;

  bool operator==(const LeaseRequest&) const = default;
};

struct LeaseResponse {
  bool is_stored = false;   // the receiver will respect the topics
  bool is_granted = false;  // the sender has not been replaced, or has applied the metadata that says so

  bool operator==(const LeaseResponse&) const = default;
};

// The body of a BrokerHeartbeat request of report_heartbeat_version.
void encode_lease_request(wire::Writer& writer, const LeaseRequest& request);
std::optional<LeaseRequest> decode_lease_request(ByteView body);

}  // namespace highwater::liveness
