#include "common/io/linux/file_operation.h"

#include <doctest/doctest.h>
#include <fcntl.h>

#include "common/io/linux/inbox.h"
#include "common/io/linux/test_support.h"

namespace highwater::io {
namespace {

Slice counted(std::size_t size, std::uint8_t first) {
  Slice slice = Slice::allocate(size);
  for (std::size_t i = 0; i < size; ++i) slice.writable()[i] = static_cast<std::uint8_t>(first + i * 13);
  return slice;
}

struct Stage {
  TemporaryFolder folder;
  Inbox inbox;
  Background closer{inbox, "closer", 8};
  std::string path = folder / "f";
  std::shared_ptr<OpenFile> file =
      std::make_shared<OpenFile>(Descriptor(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)), nullptr, closer);
};

std::size_t bytes_of(const WriteOperation& operation) {
  std::size_t bytes = 0;
  for (unsigned i = 0; i < operation.vector_count(); ++i) bytes += operation.vectors()[i].iov_len;
  return bytes;
}

TEST_CASE("a call that wrote a part is followed by one for the rest of its bytes") {
  const Stage stage;
  std::vector<Slice> slices(1, counted(1 << 20, 1));
  WriteOperation operation(stage.file, 0, std::move(slices));
  CHECK_FALSE(operation.advance(7));
  CHECK(operation.offset() == 7);
  CHECK(bytes_of(operation) == (1 << 20) - 7);
  CHECK_FALSE(operation.advance((1 << 20) - 17));
  CHECK(bytes_of(operation) == 10);
  CHECK(operation.advance(10));
}

TEST_CASE("more slices than one call takes are all written") {
  const Stage stage;
  const Slice first = counted(5000, 5);
  const Slice second = counted(60'000, 6);
  std::vector<Slice> slices{Slice()};
  for (std::size_t i = 0; i < first.size(); ++i) slices.push_back(first.part(i, 1));
  slices.push_back(second);
  WriteOperation operation(stage.file, 3, std::move(slices));
  operation.run();
  REQUIRE(operation.outcome());
  const IoResult<Slice> content = paths::read_file(stage.path, 1u << 30);
  REQUIRE(content);
  REQUIRE(content->size() == 3 + first.size() + second.size());
  CHECK(std::ranges::equal(content->part(3, first.size()).view(), first.view()));
  CHECK(std::ranges::equal(content->part(3 + first.size(), second.size()).view(), second.view()));
}

}  // namespace
}  // namespace highwater::io
