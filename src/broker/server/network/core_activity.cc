#include "broker/server/network/core_activity.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/foundation/base/counted_value.h"
#include "common/protocol/activity/trim.h"

namespace highwater::server {
namespace {

constexpr std::size_t flushes_per_turn = 128;
// Of slow requests, per interval.
constexpr std::size_t samples_max = 32;
constexpr std::size_t samples_per_client_max = 4;

using ClientEntry = decltype(activity::Report::clients)::value_type;

std::size_t partition_bytes(const std::map<activity::PartitionKey, activity::Traffic>& partitions) {
  std::size_t bytes = 0;
  for (const auto& entry : partitions) bytes += tree_node_bytes(entry) + heap_bytes_of(entry.first.topic);
  return bytes;
}

std::size_t client_bytes(const ClientEntry& entry) {
  const auto& [key, client] = entry;
  return tree_node_bytes(entry) + partition_bytes(client.partitions) +
         heap_bytes_of(key.user, key.address, key.client_id, client.software, client.requests, client.errors,
                       client.topics, client.groups, client.rebalances);
}

std::size_t all_client_bytes(const activity::Report& report) {
  std::size_t bytes = 0;
  for (const ClientEntry& entry : report.clients) bytes += client_bytes(entry);
  return bytes;
}

struct ClosedReport : activity::Report {
  std::size_t heap_bytes() const { return all_client_bytes(*this) + partition_bytes(partitions); }
};

}  // namespace

CoreActivity::CoreActivity(Diagnostics& node, engine::CoreIndex core, ListenerKind listeners,
                           const metadata::ImageHandle& image, const Logger& log)
    : rejected_writes(log.named("highwater.RejectedWrites")),
      reached_quotas(log.named("highwater.ClientLimits")),
      reached_limits(log.named("highwater.ClientLimits")),
      node_(node),
      core_(core),
      listeners_(listeners),
      reactor_(node.cores().reactor(core)),
      image_(image),
      opened_(reactor_.now()),
      tasks_(reactor_.ready()) {
  node_.attach(core_, listeners_, this);
  tasks_.spawn(close_intervals());
}

CoreActivity::~CoreActivity() { node_.attach(core_, listeners_, nullptr); }

void CoreActivity::attach(ClientUsage& usage) {
  usage.index = usages_.size();
  usages_.push_back(&usage);
}

void CoreActivity::detach(ClientUsage& usage) {
  usages_.back()->index = usage.index;
  usages_[usage.index] = usages_.back();
  usages_.pop_back();
}

void CoreActivity::add(activity::ClientKey key, activity::Client client) {
  const auto [entry, is_new] = open_.clients.try_emplace(std::move(key));
  const std::size_t others_bytes = open_charge_.bytes() - (is_new ? 0 : client_bytes(*entry));
  if (is_new) {
    entry->second = std::move(client);
  } else {
    activity::trim(entry->second += client);
  }
  open_charge_.set(others_bytes + client_bytes(*entry));
  if (open_.clients.size() < 2 * clients_max_) return;
  activity::trim(open_, clients_max_);
  open_charge_.set(all_client_bytes(open_));
}

void CoreActivity::finish(const RequestRecord& record, ClientUsage& client) {
  activity::SlowRequest request = record.phases();
  const bool is_slow = request.total >= activity::slow_request_time;
  const RequestLog& log = node_.request_log;
  if (record.is_logged || (is_slow && log.logs_slow_requests())) log.write(record, client);
  if (!is_slow) return;
  ++client.counters.slow_requests;
  if (client.is_node()) return;
  request.node = node_.id();
  request.time = reactor_.wall_now();
  request.client = client.key();
  keep_sample(std::move(request));
}

// Keeps the slowest, but does not let one client displace all others.
void CoreActivity::keep_sample(activity::SlowRequest request) {
  auto& samples = open_.slow_requests;
  const bool replaces_own = std::cmp_greater_equal(
      std::ranges::count(samples, request.client, &activity::SlowRequest::client), samples_per_client_max);
  if (!replaces_own && samples.size() < samples_max) return samples.push_back(std::move(request));
  const auto fastest = std::ranges::min_element(samples, {}, [&](const activity::SlowRequest& each) {
    return replaces_own && each.client != request.client ? Duration{INT64_MAX} : each.total;
  });
  if (fastest->total < request.total) *fastest = std::move(request);
}

// Backwards, because detach() moves only the last entry: none is skipped.
std::size_t CoreActivity::flush_some(std::size_t end) {
  end = std::min(end, usages_.size());
  const std::size_t begin = end - std::min(end, flushes_per_turn);
  for (std::size_t i = begin; i < end; ++i)
    if (!usages_[i]->awaits_login) usages_[i]->flush();
  return begin;
}

std::map<activity::PartitionKey, activity::Traffic> CoreActivity::busiest_partitions() const {
  std::vector<std::pair<std::uint64_t, TopicPartition>> ranks;
  ranks.reserve(partitions_.size());
  for (const auto& [id, sum] : partitions_) ranks.emplace_back(weight_of(sum), id);  // any order: ranked below
  if (ranks.size() > interval_size) {
    std::ranges::nth_element(ranks, ranks.begin() + interval_size, std::greater<>());
    ranks.resize(interval_size);
  }
  std::map<activity::PartitionKey, activity::Traffic> busiest;
  for (const auto& [weight, id] : ranks)
    if (const auto* topic = image_->find_topic(id.topic_id))
      busiest[{topic->name, id.index}] = partitions_.find(id)->second;
  return busiest;
}

io::Task<void> CoreActivity::close_intervals() {
  constexpr Duration interval_min = Duration::from_ms(100);
  for (;;) {
    // By the wall clock, so that the reports of all nodes cover the same time.
    const Duration rest = interval - Duration::from_ms(reactor_.wall_now().ms % interval.ms());
    co_await reactor_.sleep_until(reactor_.now() + std::max(rest, interval_min));
    for (std::size_t end = flush_some(SIZE_MAX); end > 0; end = flush_some(end))
      co_await reactor_.sleep_until(reactor_.now());
    open_.partitions = busiest_partitions();
    partitions_.clear();
    activity::trim(open_, clients_max_);
    open_charge_.set(0);
    const Instant now = reactor_.now();
    closed_.push_back({std::exchange(opened_, now), now,
                       make_counted<StateKind::connections>(ClosedReport{std::exchange(open_, {})})});
    while (now - closed_.front().end >= activity::window_max) closed_.pop_front();
  }
}

ActivityParts CoreActivity::read(Duration window) const {
  const Instant now = reactor_.now();
  ActivityParts parts;
  auto latest = std::make_shared<activity::Report>(open_);
  latest->partitions = busiest_partitions();
  latest->window = now - opened_;
  for (const Closed& each : closed_) {
    if (now - each.end >= window) continue;
    latest->window = std::max(latest->window, now - each.begin);
    parts.push_back(each.report);
  }
  parts.push_back(std::move(latest));
  return parts;
}

}  // namespace highwater::server
