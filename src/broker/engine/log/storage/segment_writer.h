// Writes the new file of a segment and puts it in place. After a crash, a start removes the files that end in
// `.cleaned` and installs those that end in `.swap` (log_loader_leftovers.cc). References must outlive the tasks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/engine/log/storage/open_files.h"

namespace highwater::engine {

// Writes the bytes [begin, end) of `from` at position `at`. Fails if the file is shorter.
io::Task<io::IoStatus> copy_range(io::File& from, std::uint64_t begin, std::uint64_t end, io::File& to,
                                  std::uint64_t at);

// The bytes [begin, end) of a file, followed by `batches`.
struct SegmentPart {
  std::string path;
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::vector<Slice> batches = {};
};
// Writes and installs the segment file `path` of a closed log.
io::Task<io::IoStatus> rewrite_segment(OpenFiles& files, std::string path, std::vector<SegmentPart> parts,
                                       std::string kept_as);

// Renames the synced file `fresh` to the segment file `path`, and the former one to `kept_as` unless that is empty. A
// crash leaves the old file or the new one. The offset and time index are removed, and rebuilt on first use.
io::Task<io::IoStatus> install_segment(OpenFiles& files, std::string fresh, std::string path, std::string kept_as = "");

}  // namespace highwater::engine
