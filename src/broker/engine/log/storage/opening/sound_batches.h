// Finds the batches with a valid checksum in the part of a log that recovery cuts off, and copies them into one file.
// Memory: one window, or the largest batch.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/engine/log/storage/files/open_files.h"
#include "common/foundation/base/ids.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

// Bytes of a segment file, which may hold anything between its batches.
struct CutPart {
  PooledFile* file = nullptr;
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  Offset first_offset = 0;  // no batch of the log begins below it
};

struct SoundBatches {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  Offset first_offset = no_offset;
  Offset last_offset = no_offset;
};

io::Task<io::IoResult<SoundBatches>> find_sound_batches(io::Reactor& reactor, std::vector<CutPart> parts);

// Durably. The file has its name only when it is complete.
io::Task<io::IoStatus> copy_sound_batches(io::Reactor& reactor, OpenFiles& files, std::vector<CutPart> parts,
                                          std::string path);

}  // namespace highwater::engine
