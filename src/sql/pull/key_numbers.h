// Numbers the distinct keys of a grouping or a join from 0, in the order in which they come. It allocates nothing for a
// single key, and looks one up without a copy.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "sql/pull/sorted_rows.h"

namespace highwater::sql {

inline std::size_t hash_of_row(RowView row) {
  std::size_t hash = 0;
  for (const Value& value : row) hash = (hash * 0x9e3779b97f4a7c15) + value.hash();
  return hash;
}

// A query's memory limits the keys to far fewer than 2^32.
class KeyNumbers {
 public:
  explicit KeyNumbers(std::size_t width) : width_(width) {}

  std::size_t size() const { return size_; }
  RowView key(std::size_t number) const { return RowView(keys_).subspan(number * width_, width_); }

  std::optional<std::size_t> find(RowView wanted) const {
    const Bucket& bucket = buckets_[place_of(wanted, static_cast<std::uint32_t>(hash_of_row(wanted)))];
    return bucket.number != empty ? std::optional<std::size_t>(bucket.number) : std::nullopt;
  }

  // Also returns whether the key is new.
  std::pair<std::size_t, bool> add(RowView added) {
    const auto hash = static_cast<std::uint32_t>(hash_of_row(added));
    Bucket& bucket = buckets_[place_of(added, hash)];
    if (bucket.number != empty) return {bucket.number, false};
    bucket = {hash, static_cast<std::uint32_t>(size_)};
    keys_.insert(keys_.end(), added.begin(), added.end());
    if (2 * ++size_ > buckets_.size()) grow();
    return {size_ - 1, true};
  }

 private:
  static constexpr std::uint32_t empty = UINT32_MAX;

  struct Bucket {
    std::uint32_t hash = 0;
    std::uint32_t number = empty;
  };

  std::size_t wrapped(std::size_t place) const { return place & (buckets_.size() - 1); }

  // Of the key's bucket, or of the empty one that it would take.
  std::size_t place_of(RowView wanted, std::uint32_t hash) const {
    for (std::size_t place = wrapped(hash);; place = wrapped(place + 1)) {
      const Bucket& bucket = buckets_[place];
      if (bucket.number == empty || (bucket.hash == hash && std::ranges::equal(key(bucket.number), wanted)))
        return place;
    }
  }

  void grow() {
    for (const Bucket& bucket : std::exchange(buckets_, std::vector<Bucket>(2 * buckets_.size()))) {
      if (bucket.number == empty) continue;
      std::size_t place = wrapped(bucket.hash);
      while (buckets_[place].number != empty) place = wrapped(place + 1);
      buckets_[place] = bucket;
    }
  }

  std::size_t width_;
  std::size_t size_ = 0;
  Row keys_;
  std::vector<Bucket> buckets_ = std::vector<Bucket>(8);  // a power of two; at least half are empty
};

}  // namespace highwater::sql
