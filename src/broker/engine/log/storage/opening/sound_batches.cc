#include "broker/engine/log/storage/opening/sound_batches.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/engine/log/storage/opening/torn_write.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "common/protocol/records/batch_view.h"

namespace highwater::engine {

namespace {

struct SearchedWindow {
  std::vector<Slice> runs;       // of adjacent sound batches
  std::size_t searched = 0;      // bytes
  std::uint64_t next_batch = 0;  // size of the one at `searched`, if it exceeds the window
};

// A batch with an intact header is passed over as a whole, because a record's value may look like a batch.
SearchedWindow search_window(const Slice& window, Offset first_offset, SoundBatches& found) {
  SearchedWindow result;
  std::size_t& at = result.searched;
  std::size_t run_begin = 0;
  std::size_t run_end = 0;
  while (at + records::batch_header_size <= window.size()) {
    const ByteView rest = window.view().subspan(at);
    if (!looks_like_header(rest, first_offset)) {
      ++at;
      continue;
    }
    const auto size = records::log_overhead + static_cast<std::size_t>(records::BatchView(rest).declared_length());
    if (size > rest.size()) {
      result.next_batch = size;
      break;
    }
    if (const records::BatchView batch(rest.first(size));
        records::has_valid_checksum({batch.bytes(), at, records::current_magic})) {
      if (found.count++ == 0) found.first_offset = batch.base_offset();
      found.last_offset = batch.last_offset();
      found.bytes += size;
      if (at != run_end && run_begin != run_end) result.runs.push_back(window.part(run_begin, run_end - run_begin));
      if (at != run_end) run_begin = at;
      run_end = at + size;
    }
    at += size;
  }
  if (run_begin != run_end) result.runs.push_back(window.part(run_begin, run_end - run_begin));
  return result;
}

// `target` may be null.
io::Task<io::IoResult<SoundBatches>> search_parts(io::Reactor& reactor, std::vector<CutPart> parts, io::File* target) {
  SoundBatches found;
  for (const CutPart& part : parts) {
    std::uint64_t needed = records::batch_header_size;
    for (std::uint64_t position = part.begin; position + needed <= part.end;) {
      co_await reactor.sleep_until(reactor.now());  // rule L1
      const std::size_t length =
          std::min(std::max<std::uint64_t>(needed, SegmentScanner::window_bytes), part.end - position);
      const auto memory = co_await part.file->reserve_buffer(length);
      const auto file = co_await part.file->use();
      if (!file.has_value()) co_return std::unexpected(file.error());
      const auto window = co_await (*file)->read(position, length);
      if (!window.has_value()) co_return std::unexpected(window.error());
      if (window->size() < needed) break;
      const std::uint64_t written = found.bytes;
      SearchedWindow searched = search_window(*window, part.first_offset, found);
      position += searched.searched;
      needed = std::max<std::uint64_t>(searched.next_batch, records::batch_header_size);
      if (target == nullptr || searched.runs.empty()) continue;
      const auto wrote = co_await target->write(written, std::move(searched.runs));
      if (!wrote.has_value()) co_return std::unexpected(wrote.error());
    }
  }
  co_return found;
}

}  // namespace

io::Task<io::IoResult<SoundBatches>> find_sound_batches(io::Reactor& reactor, std::vector<CutPart> parts) {
  return search_parts(reactor, std::move(parts), nullptr);
}

io::Task<io::IoStatus> copy_sound_batches(io::Reactor& reactor, OpenFiles& files, std::vector<CutPart> parts,
                                          std::string path) {
  const std::string unfinished = path + ".tmp";
  auto target = co_await files.open(unfinished, io::OpenMode::create_truncate);
  if (!target.has_value()) co_return std::unexpected(target.error());
  const auto copied = co_await search_parts(reactor, std::move(parts), target->get());
  io::IoStatus done;
  if (!copied.has_value()) done = std::unexpected(copied.error());
  if (done.has_value()) done = co_await (*target)->sync(io::SyncKind::data_and_metadata);
  target->reset();
  if (done.has_value()) done = co_await files.file_system().rename(unfinished, path);
  if (!done.has_value()) {
    (void)co_await files.file_system().remove(unfinished);
    co_return done;
  }
  std::string folder = path.substr(0, std::max<std::size_t>(path.rfind('/'), 1));
  done = co_await files.sync_directory(std::move(folder));
  co_return done;
}

}  // namespace highwater::engine
