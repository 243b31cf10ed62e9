// The newest offset of each key in the dirty part of a log, in memory of a fixed size. Keys are not kept but told apart
// by 128 bits of a hash, as in Kafka's SkimpyOffsetMap: an entry takes 24 bytes however long its key is.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/large_pages.h"

namespace highwater::log {

class NewestOffsets {
 public:
  // What log.cleaner.dedupe.buffer.size and log.cleaner.io.buffer.load.factor allow.
  struct Limits {
    std::uint64_t bytes = 0;
    double load_factor = 0.9;
  };
  // For at most `keys_max` keys; more is never taken than that needs. There is room for one at least.
  NewestOffsets(const Limits& limits, std::uint64_t keys_max, std::uint64_t seed);

  struct Hash {
    std::uint64_t low;
    std::uint64_t high;
    bool operator==(const Hash&) const = default;
  };
  Hash hash_of(ByteView key) const;
  // Makes the processor load the key's entry. The table is larger than the processor's caches, and note() and find()
  // spend most of their time waiting for memory. A caller with many keys prefetches several before it looks up the
  // first.
  void prefetch(const Hash& key) const { __builtin_prefetch(&entries_[first_place_of(key)]); }

  // Offsets of one key rise. False when there is no room: nothing was noted.
  bool note(const Hash& key, Offset offset);
  bool note(ByteView key, Offset offset) { return note(hash_of(key), offset); }
  // no_offset for a key that was not noted.
  Offset find(const Hash& key) const;
  Offset find(ByteView key) const { return find(hash_of(key)); }

  // Everything below `end` was looked at, keys or not. note() moves it too.
  void cover(Offset end) { covered_end_ = end; }
  Offset covered_end() const { return covered_end_; }

  std::size_t size() const { return size_; }
  std::size_t room() const { return room_; }
  double utilization() const { return static_cast<double>(size_) / static_cast<double>(entries_.size()); }

 private:
  struct Entry {
    Hash hash;
    Offset end;  // offset + 1; 0: free
  };

  // Where the search for a hash begins.
  std::size_t first_place_of(const Hash& hash) const {
    return static_cast<std::size_t>((hash.high >> 32) * entries_.size() >> 32);
  }
  // Where the hash stands, or the free entry where it would.
  std::size_t place_of(const Hash& hash) const;

  std::vector<Entry, LargePages<Entry>> entries_;
  std::size_t room_;
  std::size_t size_ = 0;
  std::uint64_t seed_;
  Offset covered_end_ = 0;
};

}  // namespace highwater::log
