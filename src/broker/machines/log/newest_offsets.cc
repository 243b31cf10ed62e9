#include "broker/machines/log/newest_offsets.h"

#include <xxhash.h>

#include <algorithm>
#include <cmath>

namespace highwater::log {
namespace {

// A place is found by 32 bits of the hash.
constexpr std::uint64_t entries_max = UINT32_MAX;

}  // namespace

NewestOffsets::NewestOffsets(const Limits& limits, std::uint64_t keys_max, std::uint64_t seed) : seed_(seed) {
  const double load = std::clamp(limits.load_factor, 0.01, 0.99);
  const auto allowed = std::clamp<std::uint64_t>(limits.bytes / sizeof(Entry), 2, entries_max);
  const double wanted = std::ceil(static_cast<double>(std::max<std::uint64_t>(keys_max, 1)) / load) + 1;
  const auto count = wanted < static_cast<double>(allowed) ? static_cast<std::uint64_t>(wanted) : allowed;
  entries_.resize(static_cast<std::size_t>(count));
  // One entry stays free, so that every search ends.
  room_ = std::clamp<std::size_t>(static_cast<std::size_t>(static_cast<double>(count) * load), 1, entries_.size() - 1);
}

// Who may write to a topic may replace what any of its keys says, so nothing is won by keys whose hashes are equal.
NewestOffsets::Hash NewestOffsets::hash_of(ByteView key) const {
  const XXH128_hash_t hash = XXH3_128bits_withSeed(key.data(), key.size(), seed_);
  return {hash.low64, hash.high64};
}

std::size_t NewestOffsets::place_of(const Hash& hash) const {
  std::size_t at = first_place_of(hash);
  while (entries_[at].end != 0 && entries_[at].hash != hash) at = at + 1 == entries_.size() ? 0 : at + 1;
  return at;
}

bool NewestOffsets::note(const Hash& key, Offset offset) {
  Entry& entry = entries_[place_of(key)];
  if (entry.end == 0) {
    if (size_ == room_) return false;
    ++size_;
    entry.hash = key;
  }
  entry.end = covered_end_ = offset + 1;
  return true;
}

Offset NewestOffsets::find(const Hash& key) const {
  const Entry& entry = entries_[place_of(key)];
  return entry.end == 0 ? no_offset : entry.end - 1;
}

}  // namespace highwater::log
