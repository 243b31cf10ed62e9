#include "client/share/acquired_records.h"

#include <algorithm>
#include <utility>

namespace highwater::client {

AcquiredRecords::AcquiredRecords(std::shared_ptr<const FetchedBatches> source, std::deque<AcquiredRange> ranges,
                                 Checksums checksums, Tail tail, compress::ContextShelf& shelf)
    : source_(std::move(source)), ranges_(std::move(ranges)), checksums_(checksums), tail_(tail), shelf_(&shelf) {}

const AcquiredItem* AcquiredRecords::front() {
  if (ranges_.empty()) return nullptr;
  if (!front_) front_.emplace(read_item());
  return &*front_;
}

void AcquiredRecords::pop() {
  const Offset last = front()->range.last;
  front_.reset();
  if (last == ranges_.front().last) {
    ranges_.pop_front();
  } else {
    ranges_.front().first = last + 1;
  }
}

AcquiredItem AcquiredRecords::read_item() {
  using Kind = AcquiredItem::Kind;
  const AcquiredRange wanted = ranges_.front();
  const auto until = [&wanted](Offset last) {
    return AcquiredRange{wanted.first, std::min(wanted.last, last), wanted.delivery_count};
  };
  seek_record(wanted.first);
  if (wanted.first <= corrupt_until_) return {.kind = Kind::corrupt, .range = until(corrupt_until_)};
  if (!record_) return {.kind = tail_ == Tail::broken ? Kind::corrupt : Kind::gap, .range = wanted};
  if (record_->record.offset > wanted.first) return {.kind = Kind::gap, .range = until(record_->record.offset - 1)};
  return {.kind = Kind::record, .range = until(wanted.first), .record = record_};
}

void AcquiredRecords::seek_record(Offset offset) {
  while (offset > corrupt_until_ && !(record_ && record_->record.offset >= offset)) {
    record_.reset();
    if (!reader_) {
      if (next_batch_ == source_->batches.size()) return;
      if (FetchedBatch(source_->batches[next_batch_++]).last_offset() >= offset) open_batch();
      continue;
    }
    const auto record = reader_->next();
    if (!record) {
      fail_batch();
    } else if (*record) {
      record_ = FetchedRecord{**record, FetchedBatch(source_->batches[next_batch_ - 1])};
    } else {
      reader_.reset();
    }
  }
}

void AcquiredRecords::open_batch() {
  const FetchedBatch batch(source_->batches[next_batch_ - 1]);
  if (checksums_ == Checksums::verify && !batch.crc_ok()) return fail_batch();
  if (!batch.is_control()) reader_.emplace(batch, shelf_);
}

// The batch's own last offset may be the damaged field, so the next batch limits it. An entry of magic 0 or 1 states
// only its last offset, which the checksum does not cover.
void AcquiredRecords::fail_batch() {
  reader_.reset();
  if (const FetchedBatch failed(source_->batches[next_batch_ - 1]); failed.is_legacy()) {
    corrupt_until_ = failed.last_offset();
  } else if (next_batch_ == source_->batches.size()) {
    corrupt_until_ = INT64_MAX;
  } else {
    const FetchedBatch next(source_->batches[next_batch_]);
    corrupt_until_ = std::max<Offset>(next.is_legacy() ? next.last_offset() : next.current().base_offset(), 0) - 1;
  }
}

}  // namespace highwater::client
