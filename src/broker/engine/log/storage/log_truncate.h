// Cuts a log at its end, or empties it. That resets every other part of the LogStore.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/engine/log/storage/log_state.h"
#include "broker/machines/log/epochs.h"

namespace highwater::engine {

class LogCommitter;
class LogFailures;
class LogReader;
class LogRoller;
class RetiredSegments;
class TimeLookup;
class TxnIndexCheck;

// What a tiered log needs to continue behind records that are only in remote storage.
struct RemoteHistory {
  Offset log_start = 0;
  Offset end = 0;               // of those records: the local log begins there
  log::EpochCache epochs = {};  // of the offsets below `end`
  Slice producers = {};         // a snapshot at `end`
};

class LogTruncation {
 public:
  struct Deps {
    LogState& state;
    LogCommitter& committer;
    LogRoller& roller;
    LogReader& reader;
    TimeLookup& times;
    RetiredSegments& retired;
    TxnIndexCheck& txn_index_check;
    LogFailures& failures;
  };
  explicit LogTruncation(Deps deps)
      : state_(deps.state),
        committer_(deps.committer),
        roller_(deps.roller),
        reader_(deps.reader),
        times_(deps.times),
        retired_(deps.retired),
        txn_index_check_(deps.txn_index_check),
        failures_(deps.failures) {}

  io::Task<Result<void, StoreError>> truncate_to(Offset end);
  io::Task<Result<void, StoreError>> restart_at(RemoteHistory history);
  io::Task<io::IoStatus> cut_active(Offset end, std::uint64_t position);
  // `folder` is the listing of the log's folder, if the caller has one.
  io::Task<io::IoStatus> rebuild_producers(const std::vector<io::DirectoryEntry>* folder = nullptr);

 private:
  io::Task<io::IoResult<Offset>> cut_whole(Offset end_offset);
  io::Task<io::IoStatus> begin_behind_remote(Slice producers);

  LogState& state_;
  LogCommitter& committer_;
  LogRoller& roller_;
  LogReader& reader_;
  TimeLookup& times_;
  RetiredSegments& retired_;
  TxnIndexCheck& txn_index_check_;
  LogFailures& failures_;
  Instant no_room_warned_at_;
};

}  // namespace highwater::engine
