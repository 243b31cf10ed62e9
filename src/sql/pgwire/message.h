// The messages of PostgreSQL's protocol 3.0: a type byte, a length that includes itself, and big-endian fields.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sql/pgwire/error.h"

namespace highwater::sql::pg {

inline constexpr std::size_t message_header_bytes = 5;

// A read beyond the end returns zero or nothing, and is remembered.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  std::int64_t integer(std::size_t size);
  std::uint16_t uint16() { return static_cast<std::uint16_t>(integer(2)); }
  std::uint32_t uint32() { return static_cast<std::uint32_t>(integer(4)); }
  std::string_view bytes(std::size_t size);
  // Up to a zero byte.
  std::string_view text();
  // After a length, which is -1 for NULL.
  std::optional<std::string_view> sized();

  bool has_failed() const { return has_failed_; }
  bool is_complete() const { return !has_failed_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool has_failed_ = false;
};

PgResult<void> check_complete(const FieldReader& in);

void append_integer(std::string& out, std::int64_t number, std::size_t size);
// Overwrites four bytes.
void set_length(std::string& out, std::size_t at, std::size_t length);
// Zero bytes, at which C clients would cut the text, and invalid UTF-8 become U+FFFD.
void append_valid_text(std::string& out, std::string_view text);

// Appends a message. The destructor sets its length.
class MessageWriter {
 public:
  MessageWriter(std::string& out, char type);
  MessageWriter(const MessageWriter&) = delete;
  MessageWriter& operator=(const MessageWriter&) = delete;
  ~MessageWriter() { set_length(out_, start_, out_.size() - start_); }

  MessageWriter& int16(std::int64_t number);
  MessageWriter& int32(std::int64_t number);
  MessageWriter& bytes(std::string_view content);
  MessageWriter& text(std::string_view content);
  MessageWriter& sized(std::optional<std::string_view> content);

 private:
  std::string& out_;
  std::size_t start_;
};

struct Message {
  char type = 0;
  std::string_view body;
  std::string_view whole;
};
// Nothing if it is incomplete, or its length is impossible.
std::optional<Message> first_message(std::string_view bytes);
// The size of the whole first message, or 0 until its header has arrived.
PgResult<std::size_t> announced_size(std::string_view bytes, std::size_t limit);

// A message without fields.
void append_message(std::string& out, char type);

enum class Severity : std::uint8_t { notice, warning, error, fatal };
// An ErrorResponse or a NoticeResponse. `position` counts the characters of the query from 1; 0 is none.
void append_report(std::string& out, Severity severity, const PgError& error, std::size_t position = 0);
// For a message that append_report() wrote.
Severity severity_of(const Message& report);
std::string_view code_of(const Message& report);
void append_extended_report(std::string& out, const Message& report, std::string_view more_text);

}  // namespace highwater::sql::pg
