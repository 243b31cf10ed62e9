// Everything about one request that is not in its body. Lives in the coroutine that answers the request; handlers get a
// reference. The frame is held to the end, so that views of the decoded request stay valid; so is one metadata image
// (rule S2), so that an answer never mixes two states of the cluster.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "broker/server/network/access.h"
#include "broker/server/network/client_quotas.h"
#include "broker/server/network/core_affinity.h"
#include "broker/server/network/doors.h"
#include "broker/server/network/listing_budget.h"
#include "broker/server/network/listing_memory.h"
#include "broker/server/network/request_header.h"
#include "broker/server/network/telemetry_clients.h"
#include "common/foundation/base/slice.h"
#include "common/foundation/base/time.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/error_code.h"

namespace highwater::auth {
struct SaslListener;
}

namespace highwater::server {

class ClientUsage;
struct RequestRecord;

enum class ListenerKind : std::uint8_t { broker, controller };

struct ListenerInfo {
  std::string name;  // as configured, "PLAINTEXT"
  ListenerKind kind = ListenerKind::broker;
  std::shared_ptr<const auth::SaslListener> sasl = nullptr;  // null: connections need no login
  bool is_encrypted = false;
  bool is_inter_broker = false;
};

// Who is at the other end of a connection.
struct Peer {
  Principal principal;
  Instant groups_changed;  // by a refresh
  std::string address;     // numeric, without port
  std::uint16_t port = 0;
  const ListenerInfo* listener = nullptr;
  Instant since;              // when the connection was accepted
  std::string software_name;  // from ApiVersions (KIP-511); only what passed Kafka's pattern
  std::string software_version;
  CoreAffinity affinity;           // of the partitions that its requests name
  std::int32_t fetch_session = 0;  // the last one that it used
  bool is_follower = false;        // in its last fetch
  bool is_counted = false;         // as a new connection of its client
  TelemetryClients telemetry;      // that speak through it
  // Released when the connection closes. That tells the controller of a lost broker (BrokerConnections), and ends the
  // share sessions of a consumer.
  std::shared_ptr<const void> badge;
  std::shared_ptr<PeerQuotas> quotas;  // null while the cluster has none
  Instant muted_until;                 // no request starts earlier
  // Set while a pipelined fetch waits. The connection recalls it once, when another request is queued behind it.
  struct WaitingFetch {
    void (*recall)(const Doors&, const WaitingFetch&);
    std::int32_t session_id;
    std::int32_t epoch;
  };
  std::optional<WaitingFetch> waiting_fetch;
};

enum class AnswerKind : std::uint8_t {
  send,    // the usual
  silent,  // acks=0: no bytes
  hang_up  // no bytes, and the connection is closed: the only way to tell an acks=0 producer of a failure
};

enum class AnswerLength : std::uint8_t { usual, long_list };

inline constexpr Duration unlimited_wait{INT64_MAX / 2};

struct RequestContext {
  Slice frame;
  RequestHeader header;
  Peer& peer;
  Doors& doors;
  metadata::ImageHandle image;
  Instant received;
  Duration throttle;  // set by the quota step
  AnswerKind answer = AnswerKind::send;
  // Of a long request: what keeps it, and the frame it borrows from, whatever becomes of this context.
  std::shared_ptr<const void> held;
  // Set by handlers whose answer takes longer to encode than a turn of the loop may last.
  AnswerLength answer_length = AnswerLength::usual;
  bool request_quota_applies = true;
  ClientUsage* usage = nullptr;     // null: it is not accounted
  RequestRecord* record = nullptr;  // set if it may be logged
  Duration requested_wait = {};     // such as a long poll, which does not make it slow
  api::ErrorCode first_error = api::ErrorCode::none;
  ListingMemory* listings = nullptr;  // null: nothing waits for memory
  io::MemoryPool::Lease listing = {};
  std::shared_ptr<ListingBudget> listing_budget = {};
  io::MemoryPool::Lease fetch_lease = {};  // of engine::FetchMemory, until the response counts as unsent

  std::int16_t version() const { return header.version; }
  std::string_view client_id() const { return header.client_id.value_or(std::string_view()); }
  std::string_view listener() const { return peer.listener->name; }

  bool allows(Operation operation, Resource resource, std::string_view name, Audit audit = Audit::logged) const {
    return doors.authorizer == nullptr || authorize({operation, resource, name}, audit);
  }
  // One bit for each operation that the client may perform on the resource (KIP-430).
  std::int32_t authorized_operations(Resource resource, std::string_view name) const;

  // Null if the client is unlimited.
  const QuotaShare* quota(QuotaType type) const { return peer.quotas ? peer.quotas->find(type) : nullptr; }
  // Reports the pause in the response and mutes the connection for it. The longest pause of a request holds.
  void throttle_for(Duration pause);
  void exempt_from_request_quota();

  // Waits for memory for a response of about `items` items, and then takes the newest image. Call it at most once,
  // before the response is built.
  io::Task<void> reserve_listing(std::size_t items = 0);

  // Wraps a question to a coordinator, whose answer is part of the listing.
  template <class Question>
  auto within_listing_budget(Question question) const {
    return ListingBudget::limit(listing_budget, std::move(question));
  }

  // For each error code in the response.
  void count_error(std::int16_t code);
  void describe(RequestRecord& out) const;

  // The counted part of the frame that `view`, which lies in it, shows.
  Slice slice_of(ByteView view) const {
    return frame.part(static_cast<std::size_t>(view.data() - frame.data()), view.size());
  }

 private:
  bool authorize(const access::Action& action, Audit audit) const;
};

}  // namespace highwater::server
