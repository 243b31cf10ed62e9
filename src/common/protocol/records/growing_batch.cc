#include "common/protocol/records/growing_batch.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/protocol/records/batch_header.h"
#include "common/protocol/records/codecs.h"
#include "common/protocol/records/varint.h"

namespace highwater::records {
namespace {

constexpr std::size_t first_allocation_max = 65'536;

std::int64_t length_of(const Nullable& field) {
  return field.present ? static_cast<std::int64_t>(field.bytes.size()) : -1;
}

std::size_t size_of(const Nullable& field) { return varint_size(length_of(field)) + field.bytes.size(); }

std::size_t size_of_headers(const NewRecord& record) {
  std::size_t size = varint_size(static_cast<std::int64_t>(record.headers.size()));
  for (const Header& header : record.headers) size += size_of(Nullable::of(header.key)) + size_of(header.value);
  return size;
}

// Writes one after the other into memory that was reserved.
class Pen {
 public:
  explicit Pen(std::uint8_t* at) : at_(at) {}

  void varint(std::int64_t value) {
    std::uint64_t raw = zigzag(value);
    for (; raw >= 0x80; raw >>= 7) *at_++ = static_cast<std::uint8_t>(raw | 0x80);
    *at_++ = static_cast<std::uint8_t>(raw);
  }
  void byte(std::uint8_t value) { *at_++ = value; }
  void field(const Nullable& field) {
    varint(length_of(field));
    if (field.bytes.empty()) return;
    std::memcpy(at_, field.bytes.data(), field.bytes.size());
    at_ += field.bytes.size();
  }
  const std::uint8_t* at() const { return at_; }

 private:
  std::uint8_t* at_;
};

}  // namespace

std::size_t GrowingBatch::size_max(const NewRecord& record) {
  return varint_size_max + 1 + varlong_size_max + varint_size_max + size_of(record.key) + size_of(record.value) +
         size_of_headers(record);
}

void GrowingBatch::reserve(std::size_t more) {
  const std::size_t wanted = size_ + more;
  if (wanted <= bytes_.size()) return;
  Slice larger = Slice::allocate(std::max({wanted, bytes_.size() * 2, std::min(expected_, first_allocation_max)}));
  if (count_ > 0) std::memcpy(larger.writable().data(), bytes_.data(), size_);
  bytes_ = std::move(larger);
}

void GrowingBatch::append(const NewRecord& record) {
  HW_CHECK(!sealed_);
  if (count_ == 0) base_timestamp_ = record.timestamp;
  const auto timestamp_delta = static_cast<std::int64_t>(static_cast<std::uint64_t>(record.timestamp) -
                                                         static_cast<std::uint64_t>(base_timestamp_));
  const std::size_t body = 1 + varint_size(timestamp_delta) + varint_size(count_) + size_of(record.key) +
                           size_of(record.value) + size_of_headers(record);
  HW_CHECK(body <= INT32_MAX);
  reserve(varint_size_max + body);
  max_timestamp_ = std::max(max_timestamp_, record.timestamp);

  Pen pen(bytes_.writable().data() + size_);
  pen.varint(static_cast<std::int64_t>(body));
  pen.byte(0);  // record attributes: none exist
  pen.varint(timestamp_delta);
  pen.varint(count_);
  pen.field(record.key);
  pen.field(record.value);
  pen.varint(static_cast<std::int64_t>(record.headers.size()));
  for (const Header& header : record.headers) {
    pen.field(Nullable::of(header.key));
    pen.field(header.value);
  }
  size_ = static_cast<std::size_t>(pen.at() - bytes_.data());
  ++count_;
}

void GrowingBatch::compress(const BatchOptions& options) {
  std::vector<std::uint8_t> packed(batch_header_size);
  const auto compressor =
      compress::make_compressor(compressed_with(options.codec), options.levels, packed, options.shelf);
  compressor->write(bytes_.view().subspan(batch_header_size, size_ - batch_header_size));
  compressor->finish();
  size_ = packed.size();
  bytes_ = Slice::copy_of(packed);
}

Slice GrowingBatch::seal(const BatchOptions& options) {
  HW_CHECK(count_ > 0);
  if (!sealed_) codec_ = options.codec;
  if (!sealed_ && codec_ != Codec::none) compress(options);
  sealed_ = true;
  // A former attempt may still be on its way out.
  if (!bytes_.sole_owner()) bytes_ = Slice::copy_of(bytes_.view().first(size_));
  BatchOptions own = options;
  own.codec = codec_;
  write_batch_header(bytes_.writable().first(size_), own,
                     {.last_offset_delta = count_ - 1,
                      .record_count = count_,
                      .base_timestamp = base_timestamp_,
                      .max_timestamp = max_timestamp_});
  return bytes_.part(0, size_);
}

}  // namespace highwater::records
