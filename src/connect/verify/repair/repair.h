// Repairs the copies of one sink; see docs/connect/connector-verify.md. It does no I/O of its own.
//
// It compares all chosen tables, makes one plan for them, carries it out, and compares the changed tables again as a
// whole. While that leaves another plan, it goes on: a delete may have had to wait for the update of a child row.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "connect/verify/repair/copy.h"

namespace highwater::connect::repair {

struct Settings {
  bool is_dry_run = false;
  std::uint64_t other_rows_limit = 0;  // how many rows it may delete that the pipeline is not known to have written
  std::size_t kept_bytes = 64 << 20;   // of the keys of all tables
};

struct Candidate {
  Copy* copy = nullptr;
  bool is_chosen = true;  // otherwise it is compared only if a foreign key of a chosen one leads to it
};

// Tables are given by their places among the candidates.
class Listener {
 public:
  virtual void on_table(std::size_t table) = 0;
  // Only for chosen ones. It replaces an earlier result.
  virtual void on_result(std::size_t table, const comparison::Outcome& outcome) = 0;
  // Before anything of the stage is requested. Stages count from 1; with 0, it says what the repair leaves.
  virtual void on_plan(std::size_t table, std::size_t stage, const std::string& text) = 0;

 protected:
  ~Listener() = default;
};

void repair_copies(std::span<const Candidate> candidates, comparison::Pace& pace, Listener& listener,
                   const comparison::Settings& comparing, const Settings& settings);

}  // namespace highwater::connect::repair
