#include "common/io/linux/sent_file.h"

#include <doctest/doctest.h>
#include <fcntl.h>

#include <algorithm>
#include <cstdio>
#include <string>

#include "common/io/linux/test_support.h"

namespace highwater::io {
namespace {

constexpr std::size_t sent_file_bytes = 1 << 20;

Task<std::unique_ptr<File>> filled_file(Reactor& reactor, std::string path, char fill) {
  auto file = co_await reactor.files().open(std::move(path), OpenMode::create);
  REQUIRE(file);
  std::vector<Slice> content(1, Slice::copy_of(as_bytes(std::string(sent_file_bytes, fill))));
  const IoStatus written = co_await (*file)->write(0, std::move(content));
  const IoStatus synced = co_await (*file)->sync(SyncKind::data);
  REQUIRE((written && synced));
  co_return std::move(*file);
}

const SentFile& sent_file_of(const FilePart& part) { return static_cast<const SentFile&>(*part.file); }

Task<void> load_after_eviction(Reactor& reactor, std::string path) {
  const auto file = co_await filled_file(reactor, std::move(path), 'a');
  const FilePart part = file->cached_part(100, 500'000).value();
  const SentFile& sent = sent_file_of(part);
  CHECK(sent.is_cached(part.offset, part.length));
  ::posix_fadvise(sent.fd(), 0, 0, POSIX_FADV_DONTNEED);
  if (file->cached(0, sent_file_bytes) == Cached::none) {
    CHECK_FALSE(sent.is_cached(part.offset, part.length));
  } else {
    std::puts("NOT RUN: this file system does not evict pages on request");
  }
  const IoResult<Slice> first = co_await sent.load(reactor, part, 1000);
  REQUIRE(first);
  CHECK(as_text(first->view()) == std::string(1000, 'a'));
  CHECK(sent.is_cached(part.offset, part.length));
  const FilePart too_long{part.file, sent_file_bytes - 10, 20};
  const IoResult<Slice> beyond = co_await sent.load(reactor, too_long, 1000);
  CHECK_FALSE(beyond);
}

Task<void> truncate_and_delete(Reactor& reactor, std::string path) {
  auto file = co_await filled_file(reactor, path, 'a');
  const auto other = co_await filled_file(reactor, path + "-other", 'a');
  const FilePart kept = file->cached_part(0, 1000).value();
  const FilePart cut = file->cached_part(500, 501).value();
  const FilePart unrelated = other->cached_part(500, 501).value();
  auto reopened = co_await reactor.files().open(path, OpenMode::read_write);
  const IoStatus truncated = co_await reopened.value()->truncate(1000);
  REQUIRE(truncated);
  file = co_await filled_file(reactor, path, 'b');
  CHECK_FALSE(sent_file_of(kept).is_truncated());
  CHECK(sent_file_of(cut).is_truncated());
  CHECK_FALSE(sent_file_of(unrelated).is_truncated());
  CHECK_FALSE(sent_file_of(file->cached_part(500, 501).value()).is_truncated());

  CHECK_FALSE(sent_file_of(kept).is_deleted());
  const IoStatus removed = co_await reactor.files().remove(path);
  REQUIRE(removed);
  CHECK(sent_file_of(kept).is_deleted());
}

void run_on_file(Task<void> (*test)(Reactor&, std::string)) {
  const TemporaryFolder folder;
  const auto reactor = make_reactor();
  TaskGroup tasks(reactor->ready());
  tasks.spawn(test(*reactor, folder / "segment"));
  finish(*reactor, tasks);
}

}  // namespace

TEST_CASE("a part of a file tells that its pages were evicted, and loads them again") {
  run_on_file(load_after_eviction);
}

TEST_CASE("a part of a file tells that it was cut off, even if the file has grown again, or that the file is deleted") {
  run_on_file(truncate_and_delete);
}

}  // namespace highwater::io
