#include "streams/runtime/position_log.h"

#include <utility>

namespace highwater::streams {

PositionLog::Record PositionLog::record_of(const kafka::Partition& partition, const Positions& positions,
                                           Earlier earlier) {
  Positions own = positions_of(partition, positions);
  if (earlier == Earlier::unknown) own.erase(earlier_partition(partition));
  return {encode_positions({{partition, {own.at(partition).topic_id, 0}}}), encode_positions(own)};
}

void PositionLog::add(std::string_view key, std::string_view value) {
  const Positions named = decode_positions(key).value_or(Positions());
  Positions own = decode_positions(value).value_or(Positions());
  if (named.size() != 1 || !own.contains(named.begin()->first)) return;
  const kafka::Partition& partition = named.begin()->first;
  std::vector<Positions>& entries = entries_[partition];
  std::erase_if(entries,
                [&](const Positions& entry) { return entry.at(partition).topic_id == own.at(partition).topic_id; });
  entries.push_back(std::move(own));
}

Positions PositionLog::find(const kafka::Partition& partition) const {
  const auto found = entries_.find(partition);
  if (found == entries_.end()) return {};
  const kafka::Partition earlier = earlier_partition(partition);
  Positions last;
  for (Positions entry : found->second) {
    // Such a topic was recreated, not restored, so it shares no records with those before it.
    if (!entry.contains(earlier) && !last.empty()) {
      const kafka::Position left = last.at(partition);
      entry[earlier].topic_id =
          api::continue_reading({}, partition.index, left.topic_id, left.offset, last[earlier].topic_id).earlier;
    }
    last = std::move(entry);
  }
  return last;
}

}  // namespace highwater::streams
