// Reads a partition from its leader as a read_committed consumer does. It shares neither the fetching nor the handling
// of transactions with the mirror, whose faults it is meant to find.
#pragma once

#include <optional>
#include <string_view>

#include "common/protocol/records/legacy.h"
#include "common/protocol/records/record_reader.h"
#include "mirror/cli/record_stream.h"
#include "toolkit/command/progress.h"
#include "toolkit/comparison/abort_filter.h"
#include "toolkit/comparison/report.h"
#include "toolkit/queries/catalog.h"

namespace highwater::mirror_cli {

// What the readers of both clusters share.
struct ReadPace {
  tools::comparison::RateLimit limit;
  tools::Progress& progress;
  std::uint64_t records = 0;
};

struct ReadCluster {
  tools::Session& session;
  std::string_view name;  // "source" or "target"
  ReadPace& pace;
  bool is_failing = false;  // then a read is not retried, or each partition would wait for a cluster that is down
};

class PartitionReader final : public RecordStream {
 public:
  // `start` and `end` are the log start offset and the high watermark. The topic id is zero before Kafka 2.8.
  PartitionReader(ReadCluster& cluster, tools::PartitionName partition, Uuid topic_id, Offset start, Offset end);

  void seek(Offset offset) override;
  Result<const RecordDigest*> peek(Offset end) override;
  void pop() override { current_.reset(); }
  Offset log_start() const override { return log_start_; }
  Offset stable_end() const override { return stable_end_; }

 private:
  Result<void> fetch();
  // True if it has brought a batch, or moved one of the ends.
  client::ClientResult<bool> try_fetch(Duration wait);
  client::ClientResult<bool> skip_removed_records();
  Result<void> open_batch(const records::RawBatch& batch);
  Result<void> read_record();
  std::unexpected<Failure> damage() const;

  ReadCluster& cluster_;
  tools::PartitionName partition_;
  Uuid topic_id_;
  Offset log_start_;
  Offset stable_end_;
  const Offset known_end_;
  Offset next_ = 0;  // all records below it were returned

  Slice fetched_;
  records::BatchScanner batches_{{}};
  tools::AbortFilter aborted_{{}};
  Offset batch_end_ = 0;
  std::optional<records::RecordReader> batch_;
  std::optional<records::LegacyReader> legacy_batch_;
  std::optional<RecordDigest> current_;
};

}  // namespace highwater::mirror_cli
