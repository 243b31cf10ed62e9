// For tests: uploads the segments of partition 0 from the first core of a TestNode. Nodes share the bucket and the
// index.
#pragma once

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>

#include "broker/engine/remote/copies/epoch_restorer.h"
#include "broker/engine/remote/copies/remote_segments.h"
#include "broker/engine/remote/copies/snapshot_restorer.h"
#include "broker/engine/test_node/test_node.h"
#include "broker/recovery/integrity/upload_source.h"
#include "common/io/sim/object_store.h"

namespace highwater::engine {

struct TestRemote final : tiering::IndexSource {
  explicit TestRemote(io::sim::World& world) : bucket(world) {}
  const tiering::SegmentIndex* find_index(const TopicPartition& id) const override {
    return id == test_partition() ? &index : nullptr;
  }

  io::sim::Bucket bucket;
  tiering::SegmentIndex index;
  std::uint64_t uploads = 0;
};

class TestUploader {
 public:
  TestUploader(TestNode& node, TestRemote& remote)
      : storage(node.reactor(), {remote.bucket.factory(), nullptr}, {}, 1),
        sources(node.reactor(), node.host().hosted()),
        segments(node.reactor(), node.host().hosted(), remote, storage),
        node_(node),
        remote_(remote),
        restorer_(node.cores(), 0, Logger(silent_log_sink(), "test"), node.host(), segments),
        snapshots_(node.reactor(), Logger(silent_log_sink(), "test"), node.host().hosted(), segments),
        tasks_(node.reactor().ready()) {}

  void upload_from_now_on() { tasks_.spawn(keep_uploading()); }

  // Tells the log what is uploaded and, on a leader, uploads what is due.
  io::Task<void> upload_all() {
    for (Partition* partition = find(); partition != nullptr; partition = find()) {
      LogStore& store = partition->store();
      const Offset uploaded = remote_.index.covered_end(store.start(), {store.admission().epochs(), store.end()});
      store.tiered().set_uploaded_end(uploaded);
      const auto next = store.segments().closed_at(uploaded);
      if (!partition->leads() || !next.has_value() || next->end > partition->last_stable_offset()) co_return;
      const bool is_uploaded = co_await upload(uploaded);
      if (!is_uploaded) co_return;
    }
  }

  RemoteStorage storage;
  UploadSources sources;
  RemoteSegments segments;

 private:
  Partition* find() {
    Partition* const partition = node_.host().find(test_partition());
    return partition != nullptr && partition->online() && partition->store().ready() ? partition : nullptr;
  }

  io::Task<bool> upload(Offset offset) {
    auto source = co_await sources.prepare(test_partition(), offset);
    if (!source.has_value()) co_return false;
    const Uuid id = Uuid::from_halves(1, ++remote_.uploads);
    SegmentUpload upload{{"topic", test_partition(), source->span.base, id, ""},
                         source->span.end - 1,
                         source->log.get(),
                         source->span.size_bytes,
                         source->offset_index,
                         source->time_index,
                         source->producer_snapshot,
                         source->leader_epochs,
                         source->transaction_index};
    const auto uploaded = co_await storage.upload(std::move(upload));
    if (!uploaded.has_value()) co_return false;
    REQUIRE(remote_.index.add({.id = id,
                               .base_offset = source->span.base,
                               .last_offset = source->span.end - 1,
                               .size_bytes = static_cast<std::int32_t>(source->span.size_bytes),
                               .epochs = source->epochs,
                               .custom_metadata = {}}));
    REQUIRE(remote_.index.update({.id = id, .custom_metadata = {}}));
    co_return true;
  }

  io::Task<void> keep_uploading() {
    for (;;) {
      co_await upload_all();
      co_await node_.reactor().sleep_until(node_.reactor().now() + Duration::from_ms(200));
    }
  }

  TestNode& node_;
  TestRemote& remote_;
  EpochRestorer restorer_;
  SnapshotRestorer snapshots_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
