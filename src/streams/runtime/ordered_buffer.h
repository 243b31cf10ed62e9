// Holds the records of a partition that several tasks write, and gives them out in the order of event time. Writers
// never wait: what does not fit in memory is read again later. The caller decides when no earlier record can come.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "streams/runtime/statement.h"

namespace highwater::streams {

struct Frontier;

class OrderedBuffer {
 public:
  struct Head {
    std::int64_t time;  // by which it is ordered
    std::int64_t timestamp;
    std::int64_t offset;
  };

  // What the caller waits for: the earliest record, or for has_read() to advance.
  enum class Goal : std::uint8_t { head, frontier };

  virtual ~OrderedBuffer() = default;

  virtual void note_frontier(const Frontier&) {}
  // Takes what the consumer has read. It buffers about twice `limit` bytes at most.
  virtual void add(std::span<const kafka::Received> records, std::size_t limit) = 0;
  // The consumer's position, which also passes transaction markers.
  virtual void advance(std::int64_t position) = 0;
  // Where the consumer must continue, if not at its position.
  virtual std::optional<std::int64_t> take_seek(Goal goal) = 0;
  // Whether the consumer must go on although the buffer is full.
  virtual bool must_read() = 0;
  // Frees all records, also the one of front(). They are read again when they are needed.
  virtual void unload() = 0;

  // The earliest record. Nothing if there is none, or if it must be read again.
  virtual std::optional<Head> peek() = 0;
  // After peek() has found one. That record stays the first until pop().
  virtual const kafka::Received& front() = 0;
  virtual void pop() = 0;
  // No record is queued or must be read again.
  virtual bool is_empty() const = 0;
  // Whether a record that it has not seen could be earlier than the first.
  virtual bool has_gap() const = 0;
  // Whether all such records are at `offset` or later.
  virtual bool has_read(std::int64_t offset) const = 0;

  // As FutureWait::expire().
  virtual bool expire_future(std::int64_t, std::int64_t, std::int64_t) { return false; }
  virtual void restart_timeout() {}

  // All records before it were processed.
  virtual std::int64_t position() const = 0;
  virtual Waiting waiting() const = 0;
  virtual Cursors cursors() const = 0;
  virtual std::size_t bytes() const = 0;
};

}  // namespace highwater::streams
