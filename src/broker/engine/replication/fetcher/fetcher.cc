#include "broker/engine/replication/fetcher/fetcher.h"

#include <fmt/format.h>

#include <utility>

namespace highwater::engine {

namespace {

constexpr Duration connect_timeout = Duration::from_seconds(2);

link::ChannelOptions channel_options(const FetcherOptions& options) {
  link::ChannelOptions channel;
  channel.client_id = fmt::format("broker-{}-fetcher-0", options.node_id);
  channel.connect_timeout = connect_timeout;
  channel.request_timeout = options.answer_timeout;
  channel.in_flight_max = replica::FetchPipeline::in_flight_max + 1;  // a lookup, or the first fetch of a new session
  channel.answer_bytes_max = INT32_MAX;  // a batch may be as large as the leader's settings have ever allowed
  channel.security = options.security;
  return channel;
}

}  // namespace

Fetcher::Fetcher(Deps deps, FetcherOptions options)
    : shared_{.cores = deps.cores,
              .self = deps.self,
              .host = deps.host,
              .image = deps.image,
              .logger = std::move(deps.logger),
              .options = options,
              .peers{deps.cores.reactor(deps.self), channel_options(options)},
              .compaction_changes = deps.compaction_changes,
              .in_sync_points{deps.cores.reactor(deps.self), deps.host, deps.image, options.node_id}} {
  shared_.host.set_following_listener(this);
}

Fetcher::~Fetcher() { shared_.host.set_following_listener(nullptr); }

void Fetcher::begin(BrokerEpoch epoch) {
  shared_.broker_epoch = epoch;
  shared_.in_sync_points.begin(epoch);
  for (const auto& [leader, loop] : loops_) loop->begin();
}

void Fetcher::stop() {
  shared_.host.set_following_listener(nullptr);
  loops_.clear();
  shared_.in_sync_points.stop();
}

void Fetcher::on_following(Partition& partition) {
  const TopicPartition& id = partition.identity().id;
  const NodeId leader = partition.followed_leader();
  for (const auto& [other, loop] : loops_)
    if (other != leader) loop->leave(id);
  std::unique_ptr<LeaderLoop>& loop = loops_[leader];
  if (loop == nullptr) {
    loop = std::make_unique<LeaderLoop>(shared_, leader);
    if (shared_.broker_epoch >= 0) loop->begin();
  }
  loop->follow(partition);
}

}  // namespace highwater::engine
