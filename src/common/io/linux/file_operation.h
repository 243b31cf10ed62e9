// One read, write or sync of a file on its way: it owns its buffers and the file, so neither a destroyed File nor a
// destroyed frame takes memory from under the kernel (rule L4). It can run as blocking calls on a thread or be
// handed to a ring, and may change from one to the other between two steps.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "common/foundation/base/slice.h"
#include "common/io/errors.h"
#include "common/io/file.h"
#include "common/io/linux/background.h"
#include "common/io/linux/descriptor.h"
#include "common/io/linux/volumes.h"

namespace highwater::io {

// An open file, shared by its File and the operations under way. The last one has it closed on the file thread.
class OpenFile {
 public:
  // `volume` may be null: then the file is always synced for itself.
  OpenFile(Descriptor fd, std::shared_ptr<Volume> volume, Background& closer)
      : fd_(std::move(fd)), volume_(std::move(volume)), closer_(&closer) {}
  ~OpenFile();
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  int fd() const { return fd_.get(); }
  const std::shared_ptr<Volume>& volume() const { return volume_; }
  // Only the loop calls these. The kernel is asked only beyond the last size that it has reported.
  bool is_shorter_than(std::uint64_t bytes);
  void forget_size() { known_size_ = 0; }

 private:
  Descriptor fd_;
  std::shared_ptr<Volume> volume_;
  Background* closer_;
  std::int64_t known_size_ = 0;
};

class FileOperation : public Job {
 public:
  // A `probe` follows a sync on a volume that needs one. A `direct_durable_write` needs none.
  enum class Kind : std::uint8_t { read, write, durable_write, direct_durable_write, sync_data, sync_all, probe };

  // What the next system call has to do.
  Kind kind() const { return kind_; }
  int fd() const { return file_->fd(); }
  const std::shared_ptr<Volume>& volume() const { return file_->volume(); }
  std::uint64_t offset() const { return offset_; }
  const iovec* vectors() const { return vectors_.data() + next_; }
  unsigned vector_count() const;

  // Takes the result of one system call, a count or a negative errno; true when nothing is left to do.
  bool advance(std::int64_t result);
  // All of it with blocking calls.
  void run() final;

 protected:
  FileOperation(Kind kind, std::shared_ptr<OpenFile> file, std::uint64_t offset);
  // For what promises durability.
  IoStatus durable_outcome() const;

  Kind kind_;
  bool needs_probe_ = false;
  std::shared_ptr<OpenFile> file_;
  std::uint64_t offset_;
  std::vector<iovec> vectors_;
  std::size_t next_ = 0;  // vectors before it are done
  std::size_t transferred_ = 0;
  IoStatus outcome_;
};

// For `length` bytes that the kernel copies from `offset` of a file.
Slice read_buffer(std::uint64_t offset, std::size_t length);

class ReadOperation final : public FileOperation {
 public:
  ReadOperation(std::shared_ptr<OpenFile> file, std::uint64_t offset, std::size_t length);

  IoResult<Slice> take_result();
  void set_promise(Promise<IoResult<Slice>> promise) { promise_ = std::move(promise); }
  // Takes what the page cache holds, on any thread. False: the disk has to be asked for the rest.
  bool run_cached();
  void finish() override;

 private:
  Slice buffer_;
  Promise<IoResult<Slice>> promise_;
};

class WriteOperation final : public FileOperation {
 public:
  WriteOperation(std::shared_ptr<OpenFile> file, std::uint64_t offset, std::vector<Slice> slices);

  enum class Path : std::uint8_t { page_cache, direct };
  void make_durable(Path path);
  std::size_t length() const { return length_; }
  IoStatus outcome() const { return outcome_; }
  void set_promise(Promise<IoStatus> promise) { promise_ = std::move(promise); }
  void finish() override { promise_.complete(kind_ == Kind::write ? outcome_ : durable_outcome()); }

 private:
  std::vector<Slice> slices_;
  std::size_t length_ = 0;
  Promise<IoStatus> promise_;
};

class SyncOperation final : public FileOperation {
 public:
  SyncOperation(std::shared_ptr<OpenFile> file, SyncKind kind, Promise<IoStatus> promise);
  // From now until finish() it is one of those that its volume syncs one by one.
  void count_as_alone();
  void finish() override;

 private:
  Promise<IoStatus> promise_;
  bool is_counted_ = false;
};

}  // namespace highwater::io
