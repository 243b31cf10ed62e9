// Parses the stored schemas once after the start, in the background, and logs those that are of limited use. Another
// registry may have accepted what this one refuses.
#pragma once

#include <highwater/runtime.h>

#include <atomic>
#include <cstdint>

#include "registry/server/store.h"

namespace highwater::registry {

class SchemaScan {
 public:
  SchemaScan(const Store& store, const kafka::Runtime& runtime, Logger log);
  void start() { task_.wake(); }
  void stop() { task_.stop(); }
  void write_metrics(metrics::TextWriter& out) const;

 private:
  kafka::Milliseconds step();
  // Returns false at the end.
  bool check_next_version();
  void check(const State& state, const Version& version);

  const Store& store_;
  Logger log_;
  VersionKey last_{"", -1};  // all versions up to this one are checked
  std::atomic<std::uint64_t> invalid_ = 0;
  kafka::Task task_;  // last: its step uses the other members
};

}  // namespace highwater::registry
