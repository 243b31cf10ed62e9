#include "broker/machines/group/offset_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace highwater::group {
namespace {

constexpr std::size_t chunk_size_max = 128;

}  // namespace

std::size_t OffsetTable::chunk_of(std::int32_t partition) const {
  if (chunks_.back().front().partition <= partition) return chunks_.size() - 1;
  const auto after =
      std::ranges::upper_bound(chunks_, partition, {}, [](const Chunk& chunk) { return chunk.front().partition; });
  return after == chunks_.begin() ? 0 : static_cast<std::size_t>(after - chunks_.begin()) - 1;
}

bool OffsetTable::put(CommittedOffset committed, const Uuid& topic_id) {
  if (empty()) topic_id_ = topic_id;
  if (topic_id != topic_id_) {
    if (!committed.extra) committed.extra = std::make_unique<CommittedOffset::Extra>();
    committed.extra->topic_id = topic_id;
  }
  if (chunks_.empty()) chunks_.emplace_back();
  std::size_t number = empty() ? 0 : chunk_of(committed.partition);
  Chunk* chunk = &chunks_[number];
  auto place = chunk->end();
  if (!chunk->empty() && chunk->back().partition >= committed.partition) {
    place = std::ranges::lower_bound(*chunk, committed.partition, {}, &CommittedOffset::partition);
    if (place->partition == committed.partition) {
      *place = std::move(committed);
      return false;
    }
  }
  ++size_;
  if (chunk->size() < chunk_size_max) {
    chunk->insert(place, std::move(committed));
    return true;
  }
  // Behind the last one begins a new chunk, so that what comes in order fills them; any other is split.
  const auto kept = place == chunk->end() ? place : chunk->begin() + chunk_size_max / 2;
  Chunk rest(std::make_move_iterator(kept), std::make_move_iterator(chunk->end()));
  const auto at = place - kept;
  chunk->erase(kept, chunk->end());
  if (at >= 0) {
    rest.insert(rest.begin() + at, std::move(committed));
  } else {
    chunk->insert(chunk->end() + at, std::move(committed));
  }
  chunks_.insert(chunks_.begin() + static_cast<std::ptrdiff_t>(number) + 1, std::move(rest));
  return true;
}

bool OffsetTable::erase(std::int32_t partition) {
  const CommittedOffset* found = find(partition);
  if (found == nullptr) return false;
  const std::size_t number = chunk_of(partition);
  Chunk& chunk = chunks_[number];
  chunk.erase(chunk.begin() + (found - chunk.data()));
  if (chunk.empty()) chunks_.erase(chunks_.begin() + static_cast<std::ptrdiff_t>(number));
  --size_;
  return true;
}

const CommittedOffset* OffsetTable::find(std::int32_t partition) const {
  if (empty()) return nullptr;
  const Chunk& chunk = chunks_[chunk_of(partition)];
  const auto place = std::ranges::lower_bound(chunk, partition, {}, &CommittedOffset::partition);
  return place != chunk.end() && place->partition == partition ? &*place : nullptr;
}

const Uuid& OffsetTable::topic_id_of(const CommittedOffset& committed) const {
  return committed.extra && committed.extra->topic_id ? *committed.extra->topic_id : topic_id_;
}

}  // namespace highwater::group
