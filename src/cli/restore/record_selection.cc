#include "cli/restore/record_selection.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "common/protocol/records/batch_builder.h"

namespace highwater::tools::topic_restore {
namespace {

bool has_no_records(const records::RawBatch& batch) { return batch.is_current() && batch.view().record_count() == 0; }

// Empty if no record lies below `end`.
std::vector<std::uint8_t> records_below(const records::RawBatch& batch, Offset end) {
  records::BatchOptions options;
  if (batch.is_current()) {
    options.codec = batch.view().codec();
    options.timestamp_type = batch.view().timestamp_type();
    options.log_append_time = batch.view().max_timestamp();
  }
  std::optional<records::BatchBuilder> builder;
  for_each_record(batch, [&](const records::Record& record) {
    if (record.offset >= end) return;
    if (!builder.has_value()) {
      options.base_offset = record.offset;
      builder.emplace(options);
    }
    builder->append_copy(static_cast<std::int32_t>(record.offset - options.base_offset), record);
  });
  return builder.has_value() ? builder->finish() : std::vector<std::uint8_t>();
}

}  // namespace

bool RecordSelection::add(const records::RawBatch& batch) {
  if (has_no_records(batch)) return true;
  const log::BatchFacts facts = log::facts_of(batch);
  if (std::exchange(next_, facts.last_offset + 1) < facts.base_offset) note_missing_offsets();
  const bool is_late = until_ms_ != INT64_MAX && facts.max_timestamp >= until_ms_;
  if (facts.kind != log::BatchKind::data) {
    if (is_late) end_ = facts.base_offset;
    if (!is_late) add_marker(facts);
    return !is_late;
  }
  std::int64_t count = batch.is_current() ? batch.view().record_count() : 0;
  if (is_late || !batch.is_current()) {
    count = 0;
    const bool is_decoded = for_each_record(batch, [&](const records::Record& record) {
      if (is_late && record.timestamp >= until_ms_) end_ = std::min(end_, record.offset);
      if (record.offset < end_) ++count;
    });
    if (is_late && !is_decoded && end_ == INT64_MAX) {
      end_ = facts.base_offset;
      return false;
    }
  }
  const Offset last = std::min(facts.last_offset, end_ - 1);
  if (count > 0) bytes_ += std::ssize(batch.bytes);
  if (facts.scope == log::BatchScope::transactional) {
    const Transaction begun{{facts.producer_id, facts.producer_epoch}, facts.base_offset};
    Transaction& transaction = open_.try_emplace(facts.producer_id, begun).first->second;
    transaction.last = facts.last_offset;
    transaction.records += count;
  } else {
    keep(last, count);
  }
  return end_ == INT64_MAX;
}

void RecordSelection::add_marker(const log::BatchFacts& marker) {
  if (!marker.marker.has_value()) return;
  const auto ended = open_.extract(marker.producer_id);
  if (ended.empty()) return;
  const Transaction& transaction = ended.mapped();
  if (marker.marker->outcome == log::TxnOutcome::abort) return leave_out(transaction);
  if (marker.producer_epoch == transaction.id.second) return keep(transaction.last, transaction.records);
  const Transaction earlier = std::exchange(last_commits_[marker.producer_id], transaction);
  keep(earlier.last, earlier.records);
}

void RecordSelection::keep(Offset last, std::int64_t records) {
  if (records > 0) records_end_ = std::max(records_end_, last + 1);
  records_ += records;
}

void RecordSelection::leave_out(const Transaction& transaction) {
  left_out_[{transaction.id.first, transaction.last}] = transaction.first;
}

void RecordSelection::give_up(const Transaction& transaction) {
  leave_out(transaction);
  undecided_.push_back(transaction);
}

void RecordSelection::interrupt(Interruption kind) {
  for (auto& [producer, transaction] : open_) transaction.spans_seam = true;
  has_seam_ = true;
  if (kind == Interruption::gap) note_missing_offsets();
}

// As long as every offset behind a seam has its record, no marker was removed there.
void RecordSelection::note_missing_offsets() {
  if (!std::exchange(has_seam_, false)) return;
  for (auto at = open_.begin(); at != open_.end();) {
    const Transaction& transaction = at->second;
    if (transaction.spans_seam) {
      last_torn_ = std::max(last_torn_, transaction.last);
      give_up(transaction);
    }
    at = transaction.spans_seam ? open_.erase(at) : std::next(at);
  }
}

std::set<TransactionId> RecordSelection::finish() {
  std::set<TransactionId> cut_short;
  for (const auto& [producer, transaction] : std::exchange(open_, {})) {
    if (end_ == INT64_MAX) {
      give_up(transaction);
    } else {
      leave_out(transaction);
      cut_short.insert(transaction.id);
    }
  }
  return cut_short;
}

void RecordSelection::settle(const std::set<TransactionId>& cut_short) {
  for (const auto& [producer, transaction] : std::exchange(last_commits_, {})) {
    if (cut_short.contains(transaction.id)) {
      leave_out(transaction);
    } else {
      keep(transaction.last, transaction.records);
    }
  }
}

ByteView RecordSelection::select(const records::RawBatch& batch, std::vector<std::uint8_t>& scratch) const {
  const log::BatchFacts facts = log::facts_of(batch);
  if (facts.kind != log::BatchKind::data || has_no_records(batch)) return {};
  if (facts.scope == log::BatchScope::transactional) {
    const auto next = left_out_.lower_bound({facts.producer_id, facts.last_offset});
    if (next != left_out_.end() && next->first.first == facts.producer_id && next->second <= facts.base_offset)
      return {};
  }
  if (facts.last_offset < end_) return batch.bytes;
  scratch = records_below(batch, end_);
  return scratch;
}

}  // namespace highwater::tools::topic_restore
