#include "common/protocol/records/thinned_batch.h"

#include <algorithm>
#include <cstring>

#include "common/foundation/base/check.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_patch.h"
#include "common/protocol/records/codecs.h"
#include "common/protocol/records/varint.h"

namespace highwater::records {
namespace {

std::int64_t length_of(const Nullable& field) {
  return field.present ? static_cast<std::int64_t>(field.bytes.size()) : -1;
}

std::size_t size_of(const Nullable& field) { return varint_size(length_of(field)) + field.bytes.size(); }

}  // namespace

ThinnedBatch::ThinnedBatch(BatchView original, std::int64_t delete_horizon, compress::ContextShelf* shelf)
    : original_(original),
      delete_horizon_(delete_horizon),
      out_(original.bytes().begin(), original.bytes().begin() + batch_header_size),
      base_timestamp_(delete_horizon) {
  if (original.is_compressed()) {
    compressor_ = compress::make_compressor(compressed_with(original.codec()), {}, out_, shelf);
  } else {
    out_.reserve(original.size());
  }
}

void ThinnedBatch::put(ByteView bytes) {
  if (bytes.empty()) return;
  if (compressor_ != nullptr) {
    compressor_->write(bytes);
  } else {
    out_.insert(out_.end(), bytes.begin(), bytes.end());
  }
}

void ThinnedBatch::keep(const Record& record) {
  if (count_ == 0 && delete_horizon_ == no_timestamp) base_timestamp_ = record.timestamp;
  ++count_;
  max_timestamp_ = std::max(max_timestamp_, record.timestamp);
  const auto timestamp_delta = static_cast<std::int64_t>(static_cast<std::uint64_t>(record.timestamp) -
                                                         static_cast<std::uint64_t>(base_timestamp_));
  const std::int64_t offset_delta = record.offset - original_.base_offset();
  const std::size_t body = 1 + varint_size(timestamp_delta) + varint_size(offset_delta) + size_of(record.key) +
                           size_of(record.value) + varint_size(record.header_count) + record.headers.size();
  scratch_.clear();
  put_varint(scratch_, static_cast<std::int64_t>(body));
  scratch_.push_back(0);  // record attributes: none exist
  put_varint(scratch_, timestamp_delta);
  put_varint(scratch_, offset_delta);
  put_varint(scratch_, length_of(record.key));
  put(scratch_);
  put(record.key.bytes);
  scratch_.clear();
  put_varint(scratch_, length_of(record.value));
  put(scratch_);
  put(record.value.bytes);
  scratch_.clear();
  put_varint(scratch_, record.header_count);
  put(scratch_);
  put(record.headers);
}

std::vector<std::uint8_t> ThinnedBatch::finish() {
  HW_CHECK(count_ > 0);
  if (compressor_ != nullptr) compressor_->finish();
  compressor_.reset();
  HW_CHECK(out_.size() - log_overhead <= INT32_MAX);
  unsigned attributes = original_.attributes() & attribute::all & ~attribute::delete_horizon;
  if (delete_horizon_ != no_timestamp) attributes |= attribute::delete_horizon;
  const bool is_stamped = original_.timestamp_type() == TimestampType::log_append_time;
  std::uint8_t* const to = out_.data();
  store_be(to + header::length, static_cast<std::int32_t>(out_.size() - log_overhead));
  store_be(to + header::attributes, static_cast<std::uint16_t>(attributes));
  store_be(to + header::base_timestamp, base_timestamp_);
  store_be(to + header::max_timestamp, is_stamped ? original_.max_timestamp() : max_timestamp_);
  store_be(to + header::record_count, count_);
  seal_crc(out_);
  return std::move(out_);
}

std::vector<std::uint8_t> emptied_batch(BatchView original) {
  BatchOptions options;
  options.base_offset = original.base_offset();
  options.leader_epoch = original.leader_epoch();
  options.timestamp_type = original.timestamp_type();
  options.producer_id = original.producer_id();
  options.producer_epoch = original.producer_epoch();
  options.base_sequence = original.base_sequence();
  options.transactional = original.is_transactional();
  options.control = original.is_control();
  return empty_batch(options, original.last_offset_delta(), original.max_timestamp());
}

}  // namespace highwater::records
