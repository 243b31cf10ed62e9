// A table that one producer changes in transactions, one after the other, compared with what a read_committed reader
// makes of its compacted log: no committed value is lost, and no aborted, overwritten or deleted one returns.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace highwater::sim {

class TableHistory {
 public:
  using Table = std::map<std::string, std::string>;  // an empty value is a tombstone
  enum class Outcome : std::uint8_t { committed, aborted, unknown };

  void ended(const Table& changes, Outcome outcome);
  // `found` holds the last value of each key, read while no transaction was open. One sentence for each wrong key.
  std::vector<std::string> check(const Table& found) const;

 private:
  std::map<std::string, std::set<std::string>> possible_;  // by key; the empty value: the key is absent
};

}  // namespace highwater::sim
