// Cuts a log at its end, or empties it. That resets every other part of the LogStore.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/engine/log/storage/store_control.h"
#include "broker/machines/log/epochs.h"

namespace highwater::engine {

// What a tiered log needs to continue behind records that are only in remote storage.
struct RemoteHistory {
  Offset log_start = 0;
  Offset end = 0;               // of those records: the local log begins there
  log::EpochCache epochs = {};  // of the offsets below `end`
  Slice producers = {};         // a snapshot at `end`
};

class LogTruncation {
 public:
  explicit LogTruncation(LogStore& store) : store_(store) {}

  io::Task<Result<void, StoreError>> truncate_to(Offset end);
  io::Task<Result<void, StoreError>> restart_at(RemoteHistory history);
  io::Task<io::IoStatus> cut_active(Offset end, std::uint64_t position);
  // `folder` is the listing of the log's folder, if the caller has one.
  io::Task<io::IoStatus> rebuild_producers(const std::vector<io::DirectoryEntry>* folder = nullptr);

 private:
  io::Task<io::IoResult<Offset>> cut_whole(Offset end_offset);
  io::Task<io::IoStatus> begin_behind_remote(Slice producers);

  LogStore& store_;
  Instant no_room_warned_at_;
};

}  // namespace highwater::engine
