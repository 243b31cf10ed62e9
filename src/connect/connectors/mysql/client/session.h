// The client library's handle behind a Connection: the login, its waits and its errors.
//
// The library's non-blocking calls still block in the TLS handshake. So this uses the blocking calls on a non-blocking
// socket, and replaces the function with which the library waits (MARIADB_OPT_IO_WAIT).
#pragma once

#include <mysql.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/mysql/client/connection.h"
#include "connect/connectors/mysql/client/packet_buffer.h"

namespace highwater::connect::mysql {

class Connection::Session {
 public:
  // Surrounds every call into the library that may wait. The library's callbacks have no argument to find us by.
  class Active {
   public:
    explicit Active(Session& session);
    ~Active();
    Active(const Active&) = delete;
    Active& operator=(const Active&) = delete;

   private:
    Session* outer_;
  };

  Session(Settings settings, const TaskContext& context) : settings(std::move(settings)), context_(&context) {}
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  TaskResult<> log_in();
  // The error of the library's last call.
  std::unexpected<TaskError> error();
  std::unexpected<TaskError> server_error(unsigned code, std::string_view state, std::string_view message);
  std::unexpected<TaskError> silence_error() const;
  // Whether the socket became ready within `time`, or a shorter one. Fails if the task is cancelled.
  TaskResult<bool> wait_for(short events, Milliseconds time) const;
  // Reads past the library, for the binlog. 0 if nothing has arrived.
  TaskResult<std::size_t> receive(std::span<char> space);
  int socket() const { return static_cast<int>(mysql_get_socket(handle)); }
  void free_result();
  // Ends the connection, so that the rest of a result need not be read.
  void cut_off();

  const Settings settings;
  MYSQL* handle = nullptr;
  Server server;
  bool uses_tls = false;
  unsigned last_code = 0;
  std::string last_state;

  MYSQL_RES* result = nullptr;  // while its rows are read
  std::vector<TextCell> row;

  std::optional<PacketBuffer> binlog;
  Milliseconds binlog_heard{0};  // on the monotonic clock

 private:
  static int on_wait(my_socket socket, my_bool is_read, int timeout);
  static void on_transfer(int is_write, MYSQL* handle, const unsigned char* bytes, std::size_t size);
  static int on_certificate(void* state, unsigned checks);

  void set_options();
  void set_tls_options();
  TaskResult<> set_verifier();
  void prepare_socket();
  TaskResult<> await(int socket, short events);
  bool is_server_working() const;
  const char* product() const { return server.is_mariadb() ? "MariaDB" : "MySQL"; }

  static thread_local Session* active_;

  const TaskContext* context_;
  std::optional<TaskError> wait_error_;  // why a callback gave up; the library only reports a lost connection
  bool is_logged_in_ = false;
  bool has_written_ = false;
  bool is_probe_ = false;  // of is_server_working(), so its own silence is final
};

}  // namespace highwater::connect::mysql
