// The connections to controllers in other processes. Tracks which of them leads, as reported by Fetch responses and
// BeginQuorumEpoch requests. Used on core 0. Kafka: RequestManager, RaftControllerNodeProvider.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/socket.h"
#include "common/io/task.h"
#include "common/link/call.h"
#include "common/link/channel.h"

namespace highwater::engine {

struct KnownController {
  NodeId id = no_node;  // unknown for controller.quorum.bootstrap.servers
  io::Address address;
};

struct ControllerLinkOptions {
  std::string client_id;
  std::vector<KnownController> controllers;
  Duration retry_backoff = Duration::from_ms(20);      // controller.quorum.retry.backoff.ms, doubled up to 100 ms
  Duration request_timeout = Duration::from_ms(2000);  // controller.quorum.request.timeout.ms, for Raft requests
  // For this broker's own requests. Short enough to resend a lost heartbeat before the session expires.
  // Kafka: half of broker.session.timeout.ms.
  Duration own_timeout = Duration::from_ms(4500);
  Duration forwarded_timeout = Duration::from_ms(30'000);  // controller.socket.timeout.ms, for forwarded requests
  std::int32_t fetch_bytes_max = 1 << 20;                  // controller.quorum.fetch.max.bytes
  std::int32_t snapshot_fetch_bytes_max = 1 << 20;         // controller.quorum.fetch.snapshot.max.bytes
  link::Security security = {};
};

// Outgoing Raft requests and their responses. Request bytes exclude the header.
struct RaftTraffic {
  std::uint64_t requests = 0;
  std::uint64_t responses = 0;
  std::uint64_t bytes_out = 0;
  std::uint64_t bytes_in = 0;
};

class ControllerLink {
 public:
  // Each kind of traffic has its own connection, so that a heartbeat never waits behind a long poll or a client.
  enum class Traffic : std::uint8_t { fetch, own, forwarded };

  ControllerLink(io::Reactor& reactor, ControllerLinkOptions options, Logger log);

  const ControllerLinkOptions& options() const { return options_; }
  // The base options of every connection to a controller.
  link::ChannelOptions channel_options() const;

  // `leader` is no_node if unknown. Without an address, the leader is looked up among the known controllers.
  void set_leader(NodeId leader, std::optional<io::Address> address);
  // Empty unless the leader and its address are known.
  std::optional<KnownController> leader() const;
  // Holds back requests to a silent controller, where each would hang until its timeout. If another controller is
  // known, the fetch in flight fails and the next ones go there, for some seconds.
  void avoid(KnownController silent);
  void avoid_none() { avoided_.reset(); }
  bool avoids(NodeId controller) const { return avoided_.has_value() && avoided_->id == controller; }
  // Sets the current voters, which are tried in addition to the configured controllers.
  void set_voters(std::vector<KnownController> voters) { voters_ = std::move(voters); }
  // The addresses of all known controllers, for messages.
  std::string addresses() const;

  // Returns null if the leader is unknown or unreachable.
  io::Task<std::shared_ptr<link::Channel>> leader_channel(Traffic traffic);
  // Connects to the leader or, if it is unknown, to the next known controller. Returns null on failure.
  io::Task<std::shared_ptr<link::Channel>> fetch_channel();
  // Fails all requests that are in flight.
  void close_channels();

  // Closes all connections and opens no new ones.
  void close();
  bool closed() const { return closed_; }

  // Like link::call(), and counted in raft_traffic().
  template <class Response, class Request>
  io::Task<link::LinkResult<link::Answered<Response>>> raft_call(std::shared_ptr<link::Channel> channel,
                                                                 Request request, link::CallOptions call_options) {
    ++raft_traffic_.requests;
    auto response = co_await link::call<Response>(std::move(channel), request, call_options);
    if (!response.has_value()) co_return response;
    wire::Writer body;
    encode(body, request, response->version);
    ++raft_traffic_.responses;
    raft_traffic_.bytes_out += body.size();
    raft_traffic_.bytes_in += response->frame.size();
    co_return response;
  }
  const RaftTraffic& raft_traffic() const { return raft_traffic_; }

 private:
  static constexpr std::size_t traffic_kinds = 3;

  Duration timeout_for(Traffic traffic) const;
  std::vector<KnownController> known() const;
  std::vector<KnownController> known_without(const KnownController& excluded) const;
  void note_unreachable(const io::Address& leader);
  io::Task<std::shared_ptr<link::Channel>> open(Traffic traffic, io::Address address);
  std::shared_ptr<link::Channel>& channel_for(Traffic traffic) { return channels_[static_cast<std::size_t>(traffic)]; }

  io::Reactor& reactor_;
  ControllerLinkOptions options_;
  Logger log_;
  std::vector<KnownController> voters_;
  NodeId leader_ = no_node;
  std::optional<io::Address> leader_address_;
  std::optional<KnownController> avoided_;
  // Other voters may keep naming an unreachable leader. It is logged only once.
  std::optional<io::Address> logged_leader_;
  std::optional<io::Address> unreachable_;
  Instant unreachable_since_;
  bool logged_unreachable_ = false;
  std::size_t next_ = 0;  // round robin over known() while there is no leader
  std::array<std::shared_ptr<link::Channel>, traffic_kinds> channels_;
  std::array<bool, traffic_kinds> dialling_{};
  bool closed_ = false;
  RaftTraffic raft_traffic_;
};

}  // namespace highwater::engine
