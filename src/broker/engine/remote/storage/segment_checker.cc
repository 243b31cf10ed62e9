#include "broker/engine/remote/storage/segment_checker.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::engine {

Result<void> SegmentChecker::add(ByteView bytes, const Visitor& visit) {
  while (!partial_.empty() && !bytes.empty()) {
    std::size_t size = records::log_overhead;
    if (partial_.size() >= size) size += records::load_be<std::uint32_t>(&partial_[records::header::length]);
    if (position_ + size > file_bytes_) return finish();
    const ByteView taken = bytes.first(std::min(bytes.size(), size - partial_.size()));
    partial_.insert(partial_.end(), taken.begin(), taken.end());
    bytes = bytes.subspan(taken.size());
    HW_ASSIGN(const ByteView rest, add_whole(partial_, visit));
    if (rest.empty()) partial_.clear();
  }
  HW_ASSIGN(const ByteView rest, add_whole(bytes, visit));
  partial_.insert(partial_.end(), rest.begin(), rest.end());
  return {};
}

Result<void> SegmentChecker::finish() const {
  if (!partial_.empty()) return damage("is truncated");
  return {};
}

Result<ByteView> SegmentChecker::add_whole(ByteView bytes, const Visitor& visit) {
  using records::BatchFault;
  records::BatchScanner scanner(bytes);
  while (const auto batch = scanner.next()) {
    const Offset delta = batch->has_header() ? std::max(batch->view().last_offset_delta(), 0) : 0;
    // A follower's segment may begin inside its first batch.
    const Offset lowest = position_ == 0 ? next_offset_ - delta : next_offset_;
    const BatchFault fault = check_batch(*batch, lowest, std::min<Offset>(end_offset_, INT64_MAX - 1) + 1);
    if (fault == BatchFault::checksum) return damage("has a wrong checksum");
    if (fault == BatchFault::no_header || fault == BatchFault::malformed) return damage("has an invalid length");
    if (fault != BatchFault::none) return damage("has an offset that is out of order");
    next_offset_ = batch->first_field() + delta + 1;
    position_ += batch->bytes.size();
    if (batch->is_current() && batch->view().is_transactional() && !batch->view().is_control())
      has_transactions_ = true;
    if (visit) visit(*batch);
  }
  if (scanner.end() == records::ScanEnd::unknown_magic) return damage("has an unknown magic byte");
  if (scanner.end() == records::ScanEnd::length_too_small) return damage("has an invalid length");
  return bytes.subspan(scanner.position());
}

std::unexpected<Failure> SegmentChecker::damage(std::string_view what) const {
  return failure(fmt::format("the batch at position {} {}", position_, what));
}

}  // namespace highwater::engine
