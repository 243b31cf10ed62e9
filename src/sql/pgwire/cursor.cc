#include "sql/pgwire/cursor.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "sql/pgwire/prepared.h"

namespace highwater::sql::pg {
namespace {

using Direction = Fetch::Direction;

constexpr std::size_t max_fetch_tokens = 20;
constexpr std::size_t fetch_step_bytes = 64 << 10;

std::unexpected<PgError> moves_backward() {
  return pg_error(
      sqlstate::not_supported,
      "A cursor can only move forward. SCROLL, BACKWARD, PRIOR, LAST and reading a row again are not supported.");
}

PgResult<std::int64_t> take_count(TokenList& in) {
  const bool is_negative = in.accept("-");
  in.accept("+");
  const std::optional<std::int64_t> count = whole_number<std::int64_t>(in.take().text);
  if (!count) return pg_error(sqlstate::syntax_error, "Write FETCH [FORWARD] [count | ALL] FROM name.");
  if (is_negative && *count != 0) return moves_backward();
  return *count;
}

// A client may choose other formats for each FETCH, as pgjdbc does after the fifth.
PgResult<void> append_in_format(MessageWriter& out, std::string_view bytes, const PgColumn& column, Format format,
                                const TimeZone& zone) {
  std::string same, other;
  const PgResult<Value> value = decode_value(bytes, column.type, column.format, zone);
  // Nothing is lost if the value gives its bytes again.
  if (!value || !encode_value(same, *value, column.type, column.format, zone) || same != bytes ||
      !encode_value(other, *value, column.type, format, zone))
    return pg_error(
        sqlstate::not_supported,
        fmt::format("Column {} of this cursor can be fetched only in the format of its first FETCH.", column.name));
  out.sized(other);
  return {};
}

// Invariant: the rows that have left `cursor_->received` number `cursor_->position`.
class FetchReply final : public Reply {
 public:
  struct Range {
    std::int64_t skipped = 0;
    std::int64_t count = 0;
  };

  FetchReply(PortalPtr cursor, Range range, bool is_move, std::vector<PgColumn> wanted, TimeZone zone)
      : cursor_(std::move(cursor)),
        range_(range),
        is_move_(is_move),
        wanted_(std::move(wanted)),
        zone_(std::move(zone)) {}

  PgResult<void> read(std::string& out) override {
    Portal& cursor = *cursor_;
    for (const std::size_t start = out.size(); out.size() - start < fetch_step_bytes;) {
      if (rows_ == range_.count || cursor.phase == Portal::Phase::done) {
        MessageWriter(out, 'C').text(fmt::format("{} {}", is_move_ ? "MOVE" : "FETCH", rows_));
        break;
      }
      HW_ASSIGN(const std::optional<Message> message, cursor.take_message());
      if (!message) break;
      HW_TRY(pass_on(*message, out));
      if (message->type == 'E') break;
    }
    return {};
  }

  // Only the cursor's own query expires.
  bool is_complete() const override { return true; }

 private:
  PgResult<void> pass_on(const Message& message, std::string& out) {
    if (message.type == 'D') {
      ++cursor_->position;
      if (range_.skipped > 0) {
        --range_.skipped;
        return {};
      }
      ++rows_;
      if (!is_move_) return append_row(message, out);
    } else if (message.type == 'T') {
      cursor_->description = message.body;
    } else if (message.type == 'C') {
      cursor_->finish();
    } else if (message.type != 't') {
      out += message.whole;
    }
    return {};
  }

  PgResult<void> append_row(const Message& row, std::string& out) {
    if (sent_.empty()) {
      sent_ = read_row_description(cursor_->description);
      converts_ = !std::ranges::equal(sent_, wanted_, {}, &PgColumn::format, &PgColumn::format);
    }
    if (!converts_) {
      out += row.whole;
      return {};
    }
    FieldReader in(row.body);
    MessageWriter converted(out, 'D');
    converted.int16(in.uint16());
    for (std::size_t i = 0; i < sent_.size(); ++i) {
      const std::optional<std::string_view> bytes = in.sized();
      if (bytes && sent_[i].format != wanted_[i].format) {
        HW_TRY(append_in_format(converted, *bytes, sent_[i], wanted_[i].format, zone_));
      } else {
        converted.sized(bytes);
      }
    }
    return {};
  }

  PortalPtr cursor_;
  Range range_;
  bool is_move_;
  std::vector<PgColumn> wanted_;
  std::vector<PgColumn> sent_;  // as the server encodes them; known before the first row
  bool converts_ = false;
  TimeZone zone_;
  std::int64_t rows_ = 0;
};

PgResult<std::vector<PgColumn>> columns_in_formats(const Portal& cursor, std::span<const Format> formats) {
  std::vector<PgColumn> columns = read_row_description(cursor.description);
  for (PgColumn& column : columns) column.format = Format::text;
  HW_TRY(set_formats(columns, formats));
  return columns;
}

}  // namespace

PgResult<DeclareStatement> parse_declare(std::string_view statement) {
  const auto malformed = [] {
    return pg_error(sqlstate::syntax_error, "Write DECLARE name [NO SCROLL] CURSOR [WITH HOLD] FOR SELECT ...");
  };
  Lexer lexer(statement, Spelling::postgres);
  lexer.next();
  Token token = lexer.next();
  if (!token.is_name() || token.value().empty()) return malformed();
  DeclareStatement declare{{token.value()}};
  for (token = lexer.next(); !token.is("cursor"); token = lexer.next()) {
    if (token.is("scroll")) return moves_backward();
    if (token.is("no") ? !lexer.next().is("scroll") : !token.is_any({"binary", "insensitive", "asensitive"}))
      return malformed();
    declare.options.is_binary |= token.is("binary");
  }
  if (token = lexer.next(); token.is_any({"with", "without"})) {
    declare.options.is_held = token.is("with");
    if (!lexer.next().is("hold")) return malformed();
    token = lexer.next();
  }
  const Token first = lexer.next();
  if (!token.is("for") || !first.is_any({"select", "with", "values", "table", "("})) return malformed();
  declare.offset = first.offset_in(statement);
  return declare;
}

PgResult<Fetch> parse_fetch(std::string_view statement) {
  HW_ASSIGN(TokenList in, read_tokens(statement, max_fetch_tokens));
  Fetch fetch{.is_move = in.take().is("move")};
  // The last word is the name, also if it is a keyword.
  const auto accept = [&](std::string_view word) { return in.peek(1).kind != TokenKind::end && in.accept(word); };
  if (accept("prior") || accept("backward") || accept("last")) return moves_backward();
  if (accept("first")) {
    fetch.direction = Direction::absolute;
  } else if (!accept("next")) {
    if (!accept("forward") && (in.peek().is_any({"absolute", "relative"}) && in.peek(1).kind != TokenKind::end))
      fetch.direction = in.take().is("absolute") ? Direction::absolute : Direction::relative;
    if (fetch.direction == Direction::forward && accept("all")) {
      fetch.count = INT64_MAX;
    } else if (fetch.direction != Direction::forward || !in.peek().is_name()) {
      HW_ASSIGN(fetch.count, take_count(in));
    }
  }
  if (!in.accept("from")) in.accept("in");
  if (!in.peek().is_name()) return pg_error(sqlstate::syntax_error, "FETCH and MOVE need the name of a cursor.");
  fetch.cursor = in.take().value();
  HW_TRY(expect_end(in));
  return fetch;
}

PgResult<std::string> describe_fetch(const Fetch& fetch, const Portal* cursor, std::span<const Format> formats) {
  std::string reply;
  append_parameter_description(reply, {});
  if (cursor == nullptr || fetch.is_move) {
    append_message(reply, 'n');
    return reply;
  }
  HW_ASSIGN(const std::vector<PgColumn> columns, columns_in_formats(*cursor, formats));
  append_row_description(reply, columns);
  return reply;
}

PgResult<std::unique_ptr<Reply>> start_fetch(const Fetch& fetch, std::shared_ptr<Portal> cursor,
                                             std::span<const Format> formats, const TimeZone& zone) {
  const bool is_past_end = cursor->phase == Portal::Phase::done;
  const std::int64_t distance = fetch.count - (fetch.direction == Direction::absolute ? cursor->position : 0);
  // A distance of 0 means the current row, if there is one.
  const bool repeats =
      distance == 0 && cursor->position > 0 && (!is_past_end || fetch.direction == Direction::absolute);
  if (distance < 0 || repeats) return moves_backward();
  FetchReply::Range range{.count = distance};
  if (fetch.direction != Direction::forward && distance > 0) range = {distance - 1, 1};
  HW_ASSIGN(std::vector<PgColumn> columns, columns_in_formats(*cursor, formats));
  return std::make_unique<FetchReply>(std::move(cursor), range, fetch.is_move, std::move(columns), zone);
}

}  // namespace highwater::sql::pg
