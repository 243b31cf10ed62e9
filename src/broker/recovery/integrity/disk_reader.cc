#include "broker/recovery/integrity/disk_reader.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/reading/log_send.h"

namespace highwater::engine {

namespace {

constexpr std::uint64_t ahead_bytes_max = 4 << 20;
constexpr std::size_t ahead_jobs_max = 1024;
constexpr std::uint64_t turn_bytes = 2 << 20;  // of one fetch, before the others that wait
constexpr std::size_t readers_per_file_max = 16;
constexpr std::size_t loaded_blocks_max = 32'768;  // older ones are left to the kernel
constexpr std::size_t dropped_together = 16;
constexpr Duration reader_lifetime = Duration::from_seconds(60);
constexpr Duration writes_expected_for = Duration::from_ms(500);
constexpr Duration second_reader_expected_for = Duration::from_seconds(2);
constexpr Duration drain_pause_max = Duration::from_seconds(1);  // a slower reader's bytes would be held too long
constexpr Duration quick_sync_max = Duration::from_ms(10);
constexpr Duration free_memory_age_max = Duration::from_ms(100);

bool lacks_pages(io::Cached cached) { return cached == io::Cached::none || cached == io::Cached::some; }

ByteSpan whole_blocks(ByteSpan span, const Segment& segment) {
  constexpr std::uint64_t block = DiskReader::block_bytes;
  const std::uint64_t end = std::min((span.end + block - 1) / block * block, segment.written);
  return {std::min(span.begin / block * block, end), end};
}

}  // namespace

io::Future<io::Done> DiskReader::load(const LogStore& store, Segment& segment, ByteSpan span) {
  PooledFile& file = segment.log;
  auto ready = io::Future<io::Done>::ready({});
  if (!files_.contains(&file)) {
    if (span.size() < sent_from_file_min || !lacks_pages(file.if_open()->cached(span.begin, span.size()))) return ready;
    files_.try_emplace(&file);
    file.if_open()->stop_read_ahead();
  }
  Device& device = devices_[&store.disk()];
  device.activity = &store.disk();
  const bool may_be_direct = note_read(device, segment, span);
  if (may_be_direct) direct_.prepare(store, segment);
  const ByteSpan blocks = whole_blocks(span, segment);
  const bool lacks_bytes = find_missing(device, &file, blocks, ReadSizer::blocks_max).span.size() != 0;
  if (lacks_bytes || is_being_read(device, &file, blocks)) {
    auto [promise, future] = reactor_.make_future<io::Done>();
    Job job{&file, blocks, may_be_direct, std::move(promise)};
    if (lacks_bytes) {
      device.wanted.push_back(std::move(job));
    } else {
      device.started.push_back(std::move(job));
    }
    ready = std::move(future);
  }
  start_reads(device);
  return ready;
}

void DiskReader::note_second_reader(const PooledFile& file) {
  if (const auto known = files_.find(&file); known != files_.end())
    known->second.shared_until = reactor_.now() + second_reader_expected_for;
}

void DiskReader::note_end(const PooledFile& file, const DiskActivity& activity) {
  const auto known = files_.find(&file);
  // The bytes of other readers stay. What this one leaves behind then expires.
  if (known == files_.end() || known->second.readers.size() != 1) return;
  std::erase_if(devices_[&activity].ahead, [&file](const Job& job) { return job.file == &file; });
  direct_.forget(file);
}

// Returns whether this reader's loads may bypass the page cache.
bool DiskReader::note_read(Device& device, Segment& segment, ByteSpan span) {
  const Instant now = reactor_.now();
  auto& [blocks, readers, shared_until] = files_.at(&segment.log);
  const std::uint64_t first_block = whole_blocks(span, segment).begin;
  for (auto at = blocks.lower_bound(first_block); at != blocks.end() && at->first < span.end; ++at)
    by_use_.splice(by_use_.end(), by_use_, at->second);

  const auto reader = std::ranges::find_if(
      readers, [&](const Reader& one) { return one.last.begin <= span.begin && span.begin <= one.last.end; });
  if (reader == readers.end()) {
    if (readers.size() == readers_per_file_max) readers.erase(std::ranges::min_element(readers, {}, &Reader::seen_at));
    readers.push_back({.last = span, .seen_at = now});
    return false;
  }
  const ByteSpan passed{whole_blocks(reader->last, segment).begin, first_block};
  direct_.release(segment.log, passed);
  for (Job& job : device.ahead)
    if (job.file == &segment.log && job.left.overlaps(passed)) job.left.begin = std::min(passed.end, job.left.end);

  // Not on a slow disk, where it would cost too much if a later reader had to load the bytes again.
  const bool may_be_direct = device.window.bytes() != 0 && now >= shared_until && span.end < segment.written &&
                             now - reader->seen_at <= drain_pause_max && 4 * span.size() <= share_.direct_bytes();
  reader->last = span;
  reader->seen_at = now;
  const std::uint64_t end = span.end + std::min(2 * span.size(), ahead_bytes_max);
  const ByteSpan ahead = whole_blocks({std::max(span.end, reader->ahead_end), end}, segment);
  if (ahead.size() != 0 && device.ahead.size() < ahead_jobs_max) {
    reader->ahead_end = ahead.end;
    device.ahead.push_back({&segment.log, ahead, may_be_direct});
  }
  return may_be_direct;
}

void DiskReader::observe_writes(Device& device) const {
  const DiskActivity& activity = *device.activity;
  const bool has_moved = std::exchange(device.progress, activity.progress) != activity.progress;
  if (has_moved || activity.pending_syncs != 0) device.written_until = reactor_.now() + writes_expected_for;
  if (has_moved || activity.pending_syncs == 0) device.syncs_moved_at = reactor_.now();
}

std::uint64_t DiskReader::window_of(const Device& device) const {
  const DiskQueue* const queue = device.activity->queue.get();
  const bool has_backlog = reactor_.now() < device.written_until && queue != nullptr && queue->has_backlog();
  return has_backlog || reactor_.now() - device.syncs_moved_at > quick_sync_max ? 0 : device.window.bytes();
}

void DiskReader::start_reads(Device& device) {
  if (std::exchange(device.is_starting, true)) return;  // a read has ended on the spot
  observe_writes(device);
  const bool is_written_to = reactor_.now() < device.written_until;
  const std::uint64_t window = window_of(device);
  while (!device.wanted.empty() || !device.ahead.empty()) {
    const std::size_t sized = is_written_to ? device.sizer.blocks() : ReadSizer::blocks_max;
    const auto blocks = std::clamp<std::size_t>(window / 2 / block_bytes, sized, ReadSizer::blocks_max);
    if (!device.reads.empty() && device.bytes_in_flight + (blocks * block_bytes) > window) break;
    std::deque<Job>& queue = device.wanted.empty() ? device.ahead : device.wanted;
    if (queue.front().read_in_turn >= turn_bytes) {
      queue.front().read_in_turn = 0;
      std::rotate(queue.begin(), queue.begin() + 1, queue.end());
    }
    Job& job = queue.front();
    const Missing missing = find_missing(device, job.file, job.left, blocks);
    job.left.begin = missing.span.end;
    job.read_in_turn += missing.span.size();
    if (missing.span.size() != 0) {
      const bool is_sized = is_written_to && blocks == sized && device.reads.empty();
      start_read(device, job, {job.file, missing.span, is_sized}, missing.cached);
      continue;
    }
    if (job.done.pending()) device.started.push_back(std::move(job));
    queue.pop_front();
  }
  device.is_starting = false;
  for (Job& job : device.started)
    if (!is_being_read(device, job.file, job.span)) job.done.complete({});
  std::erase_if(device.started, [](const Job& job) { return !job.done.pending(); });
}

// A read that fails on the spot removes the job.
void DiskReader::start_read(Device& device, const Job& job, Read read, io::Cached cached) {
  const ByteSpan span = read.span;
  const bool is_direct = job.may_be_direct && direct_.can_read(*job.file, span);
  if (is_direct) {
    counters_.direct_read_bytes += span.size();
  } else if (cached == io::Cached::none) {
    auto& blocks = files_.at(job.file).blocks;
    for (std::uint64_t begin = span.begin; begin < span.end; begin += block_bytes)
      if (!blocks.contains(begin)) blocks.emplace(begin, by_use_.insert(by_use_.end(), Block{job.file, begin}));
  }
  job.file->note_disk_read();
  if (device.reads.empty()) {
    device.busy_since = reactor_.now();
  } else {
    ++counters_.overlapped_reads;
  }
  device.bytes_in_flight += span.size();
  auto reading = is_direct ? direct_.read(*job.file, span) : job.file->if_open()->read(span.begin, span.size());
  tasks_.spawn(finish_read(device, device.reads.insert(device.reads.end(), read), std::move(reading)));
}

io::Task<void> DiskReader::finish_read(Device& device, std::list<Read>::iterator read,
                                       io::Future<io::IoResult<Slice>> reading) {
  const Instant began = reactor_.now();
  const auto bytes = co_await std::move(reading);
  const Instant now = reactor_.now();
  if (bytes.has_value()) {
    counters_.loaded_bytes += bytes->size();
    device.window.note(bytes->size(), now - std::exchange(device.busy_since, now));
    if (read->is_sized) device.sizer.note(read->span.size() / block_bytes, now - began);
    drop_excess();
  } else {
    cancel(device, read->file);
  }
  device.bytes_in_flight -= read->span.size();
  device.reads.erase(read);
  start_reads(device);
}

bool DiskReader::is_being_read(const Device& device, const PooledFile* file, ByteSpan span) {
  return std::ranges::any_of(device.reads,
                             [&](const Read& read) { return read.file == file && read.span.overlaps(span); });
}

// Whether the block is in flight, or held outside the page cache.
bool DiskReader::is_taken(const Device& device, const PooledFile* file, std::uint64_t position) const {
  return is_being_read(device, file, {position, position + 1}) || direct_.holds(*file, position);
}

// The first blocks that have to be read; an empty span at the end if there are none. A partly cached block comes alone.
DiskReader::Missing DiskReader::find_missing(const Device& device, const PooledFile* file, ByteSpan within,
                                             std::size_t blocks_max) const {
  const auto next = [&](std::uint64_t position) { return std::min(position + block_bytes, within.end); };
  while (within.size() != 0) {
    ByteSpan run{within.begin, next(within.begin)};
    if (!is_taken(device, file, run.begin)) {
      while (run.end < within.end && run.size() < blocks_max * block_bytes && !is_taken(device, file, run.end))
        run.end = next(run.end);
      // One question usually answers for all blocks of a read.
      io::Cached cached = file->if_open()->cached(run.begin, run.size());
      while (cached == io::Cached::some && run.size() > block_bytes) {
        run.end = run.begin + (std::max<std::uint64_t>(run.size() / block_bytes / 2, 1) * block_bytes);
        cached = file->if_open()->cached(run.begin, run.size());
      }
      if (lacks_pages(cached)) return {run, cached};
    }
    within.begin = run.end;
  }
  return {within};
}

void DiskReader::cancel(Device& device, const PooledFile* file) {
  for (Job& job : device.wanted)
    if (job.file == file) job.done.complete({});
  const auto is_of_file = [file](const Job& job) { return job.file == file; };
  std::erase_if(device.wanted, is_of_file);
  std::erase_if(device.ahead, is_of_file);
}

void DiskReader::forget(const PooledFile& file) {
  const auto known = files_.find(&file);
  if (known == files_.end()) return;
  for (auto& [activity, device] : devices_) {
    cancel(device, &file);
    for (Read& read : device.reads)
      if (read.file == &file) read.file = nullptr;
  }
  direct_.forget(file);
  for (const auto& [begin, place] : known->second.blocks) by_use_.erase(place);
  files_.erase(known);
}

bool DiskReader::is_needed(const Block& block) const {
  return std::ranges::any_of(files_.at(block.file).readers, [&](const Reader& reader) {
    return reader.last.begin < block.begin + block_bytes && reactor_.now() - reader.seen_at < reader_lifetime;
  });
}

void DiskReader::remove_oldest() {
  files_.at(by_use_.front().file).blocks.erase(by_use_.front().begin);
  by_use_.pop_front();
}

void DiskReader::drop_excess() {
  while (by_use_.size() > loaded_blocks_max) remove_oldest();
  share_.refresh(free_memory_age_max);
  const std::uint64_t allowed = std::min<std::uint64_t>(share_.loaded_bytes() / block_bytes, loaded_blocks_max / 2);
  if (!share_.is_memory_short() || by_use_.size() < allowed + dropped_together) return;
  PooledFile* file = nullptr;
  ByteSpan span;
  for (std::size_t count = 0; count < dropped_together; ++count) {
    const Block block = by_use_.front();
    if (is_needed(block)) {
      by_use_.splice(by_use_.end(), by_use_, by_use_.begin());
      continue;
    }
    remove_oldest();
    if (block.file != file || block.begin != span.end) {
      drop(std::exchange(file, block.file), span);
      span.begin = block.begin;
    }
    span.end = block.begin + block_bytes;
  }
  drop(file, span);
}

void DiskReader::drop(PooledFile* file, ByteSpan span) {
  if (file == nullptr) return;
  checked_.forget(*file, span.begin, span.end);  // watched pages would stay
  file->if_open()->drop_cached(span.begin, span.size());
  counters_.dropped_bytes += span.size();
}

}  // namespace highwater::engine
