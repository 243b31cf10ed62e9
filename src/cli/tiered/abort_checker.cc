#include "cli/tiered/abort_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/machines/log/batch_facts.h"
#include "common/foundation/base/try.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::tools::tiered {
namespace {

constexpr std::uint64_t marker_bytes_max = 1024;

std::uint64_t size_of_batch(ByteView bytes) {
  return std::uint64_t{records::load_be<std::uint32_t>(&bytes[records::header::length])} + records::log_overhead;
}

}  // namespace

Result<void> AbortChecker::begin(const tiering::RemoteSegment& segment, ByteView index) {
  if (std::exchange(next_, {no_epoch, no_offset}) != segment.epochs.front()) open_.clear();
  end_ = {segment.epochs.back().epoch, segment.last_offset + 1};
  aborts_.clear();
  batch_.clear();
  skipped_bytes_ = 0;
  engine::TxnIndex decoded;
  if (!decoded.decode(index)) return failure("its transaction index cannot be read");
  for (const engine::AbortedTxn& txn : decoded.entries()) {
    if (txn.last_offset < segment.base_offset || txn.last_offset > segment.last_offset)
      return failure("its transaction index has an impossible entry");
    aborts_[txn.last_offset] = txn;
  }
  return {};
}

std::uint64_t AbortChecker::wanted_bytes() const {
  if (batch_.size() < records::size_up_to_magic || batch_[records::header::magic] != records::current_magic)
    return records::size_up_to_magic;
  const bool is_control = batch_.size() >= records::batch_header_size &&
                          (batch_[records::header::attributes + 1] & records::attribute::control) != 0;
  return is_control && size_of_batch(batch_) <= marker_bytes_max ? size_of_batch(batch_) : records::batch_header_size;
}

Result<void> AbortChecker::add(ByteView bytes) {
  while (!bytes.empty()) {
    const std::size_t count =
        std::min<std::uint64_t>(bytes.size(), skipped_bytes_ > 0 ? skipped_bytes_ : wanted_bytes() - batch_.size());
    if (skipped_bytes_ > 0) {
      skipped_bytes_ -= count;
    } else {
      batch_.insert(batch_.end(), bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(count));
    }
    bytes = bytes.subspan(count);
    if (batch_.size() < wanted_bytes()) continue;
    if (batch_[records::header::magic] == records::current_magic) HW_TRY(check_batch());
    skipped_bytes_ = size_of_batch(batch_) - batch_.size();
    batch_.clear();
  }
  return {};
}

// Compaction may have removed a transaction's records, or emptied its marker, so an entry need not have either.
Result<void> AbortChecker::check_batch() {
  const records::RawBatch raw{batch_, 0, records::current_magic};
  const auto offset = raw.first_field();
  const auto producer = records::load_be<ProducerId>(&batch_[records::header::producer_id]);
  const std::uint8_t attributes = batch_[records::header::attributes + 1];
  const auto entry = aborts_.find(offset);
  const auto contradiction = [offset] {
    return failure(fmt::format("its transaction index contradicts the batch at offset {}", offset));
  };
  if ((attributes & records::attribute::control) == 0) {
    if (entry != aborts_.end()) return contradiction();
    const bool has_records = size_of_batch(batch_) > records::batch_header_size;
    if ((attributes & records::attribute::transactional) != 0 && has_records) open_.try_emplace(producer, offset);
    return {};
  }
  const auto open = open_.extract(producer);
  const auto marker = batch_.size() == size_of_batch(batch_) ? log::facts_of(raw).marker : std::nullopt;
  if (!marker.has_value()) return {};
  const bool is_abort = marker->outcome == log::TxnOutcome::abort;
  if (entry == aborts_.end()) return is_abort && !open.empty() ? contradiction() : Result<void>();
  const engine::AbortedTxn& txn = entry->second;
  const auto is_passed = [&txn](const auto& other) { return other.second < txn.last_stable_offset; };
  if (!is_abort || txn.producer_id != producer || (!open.empty() && txn.first_offset > open.mapped()) ||
      std::ranges::any_of(open_, is_passed))
    return contradiction();
  return {};
}

}  // namespace highwater::tools::tiered
