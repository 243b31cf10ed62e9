#include "common/io/linux/linux_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/kernel_errors.h"
#include "common/io/linux/pages.h"
#include "common/io/linux/sent_file.h"

namespace highwater::io {

namespace {

// Copying this much into the page cache takes about as long as waking another thread (rule L1 allows twice that).
constexpr std::size_t most_on_the_loop = 256 * 1024;

}  // namespace

IoResult<std::uint64_t> LinuxFile::cached_size() const {
  if (engine_->access() == LoopAccess::none) {
    struct statx known{};
    if (::statx(file_->fd(), "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_SIZE, &known) == 0) return known.stx_size;
  }
  struct stat facts{};
  if (::fstat(file_->fd(), &facts) != 0) return std::unexpected(io_error_of(errno));
  return static_cast<std::uint64_t>(facts.st_size);
}

IoResult<std::size_t> LinuxFile::clamp(std::uint64_t offset, std::size_t length) const {
  HW_ASSIGN(const std::uint64_t end, cached_size());
  return offset >= end ? 0 : static_cast<std::size_t>(std::min<std::uint64_t>(length, end - offset));
}

IoResult<std::optional<Slice>> LinuxFile::try_read(std::uint64_t offset, std::size_t length) {
  const IoResult<std::size_t> there = clamp(offset, length);
  if (!there) return std::unexpected(there.error());
  if (*there == 0) return Slice();
  if (!has_nowait_) return std::optional<Slice>();
  // Even with RWF_NOWAIT, a missing page may start a read-ahead, which waits for room in the disk's queue.
  if (engine_->access() != LoopAccess::unguarded && cached(offset, *there) != Cached::all)
    return std::optional<Slice>();
  Slice buffer = read_buffer(offset, *there);
  std::size_t got = 0;
  while (got < *there) {
    const iovec vector{buffer.writable().data() + got, *there - got};
    const ssize_t result = ::preadv2(file_->fd(), &vector, 1, static_cast<off_t>(offset + got), RWF_NOWAIT);
    if (result > 0) {
      got += static_cast<std::size_t>(result);
      continue;
    }
    // Cut since we looked, or Linux 5.9 and 5.10, which say the same of what is not in the cache.
    if (result == 0) return std::optional<Slice>();
    if (errno == EINTR) continue;
    if (errno == EAGAIN) return std::optional<Slice>();
    if (errno != EOPNOTSUPP && errno != ENOSYS && errno != EINVAL) return std::unexpected(io_error_of(errno));
    has_nowait_ = false;
    return std::optional<Slice>();
  }
  return buffer;
}

bool LinuxFile::has_all_pages(std::uint64_t offset, std::size_t length) {
  if (!has_cachestat_ || length == 0 || engine_->access() == LoopAccess::none) return false;
  const std::optional<bool> has_all = io::has_all_pages(file_->fd(), offset, length);
  has_cachestat_ = has_all.has_value();  // else an older kernel, or a file system without a page cache
  return has_all.value_or(false);
}

std::optional<FilePart> LinuxFile::cached_part(std::uint64_t offset, std::size_t length) {
  if (length == 0 || cached(offset, length) != Cached::all) return std::nullopt;
  if (engine_->access() != LoopAccess::unguarded && !is_readable_at_once(file_->fd(), offset + length - 1))
    return std::nullopt;
  Descriptor own(::fcntl(file_->fd(), F_DUPFD_CLOEXEC, 0));
  if (!own.valid()) return std::nullopt;
  auto sent = std::make_shared<SentFile>(std::move(own), engine_->volume_number());
  engine_->sent_files().add(inode(), offset + length, sent);
  return FilePart{std::move(sent), offset, length};
}

std::uint64_t LinuxFile::inode() {
  struct stat facts{};
  if (inode_ == 0 && ::fstat(file_->fd(), &facts) == 0) inode_ = facts.st_ino;
  return inode_;
}

// cachestat is the cheaper call, but mincore also works on older kernels and on stacked file systems.
Cached LinuxFile::cached(std::uint64_t offset, std::size_t length) {
  if (length == 0 || has_all_pages(offset, length)) return Cached::all;
  if (engine_->access() == LoopAccess::none) return Cached::unknown;
  return resident_pages(file_->fd(), offset, length);
}

bool LinuxFile::read_on_thread(std::uint64_t offset, std::size_t length, ThreadRead work,
                               std::move_only_function<void()> done) {
  return engine_->read_threads().submit(file_->fd(), file_, cached(offset, length), std::move(work), std::move(done));
}

void LinuxFile::drop_cached(std::uint64_t offset, std::size_t length) {
  if (length == 0 || engine_->thread().full()) return;
  const Future<IoStatus> not_awaited = engine_->call<void>([file = file_, offset, length]() -> IoStatus {
    ::posix_fadvise(file->fd(), static_cast<off_t>(offset), static_cast<off_t>(length), POSIX_FADV_DONTNEED);
    return {};
  });
}

Future<IoResult<Slice>> LinuxFile::read(std::uint64_t offset, std::size_t length) {
  using Answer = IoResult<Slice>;
  const IoResult<std::size_t> there = clamp(offset, length);
  if (!there) return Future<Answer>::ready(std::unexpected(there.error()));
  if (*there <= most_on_the_loop) {
    IoResult<std::optional<Slice>> now = try_read(offset, *there);
    if (!now) return Future<Answer>::ready(std::unexpected(now.error()));
    if (now->has_value()) return Future<Answer>::ready(std::move(**now));
  }
  auto operation = std::make_unique<ReadOperation>(file_, offset, *there);
  auto [promise, future] = make_future<Answer>(engine_->ready());
  operation->set_promise(std::move(promise));
  if (!engine_->start(std::move(operation))) return Future<Answer>::ready(std::unexpected(IoError::other));
  return std::move(future);
}

Future<IoResult<Slice>> LinuxFile::read_for_worker(std::uint64_t offset, std::size_t length) {
  using Answer = IoResult<Slice>;
  const IoResult<std::size_t> there = clamp(offset, length);
  if (!there) return Future<Answer>::ready(std::unexpected(there.error()));
  if (*there == 0) return Future<Answer>::ready(Slice());
  auto operation = std::make_unique<ReadOperation>(file_, offset, *there);
  auto [promise, future] = make_future<Answer>(engine_->ready());
  operation->set_promise(std::move(promise));
  if (!engine_->read_on_worker(std::move(operation))) return Future<Answer>::ready(std::unexpected(IoError::other));
  return std::move(future);
}

Future<IoStatus> LinuxFile::write(std::uint64_t offset, std::vector<Slice> slices) {
  auto operation = std::make_unique<WriteOperation>(file_, offset, std::move(slices));
  const bool is_small = operation->length() <= most_on_the_loop && !is_direct_;
  if (is_small && engine_->access() == LoopAccess::unguarded) {
    if (operation->length() > 0) operation->run();
    return Future<IoStatus>::ready(operation->outcome());
  }
  auto [promise, future] = make_future<IoStatus>(engine_->ready());
  operation->set_promise(std::move(promise));
  if (is_small) {
    engine_->write_small(std::move(operation));
  } else if (!engine_->start(std::move(operation))) {
    return Future<IoStatus>::ready(std::unexpected(IoError::other));
  }
  return std::move(future);
}

Future<IoStatus> LinuxFile::write_durably(std::uint64_t offset, std::vector<Slice> slices) {
  auto operation = std::make_unique<WriteOperation>(file_, offset, std::move(slices));
  operation->make_durable(is_direct_ ? WriteOperation::Path::direct : WriteOperation::Path::page_cache);
  auto [promise, future] = make_future<IoStatus>(engine_->ready());
  operation->set_promise(std::move(promise));
  if (!engine_->start(std::move(operation))) return Future<IoStatus>::ready(std::unexpected(IoError::other));
  return std::move(future);
}

void LinuxFile::start_write_back(std::uint64_t end) {
  if (end > 0) engine_->start_write_back(file_, end);  // to the kernel, 0 means the whole file
}

bool LinuxFile::begin_direct_writes() {
  struct statx facts{};
  if (::statx(file_->fd(), "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_DIOALIGN, &facts) != 0) return false;
  const auto fits = [](std::uint32_t unit) { return unit != 0 && direct_unit % unit == 0; };
  const bool has_them =
      (facts.stx_mask & STATX_DIOALIGN) != 0 && fits(facts.stx_dio_offset_align) && fits(facts.stx_dio_mem_align);
  const int flags = ::fcntl(file_->fd(), F_GETFL);
  is_direct_ = has_them && flags >= 0 && ::fcntl(file_->fd(), F_SETFL, flags | O_DIRECT) == 0;
  return is_direct_;
}

void LinuxFile::end_direct_writes() {
  if (!std::exchange(is_direct_, false)) return;
  const int flags = ::fcntl(file_->fd(), F_GETFL);
  ::fcntl(file_->fd(), F_SETFL, flags & ~O_DIRECT);
}

Future<IoStatus> LinuxFile::sync(SyncKind kind) {
  auto [promise, future] = make_future<IoStatus>(engine_->ready());
  auto operation = std::make_unique<SyncOperation>(file_, kind, std::move(promise));
  if (kind == SyncKind::data_in_group || kind == SyncKind::data_in_background) {
    engine_->sync_in_group(std::move(operation), kind);
    return std::move(future);
  }
  // After direct writes only a flush is left, which should not wait for a sync of the whole file system.
  const bool is_started = is_direct_ ? engine_->start(std::move(operation)) : engine_->sync(std::move(operation));
  if (!is_started) return Future<IoStatus>::ready(std::unexpected(IoError::other));
  return std::move(future);
}

Future<IoStatus> LinuxFile::truncate(std::uint64_t size) {
  file_->forget_size();
  // Without access there are no parts, and fstat may wait.
  if (engine_->access() != LoopAccess::none) engine_->sent_files().note_truncation(inode(), size);
  return engine_->call<void>([file = file_, size, own_names = had_other_names_ ? 0u : 1u]() -> IoStatus {
    struct stat facts{};
    if (::fstat(file->fd(), &facts) != 0) return std::unexpected(io_error_of(errno));
    if (facts.st_nlink > own_names && size < static_cast<std::uint64_t>(facts.st_size))
      return std::unexpected(IoError::locked);
    int result;
    do {
      result = ::ftruncate(file->fd(), static_cast<off_t>(size));
    } while (result != 0 && errno == EINTR);
    if (result != 0) return std::unexpected(write_error_of(errno));
    return {};
  });
}

Future<IoResult<std::uint64_t>> LinuxFile::size() { return Future<IoResult<std::uint64_t>>::ready(cached_size()); }

Future<IoResult<WallTime>> LinuxFile::modified() {
  const auto read_time = [file = file_]() -> IoResult<WallTime> {
    struct stat facts{};
    if (::fstat(file->fd(), &facts) != 0) return std::unexpected(io_error_of(errno));
    return WallTime{facts.st_mtim.tv_sec * 1000 + facts.st_mtim.tv_nsec / 1'000'000};
  };
  if (engine_->access() == LoopAccess::none) return engine_->call<WallTime>(read_time);
  return Future<IoResult<WallTime>>::ready(read_time());
}

Future<IoStatus> LinuxFile::set_modified(WallTime time) {
  return engine_->call<void>([file = file_, time]() -> IoStatus {
    const std::array<timespec, 2> times{{{0, UTIME_OMIT}, {time.ms / 1000, time.ms % 1000 * 1'000'000}}};
    if (::futimens(file->fd(), times.data()) != 0) return std::unexpected(write_error_of(errno));
    return {};
  });
}

// A lock of the open file description: it meets other processes' fcntl locks (Java's among them) as theirs would, but
// closing another descriptor of the same file does not drop it, and two nodes in one process see each other.
IoStatus LinuxFile::try_lock() {
  struct flock range{};
  range.l_type = F_WRLCK;
  range.l_whence = SEEK_SET;
  if (::fcntl(file_->fd(), F_OFD_SETLK, &range) == 0) return {};
  if (errno == EINVAL && ::fcntl(file_->fd(), F_SETLK, &range) == 0) return {};
  if (errno == EAGAIN || errno == EACCES) return std::unexpected(IoError::locked);
  return std::unexpected(io_error_of(errno));
}

}  // namespace highwater::io
