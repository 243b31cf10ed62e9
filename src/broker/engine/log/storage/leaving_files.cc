#include "broker/engine/log/storage/leaving_files.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

namespace {

constexpr std::size_t open_files_max = 16;  // descriptors that logs and connections do without meanwhile
constexpr std::uint64_t large_bytes = std::uint64_t{32} << 20;
constexpr Duration pause = Duration::from_ms(50);
// Answers to consumers may still be sent from the file (io::FilePart). It keeps all its bytes for this long.
constexpr Duration grace = Duration::from_seconds(1);
// truncate() clears the rest of the page cache block (folio) in which the file ends from then on, while a socket may
// still be sending that memory (sendfile). Such blocks are at most 2 MiB large and aligned to their size: a file that
// is cut to a multiple of 2 MiB never ends inside one.
constexpr std::uint64_t step_min = std::uint64_t{2} << 20;
// However much is leaving, nine tenths of it are gone after about half a minute.
constexpr std::uint64_t steps_for_all = 200;

}  // namespace

// Null when the file goes at once.
io::Task<std::unique_ptr<LeavingFiles::Leaving>> LeavingFiles::open(std::string path) {
  if (is_hurried_ || open_files_ >= open_files_max) co_return nullptr;
  auto one = std::make_unique<Leaving>(open_files_);
  auto opened = co_await reactor_.files().open(std::move(path), io::OpenMode::read_write);
  if (!opened.has_value()) co_return nullptr;
  one->file = std::move(*opened);
  const auto size = co_await one->file->size();
  one->bytes = size.value_or(0);
  if (one->bytes < large_bytes) co_return nullptr;
  co_return one;
}

io::Task<io::IoStatus> LeavingFiles::remove(std::string path) {
  std::unique_ptr<Leaving> one = co_await open(path);
  auto removed = co_await reactor_.files().remove(std::move(path));
  if (!removed.has_value() || one == nullptr || is_hurried_) co_return removed;
  one->shrinks_from = reactor_.now() + grace;
  leaving_.push_back(std::move(one));
  if (!std::exchange(is_shrinking_, true)) tasks_.spawn(shrink_all());
  co_return removed;
}

void LeavingFiles::hurry() {
  is_hurried_ = true;
  leaving_.clear();
}

std::uint64_t LeavingFiles::next_step() const {
  std::uint64_t all = 0;
  for (const auto& one : leaving_) all += one->bytes;
  return std::max<std::uint64_t>(all / steps_for_all / step_min, 1) * step_min;
}

io::Task<void> LeavingFiles::shrink_all() {
  while (!leaving_.empty()) {
    const Instant next = std::max(reactor_.now() + pause, leaving_.front()->shrinks_from);
    co_await reactor_.sleep_until(next);
    if (leaving_.empty()) break;
    const std::uint64_t step = next_step();
    std::unique_ptr<Leaving> first = std::move(leaving_.front());
    leaving_.pop_front();
    if (first->bytes <= step) continue;  // closing it frees what is left
    first->bytes = (first->bytes - step) / step_min * step_min;
    const auto cut = co_await first->file->truncate(first->bytes);
    if (cut.has_value() && !is_hurried_) leaving_.push_front(std::move(first));
  }
  is_shrinking_ = false;
}

}  // namespace highwater::engine
