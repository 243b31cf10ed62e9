#include "broker/recovery/backup/stored_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>

#include "broker/engine/log/storage/batch_sequence.h"
#include "broker/engine/log/storage/file_names.h"
#include "broker/recovery/backup/batch_reader.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::node::backup {

namespace {

constexpr std::size_t stored_chunk_bytes = std::size_t{1} << 20;

// A restore does not refuse a backup for a wrong leader epoch.
engine::BatchRules rules_by_name(const StoredFile& file) {
  const auto name = engine::parse_offset_file_name(std::string_view(file.path).substr(file.path.find('/') + 1));
  return {.base = name.has_value() ? name->offset : 0, .checks_epochs = false};
}

}  // namespace

Result<ValidPrefix> read_valid_prefix(const io::ByteSource& source, const StoredFile& file,
                                      const engine::BatchRules& rules) {
  ValidPrefix valid{.end = rules.base};
  engine::BatchSequence checker(rules);
  for (BatchReader reader(source, 0, file.size); valid.bytes < file.size; valid.bytes = reader.position()) {
    HW_ASSIGN(const auto batch, reader.next());
    valid.fault = checker.add(batch, valid.bytes);
    if (valid.fault.has_value()) break;
    valid.end = checker.next();
    if (file.crc.has_value()) valid.crc = crypto::crc32c(batch->bytes, valid.crc);
  }
  return valid;
}

Result<bool> may_have_wrong_offsets(io::Host& host, const std::string& path, const StoredFile& file) {
  if (!file.crc.has_value()) return false;
  HW_ASSIGN(const auto source, host.open_to_read(path));
  if (source == nullptr) return false;
  HW_ASSIGN(const ValidPrefix checked, read_valid_prefix(*source, file, rules_by_name(file)));
  return !checked.fault.has_value() && checked.crc != *file.crc;
}

std::string wrong_offsets_note(const std::string& path) {
  return path +
         " is damaged: its records are intact and in order, but some may have wrong offsets. To avoid that, "
         "leave out this backup";
}

std::string StoredBackup::path_of(const StoredFile& file) const {
  return fmt::format("{}/{}/{}", path_, directory_name(file.directory), file.path);
}

Result<std::string> StoredBackup::text_of(const StoredFile& file) const {
  HW_ASSIGN(auto text, host_.read_file(path_of(file)));
  return std::move(text).value_or("");
}

std::unexpected<Failure> StoredBackup::damaged(const StoredFile& file, const std::string& how) const {
  return failure(fmt::format("The backup is damaged: {} {}. Use another backup", path_of(file), how));
}

Result<StoredBackup> StoredBackup::open_manifest(io::Host& host, std::string path) {
  const std::string manifest_path = engine::join_path(path, manifest_name);
  HW_ASSIGN(const auto text, host.read_file(manifest_path));
  if (!text.has_value())
    return failure(fmt::format("{} is no backup, or one that was interrupted: {} is missing", path, manifest_path));
  auto manifest = parse_manifest(*text);
  if (!manifest.has_value())
    return failure(fmt::format("{} cannot be used: {}. Use another backup", manifest_path, manifest.error().text));
  return StoredBackup(host, std::move(path), std::move(*manifest));
}

Result<StoredBackup> StoredBackup::open(io::Host& host, std::string path) {
  HW_ASSIGN(StoredBackup stored, open_manifest(host, std::move(path)));
  for (const StoredFile& file : stored.manifest_.files) {
    HW_ASSIGN(const auto facts, host.status(stored.path_of(file)));
    if (!facts.has_value()) return stored.damaged(file, "is missing");
    // A follower appends to a linked segment if it was truncated exactly to that segment's end.
    if (facts->size < file.size || (facts->size > file.size && !file.path.ends_with(engine::suffix::log)))
      return stored.damaged(file, fmt::format("has {} bytes instead of {}", facts->size, file.size));
  }
  return stored;
}

Result<void> StoredBackup::check_batches(const StoredFile& file, const io::BlockingFile& source) const {
  HW_ASSIGN(const ValidPrefix checked, read_valid_prefix(source, file, rules_by_name(file)));
  if (!checked.fault.has_value()) return {};
  return damaged(file, fmt::format("has no valid batch at byte {}", checked.bytes));
}

Result<void> StoredBackup::check_batches(const StoredFile& file) const {
  HW_ASSIGN(const auto source, host_.open_to_read(path_of(file)));
  if (source == nullptr) return damaged(file, "is missing");
  return check_batches(file, *source);
}

Result<void> StoredBackup::read(const StoredFile& file, io::BlockingFile* copy, Progress& progress) {
  HW_ASSIGN(const auto source, host_.open_to_read(path_of(file)));
  if (source == nullptr) return damaged(file, "is missing");
  buffer_.resize(stored_chunk_bytes);
  std::uint32_t crc = 0;
  for (std::uint64_t position = 0; position < file.size;) {
    const std::size_t length = std::min<std::uint64_t>(buffer_.size(), file.size - position);
    HW_ASSIGN(const ByteView bytes, source->read(position, MutableBytes(buffer_).first(length)));
    if (copy != nullptr) HW_TRY(copy->write(position, bytes));
    if (bytes.size() < length) return damaged(file, "was cut short");
    if (file.crc.has_value()) crc = crypto::crc32c(bytes, crc);
    position += length;
    progress.add(length);
  }
  if (!file.crc.has_value()) return check_batches(file, copy != nullptr ? *copy : *source);
  if (crc != *file.crc) return damaged(file, "has a wrong checksum");
  return {};
}

}  // namespace highwater::node::backup
