#include "broker/engine/quorum/raft/controller_link.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::engine {

namespace {

// A newly elected leader may be dead already, so only a lasting failure is logged.
constexpr Duration unreachable_warning_delay = Duration::from_seconds(3);
// Per connection. Further requests are queued.
constexpr std::size_t in_flight_max = 64;

}  // namespace

ControllerLink::ControllerLink(io::Reactor& reactor, ControllerLinkOptions options, Logger log)
    : reactor_(reactor), options_(std::move(options)), log_(std::move(log)) {}

link::ChannelOptions ControllerLink::channel_options() const {
  link::ChannelOptions options;
  options.client_id = options_.client_id;
  options.security = options_.security;
  options.connect_timeout = options_.request_timeout;
  options.request_timeout = options_.request_timeout;
  return options;
}

Duration ControllerLink::timeout_for(Traffic traffic) const {
  switch (traffic) {
    case Traffic::fetch:
      return options_.request_timeout;
    case Traffic::own:
      return options_.own_timeout;
    case Traffic::forwarded:
      return options_.forwarded_timeout;
  }
  return options_.request_timeout;
}

std::vector<KnownController> ControllerLink::known() const {
  std::vector<KnownController> all = options_.controllers;
  for (const KnownController& voter : voters_)
    if (std::ranges::find(all, voter.address, &KnownController::address) == all.end()) all.push_back(voter);
  return all;
}

std::vector<KnownController> ControllerLink::known_without(const KnownController& excluded) const {
  std::vector<KnownController> others = known();
  std::erase_if(
      others, [&](const KnownController& each) { return each.id == excluded.id || each.address == excluded.address; });
  return others;
}

std::optional<KnownController> ControllerLink::leader() const {
  if (!leader_address_.has_value()) return std::nullopt;
  return KnownController{leader_, *leader_address_};
}

void ControllerLink::avoid(KnownController silent) {
  const std::shared_ptr<link::Channel>& fetching = channel_for(Traffic::fetch);
  if (fetching != nullptr && fetching->address() == silent.address && !known_without(silent).empty()) fetching->close();
  avoided_ = std::move(silent);
}

void ControllerLink::set_leader(NodeId leader, std::optional<io::Address> address) {
  if (leader != no_node && !address.has_value()) {
    const std::vector<KnownController> all = known();
    const auto found = std::ranges::find(all, leader, &KnownController::id);
    if (found != all.end()) address = found->address;
  }
  if (leader == leader_ && (!address.has_value() || address == leader_address_)) return;
  leader_ = leader;
  leader_address_ = leader == no_node ? std::nullopt : std::move(address);
  // Fail the requests to the former leader, so that they are retried at the new one.
  for (const auto& channel : channels_)
    if (channel != nullptr && leader_address_.has_value() && channel->address() != *leader_address_) channel->close();
  if (!leader_address_.has_value() || logged_leader_ == leader_address_) return;
  logged_leader_ = leader_address_;
  log_.info("The active controller is node {} at {}:{}", leader, leader_address_->host, leader_address_->port);
}

io::Task<std::shared_ptr<link::Channel>> ControllerLink::open(Traffic traffic, io::Address address) {
  std::shared_ptr<link::Channel> present = channel_for(traffic);
  if (present != nullptr && present->usable() && present->address() == address) co_return present;
  bool& dialling = dialling_[static_cast<std::size_t>(traffic)];
  if (closed_ || dialling) co_return nullptr;
  link::ChannelOptions options = channel_options();
  options.request_timeout = timeout_for(traffic);
  options.in_flight_max = in_flight_max;
  auto channel = std::make_shared<link::Channel>(reactor_, std::move(address), std::move(options));
  dialling = true;
  if (present != nullptr) present->close();
  channel_for(traffic) = channel;
  auto opened = co_await channel->open();
  dialling = false;
  if (!opened.has_value() || closed_) co_return nullptr;
  co_return channel;
}

io::Task<std::shared_ptr<link::Channel>> ControllerLink::fetch_channel() {
  std::vector<KnownController> alternatives;
  if (avoided_.has_value()) alternatives = known_without(*avoided_);
  if (leader_address_.has_value()) {
    const io::Address address = *leader_address_;
    if (avoids(leader_) && !alternatives.empty()) {
      // If it still leads after some seconds, the other voters hear it, and it is tried again.
      note_unreachable(address);
      if (!logged_unreachable_) co_return nullptr;
    }
    auto channel = co_await open(Traffic::fetch, address);
    if (channel == nullptr) {
      note_unreachable(address);
    } else {
      unreachable_.reset();
    }
    co_return channel;
  }
  const std::vector<KnownController> all = alternatives.empty() ? known() : alternatives;
  if (all.empty()) co_return nullptr;
  io::Address next = all[next_++ % all.size()].address;
  co_return co_await open(Traffic::fetch, std::move(next));
}

void ControllerLink::note_unreachable(const io::Address& leader) {
  if (unreachable_ != leader) {
    unreachable_ = leader;
    unreachable_since_ = reactor_.now();
    logged_unreachable_ = false;
  } else if (!logged_unreachable_ && reactor_.now() - unreachable_since_ >= unreachable_warning_delay) {
    logged_unreachable_ = true;
    log_.warn(
        "The active controller cannot be reached at {}:{}, its advertised address; retrying. Check that the controller "
        "is running, that this host can resolve its name, and that its listeners and advertised.listeners are correct",
        leader.host, leader.port);
  }
}

io::Task<std::shared_ptr<link::Channel>> ControllerLink::leader_channel(Traffic traffic) {
  // Behind a cut in one direction, a heartbeat would still arrive and unfence a broker that can hear nobody.
  if (!leader_address_.has_value() || avoids(leader_)) co_return nullptr;
  co_return co_await open(traffic, *leader_address_);
}

void ControllerLink::close_channels() {
  for (const auto& channel : channels_)
    if (channel != nullptr) channel->close();
}

std::string ControllerLink::addresses() const {
  std::string text;
  for (const KnownController& each : known())
    text += fmt::format("{}{}:{}", text.empty() ? "" : ", ", each.address.host, each.address.port);
  return text;
}

void ControllerLink::close() {
  closed_ = true;
  close_channels();
}

}  // namespace highwater::engine
