// Evens out bytes, then replica counts. The fullest broker gives to the emptiest one that can take something, so the
// pair is given, and the search is for the replica. Comparing pairs, not each broker with the mean, also evens out
// brokers that the rack rule keeps far from the mean.
#include <algorithm>
#include <cmath>
#include <optional>

#include "common/machines/balance/goals.h"

namespace highwater::balance {

namespace {

// A larger replica would do little more than exchange the places of the two brokers.
constexpr double size_per_gap_max = 0.75;
// Of the mean replica. Smaller ones serve to even out the counts.
constexpr double negligible_share = 0.05;

class Leveller {
 public:
  Leveller(Layout& layout, Measure measure)
      : layout_(layout),
        measure_(measure),
        means_(layout.means()),
        negligible_(negligible_share * means_.bytes / std::max(means_.replicas, 1.0)) {}

  // Moves replicas between brokers that are more than `share` of the mean apart. Returns whether it moved any.
  bool run(double share, std::size_t moves_max) {
    gap_ = measure_ == Measure::bytes ? share * means_.byte_scale() : std::max(share * means_.replicas, 1.0);
    failed_.assign(layout_.nodes().size(), {});
    Layout::Ranking donors;
    for (BrokerIndex broker = 0; broker < layout_.nodes().size(); ++broker)
      if (layout_.node(broker).broker.is_up) donors.emplace(amount(broker), broker);
    std::size_t moves = 0;
    while (!donors.empty() && moves < moves_max && layout_.has_budget()) {
      const BrokerIndex from = donors.extract(std::prev(donors.end())).value().second;
      const std::optional<Choice> choice = choose(from);
      if (!choice) continue;
      donors.erase({amount(choice->to), choice->to});
      layout_.move(choice->partition, from, choice->to);
      donors.emplace(amount(from), from);
      donors.emplace(amount(choice->to), choice->to);
      ++moves;
    }
    return moves > 0;
  }

 private:
  struct Choice {
    PartitionIndex partition;
    BrokerIndex to;
  };
  struct Search {
    std::optional<PartitionIndex> best;
    bool suits_rack = false;  // some replica has the right size and may go to that rack
  };
  // Receivers for which a donor had nothing.
  struct Failures {
    std::set<BrokerIndex> brokers;
    std::set<std::uint32_t> racks;
  };

  std::int64_t amount(BrokerIndex broker) const {
    const Load& load = layout_.node(broker).load;
    return measure_ == Measure::bytes ? load.bytes : load.replicas;
  }

  std::optional<Choice> choose(BrokerIndex from) {
    Failures& failed = failed_[from];
    for (const auto& [to_amount, to] : layout_.ranking(measure_)) {
      if (static_cast<double>(amount(from) - to_amount) <= gap_) break;
      const Node& receiver = layout_.node(to);
      if (receiver.room < receiver.reserve || failed.racks.contains(receiver.rack) || failed.brokers.contains(to))
        continue;
      const Search found = search(from, to);
      if (found.best) return Choice{*found.best, to};
      failed.brokers.insert(to);
      // The remaining brokers of the rack are fuller, so even less would fit.
      if (!found.suits_rack) failed.racks.insert(receiver.rack);
    }
    return std::nullopt;
  }

  Search search(BrokerIndex from, BrokerIndex to) {
    Node& donor = layout_.node(from);
    const Node& receiver = layout_.node(to);
    const std::size_t count = donor.held.size();
    const std::size_t sample = count <= searched_fully_max ? count : sample_size;
    Search found;
    double best_score = 0;
    std::size_t seen = 0;
    for (; seen < count && (seen < sample || !found.best); ++seen) {
      const PartitionIndex index = donor.held[donor.cursor++ % count];
      const auto size = static_cast<double>(layout_.partition(index).bytes);
      if (measure_ == Measure::bytes && !narrows_gap(size, donor.load, receiver.load)) continue;
      if (!layout_.keeps_racks(index, from, to) || !layout_.is_adjustable(index, from)) continue;
      if (measure_ == Measure::replicas && !can_spare(size, donor.load)) continue;
      found.suits_rack = true;
      if (!layout_.may_take(to, index) || !layout_.has_room(to, index, Reserve::spared)) continue;
      if (measure_ == Measure::replicas && !can_bear(size, receiver.load)) continue;
      const double its_score = score(index, from, to);
      if (found.best && its_score >= best_score) continue;
      found.best = index;
      best_score = its_score;
    }
    layout_.count_steps(seen + 1);
    return found;
  }

  bool narrows_gap(double size, const Load& donor, const Load& receiver) const {
    return size > negligible_ && size <= size_per_gap_max * static_cast<double>(donor.bytes - receiver.bytes);
  }
  // Counts are evened out only as far as the bytes stay even.
  bool can_spare(double size, const Load& donor) const {
    return size <= negligible_ ||
           static_cast<double>(donor.bytes) - size >= means_.bytes - intended_gap * means_.byte_scale();
  }
  bool can_bear(double size, const Load& receiver) const {
    return size <= negligible_ ||
           static_cast<double>(receiver.bytes) + size <= means_.bytes + intended_gap * means_.byte_scale();
  }

  // Lower is better.
  double score(PartitionIndex index, BrokerIndex from, BrokerIndex to) const {
    const Partition& partition = layout_.partition(index);
    const Load &donor = layout_.node(from).load, &receiver = layout_.node(to).load;
    const auto size = static_cast<double>(partition.bytes);
    const bool copies_more = layout_.held_at_start(from, index) && !layout_.held_at_start(to, index);
    // New brokers should not all get the same partitions: they could not take over from each other.
    double moved_before = 0;
    for (const Replica& replica : layout_.replicas(index))
      if (!layout_.held_at_start(replica.broker, index)) moved_before = 0.6;
    const double crowding = topic_error(layout_.topic_of(index), from, to);
    if (measure_ == Measure::replicas) return copies_more ? (size + 16) * std::exp2(crowding) + moved_before : 0;
    return size_error(size, donor, receiver) + 0.3 * traffic_error(partition, donor, receiver) + crowding +
           (copies_more ? 1 + moved_before : 0);
  }

  // From -2 to 2. Negative if the move spreads the topic, which saves copies later.
  double topic_error(TopicIndex topic, BrokerIndex from, BrokerIndex to) const {
    const std::int32_t excess = layout_.share(topic, to).replicas + 1 - layout_.share(topic, from).replicas;
    return std::clamp(excess / std::max(layout_.mean_share(topic).replicas, 1.0), -2.0, 2.0);
  }

  // The ideal size closes the gaps in bytes and in counts with the same number of moves. Whatever takes a broker past
  // the mean would have to be made up by another copy.
  double size_error(double size, const Load& donor, const Load& receiver) const {
    const auto high = static_cast<double>(donor.bytes), low = static_cast<double>(receiver.bytes);
    const bool straddles = high > means_.bytes && low < means_.bytes;
    const double needed =
        straddles ? std::max(std::min(high - means_.bytes, means_.bytes - low), (high - low) / 4) : (high - low) / 2;
    const auto count_gap = static_cast<double>(std::max<std::int64_t>(donor.replicas - receiver.replicas, 2));
    const double ideal = std::min(needed, (high - low) / count_gap);
    return std::abs(std::log(size / ideal)) + 4 * std::max(size / needed - 1, 0.0);
  }

  // From 0 to 1. The ideal replica closes the same share of the gap in traffic as of the gap in bytes.
  double traffic_error(const Partition& partition, const Load& donor, const Load& receiver) const {
    if (means_.traffic < traffic_gap_min) return 0;
    const double share = static_cast<double>(partition.bytes) / static_cast<double>(donor.bytes - receiver.bytes);
    const double ideal = std::max(share * (donor.traffic - receiver.traffic), 0.0);
    return std::abs(partition.traffic - ideal) / (std::max(partition.traffic, ideal) + 1);
  }

  Layout& layout_;
  Measure measure_;
  Means means_;
  double negligible_;
  double gap_ = 0;
  std::vector<Failures> failed_;  // by donor
};

bool level(Layout& layout, Measure measure) {
  Leveller leveller(layout, measure);
  if (!leveller.run(tolerated_gap, 1)) return false;
  leveller.run(intended_gap, SIZE_MAX);
  return true;
}

}  // namespace

// Ends with a round that finds nothing to do, as the next plan will.
void even_replicas(Layout& layout) {
  constexpr int rounds_max = 16;
  for (int round = 0; round < rounds_max; ++round) {
    const bool moved_bytes = level(layout, Measure::bytes);
    if (!level(layout, Measure::replicas) && !moved_bytes) return;
  }
}

}  // namespace highwater::balance
