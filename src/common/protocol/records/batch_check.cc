#include "common/protocol/records/batch_check.h"

#include "common/protocol/records/legacy.h"

namespace highwater::records {

BatchFault check_checksum(const RawBatch& batch) {
  if (!batch.is_current()) {
    const LegacyView entry(batch.bytes);
    if (!entry.well_formed()) return BatchFault::malformed;
    return entry.crc_ok() ? BatchFault::none : BatchFault::checksum;
  }
  if (!batch.has_header()) return BatchFault::no_header;
  return batch.view().crc_ok() ? BatchFault::none : BatchFault::checksum;
}

BatchFault check_content(const RawBatch& batch) {
  if (const BatchFault fault = check_checksum(batch); fault != BatchFault::none) return fault;
  return batch.is_current() && batch.view().last_offset_delta() < 0 ? BatchFault::runs_backwards : BatchFault::none;
}

BatchFault check_batch(const RawBatch& batch, Offset first, Offset limit) {
  if (const BatchFault fault = check_content(batch); fault != BatchFault::none) return fault;
  if (batch.first_field() < first) return BatchFault::overlaps;
  const Offset last = batch.is_current() ? batch.view().last_offset() : batch.first_field();
  return last >= limit || last < batch.first_field() ? BatchFault::too_far : BatchFault::none;
}

}  // namespace highwater::records
