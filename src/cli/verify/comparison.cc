#include "cli/verify/comparison.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "common/protocol/records/batch_check.h"
#include "common/protocol/records/legacy.h"
#include "common/protocol/records/record_reader.h"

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
bool add_records(Reader& reader, Epoch epoch, const LogEntry& of_batch, std::deque<LogEntry>& entries) {
  for (;;) {
    const auto next = reader.next();
    if (!next.has_value()) return false;
    if (!next->has_value()) return true;
    const records::Record& record = **next;
    const bool may_vanish = of_batch.may_vanish || !record.key.present || !record.value.present;
    entries.push_back({record.offset, digest_of(record, epoch), hash_of(record.key.bytes), may_vanish,
                       of_batch.overwrites, of_batch.visibility});
  }
}

std::string lacks(NodeId broker, Offset offset) { return fmt::format("broker {} lacks offset {}", broker, offset); }

}  // namespace

bool add_entries(const records::RawBatch& batch, Compaction compaction, AbortFilter* filter,
                 std::deque<LogEntry>& entries) {
  if (!has_valid_checksum(batch)) return false;
  if (!batch.is_current()) {
    records::LegacyReader reader(batch.bytes);
    if (compaction == Compaction::on) return add_records(reader, no_epoch, {}, entries);
    entries.push_back({.offset = batch.first_field(), .digest = hash_of(batch.bytes)});
    return true;
  }
  const records::BatchView view = batch.view();
  Visibility visibility = view.is_transactional() ? Visibility::unknown : Visibility::shown;
  if (filter != nullptr) visibility = filter->next(batch);
  if (compaction == Compaction::off) {
    entries.push_back({.offset = view.last_offset(), .digest = hash_of(batch.bytes), .visibility = visibility});
    return true;
  }
  const LogEntry of_batch{.may_vanish = view.is_control() || visibility != Visibility::shown,
                          .overwrites = !view.is_control() && visibility != Visibility::aborted,
                          .visibility = visibility};
  records::RecordReader reader(view);
  return add_records(reader, view.leader_epoch(), of_batch, entries);
}

std::optional<std::string> ReplicaComparison::compare(std::span<const Held> replicas) {
  const Held& first = *std::ranges::find_if(replicas, [](const Held& held) { return held.entry.has_value(); });
  const LogEntry entry = first.entry.value_or(LogEntry{});
  if (entry.overwrites) unexplained_.erase(entry.key);
  std::vector<std::string> differences;
  for (const Held& other : replicas) {
    if (!other.entry.has_value()) {
      if (compaction_ == Compaction::off) differences.push_back(lacks(other.broker, entry.offset));
      if (compaction_ == Compaction::on && !entry.may_vanish) unexplained_[entry.key] = {entry.offset, other.broker};
    } else if (other.entry->digest != entry.digest) {
      differences.push_back(
          fmt::format("brokers {} and {} differ at offset {}", first.broker, other.broker, entry.offset));
    } else if (other.entry->visibility != entry.visibility && other.entry->visibility != Visibility::unknown &&
               entry.visibility != Visibility::unknown) {
      const bool is_first = entry.visibility == Visibility::aborted;
      differences.push_back(fmt::format("offset {} is aborted on broker {} but not on broker {}", entry.offset,
                                        is_first ? first.broker : other.broker,
                                        is_first ? other.broker : first.broker));
    }
  }
  if (!differences.empty()) return fmt::format("{}", fmt::join(differences, "; "));
  if (unexplained_.size() <= unexplained_max) return std::nullopt;
  return fmt::format("more than {} keys are compacted on some replicas only, too many to compare; try again later",
                     unexplained_max);
}

std::optional<std::string> ReplicaComparison::unexplained() const {
  const auto first = std::ranges::min_element(unexplained_, {}, [](const auto& one) { return one.second.offset; });
  if (first == unexplained_.end()) return std::nullopt;
  return lacks(first->second.broker, first->second.offset);
}

}  // namespace highwater::tools
