#include "broker/engine/log/storage/commit/direct_write.h"

#include <doctest/doctest.h>

#include <string>

#include "common/foundation/base/random.h"

namespace highwater::engine {
namespace {

WritePiece random_piece(Random& random, std::uint64_t position) {
  const bool is_aligned = random.below(2) == 0;
  const std::size_t size = random.below(2) == 0 ? random.below(5) * 2048 : random.below(20'000);
  const std::size_t start = (position + (is_aligned ? 0 : 1)) % io::direct_unit;
  Slice bytes = io::aligned_slice(start + size).part(start, size);
  for (std::size_t i = 0; i < size; ++i) bytes.writable()[i] = static_cast<std::uint8_t>((position + i) % 251);
  return {bytes, is_aligned};
}

std::string joined_text(const std::vector<Slice>& slices) {
  std::string text;
  for (const Slice& slice : slices) text.append(reinterpret_cast<const char*>(slice.data()), slice.size());
  return text;
}

}  // namespace

TEST_CASE("a write is split into whole aligned blocks and less than a block on either side") {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    const std::uint64_t position = random.below(2) == 0 ? random.below(3) * io::direct_unit : random.below(10'000);
    std::vector<WritePiece> pieces;
    std::string expected;
    for (std::uint64_t count = random.below(5); count > 0; --count) {
      pieces.push_back(random_piece(random, position + expected.size()));
      expected += joined_text({pieces.back().bytes});
    }
    const BlockWrite parts = split_at_blocks(position, pieces);
    const std::string head = joined_text(parts.head);
    const std::string rest = joined_text(parts.rest);
    REQUIRE((head + joined_text(parts.blocks) + rest == expected));
    CHECK(head.size() < io::direct_unit);
    CHECK(rest.size() < io::direct_unit);
    for (const Slice& blocks : parts.blocks) {
      CHECK((position + head.size()) % io::direct_unit == 0);
      CHECK(blocks.size() % io::direct_unit == 0);
      CHECK(reinterpret_cast<std::uintptr_t>(blocks.data()) % io::direct_unit == 0);
    }
  }
}

TEST_CASE("the whole blocks of an aligned piece are not copied") {
  const Slice memory = io::aligned_slice(5 * io::direct_unit);
  const BlockWrite parts = split_at_blocks(100, {{memory.part(100, 4 * io::direct_unit), true}});
  REQUIRE(parts.blocks.size() == 1);
  CHECK((parts.blocks.front().data() == memory.data() + io::direct_unit));
}

}  // namespace highwater::engine
