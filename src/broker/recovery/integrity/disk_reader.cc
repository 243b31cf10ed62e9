#include "broker/recovery/integrity/disk_reader.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/log_send.h"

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
constexpr Duration free_memory_age_max = Duration::from_ms(100);

bool lacks_pages(io::Cached cached) { return cached == io::Cached::none || cached == io::Cached::some; }

ByteSpan whole_blocks(ByteSpan span, const Segment& segment) {
  constexpr std::uint64_t block = DiskReader::block_bytes;
  const std::uint64_t end = std::min((span.end + block - 1) / block * block, segment.written);
  return {std::min(span.begin / block * block, end), end};
}

}  // namespace

io::Future<io::Done> DiskReader::load(Segment& segment, const DiskActivity& activity, ByteSpan span) {
  PooledFile& file = segment.log;
  auto ready = io::Future<io::Done>::ready({});
  if (span.size() < sent_from_file_min && !files_.contains(&file)) return ready;
  Device& device = devices_[&activity];
  const bool is_being_read =
      device.reading_file == &file && device.reading.begin < span.end && device.reading.end > span.begin;
  if (is_being_read || lacks_pages(file.if_open()->cached(span.begin, span.size()))) {
    if (files_.try_emplace(&file).second) file.if_open()->stop_read_ahead();
    auto [promise, future] = reactor_.make_future<io::Done>();
    device.wanted.push_back({&file, whole_blocks(span, segment), std::move(promise)});
    ready = std::move(future);
  }
  note_read(segment, activity, span);
  return ready;
}

void DiskReader::note_read(Segment& segment, const DiskActivity& activity, ByteSpan span) {
  const auto known = files_.find(&segment.log);
  if (known == files_.end()) return;
  auto& [blocks, readers] = known->second;
  for (auto at = blocks.lower_bound(whole_blocks(span, segment).begin); at != blocks.end() && at->first < span.end;
       ++at)
    by_use_.splice(by_use_.end(), by_use_, at->second);

  Device& device = devices_[&activity];
  const auto reader = std::ranges::find_if(
      readers, [&](const Reader& one) { return one.last.begin <= span.begin && span.begin <= one.last.end; });
  if (reader == readers.end()) {
    if (readers.size() == readers_per_file_max) readers.erase(std::ranges::min_element(readers, {}, &Reader::seen_at));
    readers.push_back({.last = span, .seen_at = reactor_.now()});
  } else {
    reader->last = span;
    reader->seen_at = reactor_.now();
    const std::uint64_t end = span.end + std::min(2 * span.size(), ahead_bytes_max);
    const ByteSpan ahead = whole_blocks({std::max(span.end, reader->ahead_end), end}, segment);
    if (ahead.size() != 0 && device.ahead.size() < ahead_jobs_max) {
      reader->ahead_end = ahead.end;
      device.ahead.push_back({&segment.log, ahead});
    }
  }
  start(device, activity);
}

void DiskReader::start(Device& device, const DiskActivity& activity) {
  if (!std::exchange(device.is_running, true)) tasks_.spawn(run(device, activity));
}

bool DiskReader::is_written_to(Device& device, const DiskActivity& activity) const {
  if (std::exchange(device.progress, activity.progress) != activity.progress || activity.pending_syncs != 0)
    device.written_until = reactor_.now() + writes_expected_for;
  return reactor_.now() < device.written_until;
}

io::Task<void> DiskReader::run(Device& device, const DiskActivity& activity) {
  while (!device.wanted.empty() || !device.ahead.empty()) {
    std::deque<Job>& queue = device.wanted.empty() ? device.ahead : device.wanted;
    if (queue.front().read_in_turn >= turn_bytes) {
      queue.front().read_in_turn = 0;
      std::rotate(queue.begin(), queue.begin() + 1, queue.end());
    }
    Job& job = queue.front();
    const bool is_shared = is_written_to(device, activity);
    const ByteSpan span = take_missing(job, is_shared ? device.sizer.blocks() : ReadSizer::blocks_max);
    if (span.size() == 0) {
      if (job.done.pending()) job.done.complete({});
      queue.pop_front();
      continue;
    }
    job.read_in_turn += span.size();
    job.file->note_disk_read();
    device.reading_file = job.file;
    device.reading = span;
    const Instant began = reactor_.now();
    // The file may be closed meanwhile, which removes its jobs.
    auto reading = job.file->if_open()->read(span.begin, span.size());
    const auto bytes = co_await std::move(reading);
    const PooledFile* const file = std::exchange(device.reading_file, nullptr);
    if (!bytes.has_value()) {
      cancel(device, file);
      continue;
    }
    counters_.loaded_bytes += bytes->size();
    if (is_shared) device.sizer.note(span.size() / block_bytes, reactor_.now() - began);
    drop_excess();
  }
  device.is_running = false;
}

// The job's next blocks that are not cached; empty at its end.
ByteSpan DiskReader::take_missing(Job& job, std::size_t blocks_max) {
  ByteSpan missing{job.left.begin, job.left.begin};
  if (job.left.size() == 0) return missing;
  // One question usually answers for all blocks of a read.
  const std::uint64_t first_end = std::min(job.left.begin + (blocks_max * block_bytes), job.left.end);
  const io::Cached first = job.file->if_open()->cached(job.left.begin, first_end - job.left.begin);
  while (job.left.size() != 0 && missing.size() < blocks_max * block_bytes) {
    const ByteSpan block{job.left.begin, std::min(job.left.begin + block_bytes, job.left.end)};
    job.left.begin = block.end;
    const bool is_known = block.end <= first_end && first != io::Cached::some;
    const io::Cached cached = is_known ? first : job.file->if_open()->cached(block.begin, block.size());
    if (!lacks_pages(cached)) {
      if (missing.size() != 0) break;
      missing = {block.end, block.end};
      continue;
    }
    missing.end = block.end;
    auto& blocks = files_.at(job.file).blocks;
    if (cached == io::Cached::none && !blocks.contains(block.begin))
      blocks.emplace(block.begin, by_use_.insert(by_use_.end(), Block{job.file, block.begin}));
  }
  return missing;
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
    if (device.reading_file == &file) device.reading_file = nullptr;
  }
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
