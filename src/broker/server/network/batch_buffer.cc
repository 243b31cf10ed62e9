#include "broker/server/network/batch_buffer.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/commit/large_block.h"
#include "broker/server/network/request_header.h"
#include "common/foundation/base/check.h"
#include "common/foundation/wire/form.h"
#include "common/foundation/wire/reader.h"
#include "common/io/file.h"
#include "common/protocol/api/api_table.h"
#include "common/protocol/api/versions.h"

namespace highwater::server {
namespace {

// A smaller batch is not worth a read of its own; a larger one could leave more than half of a block unused.
constexpr std::size_t batches_per_block_max = 64;
constexpr std::size_t batches_per_block_min = 2;
// The tagged fields behind the records.
constexpr std::size_t trailer_bytes_max = 64;

struct RecordsField {
  wire::Form form = wire::Form::classic;
  std::size_t length_at = 0;
  std::size_t bytes_at = 0;
  std::size_t length = 0;
};

// Of a Produce request with one partition, from the first bytes of its frame.
std::optional<RecordsField> find_only_records(ByteView begun) {
  const std::optional<RequestHeader> header = read_request_header(begun);
  if (!header || !header->version_known || header->api->key != api::ApiKey::produce) return std::nullopt;
  const wire::Form form = header->version >= header->api->flexible_from ? wire::Form::compact : wire::Form::classic;
  wire::Reader reader(begun.subspan(header->size));
  const auto read_length = [&] {
    return form == wire::Form::compact ? std::int64_t{reader.uvarint()} - 1 : std::int64_t{reader.i32()};
  };
  reader.nullable_text(form);  // transactional id
  reader.i16();                // acks
  reader.i32();                // timeout
  if (read_length() != 1) return std::nullopt;
  if (api::produce_uses_topic_ids(header->version)) {
    reader.uuid();
  } else {
    reader.text(form);
  }
  if (read_length() != 1) return std::nullopt;
  reader.i32();  // partition
  const std::size_t length_at = begun.size() - reader.remaining();
  const std::int64_t length = read_length();
  if (!reader.ok() || length < 0) return std::nullopt;
  return RecordsField{form, length_at, begun.size() - reader.remaining(), static_cast<std::size_t>(length)};
}

}  // namespace

void BatchBuffer::set_plan(BatchPlan plan) {
  plan_ = plan;
  if (plan_.block_bytes == 0 && !is_receiving()) block_ = {};
}

bool BatchBuffer::begin(ByteView begun, std::size_t frame_bytes) {
  HW_CHECK(!is_receiving() && begun.size() < frame_bytes);
  if (plan_.block_bytes == 0) return false;
  const std::optional<RecordsField> records = find_only_records(begun.first(std::min(begun.size(), lookahead_bytes)));
  if (!records || records->length < plan_.block_bytes / batches_per_block_max ||
      records->length > plan_.block_bytes / batches_per_block_min)
    return false;
  const std::size_t rest = frame_bytes - records->bytes_at;
  if (records->length > rest || rest - records->length > trailer_bytes_max) return false;

  frame_.assign(begun.data(), begun.data() + records->length_at);
  if (records->form == wire::Form::compact) {
    frame_.push_back(1);
  } else {
    frame_.resize(frame_.size() + sizeof(std::int32_t));
  }
  make_room(rest + lookahead_bytes);
  batch_end_ = batch_begin_ + records->length;
  frame_end_ = batch_begin_ + rest;
  const ByteView there = begun.subspan(records->bytes_at);
  std::ranges::copy(there, block_.writable().data() + batch_begin_);
  filled_ = batch_begin_ + there.size();
  return true;
}

// Moves `batch_begin_` to the next place that is aligned as the expected file position is.
void BatchBuffer::make_room(std::size_t bytes) {
  const std::uint64_t position = offset_ + plan_.shift;
  batch_begin_ += (position - batch_begin_) % io::direct_unit;
  if (batch_begin_ + bytes <= block_.size()) return;
  block_ = engine::allocate_large_block(plan_.block_bytes);
  batch_begin_ = position % io::direct_unit;
  HW_CHECK(batch_begin_ + bytes <= block_.size());
}

MutableBytes BatchBuffer::space() { return block_.writable().subspan(filled_, frame_end_ + lookahead_bytes - filled_); }

BatchBuffer::Received BatchBuffer::finish() {
  HW_CHECK(is_complete());
  frame_.insert(frame_.end(), block_.data() + batch_end_, block_.data() + frame_end_);
  const std::size_t length = batch_end_ - batch_begin_;
  Received received{Slice::copy_of(std::exchange(frame_, {})),
                    std::make_shared<DetachedBatch>(DetachedBatch{block_.part(batch_begin_, length), block_, offset_}),
                    Slice::copy_of(block_.view().subspan(frame_end_, filled_ - frame_end_))};
  offset_ += length;
  batch_begin_ = batch_end_;
  if (plan_.block_bytes == 0) block_ = {};
  return received;
}

}  // namespace highwater::server
