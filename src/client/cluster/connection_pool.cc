#include "client/cluster/connection_pool.h"

#include <algorithm>

namespace highwater::client {
namespace {

// A burst of short requests is served by few connections. More waiters mean more attempts at once, because each of
// them may keep its connection for long, as a join does.
std::size_t dials_for(std::size_t waiters) { return std::min(waiters, 2 + waiters / 16); }

}  // namespace

ClientError dial_error(link::LinkError error, const std::string& failure_text, link::AuthenticationStep step) {
  ClientError converted = ClientError::of(error, failure_text);
  if (error == link::LinkError::unreachable) converted.detail = failure_text;
  if (error == link::LinkError::authentication) converted.failed_step = step;
  return converted;
}

ConnectionPool::Connection* ConnectionPool::find(Peer& peer, const Borrower& borrower) {
  for (Connection& each : peer.connections)
    if (each.borrower == &borrower && each.channel->usable() && !each.is_free()) return &each;
  const auto free = std::ranges::find_if(peer.connections, &Connection::is_free);
  return free == peer.connections.end() ? nullptr : &*free;
}

std::shared_ptr<link::Channel> ConnectionPool::hand_over(Connection* connection, const Borrower& borrower) {
  if (connection == nullptr) return nullptr;
  if (std::exchange(connection->borrower, &borrower) != &borrower)
    connection->channel->change_client(*borrower.options);
  return connection->channel;
}

std::shared_ptr<link::Channel> ConnectionPool::lend(const Borrower& borrower, const io::Address& address) {
  const auto found = peers_.find({address.host, address.port});
  if (found == peers_.end()) return nullptr;
  serve_waiters(found->second);  // they came first
  return hand_over(find(found->second, borrower), borrower);
}

std::shared_ptr<link::Channel> ConnectionPool::lend_any(const Borrower& borrower) {
  const auto load = [this](const Connection& each) {
    return std::pair(std::max(each.channel->throttled_until(), reactor_->now()), each.channel->in_flight());
  };
  Connection* best = nullptr;
  for (auto& [place, peer] : peers_) {
    serve_waiters(peer);
    Connection* const each = find(peer, borrower);
    if (each != nullptr && (best == nullptr || load(*each) < load(*best))) best = each;
  }
  return hand_over(best, borrower);
}

io::Future<ConnectionPool::Dialled> ConnectionPool::lend_or_dial(const Borrower& borrower, const io::Address& address) {
  Peer& peer = peers_[{address.host, address.port}];
  peer.address = address;
  auto [promise, future] = reactor_->make_future<Dialled>();
  peer.waiters.push_back({&borrower, std::move(promise)});
  serve_waiters(peer);
  return std::move(future);
}

void ConnectionPool::serve_waiters(Peer& peer) {
  for (; !peer.waiters.empty(); peer.waiters.pop_front()) {
    Waiter& waiter = peer.waiters.front();
    if (!waiter.promise.wanted()) continue;
    Connection* const connection = find(peer, *waiter.borrower);
    if (connection == nullptr) break;
    waiter.promise.complete(hand_over(connection, *waiter.borrower));
  }
  // An attempt that fails at once leaves no waiters.
  while (peer.dialling < dials_for(peer.waiters.size()))
    tasks_.spawn(dial(peer, *peer.waiters.front().borrower->options));
}

io::Task<void> ConnectionPool::dial(Peer& peer, link::ChannelOptions options) {
  options.failure_count = nullptr;
  auto channel = std::make_shared<link::Channel>(*reactor_, peer.address, std::move(options));
  ++peer.dialling;
  const link::LinkResult<void> opened = co_await channel->open();
  --peer.dialling;
  if (opened) {
    peer.connections.push_back({std::move(channel)});
    serve_waiters(peer);
  } else {
    for (Waiter& waiter : std::exchange(peer.waiters, {})) {
      if (!waiter.promise.wanted()) continue;
      if (const auto& count = waiter.borrower->options->failure_count; count != nullptr) ++*count;
      waiter.promise.complete(
          std::unexpected(dial_error(opened.error(), channel->failure_text(), channel->failure_step())));
    }
  }
  if (!std::exchange(is_closing_spares_, true)) tasks_.spawn(close_spares());
}

io::Task<void> ConnectionPool::close_spares() {
  do {
    const Instant next_check = reactor_->now() + Duration{spare_idle_max.nanoseconds / 4};
    co_await reactor_->sleep_until(next_check);
    for (auto& [place, peer] : peers_) {
      std::erase_if(peer.connections, [](const Connection& each) { return !each.channel->usable(); });
      if (peer.connections.empty()) continue;
      const auto is_spare = [this](const Connection& each) {
        return each.is_free() && each.channel->last_used() + spare_idle_max <= reactor_->now();
      };
      peer.connections.erase(std::remove_if(peer.connections.begin() + 1, peer.connections.end(), is_spare),
                             peer.connections.end());
    }
    std::erase_if(peers_,
                  [](const auto& each) { return each.second.connections.empty() && each.second.dialling == 0; });
  } while (std::ranges::any_of(peers_, [](const auto& each) { return each.second.connections.size() > 1; }));
  is_closing_spares_ = false;
}

void ConnectionPool::close_borrowed(const Borrower& borrower) {
  for (auto& [place, peer] : peers_) {
    for (Connection& each : peer.connections) {
      if (each.borrower != &borrower) continue;
      each.borrower = nullptr;
      if (!each.is_free()) each.channel->close();
    }
  }
}

void ConnectionPool::close_free() {
  for (auto& [place, peer] : peers_)
    std::erase_if(peer.connections, [](const Connection& each) { return each.is_free(); });
}

}  // namespace highwater::client
