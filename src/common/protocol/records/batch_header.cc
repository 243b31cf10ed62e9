#include "common/protocol/records/batch_header.h"

#include "common/foundation/base/check.h"
#include "common/protocol/records/batch_patch.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::records {
namespace {

unsigned attributes_of(const BatchOptions& options) {
  unsigned attributes = static_cast<unsigned>(options.codec);
  if (options.timestamp_type == TimestampType::log_append_time) attributes |= attribute::log_append_time;
  if (options.transactional) attributes |= attribute::transactional;
  if (options.control) attributes |= attribute::control;
  return attributes;
}

}  // namespace

void write_batch_header(MutableBytes batch, const BatchOptions& options, const BatchTotals& totals) {
  HW_CHECK(batch.size() >= batch_header_size && batch.size() - log_overhead <= INT32_MAX);
  std::uint8_t* const to = batch.data();
  store_be(to + header::base_offset, options.base_offset);
  store_be(to + header::length, static_cast<std::int32_t>(batch.size() - log_overhead));
  store_be(to + header::leader_epoch, options.leader_epoch);
  store_be(to + header::magic, current_magic);
  store_be(to + header::attributes, static_cast<std::uint16_t>(attributes_of(options)));
  store_be(to + header::last_offset_delta, totals.last_offset_delta);
  store_be(to + header::base_timestamp, totals.base_timestamp);
  store_be(to + header::max_timestamp, totals.max_timestamp);
  store_be(to + header::producer_id, options.producer_id);
  store_be(to + header::producer_epoch, options.producer_epoch);
  store_be(to + header::base_sequence, options.base_sequence);
  store_be(to + header::record_count, totals.record_count);
  seal_crc(batch);
}

}  // namespace highwater::records
