#include "broker/recovery/integrity/upload_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/producer_snapshot_file.h"
#include "broker/engine/log/storage/opening/producer_rebuild.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "broker/machines/log/producer_snapshot.h"
#include "broker/recovery/integrity/segment_checks.h"
#include "broker/recovery/integrity/segment_scan.h"

namespace highwater::engine {

namespace {

// One call of UploadSources::prepare(). It does not keep the log open, so it looks the log up again after each wait.
class UploadPreparation {
 public:
  UploadPreparation(io::Reactor& reactor, HostedPartitions& partitions, OpenFiles& files, Partition& partition)
      : reactor_(reactor),
        partitions_(partitions),
        files_(files),
        id_(partition.identity().id),
        directory_(partition.identity().path),
        leader_epoch_(partition.leader_epoch()),
        replacements_(partition.store().segments().replacements()) {}

  io::Task<Result<UploadSource>> run(SegmentView::Span span) {
    UploadSource source{.span = span};
    auto file = co_await files_.open(path_of(span.base, suffix::log), io::OpenMode::read);
    if (!file.has_value()) co_return unreadable(span.base, file.error());
    source.log = std::move(*file);
    const auto loaded = co_await load_producers(span.base);
    if (!loaded.has_value()) co_return std::unexpected(loaded.error());
    const auto replayed = co_await replay(span.base);
    if (!replayed.has_value()) co_return std::unexpected(replayed.error());
    Segment& segment = **replayed;
    segment.finish_times();
    source.offset_index = Slice::copy_of(segment.offsets.encode(0));
    source.time_index = Slice::copy_of(segment.times.encode(0));
    if (segment.has_aborted_file()) source.transaction_index = Slice::copy_of(segment.aborted.encode());
    source.max_timestamp_ms = segment.largest.timestamp;
    if (source.max_timestamp_ms < 0) {
      const auto modified = co_await source.log->modified();
      if (!modified.has_value()) co_return unreadable(span.base, modified.error());
      source.max_timestamp_ms = modified->ms;
    }
    // The stored snapshot is preferred because it leaves out the producers that had expired.
    log::ProducerTable stored;
    source.producer_snapshot = co_await read_snapshot(span.end, stored);
    if (source.producer_snapshot.empty()) source.producer_snapshot = Slice::copy_of(log::encode_snapshot(producers_));
    const HostedPartition* hosted = find_unchanged(span.base);
    if (hosted == nullptr) co_return changed();
    add_epochs(hosted->partition->store().admission().epochs(), source);
    if (source.epochs.empty())
      co_return failure(fmt::format("{} has no leader epoch: its records are of message format 0 or 1",
                                    path_of(span.base, suffix::log)));
    co_return source;
  }

 private:
  std::string path_of(Offset base, std::string_view kind) const {
    return join_path(directory_, offset_file_name(base, kind));
  }
  std::unexpected<Failure> changed() const {
    return failure(fmt::format("{} has changed in the meantime", directory_));
  }
  std::unexpected<Failure> unreadable(Offset base, io::IoError error) const {
    if (find_unchanged(base) == nullptr) return changed();
    if (error != io::IoError::too_many_files) partitions_.report_suspect(id_, base);
    return failure(fmt::format("{}: {}", path_of(base, suffix::log), io::io_error_text(error)));
  }

  HostedPartition* find_unchanged(Offset base) const {
    HostedPartition* hosted = partitions_.serving(id_).value_or(nullptr);
    if (hosted == nullptr || !hosted->is_online()) return nullptr;
    Partition& partition = *hosted->partition;
    const SegmentView segments = partition.store().segments();
    const bool is_same = partition.identity().path == directory_ && partition.leader_epoch() == leader_epoch_ &&
                         segments.replacements() == replacements_ && !segments.is_replacing();
    return is_same && segments.find(base) != nullptr ? hosted : nullptr;
  }

  // Empty if the file is missing or damaged.
  io::Task<Slice> read_snapshot(Offset offset, log::ProducerTable& into) {
    const auto content = co_await files_.read_file(path_of(offset, suffix::snapshot), snapshot_bytes_max);
    const bool is_sound = content.has_value() && log::load_snapshot(content->view(), offset, {}, 0, into).has_value();
    co_return is_sound ? *content : Slice();
  }

  // From the newest sound snapshot at or below `base`, and the segments in between.
  io::Task<Result<void>> load_producers(Offset base) {
    const auto checked = co_await check_first_snapshot(base);
    if (!checked.has_value()) co_return checked;
    std::vector<Offset> between;
    for (Offset at = base;;) {
      const Slice snapshot = co_await read_snapshot(at, producers_);
      if (!snapshot.empty()) break;
      const HostedPartition* hosted = find_unchanged(at);
      if (hosted == nullptr) co_return changed();
      LogStore& store = hosted->partition->store();
      if (at <= store.start()) {
        producers_.reset(at);
        break;
      }
      if (at == store.first_segment_base()) co_return lost_snapshot(store);
      at = between.emplace_back(store.segment_base_of(at - 1));
    }
    for (; !between.empty(); between.pop_back()) {
      const auto replayed = co_await replay(between.back());
      if (!replayed.has_value()) co_return std::unexpected(replayed.error());
    }
    co_return Result<void>{};
  }

  // Without it, the later snapshots may lack the transactions that began in remote records.
  io::Task<Result<void>> check_first_snapshot(Offset base) {
    for (Offset missing = no_offset;;) {
      const HostedPartition* hosted = find_unchanged(base);
      if (hosted == nullptr) co_return changed();
      LogStore& store = hosted->partition->store();
      if (!store.tiered().starts_below_first_segment()) co_return Result<void>{};
      if (missing == store.first_segment_base()) co_return lost_snapshot(store);
      missing = store.first_segment_base();
      log::ProducerTable producers;
      const Slice snapshot = co_await read_snapshot(missing, producers);
      if (snapshot.empty()) continue;
      if (producers.size() != 0) co_return Result<void>{};
      const auto confirmed = co_await confirm_empty_snapshot(base);
      co_return confirmed;
    }
  }

  io::Task<Result<void>> confirm_empty_snapshot(Offset base) {
    if (RemoteCopies* const copies = partitions_.remote_copies()) {
      const auto compared = co_await copies->compare_empty_snapshot(id_);
      if (!compared.has_value())
        co_return failure(fmt::format("the producer snapshot of {} cannot be compared with remote storage: {}",
                                      directory_, compared.error().text));
    }
    const HostedPartition* hosted = find_unchanged(base);
    if (hosted == nullptr) co_return changed();
    LogStore& store = hosted->partition->store();
    if (store.tiered().empty_snapshot() == TieredLog::Snapshot::sound) co_return Result<void>{};
    co_return lost_snapshot(store, "lacks an open transaction");
  }

  std::unexpected<Failure> lost_snapshot(LogStore& store, std::string_view fault = "cannot be read") const {
    store.tiered().distrust_remote_aborts();
    return failure(fmt::format("{} {}, and uploads wait until it is restored from remote storage",
                               path_of(store.first_segment_base(), suffix::snapshot), fault));
  }

  io::Task<Result<std::unique_ptr<Segment>>> replay(Offset base) {
    HostedPartition* hosted = find_unchanged(base);
    if (hosted != nullptr) co_await check_origin(*hosted, base);
    hosted = find_unchanged(base);
    if (hosted == nullptr) co_return changed();
    const SegmentView segments = hosted->partition->store().segments();
    const Segment& stored = *segments.find(base);
    BatchRules rules = batch_rules_of(*hosted, stored);
    // As for readers: records with a valid checksum count if their epoch cannot be corrected.
    const auto& damaged = hosted->partition->integrity.damaged;
    if (const auto known = damaged.find(base);
        known != damaged.end() && known->second == Integrity::Damage::no_good_copy) {
      rules.epochs.clear();
      rules.epoch_max = INT32_MAX;
    }
    const bool is_changed = stored.extent == Segment::Extent::changed;
    const ScanExtent extent{.end = stored.written};
    auto segment = std::make_unique<Segment>(Segment::Deps{files_, indexes_}, directory_, base, WallTime{});
    segment->reset();
    // Derives what appending the batches has put into the segment's other files.
    ScanObserver observer([&, index_rules = segments.index_rules()](const log::BatchFacts& batch, std::uint64_t) {
      segment->note(batch, index_rules);
      const auto txn = producers_.apply(batch);
      if (!txn.has_value()) return;
      producers_.on_high_watermark(batch.last_offset + 1);
      if (txn->outcome == log::TxnOutcome::abort)
        segment->aborted.append({txn->producer_id, txn->first_offset, txn->last_offset, txn->last_stable_offset});
    });
    const auto report = co_await scan_segment(reactor_, segment->log, extent, rules, observer);
    if (!report.has_value()) co_return unreadable(base, report.error());
    if (find_unchanged(base) == nullptr) co_return changed();
    if (report->damage.empty() && !is_changed) co_return segment;
    partitions_.report_suspect(id_, base);
    co_return failure(fmt::format("{} is damaged, and is uploaded once it is repaired", segment->log.path()));
  }

  static void add_epochs(log::EpochCache epochs, UploadSource& source) {
    epochs.truncate_from_end(source.span.end);
    source.leader_epochs = Slice::copy_of(as_bytes(epochs.checkpoint_text()));
    epochs.truncate_from_start(source.span.base);
    source.epochs.assign(epochs.entries().begin(), epochs.entries().end());
  }

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  OpenFiles& files_;
  TopicPartition id_;
  std::string directory_;
  Epoch leader_epoch_;
  std::uint64_t replacements_;
  IndexMemory indexes_{0};  // these segments never become evictable
  log::ProducerTable producers_;
};

}  // namespace

io::Task<Result<UploadSource>> UploadSources::prepare(TopicPartition id, Offset offset) {
  HostedPartition* hosted = partitions_.serving(id).value_or(nullptr);
  if (hosted == nullptr || !hosted->is_online()) co_return failure("the log is offline");
  const auto span = hosted->partition->store().segments().closed_at(offset);
  if (!span.has_value()) co_return failure(fmt::format("no closed segment holds offset {}", offset));
  UploadPreparation preparation(reactor_, partitions_, files_, *hosted->partition);
  auto source = co_await preparation.run(*span);
  co_return source;
}

}  // namespace highwater::engine
