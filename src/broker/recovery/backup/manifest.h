// `highwater-backup`, the last file that a backup gets: whose backup it is, and what it holds. Pure.
// Format: docs/dev/formats/backup.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"

namespace highwater::node::backup {

inline constexpr std::string_view manifest_name = "highwater-backup";
inline constexpr std::string_view meta_properties_name = "meta.properties";
inline constexpr std::string_view metadata_folder_name = "__cluster_metadata-0";

// A node's directories are numbered: those of log.dirs in their order, then metadata.log.dir if it is separate.
struct Layout {
  std::size_t log_dirs = 0;
  std::size_t metadata_dir = 0;  // at most log_dirs

  std::size_t count() const { return metadata_dir == log_dirs ? log_dirs + 1 : log_dirs; }
  bool operator==(const Layout&) const = default;
};
// In the backup.
std::string directory_name(std::size_t number);

struct StoredFile {
  std::size_t directory = 0;
  std::string path;  // a name, or a folder and a name
  std::uint64_t size = 0;
  std::optional<std::uint32_t> crc;  // none for a linked segment of a log without gaps
  std::int64_t modified_ns = 0;

  std::string_view name() const { return std::string_view(path).substr(path.find('/') + 1); }
  bool operator==(const StoredFile&) const = default;
};

// An empty file in a partition's folder. Its name gives the end of the log, which the manifest thus keeps if the last
// segment is lost. Release 1.0.0 would refuse a new kind of line.
std::string end_note_name(Offset end);
std::optional<Offset> parse_end_note_name(std::string_view name);

struct Manifest {
  NodeId node_id = no_node;
  WallTime time;            // it has what was acknowledged before
  std::uint32_t owner = 0;  // the user id of the node's files
  Layout layout;
  std::vector<StoredFile> files;

  bool operator==(const Manifest&) const = default;
};

std::string manifest_text(const Manifest& manifest);
// Accepts no path that leaves its directory. The failure does not name the file.
Result<Manifest> parse_manifest(std::string_view text);
// "the backup of node 1 from 2026-01-02 03:04:05 UTC"
std::string describe(const Manifest& manifest);

}  // namespace highwater::node::backup
