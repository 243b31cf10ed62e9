#include "common/link/peers.h"

#include <algorithm>

namespace highwater::link {

void Peers::place(NodeId node, std::string_view listener, io::Address address) {
  io::Address& known = places_[node][std::string(listener)];
  if (known == address) return;
  channels_.erase(place_of(known));
  known = std::move(address);
}

void Peers::forget(NodeId node) {
  const auto found = places_.find(node);
  if (found == places_.end()) return;
  for (const auto& [listener, address] : found->second) channels_.erase(place_of(address));
  places_.erase(found);
}

const io::Address* Peers::find(NodeId node, std::string_view listener) const {
  const auto found = places_.find(node);
  if (found == places_.end()) return nullptr;
  const auto place = found->second.find(listener);
  return place == found->second.end() ? nullptr : &place->second;
}

io::Task<Peers::Dialled> Peers::channel(NodeId node, std::string listener) {
  const io::Address* const address = find(node, listener);
  if (address == nullptr) co_return std::unexpected(LinkError::unreachable);
  Dialled dialled = co_await channel(*address);
  co_return dialled;
}

io::Task<Peers::Dialled> Peers::channel(io::Address address) {
  const Place place = place_of(address);
  if (const auto found = channels_.find(place); found != channels_.end() && found->second->usable())
    co_return Dialled(found->second);
  auto dialled = std::make_shared<Channel>(*reactor_, std::move(address), options_);
  // Left by callers that were cancelled while they waited.
  std::erase_if(dialling_, [](const auto& each) { return each.second.use_count() == 1; });
  dialling_.emplace_back(place, dialled);
  const LinkResult<void> opened = co_await dialled->open();
  std::erase(dialling_, std::pair(place, dialled));
  if (!opened.has_value()) {
    failure_text_ = dialled->failure_text();
    failure_step_ = dialled->failure_step();
    co_return std::unexpected(opened.error());
  }
  // Two coroutines may have dialled at once: the first one wins, so that one peer has one order of requests.
  if (const auto found = channels_.find(place); found != channels_.end() && found->second->usable())
    co_return Dialled(found->second);
  channels_[place] = dialled;
  co_return Dialled(std::move(dialled));
}

std::shared_ptr<Channel> Peers::open_channel(const io::Address& address) const {
  const auto found = channels_.find(place_of(address));
  return found != channels_.end() && found->second->usable() ? found->second : nullptr;
}

std::shared_ptr<Channel> Peers::any_open() const {
  const auto load = [this](const Channel& channel) {
    return std::pair(std::max(channel.throttled_until(), reactor_->now()), channel.in_flight());
  };
  std::shared_ptr<Channel> best;
  for (const auto& [place, channel] : channels_)
    if (channel->usable() && (best == nullptr || load(*channel) < load(*best))) best = channel;
  return best;
}

void Peers::hang_up(NodeId node, std::string_view listener) {
  const io::Address* const address = find(node, listener);
  if (address == nullptr) return;
  const Place place = place_of(*address);
  if (const auto found = channels_.find(place); found != channels_.end()) found->second->close();
  const auto dialling = dialling_;
  for (const auto& [to, channel] : dialling)
    if (to == place) channel->close();
}

void Peers::disconnect() {
  for (auto& [place, channel] : channels_) channel->close();
  channels_.clear();
}

}  // namespace highwater::link
