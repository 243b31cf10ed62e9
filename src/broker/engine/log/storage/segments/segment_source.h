// Where the bytes of a segment are read from. What a source refers to must outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/open_files.h"
#include "common/io/host.h"

namespace highwater::engine {

struct PartlyRead {
  Slice bytes;
  std::optional<std::uint64_t> first_unreadable = {};  // position in the file
};
// As File::read, but a block that gives IoError::media is returned as bytes that no check accepts.
io::Task<io::IoResult<PartlyRead>> read_around_errors(io::File& file, std::uint64_t position, std::size_t length);

io::Task<io::IoResult<std::uint64_t>> size_of(PooledFile& file, io::OpenMode mode = io::OpenMode::read_write);

class SegmentSource {
 public:
  virtual ~SegmentSource() = default;
  // Fewer bytes only if the rest is missing.
  virtual io::Task<io::IoResult<PartlyRead>> read(std::uint64_t position, std::size_t length) = 0;
  // Memory for a read of that length.
  virtual io::Future<io::MemoryPool::Lease> reserve(std::size_t /*length*/) {
    return io::Future<io::MemoryPool::Lease>::ready({});
  }
  // Between two windows (rule L1).
  virtual io::Task<void> yield() { co_return; }
};

// In a log's folder.
class FileSource final : public SegmentSource {
 public:
  // Who looks at the bytes. The worker's are read with File::read_for_worker, a checker's with read_around_errors().
  enum class Reader : std::uint8_t { loop, worker, checker };

  FileSource(io::Reactor& reactor, PooledFile& file, Reader reader) : reactor_(reactor), file_(file), reader_(reader) {}
  io::Task<io::IoResult<PartlyRead>> read(std::uint64_t position, std::size_t length) override;
  io::Future<io::MemoryPool::Lease> reserve(std::size_t length) override { return file_.reserve_buffer(length); }
  io::Task<void> yield() override { co_await reactor_.sleep_until(reactor_.now()); }

 private:
  io::Reactor& reactor_;
  PooledFile& file_;
  Reader reader_;
};

// In a backup or the bucket, for a command.
class BlockingSource final : public SegmentSource {
 public:
  explicit BlockingSource(const io::ByteSource& bytes) : bytes_(bytes) {}
  io::Task<io::IoResult<PartlyRead>> read(std::uint64_t position, std::size_t length) override;

  // Runs a task that waits for nothing but this source, and so needs no reactor.
  template <class T>
  Result<T> run(io::Task<io::IoResult<T>> task) {
    const std::coroutine_handle<> started = task.await_suspend(std::noop_coroutine());
    started.resume();
    HW_CHECK(started.done());
    io::IoResult<T> result = task.await_resume();
    if (!result.has_value()) return std::unexpected(failure_);
    return std::move(*result);
  }

 private:
  const io::ByteSource& bytes_;
  Failure failure_;
};

// The bytes [begin, end) of a file, followed by `batches`.
struct SegmentPart {
  std::string path;
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::vector<Slice> batches = {};
  bool may_be_damaged = false;  // then what cannot be read stays damage, and is no error

  std::uint64_t copied_bytes() const { return end > begin ? end - begin : 0; }
};

// For a dry run: the file that rewrite_segment() would make of parts without `batches`.
class PlannedSource final : public SegmentSource {
 public:
  PlannedSource(OpenFiles& files, std::vector<SegmentPart> parts) : files_(files), parts_(std::move(parts)) {}
  io::Task<io::IoResult<PartlyRead>> read(std::uint64_t position, std::size_t length) override;

 private:
  OpenFiles& files_;
  std::vector<SegmentPart> parts_;
};

}  // namespace highwater::engine
