#include "broker/engine/log/journal/journal_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::engine {

namespace {

constexpr std::uint32_t header_magic = 0x48574A4C;  // HWJL
constexpr std::uint32_t format_version = 1;
constexpr std::size_t header_fields_bytes = 28;
constexpr std::size_t crc_bytes = 4;
// Earlier releases remove the files of a disk check after their replay, and so leave no outdated end file.
constexpr std::string_view end_file_prefix = "highwater-disk-check-journal-end-";

template <class... Integer>
std::uint8_t* store_fields(std::uint8_t* at, Integer... values) {
  ((records::store_be(at, values), at += sizeof values), ...);
  return at;
}

class FieldWriter {
 public:
  explicit FieldWriter(MutableBytes to) : at_(to.data() + crc_bytes), begin_(to.data()) {}

  template <class... Integer>
  void put(Integer... values) {
    at_ = store_fields(at_, values...);
  }
  void put_entries(std::span<const JournalEntryBytes> entries) {
    for (const JournalEntryBytes& entry : entries) at_ = std::ranges::copy(entry, at_).out;
  }
  std::size_t size() const { return static_cast<std::size_t>(at_ - begin_); }
  // Puts the checksum of the fields before them.
  void finish() { records::store_be(begin_, crypto::crc32c(ByteView(begin_ + crc_bytes, at_))); }

 private:
  std::uint8_t* at_;
  std::uint8_t* begin_;
};

// The caller checks the length.
class FieldReader {
 public:
  explicit FieldReader(ByteView from) : at_(from.data() + crc_bytes) {}

  template <class... Integer>
  void get(Integer&... values) {
    ((values = records::load_be<Integer>(at_), at_ += sizeof values), ...);
  }
  void get_entry(JournalEntry& entry) {
    auto& id = entry.partition.topic_id.bytes;
    std::copy_n(at_, id.size(), id.begin());
    at_ += id.size();
    get(entry.partition.index, entry.segment, entry.position, entry.length, entry.leader_epoch, entry.end, entry.crc);
  }

 private:
  const std::uint8_t* at_;
};

bool has_right_crc(ByteView bytes) {
  return records::load_be<std::uint32_t>(bytes.data()) == crypto::crc32c(bytes.subspan(crc_bytes));
}

std::size_t first_number_in(std::string_view name) {
  const std::string_view digits = name.substr(std::min(name.find_first_of("0123456789"), name.size()));
  std::size_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number;
}

}  // namespace

std::string journal_file_name(std::size_t journal, std::size_t number) {
  return fmt::format("{}-{}.journal", journal, number);
}

std::string journal_spare_name(std::size_t journal, std::size_t number) {
  return fmt::format("highwater-journal-spare-{}-{}.bin", journal, number);
}

std::string journal_notice_name(std::size_t journal) { return fmt::format("do-not-remove-{}.txt", journal); }

std::string journal_end_name(std::size_t journal) { return fmt::format("{}{}", end_file_prefix, journal); }

std::optional<std::size_t> parse_journal_end_name(std::string_view name) {
  if (!name.starts_with(end_file_prefix)) return std::nullopt;
  const std::size_t core = first_number_in(name);
  return name == journal_end_name(core) ? std::optional(core) : std::nullopt;
}

std::optional<std::size_t> parse_journal_file_name(std::string_view name) {
  const std::size_t core = first_number_in(name);
  if (name != journal_file_name(core, 0) && name != journal_file_name(core, 1) && name != journal_notice_name(core))
    return std::nullopt;
  return core;
}

std::size_t JournalBlock::tables_end() const {
  return journal_block_header_bytes + ((entries.size() + previous_entries.size()) * journal_entry_bytes);
}

std::size_t JournalBlock::content_end() const {
  std::size_t end = tables_end();
  for (const JournalEntry& entry : entries) end += entry.length;
  return end;
}

std::size_t journal_pages(std::size_t bytes) {
  return (bytes + journal_page_bytes - 1) / journal_page_bytes * journal_page_bytes;
}

void encode_journal_header(const JournalHeader& header, MutableBytes to) {
  std::ranges::fill(to.first(journal_header_bytes), 0);
  for (std::size_t at = 0; at < journal_header_bytes; at += journal_page_bytes) {
    FieldWriter writer(to.subspan(at));
    writer.put(header_magic, format_version, header.generation, header.salt);
    writer.finish();
  }
}

// After a torn write the copies differ. The newer one is right: it is written only when the old blocks are not needed.
Result<std::optional<JournalHeader>> decode_journal_header(ByteView file) {
  std::optional<JournalHeader> newest;
  for (std::size_t at = 0; at < journal_header_bytes; at += journal_page_bytes) {
    if (file.size() < at + header_fields_bytes || !has_right_crc(file.subspan(at, header_fields_bytes))) continue;
    std::uint32_t magic = 0;
    std::uint32_t version = 0;
    JournalHeader header;
    FieldReader(file.subspan(at)).get(magic, version, header.generation, header.salt);
    if (magic != header_magic) continue;
    if (version != format_version)
      return failure(fmt::format("it has format version {}; replay it with the release that wrote it", version));
    if (!newest.has_value() || header.generation > newest->generation) newest = header;
  }
  return newest;
}

void encode_journal_end(const JournalEnd& end, MutableBytes to) {
  FieldWriter writer(to);
  writer.put(end.header.generation, end.header.salt, end.sequence);
  writer.finish();
}

std::optional<JournalEnd> decode_journal_end(ByteView file) {
  std::optional<JournalEnd> latest;
  for (; file.size() >= journal_end_bytes; file = file.subspan(journal_end_bytes)) {
    const ByteView slot = file.first(journal_end_bytes);
    if (!has_right_crc(slot)) continue;
    JournalEnd end;
    FieldReader(slot).get(end.header.generation, end.header.salt, end.sequence);
    if (!latest.has_value() || end.sequence > latest->sequence) latest = end;
  }
  return latest;
}

EncodedJournalEntry encode_journal_entry(const JournalEntry& entry) {
  EncodedJournalEntry encoded{.partition = entry.partition, .length = entry.length};
  std::uint8_t* const at = std::ranges::copy(entry.partition.topic_id.bytes, encoded.bytes.data()).out;
  store_fields(at, entry.partition.index, entry.segment, entry.position, entry.length, entry.leader_epoch, entry.end,
               entry.crc);
  return encoded;
}

std::size_t encode_journal_block(const JournalBlockId& id, std::uint64_t file_bytes,
                                 std::span<const JournalEntryBytes> entries,
                                 std::span<const JournalEntryBytes> previous_entries, MutableBytes to) {
  FieldWriter writer(to);
  writer.put(id.salt, id.sequence, id.first_sequence, id.previous_first_sequence, file_bytes,
             static_cast<std::uint32_t>(entries.size()), static_cast<std::uint32_t>(previous_entries.size()));
  writer.put_entries(entries);
  writer.put_entries(previous_entries);
  writer.finish();
  return writer.size();
}

std::optional<JournalBlock> decode_journal_block(ByteView bytes, std::uint64_t salt) {
  if (bytes.size() < journal_block_header_bytes) return std::nullopt;
  JournalBlock block;
  std::uint32_t count = 0;
  std::uint32_t previous_count = 0;
  FieldReader reader(bytes);
  reader.get(block.id.salt, block.id.sequence, block.id.first_sequence, block.id.previous_first_sequence,
             block.file_bytes, count, previous_count);
  const std::uint64_t tables_end =
      journal_block_header_bytes + ((std::uint64_t{count} + previous_count) * journal_entry_bytes);
  if (block.id.salt != salt || tables_end > bytes.size() || !has_right_crc(bytes.first(tables_end)))
    return std::nullopt;
  block.entries.resize(count);
  block.previous_entries.resize(previous_count);
  for (JournalEntry& entry : block.entries) reader.get_entry(entry);
  for (JournalEntry& entry : block.previous_entries) reader.get_entry(entry);
  return block;
}

}  // namespace highwater::engine
