#include "engine/metadata_log/metadata_log.h"

#include <fmt/core.h>

#include <utility>

#include "engine/storage/checkpoint_text.h"
#include "engine/storage/file_names.h"
#include "machines/log/batch_facts.h"

namespace highwater::engine {

namespace {

// The metadata log has its own small budget of descriptors and memory.
constexpr std::size_t open_files = 16;
constexpr std::size_t tail_bytes = std::size_t{8} << 20;
constexpr std::size_t index_bytes = std::size_t{1} << 20;

constexpr std::size_t small_file_max = 1 << 20;

}  // namespace

MetadataLog::MetadataLog(io::Reactor& reactor, Options options, Callbacks callbacks, Logger log)
    : reactor_(reactor),
      options_(std::move(options)),
      callbacks_(std::move(callbacks)),
      log_(std::move(log)),
      directory_(options_.parent_directory + "/__cluster_metadata-0"),
      shared_(reactor, open_files, tail_bytes, index_bytes),
      snapshots_(reactor, directory_, log_) {}

// The topic id is a constant, so a file that cannot be parsed is simply rewritten.
io::Task<Result<void>> MetadataLog::check_topic_id() {
  const std::string file = directory_ + "/" + std::string(partition_metadata_name);
  auto content = co_await reactor_.files().read_file(file, small_file_max);
  if (!content.has_value()) co_return Result<void>{};
  const auto found = parse_partition_metadata(as_text(content->view()));
  if (found == metadata_topic_id) co_return Result<void>{};
  if (found.has_value())
    co_return failure(fmt::format("{} names topic id '{}', the metadata log has {}; nothing was changed", file,
                                  found->to_text(), metadata_topic_id.to_text()));
  log_.warn("{} cannot be used: {}; making it anew", file, found.error().text);
  co_return Result<void>{};
}

io::Task<Result<void>> MetadataLog::ensure_topic_id() {
  const std::string file = directory_ + "/" + std::string(partition_metadata_name);
  auto present = co_await reactor_.files().read_file(file, small_file_max);
  if (present.has_value() && parse_partition_metadata(as_text(present->view())).has_value()) co_return Result<void>{};
  const std::string text = fmt::format("version: 0\ntopic_id: {}", metadata_topic_id.to_text());
  auto written = co_await reactor_.files().replace_file(file, Slice::copy_of(as_bytes(text)));
  if (written.has_value()) co_return Result<void>{};
  co_return failure(fmt::format("{} cannot be written ({})", file, io::io_error_text(written.error())));
}

io::Task<Result<void>> MetadataLog::open(SnapshotId snapshot) {
  replay_start_ = snapshot.end_offset;
  co_await load_recovery_point();
  configs::TopicSettings settings;
  settings.durability = configs::Durability::fsync;
  settings.segment_bytes = options_.segment_bytes;
  settings.segment_ms = options_.segment_ms;
  settings.cleanup_delete = false;
  LogStore::Deps deps{reactor_, shared_, counters_, log_};
  StoreListener& listener = *this;
  store_ = std::make_unique<LogStore>(deps, directory_, settings, listener);
  // As in Kafka, this log is always recovered as if it had not been closed cleanly.
  OpenPlan plan;
  plan.recovery_point = recovery_point_;
  plan.covered = snapshot.end_offset;
  auto opened = co_await store_->open(plan);
  if (!opened.has_value()) co_return std::unexpected(opened.error());
  // The log is useless when it ends before the snapshot, or when the snapshot was fetched because the log had diverged
  // from the leader's. Kafka: KafkaRaftLog.truncateToLatestSnapshot.
  const auto latest = store_->admission().epochs().latest();
  const bool has_diverged = latest.has_value() && latest->epoch < snapshot.epoch;
  next_offset_ = store_->end();
  if (store_->end() >= snapshot.end_offset && !has_diverged) co_return Result<void>{};
  auto lowered = co_await lower_recovery_point(snapshot.end_offset);
  if (!lowered.has_value()) co_return lowered;
  co_return co_await restart_at(snapshot.end_offset);
}

io::Task<void> MetadataLog::close() {
  auto closed = co_await store_->close();
  if (closed.has_value()) {
    co_await write_recovery_point(store_->durable_end());
  } else {
    log_.error("The metadata log in {} was not closed cleanly", directory_);
  }
}

raft::LogEnd MetadataLog::end() const {
  const auto latest = store_->admission().epochs().latest();
  return {store_->end(), latest.has_value() ? latest->epoch : preceding_epoch_};
}

void MetadataLog::append(const records::RawBatch& batch) {
  store_->append(batch.bytes, log::facts_of(batch));
  next_offset_ = store_->end();
}

io::Task<Result<void>> MetadataLog::truncate_to(Offset offset) {
  auto lowered = co_await lower_recovery_point(offset);
  if (!lowered.has_value()) co_return lowered;
  auto truncated = co_await store_->truncate_to(offset);
  if (!truncated.has_value()) co_return failure("it could not be cut");
  next_offset_ = store_->end();
  co_return Result<void>{};
}

io::Task<Result<void>> MetadataLog::restart_at(Offset offset) {
  auto restarted = co_await store_->restart_at(offset);
  if (!restarted.has_value()) co_return failure(fmt::format("{} cannot be restarted", directory_));
  replay_start_ = next_offset_ = offset;
  co_return Result<void>{};
}

io::Future<io::Done> MetadataLog::wait_ready() {
  if (store_->ready()) return io::Future<io::Done>::ready({});
  auto [promise, future] = reactor_.make_future<io::Done>();
  ready_ = std::move(promise);
  return std::move(future);
}

void MetadataLog::release_waiter() {
  if (ready_.pending()) ready_.complete({});
}

// Without the file nothing is known to be on disk, and any damaged batch counts as a torn write.
io::Task<void> MetadataLog::load_recovery_point() {
  const std::string file = directory_ + "/" + std::string(recovery_point_checkpoint_name);
  auto content = co_await reactor_.files().read_file(file, small_file_max);
  if (!content.has_value()) co_return;
  const auto offsets = parse_offset_checkpoint(as_text(content->view()));
  const auto own =
      offsets.has_value() ? offsets->find({std::string(metadata_topic_name), 0}) : OffsetsByName::const_iterator{};
  if (offsets.has_value() && own != offsets->end()) {
    recovery_point_ = own->second;
  } else {
    log_.warn("{} is not understood; the log is recovered as if nothing were known of it", file);
  }
}

io::Task<void> MetadataLog::write_recovery_point(Offset durable_end) {
  const std::string file = directory_ + "/" + std::string(recovery_point_checkpoint_name);
  OffsetsByName offsets;
  offsets[{std::string(metadata_topic_name), 0}] = durable_end;
  const std::string text = offset_checkpoint_text(offsets);
  auto written = co_await reactor_.files().replace_file(file, Slice::copy_of(as_bytes(text)));
  if (written.has_value()) {
    recovery_point_ = durable_end;
  } else {
    log_.warn("{} cannot be written ({}); the next start recovers more than it would have to", file,
              io::io_error_text(written.error()));
  }
}

io::Task<Result<void>> MetadataLog::lower_recovery_point(Offset end) {
  if (recovery_point_ <= end) co_return Result<void>{};
  co_await write_recovery_point(end);
  if (recovery_point_ > end) co_return failure("its recovery point could not be lowered");
  co_return Result<void>{};
}

void MetadataLog::on_rolled_back(Offset end) {
  next_offset_ = end;
  callbacks_.on_rolled_back(end);
}

void MetadataLog::on_fenced(const std::string& reason) {
  callbacks_.on_failed(fmt::format("the metadata log in {} is in doubt: {}", directory_, reason));
}

}  // namespace highwater::engine
