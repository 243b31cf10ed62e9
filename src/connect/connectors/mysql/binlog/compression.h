// The compressed forms in a binlog. Memory grows with the bytes that come out, never with a length that is claimed.
#pragma once

#include <zstd.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::connect::mysql_binlog {

// MariaDB's events with log_bin_compress, and its COMPRESSED columns: a header byte, the length, and zlib's data.
Result<void> inflate_into(std::string& out, std::string_view compressed, std::size_t max_bytes);

// The events in MySQL's TRANSACTION_PAYLOAD event. Holds one event and zstd's window, of at most 128 MiB.
class PayloadReader {
 public:
  explicit PayloadReader(std::size_t max_event_bytes) : max_event_bytes_(max_event_bytes) {}

  Result<void> start(std::string_view body);
  // With its header, valid until the next call. Empty after the last.
  Result<std::string_view> next();

 private:
  // Until event_ has `size` bytes, or the payload ends.
  Result<void> fill(std::size_t size);

  std::size_t max_event_bytes_;
  std::unique_ptr<ZSTD_DCtx, std::size_t (*)(ZSTD_DCtx*)> context_{nullptr, ZSTD_freeDCtx};
  std::string_view rest_;
  bool is_compressed_ = false;
  bool is_in_frame_ = false;
  std::string event_;
};

// Empties a buffer, and frees it if it has grown large.
void reset_buffer(std::string& buffer);

}  // namespace highwater::connect::mysql_binlog
