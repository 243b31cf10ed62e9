// The prepared statements and portals of a connection, with their limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/pgwire/backlog.h"
#include "sql/pgwire/connection.h"
#include "sql/pgwire/copy.h"
#include "sql/pgwire/cursor.h"
#include "sql/pgwire/encoding.h"
#include "sql/pgwire/session_state.h"

namespace highwater::sql::pg {

// Keeps its size in a total, because there may be thousands.
struct Prepared {
  explicit Prepared(std::size_t& sum) : total(sum) {}
  Prepared(const Prepared&) = delete;
  Prepared& operator=(const Prepared&) = delete;
  ~Prepared() { total -= counted; }

  void count();
  std::vector<Oid> parameter_types() const;

  bool has_rows() const { return !copy && !declare; }

  std::string text;  // of a COPY or a DECLARE: its query
  std::optional<CopyOptions> copy;
  std::optional<CursorOptions> declare;
  std::optional<Fetch> fetch;
  StatementClass kind = StatementClass::empty;
  std::size_t characters_before = 0;
  std::size_t parameters = 0;
  std::vector<Oid> types;  // only those that the client or the server has sent, so that "$65535" takes no memory
  std::string columns;     // column_signature() of the last description that the client got
  std::size_t& total;
  std::size_t counted = 0;
};
using PreparedPtr = std::shared_ptr<Prepared>;

struct Portal {
  enum class Phase : std::uint8_t { bound, started, done };

  PreparedPtr statement;
  std::string arguments = {};
  Phase phase = Phase::bound;
  bool owes_description = false;
  std::unique_ptr<Reply> reply = {};  // null if `received` has all of it
  Backlog received = {};
  Instant last_read = {};
  Encoding encoding = Encoding::utf8;
  std::string description = {};  // the body of its RowDescription; may be empty if that is UTF-8, except for a cursor
  std::optional<PgError> failure = {};  // takes the place of `reply`
  std::shared_ptr<Portal> source = {};  // of a FETCH or MOVE: its cursor

  // The rest is for a cursor.
  std::optional<CursorOptions> cursor = {};
  std::string zone = {};                // the session's at its declaration
  std::size_t depth = 0;                // SessionState::depth() of the block or savepoint whose rollback closes it
  std::int64_t position = 0;            // the rows that it has passed
  std::shared_ptr<void> snapshot = {};  // until its query starts

  // Nothing if it has not arrived yet. The message is valid until the next call.
  PgResult<std::optional<Message>> take_message();
  // These end its query, and drop what it has received.
  void finish();
  void fail(PgError error);
  std::size_t memory_bytes() const { return arguments.size() + received.memory_bytes() + description.size(); }
};
using PortalPtr = std::shared_ptr<Portal>;

// The statements of a Query message that have not begun.
struct Script {
  Backlog rest = {};
  std::size_t characters_before = 0;

  // Converts it to UTF-8.
  PgResult<void> assign(std::string_view text, Encoding encoding);
};

// It must outlive the statements and portals that it returns.
class PreparedObjects {
 public:
  // These read the body of a message. The first returns the statement's name.
  PgResult<std::string> parse(FieldReader& in, Encoding encoding);
  PgResult<void> bind(std::string_view body);

  // For simple queries. The statement is not stored, and the portal is the unnamed one.
  PgResult<PreparedPtr> take_statement(Script& script);
  PortalPtr bind_simple(PreparedPtr statement);

  PgResult<PreparedPtr> find_statement(std::string_view name) const;
  PgResult<PortalPtr> find_portal(std::string_view name) const;

  void close_statement(const std::string& name) { statements_.erase(name); }
  void close_named_statements();
  void close_portal(const std::string& name) { portals_.erase(name); }
  void close_portal(const PortalPtr& portal);
  void close_portals() { portals_.clear(); }
  PgResult<void> check_new_cursor(const std::string& name) const;
  // `description` is the body of its query's RowDescription.
  void add_cursor(const Portal& declaration, std::string_view description, std::size_t depth);
  // These take the new SessionState::depth(). Outside a block, only held cursors remain.
  void roll_back_cursors(std::size_t depth);
  void leave_blocks(std::size_t depth);
  // Takes the rows that have arrived for cursors, up to max_cursor_bytes.
  void read_ahead();
  // Ends the running queries that were not read for `timeout`.
  void expire_portals(Instant now, Duration timeout);

  std::size_t memory_bytes() const;

 private:
  std::size_t prepared_bytes_ = 0;  // outlives the members below
  std::map<std::string, PreparedPtr, std::less<>> statements_;
  std::map<std::string, PortalPtr, std::less<>> portals_;
};

}  // namespace highwater::sql::pg
