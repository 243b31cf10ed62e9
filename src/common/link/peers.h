// The other nodes that one core talks to: where each of them listens, and one open channel to each such place. Brokers
// keep what the metadata says in it, a client what it was told. One per purpose: answers leave in the order of the
// requests, so that behind a long poll every other request would wait. On one reactor, which it must not outlive.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/link/channel.h"

namespace highwater::link {

class Peers {
 public:
  using Dialled = LinkResult<std::shared_ptr<Channel>>;

  Peers(io::Reactor& reactor, ChannelOptions options) : reactor_(&reactor), options_(std::move(options)) {}
  Peers(const Peers&) = delete;
  Peers& operator=(const Peers&) = delete;

  // Where a node listens from now on. A channel to its former place is left to those who use it.
  void place(NodeId node, std::string_view listener, io::Address address);
  void forget(NodeId node);
  // Null when the node or its listener is unknown.
  const io::Address* find(NodeId node, std::string_view listener) const;

  // The open channel; dials when there is none. An unknown node is unreachable.
  io::Task<Dialled> channel(NodeId node, std::string listener);
  io::Task<Dialled> channel(io::Address address);
  // The open channel; null when there is none.
  std::shared_ptr<Channel> open_channel(const io::Address& address) const;
  // The open channel that is least throttled and least loaded; null when none is.
  std::shared_ptr<Channel> any_open() const;
  // The node has no connection of before any more: closes the channel to it, open or being dialled.
  void hang_up(NodeId node, std::string_view listener);
  // Closes every channel; places stay known.
  void disconnect();

  const ChannelOptions& options() const { return options_; }
  // Those of the last channel that could not be opened.
  const std::string& failure_text() const { return failure_text_; }
  AuthenticationStep failure_step() const { return failure_step_; }

 private:
  using Place = std::pair<std::string, std::uint16_t>;
  static Place place_of(const io::Address& address) { return {address.host, address.port}; }

  io::Reactor* reactor_;
  ChannelOptions options_;
  std::map<NodeId, std::map<std::string, io::Address, std::less<>>> places_;  // by listener
  std::map<Place, std::shared_ptr<Channel>> channels_;
  // Oldest first: an order by address would differ between two runs of a seed.
  std::vector<std::pair<Place, std::shared_ptr<Channel>>> dialling_;
  std::string failure_text_;
  AuthenticationStep failure_step_ = AuthenticationStep::none;
};

}  // namespace highwater::link
