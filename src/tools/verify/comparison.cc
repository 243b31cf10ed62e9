#include "tools/verify/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "protocol/records/legacy.h"
#include "protocol/records/record_reader.h"

namespace highwater::tools {

namespace {

std::uint64_t hash_of(ByteView bytes) { return std::hash<std::string_view>()(as_text(bytes)); }

std::uint64_t digest_of(const records::Record& record, Epoch epoch) {
  constexpr std::uint64_t prime = 0x100000001b3;
  std::uint64_t digest = 0;
  for (const std::uint64_t part :
       {hash_of(record.key.bytes), hash_of(record.value.bytes), std::uint64_t{record.value.present},
        hash_of(record.headers), static_cast<std::uint64_t>(record.timestamp), static_cast<std::uint64_t>(epoch)})
    digest = (digest ^ part) * prime;
  return digest;
}

template <class Reader>
bool add_records(Reader& reader, Epoch epoch, bool is_transactional, std::deque<LogEntry>& entries) {
  for (;;) {
    const auto next = reader.next();
    if (!next.has_value()) return false;
    if (!next->has_value()) return true;
    const records::Record& record = **next;
    const bool may_vanish = is_transactional || !record.key.present || !record.value.present;
    entries.push_back({record.offset, digest_of(record, epoch), hash_of(record.key.bytes), may_vanish});
  }
}

std::string lacks(NodeId broker, Offset offset) { return fmt::format("broker {} lacks offset {}", broker, offset); }

}  // namespace

bool add_entries(const records::RawBatch& batch, Compaction compaction, std::deque<LogEntry>& entries) {
  if (!batch.is_current()) {
    const records::LegacyView entry(batch.bytes);
    if (!entry.well_formed() || !entry.crc_ok()) return false;
    records::LegacyReader reader(batch.bytes);
    if (compaction == Compaction::on) return add_records(reader, no_epoch, false, entries);
    entries.push_back({.offset = entry.last_offset(), .digest = hash_of(batch.bytes)});
    return true;
  }
  if (!batch.has_header() || !batch.view().crc_ok()) return false;
  const records::BatchView view = batch.view();
  if (compaction == Compaction::off) {
    entries.push_back({.offset = view.last_offset(), .digest = hash_of(batch.bytes)});
    return true;
  }
  records::RecordReader reader(view);
  return add_records(reader, view.leader_epoch(), view.is_transactional() || view.is_control(), entries);
}

std::optional<std::string> ReplicaComparison::compare(std::span<const Held> replicas) {
  const Held& first = *std::ranges::find_if(replicas, [](const Held& held) { return held.entry.has_value(); });
  const LogEntry entry = first.entry.value_or(LogEntry{});
  unexplained_.erase(entry.key);
  for (const Held& other : replicas) {
    if (other.entry.has_value()) {
      if (other.entry->digest == entry.digest) continue;
      return fmt::format("brokers {} and {} differ at offset {}", first.broker, other.broker, entry.offset);
    }
    if (compaction_ == Compaction::off) return lacks(other.broker, entry.offset);
    if (!entry.may_vanish) unexplained_[entry.key] = {entry.offset, other.broker};
  }
  if (unexplained_.size() <= unexplained_max) return std::nullopt;
  return fmt::format("more than {} keys are compacted on some replicas only; try again later", unexplained_max);
}

std::optional<std::string> ReplicaComparison::unexplained() const {
  const auto first = std::ranges::min_element(unexplained_, {}, [](const auto& one) { return one.second.offset; });
  if (first == unexplained_.end()) return std::nullopt;
  return lacks(first->second.broker, first->second.offset);
}

}  // namespace highwater::tools
