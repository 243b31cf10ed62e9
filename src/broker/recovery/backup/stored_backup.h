// A finished backup, and the check of its files.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/recovery/backup/manifest.h"
#include "broker/recovery/backup/progress.h"
#include "common/foundation/base/result.h"
#include "common/io/host.h"

namespace highwater::node::backup {

struct StoredFolder {
  std::size_t directory = 0;
  std::map<Offset, const StoredFile*> segments;
  std::map<std::string_view, const StoredFile*> others;  // by name
};

class StoredBackup {
 public:
  // Fails unless the manifest is valid and each of its files is there, with its size.
  static Result<StoredBackup> open(io::Host& host, std::string path);
  // For the commands that use what is left of a damaged backup.
  static Result<StoredBackup> open_manifest(io::Host& host, std::string path);
  StoredBackup(StoredBackup&&) = default;

  io::Host& host() const { return host_; }
  const Manifest& manifest() const { return manifest_; }
  // By directory and name. The root of a directory has the empty name.
  using Folders = std::map<std::pair<std::size_t, std::string_view>, StoredFolder>;
  const Folders& folders() const { return folders_; }
  // Empty if the backup lacks it.
  StoredFolder folder(std::size_t directory, std::string_view name) const;
  std::string path_of(const StoredFile& file) const;
  std::string metadata_path() const {
    return path_of({manifest_.layout.metadata_dir, std::string(metadata_folder_name), 0, {}});
  }
  // Unchecked, and empty if the file is missing.
  Result<std::string> text_of(const StoredFile& file) const;
  Result<std::string> text_of(const StoredFolder& folder, std::string_view name) const;
  // The highest offset of each log in those checkpoints of a directory that can be parsed.
  Result<engine::OffsetsByName> checkpoints(std::size_t directory, const std::vector<std::string_view>& names) const;
  // Fails if it is missing.
  Result<std::unique_ptr<io::BlockingFile>> open_file(const StoredFile& file) const;
  // Checks the file's content, and writes it to `copy` unless that is null.
  Result<void> read(const StoredFile& file, io::BlockingFile* copy, Progress& progress);
  // Fails unless the batches of that segment, or of its `copy`, are valid and rise.
  Result<void> check_batches(const StoredFile& file, const io::BlockingFile* copy = nullptr) const;

 private:
  StoredBackup(io::Host& host, std::string path, Manifest manifest);
  std::unexpected<Failure> damaged(const StoredFile& file, const std::string& how) const;

  io::Host& host_;
  std::string path_;
  Manifest manifest_;
  Folders folders_;  // refers to its files
  std::vector<std::uint8_t> buffer_;
};

struct StoredPrefix : engine::ValidPrefix {
  std::uint32_t crc = 0;  // if the manifest has one
};
Result<StoredPrefix> read_valid_prefix(const io::ByteSource& bytes, const StoredFile& file,
                                       const engine::BatchRules& rules, Progress* progress = nullptr);

// Whether a segment differs from its checksum in the manifest although its batches are valid and rise. The damage is
// then in a base offset or a leader epoch, which no batch's checksum covers.
Result<bool> may_have_wrong_offsets(io::Host& host, const std::string& path, const StoredFile& file);
// For the user, if such a segment is used. Its records are worth more than their offsets, and an older copy of a
// compacted log could bring back deleted keys.
std::string wrong_offsets_note(const std::string& path);

}  // namespace highwater::node::backup
