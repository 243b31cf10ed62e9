#include "connect/connectors/postgres/source/pgoutput.h"

#include <fmt/core.h>

#include <charconv>

#include "connect/api/scanning.h"
#include "connect/connectors/postgres/client/value_text.h"

namespace highwater::connect::postgres_source {
namespace {

using Kind = Message::Kind;

constexpr std::uint64_t year_2000_us = 946'684'800'000'000;

// After a read beyond the end, every read gives zero and is_valid() is false.
class Cursor {
 public:
  explicit Cursor(std::string_view bytes) : rest_(bytes) {}

  std::string_view take(std::size_t size) {
    require(size <= rest_.size());
    if (!is_valid_) return {};
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }
  template <class Number>
  Number read() {
    return static_cast<Number>(read_big_endian(take(sizeof(Number))));
  }
  std::string name() {
    std::string text(take(rest_.find('\0')));
    take(1);
    return text;
  }
  void require(bool condition) { is_valid_ = is_valid_ && condition; }
  bool is_valid() const { return is_valid_; }

 private:
  std::string_view rest_;
  bool is_valid_ = true;
};

void read_tuple(Cursor& in, Tuple& tuple) {
  tuple.clear();
  for (int count = in.read<std::uint16_t>(); count > 0 && in.is_valid(); --count) {
    const char kind = in.read<char>();
    in.require(kind == 't' || kind == 'n' || kind == 'u');
    tuple.push_back(kind == 't' ? Cell{Cell::Kind::text, in.take(in.read<std::uint32_t>())}
                                : Cell{kind == 'u' ? Cell::Kind::unchanged : Cell::Kind::null});
  }
}

void read_change(Cursor& in, Kind kind, Message& message) {
  message.kind = kind;
  message.tables.assign(1, in.read<std::uint32_t>());
  char part = in.read<char>();
  message.has_before = part == 'K' || part == 'O';
  message.is_before_partial = part == 'K';
  if (message.has_before) read_tuple(in, message.before);
  if (kind == Kind::remove) return in.require(message.has_before);
  if (message.has_before) part = in.read<char>();
  in.require(part == 'N');
  read_tuple(in, message.after);
}

Relation read_relation(Cursor& in) {
  Relation relation{.id = in.read<std::uint32_t>(),
                    .schema = in.name(),
                    .name = in.name(),
                    .has_full_identity = in.read<char>() == 'f'};
  for (int count = in.read<std::uint16_t>(); count > 0 && in.is_valid(); --count) {
    const bool is_identity = (in.read<char>() & 1) != 0;
    relation.columns.push_back({in.name(), in.read<std::uint32_t>(), in.read<std::int32_t>(), is_identity});
  }
  return relation;
}

void read_logical(Cursor& in, Message& message) {
  switch (in.read<char>()) {
    case 'B':
      message.kind = Kind::begin;
      message.commit_lsn = in.read<Lsn>();
      message.time_us = static_cast<std::int64_t>(in.read<std::uint64_t>() + year_2000_us);
      message.transaction = in.read<std::uint32_t>();
      return;
    case 'C':
      message.kind = Kind::commit;
      in.take(9);
      message.commit_lsn = in.read<Lsn>();
      return;
    case 'R':
      message.kind = Kind::relation;
      message.relation = read_relation(in);
      return;
    case 'I':
      return read_change(in, Kind::insert, message);
    case 'U':
      return read_change(in, Kind::update, message);
    case 'D':
      return read_change(in, Kind::remove, message);
    case 'T': {
      message.kind = Kind::truncate;
      message.tables.clear();
      auto count = in.read<std::uint32_t>();
      for (in.take(1); count > 0 && in.is_valid(); --count) message.tables.push_back(in.read<std::uint32_t>());
      return;
    }
    default:
      message.kind = Kind::other;  // origins and the names of types
  }
}

}  // namespace

std::string format_lsn(Lsn lsn) { return fmt::format("{:X}/{:X}", lsn >> 32, lsn & 0xffff'ffff); }

std::optional<Lsn> parse_lsn(std::string_view text) {
  const char* end = text.data() + text.size();
  std::uint32_t high = 0;
  std::uint32_t low = 0;
  const auto first = std::from_chars(text.data(), end, high, 16);
  if (first.ec != std::errc() || first.ptr == end || *first.ptr != '/') return std::nullopt;
  const auto second = std::from_chars(first.ptr + 1, end, low, 16);
  if (second.ec != std::errc() || second.ptr != end) return std::nullopt;
  return static_cast<Lsn>(std::uint64_t{high} << 32 | low);
}

Result<void> parse_message(std::string_view bytes, Message& message) {
  Cursor in(bytes);
  const char kind = in.read<char>();
  in.require(kind == 'k' || kind == 'w');
  message.lsn = in.read<Lsn>();
  in.take(kind == 'k' ? 8 : 16);
  if (kind == 'k') {
    message.kind = Kind::keepalive;
    message.wants_reply = in.read<char>() != 0;
  } else {
    read_logical(in, message);
  }
  if (!in.is_valid()) return failure("PostgreSQL sent a malformed replication message");
  return {};
}

std::string status_update(Lsn received, Lsn flushed, std::int64_t now_us, Reply reply) {
  std::string bytes = "r";
  for (const std::int64_t number : {received, flushed, flushed, now_us - std::int64_t{year_2000_us}})
    for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(number >> shift);
  return bytes + (reply == Reply::wanted ? '\1' : '\0');
}

void parse_copy_row(std::string_view line, std::string& buffer, Tuple& cells) {
  cells.clear();
  postgres::split_copy_line(line, buffer, [&](std::optional<std::string_view> text) {
    cells.push_back(text ? Cell{Cell::Kind::text, *text} : Cell());
  });
}

}  // namespace highwater::connect::postgres_source
