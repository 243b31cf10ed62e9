// For a read that any broker can answer while somebody waits. A frozen broker keeps its connections open, so a plain
// call to it ends only with the request's timeout.
#pragma once

#include <utility>

#include "client/admin/call.h"

namespace highwater::client::admin {
namespace hedging {

inline constexpr Duration delay = Duration::from_ms(250);
inline constexpr int repetitions = 2;

template <class T>
io::Task<void> complete_first(io::Task<T> call, io::Promise<T>& promise) {
  T result = co_await std::move(call);
  if (promise.pending()) promise.complete(std::move(result));
}

inline io::Task<void> connect(Cluster& cluster, NodeId broker) { co_await cluster.channel(broker); }

// A call takes the least loaded of the open connections, so it avoids those on which its predecessors wait.
template <class T, class Call>
io::Task<void> repeat(Cluster& cluster, Call call, io::Promise<T>& promise) {
  io::Reactor& reactor = cluster.reactor();
  io::TaskGroup running(reactor.ready());
  running.spawn(complete_first(call(), promise));
  co_await reactor.sleep_until(reactor.now() + delay);
  for (int count = 0; const NodeId broker : keys_of(cluster.brokers()))
    if (count++ <= repetitions) running.spawn(connect(cluster, broker));
  for (int round = 1; round <= repetitions; ++round) {
    co_await reactor.sleep_until(reactor.now() + delay * round * round);
    running.spawn(complete_first(call(), promise));
  }
  co_await running.drained();
}

}  // namespace hedging

// Starts `call()`, which returns a Task<T>, and again after 0.5 and 1.5 seconds. Returns the first result.
template <class T, class Call>
io::Task<T> hedged(Client client, Call call) {
  auto [promise, future] = client.cluster->reactor().make_future<T>();
  io::TaskGroup running(client.cluster->reactor().ready());
  running.spawn(hedging::repeat(*client.cluster, std::move(call), promise));
  T result = co_await std::move(future);
  co_return result;
}

}  // namespace highwater::client::admin
