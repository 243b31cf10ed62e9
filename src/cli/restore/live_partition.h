// A partition of the running cluster: what it has, and appends to it at stated offsets. Calls block.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/restore/partition_history.h"
#include "client/admin/batch_rewriter.h"
#include "client/admin/mirror_append.h"
#include "common/foundation/base/result.h"
#include "common/protocol/records/batch_scan.h"
#include "toolkit/framework/session.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools::topic_restore {

struct LivePartition {
  Session& session;
  PartitionName name;
  Uuid topic_id;
};

// Looks for the records of a copy in the offsets [start, end) of the log, in their order.
class LogComparison {
 public:
  // A compacted log may lack records.
  LogComparison(LivePartition partition, Offset start, Offset end, Compaction compaction)
      : partition_(std::move(partition)),
        start_(start),
        end_(end),
        position_(start),
        is_compacted_(compaction == Compaction::possible) {}

  // False once a record differs.
  Result<bool> add(const records::RawBatch& batch);
  // Reads the rest of the log.
  Result<bool> has_open_transaction();

  std::optional<Offset> difference() const { return difference_; }
  std::int64_t equal_records() const { return equal_records_; }
  std::int64_t absent_records() const { return absent_records_; }
  bool lacks_beginning() const { return lacks_beginning_; }  // the copy has records below `start`

 private:
  struct Digest {
    Offset offset = 0;
    std::int64_t timestamp = 0;
    std::uint32_t checksum = 0;

    bool operator==(const Digest&) const = default;
  };
  static Result<void> add_digests(const records::RawBatch& batch, std::deque<Digest>& digests);
  Result<void> fetch();

  LivePartition partition_;
  Offset start_;
  Offset end_;
  Offset position_;  // of the next fetch
  bool is_compacted_;
  std::deque<Digest> fetched_;
  std::set<ProducerId> open_;
  std::optional<Offset> difference_;
  std::int64_t equal_records_ = 0;
  std::int64_t absent_records_ = 0;
  bool lacks_beginning_ = false;
};

// Writes with mirror appends, while the topic's `highwater.mirror` is `lock`. Each call waits for a leader that has
// seen the lock, and returns when the in-sync replicas have the records.
class LogAppender {
 public:
  LogAppender(LivePartition partition, std::string lock) : partition_(std::move(partition)), lock_(std::move(lock)) {}

  // First. Returns the log end.
  Result<Offset> open();
  // Leaves out the offsets that the log has.
  Result<void> add(const records::RawBatch& batch);
  // Writes the rest, and lets the log end at `end` unless it is longer.
  Result<void> finish(Offset end);
  // After the lock was removed.
  Result<void> wait_until_unlocked();

 private:
  admin::Result<admin::MirrorAppended> send(Slice batches);
  Result<void> flush();
  Result<void> skip_far_to(Offset offset);
  Result<void> append(const Slice& batches, Offset end);
  Result<void> wait_to_retry(const admin::Result<admin::MirrorAppended>& answer, Attempts& attempts);

  LivePartition partition_;
  std::string lock_;
  admin::CopyPoint point_;
  std::vector<std::uint8_t> pending_;
  Offset pending_end_ = 0;
  std::optional<Instant> next_notice_;  // while appends fail
};

}  // namespace highwater::tools::topic_restore
