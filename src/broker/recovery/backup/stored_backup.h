// A finished backup, and the check of its files.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/recovery/backup/blocking_files.h"
#include "broker/recovery/backup/manifest.h"
#include "common/foundation/base/result.h"

namespace highwater::node::backup {

class StoredBackup {
 public:
  // Fails unless the manifest is valid and each of its files is there, with its size.
  static Result<StoredBackup> open(std::string path);
  // For the commands that use what is left of a damaged backup.
  static Result<StoredBackup> open_manifest(std::string path);
  // Checks nothing. The manifest may name only some of the files.
  StoredBackup(std::string path, Manifest manifest) : path_(std::move(path)), manifest_(std::move(manifest)) {}

  const Manifest& manifest() const { return manifest_; }
  std::string path_of(const StoredFile& file) const;
  // Checks the file's content, and writes it to `copy` unless that is null.
  Result<void> read(const StoredFile& file, BlockingFile* copy, Progress& progress);
  // Fails unless the batches of that segment are valid and rise.
  Result<void> check_batches(const StoredFile& file) const;

 private:
  std::unexpected<Failure> damaged(const StoredFile& file, const std::string& how) const;
  Result<void> check_batches(const StoredFile& file, const BlockingFile& source) const;

  std::string path_;
  Manifest manifest_;
  std::vector<std::uint8_t> buffer_;
};

// Whether a segment differs from its checksum in the manifest although its batches are valid and rise. The damage is
// then in a base offset or a leader epoch, which no batch's checksum covers.
Result<bool> may_have_wrong_offsets(const std::string& path, const StoredFile& file);
// For the user, if such a segment is used. Its records are worth more than their offsets, and an older copy of a
// compacted log could bring back deleted keys.
std::string wrong_offsets_note(const std::string& path);

}  // namespace highwater::node::backup
