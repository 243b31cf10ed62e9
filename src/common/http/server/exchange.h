// One request and its response, for handlers that respond later or stream. Any thread may call any function, also
// after the client or the server is gone. Only the functions that say so block; do not call those on the event loop.
//
// If the last reference is dropped without a response, the client gets a 500; an unfinished stream is aborted.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/foundation/base/time.h"
#include "common/http/server/request.h"

namespace highwater::http {

enum class ReadStatus : std::uint8_t {
  data,
  timeout,
  end,     // the body is complete, and all of it was read before this call
  closed,  // the body will never be complete
};

class Exchange {
 public:
  virtual ~Exchange() = default;

  virtual const Request& request() const = 0;
  // From now on, the server checks this Authorization header instead of the request's. The caller has made sure that it
  // is of the same user.
  virtual void renew_login(std::string_view authorization) = 0;

  // Sends a complete response. Only the first respond() or begin() counts.
  virtual void respond(Response response) = 0;

  // Sends the status, the headers and `head.body`, and leaves the response open.
  virtual void begin(Response head) = 0;
  // Queues bytes. Returns false if the exchange is closed. It closes if more than Limits::stream_backlog_bytes are
  // already queued: use is_writable() or wait_writable() to follow the client's pace instead.
  virtual bool write(std::string_view bytes) = 0;
  // Whether the exchange is open and less than 256 KiB are queued.
  virtual bool is_writable() const = 0;
  // Blocks until is_writable(). Returns false if the exchange closes first, as after Limits::write_timeout.
  virtual bool wait_writable() = 0;
  virtual void finish() = 0;
  // Ends the response so that the client sees that it is incomplete.
  virtual void abort() = 0;

  // With Body::streamed: blocks until bytes of the request body arrive, and appends them.
  virtual ReadStatus read(std::string& out, Duration timeout) = 0;

  // Whether the response was sent, the client disconnected or the server stopped.
  virtual bool is_closed() const = 0;
  // Blocks, and returns is_closed().
  virtual bool wait_closed(Duration timeout) = 0;
  // Calls `callback` once: on the event loop when the exchange closes, or here if it has. It must not block.
  virtual void on_close(std::function<void()> callback) = 0;
};

using ExchangePtr = std::shared_ptr<Exchange>;

}  // namespace highwater::http
