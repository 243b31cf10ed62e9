// Keeps the disk reserve of each log and metadata directory: measures the free space, carries out what
// machines/replica/disk_reserve.h decides, and logs it. Lives on core 0, and must outlive the users of its budgets.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/machines/replica/disk_reserve.h"
#include "broker/node/reserve_file.h"
#include "common/foundation/base/log.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

struct ReserveSample {
  std::string path;
  std::int64_t usable_bytes = 0;
  std::int64_t file_bytes = 0;
  std::optional<Duration> time_until_full;
};

class DiskReserves {
 public:
  DiskReserves(io::Reactor& reactor, const configs::BrokerSettings& settings, VolumeCalls calls, Logger log);

  // Call once, with the locked directories. Returns when each has been measured.
  io::Task<void> start(std::vector<std::string> directories);
  // Until then the files only shrink, so that the start of the node has all free space.
  void allow_growth() { may_grow_ = true; }
  void stop() { tasks_.reset(); }

  // Null if the directory has no reserve. Any core may call it after start().
  engine::DiskBudget* budget_of(const std::string& directory);
  std::vector<ReserveSample> samples() const;

 private:
  struct Directory {
    Directory(std::string where, std::int64_t configured);

    engine::DiskBudget budget;
    std::string path;
    replica::DiskReserve reserve;
    bool is_measured = false;   // the last attempt succeeded
    bool is_allocated = false;  // by this process; a copied file may be sparse
    bool has_failed = false;    // the last resize
    std::uint64_t journal_bytes = 0;
    Instant next_journal_check;
  };
  // Its directories take turns, so that two files never claim the same free space.
  using Volume = std::deque<Directory>;

  io::Task<void> run(Volume& volume);
  io::Task<void> measure(Directory& directory);
  io::Task<void> measure_journal(Directory& directory);
  io::Task<bool> resize(Directory& directory);
  void report(const Directory& directory, replica::DiskReserve::Report what) const;

  io::Reactor& reactor_;
  const configs::BrokerSettings& settings_;
  VolumeCalls calls_;
  Logger log_;
  bool may_grow_ = false;
  std::map<std::uint64_t, Volume> volumes_;  // by device; fixed after start()
  std::optional<io::TaskGroup> tasks_;       // last, so that the coroutines are destroyed before the members they use
};

}  // namespace highwater::node
