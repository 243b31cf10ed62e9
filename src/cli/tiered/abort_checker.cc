#include "cli/tiered/abort_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/log/batch_facts.h"

namespace highwater::tools::tiered {

Result<void> AbortChecker::begin(const tiering::RemoteSegment& segment, ByteView index) {
  if (std::exchange(next_, {no_epoch, no_offset}) != segment.epochs.front()) open_.clear();
  end_ = {segment.epochs.back().epoch, segment.last_offset + 1};
  aborts_.clear();
  engine::TxnIndex decoded;
  if (!decoded.decode(index)) return failure("its transaction index cannot be read");
  for (const engine::AbortedTxn& txn : decoded.entries()) {
    if (txn.last_offset < segment.base_offset || txn.last_offset > segment.last_offset)
      return failure("its transaction index has an impossible entry");
    aborts_[txn.last_offset] = txn;
  }
  return {};
}

// Compaction may have removed a transaction's records, or emptied its marker, so an entry need not have either.
Result<void> AbortChecker::add(const records::RawBatch& batch) {
  if (!batch.is_current()) return {};
  const records::BatchView view = batch.view();
  const Offset offset = view.base_offset();
  const ProducerId producer = view.producer_id();
  const auto entry = aborts_.find(offset);
  const auto contradiction = [offset] {
    return failure(fmt::format("its transaction index contradicts the batch at offset {}", offset));
  };
  if (!view.is_control()) {
    if (entry != aborts_.end()) return contradiction();
    const bool has_records = view.size() > records::batch_header_size;
    if (view.is_transactional() && has_records) open_.try_emplace(producer, offset);
    return {};
  }
  const auto open = open_.extract(producer);
  const auto marker = log::facts_of(batch).marker;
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
