// Cursors: DECLARE, FETCH and MOVE. A cursor is a named portal that only moves forward. DECLARE chooses its cut. Its
// query starts with the first FETCH, which tells the formats of the columns, and runs at most max_cursor_bytes ahead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sql/pgwire/connection.h"

namespace highwater::sql::pg {

// For all cursors of a connection. A result that fits ends its query, so the client may read it at any pace.
inline constexpr std::size_t max_cursor_bytes = 4 << 20;

struct CursorOptions {
  std::string name;
  bool is_binary = false;
  bool is_held = false;  // it outlasts its transaction block
};

struct DeclareStatement {
  CursorOptions options;
  std::size_t offset = 0;  // of the query, which is the rest of the statement
};
PgResult<DeclareStatement> parse_declare(std::string_view statement);

struct Fetch {
  enum class Direction : std::uint8_t {
    forward,   // `count` rows
    relative,  // the row that many places on
    absolute,  // the row with that number
  };

  std::string cursor;
  Direction direction = Direction::forward;
  std::int64_t count = 1;  // not negative
  bool is_move = false;    // it sends no rows
};
PgResult<Fetch> parse_fetch(std::string_view statement);

struct Portal;

// The reply to a FETCH or MOVE that is only described. `cursor` is null if there is none yet.
PgResult<std::string> describe_fetch(const Fetch& fetch, const Portal* cursor, std::span<const Format> formats);
// The rest of its reply, which takes the rows from the cursor's own. `zone` is the session's.
PgResult<std::unique_ptr<Reply>> start_fetch(const Fetch& fetch, std::shared_ptr<Portal> cursor,
                                             std::span<const Format> formats, const TimeZone& zone);

}  // namespace highwater::sql::pg
