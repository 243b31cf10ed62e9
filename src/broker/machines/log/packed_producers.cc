#include "broker/machines/log/packed_producers.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <span>

#include "common/protocol/records/varint.h"

namespace highwater::log {
namespace {

// A lookup scans one page, and each page costs about 100 bytes.
constexpr std::size_t page_entries_max = 64;
// Room for the further batches of a producer that goes on, so that its next writes need no allocation.
constexpr std::size_t growth_bytes = 64;

// An entry is its length in one byte, the id, these flags, and the fields that the flags do not imply.
constexpr unsigned batch_count_mask = 0x07;
constexpr unsigned has_epoch = 0x08;
constexpr unsigned has_transaction_fields = 0x10;
constexpr unsigned has_own_timestamp = 0x20;  // it is not that of the last batch
constexpr unsigned has_sequences = 0x40;      // some batch is more than the record of sequence 0
constexpr std::size_t entry_bytes_max = 256;
static_assert(cached_batches_max <= batch_count_mask);
static_assert(2 + (6 * records::varlong_size_max) +
                  (cached_batches_max * 2 * (records::varlong_size_max + records::varint_size_max)) <
              entry_bytes_max);

// Deltas wrap around, because ids and timestamps are whatever a client sent.
class DeltaWriter {
 public:
  void add(std::int64_t value, std::int64_t base = 0) {
    const auto delta = static_cast<std::int64_t>(static_cast<std::uint64_t>(value) - static_cast<std::uint64_t>(base));
    std::uint64_t raw = records::zigzag(delta);
    for (; raw >= 0x80; raw >>= 7) add_byte(raw | 0x80);
    add_byte(raw);
  }
  void add_byte(std::uint64_t byte) { bytes_[size_++] = static_cast<std::uint8_t>(byte); }
  ByteView finish() {
    bytes_[0] = static_cast<std::uint8_t>(size_);
    return {bytes_.data(), size_};
  }

 private:
  std::array<std::uint8_t, entry_bytes_max> bytes_{};
  std::size_t size_ = 1;
};

class DeltaReader {
 public:
  explicit DeltaReader(const std::uint8_t* entry) : at_(entry + 1), end_(entry + *entry) {}

  template <class Integer = std::int64_t>
  Integer take(std::int64_t base = 0) {
    std::int64_t delta = 0;
    at_ = records::read_varlong(at_, end_, delta);
    return static_cast<Integer>(static_cast<std::uint64_t>(base) + static_cast<std::uint64_t>(delta));
  }
  unsigned take_byte() { return *at_++; }

 private:
  const std::uint8_t* at_;
  const std::uint8_t* end_;
};

unsigned flags_of(const ProducerEntry& entry) {
  auto flags = static_cast<unsigned>(entry.batches().size());
  if (entry.epoch != 0) flags |= has_epoch;
  if (entry.coordinator_epoch != -1 || entry.txn_first_offset != no_offset || entry.marked_over != Instant{})
    flags |= has_transaction_fields;
  if (!entry.has_batches() || entry.batches().back().timestamp != entry.last_timestamp) flags |= has_own_timestamp;
  for (const CachedBatch& batch : entry.batches())
    if (batch.last_sequence != 0 || batch.offset_delta != 0) flags |= has_sequences;
  return flags;
}

}  // namespace

// Each entry is relative to the page's bases and not to its neighbor, so a change moves bytes but encodes only itself.
class PackedProducers::Page {
 public:
  explicit Page(const Item& first)
      : base_id_(first.first),
        base_offset_(first.second.last_offset()),
        base_timestamp_(first.second.last_timestamp),
        highest_id_(first.first) {}

  struct Place {
    std::size_t at = 0;
    std::size_t length = 0;  // 0: the producer is absent, and belongs at `at`
  };
  Place place_of(ProducerId producer) const {
    if (producer > highest_id_) return {.at = bytes_.size()};
    std::size_t at = 0;
    for (; at < bytes_.size(); at += bytes_[at]) {
      const ProducerId id = DeltaReader(&bytes_[at]).take(base_id_);
      if (id >= producer) return {.at = at, .length = id == producer ? bytes_[at] : std::size_t{0}};
    }
    return {.at = at};
  }

  std::size_t count() const { return count_; }
  bool is_end(Place place) const { return place.at == bytes_.size(); }

  ProducerEntry entry_at(std::size_t at) const {
    DeltaReader in(&bytes_[at]);
    in.take();
    ProducerEntry entry;
    const unsigned flags = in.take_byte();
    entry.epoch = (flags & has_epoch) != 0 ? in.take<std::int16_t>() : std::int16_t{0};
    if ((flags & has_transaction_fields) != 0) {
      entry.coordinator_epoch = in.take<std::int32_t>();
      entry.txn_first_offset = in.take();
      entry.marked_over.nanoseconds = in.take();
    }
    CachedBatch batch = base_batch();
    for (unsigned left = flags & batch_count_mask; left > 0; --left) {
      batch.last_offset = in.take(batch.last_offset);
      batch.timestamp = in.take(batch.timestamp);
      if ((flags & has_sequences) != 0) {
        batch.last_sequence = in.take<std::int32_t>(batch.last_sequence);
        batch.offset_delta = in.take<std::int32_t>();
      }
      entry.remember(batch);
    }
    entry.last_timestamp = (flags & has_own_timestamp) != 0 ? in.take(batch.timestamp) : batch.timestamp;
    return entry;
  }

  std::vector<Item> items() const {
    std::vector<Item> all;
    all.reserve(count_ + 1);
    for (std::size_t at = 0; at < bytes_.size(); at += bytes_[at])
      all.emplace_back(DeltaReader(&bytes_[at]).take(base_id_), entry_at(at));
    return all;
  }

  void put(Place place, ProducerId producer, const ProducerEntry& entry) {
    DeltaWriter out;
    encode(producer, entry, out);
    const ByteView encoded = out.finish();
    const std::size_t size = bytes_.size() - place.length + encoded.size();
    if (size > bytes_.capacity()) bytes_.reserve(block_bytes(size + (place.length != 0 ? growth_bytes : 0)));
    resize_entry(place, encoded.size());
    std::ranges::copy(encoded, &bytes_[place.at]);
    if (place.length == 0) ++count_;
    highest_id_ = std::max(highest_id_, producer);
  }

  void erase(Place place) {
    resize_entry(place, 0);
    --count_;
    if (bytes_.size() < bytes_.capacity() / 4) bytes_.shrink_to_fit();
  }

 private:
  CachedBatch base_batch() const {
    return {.last_sequence = 0, .offset_delta = 0, .last_offset = base_offset_, .timestamp = base_timestamp_};
  }

  void encode(ProducerId producer, const ProducerEntry& entry, DeltaWriter& out) const {
    const unsigned flags = flags_of(entry);
    out.add(producer, base_id_);
    out.add_byte(flags);
    if ((flags & has_epoch) != 0) out.add(entry.epoch);
    if ((flags & has_transaction_fields) != 0) {
      out.add(entry.coordinator_epoch);
      out.add(entry.txn_first_offset);
      out.add(entry.marked_over.nanoseconds);
    }
    CachedBatch before = base_batch();
    for (const CachedBatch& batch : entry.batches()) {
      out.add(batch.last_offset, before.last_offset);
      out.add(batch.timestamp, before.timestamp);
      if ((flags & has_sequences) != 0) {
        out.add(batch.last_sequence, before.last_sequence);
        out.add(batch.offset_delta);
      }
      before = batch;
    }
    if ((flags & has_own_timestamp) != 0) out.add(entry.last_timestamp, before.timestamp);
  }

  // vector::insert() would move the bytes one by one, because the allocator is not the standard one.
  void resize_entry(Place place, std::size_t length) {
    if (length == place.length) return;
    const std::size_t behind = bytes_.size() - place.at - place.length;
    if (length > place.length) bytes_.resize(place.at + length + behind);
    std::memmove(bytes_.data() + place.at + length, bytes_.data() + place.at + place.length, behind);
    bytes_.resize(place.at + length + behind);
  }

  ProducerId base_id_;
  Offset base_offset_;
  std::int64_t base_timestamp_;
  ProducerId highest_id_;  // no entry has a higher one
  std::size_t count_ = 0;
  CountedVector<StateKind::producers, std::uint8_t> bytes_;
};

// The first slot also takes the ids below it.
std::size_t PackedProducers::slot_of(ProducerId producer) const {
  const auto after = std::ranges::upper_bound(slots_, producer, {}, &Slot::lowest);
  return after == slots_.begin() ? 0 : static_cast<std::size_t>(after - slots_.begin()) - 1;
}

PackedProducers::Page& PackedProducers::own_page(std::size_t slot) {
  std::shared_ptr<Page>& page = slots_[slot].page;
  if (page.use_count() > 1) page = std::allocate_shared<Page>(Counted<Page, StateKind::producers>(), *page);
  return *page;
}

PackedProducers::Slot PackedProducers::make_slot(std::span<const Item> items) {
  auto page = std::allocate_shared<Page>(Counted<Page, StateKind::producers>(), items.front());
  for (const auto& [producer, entry] : items) page->put(page->place_of(producer), producer, entry);
  return {.lowest = items.front().first, .page = std::move(page)};
}

std::optional<ProducerEntry> PackedProducers::find(ProducerId producer) const {
  if (slots_.empty()) return std::nullopt;
  const Page& page = *slots_[slot_of(producer)].page;
  const Page::Place place = page.place_of(producer);
  if (place.length == 0) return std::nullopt;
  return page.entry_at(place.at);
}

void PackedProducers::put(ProducerId producer, const ProducerEntry& entry) {
  if (slots_.empty()) {
    slots_.push_back(make_slot(std::array{Item(producer, entry)}));
    ++size_;
    return;
  }
  const std::size_t slot = slot_of(producer);
  const Page& page = *slots_[slot].page;
  const Page::Place place = page.place_of(producer);
  if (place.length == 0) ++size_;
  if (place.length != 0 || page.count() < page_entries_max) {
    own_page(slot).put(place, producer, entry);
    slots_[slot].lowest = std::min(slots_[slot].lowest, producer);
    return;
  }
  // New ids mostly ascend, so a page is not split for one that follows it.
  const auto next = slots_.begin() + static_cast<std::ptrdiff_t>(slot) + 1;
  if (page.is_end(place) && next != slots_.end() && next->page->count() < page_entries_max) {
    Page& following = own_page(slot + 1);
    following.put(following.place_of(producer), producer, entry);
    next->lowest = producer;
    return;
  }
  if (page.is_end(place)) {
    slots_.insert(next, make_slot(std::array{Item(producer, entry)}));
    return;
  }
  std::vector<Item> items = page.items();
  items.emplace(std::ranges::upper_bound(items, producer, {}, &Item::first), producer, entry);
  const std::size_t half = items.size() / 2;
  slots_[slot] = make_slot(std::span(items).first(half));
  slots_.insert(next, make_slot(std::span(items).subspan(half)));
}

void PackedProducers::erase(ProducerId producer) {
  if (slots_.empty()) return;
  const std::size_t slot = slot_of(producer);
  const Page::Place place = slots_[slot].page->place_of(producer);
  if (place.length == 0) return;
  --size_;
  if (slots_[slot].page->count() > 1) {
    own_page(slot).erase(place);
    return;
  }
  slots_.erase(slots_.begin() + static_cast<std::ptrdiff_t>(slot));
  if (slots_.size() <= slots_.capacity() / 4) slots_.shrink_to_fit();
}

std::vector<PackedProducers::Item> PackedProducers::page_items(std::size_t page) const {
  return slots_[page].page->items();
}

std::vector<PackedProducers::Item> PackedProducers::items_after(ProducerId after, std::size_t count_max) const {
  std::vector<Item> some;
  for (std::size_t page = slot_of(after); page < page_count() && some.size() < count_max; ++page)
    for (const Item& item : page_items(page))
      if (item.first > after && some.size() < count_max) some.push_back(item);
  return some;
}

}  // namespace highwater::log
