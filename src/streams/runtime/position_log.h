// The positions of exactly-once tasks without a store, written in each transaction to a compacted topic
// (docs/dev/formats/streams.md). The brokers drop a deleted topic's offsets, and a restore brings back only the
// backup's. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "streams/runtime/positions.h"

namespace highwater::streams {

class PositionLog {
 public:
  struct Record {
    std::string key;
    std::string value;
  };
  // A task that has not read the log may know only some of its earlier topics.
  enum class Earlier : bool { unknown, known };

  // `positions` has that of `partition`.
  static Record record_of(const kafka::Partition& partition, const Positions& positions, Earlier earlier);

  // In the order of the log. Ignores what record_of() does not give.
  void add(std::string_view key, std::string_view value);
  // The last position, with its cursors and earlier topics. Empty if the log has none.
  Positions find(const kafka::Partition& partition) const;

 private:
  // One entry for each id that the topic has had, the most recently read one last.
  std::map<kafka::Partition, std::vector<Positions>> entries_;
};

}  // namespace highwater::streams
