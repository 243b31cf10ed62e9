// Turns the events of one binlog stream into Events. It does no I/O. It checks checksums, remembers table maps, and
// unpacks compressed transactions one event at a time. An unknown event is an error unless it is flagged as ignorable.
//
//   HW_TRY(decoder.feed(bytes));
//   for (;;) { HW_ASSIGN(const Event* event, decoder.next()); if (event == nullptr) break; ... }
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "common/foundation/base/result.h"
#include "connect/connectors/mysql/binlog/event.h"

namespace highwater::connect::mysql_binlog {

struct DecoderOptions {
  bool starts_with_checksums = false;                  // the result of Connection::start_binlog()
  std::size_t max_event_bytes = std::size_t{1} << 30;  // after decompression; the servers' own limit
};

class Decoder {
 public:
  explicit Decoder(const DecoderOptions& options);
  Decoder(Decoder&&) noexcept;
  Decoder& operator=(Decoder&&) noexcept;
  ~Decoder();

  // One whole event. The bytes must stay valid until next() has returned null.
  Result<void> feed(std::string_view bytes);
  // Null when the fed event is used up. Only a compressed transaction yields more than one. After an error, only the
  // destructor may follow.
  Result<const Event*> next();
  // The CRC-32 of the fed event, as stored or else computed now.
  std::uint32_t checksum() const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace highwater::connect::mysql_binlog
