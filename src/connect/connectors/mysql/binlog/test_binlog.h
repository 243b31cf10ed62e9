// The binlogs that tests/fixtures/mysql_binlog/record.py took from real servers, and a reader of all that they hold.
#pragma once

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/binlog/cursor.h"
#include "connect/connectors/mysql/binlog/decoder.h"
#include "connect/connectors/mysql/binlog/row_reader.h"

namespace highwater::connect::mysql_binlog {

inline constexpr const char* recordings[] = {"mariadb", "mariadb_compressed", "mysql", "mysql_compressed"};

inline std::string fixture(const std::string& name) {
  std::ifstream file(HIGHWATER_FIXTURES "/mysql_binlog/" + name, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

inline std::vector<std::string> split_events(std::string_view bytes) {
  std::vector<std::string> events;
  while (bytes.size() >= Header::bytes) {
    events.emplace_back(bytes.substr(0, std::max<std::size_t>(Cursor(bytes.substr(9)).u32(), Header::bytes)));
    bytes.remove_prefix(events.back().size());
  }
  return events;
}

inline std::vector<std::string> recorded_events(const std::string& name) {
  return split_events(fixture(name + ".binlog").substr(4));
}

inline std::string little_endian(std::uint64_t number, int size) {
  std::string bytes;
  for (; size > 0; --size, number >>= 8U) bytes += static_cast<char>(number);
  return bytes;
}

inline std::string event_of(std::uint8_t type, std::string_view body, std::uint16_t flags = 0) {
  return little_endian(0, 4) + static_cast<char>(type) + little_endian(1, 4) +
         little_endian(Header::bytes + body.size(), 4) + little_endian(500, 4) + little_endian(flags, 2) +
         std::string(body);
}

template <class Visit>
Result<void> for_each_event(const std::vector<std::string>& events, Visit visit, DecoderOptions options = {}) {
  Decoder decoder(options);
  for (const std::string& bytes : events) {
    HW_TRY(decoder.feed(bytes));
    for (;;) {
      HW_ASSIGN(const Event* event, decoder.next());
      if (event == nullptr) break;
      HW_TRY(visit(*event));
    }
  }
  return {};
}

}  // namespace highwater::connect::mysql_binlog
