// Reads a core's remote segments for followers and for repair (engine/replication/partition/remote_copies.h).
#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "broker/machines/log/producers.h"
#include "broker/machines/tiering/segment_index.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class RemoteSegments final : public RemoteCopies {
 public:
  // Registers with `partitions`. Destroy it after the fetcher and the repairer.
  RemoteSegments(io::Reactor& reactor, HostedPartitions& partitions, const tiering::IndexSource& indexes,
                 RemoteStorage& storage, RemoteGuard* guard = nullptr);
  ~RemoteSegments();
  RemoteSegments(const RemoteSegments&) = delete;
  RemoteSegments& operator=(const RemoteSegments&) = delete;

  io::Task<Result<RemoteHistory>> read_history(HistoryQuery query) override;
  io::Task<Result<void>> compare_empty_snapshot(TopicPartition id) override;
  io::Task<Result<Batches>> read_batches(TopicPartition id, Offset from, log::EpochCache epochs) override;
  io::Task<Result<void>> check_objects(Reliance reliance, log::EpochCache epochs) override;
  RemoteGuard* guard() const override { return guard_; }
  // For restored_history(). Call it before a log is opened. The handle outlives this.
  void use_image(const metadata::ImageHandle& image) { image_ = &image; }
  std::optional<RemoteHistory> restored_history(const TopicPartition& id) const override;
  // The epochs that were uploaded with the segment, if they agree with its metadata.
  io::Task<Result<log::EpochCache>> read_epochs(TopicPartition id, tiering::RemoteSegment segment);

  // Null until the partition's metadata is loaded. Valid until the caller suspends.
  const tiering::SegmentIndex* find_index(const TopicPartition& id) const;

 private:
  // A check of content that has failed is not repeated at once.
  struct Refusal {
    Instant until;
    std::string text;
  };

  io::Task<bool> has_local_records(TopicPartition id, Offset from, Offset end, const log::EpochCache& epochs);
  RemoteSegmentKey key_of(const TopicPartition& id, const tiering::RemoteSegment& segment) const;
  std::unexpected<Failure> damaged(const RemoteSegmentKey& key, SegmentObject object, std::string_view cause);
  LogStore* find_unconfirmed(const TopicPartition& id) const;
  io::Task<Result<bool>> has_open_transaction(HistoryQuery query);
  io::Task<Result<Slice>> read_producers(TopicPartition id, const RemoteHistory& history);
  io::Task<Result<void>> replay(TopicPartition id, const RemoteHistory& history, log::ProducerTable& producers);
  io::Task<Result<Slice>> read_segment(RemoteSegmentKey key, tiering::RemoteSegment segment, Offset from, Offset end);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  const tiering::IndexSource& indexes_;
  RemoteStorage& storage_;
  RemoteGuard* guard_;
  std::map<TopicPartition, Refusal> refusals_;
  const metadata::ImageHandle* image_ = nullptr;
};

}  // namespace highwater::engine
