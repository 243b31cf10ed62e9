#include "broker/recovery/integrity/segment_scan.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/segments/batch_sequence.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"

namespace highwater::engine {

io::Task<bool> ScanObserver::after_window(std::uint64_t /*bytes*/) { co_return true; }

namespace {

// A record may hold a batch as its value, so a batch that was found by searching may be false. If more damage follows
// this closely, all between counts as damaged.
constexpr std::uint64_t distrusted_bytes = std::uint64_t{1} << 20;
// Bytes that may be read for false candidates, in multiples of the file's size.
constexpr std::uint64_t search_budget_factor = 4;

class Scan {
 public:
  Scan(SegmentSource& source, ScanExtent extent, const BatchRules& rules, ScanObserver& observer)
      : source_(source),
        extent_(extent),
        rules_(rules),
        observer_(observer),
        position_(extent.begin),
        checker_(rules),
        search_budget_(search_budget_factor * extent.end) {}

  io::Task<io::IoResult<ScanReport>> run() {
    while (position_ < extent_.end && !is_stopped_) {
      const std::optional<Fault> fault = co_await read_sound_batches();
      if (fault.has_value()) co_await skip_damage(*fault);
    }
    if (error_.has_value()) co_return std::unexpected(*error_);
    confirm(checker_.last());
    const bool ends_in_damage = !damage_.empty() && damage_.back().end == extent_.end;
    const bool ends_early = rules_.gaps != Gaps::anywhere && std::max(checker_.next(), rules_.log_start) < rules_.limit;
    if (position_ == extent_.end && ends_early && !ends_in_damage)
      add_missing(position_, checker_.next(), rules_.limit, checker_.epoch());
    co_return ScanReport{std::move(damage_), checker_.next(), checker_.epoch()};
  }

 private:
  struct Anchor {
    std::uint64_t position = 0;
    Offset offset = 0;
    Epoch epoch = no_epoch;
  };

  void fail(io::IoError error) {
    error_ = error;
    is_stopped_ = true;
  }

  void confirm(const std::optional<BatchSequence::Accepted>& batch) {
    if (!batch.has_value()) return;
    const bool knows_previous = batch->position != extent_.begin || extent_.begin == 0;
    if (knows_previous && rules_.misses_offsets(batch->next_before, batch->facts))
      add_missing(batch->position, batch->next_before, batch->facts.base_offset, batch->epoch_before);
    observer_.on_sound_batch(batch->facts, batch->position);
  }

  void add_missing(std::uint64_t position, Offset first, Offset past, Epoch epoch_before) {
    if (damage_.size() + 1 < damaged_ranges_max) add({position, position, first, past, epoch_before, Fault::missing});
  }

  std::optional<Fault> check_window(SegmentScanner& scanner) {
    while (const auto batch = scanner.next()) {
      if (const auto fault = fault_of(*batch, checker_.next(), rules_)) return fault;
      confirm(checker_.last());
      checker_.accept(*batch, position_);
      position_ = scanner.position();
    }
    return std::nullopt;
  }

  // Returns the fault at position_, or nothing at the end.
  io::Task<std::optional<Fault>> read_sound_batches() {
    SegmentScanner scanner(source_, position_, extent_.end, extent_.window_bytes);
    while (!is_stopped_) {
      const auto more = co_await scanner.load();
      if (!more.has_value()) fail(more.error());
      if (is_stopped_ || position_ == extent_.end) break;
      if (!*more) co_return Fault::framing;
      const std::uint64_t begin = position_;
      if (const auto fault = check_window(scanner)) co_return fault;
      const bool continues = co_await observer_.after_window(position_ - begin);
      is_stopped_ = !continues;
    }
    co_return std::nullopt;
  }

  io::Task<Slice> read(std::uint64_t position, std::uint64_t length) {
    auto read = co_await source_.read(position, std::min(length, extent_.end - position));
    if (!read.has_value()) {
      fail(read.error());
      co_return Slice();
    }
    first_unreadable_ = std::min(first_unreadable_, read->first_unreadable.value_or(UINT64_MAX));
    co_return std::move(read->bytes);
  }

  // Where the batch ends by its length field, if that is within the file.
  std::optional<std::uint64_t> declared_end(ByteView header, std::uint64_t position) const {
    if (header.size() < records::log_overhead) return std::nullopt;
    const auto length = records::load_be<std::int32_t>(header.data() + records::header::length);
    if (length <= 0) return std::nullopt;
    const std::uint64_t end = position + records::log_overhead + static_cast<std::uint64_t>(length);
    return end <= extent_.end ? std::optional(end) : std::nullopt;
  }

  // The sound batch at this position, or the end of the file.
  io::Task<std::optional<Anchor>> anchor_at(std::uint64_t position) {
    if (position == extent_.end) co_return Anchor{position, rules_.limit};
    const Slice header = co_await read(position, records::log_overhead);
    const auto end = declared_end(header.view(), position);
    if (!end.has_value() || *end - position > search_budget_) co_return std::nullopt;
    const Slice bytes = co_await read(position, *end - position);
    const auto batch = records::BatchScanner(bytes.view()).next();
    // The damage hides offsets, so a gap is expected here.
    const bool is_sound = batch.has_value() && batch->first_field() >= checker_.next() &&
                          !fault_of(*batch, batch->first_field(), rules_).has_value();
    if (is_sound) co_return Anchor{position, batch->first_field(), log::facts_of(*batch).leader_epoch};
    search_budget_ -= bytes.size();
    co_return std::nullopt;
  }

  bool may_begin_batch(const std::uint8_t* header) const {
    if (header[records::header::magic] != records::current_magic) return false;
    const auto base = records::load_be<std::int64_t>(header);
    return base >= checker_.next() && base < rules_.limit;
  }

  // The first sound batch that begins in [from, until).
  io::Task<std::optional<Anchor>> search(std::uint64_t from, std::uint64_t until) {
    for (; from < until && !is_stopped_; from += extent_.window_bytes) {
      const std::uint64_t length = std::min<std::uint64_t>(extent_.window_bytes, until - from);
      const Slice window = co_await read(from, length + records::size_up_to_magic);
      if (window.empty()) break;
      for (std::size_t at = 0; at < length && at + records::size_up_to_magic <= window.size(); ++at) {
        if (!may_begin_batch(window.data() + at)) continue;
        const auto anchor = co_await anchor_at(from + at);
        if (anchor.has_value()) co_return anchor;
      }
      co_await source_.yield();
    }
    co_return std::nullopt;
  }

  DamagedRange begin_range(Fault fault) {
    DamagedRange range{.begin = position_, .fault = fault};
    if (fault == Fault::offset_too_low && checker_.is_in_doubt()) range.begin = checker_.retract();
    confirm(checker_.last());
    range.first = checker_.next();
    range.epoch_before = checker_.epoch();
    return range;
  }

  io::Task<void> skip_damage(Fault fault) {
    const auto last = checker_.last();
    DamagedRange range = begin_range(fault);
    first_unreadable_ = UINT64_MAX;
    const Slice header = co_await read(position_, records::size_up_to_magic);
    const auto end = declared_end(header.view(), position_);
    std::optional<Anchor> by_length;
    // Without gaps, this batch is sound if it begins where the retracted one should end.
    if (last.has_value() && range.begin < position_ && rules_.misses_offsets(range.first, last->facts)) {
      by_length = co_await anchor_at(position_);
      const Offset delta = last->facts.last_offset - last->facts.base_offset;
      if (by_length.has_value() && by_length->offset - range.first != delta + 1) by_length.reset();
    }
    if (end.has_value() && !by_length.has_value()) by_length = co_await anchor_at(*end);
    const Anchor file_end{extent_.end, rules_.limit};
    const auto found = co_await search(position_ + 1, by_length.value_or(file_end).position);
    const bool is_last = damage_.size() + 1 == damaged_ranges_max;
    const Anchor resume = is_last ? file_end : by_length.value_or(found.value_or(file_end));
    range.end = resume.position;
    range.past = resume.offset;
    range.epoch = resume.epoch;
    if (first_unreadable_ < range.end) range.fault = Fault::unreadable;
    if (by_length.has_value() && !found.has_value() && range.begin == position_ && !is_last) {
      const auto base = records::load_be<std::int64_t>(header.data());
      const bool has_plausible_base = base >= range.first && base < range.past;
      // A base offset that has moved into another epoch looks like a wrong epoch.
      const bool may_have_moved =
          fault == Fault::leader_epoch && rules_.epochs.epoch_at(range.first) != rules_.epochs.epoch_at(range.past - 1);
      if (has_plausible_base && fault != Fault::offset_too_high && !may_have_moved) range.only_batch = base;
      if (range.only_batch.has_value() && range.fault == Fault::checksum && header.size() == records::size_up_to_magic)
        range.epoch = records::load_be<std::int32_t>(header.data() + records::header::leader_epoch);
    }
    add(range);
    distrusted_end_ = by_length.has_value() ? 0 : resume.position + distrusted_bytes;
    position_ = resume.position;
    checker_.resume_at(position_ < extent_.end ? resume.offset : checker_.next());
  }

  void add(const DamagedRange& range) {
    if (damage_.empty() || range.begin >= distrusted_end_) return damage_.push_back(range);
    damage_.back().end = range.end;
    damage_.back().past = range.past;
    damage_.back().epoch = range.epoch;
  }

  SegmentSource& source_;
  ScanExtent extent_;
  const BatchRules& rules_;
  ScanObserver& observer_;
  std::uint64_t position_;
  BatchSequence checker_;
  std::uint64_t search_budget_;
  std::uint64_t distrusted_end_ = 0;
  std::uint64_t first_unreadable_ = UINT64_MAX;
  std::vector<DamagedRange> damage_;
  std::optional<io::IoError> error_;
  bool is_stopped_ = false;
};

}  // namespace

io::Task<io::IoResult<ScanReport>> scan_segment(io::Reactor& reactor, PooledFile& file, ScanExtent extent,
                                                const BatchRules& rules, ScanObserver& observer) {
  FileSource source(reactor, file, FileSource::Reader::checker);
  co_return co_await scan_segment(source, extent, rules, observer);
}

io::Task<io::IoResult<ScanReport>> scan_segment(SegmentSource& source, ScanExtent extent, const BatchRules& rules,
                                                ScanObserver& observer) {
  Scan scan(source, extent, rules, observer);
  co_return co_await scan.run();
}

}  // namespace highwater::engine
