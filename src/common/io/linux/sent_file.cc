#include "common/io/linux/sent_file.h"

#include <sys/stat.h>

#include <algorithm>
#include <memory>

#include "common/io/linux/pages.h"
#include "common/io/linux/volume_router.h"

namespace highwater::io {

bool SentFile::is_cached(std::uint64_t offset, std::size_t length) const {
  const bool has_pages =
      has_all_pages(fd(), offset, length).value_or(false) || resident_pages(fd(), offset, length) == Cached::all;
  return has_pages && is_readable_at_once(fd(), offset + length - 1);
}

Future<IoResult<Slice>> SentFile::load(Reactor& reactor, FilePart range, std::size_t kept_bytes) const {
  using Loaded = IoResult<Slice>;
  const auto loaded = std::make_shared<Loaded>(std::unexpected(IoError::other));
  auto read = [loaded, offset = range.offset, length = range.length, kept_bytes](const ReadableFileHandle& file) {
    Slice bytes = Slice::allocate(length);
    if (file.read(offset, bytes.writable()) == length)
      *loaded = Slice::copy_of(bytes.view().first(std::min(length, kept_bytes)));
  };
  auto [promise, future] = reactor.make_future<Loaded>();
  auto done = [loaded, waiter = std::move(promise)]() mutable { waiter.complete(std::move(*loaded)); };
  ReadThreads& threads = static_cast<VolumeRouter&>(reactor.files()).engine_at(volume_number_).read_threads();
  if (threads.submit(fd(), std::move(range.file), Cached::none, std::move(read), std::move(done)))
    return std::move(future);
  return Future<Loaded>::ready(Slice());
}

bool SentFile::is_deleted() const {
  struct stat facts{};
  return ::fstat(fd(), &facts) == 0 && facts.st_nlink == 0;
}

void SentFiles::add(std::uint64_t inode, std::uint64_t end, const std::shared_ptr<SentFile>& file) {
  if (parts_.size() >= sweep_at_) {
    std::erase_if(parts_, [](const Part& part) { return part.file.expired(); });
    sweep_at_ = 2 * parts_.size() + 64;
  }
  parts_.push_back({inode, end, file});
}

void SentFiles::note_truncation(std::uint64_t inode, std::uint64_t size) {
  for (const Part& part : parts_) {
    if (part.inode != inode || part.end <= size) continue;
    if (const std::shared_ptr<SentFile> file = part.file.lock()) file->note_truncated();
  }
}

}  // namespace highwater::io
