// What happens to one chunk between a segment and its object: a zstd frame, then AES-256-GCM. Use on one thread at a
// time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/result.h"
#include "common/foundation/compress/context_shelf.h"

namespace highwater::engine {

struct DataKey {
  static constexpr std::size_t key_bytes = 32;

  std::string key;
  std::string associated_data;
};

struct ChunkFormat {
  static constexpr std::size_t encryption_overhead = 12 + 16;  // IV and tag

  bool is_compressed = false;
  std::optional<DataKey> data_key;

  bool is_plain() const { return !is_compressed && !data_key; }
  // Exact unless it is compressed.
  std::size_t stored_bytes_max(std::size_t original_bytes) const;
};

class ChunkCodec {
 public:
  // The format is not plain, and outlives this.
  explicit ChunkCodec(const ChunkFormat& format) : format_(format) {}

  // `stored` has stored_bytes_max(). Returns how much of it is used.
  std::size_t encode(ByteView original, MutableBytes stored);
  // Fills exactly `original`.
  Result<void> decode(ByteView stored, MutableBytes original);

 private:
  Result<void> decompress(ByteView frame, MutableBytes original);

  const ChunkFormat& format_;
  compress::ContextShelf contexts_;
  std::vector<std::uint8_t> decrypted_;
};

}  // namespace highwater::engine
