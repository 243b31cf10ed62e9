// The producers of one partition, sorted by id, at about 10 bytes for one that wrote a single batch. An idle producer
// cannot be evicted, because its retry would then be a duplicate, so entries are stored as varint deltas instead.
//
// A copy shares its pages with the original and never sees later changes, which makes it a cheap snapshot.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/machines/log/producer_entry.h"
#include "common/foundation/base/counted.h"

namespace highwater::log {

class PackedProducers {
 public:
  using Item = std::pair<ProducerId, ProducerEntry>;

  std::size_t size() const { return size_; }
  std::optional<ProducerEntry> find(ProducerId producer) const;
  void put(ProducerId producer, const ProducerEntry& entry);
  void erase(ProducerId producer);

  // For walks in order of id, during which nothing changes.
  std::size_t page_count() const { return slots_.size(); }
  std::vector<Item> page_items(std::size_t page) const;
  template <class Visit>
  void each(Visit visit) const {
    for (std::size_t page = 0; page < page_count(); ++page)
      for (const auto& [producer, entry] : page_items(page)) visit(producer, entry);
  }
  // The next so many producers above `after`: for walks that pause while producers come and go.
  std::vector<Item> items_after(ProducerId after, std::size_t count_max) const;

 private:
  class Page;
  struct Slot {
    ProducerId lowest = 0;
    std::shared_ptr<Page> page;
  };

  std::size_t slot_of(ProducerId producer) const;
  Page& own_page(std::size_t slot);
  static Slot make_slot(std::span<const Item> items);

  // Invariant: no page is empty, and its ids are at least its `lowest` and below that of the next slot.
  CountedVector<StateKind::producers, Slot> slots_;
  std::size_t size_ = 0;  // Invariant: the sum over all pages.
};

}  // namespace highwater::log
