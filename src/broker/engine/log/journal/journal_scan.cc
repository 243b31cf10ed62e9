#include "broker/engine/log/journal/journal_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "common/foundation/base/planted.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::engine {

namespace {

struct Generation {
  const JournalFile* file = nullptr;
  JournalHeader header;
};

struct FoundBlock {
  const JournalFile* file = nullptr;
  std::size_t position = 0;
  JournalBlock block;
};

// Looks at every page behind a bad block, because a sound block there proves that the bad one was once synced.
void find_blocks(const Generation& generation, std::vector<FoundBlock>& found) {
  const ByteView content = generation.file->content.view();
  for (std::size_t at = journal_header_bytes; at < content.size();) {
    auto block = decode_journal_block(content.subspan(at), generation.header.salt);
    const std::size_t size = block.has_value() ? journal_pages(block->content_end()) : journal_page_bytes;
    if (block.has_value()) found.push_back({generation.file, at, std::move(*block)});
    at += size;
  }
}

void add_entry(JournalScan& scan, const JournalEntry& entry, Slice batches) {
  if (entry.is_release()) {
    scan.logs.erase(entry.partition);
    return;
  }
  std::vector<LiveEntry>& live = scan.logs[entry.partition];
  if (!live.empty()) {
    const JournalEntry& last = live.back().entry;
    // The log has rolled, or there was a release in a block that is lost.
    if (entry.segment != last.segment || entry.position < std::uint64_t{last.position} + last.length) live.clear();
  }
  live.push_back({entry, std::move(batches)});
}

// Only the last block can be torn: each one is synced before the next is written.
enum class BadBatches : std::uint8_t { damaged, torn };

void add_block(JournalScan& scan, const FoundBlock& found, BadBatches bad) {
  const Slice& content = found.file->content;
  std::size_t at = found.position + found.block.tables_end();
  for (const JournalEntry& entry : found.block.entries) {
    Slice batches = at + entry.length <= content.size() ? content.part(at, entry.length) : Slice();
    at += entry.length;
    if (crypto::crc32c(batches.view()) != entry.crc) batches = {};
    if (batches.size() == entry.length || bad == BadBatches::damaged) add_entry(scan, entry, std::move(batches));
  }
}

// A release without end files neither writes nor removes them, and its salts are unrelated to each other.
bool is_ignorant_of_end(const std::vector<Generation>& generations) {
  return generations.size() == 2 && generations[0].header.journal_id() != generations[1].header.journal_id();
}

// Why the journal lacks the block that `end` names, although that has not been recycled.
std::optional<std::string> find_lost_end(const JournalEnd& end, const std::vector<Generation>& generations,
                                         const std::vector<FoundBlock>& blocks) {
  if (generations.size() != 2) return std::nullopt;
  const Generation& oldest = generations.front();
  if (oldest.header.journal_id() != end.header.journal_id())
    return fmt::format("{} is from an earlier run of the broker", oldest.file->path);
  if (end.header.generation < oldest.header.generation) return std::nullopt;
  const std::uint64_t last = blocks.empty() ? 0 : blocks.back().block.id.sequence;
  if (last >= end.sequence) return std::nullopt;
  const Generation& own = oldest.header.generation % 2 == end.header.generation % 2 ? oldest : generations.back();
  return fmt::format("{} ends before block {}, which was synced", own.file->path, end.sequence);
}

}  // namespace

Result<JournalScan> scan_journal(const std::array<JournalFile, 2>& files, std::optional<JournalEnd> end) {
  JournalScan scan;
  std::vector<Generation> generations;
  for (const JournalFile& file : files) {
    const auto header = decode_journal_header(file.content.view());
    if (!header.has_value()) return failure(fmt::format("{}: {}", file.path, header.error().text));
    if (header->has_value()) {
      generations.push_back({&file, **header});
    } else {
      scan.unknown_loss = fmt::format("{} is missing or has no valid header", file.path);
    }
  }
  std::ranges::sort(generations, {}, [](const Generation& one) { return one.header.generation; });
  std::vector<FoundBlock> blocks;
  for (const Generation& generation : generations) find_blocks(generation, blocks);
  // File 0 is created first, and no block is written before both exist.
  const bool is_being_created = blocks.empty() && generations.size() == 1 && generations[0].header.generation == 1;
  if (is_ignorant_of_end(generations)) end.reset();
  scan.keeps_end_file = generations.size() == 2 && !is_ignorant_of_end(generations);
  if (is_being_created && !end.has_value()) scan.unknown_loss.reset();
  if (generations.size() == 2 && generations[0].header.generation + 1 != generations[1].header.generation)
    scan.unknown_loss = fmt::format(
        "the journal file {} is not the one that was written directly before {}, so the entries between them are "
        "missing",
        generations[0].file->path, generations[1].file->path);
  if (end.has_value() && !scan.unknown_loss.has_value()) scan.unknown_loss = find_lost_end(*end, generations, blocks);
  if (blocks.empty()) return scan;

  const JournalBlockId& first = blocks.front().block.id;
  std::uint64_t expected =
      blocks.front().file == generations.front().file ? first.first_sequence : first.previous_first_sequence;
  for (const FoundBlock& found : blocks) {
    if (found.file->content.size() < found.block.file_bytes && !scan.unknown_loss.has_value())
      scan.unknown_loss = fmt::format("{} has {} bytes, although {} were synced", found.file->path,
                                      found.file->content.size(), found.block.file_bytes);
    const std::uint64_t sequence = found.block.id.sequence;
    if (sequence > expected) {
      if (HW_PLANTED("journal_damage_taken_for_torn")) break;
      if (sequence > expected + 1 && !scan.unknown_loss.has_value())
        scan.unknown_loss = fmt::format("{} blocks before byte {} of {} are damaged", sequence - expected,
                                        found.position, found.file->path);
      for (const JournalEntry& entry : found.block.previous_entries) add_entry(scan, entry, {});
    }
    // A block whose write failed for want of space shares its sequence number with the next one.
    const bool was_synced =
        sequence < blocks.back().block.id.sequence || (end.has_value() && sequence <= end->sequence);
    add_block(scan, found, was_synced ? BadBatches::damaged : BadBatches::torn);
    expected = sequence + 1;
  }
  return scan;
}

}  // namespace highwater::engine
