#include "broker/recovery/repair/segment_repair.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "broker/engine/replication/partition/log_use.h"
#include "broker/engine/replication/partition/remote_copies.h"

namespace highwater::engine {

namespace {

using Outcome = RepairResult::Outcome;

constexpr std::uint64_t copy_step_bytes = std::uint64_t{1} << 20;
// Syncing more at once would keep the syncs of appends waiting.
constexpr std::uint64_t sync_step_bytes = std::uint64_t{8} << 20;
constexpr std::uint64_t segment_bytes_max = INT32_MAX;  // what an index can address
// A repair leaves a quarter of what it needs for appends, at most this.
constexpr std::uint64_t spare_bytes_max = std::uint64_t{64} << 20;

// Whether `highwater accept-loss` has given up offsets below `past` on the peer. Its empty batches have no leader
// epoch.
io::Task<bool> has_accepted_loss(PeerReader& peers, PeerReader::Query query, Offset past) {
  for (Offset before = no_offset; query.from < past && query.from > before;) {
    before = query.from;
    const auto fetched = co_await peers.read(query);
    if (!fetched.has_value()) break;
    records::BatchScanner scanner(fetched->records.view());
    for (auto batch = scanner.next(); batch.has_value() && query.from < past; batch = scanner.next()) {
      const log::BatchFacts facts = log::facts_of(*batch);
      const bool is_empty = batch->is_current() && batch->view().record_count() == 0;
      if (is_empty && facts.leader_epoch == no_epoch && facts.base_offset < past) co_return true;
      query.from = facts.last_offset + 1;
    }
  }
  co_return false;
}

}  // namespace

SegmentRepair::SegmentRepair(io::Reactor& reactor, SegmentTargets& targets, PeerReader& peers, SegmentTarget target)
    : reactor_(reactor),
      targets_(targets),
      peers_(peers),
      target_(std::move(target)),
      patch_path_(fmt::format("{}.patch{}", target_.path(), suffix::deleted)),
      new_path_(fmt::format("{}.repair{}", target_.path(), suffix::deleted)) {}

bool SegmentRepair::postpone(std::string problem) {
  result_.outcome = Outcome::postponed;
  result_.problem = std::move(problem);
  return false;
}

io::Task<RepairResult> SegmentRepair::run(std::vector<DamagedRange> damage) {
  co_await attempt(std::move(damage));
  co_await remove_files();
  co_return result_;
}

// What cannot be removed now is removed at the next start.
io::Task<void> SegmentRepair::remove_files() {
  if (std::exchange(patch_file_, nullptr) != nullptr) (void)co_await reactor_.files().remove(patch_path_);
  if (std::exchange(has_new_file_, false)) (void)co_await reactor_.files().remove(new_path_);
}

io::Task<bool> SegmentRepair::open_patch_file() {
  auto file = co_await targets_.files().open(patch_path_, io::OpenMode::create_truncate);
  if (!file.has_value()) co_return disk_failed(file.error());
  patch_file_ = std::move(*file);
  co_return true;
}

io::Task<void> SegmentRepair::attempt(std::vector<DamagedRange> damage) {
  result_.problem = "no other replica is available";
  for (const DamagedRange& range : damage) {
    co_await fetch_range(range);
    if (result_.outcome != Outcome::no_good_copy) co_return;
  }
  if (patches_.empty()) co_return;
  const Patch& last = patches_.back().patch;
  if (patches_.size() == 1 && last.is_shortened() && last.bytes() == 0) {
    co_await add_segment(last.range().first);
    co_return;
  }
  unrepaired_ = damage.size() - patches_.size();
  const bool is_closed = co_await targets_.close(target_);
  if (!is_closed) co_return (void) log_changed();
  const bool is_prepared = co_await prepare();
  std::optional<std::uint64_t> version = target_.version;
  if (is_prepared) (void)co_await install(version);
}

io::Task<bool> SegmentRepair::prepare_copy(DamagedRange range, PeerReader::Peer source) {
  is_copy_ = true;
  Patch patch = new_patch(range);
  const auto fetched = co_await fetch_from(source, patch);
  if (is_postponed()) co_return false;
  if (!fetched.has_value()) {
    result_.problem = fmt::format("broker {}: {}", source.node, fetched.error().text);
    co_return false;
  }
  keep(std::move(patch));
  const bool is_prepared = co_await prepare();
  co_return is_prepared;
}

// -- fetching ---------------------------------------------------------------------------------------------------------

Patch SegmentRepair::new_patch(const DamagedRange& range) const {
  const bool ends_file = range.end == target_.size;
  const bool ends_log = !target_.is_open() && target_.is_last && ends_file;
  // Whole segments may be missing behind this one.
  std::uint64_t bytes_max = UINT64_MAX;
  if (ends_file && target_.rules.gaps == Gaps::none)
    bytes_max = std::max(target_.segment_bytes, range.end) - range.begin;
  return {range, target_.log_start, ends_log ? Patch::End::open : Patch::End::fixed, bytes_max};
}

void SegmentRepair::keep(Patch patch) {
  const std::uint64_t position = result_.copied_bytes;
  result_.copied_bytes += patch.bytes();
  patches_.push_back({std::move(patch), position});
}

io::Task<void> SegmentRepair::fetch_range(DamagedRange range) {
  const HostedPartition* hosted = targets_.find_unchanged(target_);
  if (hosted == nullptr) co_return (void) log_changed();
  const std::vector<PeerReader::Peer> peers = peers_.peers_of(target_.id);
  const bool is_tiered = !target_.remote_epochs.entries().empty();
  if (peers.empty() && !is_tiered) co_return;
  if (target_.is_open() && range.past > hosted->partition->high_watermark()) {
    result_.problem = "the records are not committed";  // they will be, or they will be truncated
    co_return;
  }
  const std::size_t other_replicas = hosted->assignment.replicas.size() - 1;
  Survey survey;
  bool is_filled = false;
  if (range.fault == Fault::changed) {
    survey.differing = peers;
  } else {
    is_filled = co_await fetch_from_one(range, peers, survey);
  }
  if (!is_filled && survey.has_parts && !is_postponed()) is_filled = co_await fetch_from_several(range, peers);
  if (!is_filled && is_tiered && !is_postponed()) is_filled = co_await fetch_from_remote(range, survey);
  if (is_filled || is_postponed()) co_return;
  result_.problem = std::move(survey.problems);
  if (survey.differing.empty()) co_return;
  if (target_.rules.is_compacted) {
    result_.outcome = Outcome::compacted_differently;
    result_.sources = std::move(survey.differing);
    co_return;
  }
  const bool is_gap_everywhere = survey.differing.size() + survey.without_copy == other_replicas;
  if (!target_.is_open() || !is_gap_everywhere) co_return;
  Patch patch = new_patch(range);
  const PeerReader::Query query{target_.id, survey.differing.front().node, patch.next()};
  const bool is_accepted = co_await has_accepted_loss(peers_, query, range.past);
  // A topic that was compacted earlier has gaps on all replicas. No byte of ours is dropped for that.
  if (!is_accepted && (range.fault != Fault::missing || range.begin != range.end)) co_return;
  const auto fetched = co_await fetch_from(survey.differing.front(), patch);
  if (!fetched.has_value() || is_postponed()) co_return;
  if (!is_accepted) result_.leaves_gap = true;
  keep(std::move(patch));
}

io::Task<bool> SegmentRepair::fetch_from_one(DamagedRange range, std::vector<PeerReader::Peer> peers, Survey& survey) {
  std::uint64_t most_bytes = 0;
  for (const PeerReader::Peer& peer : peers) {
    Patch patch = new_patch(range);
    const auto fetched = co_await fetch_from(peer, patch);
    if (is_postponed()) break;
    if (fetched.has_value() && patch.fills_range(target_.rules)) {
      keep(std::move(patch));
      co_return true;
    }
    if (fetched.has_value()) {
      survey.differing.insert(patch.bytes() > most_bytes ? survey.differing.begin() : survey.differing.end(), peer);
      most_bytes = std::max(most_bytes, patch.bytes());
    } else if (patch.bytes() != 0) {
      survey.has_parts = true;
    } else if (fetched.error().code == api::ErrorCode::corrupt_message) {
      ++survey.without_copy;
    }
    survey.problems += fmt::format("{}broker {}: {}", survey.problems.empty() ? "" : "; ", peer.node,
                                   fetched.has_value() ? "it lacks some of the offsets" : fetched.error().text);
  }
  co_return false;
}

// Each peer continues where the previous one failed, so two that are damaged elsewhere can supply one range together.
io::Task<bool> SegmentRepair::fetch_from_several(DamagedRange range, std::vector<PeerReader::Peer> peers) {
  Patch patch = new_patch(range);
  for (Offset before = no_offset; !patch.is_complete() && patch.next() != before;) {
    before = patch.next();
    for (const PeerReader::Peer& peer : peers) {
      (void)co_await fetch_from(peer, patch);
      if (is_postponed()) co_return false;
    }
  }
  if (!patch.is_complete() || !patch.fills_range(target_.rules)) co_return false;
  keep(std::move(patch));
  co_return true;
}

io::Task<bool> SegmentRepair::fetch_from_remote(DamagedRange range, Survey& survey) {
  Patch patch = new_patch(range);
  const PeerReader::Peer remote{PeerReader::remote_storage};
  const auto fetched = co_await fetch_from(remote, patch);
  if (is_postponed()) co_return false;
  if (fetched.has_value() && patch.fills_range(target_.rules)) {
    result_.has_used_remote = true;
    keep(std::move(patch));
    co_return true;
  }
  survey.problems += fmt::format("{}remote storage: {}", survey.problems.empty() ? "" : "; ",
                                 fetched.has_value() ? "it lacks some of the offsets" : fetched.error().text);
  co_return false;
}

io::Task<Result<PeerReader::Fetched, PeerReader::Problem>> SegmentRepair::read_from(PeerReader::Query query) {
  using Problem = PeerReader::Problem;
  if (query.peer != PeerReader::remote_storage) {
    auto fetched = co_await peers_.read(query);
    co_return fetched;
  }
  RemoteCopies* const copies = targets_.partitions().remote_copies();
  if (copies == nullptr) co_return std::unexpected(Problem{"it is not configured"});
  auto batches = co_await copies->read_batches(query.id, query.from, target_.remote_epochs);
  if (!batches.has_value()) co_return std::unexpected(Problem{std::move(batches.error().text)});
  co_return PeerReader::Fetched{.records = std::move(batches->bytes), .high_watermark = batches->end};
}

io::Task<Result<void, PeerReader::Problem>> SegmentRepair::fetch_from(PeerReader::Peer peer, Patch& patch) {
  using Problem = PeerReader::Problem;
  // A replica outside the ISR may hold records that an unclean election has replaced. One inside overrules our epochs.
  BatchRules rules = target_.rules;
  if (peer.is_in_sync) rules.epochs.clear();
  rules.epoch_max = INT32_MAX;
  while (!patch.is_complete()) {
    const Epoch epoch_before = patch.next() == patch.range().first ? patch.range().epoch_before : no_epoch;
    const PeerReader::Query query{target_.id, peer.node, patch.next(), epoch_before};
    const auto fetched = co_await read_from(query);
    if (!fetched.has_value()) co_return std::unexpected(fetched.error());
    const std::uint64_t at = result_.copied_bytes + patch.bytes();
    if (at > segment_bytes_max) co_return std::unexpected(Problem{"its records do not fit into one segment"});
    auto taken = patch.take(fetched->records, fetched->high_watermark, rules);
    if (!taken.has_value()) co_return std::unexpected(Problem{std::move(taken.error().text)});
    if (taken->empty()) continue;
    result_.has_found_copy = true;
    const std::uint64_t kept = target_.size - (patch.range().end - patch.range().begin);
    bool may_write = co_await has_space(kept + result_.copied_bytes + patch.bytes());
    if (may_write && patch_file_ == nullptr) may_write = co_await open_patch_file();
    if (!may_write) break;
    const auto written = co_await patch_file_->write(at, std::move(*taken));
    if (!written.has_value() && !disk_failed(written.error())) break;
  }
  co_return Result<void, Problem>{};
}

// A repair that fills the disk would make the appends of other partitions fail.
io::Task<bool> SegmentRepair::has_space(std::uint64_t bytes) {
  const auto space = co_await reactor_.files().space(target_.directory);
  if (!space.has_value()) co_return disk_failed(space.error());
  const HostedPartition* const hosted = targets_.find_unchanged(target_);
  const DiskBudget* const budget = hosted == nullptr ? nullptr : hosted->partition->store().disk().budget;
  const auto reserved = static_cast<std::uint64_t>(budget == nullptr ? 0 : budget->rewrite_floor());
  const std::uint64_t needed = bytes + std::max(std::min(bytes / 4, spare_bytes_max), reserved);
  if (space->usable_bytes >= needed) co_return true;
  co_return postpone(fmt::format("it needs {} bytes of free space, and there are {}", needed, space->usable_bytes));
}

// -- the new file -----------------------------------------------------------------------------------------------------

io::Task<void> SegmentRepair::add_segment(Offset base) {
  HostedPartition* hosted = targets_.find_unchanged(target_);
  if (hosted == nullptr || hosted->future.has_value()) co_return (void) log_changed();
  const LogUse use(*hosted);
  const bool is_added = co_await hosted->partition->store().editor().add_empty(base);
  if (!is_added) co_return (void) log_changed();
  result_.outcome = Outcome::segment_added;
  targets_.partitions().report_suspect(target_.id, base);
}

io::Task<bool> SegmentRepair::prepare() {
  std::uint64_t size = target_.size + result_.copied_bytes;
  for (const StoredPatch& stored : patches_) size -= stored.patch.range().end - stored.patch.range().begin;
  if (size > segment_bytes_max) co_return postpone("the records do not fit into one segment");
  bool done = co_await has_space(size);
  if (done) done = co_await write_new_file();
  if (std::exchange(patch_file_, nullptr) != nullptr) (void)co_await reactor_.files().remove(patch_path_);
  if (done) done = co_await check_new_file();
  co_return done;
}

io::Task<bool> SegmentRepair::write_new_file() {
  const auto old = co_await targets_.files().open(target_.path(), io::OpenMode::read);
  const DamagedRange& first = patches_.front().patch.range();
  const bool is_whole = first.begin == 0 && first.end == target_.size;
  if (!old.has_value() && !(is_whole && old.error() == io::IoError::not_found)) co_return disk_failed(old.error());
  has_new_file_ = true;
  const auto created = co_await targets_.files().open(new_path_, io::OpenMode::create_truncate);
  if (!created.has_value()) co_return disk_failed(created.error());
  io::File& file = **created;
  std::uint64_t position = 0;
  bool copied = true;
  for (const StoredPatch& stored : patches_) {
    const std::uint64_t bytes = stored.patch.bytes();
    if (copied && !is_whole) copied = co_await copy(**old, file, position, stored.patch.range().begin);
    if (copied && bytes != 0) copied = co_await copy(*patch_file_, file, stored.position, stored.position + bytes);
    position = stored.patch.range().end;
  }
  if (copied && !is_whole) copied = co_await copy(**old, file, position, target_.size);
  if (!copied) co_return false;
  if (old.has_value()) {
    // Retention uses this time for records without timestamps. If it is lost, the segment is only kept longer.
    const auto modified = co_await (*old)->modified();
    if (modified.has_value()) (void)co_await file.set_modified(*modified);
  }
  const auto synced = co_await file.sync(io::SyncKind::data_and_metadata);
  co_return synced.has_value() || disk_failed(synced.error());
}

io::Task<bool> SegmentRepair::copy(io::File& from, io::File& to, std::uint64_t begin, std::uint64_t end) {
  while (begin < end) {
    if (targets_.find_unchanged(target_) == nullptr) co_return log_changed();
    const std::uint64_t length = std::min(copy_step_bytes, end - begin);
    auto bytes = co_await from.read(begin, length);
    if (!bytes.has_value()) co_return disk_failed(bytes.error());
    if (bytes->size() != length) co_return log_changed();
    std::vector<Slice> slices(1, *bytes);
    auto written = co_await to.write(new_size_, std::move(slices));
    const bool sync_is_due = (new_size_ + length) / sync_step_bytes != new_size_ / sync_step_bytes;
    if (written.has_value() && sync_is_due) written = co_await to.sync(io::SyncKind::data);
    if (!written.has_value()) co_return disk_failed(written.error());
    begin += length;
    new_size_ += length;
    co_await reactor_.sleep_until(reactor_.now());
  }
  co_return true;
}

// Reads the new file back: the patches must be sound in their places. For an open log this also builds the indexes.
io::Task<bool> SegmentRepair::check_new_file() {
  HostedPartition* hosted = targets_.find_unchanged(target_);
  if (hosted == nullptr) co_return log_changed();
  const SegmentView segments = hosted->partition->store().segments();
  if (target_.is_open()) new_segment_ = hosted->partition->store().editor().make_segment(target_.rules.base);
  ScanObserver builder(
      [this, index_rules = segments.index_rules()](const log::BatchFacts& batch, std::uint64_t position) {
        if (new_segment_ == nullptr) return;
        new_segment_->size = position;
        new_segment_->note(batch, index_rules);
      });
  const BatchRules rules{.base = target_.rules.base, .limit = target_.rules.limit};
  const ScanExtent extent{.end = new_size_};
  PooledFile file(targets_.files(), new_path_);
  const auto report = co_await scan_segment(reactor_, file, extent, rules, builder);
  if (!report.has_value()) co_return disk_failed(report.error());
  const auto is_torn_write = [this](const DamagedRange& range) {
    return !target_.is_open() && range.first >= target_.rules.recovery_point;
  };
  const auto torn = static_cast<std::size_t>(std::ranges::count_if(report->damage, is_torn_write));
  co_return report->damage.size() - torn <= unrepaired_ || postpone("the rebuilt segment file is also damaged");
}

// -- the exchange -----------------------------------------------------------------------------------------------------

io::Task<bool> SegmentRepair::install(std::optional<std::uint64_t>& version) {
  bool done = false;
  if (target_.is_open()) {
    done = co_await install_in_open_log(version);
  } else {
    done = co_await install_in_refused_log();
  }
  if (!done) co_return false;
  has_new_file_ = false;
  result_.outcome = Outcome::replaced;
  co_return true;
}

io::Task<bool> SegmentRepair::install_in_open_log(std::optional<std::uint64_t>& version) {
  target_.version = version;
  auto file = co_await targets_.files().open(new_path_, io::OpenMode::read_write);
  if (!file.has_value()) co_return disk_failed(file.error());
  HostedPartition* hosted = targets_.find_unchanged(target_);
  // A move to another directory copies the files as they are.
  if (hosted == nullptr || hosted->future.has_value()) co_return log_changed();
  const LogUse use(*hosted);
  const SegmentView segments = hosted->partition->store().segments();
  new_segment_->size = new_size_;
  new_segment_->finish_times();
  const bool has_all = unrepaired_ == 0 && !patches_.back().patch.is_shortened();
  if (!has_all) new_segment_->extent = segments.find(target_.rules.base)->extent;
  if (!has_all) new_segment_->check_times_from = new_segment_->times.safely_before(INT64_MAX);
  SegmentEditor::Rewritten fresh{std::move(new_segment_), std::move(*file), new_path_, version.value_or(0)};
  fresh.has_gaps = result_.leaves_gap;
  const bool exchanged = co_await hosted->partition->store().editor().exchange(std::move(fresh));
  if (!exchanged) co_return log_changed();
  version = segments.version();
  update_log_state(*hosted->partition);
  co_return true;
}

void SegmentRepair::update_log_state(Partition& partition) const {
  LogStore& store = partition.store();
  for (const StoredPatch& stored : patches_) {
    if (auto corrected = corrected_epochs(store.admission().epochs(), stored.patch)) {
      corrected->truncate_from_start(store.start());
      store.replace_epochs(std::move(*corrected));
    }
  }
  partition.is_uncleanable = false;
}

io::Task<bool> SegmentRepair::install_in_refused_log() {
  HostedPartition* hosted = targets_.find_unchanged(target_);
  if (hosted == nullptr) co_return log_changed();
  const LogUse use(*hosted);
  // The recorded sizes would make a copy look damaged, and the producer snapshot may name an open transaction whose
  // marker the peer has compacted away.
  std::vector<std::string> outdated;
  if (is_copy_) outdated = {std::string(extents_name), offset_file_name(target_.rules.base, suffix::snapshot)};
  for (const std::string& name : outdated) {
    const auto removed = co_await reactor_.files().remove(join_path(target_.directory, name));
    if (!removed.has_value() && removed.error() != io::IoError::not_found) co_return disk_failed(removed.error());
  }
  const auto installed = co_await install_segment(targets_.files(), new_path_, target_.path());
  co_return installed.has_value() || disk_failed(installed.error());
}

}  // namespace highwater::engine
