// Where a backup ends a log that grew while it was copied, so that all logs show the node at one moment. Pure.
//
// The ends of the logs are read one after the other, after that moment. So a log may hold the marker of a transaction
// whose records another log lacks, or a committed offset behind another log's end. The node stamps markers and the
// coordinators' records with its own clock, and only after what they depend on is written. Each log therefore ends
// before the first such batch with a later time. Producers stamp their own batches, so for those of an open transaction
// the coordinator's state decides: unless it had the partition at that moment, nobody would ever end them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "broker/machines/txn/transaction.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::node::backup {

// Between two batches.
struct LogPlace {
  Offset segment = 0;
  std::uint64_t position = 0;
  Offset offset = 0;  // behind the batch before

  auto operator<=>(const LogPlace&) const = default;
};

// As of the moment.
using Transactions = std::map<ProducerId, txn::Transaction>;

class LogCut {
 public:
  struct Terms {
    std::string topic;
    std::int32_t index = 0;
    WallTime moment;
    // The part that stays in any case was read at some time between these two.
    WallTime read_after;
    WallTime read_before;
  };
  // `start` is the end of that part.
  LogCut(Terms terms, LogPlace start);

  // The next batch, which ends at `end`. False if the log ends before it; no more may be added then.
  bool add(const records::RawBatch& batch, LogPlace end);

  struct OpenTransaction {
    LogPlace first;  // of its first batch behind the start
    std::int16_t epoch = 0;
    std::optional<std::int64_t> marker_ms;  // of the producer's previous marker, if that is behind the start too
  };
  const std::map<ProducerId, OpenTransaction>& open() const { return open_; }
  // Nothing if equal timestamps leave it undecided.
  std::optional<LogPlace> decide(const Transactions& transactions) const;

 private:
  std::optional<bool> is_known(const OpenTransaction& batches, const txn::Transaction& state) const;

  Terms terms_;
  bool is_of_coordinator_;
  LogPlace end_;
  std::map<ProducerId, OpenTransaction> open_;
  std::map<ProducerId, std::int64_t> markers_;
};

}  // namespace highwater::node::backup
