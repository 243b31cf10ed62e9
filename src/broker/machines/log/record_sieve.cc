#include "broker/machines/log/record_sieve.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_check.h"
#include "common/protocol/records/legacy.h"
#include "common/protocol/records/record_reader.h"
#include "common/protocol/records/thinned_batch.h"

namespace highwater::log {

using records::BatchView;
using records::RawBatch;
using records::Record;
using records::RecordReader;
using Sifted = RecordSieve::Sifted;

namespace {

// Records whose keys are looked up at the same time.
constexpr std::size_t read_ahead_max = 64;

std::string_view text_of(records::RecordError error) {
  switch (error) {
    case records::RecordError::malformed:
      return "its records are malformed";
    case records::RecordError::undecodable:
      return "its records cannot be decompressed";
    case records::RecordError::records_remain:
      return "it has more records than its header declares";
    case records::RecordError::too_large:
      return "its records are too large";
    case records::RecordError::unknown_codec:
      return "its codec is unknown";
  }
  return "";
}

std::unexpected<Failure> unreadable(records::RecordError error) { return failure(std::string(text_of(error))); }

// What compaction writes gets a new checksum: damage must not get one too.
Result<void> check_whole(const RawBatch& batch) {
  const records::BatchFault fault = check_checksum(batch);
  if (fault == records::BatchFault::none) return {};
  if (fault == records::BatchFault::checksum) return failure("its checksum is wrong");
  return failure(batch.is_current() ? "it is shorter than a header" : "it is malformed");
}

CompactionTxns::Marker marker_in(BatchView batch) {
  return batch.record_count() == 0 ? CompactionTxns::Marker::emptied : CompactionTxns::Marker::present;
}

}  // namespace

records::ReadLimits RecordSieve::read_limits() const {
  return {.record_max = std::min(terms_.record_bytes_max, records::ReadLimits{}.record_max)};
}

RecordSieve::RecordFacts RecordSieve::record_facts(const Record& record) const {
  return {record.offset, record.key.present, record.value.present, keys_.hash_of(record.key.bytes)};
}

template <class Reader>
Result<void> RecordSieve::read_some(Reader& reader) {
  read_ahead_.clear();
  while (read_ahead_.size() < read_ahead_max) {
    const auto record = reader.next();
    if (!record && record.error() == records::RecordError::too_large &&
        terms_.record_bytes_max <= records::ReadLimits{}.record_max)
      return failure(Failure::Cause::invalid_value, "a record is larger than max.decompressed.message.bytes");
    if (!record) return unreadable(record.error());
    if (!record->has_value()) break;
    read_ahead_.push_back(record_facts(**record));
  }
  for (const RecordFacts& record : read_ahead_) keys_.prefetch(record.key);
  return {};
}

// -- the keys ---------------------------------------------------------------------------------------------------------

template <class Reader>
Result<RecordSieve::Room> RecordSieve::note_all(Reader&& reader) {
  do {
    if (auto read = read_some(reader); !read) return std::unexpected(std::move(read.error()));
    for (const RecordFacts& record : read_ahead_) {
      const bool counts = record.has_key && record.offset >= terms_.first_dirty;
      if (counts && !keys_.note(record.key, record.offset)) return Room::none;
    }
  } while (read_ahead_.size() == read_ahead_max);
  return Room::left;
}

Result<RecordSieve::Room> RecordSieve::note_keys(const RawBatch& batch) {
  if (auto whole = check_whole(batch); !whole) return std::unexpected(std::move(whole.error()));
  const BatchFacts facts = facts_of(batch);
  Result<Room> room = Room::left;
  if (!batch.is_current()) {
    room = note_all(records::LegacyReader(batch.bytes));
  } else if (facts.kind == BatchKind::control) {
    txns_.meet_control(facts, marker_in(batch.view()));
  } else if (!txns_.meet_data(facts)) {
    room = note_all(RecordReader(batch.view(), read_limits(), &shelf_));
  }
  if (room && *room == Room::left && facts.last_offset >= terms_.first_dirty) keys_.cover(facts.last_offset + 1);
  return room;
}

// -- what stays -------------------------------------------------------------------------------------------------------

RecordSieve::Judged RecordSieve::judge(BatchView batch, const BatchFacts& facts, Producers producers) {
  const bool is_control = facts.kind == BatchKind::control;
  const bool may_go = is_control ? txns_.meet_control(facts, marker_in(batch)) : txns_.meet_data(facts);
  const bool is_due = !is_control || (batch.has_delete_horizon() && batch.delete_horizon_ms() <= terms_.expiry_now.ms);
  Judged judged;
  judged.drops_records = may_go && is_due;
  judged.is_lone_marker = may_go && is_control;
  judged.stays_empty =
      (facts.has_producer_id() && producers == Producers::end_here) || facts.last_offset + 1 == terms_.end;
  return judged;
}

bool RecordSieve::is_newest(const RecordFacts& record) {
  if (record.offset >= keys_.covered_end()) return true;
  if (record.has_key) return record.offset >= keys_.find(record.key);
  ++counts_.without_key;
  return false;
}

bool RecordSieve::keeps(BatchView batch, const RecordFacts& record) {
  if (batch.is_control()) return true;
  if (!is_newest(record)) return false;
  if (record.has_value || record.offset >= keys_.covered_end()) return true;
  return !batch.has_delete_horizon() || terms_.expiry_now.ms < batch.delete_horizon_ms();
}

Result<Sifted> RecordSieve::sift(const RawBatch& batch, Producers producers) {
  if (auto whole = check_whole(batch); !whole) return std::unexpected(std::move(whole.error()));
  if (!batch.is_current()) return sift_legacy(batch);
  const BatchView view = batch.view();
  return sift_current(view, judge(view, facts_of(batch), producers));
}

Result<Sifted> RecordSieve::sift_current(BatchView batch, const Judged& judged) {
  stays_.clear();
  std::size_t kept = 0;
  bool has_tombstones = false;
  if (!judged.drops_records) {
    RecordReader reader(batch, read_limits(), &shelf_);
    do {
      if (auto read = read_some(reader); !read) return std::unexpected(std::move(read.error()));
      for (const RecordFacts& record : read_ahead_) {
        const bool stays = keeps(batch, record);
        stays_.push_back(stays);
        if (!stays) continue;
        ++kept;
        has_tombstones = has_tombstones || !record.has_value;
      }
    } while (read_ahead_.size() == read_ahead_max);
  }
  counts_.records += static_cast<std::uint64_t>(batch.record_count());
  counts_.kept += kept;
  if (kept == 0) {
    if (!judged.stays_empty) return Sifted{};
    if (batch.record_count() == 0) return Sifted{Sifted::Kind::unchanged, {}};
    return Sifted{Sifted::Kind::changed, records::emptied_batch(batch)};
  }
  const bool needs_horizon = (has_tombstones || judged.is_lone_marker) && !batch.has_delete_horizon();
  if (kept == stays_.size() && !needs_horizon) return Sifted{Sifted::Kind::unchanged, {}};
  const std::int64_t horizon = needs_horizon ? terms_.now.ms + terms_.delete_retention_ms : batch.delete_horizon_ms();
  records::ThinnedBatch thinned(batch, horizon, &shelf_);
  RecordReader reader(batch, {}, &shelf_);
  for (const bool stays : stays_) {
    const auto record = reader.next();
    if (!record || !record->has_value()) return failure("it changed between two reads");
    if (stays) thinned.keep(**record);
  }
  return Sifted{Sifted::Kind::changed, thinned.finish()};
}

// Written anew in today's format, each record at its offset. Its tombstones stay for delete.retention.ms from now on;
// Kafka asks when their file was changed last.
Result<Sifted> RecordSieve::sift_legacy(const RawBatch& batch) {
  records::LegacyReader reader(batch.bytes);
  std::optional<records::BatchBuilder> builder;
  Offset base = 0;
  Offset previous = no_offset;
  bool has_tombstones = false;
  for (;;) {
    const auto record = reader.next();
    if (!record) return unreadable(record.error());
    if (!record->has_value()) break;
    // Producers wrote the offsets within a wrapper.
    const Offset offset = (*record)->offset;
    if (offset <= previous || (builder.has_value() && offset - base > INT32_MAX))
      return failure("its records have invalid offsets");
    previous = offset;
    ++counts_.records;
    if (!is_newest(record_facts(**record))) continue;
    ++counts_.kept;
    has_tombstones = has_tombstones || !(*record)->value.present;
    const records::LegacyView entry(batch.bytes);
    if (!builder.has_value()) {
      base = offset;
      records::BatchOptions options;
      options.base_offset = base;
      options.codec = static_cast<records::Codec>(entry.codec_id());
      options.shelf = &shelf_;
      if (entry.timestamp_type() == records::TimestampType::log_append_time) {
        options.timestamp_type = records::TimestampType::log_append_time;
        options.log_append_time = entry.timestamp();
      }
      builder.emplace(options);
    }
    builder->append_copy(static_cast<std::int32_t>(offset - base), **record);
  }
  if (!builder.has_value()) return Sifted{};
  std::vector<std::uint8_t> bytes = builder->finish();
  if (!has_tombstones) return Sifted{Sifted::Kind::changed, std::move(bytes)};
  const BatchView whole(bytes);
  records::ThinnedBatch marked(whole, terms_.now.ms + terms_.delete_retention_ms, &shelf_);
  RecordReader again(whole, {}, &shelf_);
  for (;;) {
    const auto record = again.next();
    if (!record) return unreadable(record.error());
    if (!record->has_value()) break;
    marked.keep(**record);
  }
  return Sifted{Sifted::Kind::changed, marked.finish()};
}

}  // namespace highwater::log
