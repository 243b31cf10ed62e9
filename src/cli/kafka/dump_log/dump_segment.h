// The batches and records of a segment or snapshot of the log, as text.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

enum class Decoder : std::uint8_t { text, integer, long_integer };
// Of the names of Kafka's decoder classes.
Outcome<Decoder> read_decoder(std::string_view class_name);
// Whose records they are: anybody's, or Kafka's own.
enum class LogKind : std::uint8_t { ordinary, metadata, groups, transactions, shares, remote_segments };

struct SegmentOptions {
  bool records = false;   // a line for each
  bool contents = false;  // with key and value
  bool metadata = true;   // with offset, time and sizes
  Decoder key = Decoder::text;
  Decoder value = Decoder::text;
  LogKind kind = LogKind::ordinary;
  std::size_t bytes_max = INT32_MAX;
};

// Offsets behind which another than the next one follows, and which.
using Gaps = std::map<Offset, Offset>;
// `name` stands in what is told about a damaged end.
Outcome<void> print_segment(ByteView file, std::string_view name, const SegmentOptions& options, Gaps& gaps);

}  // namespace highwater::tools
