// The names and bytes of the journal's files. No I/O. Format: docs/dev/formats/journal.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"

namespace highwater::engine {

// Apache Kafka refuses to start on a directory with this name, and prints the name.
inline constexpr std::string_view journal_directory_name = "run-highwater-journal-replay";
// An empty directory in place of the clean-shutdown marker. It stops the releases that know no journal, because they
// cannot read it as a file.
inline constexpr std::string_view journal_guard_name = ".kafka_cleanshutdown";
// In the journal's directory: the other files there are no longer needed.
inline constexpr std::string_view journal_replayed_name = "replayed";

// Of a log directory. Earlier releases had one for each core, so a replay accepts any number.
inline constexpr std::size_t journals_max = 4;

// Each journal has two files, number 0 and number 1.
std::string journal_file_name(std::size_t journal, std::size_t number);
// The name of such a file in the log directory itself, while no journal uses it. It cannot pass for a partition's.
std::string journal_spare_name(std::size_t journal, std::size_t number);
// Created behind them, so it shows that both are lost. Its text is a warning for the operator.
std::string journal_notice_name(std::size_t journal);
// The journal of any of these names.
std::optional<std::size_t> parse_journal_file_name(std::string_view name);
// In the log directory itself, so that it also shows an older copy of the journal's whole directory.
std::string journal_end_name(std::size_t journal);
std::optional<std::size_t> parse_journal_end_name(std::string_view name);

inline constexpr std::size_t journal_page_bytes = 4096;
inline constexpr std::size_t journal_header_bytes = 2 * journal_page_bytes;
inline constexpr std::size_t journal_block_header_bytes = 52;
inline constexpr std::size_t journal_entry_bytes = 52;
inline constexpr std::size_t journal_end_bytes = 28;

struct JournalHeader {
  std::uint64_t generation = 0;  // from 1; odd in file 0 and even in file 1
  std::uint64_t salt = 0;        // random, so that neither old blocks nor records pass for blocks of this generation

  // The same for all generations of one core's journal, unless a release without end files has written them.
  std::uint64_t journal_id() const { return salt - generation; }
};

// A block that was synced. The journal alone cannot show that it has lost its last blocks.
struct JournalEnd {
  JournalHeader header;  // of its file at that time
  std::uint64_t sequence = 0;
};

struct JournalEntry {
  TopicPartition partition;
  Offset segment = 0;          // its base offset
  std::uint32_t position = 0;  // in the segment
  std::uint32_t length = 0;    // 0: a release, which voids the log's earlier entries
  Epoch leader_epoch = no_epoch;
  Offset end = 0;  // of the log, behind these batches
  std::uint32_t crc = 0;

  bool is_release() const { return length == 0; }
};

using JournalEntryBytes = std::array<std::uint8_t, journal_entry_bytes>;

// An entry as a log's core hands it to the core that writes the journal.
struct EncodedJournalEntry {
  TopicPartition partition;
  std::uint32_t length = 0;
  JournalEntryBytes bytes{};

  bool is_release() const { return length == 0; }
};

// The sequence numbers of a core's blocks rise by one, also from one generation to the next.
struct JournalBlockId {
  std::uint64_t salt = 0;
  std::uint64_t sequence = 0;
  std::uint64_t first_sequence = 0;           // of this generation
  std::uint64_t previous_first_sequence = 0;  // of the generation before
};

struct JournalBlock {
  JournalBlockId id;
  std::uint64_t file_bytes = 0;  // the synced size of the file before this block was written
  std::vector<JournalEntry> entries;
  std::vector<JournalEntry> previous_entries;  // of the block before, in case that one is damaged

  // The batches of the entries follow the tables, in the same order.
  std::size_t tables_end() const;
  std::size_t content_end() const;
};

// Rounded up to whole pages.
std::size_t journal_pages(std::size_t bytes);

// Fills journal_header_bytes.
void encode_journal_header(const JournalHeader& header, MutableBytes to);
// Nothing if both copies are damaged. Fails for a later version of the format.
Result<std::optional<JournalHeader>> decode_journal_header(ByteView file);

// Fills journal_end_bytes.
void encode_journal_end(const JournalEnd& end, MutableBytes to);
// Nothing if the file is empty or damaged.
std::optional<JournalEnd> decode_journal_end(ByteView file);

EncodedJournalEntry encode_journal_entry(const JournalEntry& entry);
// Fills the header and the tables of a JournalBlock, and returns their size.
std::size_t encode_journal_block(const JournalBlockId& id, std::uint64_t file_bytes,
                                 std::span<const JournalEntryBytes> entries,
                                 std::span<const JournalEntryBytes> previous_entries, MutableBytes to);
// Nothing unless `bytes` begin with the intact tables of a block with that salt. The batches are not checked.
std::optional<JournalBlock> decode_journal_block(ByteView bytes, std::uint64_t salt);

}  // namespace highwater::engine
