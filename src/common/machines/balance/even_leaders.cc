// Chooses preferred leaders among the replicas, which copies nothing: first equal counts, then equal traffic.
#include <algorithm>
#include <map>
#include <optional>

#include "common/machines/balance/goals.h"

namespace highwater::balance {

namespace {

std::int64_t leaders_on(const Layout& layout, BrokerIndex broker) { return layout.node(broker).load.leaders; }

// One pass over the partitions. With a mean, leadership passes only from above it to below it.
bool pass_to_followers(Layout& layout, std::optional<double> mean) {
  bool changed = false;
  for (PartitionIndex index = 0; index < layout.partition_count(); ++index) {
    if (!layout.is_adjustable(index)) continue;
    const BrokerIndex from = layout.leader(index);
    BrokerIndex to = from;
    for (const Replica& replica : layout.replicas(index))
      if (leaders_on(layout, replica.broker) < leaders_on(layout, to)) to = replica.broker;
    const std::int64_t high = leaders_on(layout, from), low = leaders_on(layout, to);
    if (high - low < 2) continue;
    if (mean && (static_cast<double>(high) <= *mean || static_cast<double>(low) >= *mean)) continue;
    layout.lead(index, to);
    changed = true;
  }
  layout.count_steps(layout.partition_count());
  return changed;
}

// Chains of handovers, for brokers that share no partition: each broker on the way gains one and loses one.
class Chains {
 public:
  explicit Chains(Layout& layout) : layout_(layout), settled_(layout.nodes().size()) {}

  // Finds a chain from a broker to one that leads at least `gap` fewer.
  bool find(std::int64_t gap) {
    std::vector<std::pair<std::int64_t, BrokerIndex>> brokers;
    for (const auto& [bytes, broker] : layout_.ranking(Measure::bytes))
      brokers.emplace_back(-leaders_on(layout_, broker), broker);
    std::ranges::sort(brokers);
    layout_.count_steps(brokers.size());
    for (const auto& [negated, broker] : brokers) {
      if (brokers.back().first - negated < gap) break;
      if (!settled_[broker] && search(broker, -negated - gap)) return true;
    }
    return false;
  }

  void apply() {
    for (BrokerIndex at = end_; at != start_;) {
      const PartitionIndex index = reached_by_.at(at);
      const BrokerIndex former = layout_.leader(index);
      layout_.lead(index, at);
      at = former;
    }
  }

 private:
  bool search(BrokerIndex start, std::int64_t leaders_max) {
    start_ = start;
    reached_by_ = {{start, 0}};
    std::vector<BrokerIndex> queue = {start};
    for (std::size_t i = 0; i < queue.size(); ++i) {
      for (const PartitionIndex index : layout_.node(queue[i]).held) {
        layout_.count_steps(1);
        if (layout_.leader(index) != queue[i] || !layout_.is_adjustable(index)) continue;
        for (const Replica& replica : layout_.replicas(index)) {
          if (settled_[replica.broker] || !reached_by_.emplace(replica.broker, index).second) continue;
          end_ = replica.broker;
          if (leaders_on(layout_, end_) <= leaders_max) return true;
          queue.push_back(end_);
        }
      }
    }
    // No chain leaves this set, and later searches start from brokers that lead no more.
    for (const BrokerIndex broker : queue) settled_[broker] = true;
    return false;
  }

  Layout& layout_;
  std::vector<bool> settled_;
  std::map<BrokerIndex, PartitionIndex> reached_by_;
  BrokerIndex start_ = 0;
  BrokerIndex end_ = 0;
};

// The partitions that a busy broker shares with another one, with their traffic.
struct Shared {
  std::vector<std::pair<double, PartitionIndex>> led;
  std::vector<std::pair<double, PartitionIndex>> followed;
};

std::map<BrokerIndex, Shared> shared_partitions(Layout& layout, BrokerIndex busy) {
  std::map<BrokerIndex, Shared> shared;
  for (const PartitionIndex index : layout.node(busy).held) {
    if (!layout.is_adjustable(index)) continue;
    const double traffic = layout.partition(index).traffic;
    if (layout.leader(index) != busy) {
      shared[layout.leader(index)].followed.emplace_back(traffic, index);
      continue;
    }
    for (const Replica& replica : layout.replicas(index).subspan(1))
      shared[replica.broker].led.emplace_back(traffic, index);
  }
  layout.count_steps(layout.node(busy).held.size());
  return shared;
}

// The partitions that a quiet broker can give to a busy one, the quietest first.
class Counterparts {
 public:
  Counterparts(const Layout& layout, BrokerIndex busy, BrokerIndex quiet, Shared& shared)
      : layout_(layout), busy_(busy), quiet_(quiet) {
    std::ranges::sort(shared.followed, std::greater{});
    for (const auto& [traffic, index] : shared.followed) {
      all_.push_back(index);
      by_topic_[layout.topic_of(index)].push_back(index);
    }
  }

  // The exchange must make no topic less even.
  std::optional<PartitionIndex> find(PartitionIndex given) {
    std::vector<PartitionIndex>& same = by_topic_[layout_.topic_of(given)];
    while (!same.empty() && layout_.leader(same.back()) != quiet_) same.pop_back();
    while (!all_.empty() && (layout_.leader(all_.back()) != quiet_ || !leads_more(all_.back(), quiet_, busy_)))
      all_.pop_back();
    const auto traffic = [&](PartitionIndex index) { return layout_.partition(index).traffic; };
    if (!all_.empty() && leads_more(given, busy_, quiet_) &&
        (same.empty() || traffic(all_.back()) < traffic(same.back())))
      return all_.back();
    return same.empty() ? std::nullopt : std::optional(same.back());
  }

 private:
  bool leads_more(PartitionIndex index, BrokerIndex broker, BrokerIndex other) const {
    const TopicIndex topic = layout_.topic_of(index);
    return layout_.share(topic, broker).leaders > layout_.share(topic, other).leaders;
  }

  const Layout& layout_;
  BrokerIndex busy_;
  BrokerIndex quiet_;
  std::vector<PartitionIndex> all_;  // the next one last
  std::map<TopicIndex, std::vector<PartitionIndex>> by_topic_;
};

// Exchanges busy partitions for quiet ones, so that the counts stay.
bool exchange_leaders(Layout& layout, BrokerIndex busy, BrokerIndex quiet, Shared& shared, double tolerated) {
  const auto gap = [&] { return layout.node(busy).load.leader_traffic - layout.node(quiet).load.leader_traffic; };
  if (gap() <= tolerated) return false;
  std::ranges::sort(shared.led, std::greater{});
  Counterparts counterparts(layout, busy, quiet, shared);
  bool changed = false;
  for (const auto& [traffic, index] : shared.led) {
    if (gap() <= tolerated / 3) break;
    const std::optional<PartitionIndex> other = counterparts.find(index);
    if (!other || layout.leader(index) != busy) continue;
    const double gain = traffic - layout.partition(*other).traffic;
    // Partitions of similar traffic may be in the opposite order in the next sample.
    if (gain <= traffic / 2 || gain < gap() / 1000 || gain > 0.75 * gap()) continue;
    layout.lead(index, quiet);
    layout.lead(*other, busy);
    changed = true;
  }
  return changed;
}

}  // namespace

void even_leader_counts(Layout& layout) {
  constexpr int passes_max = 8;
  const double mean = layout.means().leaders;
  if (!Chains(layout).find(std::max<std::int64_t>(static_cast<std::int64_t>(tolerated_gap * mean) + 1, 2))) return;
  pass_to_followers(layout, mean);
  for (int pass = 0; pass < passes_max; ++pass)
    if (!pass_to_followers(layout, std::nullopt)) break;
  for (Chains chains(layout); layout.has_budget() && chains.find(2);) chains.apply();
}

bool even_leader_traffic(Layout& layout) {
  constexpr int rounds_max = 16;
  constexpr double tolerated_share = 0.3;  // traffic varies more than sizes do
  const double tolerated = std::max(tolerated_share * layout.means().leader_traffic, traffic_gap_min);
  for (int round = 0; round < rounds_max; ++round) {
    bool changed = false;
    std::vector<std::pair<double, BrokerIndex>> brokers;
    for (const auto& [bytes, broker] : layout.ranking(Measure::bytes))
      brokers.emplace_back(layout.node(broker).load.leader_traffic, broker);
    std::ranges::sort(brokers, std::greater{});
    for (const auto& [traffic, busy] : brokers) {
      if (traffic - brokers.back().first <= tolerated) break;
      for (auto& [quiet, shared] : shared_partitions(layout, busy))
        changed = exchange_leaders(layout, busy, quiet, shared, tolerated) || changed;
    }
    if (!changed) return round > 0;
  }
  return true;
}

}  // namespace highwater::balance
