#include "faults/file_damage.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "broker/engine/log/journal/journal_format.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::sim {

namespace {

enum class Damage : std::uint8_t { missing, empty, cut_short, older_copy, flipped_bit };
constexpr std::array damage_names = {"missing", "empty", "cut short", "an older copy", "a flipped bit"};
constexpr std::array directory_files = {engine::recovery_point_checkpoint_name, engine::high_watermark_checkpoint_name,
                                        engine::log_start_checkpoint_name, engine::compacted_checkpoint_name,
                                        engine::clean_shutdown_name};
constexpr std::size_t newest_batches = 8;

std::string directory_of(const std::string& folder) { return folder.substr(0, folder.rfind('/')); }

std::vector<std::string> filled_files(io::sim::Disk& disk, const std::string& folder, std::string_view suffix) {
  std::vector<std::string> paths = files_in(disk, folder, suffix);
  std::erase_if(paths, [&disk](const std::string& path) { return disk.content(path).value_or("").empty(); });
  return paths;
}

// Often one of the newest batches, which no recovery point covers, or a marker. Base offset and leader epoch only get
// flips that are out of range: docs/storage/damage.md lists the others as limits.
std::uint64_t byte_of_segment(std::string_view bytes, Random& random) {
  std::vector<records::RawBatch> batches;
  records::for_each_batch(as_bytes(bytes), [&](const records::RawBatch& batch) {
    if (batch.has_header()) batches.push_back(batch);
  });
  const auto is_data = [](const records::RawBatch& batch) { return !batch.view().is_control(); };
  if (random.below(2) == 0 && !std::ranges::all_of(batches, is_data)) std::erase_if(batches, is_data);
  if (batches.empty()) return random.below(bytes.size());
  const std::size_t choices = random.below(2) == 0 ? std::min(batches.size(), newest_batches) : batches.size();
  const records::RawBatch& batch = batches[batches.size() - 1 - random.below(choices)];
  const std::uint64_t byte = random.below(random.below(4) == 0 ? records::header::attributes : batch.bytes.size());
  const bool is_low_byte = byte == records::header::length - 1 || byte == records::header::magic - 1;
  return batch.position + byte - (is_low_byte ? 2 : 0);
}

std::string damage_file(io::sim::Disk& disk, const std::string& path, Damage damage, const FileCopies& older,
                        Random& random) {
  // Beside a journal, a folder has the name of the clean-shutdown marker.
  if (disk.list(path).has_value()) disk.erase(path);
  const std::string bytes = disk.content(path).value_or("");
  if (damage == Damage::older_copy && older.contains(path)) {
    disk.put(path, older.at(path));
    return fmt::format(" of {} bytes instead of {}", older.at(path).size(), bytes.size());
  }
  if (damage == Damage::missing || damage == Damage::older_copy) {
    disk.erase(path);
    return "";
  }
  if (damage == Damage::empty || bytes.empty()) {
    disk.put(path, "");
    return "";
  }
  const bool is_batches = damage == Damage::flipped_bit && path.ends_with(engine::suffix::log);
  const std::uint64_t byte = is_batches ? byte_of_segment(bytes, random) : random.below(bytes.size());
  if (damage == Damage::cut_short) disk.put(path, std::string_view(bytes).substr(0, byte));
  // The low bits more often, since they turn one digit into another.
  if (damage == Damage::flipped_bit)
    disk.flip_bit(path, byte, static_cast<int>(random.below(random.below(2) == 0 ? 3 : 8)));
  return fmt::format(" at byte {} of {}", byte, bytes.size());
}

// A folder that is cut short has lost the files of its newest segments.
void damage_folder(io::sim::Disk& disk, const std::string& folder, Damage damage, const FileCopies& older,
                   Random& random) {
  const std::vector<std::string> segments = files_in(disk, folder, engine::suffix::log);
  if (damage == Damage::cut_short && !segments.empty()) {
    const std::string& first = segments[random.below(segments.size())];
    const std::string stem = first.substr(0, first.rfind('.'));
    for (const std::string& path : files_in(disk, folder))
      if (path >= stem && path.starts_with(folder + "/0")) disk.erase(path);
    return;
  }
  for (const std::string& path : files_in(disk, folder)) disk.erase(path);
  if (damage == Damage::missing) disk.erase(folder);
  if (damage != Damage::older_copy) return;
  for (const auto& [path, bytes] : older)
    if (path.starts_with(folder + "/")) disk.put(path, bytes);
}

// First the suffix, so that the many indexes do not crowd out the other files.
std::string some_other_file(io::sim::Disk& disk, const std::string& folder, Random& random) {
  std::map<std::string, std::vector<std::string>> by_suffix;
  for (const std::string& path : filled_files(disk, folder, {}))
    if (!path.ends_with(engine::suffix::log)) by_suffix[path.substr(path.find_last_of("./"))].push_back(path);
  if (by_suffix.empty()) return {};
  const auto& paths = std::next(by_suffix.begin(), static_cast<std::ptrdiff_t>(random.below(by_suffix.size())))->second;
  return paths[random.below(paths.size())];
}

}  // namespace

std::vector<std::string> files_in(io::sim::Disk& disk, const std::string& folder, std::string_view suffix) {
  std::vector<std::string> paths;
  for (const io::DirectoryEntry& entry : disk.list(folder).value_or(std::vector<io::DirectoryEntry>{}))
    if (!entry.is_directory && entry.name.ends_with(suffix)) paths.push_back(engine::join_path(folder, entry.name));
  return paths;
}

FileCopies copy_files(io::sim::Disk& disk, const std::string& folder) {
  FileCopies copies;
  for (const std::string& each : {folder, directory_of(folder)})
    for (const std::string& path : files_in(disk, each)) copies[path] = disk.content(path).value_or("");
  return copies;
}

std::string damage_files(io::sim::Disk& disk, const std::string& folder, const FileCopies& older, Random& random) {
  const std::vector<std::string> segments = filled_files(disk, folder, engine::suffix::log);
  const std::uint64_t target = random.below(10);
  auto damage = static_cast<Damage>(random.below(damage_names.size()));
  std::string path;
  if (target < 4 && !segments.empty()) {
    path = target < 3 ? segments.back() : segments[random.below(segments.size())];
    if (random.below(2) == 0) damage = Damage::flipped_bit;
  } else if (target < 7) {
    path = some_other_file(disk, folder, random);
  } else if (target == 7) {
    path = engine::join_path(directory_of(folder), directory_files.at(random.below(directory_files.size())));
  }
  if (path.empty() && damage == Damage::flipped_bit) damage = Damage::missing;
  const char* name = damage_names.at(static_cast<std::size_t>(damage));
  if (!path.empty()) return fmt::format("{}: {}{}", path, name, damage_file(disk, path, damage, older, random));
  damage_folder(disk, folder, damage, older, random);
  return fmt::format("{}: {}", folder, name);
}

std::string damage_journal(io::sim::Disk& disk, const std::string& root, Random& random) {
  constexpr std::uint64_t block_size = engine::journal_page_bytes;
  const std::vector<std::string> files =
      filled_files(disk, engine::join_path(root, engine::journal_directory_name), ".journal");
  if (files.empty()) return root + ": no journal";
  const std::string& path = files[random.below(files.size())];
  std::string bytes = disk.content(path).value_or("");
  // Most of the file is padding or was never written, so the damage goes to a byte that is not zero.
  const std::size_t last = bytes.find_last_not_of('\0');
  if (last == std::string::npos) return path + ": only zeros";
  const std::uint64_t byte = bytes.find_first_not_of('\0', random.below(last + 1));
  const std::uint64_t block = byte / block_size * block_size;
  switch (random.below(11)) {
    case 10:
      disk.erase(directory_of(path));
      return directory_of(path) + ": missing";
    case 0:
      disk.erase(path);
      return path + ": missing";
    case 1:
      disk.put(path, "");
      return path + ": empty";
    case 2:
      disk.put(path, std::string_view(bytes).substr(0, random.below(2) == 0 ? block : byte));
      return fmt::format("{}: cut short near byte {} of {}", path, byte, last);
    case 3:
    case 4:
      disk.break_block(path, byte);
      return fmt::format("{}: a bad block at byte {} of {}", path, byte, last);
    case 5:
    case 6: {
      const std::uint64_t size = std::min(block_size << (random.below(2) * 3), bytes.size() - block);
      disk.put(path, bytes.replace(block, size, size, '\0'));
      return fmt::format("{}: {} zeros at byte {} of {}", path, size, block, last);
    }
    default:
      disk.flip_bit(path, byte, static_cast<int>(random.below(8)));
      return fmt::format("{}: a flipped bit at byte {} of {}", path, byte, last);
  }
}

std::string break_segment_block(io::sim::Disk& disk, const std::string& folder, Random& random) {
  const std::vector<std::string> segments = filled_files(disk, folder, engine::suffix::log);
  if (segments.empty()) return folder + ": no segment";
  const std::string& path = segments[random.below(segments.size())];
  const std::uint64_t byte = random.below(disk.content(path).value_or(" ").size());
  disk.break_block(path, byte);
  return fmt::format("{}: a bad block at byte {}", path, byte);
}

}  // namespace highwater::sim
