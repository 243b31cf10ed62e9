// The memory, descriptors, disks and counters that the logs of one core share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "broker/engine/log/journal/journal.h"
#include "broker/engine/log/storage/commit/commit_slots.h"
#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/log/storage/disk/disk_activity.h"
#include "broker/engine/log/storage/disk/disk_queue.h"
#include "broker/engine/log/storage/disk/written_bytes.h"
#include "broker/engine/log/storage/files/leaving_files.h"
#include "broker/engine/log/storage/files/open_files.h"
#include "broker/engine/log/storage/segments/segment.h"
#include "common/foundation/compress/context_shelf.h"
#include "common/foundation/metrics/histogram.h"
#include "common/io/reactor.h"

namespace highwater::engine {

// Outlives the logs.
struct StoreShared {
  StoreShared(io::Reactor& reactor, std::size_t open_files, std::size_t tail_bytes, std::size_t index_bytes,
              std::size_t scan_bytes_per_directory = SIZE_MAX)
      : scans(reactor.ready(), scan_bytes_per_directory),
        files(reactor, open_files, &scans),
        files_per_directory(open_files),
        leaving(reactor),
        tails(tail_bytes, std::size_t{1} << 20),
        indexes(index_bytes) {}

  ScanMemory scans;
  OpenFiles files;
  std::size_t files_per_directory;
  std::map<const DiskActivity*, CommitSlots> commits;  // a directory that hangs keeps only its own slots
  std::size_t sealing_logs = 0;
  LeavingFiles leaving;
  TailMemory tails;
  IndexMemory indexes;
  WrittenBytes written;
  DiskActivities disks;
  std::map<std::string, Journal> journals;           // by the path of the log directory; none if they are turned off
  compress::ContextShelf shelf;                      // for batches that are validated or rewritten
  std::int64_t producer_expiration_ms = 86'400'000;  // producer.id.expiration.ms
  std::uint64_t large_write_bytes = 0;               // highwater.large.write.bytes; 0: no write is large
  bool closes_many = false;  // a stop then omits the files that a start can derive; see LogStore::close_but_for()
};

struct StoreCounters {
  std::uint64_t appended_batches = 0;
  std::uint64_t appended_bytes = 0;
  std::uint64_t writes = 0;
  std::uint64_t write_backs = 0;
  std::uint64_t syncs = 0;
  std::uint64_t group_syncs = 0;  // of those, in a round of the disk's scheduler
  std::uint64_t rolls = 0;
  std::uint64_t reads_from_tail = 0;
  std::uint64_t reads_from_files = 0;
  std::uint64_t checked_bytes = 0;  // for fetches, on the loop
  std::uint64_t checked_runs = 0;   // on the reader threads
  std::uint64_t no_space = 0;
  std::uint64_t fenced = 0;
  metrics::Histogram sync_latency;
};

}  // namespace highwater::engine
