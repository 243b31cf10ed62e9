#include "broker/engine/log/storage/reading/batch_search.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/io/on_worker.h"
#include "common/protocol/records/batch_validation.h"
#include "common/protocol/records/legacy.h"
#include "common/protocol/records/record_scan.h"

namespace highwater::engine {

using Found = TimeLookup::Found;
using MaybeFound = std::optional<TimeLookup::Found>;

namespace {

// Of an entry of magic 0 or 1, whose wrapper is small: writers of those days made no others. Magic 0 has no timestamps,
// which is not the same as records that say -1.
MaybeFound find_in_legacy(const records::RawBatch& raw, std::int64_t timestamp, Offset from) {
  if (log::facts_of(raw).magic == 0) return std::nullopt;
  records::LegacyReader reader(raw.bytes);
  for (;;) {
    const auto record = reader.next();
    if (!record.has_value() || !record->has_value()) return std::nullopt;
    if ((*record)->timestamp >= timestamp && (*record)->offset >= from)
      return Found{(*record)->timestamp, (*record)->offset, no_epoch};
  }
}

// The first record of a batch at or after `timestamp` and `from`; nothing when there is none, or when the rest cannot
// be read.
class BatchSearch {
 public:
  // The bytes of `batch` lie in `holder`. Without a shelf it may be run on any thread.
  BatchSearch(Slice holder, records::BatchView batch, std::int64_t timestamp, Offset from,
              compress::ContextShelf* shelf)
      : holder_(std::move(holder)),
        batch_(batch),
        timestamp_(timestamp),
        from_(from),
        scan_(batch, records::ReadLimits{}.output_max, shelf) {}

  bool step(std::size_t budget) {
    for (;;) {
      switch (scan_.next(budget)) {
        case records::ScanStep::record: {
          const Offset offset = batch_.base_offset() + scan_.record().offset_delta;
          if (scan_.record().timestamp < timestamp_ || offset < from_) break;
          found_ = Found{scan_.record().timestamp, offset, batch_.leader_epoch()};
          return true;
        }
        case records::ScanStep::paused:
          return false;
        case records::ScanStep::end:
        case records::ScanStep::error:
          return true;
      }
    }
  }
  void run() {
    while (!step(records::validation_slice_bytes)) {
    }
  }
  const MaybeFound& found() const { return found_; }

 private:
  Slice holder_;
  records::BatchView batch_;
  std::int64_t timestamp_;
  Offset from_;
  records::RecordScan scan_;
  MaybeFound found_;
};

}  // namespace

// With log append time all records of a batch have one timestamp, and the first record is the answer, unless compaction
// removed it. In slices or by a worker, however much the batch holds (rule L1).
io::Task<MaybeFound> search_batch(io::Reactor& reactor, compress::ContextShelf* shelf, records::RawBatch raw,
                                  Slice holder, std::int64_t timestamp, Offset from) {
  const log::BatchFacts facts = log::facts_of(raw);
  if (!raw.is_current()) co_return find_in_legacy(raw, timestamp, from);
  if (!raw.has_header()) co_return std::nullopt;
  const records::BatchView batch = raw.view();
  const bool is_whole = batch.last_offset_delta() == batch.record_count() - 1;
  if (batch.timestamp_type() == records::TimestampType::log_append_time && is_whole)
    co_return Found{facts.max_timestamp, std::max(from, facts.base_offset), facts.leader_epoch};
  if (!batch.has_known_codec()) co_return std::nullopt;
  if (records::steps_are_large(raw.bytes)) {
    auto search = std::make_shared<BatchSearch>(std::move(holder), batch, timestamp, from, nullptr);
    co_await io::on_worker(reactor, search, &BatchSearch::run);
    co_return search->found();
  }
  BatchSearch search(std::move(holder), batch, timestamp, from, shelf);
  while (!search.step(records::validation_slice_bytes)) co_await reactor.sleep_until(reactor.now());
  co_return search.found();
}

}  // namespace highwater::engine
