// What tiered storage needs of one log: the uploaded range, the local start, and the state that remote records leave
// behind. LogStore::tiered() returns it.
//
// Only the producer snapshot of the first segment shows the transactions that began in remote records. While it is
// lost, the producers, the later snapshots and the transaction indexes may all lack them. It therefore stays missing,
// also when another segment becomes the first, until restore_producers() has corrected those.
//
// Apache Kafka leaves an empty snapshot when it builds a replica from remote storage (KAFKA-14467). So an empty one
// that was found on the disk is unconfirmed until it has been compared with the store's, and lost if that differs.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "broker/engine/log/storage/log_state.h"
#include "broker/engine/log/storage/log_truncate.h"
#include "broker/engine/log/storage/retention/local_start_file.h"
#include "broker/engine/log/storage/retention/segment_expiry.h"

namespace highwater::engine {

class LogCommitter;
class TxnIndexCheck;

// The epochs of `below` up to `boundary`, and those of `above` from there on.
log::EpochCache join_epochs(log::EpochCache below, Offset boundary, const log::EpochCache& above);

class TieredLog {
 public:
  struct Deps {
    LogState& state;
    LogCommitter& committer;
    LogReader& reader;
    TimeLookup& times;
    SegmentExpiry& expiry;
    TxnIndexCheck& txn_index_check;
  };
  explicit TieredLog(Deps deps)
      : state_(deps.state),
        committer_(deps.committer),
        reader_(deps.reader),
        times_(deps.times),
        expiry_(deps.expiry),
        txn_index_check_(deps.txn_index_check) {}
  TieredLog(const TieredLog&) = delete;
  TieredLog& operator=(const TieredLog&) = delete;

  // The records from the log start up to there are in remote storage, so local retention may remove them. Unknown after
  // opening, a restart and disabling, until it is set again; a truncation lowers it.
  std::optional<Offset> uploaded_end() const { return state_.uploaded_end; }
  void set_uploaded_end(std::optional<Offset> end) { state_.uploaded_end = end; }
  // The epoch file was lost: remote records cannot be located, and no remote segment may be deleted for its epochs.
  bool lacks_remote_epochs() const;

  // Advances the local start to the segment that begins at `end`, durably if the disk has room. False unless everything
  // below it is uploaded. Then call LogStore::remove_below_start().
  io::Task<bool> drop_local(Offset end);
  // The epochs of the offsets below `end`, which is at or below the local start, from a remote segment.
  void restore_epochs(log::EpochCache remote, Offset end);

  // Whether retention removes only the local copies of records, and leaves the log start offset alone.
  bool has_local_retention() const { return state_.has_local_retention(); }
  log::RetentionLimits local_retention() const { return expiry_.retention_limits(); }
  // For a leader that has no uploaded record left: the segments beyond the total retention, which are deleted without
  // an upload (KAFKA-19952). Otherwise nothing, since remote records expire first.
  io::Task<std::vector<SegmentExpiry::Deletable>> find_expired_uploads(Offset high_watermark) {
    return expiry_.find_expired_uploads(high_watermark);
  }
  // The newest timestamp of the segment that holds `offset`, as retention counts it.
  io::Task<io::IoResult<std::int64_t>> newest_timestamp(Offset offset);

  // tiered_log_producers.cc
  bool starts_below_first_segment() const { return state_.starts_below_first_segment(); }
  // A TxnIndexCheck from this offset covers the transactions that began in remote records.
  Offset txn_check_offset() const { return state_.txn_check_offset(); }
  bool are_remote_aborts_checked() const;
  void distrust_remote_aborts();
  enum class Snapshot : std::uint8_t { sound, unconfirmed, lost, unknown };  // unknown: ask again
  // The one of the first segment, without expiry. If it is lost or unconfirmed, the aborts of remote transactions are
  // distrusted.
  io::Task<Snapshot> load_first_snapshot(log::ProducerTable& into);
  // What the first snapshot counts as if it is empty: sound, unconfirmed or lost.
  Snapshot empty_snapshot() const { return empty_snapshot_; }
  void set_empty_snapshot(Snapshot verdict) { empty_snapshot_ = verdict; }
  // Replays the local log on `history`, which ends at the first segment, while appends go on. False if it has given up
  // because the log has changed, or `is_wanted` has returned false.
  io::Task<Result<bool>> restore_producers(RemoteHistory history, std::function<bool()> is_wanted);

 private:
  io::Task<Snapshot> load_snapshot(Offset base, log::ProducerTable& into);
  io::Task<bool> pass_on_lost_snapshot(Offset first);
  io::Task<Result<void>> remove_closing_snapshots();
  io::Task<Result<void>> replay_some(log::ProducerTable& producers, Offset upper);
  io::Task<Result<void>> save_snapshot(Offset base, Slice content);

  LogState& state_;
  LogCommitter& committer_;
  LogReader& reader_;
  TimeLookup& times_;
  SegmentExpiry& expiry_;
  TxnIndexCheck& txn_index_check_;
  // Once it is sound, so are the later snapshots, and it stays so when their segments become the first.
  Snapshot empty_snapshot_ = Snapshot::sound;
};

}  // namespace highwater::engine
