// The server's side of one connection in PostgreSQL's protocol: bytes in, bytes out, no I/O and no clock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/foundation/base/time.h"
#include "sql/pgwire/call.h"

namespace highwater::sql::pg {

inline constexpr std::size_t max_startup_bytes = 10'000;
inline constexpr std::size_t max_password_bytes = 32 << 10;
inline constexpr std::size_t max_prepared_statements = 10'000;
inline constexpr std::size_t max_portals = 100;

// Destroying it ends a query. A change may still take effect.
class Reply {
 public:
  virtual ~Reply() = default;
  // Appends some of the bytes that have arrived. A failure replaces the rest of the reply.
  virtual PgResult<void> read(std::string& out) = 0;
  // Whether the server has finished its work.
  virtual bool is_complete() const = 0;
  // After the description of a declaration: keeps the cut that the cursor reads. May be null.
  virtual std::shared_ptr<void> snapshot() { return nullptr; }
};

struct Admission {
  std::string cancel_key;  // eight bytes
  std::string user = {};   // as the login has established it; empty if none is required
};

class ConnectionHost {
 public:
  // For all later calls. If they are refused, a reply fails with sqlstate::invalid_password.
  virtual void set_credentials(std::string_view user, std::string_view password) = 0;
  virtual std::unique_ptr<Reply> start(Call call) = 0;
  // After the login.
  virtual PgResult<Admission> admit() = 0;
  virtual void cancel(std::string_view key) = 0;
  // Drops the deferred changes, except the first ones.
  virtual void keep_changes(std::size_t count) = 0;
  // Drops all of them, and releases the transaction's cut.
  virtual void end_transaction() = 0;
  // Before a connection that has many named statements, portals or cursors adds another.
  virtual PgResult<void> admit_new_state() { return {}; }

 protected:
  ~ConnectionHost() = default;
};

struct ConnectionOptions {
  bool needs_tls = false;  // and does not have it yet
  bool needs_password = false;
  std::size_t max_message_bytes = 16 << 20;
  Duration startup_timeout = Duration::from_seconds(10);
  Duration fetch_timeout = Duration::from_seconds(60);  // between two reads of a portal whose query still runs
};

class Connection {
 public:
  enum class State : std::uint8_t {
    starting,
    awaits_tls,  // after the handshake, a new Connection takes over
    idle,
    busy,
    closed,
  };

  // `host` outlives the connection.
  static std::unique_ptr<Connection> create(ConnectionHost& host, const ConnectionOptions& options, Instant now);
  virtual ~Connection() = default;

  virtual bool wants_input() const = 0;
  virtual void receive(std::string_view bytes) = 0;
  // Works until it has to wait, or `room` bytes are written. Returns them. Call it at least once a second.
  virtual std::string advance(Instant now, std::size_t room) = 0;
  virtual State state() const = 0;
  virtual std::size_t memory_bytes() const = 0;

  // The next advance() returns the output of these. A running change is completed, and the next statement cancelled.
  virtual void cancel() = 0;
  virtual void close(const PgError& cause) = 0;
};

}  // namespace highwater::sql::pg
