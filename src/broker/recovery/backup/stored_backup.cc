#include "broker/recovery/backup/stored_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::node::backup {

namespace {

constexpr std::size_t stored_chunk_bytes = std::size_t{1} << 20;

// A restore does not refuse a backup for a wrong leader epoch.
engine::BatchRules rules_by_name(const StoredFile& file) {
  return engine::offsets_within(engine::segment_base(file.name()).value_or(0), INT64_MAX);
}

}  // namespace

Result<StoredPrefix> read_valid_prefix(const io::ByteSource& bytes, const StoredFile& file,
                                       const engine::BatchRules& rules, Progress* progress) {
  engine::BlockingSource source(bytes);
  engine::SegmentScanner scanner(source, 0, file.size);
  std::uint32_t crc = 0;
  const auto visit = [&](const records::RawBatch& batch, const log::BatchFacts&) {
    if (file.crc.has_value()) crc = crypto::crc32c(batch.bytes, crc);
    if (progress != nullptr) progress->add(batch.bytes.size());
    return true;
  };
  HW_ASSIGN(const engine::ValidPrefix valid, source.run(scanner.check(rules, visit)));
  return StoredPrefix{valid, crc};
}

Result<bool> may_have_wrong_offsets(io::Host& host, const std::string& path, const StoredFile& file) {
  if (!file.crc.has_value()) return false;
  HW_ASSIGN(const auto source, host.open_to_read(path));
  if (source == nullptr) return false;
  HW_ASSIGN(const StoredPrefix checked, read_valid_prefix(*source, file, rules_by_name(file)));
  return !checked.fault.has_value() && checked.crc != *file.crc;
}

std::string wrong_offsets_note(const std::string& path) {
  return path +
         " is damaged: its records are intact and in order, but some may have wrong offsets. To avoid that, "
         "leave out this backup";
}

StoredBackup::StoredBackup(io::Host& host, std::string path, Manifest manifest)
    : host_(host), path_(std::move(path)), manifest_(std::move(manifest)) {
  for (const StoredFile& file : manifest_.files) {
    const std::string_view name(file.path.data(), file.path.contains('/') ? file.path.find('/') : 0);
    StoredFolder& files = folders_[{file.directory, name}];
    files.directory = file.directory;
    const auto base = engine::segment_base(file.name());
    (base.has_value() ? files.segments[*base] : files.others[file.name()]) = &file;
  }
}

StoredFolder StoredBackup::folder(std::size_t directory, std::string_view name) const {
  const auto found = folders_.find({directory, name});
  return found != folders_.end() ? found->second : StoredFolder();
}

std::string StoredBackup::path_of(const StoredFile& file) const {
  return fmt::format("{}/{}/{}", path_, directory_name(file.directory), file.path);
}

Result<std::string> StoredBackup::text_of(const StoredFile& file) const {
  HW_ASSIGN(auto text, host_.read_file(path_of(file)));
  return std::move(text).value_or("");
}

Result<std::string> StoredBackup::text_of(const StoredFolder& folder, std::string_view name) const {
  const auto found = folder.others.find(name);
  return found != folder.others.end() ? text_of(*found->second) : std::string();
}

Result<engine::OffsetsByName> StoredBackup::checkpoints(std::size_t directory,
                                                        const std::vector<std::string_view>& names) const {
  engine::OffsetsByName highest;
  for (const std::string_view name : names) {
    HW_ASSIGN(const std::string text, text_of(folder(directory, ""), name));
    for (const auto& [log, offset] : engine::parse_offset_checkpoint(text).value_or(engine::OffsetsByName()))
      highest[log] = std::max(highest[log], offset);
  }
  return highest;
}

Result<std::unique_ptr<io::BlockingFile>> StoredBackup::open_file(const StoredFile& file) const {
  HW_ASSIGN(auto source, host_.open_to_read(path_of(file)));
  if (source == nullptr) return damaged(file, "is missing");
  return source;
}

std::unexpected<Failure> StoredBackup::damaged(const StoredFile& file, const std::string& how) const {
  return failure(fmt::format("The backup is damaged: {} {}. Use another backup", path_of(file), how));
}

Result<StoredBackup> StoredBackup::open_manifest(io::Host& host, std::string path) {
  const std::string manifest_path = engine::join_path(path, manifest_name);
  HW_ASSIGN(const auto text, host.read_file(manifest_path));
  if (!text.has_value())
    return failure(
        fmt::format("{} is not a backup, or the backup was interrupted: {} is missing", path, manifest_path));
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

Result<void> StoredBackup::check_batches(const StoredFile& file, const io::BlockingFile* copy) const {
  HW_ASSIGN(const auto source, open_file(file));
  HW_ASSIGN(const StoredPrefix checked,
            read_valid_prefix(copy != nullptr ? *copy : *source, file, rules_by_name(file)));
  if (!checked.fault.has_value()) return {};
  return damaged(file, fmt::format("has no valid batch at byte {}", checked.bytes));
}

Result<void> StoredBackup::read(const StoredFile& file, io::BlockingFile* copy, Progress& progress) {
  HW_ASSIGN(const auto source, open_file(file));
  buffer_.resize(stored_chunk_bytes);
  std::uint32_t crc = 0;
  for (std::uint64_t position = 0; position < file.size;) {
    const std::size_t length = std::min<std::uint64_t>(buffer_.size(), file.size - position);
    HW_ASSIGN(const ByteView bytes, source->read(position, MutableBytes(buffer_).first(length)));
    if (copy != nullptr) HW_TRY(copy->write(position, bytes));
    if (bytes.size() < length) return damaged(file, "is truncated");
    if (file.crc.has_value()) crc = crypto::crc32c(bytes, crc);
    position += length;
    progress.add(length);
  }
  if (!file.crc.has_value()) return check_batches(file, copy);
  if (crc != *file.crc) return damaged(file, "has a wrong checksum");
  return {};
}

}  // namespace highwater::node::backup
