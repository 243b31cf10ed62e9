// The events of the binlog from a position on, with their coordinates. It checks that the server's binlog is the one
// that the position belongs to, and continues by GTID on another server.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "connect/connectors/mysql/binlog/decoder.h"
#include "connect/connectors/mysql/source/server.h"

namespace highwater::connect::mysql_source {

class LogReader {
 public:
  // The `replica` has database.server.id. Any number of readers for a `lookup` can run beside it. An
  // `annotated_lookup` gets MariaDB's annotations of statements whatever the options say.
  enum class Role : std::uint8_t { replica, lookup, annotated_lookup };

  LogReader(const Options& options, const TaskContext& context) : options_(&options), context_(&context) {}

  TaskResult<> start(const Position& position, Role role);
  // Valid until the next call. Null if none has come in that time.
  TaskResult<const mysql_binlog::Event*> next(Milliseconds wait);
  // After an error: whether the server does not have the binlog from the position on.
  bool has_gap() const { return has_gap_; }
  // MariaDB keeps an event that a crash has torn, and sends nothing beyond it. Continues with the next file unless
  // something shows that this one has commits from `unfinished` on. Then it returns `gap`, the error of next().
  TaskResult<> skip_torn_end(const Coordinates& unfinished, const TaskError& gap);

  const Server& server() const { return server_; }
  int socket() const { return connection_->socket(); }
  // It started by GTID, and the server may still be skipping transactions.
  bool started_by_gtid() const { return started_by_gtid_; }
  // Whether MariaDB may still skip a transaction after these coordinates: each domain has its own order.
  bool may_skip_after(const Coordinates& at) const { return skip_limit_ && at < *skip_limit_; }
  // Of the last event that is in a file. The events of a compressed transaction have those of the whole.
  const Coordinates& end() const { return end_; }
  std::uint64_t event_start() const { return event_start_; }
  Fingerprint fingerprint() const;
  // Of the server's binlog. It may be beyond the events: an encrypted file is longer.
  const Coordinates& end_at_start() const { return end_at_start_; }
  // The server sends one only when it has no further event.
  bool is_after_heartbeat() const { return is_after_heartbeat_; }

 private:
  TaskResult<> connect();
  TaskResult<> send(mysql::BinlogRequest request);
  TaskResult<> choose_start(const Position& position);
  TaskResult<> check_gtids(const Position& position);
  TaskResult<std::optional<Coordinates>> find_continuation(const Coordinates& unfinished);
  TaskResult<> verify(const Position& position);
  TaskResult<std::string_view> receive(Milliseconds wait);
  TaskResult<const mysql_binlog::Event*> decode(std::string_view bytes);
  void locate(const mysql_binlog::Event& event);
  std::unexpected<TaskError> gap(std::string text);

  const Options* options_;
  const TaskContext* context_;
  std::optional<mysql::Connection> connection_;
  std::optional<mysql_binlog::Decoder> decoder_;
  Role role_ = Role::lookup;
  Server server_;
  bool started_by_gtid_ = false;
  std::optional<Coordinates> skip_limit_;
  bool has_gap_ = false;
  std::string_view bytes_;  // of the event that the decoder has
  Coordinates end_;
  Coordinates end_at_start_;
  bool is_after_heartbeat_ = false;
  std::uint64_t event_start_ = 0;
  std::uint32_t file_time_ = 0;
};

}  // namespace highwater::connect::mysql_source
