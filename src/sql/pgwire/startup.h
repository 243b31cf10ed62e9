// A connection before its first ReadyForQuery: requests for TLS and cancellation, the protocol version, and the login.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "sql/pgwire/backlog.h"
#include "sql/pgwire/connection.h"

namespace highwater::sql::pg {

class Startup {
 public:
  // The arguments outlive it.
  Startup(ConnectionHost& host, const ConnectionOptions& options, Backlog& input, std::string& out)
      : host_(host), options_(options), input_(input), out_(out) {}

  // Returns false if it has to wait. An error ends the connection.
  PgResult<bool> step();
  // `busy` while the login is checked, and `idle` once it has succeeded.
  Connection::State state() const { return state_; }
  const Properties& settings() const { return settings_; }

 private:
  using State = Connection::State;

  PgResult<bool> read_startup();
  PgResult<void> start_session(std::uint32_t protocol, FieldReader& in);
  PgResult<bool> read_password();
  PgResult<bool> finish_login();

  ConnectionHost& host_;
  const ConnectionOptions& options_;
  Backlog& input_;
  std::string& out_;
  State state_ = State::starting;
  Properties settings_;  // empty before the startup message
  std::string notices_;  // for after the login
  std::unique_ptr<Reply> login_;
};

}  // namespace highwater::sql::pg
