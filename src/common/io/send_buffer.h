// The kernel's send buffer of a TCP connection. A Socket that has one derives from this class too.
#pragma once

#include <cstddef>

namespace highwater::io {

class SendBuffer {
 public:
  // Writes are refused while this much waits for the peer's window (TCP_NOTSENT_LOWAT). Bytes in flight do not count,
  // so a long link stays full.
  virtual void limit_unsent(std::size_t bytes) = 0;
  // What the peer has not acknowledged, sent or not.
  virtual std::size_t queued_bytes() const = 0;
  // Closing then resets the connection. Otherwise the kernel keeps the queued bytes for minutes.
  virtual void discard_on_close() = 0;

 protected:
  ~SendBuffer() = default;
};

}  // namespace highwater::io
