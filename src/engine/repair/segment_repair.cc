#include "engine/repair/segment_repair.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/storage/file_names.h"

namespace highwater::engine {

namespace {

constexpr std::uint64_t copy_step_bytes = std::uint64_t{1} << 20;
// Syncing more at once would keep the syncs of appends waiting.
constexpr std::uint64_t sync_step_bytes = std::uint64_t{8} << 20;
constexpr std::uint64_t segment_bytes_max = INT32_MAX;  // what an index can address
constexpr Duration roll_pause = Duration::from_ms(5);
constexpr Duration roll_timeout = Duration::from_seconds(10);

class IndexBuilder final : public ScanObserver {
 public:
  IndexBuilder(Segment* segment, SegmentRules rules) : segment_(segment), rules_(rules) {}
  void on_sound_batch(const log::BatchFacts& batch, std::uint64_t position) override {
    if (segment_ == nullptr) return;
    segment_->size = position;
    segment_->note(batch, rules_);
  }

 private:
  Segment* segment_;
  SegmentRules rules_;
};

// Keeps the log open, also if the frame is destroyed.
class LogUse {
 public:
  explicit LogUse(HostedPartition& hosted) : users_(hosted.users) { users_.begin(); }
  ~LogUse() { users_.end(); }
  LogUse(const LogUse&) = delete;
  LogUse& operator=(const LogUse&) = delete;

 private:
  io::WaitGroup& users_;
};

}  // namespace

SegmentRepair::SegmentRepair(io::Reactor& reactor, SegmentTargets& targets, PeerReader& peers, SegmentTarget target)
    : reactor_(reactor),
      targets_(targets),
      peers_(peers),
      target_(std::move(target)),
      patch_path_(fmt::format("{}.patch{}", target_.path(), suffix::deleted)),
      new_path_(fmt::format("{}.repair{}", target_.path(), suffix::deleted)) {}

std::uint64_t SegmentRepair::copied_bytes() const {
  return patches_.empty() ? 0 : patches_.back().position + patches_.back().patch.bytes();
}

bool SegmentRepair::disk_failed(io::IoError error) {
  has_disk_failed_ = true;
  problem_ = io::io_error_text(error);
  return false;
}

bool SegmentRepair::log_changed() {
  problem_ = "the log has changed or is busy";
  return false;
}

io::Task<SegmentRepair::Outcome> SegmentRepair::run(std::vector<DamagedRange> damage) {
  const Outcome outcome = co_await attempt(std::move(damage));
  if (patch_file_ == nullptr) co_return outcome;
  patch_file_.reset();
  new_file_.reset();
  // What cannot be removed now is removed at the next start.
  (void)co_await reactor_.files().remove(patch_path_);
  if (outcome != Outcome::replaced) (void)co_await reactor_.files().remove(new_path_);
  co_return outcome;
}

io::Task<SegmentRepair::Outcome> SegmentRepair::attempt(std::vector<DamagedRange> damage) {
  problem_ = "no other replica is available";
  if (peers_.peers_of(target_.id).empty()) co_return Outcome::no_good_copy;
  auto file = co_await targets_.files().open(patch_path_, io::OpenMode::create_truncate);
  if (!file.has_value()) {
    disk_failed(file.error());
    co_return Outcome::postponed;
  }
  patch_file_ = std::move(*file);
  for (const DamagedRange& range : damage) co_await fetch_range(range);
  if (has_disk_failed_) co_return Outcome::postponed;
  if (patches_.empty()) co_return Outcome::no_good_copy;
  unrepaired_ = damage.size() - patches_.size();

  bool done = true;
  if (target_.is_open()) done = co_await close_segment();
  if (done) done = co_await write_new_file();
  if (done && target_.is_open()) done = co_await install_in_open_log();
  if (done && !target_.is_open()) done = co_await install_in_refused_log();
  co_return done ? Outcome::replaced : Outcome::postponed;
}

// Each peer continues where the previous one failed, so two that are damaged elsewhere can supply one range together.
io::Task<void> SegmentRepair::fetch_range(DamagedRange range) {
  const HostedPartition* hosted = targets_.find_unchanged(target_);
  if (hosted == nullptr || has_disk_failed_) co_return;
  if (target_.is_open() && range.past > hosted->partition->high_watermark()) {
    problem_ = "the records are not committed";  // they will be, or they will be truncated
    co_return;
  }
  const bool ends_log = !target_.is_open() && target_.is_last && range.end == target_.size;
  Patch patch(range, target_.log_start, ends_log ? Patch::End::open : Patch::End::fixed);
  const std::uint64_t position = copied_bytes();
  const std::vector<PeerReader::Peer> peers = peers_.peers_of(target_.id);
  std::string problems;
  for (Offset before = no_offset; !patch.is_complete() && patch.next() != before;) {
    before = patch.next();
    problems.clear();
    for (const PeerReader::Peer& peer : peers) {
      const auto fetched = co_await fetch_from(peer, patch, position);
      if (has_disk_failed_) co_return;
      if (fetched.has_value()) break;
      problems += fmt::format("{}broker {}: {}", problems.empty() ? "" : "; ", peer.node, fetched.error().text);
    }
  }
  if (!patch.is_complete()) {
    problem_ = std::move(problems);
  } else if (!patch.fills_range(target_.rules)) {
    problem_ = "the other replicas lack some of the offsets";
  } else if (target_.is_open() && patch.may_restore_aborted(target_.rules)) {
    problem_ = "the other replica has not compacted the transactions there yet";
  } else {
    patches_.push_back({std::move(patch), position});
  }
}

io::Task<Result<void>> SegmentRepair::fetch_from(PeerReader::Peer peer, Patch& patch, std::uint64_t position) {
  // A replica outside the ISR may hold records that an unclean election has replaced. One inside overrules our epochs.
  BatchRules rules = target_.rules;
  if (peer.is_in_sync) rules.epochs.clear();
  rules.epoch_max = INT32_MAX;
  while (!patch.is_complete()) {
    const Epoch epoch_before = patch.next() == patch.range().first ? patch.range().epoch_before : no_epoch;
    const PeerReader::Query query{target_.id, peer.node, patch.next(), epoch_before};
    const auto fetched = co_await peers_.read(query);
    if (!fetched.has_value()) co_return std::unexpected(fetched.error());
    const std::uint64_t at = position + patch.bytes();
    if (at > segment_bytes_max) co_return failure("its records do not fit into one segment");
    auto taken = patch.take(fetched->records, fetched->high_watermark, rules);
    if (!taken.has_value()) co_return std::unexpected(std::move(taken.error()));
    if (taken->empty()) continue;
    const auto written = co_await patch_file_->write(at, std::move(*taken));
    if (!written.has_value() && !disk_failed(written.error())) break;
  }
  co_return Result<void>{};
}

// The active segment is rolled first. What was appended since the scan is copied too.
io::Task<bool> SegmentRepair::close_segment() {
  for (const Instant deadline = reactor_.now() + roll_timeout; reactor_.now() < deadline;) {
    HostedPartition* hosted = targets_.find_unchanged(target_);
    if (hosted == nullptr) break;
    SegmentAccess access(hosted->partition->store());
    const Segment& segment = *access.find(target_.rules.base);
    if (access.is_closed(segment)) {
      target_.size = segment.written;
      target_.rules.limit = access.limit_of(segment);
      co_return true;
    }
    access.begin_closing(segment);
    co_await reactor_.sleep_until(reactor_.now() + roll_pause);
  }
  co_return log_changed();
}

io::Task<bool> SegmentRepair::write_new_file() {
  const auto old = co_await targets_.files().open(target_.path(), io::OpenMode::read);
  if (!old.has_value()) co_return disk_failed(old.error());
  auto created = co_await targets_.files().open(new_path_, io::OpenMode::create_truncate);
  if (!created.has_value()) co_return disk_failed(created.error());
  new_file_ = std::move(*created);
  std::uint64_t position = 0;
  bool copied = true;
  for (const StoredPatch& stored : patches_) {
    if (copied) copied = co_await copy(**old, position, stored.patch.range().begin);
    if (copied) copied = co_await copy(*patch_file_, stored.position, stored.position + stored.patch.bytes());
    position = stored.patch.range().end;
  }
  if (copied) copied = co_await copy(**old, position, target_.size);
  if (!copied) co_return false;
  // Retention uses this time for records without timestamps. If it is lost, the segment is only kept longer.
  const auto modified = co_await (*old)->modified();
  if (modified.has_value()) (void)co_await new_file_->set_modified(*modified);
  const auto synced = co_await new_file_->sync(io::SyncKind::data_and_metadata);
  co_return synced.has_value() || disk_failed(synced.error());
}

io::Task<bool> SegmentRepair::copy(io::File& from, std::uint64_t begin, std::uint64_t end) {
  if (new_size_ + (end - begin) > segment_bytes_max) {
    problem_ = "the records do not fit into one segment";
    co_return false;
  }
  while (begin < end) {
    if (targets_.find_unchanged(target_) == nullptr) co_return log_changed();
    const std::uint64_t length = std::min(copy_step_bytes, end - begin);
    auto bytes = co_await from.read(begin, length);
    if (!bytes.has_value()) co_return disk_failed(bytes.error());
    if (bytes->size() != length) co_return log_changed();
    std::vector<Slice> slices(1, *bytes);
    auto written = co_await new_file_->write(new_size_, std::move(slices));
    const bool sync_is_due = (new_size_ + length) / sync_step_bytes != new_size_ / sync_step_bytes;
    if (written.has_value() && sync_is_due) written = co_await new_file_->sync(io::SyncKind::data);
    if (!written.has_value()) co_return disk_failed(written.error());
    begin += length;
    new_size_ += length;
    co_await reactor_.sleep_until(reactor_.now());
  }
  co_return true;
}

// Reads the new file back: the patches must be sound in their places. Also fills the indexes of `indexed`.
io::Task<bool> SegmentRepair::check_new_file(Segment* indexed) {
  HostedPartition* hosted = targets_.find_unchanged(target_);
  if (hosted == nullptr) co_return log_changed();
  IndexBuilder builder(indexed, SegmentAccess(hosted->partition->store()).index_rules());
  const BatchRules rules{.base = target_.rules.base, .limit = target_.rules.limit};
  const ScanExtent extent{.end = new_size_};
  PooledFile file(targets_.files(), new_path_);
  const auto report = co_await scan_segment(reactor_, file, extent, rules, builder);
  if (!report.has_value()) co_return disk_failed(report.error());
  const auto is_torn_write = [this](const DamagedRange& range) {
    return !target_.is_open() && range.first >= target_.rules.recovery_point;
  };
  const auto torn = static_cast<std::size_t>(std::ranges::count_if(report->damage, is_torn_write));
  if (report->damage.size() - torn <= unrepaired_) co_return true;
  problem_ = "the new file is damaged too";
  co_return false;
}

io::Task<bool> SegmentRepair::install_in_open_log() {
  HostedPartition* hosted = targets_.find_unchanged(target_);
  if (hosted == nullptr) co_return log_changed();
  std::unique_ptr<Segment> segment = SegmentAccess(hosted->partition->store()).make_segment(target_.rules.base);
  const bool is_sound = co_await check_new_file(segment.get());
  if (!is_sound) co_return false;
  segment->size = new_size_;
  segment->finish_times();

  hosted = targets_.find_unchanged(target_);
  // A move to another directory copies the files as they are.
  if (hosted == nullptr || hosted->future.has_value()) co_return log_changed();
  const LogUse use(*hosted);
  SegmentAccess access(hosted->partition->store());
  SegmentAccess::Rewritten fresh{std::move(segment), std::move(new_file_), new_path_, target_.version.value_or(0)};
  const bool exchanged = co_await access.exchange(std::move(fresh));
  if (!exchanged) co_return log_changed();
  update_log_state(*hosted->partition);
  co_return true;
}

void SegmentRepair::update_log_state(Partition& partition) const {
  LogStore& store = partition.store();
  for (const StoredPatch& stored : patches_) {
    const DamagedRange& range = stored.patch.range();
    if (auto corrected = corrected_epochs(store.admission().epochs(), stored.patch)) {
      corrected->truncate_from_start(store.start());
      store.admission().mutable_epochs() = std::move(*corrected);
      store.note_epochs_changed();
    }
    // The peer may have compacted less. The next pass must see the later records of those keys again.
    if (partition.compacted_to.has_value() && stored.patch.bytes() != range.end - range.begin)
      partition.compacted_to = std::min(*partition.compacted_to, range.first);
  }
  partition.is_uncleanable = false;
}

io::Task<bool> SegmentRepair::install_in_refused_log() {
  const bool is_sound = co_await check_new_file(nullptr);
  if (!is_sound) co_return false;
  HostedPartition* hosted = targets_.find_unchanged(target_);
  if (hosted == nullptr) co_return log_changed();
  const LogUse use(*hosted);
  const auto installed =
      co_await install_segment_file(targets_.files(), new_path_, target_.directory, target_.rules.base);
  co_return installed.has_value() || disk_failed(installed.error());
}

}  // namespace highwater::engine
