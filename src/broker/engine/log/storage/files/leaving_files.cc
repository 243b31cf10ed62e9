#include "broker/engine/log/storage/files/leaving_files.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"

namespace highwater::engine {

namespace {

constexpr std::size_t open_files_max = 16;  // descriptors that logs and connections do without meanwhile
constexpr std::uint64_t large_bytes = std::uint64_t{8} << 20;
// Between the starts of two steps. A higher rate first makes steps more frequent, and only then larger.
constexpr std::uint64_t shrink_interval_min_ms = 10;
constexpr std::uint64_t shrink_interval_max_ms = 50;
constexpr Duration turn_check_interval = Duration::from_ms(200);
constexpr Duration batch_wait_max = Duration::from_seconds(60);
// Answers to consumers may still be sent from the file (io::FilePart). It keeps all its bytes for this long.
constexpr Duration grace = Duration::from_seconds(1);
// truncate() clears the rest of the page cache block (folio) in which the file ends from then on, while a socket may
// still be sending that memory (sendfile). Such blocks are at most 2 MiB large and aligned to their size: a file that
// is cut to a multiple of 2 MiB never ends inside one.
constexpr std::uint64_t step_min = std::uint64_t{2} << 20;
// The rate would free the backlog in this time. Under a steady load, the backlog is what is written in it.
constexpr std::uint64_t backlog_ms = 5'000;

}  // namespace

LeavingFiles::Batch::Batch(LeavingFiles& files, const DiskActivity& disk, std::uint64_t bytes)
    : files_(files), disk_(disk), bytes_(bytes), deadline_(files.reactor_.now() + batch_wait_max) {
  files_.backlogs_[&disk_].batched_bytes += bytes_;
}

LeavingFiles::Batch::~Batch() { files_.backlogs_[&disk_].batched_bytes -= bytes_; }

io::Task<void> LeavingFiles::Batch::wait_for_turn(std::uint64_t file_bytes) {
  io::Reactor& reactor = files_.reactor_;
  while (file_bytes >= large_bytes && files_.open_files_ >= open_files_max && !files_.is_urgent(disk_) &&
         reactor.now() < deadline_)
    co_await reactor.sleep_until(reactor.now() + turn_check_interval);
  bytes_ -= file_bytes;
  files_.backlogs_[&disk_].batched_bytes -= file_bytes;
}

bool LeavingFiles::is_urgent(const DiskActivity& disk) const { return is_hurried_ || is_reclaiming(disk); }

// Null when the file goes at once.
io::Task<std::unique_ptr<LeavingFiles::Leaving>> LeavingFiles::open(std::string path) {
  if (open_files_ >= open_files_max) co_return nullptr;
  auto one = std::make_unique<Leaving>(open_files_);
  auto opened = co_await reactor_.files().open(std::move(path), io::OpenMode::read_write);
  if (!opened.has_value()) co_return nullptr;
  one->file = std::move(*opened);
  const auto size = co_await one->file->size();
  one->bytes = size.value_or(0);
  if (one->bytes < large_bytes) co_return nullptr;
  co_return one;
}

io::Task<io::IoStatus> LeavingFiles::remove(const DiskActivity& disk, std::string path) {
  std::unique_ptr<Leaving> one;
  if (!is_urgent(disk)) one = co_await open(path);
  auto removed = co_await reactor_.files().remove(std::move(path));
  if (!removed.has_value() || one == nullptr || is_urgent(disk)) co_return removed;
  one->shrinks_from = reactor_.now() + grace;
  Backlog& backlog = backlogs_[&disk];
  backlog.files.push_back(std::move(one));
  if (!std::exchange(backlog.is_shrinking, true)) tasks_.spawn(shrink_all(disk));
  co_return removed;
}

void LeavingFiles::hurry() {
  is_hurried_ = true;
  for (auto& [disk, backlog] : backlogs_) backlog.files.clear();
}

std::uint64_t LeavingFiles::Backlog::bytes_per_ms() const {
  std::uint64_t bytes = batched_bytes;
  for (const auto& one : files) bytes += one->bytes;
  return std::max(bytes / backlog_ms, step_min / shrink_interval_max_ms);
}

io::Task<void> LeavingFiles::shrink_all(const DiskActivity& disk) {
  Backlog& backlog = backlogs_[&disk];
  for (Instant last_step = reactor_.now(); !backlog.files.empty();) {
    const std::uint64_t rate = backlog.bytes_per_ms();
    const auto interval_ms = static_cast<std::int64_t>(std::max(step_min / rate, shrink_interval_min_ms));
    co_await reactor_.sleep_until(last_step + Duration::from_ms(interval_ms));
    // Longer than the interval if the last step has waited for a busy disk.
    const Duration elapsed = reactor_.now() - std::exchange(last_step, reactor_.now());
    if (is_urgent(disk)) backlog.files.clear();
    if (backlog.files.empty() || last_step < backlog.files.front()->shrinks_from) continue;
    const std::uint64_t due = rate * std::min(static_cast<std::uint64_t>(elapsed.ms()), shrink_interval_max_ms);
    const std::uint64_t step = std::max<std::uint64_t>(due / step_min, 1) * step_min;
    std::unique_ptr<Leaving> first = std::move(backlog.files.front());
    backlog.files.pop_front();
    if (first->bytes <= step) continue;  // closing it frees what is left
    first->bytes = (first->bytes - step + step_min - 1) / step_min * step_min;
    const auto cut = co_await first->file->truncate(first->bytes);
    if (cut.has_value() && !is_urgent(disk)) backlog.files.push_front(std::move(first));
  }
  backlog.is_shrinking = false;
}

}  // namespace highwater::engine
