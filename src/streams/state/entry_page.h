// Copies of a store's entries in one buffer, so that its owner goes on while a slow reader visits them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "streams/state/encoding.h"

namespace highwater::streams {

// An entry where it lies.
struct EntryView {
  std::string_view key;
  Slot slot;
  std::int64_t timestamp = 0;
  std::string_view value;
};

// Its reader must end it long before it has 4 GiB.
class EntryPage {
 public:
  void clear() {
    entries_.clear();
    slots_.clear();
    used_ = 0;
  }

  void add(const EntryView& entry) {
    const std::size_t offset = used_;
    used_ += entry.key.size() + entry.value.size();
    if (used_ > bytes_.size()) bytes_.resize(std::max(used_, 2 * bytes_.size()));
    entry.key.copy(bytes_.data() + offset, entry.key.size());
    entry.value.copy(bytes_.data() + offset + entry.key.size(), entry.value.size());
    entries_.push_back(
        {entry.timestamp, static_cast<std::uint32_t>(offset + entry.key.size()), static_cast<std::uint32_t>(used_)});
    if (entry.slot == Slot()) return;
    slots_.resize(entries_.size());
    slots_.back() = entry.slot;
  }

  void shrink_to_fit() {
    bytes_.resize(used_);
    bytes_.shrink_to_fit();
    entries_.shrink_to_fit();
  }

  std::size_t size() const { return entries_.size(); }
  // After shrink_to_fit(), its memory.
  std::size_t bytes() const { return used_ + (entries_.size() * sizeof(Entry)); }

  EntryView operator[](std::size_t index) const {
    const Entry& entry = entries_[index];
    const std::uint32_t start = index > 0 ? entries_[index - 1].value_end : 0;
    return {{bytes_.data() + start, entry.key_end - start},
            index < slots_.size() ? slots_[index] : Slot(),
            entry.timestamp,
            {bytes_.data() + entry.key_end, entry.value_end - entry.key_end}};
  }

 private:
  struct Entry {
    std::int64_t timestamp = 0;
    std::uint32_t key_end = 0;
    std::uint32_t value_end = 0;
  };

  std::vector<Entry> entries_;
  std::vector<Slot> slots_;  // up to the last entry that has one
  std::string bytes_;
  std::size_t used_ = 0;
};

}  // namespace highwater::streams
