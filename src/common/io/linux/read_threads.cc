#include "common/io/linux/read_threads.h"

#include <fcntl.h>

#include <utility>

#include "common/io/linux/clock.h"
#include "common/io/linux/pages.h"
#include "common/io/linux/sent_file.h"

namespace highwater::io {

namespace {

constexpr std::size_t read_threads_max = 3;
constexpr int read_thread_niceness = 10;
constexpr std::size_t waiting_reads_max = 1024;

}  // namespace

class ReadThreads::Read final : public Job, private ReadableFileHandle {
 public:
  // `disk` is null if the pages are cached.
  Read(ReadThreads* disk, int fd, std::shared_ptr<const void> owner, File::ThreadRead work,
       std::move_only_function<void()> done)
      : disk_(disk), fd_(fd), owner_(std::move(owner)), work_(std::move(work)), done_(std::move(done)) {}
  void run() override { work_(*this); }
  void finish() override { done_(); }

 private:
  std::size_t read(std::uint64_t offset, MutableBytes buffer) const override {
    return disk_ != nullptr ? disk_->read_from_disk(fd_, offset, buffer) : read_at(fd_, offset, buffer);
  }

  ReadThreads* disk_;
  int fd_;
  std::shared_ptr<const void> owner_;
  File::ThreadRead work_;
  std::move_only_function<void()> done_;
};

ReadThreads::ReadThreads(Inbox& inbox)
    : cached_(inbox, "hw-check", read_threads_max, read_thread_niceness),
      loading_(inbox, "hw-load", read_threads_max, read_thread_niceness) {}

bool ReadThreads::submit(int fd, std::shared_ptr<const void> owner, Cached cached, File::ThreadRead work,
                         std::move_only_function<void()> done) {
  JobPool& pool = cached == Cached::all ? cached_ : loading_;
  if (pool.under_way() >= waiting_reads_max) return false;
  ReadThreads* const disk = cached == Cached::all ? nullptr : this;
  pool.submit(std::make_unique<Read>(disk, fd, std::move(owner), std::move(work), std::move(done)));
  return true;
}

void ReadThreads::stop() {
  cached_.stop();
  loading_.stop();
}

std::size_t ReadThreads::read_from_disk(int fd, std::uint64_t offset, MutableBytes buffer) {
  if (load_paced(fd, offset, buffer.size())) return read_at(fd, offset, buffer);
  const Instant began = read_monotonic();
  const std::size_t count = read_at(fd, offset, buffer);
  const Duration took = read_monotonic() - began;
  const MutexLock lock(mutex_);
  pacer_.note_free_read(took);
  return count;
}

// Brings the range into the page cache. False if the disk is not paced. The caller's read reports errors.
bool ReadThreads::load_paced(int fd, std::uint64_t offset, std::size_t length) {
  for (std::uint64_t position = offset - (offset % ReadPacer::block_bytes); position < offset + length;) {
    const MutexLock lock(mutex_);
    const bool is_paced = pacer_.is_paced(read_monotonic());
    ::posix_fadvise(fd, 0, 0, is_paced ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
    if (!is_paced) return false;
    if (resident_pages(fd, position, ReadPacer::block_bytes) == Cached::all) {
      position += ReadPacer::block_bytes;
      continue;
    }
    Slice block = Slice::allocate(pacer_.read_bytes());
    const bool is_cold = resident_pages(fd, position, block.size()) != Cached::some;
    const Instant began = read_monotonic();
    if (read_at(fd, position, block.writable()) != block.size()) break;
    const Instant now = read_monotonic();
    if (is_cold) pacer_.note_paced_read(now, block.size(), now - began);
    position += block.size();
  }
  return true;
}

}  // namespace highwater::io
