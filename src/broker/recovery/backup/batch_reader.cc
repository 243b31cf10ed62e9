#include "broker/recovery/backup/batch_reader.h"

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::node::backup {

namespace {

constexpr std::uint64_t read_ahead_bytes = std::uint64_t{1} << 20;

}  // namespace

Result<void> BatchReader::load(std::uint64_t bytes) {
  if (rest_.size() >= bytes || bytes > end_ - position_) return {};
  buffer_.resize(std::min(std::max(bytes, read_ahead_bytes), end_ - position_));
  HW_ASSIGN(rest_, file_.read(position_, buffer_));
  return {};
}

Result<std::optional<records::RawBatch>> BatchReader::next() {
  HW_TRY(load(records::log_overhead));
  if (rest_.size() < records::log_overhead) return std::nullopt;
  const auto length = records::load_be<std::uint32_t>(rest_.data() + records::header::length);
  HW_TRY(load(records::log_overhead + length));
  const auto batch = records::BatchScanner(rest_).next();
  if (!batch.has_value() || (batch->is_current() && !batch->has_header())) return std::nullopt;
  rest_ = rest_.subspan(batch->bytes.size());
  position_ += batch->bytes.size();
  return batch;
}

}  // namespace highwater::node::backup
