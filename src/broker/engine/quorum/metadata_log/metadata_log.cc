#include "broker/engine/quorum/metadata_log/metadata_log.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/machines/log/batch_facts.h"

namespace highwater::engine {

namespace {

// The metadata log has its own small budget of descriptors and memory.
constexpr std::size_t open_files = 16;
constexpr std::size_t tail_bytes = std::size_t{8} << 20;
constexpr std::size_t index_bytes = std::size_t{1} << 20;

constexpr std::size_t small_file_max = 1 << 20;

// The second entry of the recovery point's file. No topic has this name.
constexpr const char* committed_entry = "(committed)";

constexpr Duration no_space_retry_interval = Duration::from_ms(250);

std::unexpected<Failure> cannot_write(const std::string& file, io::IoError error) {
  return failure(fmt::format("{} cannot be written ({})", file, io::io_error_text(error)));
}

}  // namespace

// Counts for oldest_write() while it exists.
class MetadataLog::TimedWrite {
 public:
  explicit TimedWrite(MetadataLog& log) : starts_(log.write_starts_), own_(starts_.insert(log.reactor_.now())) {}
  TimedWrite(const TimedWrite&) = delete;
  TimedWrite& operator=(const TimedWrite&) = delete;
  ~TimedWrite() { starts_.erase(own_); }

 private:
  std::multiset<Instant>& starts_;
  std::multiset<Instant>::iterator own_;
};

MetadataLog::MetadataLog(io::Reactor& reactor, Options options, Callbacks callbacks, Logger log)
    : reactor_(reactor),
      options_(std::move(options)),
      callbacks_(std::move(callbacks)),
      log_(std::move(log)),
      directory_(options_.parent_directory + "/__cluster_metadata-0"),
      voter_checkpoint_(reactor, options_.parent_directory),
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
    co_return failure(fmt::format("{} has topic id '{}', but the metadata log has {}; nothing was changed", file,
                                  found->to_text(), metadata_topic_id.to_text()));
  log_.warn("{} cannot be used: {}; rebuilding it", file, found.error().text);
  co_return Result<void>{};
}

io::Task<Result<void>> MetadataLog::ensure_topic_id() {
  const std::string file = directory_ + "/" + std::string(partition_metadata_name);
  auto present = co_await reactor_.files().read_file(file, small_file_max);
  if (present.has_value() && parse_partition_metadata(as_text(present->view())).has_value()) co_return Result<void>{};
  const std::string text = fmt::format("version: 0\ntopic_id: {}", metadata_topic_id.to_text());
  auto written = co_await reactor_.files().replace_file(file, Slice::copy_of(as_bytes(text)));
  if (written.has_value()) co_return Result<void>{};
  co_return cannot_write(file, written.error());
}

io::Task<Result<void, OpenFailure>> MetadataLog::open(SnapshotId snapshot) {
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
  const VoterState& voter = voter_checkpoint_.state();
  const raft::LogEnd acknowledged = voter.is_log_lost ? raft::LogEnd{} : voter.log_end;
  plan.recovery_point = std::max(recovery_point_, acknowledged.offset);
  plan.covered = snapshot.end_offset;
  auto opened = co_await store_->open(plan);
  if (!opened.has_value()) co_return std::unexpected(opened.error());
  // The log is useless when it ends before the snapshot, or when the snapshot was fetched because the log had diverged
  // from the leader's. Kafka: KafkaRaftLog.truncateToLatestSnapshot.
  const auto latest = store_->admission().epochs().latest();
  const bool has_diverged = latest.has_value() && latest->epoch < snapshot.epoch;
  next_offset_ = store_->end();
  const bool is_useless = store_->end() < snapshot.end_offset || has_diverged;
  preceding_epoch_ = std::max<Epoch>(snapshot.epoch, 0);
  const raft::LogEnd found = is_useless ? raft::LogEnd{snapshot.end_offset, preceding_epoch_} : end();
  if (!found.covers(acknowledged)) {
    std::string why = fmt::format("{} ends at offset {} in epoch {}, although it had reached offset {} in epoch {}",
                                  directory_, found.offset, found.epoch, acknowledged.offset, acknowledged.epoch);
    co_return std::unexpected(OpenFailure{{std::move(why)}, OpenFailure::Cause::damage});
  }
  if (!is_useless) co_return Result<void, OpenFailure>{};
  auto restarted = co_await lower_recovery_point(found);
  if (restarted.has_value()) restarted = co_await restart_at(snapshot.end_offset);
  if (!restarted.has_value()) co_return std::unexpected(OpenFailure{restarted.error(), OpenFailure::Cause::doubt});
  co_return Result<void, OpenFailure>{};
}

// Apache Kafka refuses a log directory with other subdirectories than those of partitions, so this takes a stray's
// name.
io::Task<Result<std::string>> MetadataLog::set_aside() {
  if (store_ != nullptr) co_await store_->abandon();
  store_.reset();
  snapshots_.clear();
  recovery_point_ = committed_ = 0;
  const Uuid unique = Uuid::from_halves(reactor_.random().next(), reactor_.random().next());
  const std::string kept =
      join_path(options_.parent_directory, retired_directory_name(metadata_topic_name, 0, unique, Retired::stray));
  auto moved = co_await reactor_.files().rename(directory_, kept);
  if (moved.has_value()) moved = co_await reactor_.files().sync_directory(options_.parent_directory);
  if (moved.has_value()) co_return kept;
  co_return failure(fmt::format("{} cannot be renamed ({})", directory_, io::io_error_text(moved.error())));
}

io::Task<void> MetadataLog::close() {
  auto closed = co_await store_->close();
  if (closed.has_value()) {
    co_await write_recovery_point(store_->durable_end());
  } else {
    log_.error("The metadata log in {} was not closed cleanly", directory_);
  }
}

std::string MetadataLog::segment_path(Offset offset) const {
  return join_path(directory_, offset_file_name(store_->segment_base_of(offset), suffix::log));
}

raft::LogEnd MetadataLog::end() const {
  const auto latest = store_->admission().epochs().latest();
  return {store_->end(), latest.has_value() ? latest->epoch : preceding_epoch_};
}

void MetadataLog::append(const records::RawBatch& batch) {
  store_->append(batch.bytes, log::facts_of(batch));
  next_offset_ = store_->end();
}

io::Task<Result<void, StoreError>> MetadataLog::flush() {
  const TimedWrite timed(*this);
  auto flushed = co_await store_->flush();
  co_return flushed;
}

io::Task<Result<void>> MetadataLog::truncate_to(Offset offset) {
  const TimedWrite timed(*this);
  const raft::LogEnd remaining{offset, store_->admission().epochs().epoch_at(offset - 1).value_or(preceding_epoch_)};
  auto lowered = co_await lower_recovery_point(remaining);
  if (!lowered.has_value()) co_return lowered;
  auto truncated = co_await store_->truncate_to(offset);
  if (!truncated.has_value()) co_return failure("it could not be truncated");
  next_offset_ = store_->end();
  co_return Result<void>{};
}

io::Task<Result<void>> MetadataLog::restart_at(Offset offset) {
  const TimedWrite timed(*this);
  const RemoteHistory empty{offset, offset};
  auto restarted = co_await store_->restart_at(empty);
  if (!restarted.has_value()) co_return failure(fmt::format("{} cannot be reset", directory_));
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
    if (const auto noted = offsets->find({committed_entry, 0}); noted != offsets->end())
      committed_ = std::min(noted->second, recovery_point_);
  } else {
    log_.warn("{} cannot be parsed; the log is recovered without it", file);
  }
}

Offset MetadataLog::committed() const {
  return std::min(std::max(committed_, snapshots_.newest().value_or(bootstrap_snapshot).end_offset), store_->end());
}

void MetadataLog::note_committed(Offset end) { committed_ = std::max(committed_, std::min(end, store_->end())); }

io::Task<void> MetadataLog::write_recovery_point(Offset durable_end) {
  const std::string file = directory_ + "/" + std::string(recovery_point_checkpoint_name);
  OffsetsByName offsets;
  offsets[{std::string(metadata_topic_name), 0}] = durable_end;
  if (committed_ > 0) offsets[{committed_entry, 0}] = std::min(committed_, durable_end);
  const std::string text = offset_checkpoint_text(offsets);
  auto written = co_await reactor_.files().replace_file(file, Slice::copy_of(as_bytes(text)));
  if (written.has_value()) {
    recovery_point_ = durable_end;
  } else {
    log_.warn("{} cannot be written ({}); recovery at the next start will take longer", file,
              io::io_error_text(written.error()));
  }
}

io::Task<Result<void>> MetadataLog::lower_recovery_point(raft::LogEnd end) {
  const TimedWrite timed(*this);
  VoterState& voter = voter_checkpoint_.state();
  if (!voter.is_log_lost && (voter.log_end.offset > end.offset || voter.log_end.epoch > end.epoch)) {
    voter.log_end = end;
    auto saved = co_await save_voter_checkpoint();
    if (!saved.has_value()) co_return saved;
  }
  if (recovery_point_ <= end.offset) co_return Result<void>{};
  co_await write_recovery_point(end.offset);
  if (recovery_point_ > end.offset) co_return failure("its recovery point could not be lowered");
  co_return Result<void>{};
}

io::Task<Result<void>> MetadataLog::save_election(raft::ElectionState election, std::string quorum_state) {
  const TimedWrite timed(*this);
  voter_checkpoint_.state().election = election;
  for (;;) {
    // Both files are written at the same time.
    auto replacing = reactor_.files().replace_file(quorum_state_path(), Slice::copy_of(as_bytes(quorum_state)));
    auto saved = co_await save_voter_checkpoint();
    auto replaced = co_await std::move(replacing);
    if (replaced.has_value() || !saved.has_value()) co_return saved;
    const bool retries = co_await wait_for_space(quorum_state_path(), replaced.error());
    if (!retries) co_return cannot_write(quorum_state_path(), replaced.error());
  }
}

io::Task<Result<void>> MetadataLog::save_log_end(raft::LogEnd end, const raft::Raft& raft) {
  VoterState& voter = voter_checkpoint_.state();
  voter.log_end = raft.lost().value_or(end);
  voter.is_log_lost = raft.lost().has_value();
  voter.has_peers = !raft.is_only_voter();
  const TimedWrite timed(*this);
  auto saved = co_await save_voter_checkpoint();
  co_return saved;
}

io::Task<Result<void>> MetadataLog::save_voter_checkpoint() {
  while (options_.is_controller) {
    auto saved = co_await voter_checkpoint_.save();
    // No peer relies on the checkpoint of a single voter.
    if (saved.has_value() || !voter_checkpoint_.state().has_peers) break;
    const bool retries = co_await wait_for_space(voter_checkpoint_.path(), saved.error());
    if (retries) continue;
    const auto why = cannot_write(voter_checkpoint_.path(), saved.error());
    if (!is_stopping_) callbacks_.on_failed(why.error().text);
    co_return why;
  }
  co_return Result<void>{};
}

// Returns whether the write should be tried again.
io::Task<bool> MetadataLog::wait_for_space(std::string file, io::IoError error) {
  const bool is_temporary = error == io::IoError::no_space || error == io::IoError::too_many_files;
  if (!is_temporary || !voter_checkpoint_.state().has_peers) co_return false;
  note_fault(cannot_write(file, error).error().text);
  co_await reactor_.sleep_until(reactor_.now() + no_space_retry_interval);
  co_return !is_stopping_;
}

std::optional<Instant> MetadataLog::oldest_write() const {
  if (write_starts_.empty()) return std::nullopt;
  return *write_starts_.begin();
}

void MetadataLog::on_rolled_back(Offset end) {
  next_offset_ = end;
  note_fault(fmt::format("there is no space for {}", directory_));
  callbacks_.on_rolled_back(end);
}

void MetadataLog::on_fenced(const std::string& reason) {
  callbacks_.on_failed(fmt::format("the metadata log in {} is in an unknown state: {}", directory_, reason));
}

}  // namespace highwater::engine
