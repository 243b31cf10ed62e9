// Writes the new file of a segment, and puts it in place with one rename. References must outlive the tasks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/engine/log/storage/open_files.h"
#include "common/io/host.h"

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
  bool may_be_damaged = false;  // then what cannot be read stays damage, and is no error
};
// Writes and installs the segment file `path` of a closed log. Unless `kept_as` is empty, the former file stays under
// that name: as a link if there is a `host` that can make one, or else as a copy.
io::Task<io::IoStatus> rewrite_segment(OpenFiles& files, std::string path, std::vector<SegmentPart> parts,
                                       std::string kept_as, io::Host* host);

// Renames the synced file `fresh` over the segment file `path`. A crash leaves the old file or the new one. The offset
// and time index are removed, and rebuilt on first use.
io::Task<io::IoStatus> install_segment(OpenFiles& files, std::string fresh, std::string path);

}  // namespace highwater::engine
