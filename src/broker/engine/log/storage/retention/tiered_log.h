// The local start of a tiered log, and the file that records it (docs/formats/log.md). Without that file, segments that
// local retention has removed could not be told from lost ones. A handle: the store must outlive it.
//
// The file's name ends in `.deleted`. Apache Kafka and older versions therefore remove it before they change the log.
//
// Only the producer snapshot of the first segment shows the transactions that began in remote records. While it is
// lost, the producers, the later snapshots and the transaction indexes may all lack them. It therefore stays missing,
// also when another segment becomes the first, until restore_producers() has corrected those.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "broker/engine/log/storage/log_store.h"

namespace highwater::engine {

inline constexpr std::string_view local_start_name = "local-start.deleted";

struct LocalStart {
  Offset log_start = 0;  // the log's start is at least this
  Offset local_start = 0;
  log::EpochCache epochs = {};  // of the offsets between the two
};

Slice encode_local_start(const LocalStart& content);
// Nothing if the bytes are damaged.
std::optional<LocalStart> decode_local_start(ByteView file);

// The epochs of `below` up to `boundary`, and those of `above` from there on.
log::EpochCache join_epochs(log::EpochCache below, Offset boundary, const log::EpochCache& above);

class TieredLog {
 public:
  explicit TieredLog(LogStore& store) : store_(store) {}

  // Advances the local start to the segment that begins at `end`, durably if the disk has room. False unless everything
  // below it is uploaded. Then call LogStore::remove_below_start().
  io::Task<bool> drop_local(Offset end);
  // A replica that was copied after compaction has no epoch before its first batch, and remote segments cannot hold
  // such offsets. Returns that batch's offset then, to which the log start must be raised; otherwise no_offset.
  io::Task<Offset> start_with_epoch();
  // The epochs of the offsets below `end`, which is at or below the local start, from a remote segment.
  void restore_epochs(log::EpochCache remote, Offset end);

  log::RetentionLimits local_retention() const { return store_.expiry().retention_limits(); }
  // The newest timestamp of the segment that holds `offset`, as retention counts it.
  io::Task<io::IoResult<std::int64_t>> newest_timestamp(Offset offset);

  // tiered_log_producers.cc
  bool starts_below_first_segment() const { return store_.start() < store_.first_segment_base(); }
  // A TxnIndexCheck from this offset covers the transactions that began in remote records.
  Offset txn_check_offset() const { return store_.first_segment_base() - (starts_below_first_segment() ? 1 : 0); }
  bool are_remote_aborts_checked() const;
  void distrust_remote_aborts();
  enum class Snapshot : std::uint8_t { sound, lost, unknown };  // unknown: ask again
  // The one of the first segment, without expiry. If it is lost, the aborts of remote transactions are distrusted.
  io::Task<Snapshot> load_first_snapshot(log::ProducerTable& into);
  // Replays the local log on `history`, which ends at the first segment, while appends go on. False if it has given up
  // because the log has changed, or `is_wanted` has returned false.
  io::Task<Result<bool>> restore_producers(RemoteHistory history, std::function<bool()> is_wanted);

  // The rest is for LogStore. The file's content for the log as it is now; the caller writes it.
  io::NewFile file();
  io::Task<io::IoStatus> save();
  io::Task<io::IoStatus> remove_file();

 private:
  io::Task<bool> pass_on_lost_snapshot(Offset first);
  io::Task<Result<void>> remove_closing_snapshots();
  io::Task<Result<void>> replay_some(log::ProducerTable& producers, Offset upper);
  io::Task<Result<void>> save_snapshot(Offset base, Slice content);

  LogStore& store_;
};

}  // namespace highwater::engine
