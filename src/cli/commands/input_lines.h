// Turns the lines of the input of `produce` into records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/commands/record_codec.h"

namespace highwater::tools {

struct LineFormat {
  // Of --input. Without it, the lines are text, and are refused if they seem to be meant otherwise.
  enum class Kind : std::uint8_t { unspecified, text, bytes, json };

  Kind kind = Kind::unspecified;
  std::optional<std::string> separator = {};
  bool has_tombstones = false;
  std::vector<client::MessageHeader> headers = {};
  bool keeps_partitions = true;
  bool keeps_timestamps = true;
  bool checks_schema = false;  // whether plain text is refused if the topic has a schema
};

Outcome<LineFormat> read_line_format(const Arguments& arguments);

class InputLines {
 public:
  // `codec` is null without --schema and --input json.
  InputLines(LineFormat format, InputCodec* codec) : format_(std::move(format)), codec_(codec) {}

  // Nothing for a blank line between lines of JSON.
  Outcome<std::optional<InputRecord>> read(std::string line);
  const LineFormat& format() const { return format_; }
  std::uint64_t number() const { return number_; }  // of the last line

 private:
  Outcome<InputRecord> read_text(std::string line);
  Outcome<InputRecord> read_json(const std::string& line);

  LineFormat format_;
  InputCodec* codec_;
  std::uint64_t number_ = 0;
};

}  // namespace highwater::tools
