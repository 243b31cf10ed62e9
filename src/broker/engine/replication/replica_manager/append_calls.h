// The in-flight append requests of one core. Partitions refer to them by ticket only, so a late event for a finished
// request is harmless.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/engine/replication/partition/outcomes.h"
#include "broker/engine/replication/replica_manager/deadlines.h"
#include "broker/machines/replica/leader.h"

namespace highwater::engine {

class AppendCall;
class AppendCalls;
class Partition;

// Requests beyond what a ticket can encode are rejected.
inline constexpr unsigned ticket_part_bits = 20;
inline constexpr std::size_t request_parts_max = std::size_t{1} << ticket_part_bits;
inline constexpr unsigned ticket_slot_bits = 20;
inline constexpr std::size_t append_calls_max = std::size_t{1} << ticket_slot_bits;

class AppendListener {
 public:
  virtual ~AppendListener() = default;
  virtual void on_append_expired(AppendCall& call) = 0;
};

// Owns an AppendCall and receives its completion.
class AppendWaiter {
 public:
  // Every part has its outcome. The call is not accessed afterwards. Must not start another append.
  virtual void on_appended() = 0;
  // The replica manager was destroyed before the call completed.
  virtual void on_given_up() {}

 protected:
  ~AppendWaiter() = default;
};

// The appends of one request to the partitions of one core. Destroying the call abandons it; records that were already
// appended stay in the log.
class AppendCall final : public Deadline {
 public:
  explicit AppendCall(AppendWaiter& waiter) : waiter_(waiter) {}
  ~AppendCall();

  struct Part {
    TopicPartition id;
    Slice records;
    WriteRight right = {};
    AppendOutcome outcome;
    Partition* partition = nullptr;
    bool open = true;
  };
  absl::InlinedVector<Part, 1> parts;
  AppendOptions options;
  std::size_t open_parts = 0;
  Instant started;  // set if it has to wait

  AppendWaiter& waiter() { return waiter_; }
  replica::TicketId ticket(std::size_t part) const { return number_ << ticket_part_bits | part; }

 private:
  friend class AppendCalls;
  void on_deadline() override;

  AppendWaiter& waiter_;
  AppendCalls* registry_ = nullptr;
  std::uint64_t number_ = 0;  // slot index in the low bits, slot generation above
};

inline std::size_t part_of(replica::TicketId ticket) { return ticket & (request_parts_max - 1); }

class AppendCalls {
 public:
  explicit AppendCalls(AppendListener& listener) : listener_(listener) {}
  ~AppendCalls();
  AppendCalls(const AppendCalls&) = delete;
  AppendCalls& operator=(const AppendCalls&) = delete;

  bool full() const { return first_free_ == none && slots_.size() == append_calls_max; }
  // Requires !full().
  void add(AppendCall& call);
  // Null when the request has ended.
  AppendCall* find(replica::TicketId ticket) const;
  void remove(AppendCall& call);
  bool has_open_part(const TopicPartition& partition) const;
  bool empty() const { return size_ == 0; }
  std::size_t slot_count() const { return slots_.size(); }
  // Null if the slot is free.
  const AppendCall* in_slot(std::size_t slot) const { return slots_[slot].call; }

 private:
  friend class AppendCall;
  static constexpr std::size_t none = SIZE_MAX;
  struct Slot {
    AppendCall* call = nullptr;
    std::uint64_t taken = 0;  // generation; wraps after 24 bits, far beyond the lifetime of any ticket
    std::size_t next_free = none;
  };

  AppendListener& listener_;
  std::vector<Slot> slots_;
  std::size_t size_ = 0;
  std::size_t first_free_ = none;  // the free list is FIFO
  std::size_t last_free_ = none;
};

}  // namespace highwater::engine
