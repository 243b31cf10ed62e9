// A finished backup, and the check of its files.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/batch_rules.h"
#include "broker/recovery/backup/manifest.h"
#include "broker/recovery/backup/progress.h"
#include "common/foundation/base/result.h"
#include "common/io/host.h"

namespace highwater::node::backup {

class StoredBackup {
 public:
  // Fails unless the manifest is valid and each of its files is there, with its size.
  static Result<StoredBackup> open(io::Host& host, std::string path);
  // For the commands that use what is left of a damaged backup.
  static Result<StoredBackup> open_manifest(io::Host& host, std::string path);
  // Checks nothing. The manifest may name only some of the files.
  StoredBackup(io::Host& host, std::string path, Manifest manifest)
      : host_(host), path_(std::move(path)), manifest_(std::move(manifest)) {}

  io::Host& host() const { return host_; }
  const Manifest& manifest() const { return manifest_; }
  std::string path_of(const StoredFile& file) const;
  std::string metadata_path() const {
    return path_of({manifest_.layout.metadata_dir, std::string(metadata_folder_name), 0, {}});
  }
  // Unchecked, and empty if the file is missing.
  Result<std::string> text_of(const StoredFile& file) const;
  // Checks the file's content, and writes it to `copy` unless that is null.
  Result<void> read(const StoredFile& file, io::BlockingFile* copy, Progress& progress);
  // Fails unless the batches of that segment are valid and rise.
  Result<void> check_batches(const StoredFile& file) const;

 private:
  std::unexpected<Failure> damaged(const StoredFile& file, const std::string& how) const;
  Result<void> check_batches(const StoredFile& file, const io::BlockingFile& source) const;

  io::Host& host_;
  std::string path_;
  Manifest manifest_;
  std::vector<std::uint8_t> buffer_;
};

// A segment's batches, up to the first one that breaks the rules.
struct ValidPrefix {
  Offset end = 0;
  std::uint64_t bytes = 0;
  std::uint32_t crc = 0;  // if the manifest has one
  std::optional<engine::Fault> fault = {};
};
Result<ValidPrefix> read_valid_prefix(const io::ByteSource& source, const StoredFile& file,
                                      const engine::BatchRules& rules);

// Whether a segment differs from its checksum in the manifest although its batches are valid and rise. The damage is
// then in a base offset or a leader epoch, which no batch's checksum covers.
Result<bool> may_have_wrong_offsets(io::Host& host, const std::string& path, const StoredFile& file);
// For the user, if such a segment is used. Its records are worth more than their offsets, and an older copy of a
// compacted log could bring back deleted keys.
std::string wrong_offsets_note(const std::string& path);

}  // namespace highwater::node::backup
