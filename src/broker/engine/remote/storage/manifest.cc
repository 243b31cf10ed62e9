#include "broker/engine/remote/storage/manifest.h"

#include <fmt/core.h>
#include <zstd.h>

#include <algorithm>
#include <bit>

#include "broker/engine/remote/storage/chunk_codec.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"

namespace highwater::engine {
namespace {

constexpr std::array<std::string_view, remote_index_count> index_fields = {"offset", "timestamp", "producerSnapshot",
                                                                           "leaderEpoch", "transaction"};

// Aiven's plug-in refuses unknown fields, but does not read the content of this one.
constexpr std::string_view unread_field = "remoteLogSegmentMetadata";
constexpr std::string_view checksums_field = "highwaterIndexChecksums";
constexpr std::string_view log_checksum_field = "highwaterLogChecksum";
constexpr std::string_view transactions_field = "highwaterHasTransactions";
constexpr std::string_view original_field = "highwaterOriginal";

std::uint64_t chunk_overhead(const Manifest& manifest) {
  return manifest.encryption ? ChunkFormat::encryption_overhead : 0;
}

std::uint64_t stored_chunk_bytes(const Manifest& manifest, std::uint64_t chunk) {
  return manifest.stored_position(chunk + 1) - manifest.stored_position(chunk);
}

std::uint64_t final_chunk_bytes(const Manifest& manifest) {
  return manifest.file_bytes == 0 ? 0 : stored_chunk_bytes(manifest, manifest.chunk_count() - 1);
}

std::string encode_chunk_sizes(const Manifest& manifest) {
  const std::uint64_t count = manifest.chunk_count();
  wire::Writer out;
  out.u32(static_cast<std::uint32_t>(count));
  if (count > 1) {
    std::vector<std::uint64_t> sizes;
    for (std::uint64_t chunk = 0; chunk + 1 < count; ++chunk) sizes.push_back(stored_chunk_bytes(manifest, chunk));
    const auto [smallest, largest] = std::ranges::minmax(sizes);
    const int width = std::max(1, (static_cast<int>(std::bit_width(largest - smallest)) + 7) / 8);
    out.u32(static_cast<std::uint32_t>(smallest));
    out.u8(static_cast<std::uint8_t>(width));
    for (const std::uint64_t size : sizes)
      for (int byte = width - 1; byte >= 0; --byte) out.u8(static_cast<std::uint8_t>((size - smallest) >> (8 * byte)));
  }
  if (count > 0) out.u32(static_cast<std::uint32_t>(final_chunk_bytes(manifest)));
  const std::vector<std::uint8_t> table = out.flatten();
  const ChunkFormat zstd{.is_compressed = true};
  std::vector<std::uint8_t> frame(zstd.stored_bytes_max(table.size()));
  frame.resize(ChunkCodec(zstd).encode(table, frame));
  return crypto::encode_base64(as_text(frame));
}

Result<std::vector<std::uint64_t>> decode_chunk_ends(const Json& field, std::uint64_t count) {
  const std::string frame = crypto::decode_base64(field.text()).value_or("");
  const std::uint64_t size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  const auto invalid = failure(fmt::format("transformedChunks does not hold the sizes of {} chunks", count));
  if (count > compressed_chunks_max || size > 13 + 4 * count) return invalid;
  std::vector<std::uint8_t> table(size);
  const ChunkFormat zstd{.is_compressed = true};
  if (!ChunkCodec(zstd).decode(as_bytes(frame), table)) return invalid;
  wire::Reader in(table);
  if (in.u32() != count) return invalid;
  std::vector<std::uint64_t> ends;
  std::uint64_t end = 0;
  if (count > 1) {
    const std::uint64_t smallest = in.u32();
    const std::size_t width = in.u8();
    if (smallest == 0 || width < 1 || width > 4 || in.remaining() < width * (count - 1)) return invalid;
    while (ends.size() + 1 < count) {
      std::uint64_t excess = 0;
      for (const std::uint8_t byte : in.bytes(width)) excess = excess << 8 | byte;
      ends.push_back(end += smallest + excess);
    }
  }
  if (count > 0) ends.push_back(end + in.u32());
  if (!in.ok() || in.remaining() != 0 || (count > 0 && ends.back() == end)) return invalid;
  return ends;
}

Result<std::uint64_t> size_field(const Json& object, std::string_view name) {
  const std::int64_t value = object[name].as_int().value_or(-1);
  if (value < 0 || value > INT32_MAX) return failure(fmt::format("{} is missing or out of range", name));
  return static_cast<std::uint64_t>(value);
}

// Compression and encryption are known.
Result<void> parse_chunks(const Json& chunks, Manifest& manifest) {
  HW_ASSIGN(manifest.chunk_bytes, size_field(chunks, "originalChunkSize"));
  HW_ASSIGN(manifest.file_bytes, size_field(chunks, "originalFileSize"));
  if (manifest.chunk_bytes == 0) return failure("originalChunkSize is 0");
  if (chunks["type"].text() != (manifest.is_compressed ? "variable" : "fixed"))
    return failure("the type of chunkIndex does not match its compression");
  if (manifest.is_compressed) {
    HW_ASSIGN(manifest.chunk_ends, decode_chunk_ends(chunks["transformedChunks"], manifest.chunk_count()));
    return {};
  }
  HW_ASSIGN(const std::uint64_t each, size_field(chunks, "transformedChunkSize"));
  HW_ASSIGN(const std::uint64_t last, size_field(chunks, "finalTransformedChunkSize"));
  const bool is_each_right = manifest.chunk_count() < 2 || each == stored_chunk_bytes(manifest, 0);
  if (!is_each_right || last != final_chunk_bytes(manifest))
    return failure("the sizes in chunkIndex contradict each other");
  return {};
}

Result<void> parse_indexes(const Json& indexes, Manifest& manifest) {
  std::vector<StoredRange> used;
  for (std::size_t i = 0; i < remote_index_count; ++i) {
    const Json* field = indexes.find(index_fields[i]);
    if (field == nullptr) return failure(fmt::format("segmentIndexes has no {}", index_fields[i]));
    if (field->is_null() && static_cast<RemoteIndex>(i) == RemoteIndex::transaction) continue;
    StoredRange& range = manifest.indexes[i].emplace();
    HW_ASSIGN(range.position, size_field(*field, "position"));
    HW_ASSIGN(range.size, size_field(*field, "size"));
    if (range.size > 0 && range.size < chunk_overhead(manifest)) return failure("an encrypted index is too short");
    if (range.size > 0) used.push_back(range);
  }
  std::ranges::sort(used, {}, &StoredRange::position);
  for (std::size_t i = 0; i < used.size(); ++i)
    if (used[i].position != (i == 0 ? 0 : used[i - 1].end())) return failure("the indexes overlap or leave a gap");
  return {};
}

Result<Manifest::Encryption> parse_encryption(const Json& encryption) {
  const std::string& key = encryption["dataKey"].text();
  const std::size_t colon = key.rfind(':');
  const auto wrapped = crypto::decode_base64(std::string_view(key).substr(colon + 1));
  const auto associated = crypto::decode_base64(encryption["aad"].text());
  if (colon == std::string::npos || !wrapped || !encryption["aad"].is_string() || !associated)
    return failure("its 'encryption' field has no valid 'dataKey' and 'aad'");
  return Manifest::Encryption{key.substr(0, colon), *wrapped, *associated};
}

// The names are those of Aiven's copy of the record. Reading the segment does not need it, so a bad one is no error.
std::optional<Manifest::Description> parse_description(const Json& record) {
  const auto end_offset = record["endOffset"].as_int();
  const auto max_timestamp = record["maxTimestampMs"].as_int();
  if (!end_offset || !max_timestamp) return std::nullopt;
  Manifest::Description description{*end_offset, *max_timestamp, {}};
  for (const Json::Member& entry : record["segmentLeaderEpochs"].members()) {
    const auto epoch = whole_number<Epoch>(entry.key);
    const auto offset = entry.value.as_int();
    if (!epoch || !offset) return std::nullopt;
    description.epochs.emplace_back(*epoch, *offset);
  }
  std::ranges::sort(description.epochs);
  return description.epochs.empty() ? std::nullopt : std::optional(std::move(description));
}

Json encode_unread_field(const Manifest& manifest) {
  Json record = Json::object();
  if (const auto& description = manifest.description) {
    record.add("endOffset", description->end_offset);
    record.add("maxTimestampMs", description->max_timestamp_ms);
    Json& epochs = record.add("segmentLeaderEpochs", Json::object());
    for (const auto& [epoch, offset] : description->epochs) epochs.add(std::to_string(epoch), offset);
  }
  if (manifest.index_checksums) {
    Json& checksums = record.add(checksums_field, Json::array());
    for (const std::uint32_t checksum : *manifest.index_checksums) checksums.push(checksum);
  }
  if (manifest.log_checksum) record.add(log_checksum_field, *manifest.log_checksum);
  if (manifest.has_transactions) record.add(transactions_field, true);
  if (const auto& original = manifest.original)
    record.add(original_field, Json::object({{"prefix", original->prefix}, {"key", original->path}}));
  return record;
}

}  // namespace

std::uint64_t Manifest::stored_position(std::uint64_t chunk) const {
  if (is_compressed) return chunk == 0 ? 0 : chunk_ends[chunk - 1];
  return std::min(chunk * chunk_bytes, file_bytes) + chunk * chunk_overhead(*this);
}

std::uint64_t Manifest::indexes_bytes() const {
  std::uint64_t total = 0;
  for (const auto& range : indexes) total += range ? range->size : 0;
  return total;
}

std::string encode_manifest(const Manifest& manifest) {
  Json chunks = Json::object({{"type", manifest.is_compressed ? "variable" : "fixed"},
                              {"originalChunkSize", manifest.chunk_bytes},
                              {"originalFileSize", manifest.file_bytes}});
  if (manifest.is_compressed) {
    chunks.add("transformedChunks", encode_chunk_sizes(manifest));
  } else {
    chunks.add("transformedChunkSize", manifest.chunk_bytes + chunk_overhead(manifest));
    chunks.add("finalTransformedChunkSize", final_chunk_bytes(manifest));
  }
  Json indexes = Json::object();
  for (std::size_t i = 0; i < remote_index_count; ++i) {
    const auto& range = manifest.indexes[i];
    indexes.add(index_fields[i], range ? Json::object({{"position", range->position}, {"size", range->size}}) : Json());
  }
  Json root = Json::object(
      {{"version", "1"}, {"chunkIndex", chunks}, {"segmentIndexes", indexes}, {"compression", manifest.is_compressed}});
  if (const auto& encryption = manifest.encryption)
    root.add("encryption",
             Json::object({{"dataKey", encryption->key_pair + ":" + crypto::encode_base64(encryption->wrapped_key)},
                           {"aad", crypto::encode_base64(encryption->associated_data)}}));
  if (Json record = encode_unread_field(manifest); record.size() > 0) root.add(unread_field, std::move(record));
  return root.dump();
}

Result<Manifest> parse_manifest(std::string_view text) {
  HW_ASSIGN(const Json root, Json::parse(text, {.max_depth = 16, .max_values = 100'000}));
  if (root["version"].text() != "1") return failure("its version is not 1");
  const std::optional<bool> is_compressed = root["compression"].as_bool();
  if (!is_compressed) return failure("compression is missing");
  Manifest manifest{.is_compressed = *is_compressed};
  if (!root["encryption"].is_null()) {
    HW_ASSIGN(manifest.encryption, parse_encryption(root["encryption"]));
  }
  HW_TRY(parse_chunks(root["chunkIndex"], manifest));
  HW_TRY(parse_indexes(root["segmentIndexes"], manifest));
  if (const Json* checksums = root[unread_field].find(checksums_field)) {
    auto& values = manifest.index_checksums.emplace();
    for (std::size_t i = 0; i < values.size(); ++i)
      values[i] = static_cast<std::uint32_t>(checksums->at(i).as_int().value_or(0));
  }
  if (const Json* checksum = root[unread_field].find(log_checksum_field))
    manifest.log_checksum = static_cast<std::uint32_t>(checksum->as_int().value_or(0));
  manifest.has_transactions = root[unread_field].find(transactions_field) != nullptr;
  manifest.description = parse_description(root[unread_field]);
  if (const Json* original = root[unread_field].find(original_field))
    manifest.original = {(*original)["prefix"].text(), (*original)["key"].text()};
  return manifest;
}

}  // namespace highwater::engine
