// A map of bounded size that drops the entry which was used least recently.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <list>
#include <utility>

namespace highwater::schema {

template <class Key, class Value>
class LruMap {
 public:
  explicit LruMap(std::size_t capacity) : capacity_(capacity) {}

  // Counts as a use. Valid until the entry is dropped.
  Value* find(const Key& key) {
    const auto found = index_.find(key);
    if (found == index_.end()) return nullptr;
    entries_.splice(entries_.begin(), entries_, found->second);
    return &found->second->second;
  }
  void put(const Key& key, Value value) {
    erase(key);
    if (size() == capacity_) erase(Key(entries_.back().first));
    entries_.emplace_front(key, std::move(value));
    index_.emplace(key, entries_.begin());
  }
  void erase(const Key& key) {
    if (const auto node = index_.extract(key)) entries_.erase(node.mapped());
  }
  std::size_t size() const { return index_.size(); }

 private:
  using Entries = std::list<std::pair<Key, Value>>;

  std::size_t capacity_;                                        // at least 1
  Entries entries_;                                             // most recently used first
  absl::flat_hash_map<Key, typename Entries::iterator> index_;  // never iterated
};

}  // namespace highwater::schema
