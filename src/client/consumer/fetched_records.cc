#include "client/consumer/fetched_records.h"

#include <algorithm>
#include <cstdint>

#include "common/protocol/records/control_records.h"

namespace highwater::client {
namespace {

// Another thread received the batch, and the parser jumps from length to length, so each record would wait for memory.
void prefetch_after(const records::Record& record) {
  constexpr std::size_t distance = 1024, line_bytes = 64;
  const std::uintptr_t ahead = reinterpret_cast<std::uintptr_t>(record.value.bytes.data()) + distance;
  for (std::size_t at = 0; at <= std::min(record.payload_size(), distance); at += line_bytes)
    __builtin_prefetch(reinterpret_cast<const void*>(ahead + at));
}

}  // namespace

bool FetchedRecords::takes(records::BatchView batch) {
  while (next_aborted_ < fetched_->aborted.size() &&
         fetched_->aborted[next_aborted_].first_offset <= batch.last_offset())
    aborting_.insert(fetched_->aborted[next_aborted_++].producer);
  if (!batch.is_control()) return !batch.is_transactional() || !aborting_.contains(batch.producer_id());
  records::RecordReader reader(batch, {}, shelf_);
  const auto marker = reader.next();
  if (marker && *marker && records::control_type(**marker) == records::ControlType::abort)
    aborting_.erase(batch.producer_id());
  return false;
}

Result<std::optional<FetchedRecord>, records::RecordError> FetchedRecords::next() {
  for (;;) {
    if (!reader_) {
      if (next_batch_ == fetched_->batches.size()) return std::nullopt;
      batch_.emplace(fetched_->batches[next_batch_++]);
      if (!batch_->is_legacy() && !takes(batch_->current())) continue;
      reader_.emplace(*batch_, shelf_);
    }
    const auto record = reader_->next();
    if (!record) {
      next_batch_ = fetched_->batches.size();
      reader_.reset();
      return std::unexpected(record.error());
    }
    if (!*record) {
      reader_.reset();
    } else if ((*record)->offset >= fetched_->position) {
      prefetch_after(**record);
      return FetchedRecord{**record, *batch_};
    }
  }
}

}  // namespace highwater::client
