// Moves bytes between a socket and a session. Lives on the event loop.
#pragma once

#include "common/http/server/session.h"
#include "common/io/linux/reactor_thread.h"
#include "common/io/tls/tls_socket.h"

namespace highwater::http {

class Connection final : public std::enable_shared_from_this<Connection>,
                         private StreamListener,
                         private io::TurnEndHook {
 public:
  using TlsStarter = std::function<void(Connection&, std::unique_ptr<io::Socket>)>;

  // `on_closed` must not destroy the connection before the next turn.
  Connection(io::ReactorThread& thread, Dispatcher& dispatcher, const ListenerScope& scope, SessionFactory factory,
             std::function<void()> on_closed);
  ~Connection();

  // `tls_starter` calls start_tls() if the session asks for that. It may be empty.
  void start(std::unique_ptr<io::Socket> socket, TlsStarter tls_starter);
  void start_tls(std::unique_ptr<io::tls::TlsSocket> socket, io::tls::HandshakeQueue& queue);
  // Processes input, output and timeouts at the end of this turn.
  void schedule() { reactor_.request_turn_end(*this); }
  void close();

  // Instant::never() unless closing would lose no response.
  Instant idle_since() const;
  bool owes_response() const;

 private:
  void on_stream_change() override;
  void at_turn_end() override;
  void post_schedule();
  void serve(Peer peer);
  io::Task<void> handshake(io::tls::TlsSocket& socket, io::tls::HandshakeQueue& queue);
  io::Task<void> read_input();
  io::Task<void> wait_writable();
  void change_to_tls();
  void read_once();
  void flush();
  Duration timeout() const;

  io::ReactorThread& thread_;
  io::Reactor& reactor_;
  Dispatcher& dispatcher_;
  SessionFactory factory_;
  TlsStarter tls_starter_;
  std::function<void()> on_closed_;
  RequestSource source_;
  SessionBuffers buffers_;
  std::size_t budget_share_ = 0;
  std::unique_ptr<io::Socket> socket_;
  std::unique_ptr<Session> session_;
  Session::State state_ = Session::State::idle;
  Instant last_progress_;
  std::atomic<bool> is_posted_ = false;
  io::Promise<io::Done> input_wanted_;
  bool is_write_blocked_ = false;
  bool has_shut_down_ = false;
  bool is_closed_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::http
