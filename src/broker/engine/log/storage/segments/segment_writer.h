// Writes new segment files, and puts them in place. References must outlive the tasks. The steps and names are those of
// LocalLog.replaceSegments, so that Highwater and Apache Kafka each finish or undo what the other left:
//
//   write .cleaned ─► commit_swap() ─► the old files go ─► complete_swap()
//          a start undoes it │ a start finishes it
//
// One file that replaces one file needs only the last rename: install_segment().
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/segments/segment_source.h"

namespace highwater::engine {

inline constexpr std::uint64_t copied_bytes_max = std::uint64_t{1} << 20;  // at a time

// Writes the bytes [begin, end) of `from` at position `at`. Fails if the file is shorter.
io::Task<io::IoStatus> copy_range(io::File& from, std::uint64_t begin, std::uint64_t end, io::File& to,
                                  std::uint64_t at);

// Syncs the file, but not its name. Retention uses `modified` where records have no timestamps.
io::Task<io::IoStatus> write_parts(OpenFiles& files, std::string path, std::vector<SegmentPart> parts,
                                   std::optional<WallTime> modified = {});

// `paths` are the final names of the new files, in one folder. The caller syncs the folder before an old file goes.
io::Task<io::IoStatus> commit_swap(OpenFiles& files, std::vector<std::string> paths);
// Durably removes `ending` from their present names.
io::Task<io::IoStatus> complete_swap(OpenFiles& files, std::vector<std::string> paths,
                                     std::string_view ending = suffix::swap);

// Writes and installs the segment file `path` of a closed log. Unless `kept_as` is empty, the former file stays under
// that name: as a link if there is a `host` that can make one, or else as a copy.
io::Task<io::IoStatus> rewrite_segment(OpenFiles& files, std::string path, std::vector<SegmentPart> parts,
                                       std::string kept_as, io::Host* host);

// Renames the synced file `fresh`, which is `path` with an ending, over that segment file. A crash leaves the old file
// or the new one. The offset and time index are removed, and rebuilt on first use.
io::Task<io::IoStatus> install_segment(OpenFiles& files, std::string fresh, std::string path);

}  // namespace highwater::engine
