#include "broker/recovery/integrity/accepted_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/segments/foreign_segment.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "broker/engine/log/storage/transactions/txn_index.h"
#include "broker/machines/log/limits.h"
#include "broker/machines/log/producer_snapshot.h"
#include "broker/recovery/integrity/segment_scan.h"
#include "common/foundation/base/try.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/big_endian.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {

namespace {

constexpr std::size_t open_files_max = 4;
constexpr std::size_t side_file_bytes_max = std::size_t{256} << 20;  // an index or a snapshot

Slice empty_batch(Offset first, Offset past) {
  const auto last_delta = static_cast<std::int32_t>(past - 1 - first);
  return Slice::copy_of(records::empty_batch({.base_offset = first}, last_delta, records::no_timestamp));
}

Slice marker_batch(Offset offset, const LostMarkers::Marker& marker) {
  const records::BatchOptions options{.base_offset = offset,
                                      .producer_id = marker.producer,
                                      .producer_epoch = marker.producer_epoch,
                                      .transactional = true};
  const bool commits = marker.outcome == log::TxnOutcome::commit;
  const records::ControlType type = commits ? records::ControlType::commit : records::ControlType::abort;
  return Slice::copy_of(records::end_txn_batch(options, type, 0, records::no_timestamp));
}

// Finds the abort markers that a transaction index must list: those that end a transaction with records.
class AbortObserver final : public ScanObserver {
 public:
  void on_sound_batch(const log::BatchFacts& batch, std::uint64_t /*position*/) override {
    if (std::exchange(next_, batch.last_offset + 1) != batch.base_offset) {
      open_.clear();
      behind_gap = {batch.base_offset, next_};
    }
    if (batch.scope != log::BatchScope::transactional) return;
    has_transactions = true;
    if (batch.kind == log::BatchKind::data) open_.insert(batch.producer_id);
    if (batch.marker.has_value() && open_.erase(batch.producer_id) != 0 &&
        batch.marker->outcome == log::TxnOutcome::abort)
      aborts.insert(batch.base_offset);
  }

  bool has_transactions = false;
  std::pair<Offset, Offset> behind_gap{no_offset, no_offset};  // base and end of the last batch that follows a gap
  std::set<Offset> aborts;

 private:
  Offset next_ = 0;
  std::set<ProducerId> open_;
};

class Acceptance {
 public:
  Acceptance(io::Reactor& reactor, DamagedLog log)
      : reactor_(reactor), files_(reactor, open_files_max), log_(std::move(log)) {}

  io::Task<Result<AcceptedLoss>> run() {
    std::set<std::string> names;
    for (const auto& [name, size] : log_.only_files) names.insert(name);
    if (names.empty()) {
      HW_CO_ASSIGN(const auto listed, io::with_path(log_.folder, co_await files_.list(log_.folder)));
      for (const io::DirectoryEntry& entry : listed) names.insert(entry.name);
    }
    for (const auto& [name, content] : log_.rewritten) names.insert(name);
    for (const std::string& file : names) {
      const auto name = parse_offset_file_name(file);
      if (name.has_value() && name->suffix == suffix::snapshot) snapshots_.push_back(name->offset);
      if (!name.has_value() || name->suffix != suffix::log) continue;
      if (!parts_.empty()) parts_.back().next = name->offset;
      parts_.push_back({.base = name->offset});
      result_.bases.push_back(name->offset);
    }
    for (Part& part : parts_) {
      const auto examined = co_await examine(part);
      if (!examined.has_value()) co_return broken(part, examined.error());
    }
    if (aborts_.has_transactions && !lost_.empty()) HW_CO_TRY(co_await find_markers());
    for (Part& part : parts_) {
      const auto rewritten = co_await rewrite(part);
      if (!rewritten.has_value()) co_return broken(part, rewritten.error());
    }
    // A start would again take that gap for a damaged base offset.
    const auto [base, end] = aborts_.behind_gap;
    const bool is_filled = std::ranges::find(result_.lost, base, &AcceptedLoss::Range::past) != result_.lost.end();
    if (log_.was_refused && !is_filled && end == result_.end && end > parts_.back().base) {
      const Part next{.base = result_.end};
      io::IoStatus created;
      if (!log_.is_dry_run) created = co_await files_.replace_file(path_of(next.base, suffix::log), Slice());
      if (!created.has_value()) co_return broken(next, created.error());
      result_.has_confirmed_end = true;
    }
    co_return std::move(result_);
  }

 private:
  // One segment.
  struct Part {
    Offset base = 0;
    Offset next = no_offset;  // the base offset of the following one
    std::uint64_t size = 0;
    std::vector<DamagedRange> damage = {};
    TxnIndex aborted = {};
  };

  std::string path_of(Offset base, std::string_view kind) const {
    return join_path(log_.folder, offset_file_name(base, kind));
  }

  std::unexpected<Failure> broken(const Part& part, io::IoError error) const {
    return failure(fmt::format("{}: {}", path_of(part.base, suffix::log), io::io_error_text(error)));
  }

  io::Task<io::IoResult<Slice>> read_side_file(Offset base, std::string_view kind) {
    const bool is_removed = (kind == suffix::index || kind == suffix::time_index) &&
                            log_.rewritten.contains(offset_file_name(base, suffix::log));
    if (is_removed || (!log_.only_files.empty() && !log_.only_files.contains(offset_file_name(base, kind))))
      co_return std::unexpected(io::IoError::not_found);
    co_return co_await files_.read_file(path_of(base, kind), side_file_bytes_max);
  }

  io::Task<io::IoResult<ScanReport>> scan(Part& part, ScanObserver& observer) {
    PooledFile file(files_, path_of(part.base, suffix::log));
    const std::string name = offset_file_name(part.base, suffix::log);
    std::vector<SegmentPart> planned;
    if (log_.only_files.contains(name)) planned = {{file.path(), 0, log_.only_files.at(name)}};
    if (log_.rewritten.contains(name)) planned = log_.rewritten.at(name);
    part.size = 0;
    for (const SegmentPart& piece : planned) part.size += piece.copied_bytes();
    if (planned.empty()) {
      HW_CO_ASSIGN(part.size, co_await size_of(file, io::OpenMode::read));
    }
    BatchRules rules{.base = part.base, .limit = index_limit(part.base), .is_compacted = log_.is_compacted};
    if (part.next != no_offset) rules.limit = std::min(rules.limit, part.next);
    if (part.next != no_offset && !log_.is_compacted) rules.gaps = Gaps::none;
    const bool is_own = co_await has_own_records(part);
    if (!is_own) co_return ScanReport{{{0, part.size, part.base, rules.limit}}, part.base};
    const ScanExtent extent{.end = part.size};
    if (planned.empty()) co_return co_await scan_segment(reactor_, file, extent, rules, observer);
    PlannedSource source(files_, std::move(planned));
    co_return co_await scan_segment(source, extent, rules, observer);
  }

  io::Task<bool> has_own_records(const Part& part) {
    // After a crash, the last segment's index may be older than a truncation, which removes the later snapshots.
    if (part.next == no_offset) {
      const Offset snapshot = snapshots_.empty() ? 0 : snapshots_.back();
      const bool may_be_outdated = co_await has_held(part, snapshot);
      if (may_be_outdated) co_return true;
    }
    const auto offsets = co_await read_side_file(part.base, suffix::index);
    const auto times = co_await read_side_file(part.base, suffix::time_index);
    IndexMemory memory(0);
    Segment segment({files_, memory}, log_.folder, part.base, {});
    segment.written = part.size;
    SegmentWitnesses witnesses{log_.folder, offsets.value_or(Slice()), times.value_or(Slice()), log_.is_compacted};
    const bool is_foreign = co_await is_foreign_segment(reactor_, files_, segment, std::move(witnesses));
    co_return !is_foreign;
  }

  // Only the extents tell a gap that compaction has left from a lost segment or a lost end of one.
  void add_recorded_loss(Part& part, Offset end) const {
    const auto entry = log_.extents.find(part.base);
    if (part.next == no_offset || entry == log_.extents.end() || entry->second.next == no_offset) return;
    const Offset first = part.size < entry->second.size ? end : std::max(end, entry->second.next);
    const Offset past = part.base + std::min<Offset>(part.next - part.base, log::relative_offset_max);
    if (first < past)
      part.damage.push_back(
          {.begin = part.size, .end = part.size, .first = first, .past = past, .fault = Fault::missing});
  }

  io::Task<io::IoStatus> examine(Part& part) {
    auto report = co_await scan(part, aborts_);
    if (!report.has_value()) co_return std::unexpected(report.error());
    part.damage = std::move(report->damage);
    const bool ends_in_damage = !part.damage.empty() && part.damage.back().end == part.size;
    if (log_.is_compacted && !ends_in_damage) add_recorded_loss(part, report->next_offset);
    result_.end = ends_in_damage ? part.damage.back().first : report->next_offset;

    const auto index = co_await read_side_file(part.base, suffix::txn_index);
    bool is_whole = index.has_value() ? part.aborted.decode(index->view()) : index.error() == io::IoError::not_found;
    if (!is_whole) part.aborted.clear();
    for (const AbortedTxn& txn : part.aborted.entries()) aborts_.aborts.erase(txn.last_offset);
    is_whole = std::exchange(aborts_.aborts, {}).empty() && is_whole;

    // The index of the last segment is written only at a clean stop, together with a snapshot.
    Offset indexed_end = part.next;
    if (part.next == no_offset) {
      indexed_end = snapshots_.empty() ? 0 : snapshots_.back();
      if (!part.aborted.entries().empty())
        indexed_end = std::max(indexed_end, std::min(part.aborted.entries().back().last_offset, INT64_MAX - 1) + 1);
      if (!ends_in_damage && indexed_end > result_.end)
        part.damage.push_back({.begin = part.size, .end = part.size, .first = result_.end, .fault = Fault::missing});
      if (ends_in_damage || indexed_end > result_.end) part.damage.back().past = no_offset;
    }
    for (const DamagedRange& range : part.damage) {
      // Offsets that are missing behind the file may be those of a segment that was lost with its index.
      bool is_ours = range.begin < part.size || part.size == 0;
      if (!is_ours) is_ours = co_await has_held(part, range.first);
      const Offset past = range.past == no_offset ? INT64_MAX : range.past;
      if (past > range.first) lost_.push_back({range.first, past, is_whole && is_ours && range.first < indexed_end});
    }
    co_return io::IoStatus{};
  }

  // By the last entry of the segment's time index.
  io::Task<bool> has_held(const Part& part, Offset offset) {
    const auto index = co_await read_side_file(part.base, suffix::time_index);
    if (!index.has_value() || index->size() < sizeof(std::int32_t)) co_return false;
    const auto relative = records::load_be<std::int32_t>(index->data() + index->size() - sizeof(std::int32_t));
    co_return relative >= offset - part.base;
  }

  io::Task<Result<void>> find_markers() {
    LostMarkers markers(lost_);
    for (const Part& part : parts_)
      for (const AbortedTxn& txn : part.aborted.entries()) markers.add_aborted(txn);
    for (const Offset offset : snapshots_) {
      const auto content = co_await read_side_file(offset, suffix::snapshot);
      log::ProducerTable producers;
      if (!content.has_value() || !log::load_snapshot(content->view(), offset, {}, 0, producers).has_value()) continue;
      LostMarkers::OpenTransactions open;
      producers.entries().each([&open](ProducerId id, const log::ProducerEntry& entry) {
        if (entry.has_open_transaction()) open[id] = entry.txn_first_offset;
      });
      markers.add_snapshot(offset, std::move(open));
    }
    ScanObserver observer([&markers](const log::BatchFacts& batch, std::uint64_t) { markers.on_batch(batch); });
    for (Part& part : parts_) {
      const auto scanned = co_await scan(part, observer);
      if (!scanned.has_value()) co_return broken(part, scanned.error());
    }
    LostMarkers::Findings findings = markers.finish();
    markers_ = std::move(findings.markers);
    result_.undecided = std::move(findings.undecided);
    if (!markers_.empty()) result_.end = std::max(result_.end, markers_.rbegin()->first + 1);
    co_return Result<void>{};
  }

  std::vector<Slice> placeholders(const DamagedRange& range) const {
    std::vector<Slice> batches;
    Offset next = range.first;
    for (auto at = markers_.lower_bound(next); at != markers_.end(); ++at) {
      if (range.past != no_offset && at->first >= range.past) break;
      if (at->first > next) batches.push_back(empty_batch(next, at->first));
      batches.push_back(marker_batch(at->first, at->second));
      next = at->first + 1;
    }
    if (range.past > next) batches.push_back(empty_batch(next, range.past));
    return batches;
  }

  io::Task<io::IoStatus> rewrite(Part& part) {
    // A log that ends early but with a whole batch changes only if it gets markers.
    std::erase_if(part.damage, [this](const DamagedRange& range) {
      return range.past == no_offset && range.begin == range.end && placeholders(range).empty();
    });
    const std::string path = path_of(part.base, suffix::log);
    const std::string kept_as = log_.is_dry_run ? "" : fmt::format("{}.{}.damaged", path, reactor_.wall_now().ms);
    std::vector<SegmentPart> content;
    std::uint64_t position = 0;
    for (const DamagedRange& range : part.damage) {
      result_.lost.push_back({path, kept_as, range.first, range.past, range.begin, range.end, part.size});
      content.push_back({path, std::exchange(position, range.end), range.begin, placeholders(range)});
    }
    if (content.empty() || log_.is_dry_run) co_return io::IoStatus{};
    content.push_back({path, position, part.size});
    co_return co_await rewrite_segment(files_, path, std::move(content), kept_as, log_.host);
  }

  io::Reactor& reactor_;
  OpenFiles files_;
  const DamagedLog log_;
  std::vector<Part> parts_;
  std::vector<Offset> snapshots_;
  AbortObserver aborts_;
  std::vector<LostMarkers::Range> lost_;
  std::map<Offset, LostMarkers::Marker> markers_;
  AcceptedLoss result_;
};

}  // namespace

io::Task<Result<AcceptedLoss>> accept_loss(io::Reactor& reactor, DamagedLog log) {
  Acceptance acceptance(reactor, std::move(log));
  co_return co_await acceptance.run();
}

}  // namespace highwater::engine
