// The object `rsm-manifest`: where a segment's chunks and indexes lie, and how they are encoded.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/remote/storage/object_keys.h"
#include "common/foundation/base/result.h"

namespace highwater::engine {

inline constexpr std::size_t manifest_bytes_max = 8 << 20;
inline constexpr std::size_t compressed_chunks_max = 1 << 20;
inline constexpr std::size_t remote_index_count = 5;

struct StoredRange {
  std::uint64_t position = 0;
  std::uint64_t size = 0;

  std::uint64_t end() const { return position + size; }
  bool operator==(const StoredRange&) const = default;
};

struct Manifest {
  struct Encryption {
    std::string key_pair;
    std::string wrapped_key;
    std::string associated_data;

    bool operator==(const Encryption&) const = default;
  };
  // What the segment's record has beside the key and the sizes.
  struct Description {
    Offset end_offset = 0;  // inclusive
    std::int64_t max_timestamp_ms = -1;
    std::vector<std::pair<Epoch, Offset>> epochs;  // by epoch; not checked

    bool operator==(const Description&) const = default;
  };
  // Where `log` and `indexes` are, if the segment was restored from another topic.
  struct Original {
    std::string prefix;
    std::string path;  // a main_path()

    bool operator==(const Original&) const = default;
  };

  std::uint64_t chunk_bytes = 1;  // before encoding; not 0
  std::uint64_t file_bytes = 0;
  bool is_compressed = false;
  std::optional<Encryption> encryption;
  // Where each chunk ends in the object: chunk_count() rising values if it is compressed, otherwise none.
  std::vector<std::uint64_t> chunk_ends;
  // By RemoteIndex. Only the transaction index may be absent. They fill their object without gaps.
  std::array<std::optional<StoredRange>, remote_index_count> indexes;
  // CRC-32C of each index as it is stored. Only Highwater writes them.
  std::optional<std::array<std::uint32_t, remote_index_count>> index_checksums;
  std::optional<std::uint32_t> log_checksum;  // likewise, of the segment file
  std::optional<Description> description;     // earlier releases wrote none
  std::optional<Original> original;
  bool has_transactions = false;  // false proves nothing unless Highwater has described the segment

  std::uint64_t chunk_count() const { return (file_bytes + chunk_bytes - 1) / chunk_bytes; }
  // Where a chunk begins in the object. For chunk_count(), the object's size.
  std::uint64_t stored_position(std::uint64_t chunk) const;
  const std::optional<StoredRange>& index(RemoteIndex kind) const { return indexes[static_cast<std::size_t>(kind)]; }
  std::uint64_t indexes_bytes() const;

  bool operator==(const Manifest&) const = default;
};

std::string encode_manifest(const Manifest& manifest);
// The result keeps the invariants above. Unknown fields are skipped.
Result<Manifest> parse_manifest(std::string_view text);

}  // namespace highwater::engine
