#include "streams/runtime/time_sorter.h"

#include <xxhash.h>

#include <algorithm>
#include <iterator>

#include "streams/operators/serializer.h"

namespace highwater::streams {
namespace {

constexpr std::size_t block_overhead_bytes = 1'024;
constexpr std::size_t max_blocks = 4'096;

std::uint64_t hash_of(std::string_view key) { return XXH3_64bits(key.data(), key.size()); }

}  // namespace

TimeSorter::TimeSorter(TimeOf time_of, std::int64_t start, const Cursors& cursors, Content content)
    : time_of_(std::move(time_of)), content_(content), read_(start), scanned_(start) {
  if (cursors.contains(first_cursor)) content_ = cursors.at(first_cursor) == 0 ? Content::stream : Content::table;
  for (std::int32_t i = first_cursor + 1; cursors.contains(i) && cursors.contains(i + 1) && cursors.contains(i + 2);
       i += 3)
    steps_.push_back({cursors.at(i), {cursors.at(i + 1) - 1, cursors.at(i + 2)}});
}

Cursors TimeSorter::cursors() const {
  Cursors all{{first_cursor, std::to_underlying(content_)}};
  for (const Step& step : steps_)
    if (step.end > position())
      for (const std::int64_t number : {step.end, step.last.time + 1, step.last.offset})
        all.emplace(all.rbegin()->first + 1, number);
  return all;
}

Cursors TimeSorter::cursors_below(Cursors cursors, std::int64_t end) {
  for (std::int32_t i = first_cursor + 1; cursors.contains(i); i += 3) cursors[i] = std::min(cursors[i], end);
  return cursors;
}

Waiting TimeSorter::waiting() const {
  Waiting found{scanned_, max_time};
  for (const auto& [begin, block] : blocks_) found.time = std::min(found.time, block.first.time);
  return found;
}

bool TimeSorter::is_processed(Key key) const {
  const auto step = std::ranges::upper_bound(steps_, key.offset, {}, &Step::end);
  return step != steps_.end() && key <= step->last;
}

void TimeSorter::note_passed(const kafka::Received& record) {
  if (content_ == Content::stream || !record.key) return;
  std::int64_t& offset = passed_[hash_of(*record.key)];
  offset = std::max(offset, record.offset);
}

bool TimeSorter::is_overtaken(const kafka::Received& record) const {
  if (passed_.empty() || !record.key) return false;
  const auto found = passed_.find(hash_of(*record.key));
  return found != passed_.end() && found->second > record.offset;
}

void TimeSorter::limit_keys() {
  if (passed_.size() < max_keys() && !has_too_many_keys_ && !blocks_.empty()) return;
  absl::erase_if(passed_, [first = position()](const auto& entry) { return entry.second < first; });
  if (passed_.size() > max_keys() / 2 && may_forget_keys_) passed_.clear();
  has_too_many_keys_ = passed_.size() > max_keys() / 2;
}

// Adds a block with those of the records that lie in the range.
void TimeSorter::load(std::span<const kafka::Received> records, std::int64_t begin, std::int64_t end) {
  std::vector<std::pair<Key, const kafka::Received*>> sorted;
  for (auto record = std::ranges::lower_bound(records, begin, {}, &kafka::Received::offset);
       record != records.end() && record->offset < end; ++record) {
    const Key key{std::clamp<std::int64_t>(time_of_(*record), -1, max_timestamp), record->offset};
    if (!is_processed(key)) {
      sorted.emplace_back(key, &*record);
    } else if (record->offset >= scanned_ && passed_.size() < 4 * max_keys()) {  // more only if some were forgotten
      note_passed(*record);
    }
  }
  if (sorted.empty()) return;
  Block& block = blocks_[sorted.front().first.offset];
  if (!std::ranges::is_sorted(sorted)) std::ranges::sort(sorted);
  block = {end, sorted.front().first, std::make_unique<RecordQueue>()};
  for (const auto& [key, record] : sorted) block.records->push(*record, key.time);
  bytes_ += block.records->bytes() + block_overhead_bytes;
  record_bytes_ = block.records->bytes() / sorted.size();
  refill_bytes_ -= static_cast<std::int64_t>(block.records->bytes());
  is_heap_valid_ = false;
}

// These are all records from read_ to `end`.
void TimeSorter::take(std::span<const kafka::Received> records, std::int64_t end) {
  const std::int64_t begin = std::exchange(read_, end);
  for (auto entry = blocks_.lower_bound(begin); entry != blocks_.end() && entry->first < end;) {
    const auto own = entry++;
    if (own->second.records) continue;
    const std::int64_t first = own->first;
    const Block whole = std::move(own->second);
    blocks_.erase(own);
    is_heap_valid_ = false;
    load(records, first, std::min(whole.end, end));
    if (whole.end > end) blocks_[end] = {whole.end, whole.first, nullptr};
  }
  if (begin > scanned_ || end <= scanned_) return;
  load(records, scanned_, end);
  scanned_ = end;
}

void TimeSorter::add(std::span<const kafka::Received> records, std::size_t limit) {
  limit_ = limit;
  if (!records.empty()) take(records, records.back().offset + 1);
  if (bytes_ > 2 * limit) evict(limit + limit / 2);
  if (blocks_.size() > max_blocks) join_unloaded_blocks();
}

void TimeSorter::advance(std::int64_t position) {
  if (position > read_) take({}, position);
  read_ = position;
}

void TimeSorter::evict(std::size_t limit) {
  std::vector<Block*> loaded;
  const Block* const needed = &lowest().value()->second;
  for (auto& [begin, block] : blocks_)
    if (block.records && &block != needed) loaded.push_back(&block);
  std::ranges::sort(loaded, {}, &Block::first);
  for (; !loaded.empty() && bytes_ > limit; loaded.pop_back()) {
    bytes_ -= loaded.back()->records->bytes() + block_overhead_bytes;
    loaded.back()->records.reset();
  }
}

void TimeSorter::unload() {
  for (auto& [begin, block] : blocks_) block.records.reset();
  bytes_ = 0;
  is_pinned_ = is_heap_valid_ = false;
}

void TimeSorter::join_unloaded_blocks() {
  for (auto entry = blocks_.begin(); entry != blocks_.end(); ++entry) {
    const auto next = std::next(entry);
    if (next == blocks_.end() || entry->second.records || next->second.records) continue;
    entry->second = {next->second.end, std::min(entry->second.first, next->second.first), nullptr};
    blocks_.erase(next);
  }
  is_heap_valid_ = false;
}

std::optional<TimeSorter::Blocks::iterator> TimeSorter::lowest() {
  if (is_pinned_) return current_;
  if (is_draining() && !blocks_.empty()) {
    is_heap_valid_ = false;
    return current_ = blocks_.begin();
  }
  if (!std::exchange(is_heap_valid_, true)) {
    std::vector<Blocks::iterator> all;
    for (auto entry = blocks_.begin(); entry != blocks_.end(); ++entry) all.push_back(entry);
    heap_ = decltype(heap_)(Later(), std::move(all));
    current_.reset();
  }
  if (!heap_.empty() && (!current_ || Later()(*current_, heap_.top()))) {
    const Blocks::iterator next = heap_.top();
    heap_.pop();
    if (current_) heap_.push(*current_);
    current_ = next;
  }
  return current_;
}

std::optional<OrderedBuffer::Head> TimeSorter::peek() {
  for (; !is_rescanning(); pop()) {
    const std::optional<Blocks::iterator> block = lowest();
    if (!block || !(*block)->second.records) break;
    const Key first = (*block)->second.first;
    if (!is_overtaken((*block)->second.records->front())) return Head{first.time, first.time, first.offset};
  }
  return std::nullopt;
}

const kafka::Received& TimeSorter::front() {
  const Blocks::iterator block = lowest().value();
  if (!std::exchange(is_pinned_, true)) pinned_end_ = is_draining() ? block->second.end : scanned_;
  return block->second.records->front();
}

void TimeSorter::pop() {
  front();
  const Blocks::iterator entry = current_.value();
  Block& block = entry->second;
  is_pinned_ = false;
  // It was the lowest before pinned_end_.
  if (steps_.empty() || steps_.back().end != pinned_end_ ||
      (steps_.size() > 1 && steps_.end()[-2].last <= block.first)) {
    std::erase_if(steps_, [&](const Step& step) { return step.end <= pinned_end_ && step.last <= block.first; });
    steps_.insert(std::ranges::upper_bound(steps_, pinned_end_, {}, &Step::end), {pinned_end_, block.first});
  } else {
    steps_.back().last = block.first;
  }
  note_passed(block.records->front());
  bytes_ -= block.records->bytes();
  block.records->pop();
  bytes_ += block.records->bytes();
  if (!block.records->empty()) {
    block.first = {block.records->front_time(), block.records->front().offset};
    return;
  }
  bytes_ -= block_overhead_bytes;
  blocks_.erase(entry);
  current_.reset();
  std::erase_if(steps_, [this](const Step& step) { return step.end <= position(); });
  limit_keys();
}

std::optional<std::int64_t> TimeSorter::take_seek(Goal goal) {
  if (is_pinned_) return std::nullopt;
  const std::optional<Blocks::iterator> block = lowest();
  std::int64_t target = read_;
  if (is_rescanning()) {
    target = scanned_;
  } else if (block && !(*block)->second.records) {
    // Reading on is cheaper than a seek over a few records.
    const auto near = static_cast<std::int64_t>(limit_ / 8 / record_bytes_);
    if (read_ <= (*block)->first && (*block)->first - read_ <= near) return std::nullopt;
    target = (*block)->first;
    refill_bytes_ = static_cast<std::int64_t>(limit_ / 4);
  } else if (!block || goal == Goal::frontier || read_ > scanned_) {
    target = scanned_;
  }
  return target == read_ ? std::nullopt : std::optional(read_ = target);
}

}  // namespace highwater::streams
