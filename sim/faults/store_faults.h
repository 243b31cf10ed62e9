// The faults of the object store that a cluster shares. Each lasts for a time, and most strike a share of the requests.
//
// Only segments that nobody has read yet lose objects. A broker that looks before it removes a local segment therefore
// always has another copy, and no checker makes an exception for these records. A flipped bit is seen only by the
// replicas that read the content, and these may be followers by then. So in the end an operator restores such an
// object, but only if a broker still has its records.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "checkers/replicas.h"
#include "common/foundation/base/random.h"
#include "common/io/sim/object_store.h"
#include "common/io/sim/world.h"
#include "workloads/workload.h"
#include "world/scenario.h"

namespace highwater::sim {

class StoreFaults {
 public:
  StoreFaults(io::sim::World& world, const Workload& workload, Random draws);
  StoreFaults(const StoreFaults&) = delete;
  StoreFaults& operator=(const StoreFaults&) = delete;

  void add_disk(ReplicaDisk disk) { disks_.push_back(std::move(disk)); }
  io::ObjectStoreFactory store_of(const std::string& node);
  void begin(FaultKind kind, const std::string& node, Duration lasts, std::uint64_t percent);
  void heal();
  // For each warning and error of a broker: a finding without a fault that explains it is a violation.
  void check_alarm(std::string_view node, std::string_view text) const;

  const std::set<std::string>& lost_objects() const { return lost_; }
  // Those that have had a second writer. If their topic was deleted then, its objects may stay.
  const std::set<std::string>& disputed_folders() const { return disputed_; }

 private:
  class View;
  struct Period {
    FaultKind kind;
    std::string node;
    Instant end;
    std::uint64_t percent;
    RemovalWatch removals;
  };
  const Period* find(FaultKind kind, std::string_view node = {}) const;
  RemovalWatch watch_removals(FaultKind kind, const std::string& node) const;
  void end_periods();
  void restore_flipped();
  io::sim::ObjectFault fault_of(io::sim::ObjectOperation operation, std::string_view key);
  void on_written(const std::string& key);
  void on_removed(const std::string& key);
  void lose_some(const std::string& key);
  void write_foreign(const std::string& folder);
  void merge_own_stores();

  io::sim::World* world_;
  io::sim::Bucket* bucket_;
  const Workload* workload_;
  std::vector<ReplicaDisk> disks_;
  Random draws_;
  std::vector<Period> periods_;
  std::set<FaultKind> begun_;
  std::set<std::string, std::less<>> read_;  // segments, by their key without the suffix
  std::set<std::string> lost_;
  std::map<std::string, Slice> flipped_;  // with their sound bytes
  std::set<std::string> disputed_;
  // By folder, while the second writer lasts: the objects that the cluster has written after the foreign segment.
  std::map<std::string, std::set<std::string>> foreign_;
  std::string foreign_claim_;          // its key, while it exists
  std::set<std::string> after_claim_;  // the objects that the cluster has written since
};

}  // namespace highwater::sim
