// The protocol state of one connection: bytes in, bytes out, no I/O. Destroying a session closes its streams.
#pragma once

#include <functional>

#include "common/http/server/dispatcher.h"

namespace highwater::http {

// A session stops producing when this much output waits for the socket.
inline constexpr std::size_t output_bytes_high = 64 << 10;

struct SessionBuffers {
  ByteQueue input;
  ByteQueue output;
  bool input_ended = false;
};

class Session {
 public:
  enum class State : std::uint8_t {
    idle,        // no request is open
    busy,        // a response is due
    streaming,   // only responses without a known end are open
    awaits_tls,  // the next input begins a handshake, after which a new session starts
    done,        // close the connection after the output
  };

  virtual ~Session() = default;
  // Call after new input, after a stream has changed, when the output has drained, and periodically for timeouts.
  virtual State process() = 0;
};

using SessionFactory = std::function<std::unique_ptr<Session>(Dispatcher&, const RequestSource&, SessionBuffers&)>;

// Starts with HTTP/1.1, and changes to HTTP/2 on its preface or on an upgrade. The arguments outlive the session.
std::unique_ptr<Session> make_session(Dispatcher& dispatcher, const RequestSource& source, SessionBuffers& buffers);
// `upgraded` is the request, with its body, that asked for h2c.
std::unique_ptr<Session> make_http2_session(Dispatcher& dispatcher, const RequestSource& source,
                                            SessionBuffers& buffers, std::optional<Request> upgraded);
// Responds with 503 and ends.
std::unique_ptr<Session> make_overloaded_session(Dispatcher& dispatcher, const RequestSource& source,
                                                 SessionBuffers& buffers);

}  // namespace highwater::http
