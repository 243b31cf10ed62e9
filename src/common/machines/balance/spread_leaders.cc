// Spreads the leaders of each topic, which copies nothing. A chain of handovers within the topic takes a leader from a
// broker that has many to one that has few. If the brokers' totals would become uneven, a second chain through any
// topics makes up for it. The searches depend only on the assignment, so the next plan repeats their failures.
#include <algorithm>
#include <functional>

#include "common/machines/balance/goals.h"

namespace highwater::balance {

namespace {

constexpr PartitionIndex unreached = UINT32_MAX;
constexpr int attempts_max = 8;  // chains from one broker for which no second chain is found
// Brokers that one search within a topic reaches. Longer chains are costly and remove only differences of two.
constexpr std::size_t reached_max = 16;

struct Handover {
  PartitionIndex partition;
  BrokerIndex from;
  BrokerIndex to;
};
using Chain = std::vector<Handover>;

struct Search {
  Search(BrokerIndex start, std::size_t brokers) : queue{start}, reached_by(brokers, unreached) {
    reached_by[start] = 0;
  }

  std::vector<BrokerIndex> queue;
  std::vector<PartitionIndex> reached_by;
};

class LeaderSpreader {
 public:
  LeaderSpreader(Layout& layout, std::uint64_t steps_max)
      : layout_(layout), steps_max_(steps_max), adjustable_(layout.nodes().size()) {
    for (PartitionIndex index = 0; index < layout.partition_count(); ++index)
      if (layout.is_adjustable(index))
        for (const Replica& replica : layout.replicas(index)) adjustable_[replica.broker].push_back(index);
    mean_total_ = layout.means().leaders;
  }

  bool spread(TopicIndex topic) {
    const Topic& range = layout_.topic(topic);
    if (range.end - range.first < 2) return false;
    const auto gap = std::max(static_cast<std::int32_t>(tolerated_gap * layout_.mean_share(topic).leaders) + 1, 2);
    std::set<std::pair<std::int32_t, BrokerIndex>, std::greater<>> donors;
    std::int32_t fewest = INT32_MAX;
    for (PartitionIndex index = range.first; index < range.end; ++index) {
      if (!layout_.is_adjustable(index)) continue;
      for (const Replica& replica : layout_.replicas(index)) fewest = std::min(fewest, led(topic, replica.broker));
      const BrokerIndex leader = layout_.leader(index);
      if (const std::int32_t count = led(topic, leader); count >= gap) donors.emplace(count, leader);
    }
    bool changed = false;
    for (const auto& [count, from] : donors) {
      while (led(topic, from) - fewest >= gap && layout_.steps() < steps_max_ &&
             relieve(topic, from, led(topic, from) - gap))
        changed = true;
    }
    return changed;
  }

 private:
  std::int32_t led(TopicIndex topic, BrokerIndex broker) const { return layout_.share(topic, broker).leaders; }
  std::int64_t total(BrokerIndex broker) const { return layout_.node(broker).load.leaders; }

  // Breadth first over the handovers of the partitions from `first` to before `end`, until `is_done` accepts a broker.
  bool run(Search& search, PartitionIndex first, PartitionIndex end, const auto& may_pass, const auto& is_done) {
    for (std::size_t i = 0; i < search.queue.size(); ++i) {
      const BrokerIndex from = search.queue[i];
      const std::vector<PartitionIndex>& held = adjustable_[from];
      for (auto at = std::ranges::lower_bound(held, first); at != held.end() && *at < end; ++at) {
        layout_.count_steps(1);
        if (layout_.leader(*at) != from) continue;
        for (const Replica& replica : layout_.replicas(*at)) {
          const BrokerIndex to = replica.broker;
          if (search.reached_by[to] != unreached || !may_pass(Handover{*at, from, to})) continue;
          search.reached_by[to] = *at;
          search.queue.push_back(to);
          if (is_done(to)) return true;
        }
      }
    }
    return false;
  }

  Chain hand_over(const Search& search, BrokerIndex end) {
    Chain chain;
    for (BrokerIndex to = end; to != search.queue[0]; to = chain.back().from) {
      const PartitionIndex index = search.reached_by[to];
      chain.push_back({index, layout_.leader(index), to});
      layout_.lead(index, to);
    }
    return chain;
  }

  // Passes one leader to a broker that leads at most `led_max` partitions of the topic.
  bool relieve(TopicIndex topic, BrokerIndex from, std::int32_t led_max) {
    const std::int64_t total_max = receiver_total_max(from);
    Search search(from, adjustable_.size());
    int attempts = 0;
    bool is_relieved = false;
    const auto is_done = [&](BrokerIndex to) {
      if (led(topic, to) > led_max) return search.queue.size() >= reached_max;
      const bool has_capacity = total(to) <= total_max;
      const Chain chain = hand_over(search, to);
      is_relieved = has_capacity || make_up_for(to, total_max);
      if (!is_relieved)
        for (const Handover& each : chain) layout_.lead(each.partition, each.from);
      return ++attempts == attempts_max || is_relieved;
    };
    const Topic& range = layout_.topic(topic);
    run(search, range.first, range.end, [](const Handover&) { return true; }, is_done);
    return is_relieved;
  }

  // The largest total of a broker that may take a leader from `from`. Near the mean, small differences do not matter.
  std::int64_t receiver_total_max(BrokerIndex from) const {
    const double margin = intended_gap / 2 * mean_total_;
    const std::int64_t after = total(from) - 1;
    if (static_cast<double>(after) < mean_total_ - margin) return after;
    return std::max(after, static_cast<std::int64_t>(mean_total_ + margin) - 1);
  }

  // Passes one leader to a broker whose total is at most `total_max`, and makes no topic less even.
  bool make_up_for(BrokerIndex from, std::int64_t total_max) {
    Search search(from, adjustable_.size());
    const auto keeps_topic = [&](const Handover& next) {
      const TopicIndex topic = layout_.topic_of(next.partition);
      const bool gains_one = next.from != from && layout_.topic_of(search.reached_by[next.from]) == topic;
      return led(topic, next.from) + (gains_one ? 1 : 0) > led(topic, next.to);
    };
    const auto has_capacity = [&](BrokerIndex to) { return total(to) <= total_max; };
    if (!run(search, 0, layout_.partition_count(), keeps_topic, has_capacity)) return false;
    hand_over(search, search.queue.back());
    return true;
  }

  Layout& layout_;
  std::uint64_t steps_max_;
  std::vector<std::vector<PartitionIndex>> adjustable_;  // by broker, ascending
  double mean_total_ = 0;
};

}  // namespace

bool spread_topic_leaders(Layout& layout, std::uint64_t steps_max) {
  // With one topic, the totals say everything.
  if (layout.topic_count() < 2) return false;
  LeaderSpreader spreader(layout, steps_max);
  bool changed = false;
  for (TopicIndex topic = 0; topic < layout.topic_count(); ++topic) changed = spreader.spread(topic) || changed;
  return changed;
}

}  // namespace highwater::balance
