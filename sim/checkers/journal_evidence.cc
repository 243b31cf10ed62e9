#include "checkers/journal_evidence.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "broker/engine/log/journal/journal_scan.h"
#include "broker/engine/log/storage/files/file_names.h"

namespace highwater::sim {

using engine::join_path;

JournalEvidence::JournalEvidence(io::sim::Disk& disk, std::string root) : disk_(&disk), root_(std::move(root)) {
  const auto files = disk.list(join_path(root_, engine::journal_directory_name));
  for (const io::DirectoryEntry& file : files.value_or(std::vector<io::DirectoryEntry>{}))
    if (const auto core = engine::parse_journal_file_name(file.name); core && file.name.ends_with("-0.journal"))
      read_core(*core);
}

void JournalEvidence::read_core(std::size_t core) {
  std::array<engine::JournalFile, 2> files;
  Block newest;
  std::uint64_t sequence = 0;
  for (std::size_t number = 0; number < files.size(); ++number) {
    const std::string path =
        join_path(join_path(root_, engine::journal_directory_name), engine::journal_file_name(core, number));
    const std::string content = disk_->content(path).value_or("");
    files.at(number) = {path, Slice::copy_of(as_bytes(content))};
    const auto header = engine::decode_journal_header(as_bytes(content)).value_or(std::nullopt);
    if (!header.has_value()) continue;
    for (std::size_t at = engine::journal_header_bytes; at < content.size(); at += engine::journal_page_bytes) {
      const auto block = engine::decode_journal_block(as_bytes(content).subspan(at), header->salt);
      if (!block.has_value() || block->id.sequence < sequence) continue;
      sequence = block->id.sequence;
      newest = {path, at, content.substr(at, block->content_end())};
    }
  }
  const auto scan = engine::scan_journal(files);
  if (sequence == 0 || !scan.has_value()) return;
  newest_.push_back(std::move(newest));
  for (const io::DirectoryEntry& entry : disk_->list(root_).value_or(std::vector<io::DirectoryEntry>{})) {
    const auto name = engine::parse_partition_directory(entry.name);
    const auto id = engine::parse_partition_metadata(
        disk_->content(join_path(join_path(root_, entry.name), engine::partition_metadata_name)).value_or(""));
    if (!name.has_value() || !id.has_value()) continue;
    if (const auto log = scan->logs.find({*id, name->index}); log != scan->logs.end())
      ends_[{name->topic, name->index}] = log->second.back().entry.end;
  }
}

bool JournalEvidence::is_detectable() const {
  return !newest_.empty() && std::ranges::all_of(newest_, [this](const Block& block) {
    const auto inode = disk_->open(block.path, io::OpenMode::read);
    return inode.has_value() && !(*inode)->file.has_bad_block(block.position, block.bytes.size()) &&
           as_text((*inode)->file.read(block.position, block.bytes.size()).view()) == block.bytes;
  });
}

bool JournalEvidence::is_replayed() const {
  return !disk_->list(join_path(root_, engine::journal_directory_name)).has_value();
}

std::optional<std::string> JournalEvidence::silent_loss() const {
  const std::string text = disk_->content(join_path(root_, engine::recovery_point_checkpoint_name)).value_or("");
  engine::OffsetsByName points = engine::parse_offset_checkpoint(text).value_or(engine::OffsetsByName{});
  for (const auto& [name, end] : ends_) {
    const std::string folder = join_path(root_, engine::partition_directory_name(name.first, name.second));
    if (points[name] < end && !disk_->content(join_path(folder, engine::suspect_marker_name)).has_value())
      return fmt::format("the journal had {} up to offset {}, and the replay ends it at {} in silence", folder, end,
                         points[name]);
  }
  return std::nullopt;
}

}  // namespace highwater::sim
