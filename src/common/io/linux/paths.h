// Blocking work on paths, for the file thread. The rules of FileSystem (io/file.h) hold.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/slice.h"
#include "common/io/errors.h"
#include "common/io/file.h"
#include "common/io/linux/descriptor.h"

namespace highwater::io {
class Volumes;
}

namespace highwater::io::paths {

std::string parent_of(const std::string& path);
IoResult<Descriptor> open(const std::string& path, OpenMode mode);
IoResult<std::vector<DirectoryEntry>> list(const std::string& directory);
IoStatus make_directories(const std::string& path);
IoStatus rename(const std::string& from, const std::string& to);
IoStatus remove(const std::string& path);
// Follows no symbolic link; at most 64 folders deep.
IoStatus remove_tree(const std::string& path);
// With `volumes`, syncs share the failure state of their volume.
IoStatus sync_directory(const std::string& path, Volumes* volumes = nullptr);
IoResult<DiskSpace> space(const std::string& path);
IoResult<Slice> read_file(const std::string& path, std::size_t limit);
std::vector<std::optional<std::uint64_t>> sizes(const std::vector<std::string>& paths);
IoStatus replace_file(const std::string& path, const Slice& content, Volumes* volumes = nullptr);
// Few files are synced one by one: a whole file system may hold much that others wrote.
IoStatus replace_files(const std::vector<NewFile>& files, Volumes& volumes);

}  // namespace highwater::io::paths
