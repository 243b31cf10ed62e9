#include "broker/recovery/backup/batch_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::node::backup {

Result<void> BatchReader::load(std::uint64_t bytes) {
  if (rest_.size() >= bytes || bytes > end_ - position_) return {};
  if (!rest_.empty()) std::memmove(buffer_.data(), rest_.data(), rest_.size());
  for (std::size_t filled = rest_.size(); filled < bytes; filled = rest_.size()) {
    const std::size_t size = std::min<std::uint64_t>(read_bytes_, end_ - position_ - filled);
    buffer_.resize(std::max(buffer_.size(), filled + size));
    HW_ASSIGN(const ByteView more, source_.read(position_ + filled, MutableBytes(buffer_).subspan(filled, size)));
    rest_ = ByteView(buffer_).first(filled + more.size());
    if (more.size() < size) break;
  }
  return {};
}

Result<std::optional<records::RawBatch>> BatchReader::next(std::size_t header_bytes) {
  HW_TRY(load(records::log_overhead));
  if (rest_.size() < records::log_overhead) return std::nullopt;
  const auto length = records::load_be<std::uint32_t>(rest_.data() + records::header::length);
  HW_TRY(load(records::log_overhead + length));
  auto batch = records::BatchScanner(rest_).next();
  if (!batch.has_value() || (batch->is_current() && batch->bytes.size() < header_bytes)) return std::nullopt;
  rest_ = rest_.subspan(batch->bytes.size());
  batch->position = std::exchange(position_, position_ + batch->bytes.size());
  return batch;
}

}  // namespace highwater::node::backup
