#include "broker/engine/remote/storage/segment_checker.h"

#include <fmt/core.h>
#include <zlib.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::engine {
namespace {

// Of magic 0 and 1.
constexpr std::size_t legacy_checksum_at = 12;
constexpr std::int64_t legacy_bytes_min = 26;

}  // namespace

Result<void> SegmentChecker::add(ByteView bytes) {
  while (!bytes.empty()) {
    if (header_bytes_ < header_bytes_wanted()) {
      const std::size_t count = std::min(bytes.size(), header_bytes_wanted() - header_bytes_);
      std::ranges::copy(bytes.first(count), header_.data() + header_bytes_);
      header_bytes_ += count;
      bytes = bytes.subspan(count);
      if (header_bytes_ == header_bytes_wanted()) HW_TRY(begin_batch());
      continue;
    }
    const std::size_t count = std::min<std::uint64_t>(bytes.size(), missing_bytes_);
    add_to_checksum(bytes.first(count));
    bytes = bytes.subspan(count);
    missing_bytes_ -= count;
    if (missing_bytes_ > 0) continue;
    const std::size_t at = is_current() ? records::header::crc : legacy_checksum_at;
    if (checksum_ != records::load_be<std::uint32_t>(&header_[at])) return damage("has a wrong checksum");
    position_ += batch_bytes_;
    header_bytes_ = 0;
  }
  return {};
}

Result<void> SegmentChecker::finish() const {
  if (header_bytes_ > 0) return damage("is cut short");
  return {};
}

std::size_t SegmentChecker::header_bytes_wanted() const {
  return header_bytes_ >= records::size_up_to_magic && is_current() ? header_.size() : records::size_up_to_magic;
}

Result<void> SegmentChecker::begin_batch() {
  namespace header = records::header;
  if (header_[header::magic] > records::current_magic) return damage("has an unknown magic byte");
  const std::int64_t size = std::int64_t{records::load_be<std::int32_t>(&header_[header::length])} +
                            static_cast<std::int64_t>(records::log_overhead);
  if (size < (is_current() ? static_cast<std::int64_t>(records::batch_header_size) : legacy_bytes_min))
    return damage("has an impossible length");
  const auto first = records::load_be<Offset>(header_.data());
  const Offset delta = is_current() ? records::load_be<std::int32_t>(&header_[header::last_offset_delta]) : 0;
  // A follower's segment may begin inside its first batch.
  const Offset lowest = position_ == 0 ? next_offset_ - delta : next_offset_;
  if (delta < 0 || first < lowest || first > end_offset_ - delta) return damage("has an offset that is out of order");
  next_offset_ = first + delta + 1;
  using records::attribute::transactional;
  if (is_current() &&
      (header_[header::attributes + 1] & (transactional | records::attribute::control)) == transactional)
    has_transactions_ = true;
  batch_bytes_ = static_cast<std::uint64_t>(size);
  missing_bytes_ = batch_bytes_ - header_bytes_;
  checksum_ = 0;
  add_to_checksum(ByteView(header_).first(header_bytes_).subspan(is_current() ? header::attributes : header::magic));
  return {};
}

void SegmentChecker::add_to_checksum(ByteView bytes) {
  checksum_ = is_current() ? crypto::crc32c(bytes, checksum_)
                           : static_cast<std::uint32_t>(crc32_z(checksum_, bytes.data(), bytes.size()));
}

std::unexpected<Failure> SegmentChecker::damage(std::string_view what) const {
  return failure(fmt::format("the batch at position {} {}", position_, what));
}

}  // namespace highwater::engine
