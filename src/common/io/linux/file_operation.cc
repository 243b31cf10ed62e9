#include "common/io/linux/file_operation.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>

#include "common/io/linux/kernel_errors.h"

namespace highwater::io {

namespace {

class CloseJob final : public Job {
 public:
  CloseJob(Descriptor fd, std::shared_ptr<Volume> volume) : fd_(std::move(fd)), volume_(std::move(volume)) {}
  Order order() const override { return Order::leading; }  // a later open may need the descriptor
  void run() override {
    if (volume_ != nullptr && volume_->traits().preallocates) volume_->state().remove_file(fd_.get());
    fd_.reset();
  }
  void finish() override {}

 private:
  Descriptor fd_;
  std::shared_ptr<Volume> volume_;
};

}  // namespace

OpenFile::~OpenFile() { closer_->submit(std::make_unique<CloseJob>(std::move(fd_), std::move(volume_))); }

bool OpenFile::is_shorter_than(std::uint64_t bytes) {
  if (std::cmp_less(known_size_, bytes)) known_size_ = ::lseek(fd(), 0, SEEK_END);
  return std::cmp_less(known_size_, bytes);
}

FileOperation::FileOperation(Kind kind, std::shared_ptr<OpenFile> file, std::uint64_t offset)
    : kind_(kind), file_(std::move(file)), offset_(offset) {}

unsigned FileOperation::vector_count() const {
  return static_cast<unsigned>(std::min<std::size_t>(vectors_.size() - next_, IOV_MAX));
}

IoStatus FileOperation::durable_outcome() const {
  if (volume() != nullptr && volume()->state().has_failed()) return std::unexpected(IoError::media);
  return outcome_;
}

bool FileOperation::advance(std::int64_t result) {
  if (result == -EINTR) return false;
  if (kind_ == Kind::probe) {
    volume()->on_probe_error(static_cast<int>(-result));
    return true;
  }
  const bool is_sync = kind_ == Kind::sync_data || kind_ == Kind::sync_all;
  if (result < 0) {
    const int error = static_cast<int>(-result);
    // On a ring, such a write includes its sync.
    const bool has_synced = is_sync || (kind_ == Kind::direct_durable_write && error == EIO);
    if (has_synced && volume() != nullptr) volume()->on_sync_error(error);
    outcome_ = std::unexpected(kind_ == Kind::read ? io_error_of(error) : write_error_of(error));
    return true;
  }
  if (is_sync) {
    if (needs_probe_) kind_ = Kind::probe;
    return !needs_probe_;
  }
  auto moved = static_cast<std::size_t>(result);
  if (moved == 0 && next_ < vectors_.size()) {
    // A read at the end of the file; a write that moves nothing and names no reason is doubt.
    if (kind_ != Kind::read) outcome_ = std::unexpected(IoError::media);
    return true;
  }
  offset_ += moved;
  transferred_ += moved;
  while (next_ < vectors_.size() && moved >= vectors_[next_].iov_len) moved -= vectors_[next_++].iov_len;
  if (next_ == vectors_.size()) return true;
  vectors_[next_].iov_base = static_cast<std::uint8_t*>(vectors_[next_].iov_base) + moved;
  vectors_[next_].iov_len -= moved;
  return false;
}

void FileOperation::run() {
  for (;;) {
    std::int64_t result = 0;
    const auto count = static_cast<int>(vector_count());
    switch (kind_) {
      case Kind::read:
        result = ::preadv(fd(), vectors(), count, static_cast<off_t>(offset_));
        break;
      case Kind::write:
      case Kind::durable_write:
      case Kind::direct_durable_write:
        result = ::pwritev(fd(), vectors(), count, static_cast<off_t>(offset_));
        break;
      case Kind::sync_data:
        result = ::fdatasync(fd());
        break;
      case Kind::sync_all:
        result = ::fsync(fd());
        break;
      case Kind::probe:
        outcome_ = volume()->confirm();
        return;
    }
    if (!advance(result < 0 ? -errno : result)) continue;
    if ((kind_ != Kind::durable_write && kind_ != Kind::direct_durable_write) || !outcome_.has_value()) return;
    kind_ = Kind::sync_data;
  }
}

// A large buffer begins at the same place in a cache line as its source. Otherwise the copy can take twice as long or
// more, as on AMD's Zen 3 for a page of the file and a block from malloc.
Slice read_buffer(std::uint64_t offset, std::size_t length) {
  constexpr std::size_t line_bytes = 64;
  constexpr std::size_t aligned_bytes_min = 16 << 10;
  if (length < aligned_bytes_min) return Slice::allocate(length);
  const Slice block = Slice::allocate(length + line_bytes - 1);
  return block.part((offset - reinterpret_cast<std::uintptr_t>(block.data())) % line_bytes, length);
}

ReadOperation::ReadOperation(std::shared_ptr<OpenFile> file, std::uint64_t offset, std::size_t length)
    : FileOperation(Kind::read, std::move(file), offset), buffer_(read_buffer(offset, length)) {
  if (length > 0) vectors_.push_back({buffer_.writable().data(), length});
}

IoResult<Slice> ReadOperation::take_result() {
  if (!outcome_) return std::unexpected(outcome_.error());
  return buffer_.part(0, transferred_);
}

bool ReadOperation::run_cached() {
  for (;;) {
    const ssize_t result =
        ::preadv2(fd(), vectors(), static_cast<int>(vector_count()), static_cast<off_t>(offset_), RWF_NOWAIT);
    if (result < 0 && errno == EINTR) continue;
    // Not in the cache, a real error, or the end of the file, which Linux 5.9 and 5.10 also claim of what is not in the
    // cache: an ordinary read finds out.
    if (result <= 0) return false;
    if (advance(result)) return true;
  }
}

void ReadOperation::finish() { promise_.complete(take_result()); }

WriteOperation::WriteOperation(std::shared_ptr<OpenFile> file, std::uint64_t offset, std::vector<Slice> slices)
    : FileOperation(Kind::write, std::move(file), offset), slices_(std::move(slices)) {
  vectors_.reserve(slices_.size());
  for (const Slice& slice : slices_) {
    length_ += slice.size();
    if (!slice.empty()) vectors_.push_back({const_cast<std::uint8_t*>(slice.data()), slice.size()});
  }
}

// An overwrite depends on no commit of the file system.
void WriteOperation::make_durable(Path path) {
  needs_probe_ = volume() != nullptr && volume()->traits().needs_probe && file_->is_shorter_than(offset_ + length_);
  kind_ = path == Path::direct && !needs_probe_ ? Kind::direct_durable_write : Kind::durable_write;
}

SyncOperation::SyncOperation(std::shared_ptr<OpenFile> file, SyncKind kind, Promise<IoStatus> promise)
    : FileOperation(kind == SyncKind::data_and_metadata ? Kind::sync_all : Kind::sync_data, std::move(file), 0),
      promise_(std::move(promise)) {
  needs_probe_ = volume() != nullptr && volume()->traits().needs_probe;
}

void SyncOperation::count_as_alone() {
  if (volume() == nullptr || std::exchange(is_counted_, true)) return;
  ++volume()->alone;
}

void SyncOperation::finish() {
  if (is_counted_) --volume()->alone;
  promise_.complete(durable_outcome());
}

}  // namespace highwater::io
