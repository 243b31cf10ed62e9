// Appends bytes to a file past the page cache although neither end lies on a block boundary. The whole blocks go
// through a descriptor for direct writes, the bytes before and behind them through the page cache. The three parts are
// written in their order, so the file is never longer than its content and holds no padding. One sync covers all of
// them.
#pragma once

#include <cstdint>
#include <vector>

#include "common/foundation/base/slice.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

struct WritePiece {
  Slice bytes;
  // Its address and its position in the file are equal modulo io::direct_unit, so its whole blocks need no copy. The
  // caller says so, because a decision by address would differ between two runs of a simulator seed.
  bool is_aligned = false;
};

struct BlockWrite {
  std::vector<Slice> head;    // up to the first block boundary
  std::vector<Slice> blocks;  // each aligned and a multiple of io::direct_unit long
  std::vector<Slice> rest;    // less than a block
};

BlockWrite split_at_blocks(std::uint64_t position, std::vector<WritePiece> pieces);

// Both are the same file. After a failure it may hold a part of the bytes.
io::Task<io::IoStatus> write_directly(io::File& cached, io::File& direct, std::uint64_t position,
                                      std::vector<WritePiece> pieces);

}  // namespace highwater::engine
