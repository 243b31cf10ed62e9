// Spreads the replicas of each topic. A broker that holds more than its share of a topic gives a replica to one that
// holds less of it, usually in exchange for a replica of another topic, so that bytes and counts stay even.
// Whether an exchange is found depends only on the assignment, so the next plan finds none that this one has missed.
#include <algorithm>
#include <cmath>
#include <map>
#include <optional>

#include "common/machines/balance/goals.h"

namespace highwater::balance {

namespace {

constexpr std::size_t offers_max = 8;     // replicas of the donor that are tried for one receiver
constexpr std::size_t receivers_max = 4;  // whose exchanges are compared

class ReplicaSpreader {
 public:
  ReplicaSpreader(Layout& layout, std::uint64_t steps_max)
      : layout_(layout), means_(layout.means()), steps_max_(steps_max) {}

  bool spread(TopicIndex topic) {
    const Topic& range = layout_.topic(topic);
    if (range.end - range.first < 2) return false;
    topic_ = topic;
    const double mean = layout_.mean_share(topic).replicas;
    const auto limit = static_cast<std::int32_t>(std::max(std::ceil(mean), (1 + tolerated_gap) * mean));
    std::map<BrokerIndex, std::vector<PartitionIndex>> donors;
    for (PartitionIndex index = range.first; index < range.end; ++index)
      for (const Replica& replica : layout_.replicas(index))
        if (count(replica.broker) > limit && layout_.is_adjustable(index)) donors[replica.broker].push_back(index);
    bool changed = false;
    for (auto& [from, partitions] : donors) {
      while (count(from) > limit && layout_.steps() < steps_max_) {
        const std::optional<Exchange> exchange = choose(from, partitions, std::max(mean, 1.0));
        if (!exchange) break;
        layout_.move(exchange->given, from, exchange->to);
        if (exchange->taken) layout_.move(*exchange->taken, exchange->to, from);
        std::erase(partitions, exchange->given);
        changed = true;
      }
    }
    return changed;
  }

 private:
  struct Exchange {
    PartitionIndex given;
    BrokerIndex to;
    std::optional<PartitionIndex> taken;
    double cost = 0;  // above all, the copies that it adds to the plan
  };

  std::int32_t count(BrokerIndex broker) const { return layout_.share(topic_, broker).replicas; }

  // Brokers that stay within the mean are asked first.
  std::optional<Exchange> choose(BrokerIndex from, const std::vector<PartitionIndex>& partitions, double mean) {
    const std::int32_t count_max = count(from) - 2;
    std::set<std::uint32_t> closed_racks;
    std::optional<Exchange> best;
    for (const bool stays_within_mean : {true, false}) {
      std::size_t receivers = 0;
      for (const auto& [bytes, to] : layout_.ranking(Measure::bytes)) {
        if (closed_racks.contains(layout_.node(to).rack)) continue;
        if (const auto held = count(to); held > count_max || (held + 1 <= mean) != stays_within_mean) continue;
        const std::optional<Exchange> found = search(from, to, offers(from, to, partitions, closed_racks));
        if (found && (!best || found->cost < best->cost)) best = found;
        if (found && (found->cost < 0.5 || ++receivers == receivers_max)) break;
        if (layout_.steps() >= steps_max_) break;
      }
      if (best) break;
    }
    return best;
  }

  std::vector<PartitionIndex> offers(BrokerIndex from, BrokerIndex to, const std::vector<PartitionIndex>& partitions,
                                     std::set<std::uint32_t>& closed_racks) {
    std::vector<PartitionIndex> found;
    bool suits_rack = false;
    for (const PartitionIndex index : partitions) {
      layout_.count_steps(1);
      if (!layout_.keeps_racks(index, from, to)) continue;
      suits_rack = true;
      if (layout_.may_take(to, index) && layout_.has_room(to, index, Reserve::spared)) found.push_back(index);
      if (found.size() == offers_max) break;
    }
    if (!suits_rack) closed_racks.insert(layout_.node(to).rack);
    return found;
  }

  std::optional<Exchange> search(BrokerIndex from, BrokerIndex to, const std::vector<PartitionIndex>& offered) {
    std::optional<Exchange> best;
    if (offered.empty()) return best;
    const auto consider = [&](std::optional<PartitionIndex> taken, double taken_cost) {
      for (const PartitionIndex given : offered) {
        const std::int64_t shift = layout_.partition(given).bytes - (taken ? layout_.partition(*taken).bytes : 0);
        const std::optional<double> gap = gap_after(from, to, shift);
        if (!gap) continue;
        const double cost = taken_cost + added_copies(given, from, to) + std::min(*gap, 0.1);
        if (!best || cost < best->cost) best = Exchange{given, to, taken, cost};
      }
    };
    Node& receiver = layout_.node(to);
    if (layout_.node(from).load.replicas > receiver.load.replicas) consider(std::nullopt, 0);
    const std::size_t held = receiver.held.size();
    const std::size_t sample = held <= searched_fully_max ? held : sample_size;
    std::size_t seen = 0;
    for (; seen < held && (seen < sample || !best); ++seen) {
      const PartitionIndex index = receiver.held[receiver.cursor++ % held];
      const TopicIndex other = layout_.topic_of(index);
      const std::int32_t surplus = layout_.share(other, to).replicas - layout_.share(other, from).replicas;
      if (surplus < 1 || !layout_.may_take(from, index) || !layout_.keeps_racks(index, to, from)) continue;
      if (!layout_.is_adjustable(index) || !layout_.has_room(from, index, Reserve::spared)) continue;
      // If the other topic gains as well, that saves an exchange.
      consider(index, added_copies(index, to, from) - (surplus > 1 ? 0.75 : 0));
    }
    layout_.count_steps(seen + 1);
    return best;
  }

  double added_copies(PartitionIndex index, BrokerIndex from, BrokerIndex to) const {
    return (layout_.held_at_start(from, index) ? 1 : 0) - (layout_.held_at_start(to, index) ? 1 : 0);
  }

  // The difference in bytes as a share of the mean, unless the shift would make the two brokers uneven.
  std::optional<double> gap_after(BrokerIndex from, BrokerIndex to, std::int64_t shift) const {
    const std::int64_t donor = layout_.node(from).load.bytes, receiver = layout_.node(to).load.bytes;
    const auto low = static_cast<double>(std::min(donor, receiver));
    const auto high = static_cast<double>(std::max(donor, receiver));
    const auto new_low = static_cast<double>(std::min(donor - shift, receiver + shift));
    const auto new_high = static_cast<double>(std::max(donor - shift, receiver + shift));
    // Racks may keep both far from the mean.
    const double center = std::clamp(means_.bytes, low, high), margin = intended_gap * means_.byte_scale();
    if (new_low < std::min(low, center - margin) || new_high > std::max(high, center + margin)) return std::nullopt;
    return (new_high - new_low) / means_.byte_scale();
  }

  Layout& layout_;
  Means means_;
  std::uint64_t steps_max_;
  TopicIndex topic_ = 0;
};

}  // namespace

bool spread_topic_replicas(Layout& layout, std::uint64_t steps_max) {
  // With one topic, the totals say everything.
  if (layout.topic_count() < 2 || layout.ranking(Measure::bytes).empty()) return false;
  ReplicaSpreader spreader(layout, steps_max);
  bool changed = false;
  for (TopicIndex topic = 0; topic < layout.topic_count(); ++topic) changed = spreader.spread(topic) || changed;
  return changed;
}

}  // namespace highwater::balance
