#include "sql/pgwire/message.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "common/foundation/base/utf8.h"

namespace highwater::sql::pg {
namespace {

constexpr std::array<std::string_view, 4> severity_names = {"NOTICE", "WARNING", "ERROR", "FATAL"};

}  // namespace

std::string_view FieldReader::bytes(std::size_t size) {
  has_failed_ = has_failed_ || size > rest_.size();
  if (has_failed_) return {};
  const std::string_view taken = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return taken;
}

std::int64_t FieldReader::integer(std::size_t size) {
  std::uint64_t bits = 0;
  for (const char byte : bytes(size)) bits = bits << 8U | static_cast<unsigned char>(byte);
  const std::size_t unused = 64 - 8 * size;
  return static_cast<std::int64_t>(bits << unused) >> unused;
}

std::string_view FieldReader::text() {
  const std::string_view taken = bytes(rest_.find('\0'));
  bytes(1);
  return taken;
}

std::optional<std::string_view> FieldReader::sized() {
  const std::int64_t size = integer(4);
  if (size == -1) return std::nullopt;
  return bytes(static_cast<std::size_t>(size));
}

PgResult<void> check_complete(const FieldReader& in) {
  return in.is_complete() ? PgResult<void>() : pg_error(sqlstate::protocol_violation, "The message is malformed.");
}

void append_integer(std::string& out, std::int64_t number, std::size_t size) {
  for (std::size_t left = size; left > 0; --left) out += static_cast<char>(number >> (8 * (left - 1)));
}

void set_length(std::string& out, std::size_t at, std::size_t length) {
  for (std::size_t i = 0; i < 4; ++i) out[at + i] = static_cast<char>(length >> (24 - 8 * i));
}

void append_valid_text(std::string& out, std::string_view text) {
  if (!text.contains('\0') && is_utf8(text)) {
    out += text;
    return;
  }
  while (!text.empty()) {
    const CodePoint point = first_code_point(text).value_or(CodePoint{0, 1});
    append_utf8(out, point.value == 0 ? 0xFFFD : point.value);
    text.remove_prefix(point.bytes);
  }
}

MessageWriter::MessageWriter(std::string& out, char type) : out_(out), start_(out.size() + 1) {
  out_ += type;
  int32(0);
}

MessageWriter& MessageWriter::int16(std::int64_t number) {
  append_integer(out_, number, 2);
  return *this;
}

MessageWriter& MessageWriter::int32(std::int64_t number) {
  append_integer(out_, number, 4);
  return *this;
}

MessageWriter& MessageWriter::bytes(std::string_view content) {
  out_ += content;
  return *this;
}

MessageWriter& MessageWriter::text(std::string_view content) {
  append_valid_text(out_, content);
  out_ += '\0';
  return *this;
}

MessageWriter& MessageWriter::sized(std::optional<std::string_view> content) {
  return content ? int32(std::ssize(*content)).bytes(*content) : int32(-1);
}

std::optional<Message> first_message(std::string_view bytes) {
  if (bytes.size() < message_header_bytes) return std::nullopt;
  const std::size_t size = std::size_t{FieldReader(bytes.substr(1)).uint32()} + 1;
  if (size < message_header_bytes || size > bytes.size()) return std::nullopt;
  return Message{bytes[0], bytes.substr(message_header_bytes, size - message_header_bytes), bytes.substr(0, size)};
}

PgResult<std::size_t> announced_size(std::string_view bytes, std::size_t limit) {
  if (bytes.size() < message_header_bytes) return 0;
  const std::size_t length = FieldReader(bytes.substr(1)).uint32();
  if (length >= 4 && length <= limit) return length + 1;
  return pg_error(sqlstate::protocol_violation, fmt::format("A message must have from 4 to {} bytes.", limit));
}

void append_message(std::string& out, char type) { const MessageWriter empty(out, type); }

void append_report(std::string& out, Severity severity, const PgError& error, std::size_t position) {
  const std::string_view name = severity_names.at(static_cast<std::size_t>(severity));
  MessageWriter report(out, severity >= Severity::error ? 'E' : 'N');
  // An error may list statements to run, each on its own line.
  std::string text;
  for (const auto line : std::views::split(error.text, '\n')) text += printable(std::string_view(line)) + '\n';
  if (!text.empty()) text.pop_back();
  report.bytes("S").text(name).bytes("V").text(name).bytes("C").text(error.code).bytes("M").text(text);
  if (position > 0) report.bytes("P").text(std::to_string(position));
  if (!error.routine.empty()) report.bytes("R").text(error.routine);
  report.text("");
}

Severity severity_of(const Message& report) {
  const std::string_view name = FieldReader(report.body.substr(1)).text();
  return static_cast<Severity>(std::ranges::find(severity_names, name) - severity_names.begin());
}

std::string_view code_of(const Message& report) {
  FieldReader in(report.body);
  for (std::string_view field = in.text(); !field.empty(); field = in.text())
    if (field[0] == 'C') return field.substr(1);
  return {};
}

void append_extended_report(std::string& out, const Message& report, std::string_view more_text) {
  FieldReader in(report.body);
  MessageWriter copy(out, report.type);
  for (std::string_view field = in.text(); !field.empty(); field = in.text()) {
    copy.bytes(field);
    if (field[0] == 'M' && !more_text.empty())
      copy.bytes(field.ends_with('.') || field.ends_with('?') ? " " : ". ").bytes(more_text);
    copy.text("");
  }
  copy.text("");
}

}  // namespace highwater::sql::pg
