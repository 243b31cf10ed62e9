// The cuts that readers on any server still need, so that stores keep their snapshots. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "streams/cuts/cut_report.h"

namespace highwater::streams {

// By application. The empty name stands for all.
using LeasedCuts = std::map<std::string, std::set<CutNumber>>;

inline constexpr std::int64_t max_lease_ms = 3'600'000;

class CutLeases {
 public:
  // For a reader of this server. The lease ends with the result, or after max_lease_ms.
  std::shared_ptr<void> add(LeasedCuts cuts, std::int64_t now_ms);
  // When to call announce(); max_time if never. Most reads end before that, and cost no report.
  std::int64_t due() const { return due_; }
  // All leases of this server, as the ends of a report, if the others must be told.
  std::optional<Ends> announce(std::int64_t now_ms);
  // Replaces the leases of another server. They expire unless it repeats them.
  void receive(std::int64_t sender, const Ends& announced, std::int64_t now_ms);

  std::set<CutNumber> of(const std::string& application, std::int64_t now_ms) const;

 private:
  struct Lease {
    LeasedCuts cuts;
    std::int64_t expires_at = 0;
  };

  std::vector<std::weak_ptr<const Lease>> own_;
  std::map<std::int64_t, Lease> received_;  // by sender
  LeasedCuts announced_;
  std::int64_t announced_at_ = 0;
  std::int64_t due_ = max_time;  // lower while own_ has any
};

}  // namespace highwater::streams
