#include "common/protocol/records/batch_rewrite.h"

#include <algorithm>
#include <cstring>

#include "common/foundation/base/check.h"
#include "common/protocol/records/codecs.h"
#include "common/protocol/records/record_layout.h"
#include "common/protocol/records/varint.h"

namespace highwater::records {
namespace {

constexpr std::size_t piece_bytes = std::size_t{16} << 10;

BatchOptions options_of(BatchView batch, const TopicRules& rules, const Verdict& verdict) {
  return {.codec = verdict.target_codec,
          .levels = rules.levels,
          .timestamp_type = rules.timestamp_type,
          .log_append_time = verdict.max_timestamp,
          .producer_id = batch.producer_id(),
          .producer_epoch = batch.producer_epoch(),
          .base_sequence = batch.base_sequence(),
          .transactional = batch.is_transactional(),
          .control = batch.is_control()};
}

// A batch's length is an i32; what a compressor still holds back must fit too.
std::int64_t size_max(const TopicRules& rules) {
  constexpr std::int64_t held_back = std::int64_t{64} << 20;
  return std::min<std::int64_t>(rules.batch_bytes_max, INT32_MAX - held_back);
}

}  // namespace

BatchRewrite::BatchRewrite(BatchView batch, const TopicRules& rules, const Verdict& verdict)
    : batch_(batch),
      options_(options_of(batch, rules, verdict)),
      size_max_(static_cast<std::size_t>(size_max(rules))),
      totals_{
          .last_offset_delta = -1, .record_count = 0, .base_timestamp = no_timestamp, .max_timestamp = no_timestamp},
      result_(batch_header_size) {
  HW_CHECK(!verdict.reject && verdict.keeping == Keeping::rewrite && verdict.record_count > 0);
  if (batch.is_compressed()) {
    inflate_ = compress::make_decompressor(compressed_with(batch.codec()), batch.records(), rules.output_bytes_max);
    buffer_.resize(piece_bytes);
  } else {
    window_ = batch.records();
  }
  if (options_.codec != Codec::none) {
    compressor_ = compress::make_compressor(compressed_with(options_.codec), options_.levels, result_);
  } else {
    // Growing by doubling would hold the batch twice.
    result_.reserve(std::min<std::size_t>(verdict.uncompressed_bytes, size_max_) + (2 * piece_bytes));
  }
}

Progress BatchRewrite::step(std::size_t work_bytes) {
  for (std::size_t done = 0; done < work_bytes;) {
    if (record_left_ == 0 && totals_.record_count == batch_.record_count()) {
      finish();
      return Progress::done;
    }
    const auto work = record_left_ == 0 ? begin_record() : copy_piece();
    if (!work || result_.size() > size_max_) {
      reject_ = work ? RejectReason::too_large : work.error();
      return Progress::done;
    }
    done += *work;
  }
  return Progress::more;
}

// At the end of the records, the window may hold less than `wanted`.
Result<void, RejectReason> BatchRewrite::fill(std::size_t wanted) {
  while (window_.size() < wanted && inflate_ != nullptr && !inflate_->finished()) {
    const std::size_t held = window_.size();
    if (held != 0) std::memmove(buffer_.data(), window_.data(), held);
    const auto got = inflate_->read(MutableBytes(buffer_).subspan(held));
    if (!got) return std::unexpected(RejectReason::undecodable);
    window_ = ByteView(buffer_).first(held + *got);
  }
  return {};
}

// Replaces the fields before the key. Validation has checked the rest, which is copied as it is.
Result<std::size_t, RejectReason> BatchRewrite::begin_record() {
  if (const auto filled = fill(record_prefix_max); !filled) return std::unexpected(filled.error());
  const std::uint8_t* const end = window_.data() + window_.size();
  std::int32_t length = 0;
  std::int64_t old_timestamp_delta = 0;
  std::int32_t old_offset_delta = 0;
  const std::uint8_t* const body = read_varint(window_.data(), end, length);
  const std::uint8_t* key = body == nullptr || body == end ? nullptr : read_varlong(body + 1, end, old_timestamp_delta);
  if (key != nullptr) key = read_varint(key, end, old_offset_delta);
  if (key == nullptr || key - body > length) return std::unexpected(reason_of(RecordError::malformed));
  window_ = {key, end};
  record_left_ = static_cast<std::size_t>(length - (key - body));

  // MemoryRecordsBuilder takes no such record, although a batch that stays as it came may hold it.
  const std::int64_t timestamp = record_timestamp(batch_, old_timestamp_delta);
  if (timestamp < 0 && timestamp != no_timestamp) return std::unexpected(RejectReason::negative_timestamp);
  if (totals_.record_count == 0) totals_.base_timestamp = timestamp;
  totals_.max_timestamp = std::max(totals_.max_timestamp, timestamp);
  totals_.last_offset_delta = totals_.record_count++;
  const auto timestamp_delta = static_cast<std::int64_t>(static_cast<std::uint64_t>(timestamp) -
                                                         static_cast<std::uint64_t>(totals_.base_timestamp));
  const std::size_t size = 1 + varint_size(timestamp_delta) + varint_size(totals_.last_offset_delta) + record_left_;
  if (size > INT32_MAX) return std::unexpected(RejectReason::too_large);
  prefix_.clear();
  put_varint(prefix_, static_cast<std::int64_t>(size));
  prefix_.push_back(0);  // record attributes: none exist
  put_varint(prefix_, timestamp_delta);
  put_varint(prefix_, totals_.last_offset_delta);
  put(prefix_);
  return 64;  // the smallest record costs more than its bytes
}

Result<std::size_t, RejectReason> BatchRewrite::copy_piece() {
  if (const auto filled = fill(1); !filled) return std::unexpected(filled.error());
  const std::size_t size = std::min({record_left_, window_.size(), piece_bytes});
  if (size == 0) return std::unexpected(reason_of(RecordError::malformed));
  put(window_.first(size));
  window_ = window_.subspan(size);
  record_left_ -= size;
  return size;
}

void BatchRewrite::put(ByteView bytes) {
  if (compressor_ != nullptr) {
    compressor_->write(bytes);
  } else {
    result_.insert(result_.end(), bytes.begin(), bytes.end());
  }
}

void BatchRewrite::finish() {
  if (compressor_ != nullptr) compressor_->finish();
  compressor_.reset();
  if (options_.timestamp_type == TimestampType::log_append_time) totals_.max_timestamp = options_.log_append_time;
  write_batch_header(result_, options_, totals_);
  if (result_.size() > size_max_) reject_ = RejectReason::too_large;
}

}  // namespace highwater::records
