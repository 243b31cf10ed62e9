// One connection of a client or a peer: reads frames, starts requests in the order and with the overlap that rule L3
// allows, sends the answers in the order of the requests, all of a loop turn in one write. Owned by its Server, on
// whose core it lives. When it is closed, requests in flight are given up: their coroutines are destroyed. Kafka:
// SocketServer's Processor, Selector, KafkaChannel.
//
// Where its partitions live on another core, it stops reading, and when all that it has read is answered and sent, it
// leaves for that core: nothing is under way then, so nothing can be lost, doubled or overtaken.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/network/answer.h"
#include "broker/server/network/client_usage.h"
#include "broker/server/network/connection_parts.h"
#include "broker/server/network/dispatch.h"
#include "broker/server/network/produce_window.h"
#include "broker/server/network/refusal_log.h"
#include "broker/server/network/request_memory.h"
#include "broker/server/network/request_record.h"
#include "broker/server/network/send_queue.h"
#include "broker/server/network/server_metrics.h"
#include "common/foundation/base/vector_queue.h"
#include "common/foundation/wire/writer.h"
#include "common/io/reactor.h"
#include "common/io/send_buffer.h"
#include "common/machines/sasl/session.h"

namespace highwater::server {

class RequestLog;

struct ConnectionLimits {
  std::size_t frame_bytes_max = 100 << 20;
  Duration frame_time_max = {INT64_MAX};                 // from the first to the last byte of a request
  Duration write_time_max = {INT64_MAX};                 // without the peer taking a byte
  Duration idle_time_max = Duration::from_seconds(600);  // without a byte in either direction
  RequestMemoryLimits memory;                            // of all connections of the core
};

struct NetworkCounters {
  std::uint64_t accepted = 0;
  std::uint64_t closed = 0;
  std::uint64_t moved_here = 0;  // from other cores
  std::uint64_t moved_away = 0;
  std::uint64_t refused = 0;  // closed because of what the peer sent
  std::uint64_t timed_out = 0;
  std::uint64_t turned_away = 0;  // too many or too fast from their address
  std::uint64_t shed = 0;         // what they began or did not take held memory that others needed
  std::uint64_t requests = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
};

// What all connections of a core share; owned by the Server.
struct ConnectionRoom {
  io::Reactor& reactor;
  const HandlerTable& handlers;
  Doors& doors;
  ConnectionLimits limits;
  RefusalLog refusals;
  Logger request_log;
  Logger throttling_log;
  NetworkCounters counters;
  Slice scratch;
  RequestMemory memory;
  ListingMemory listings;
  engine::CoreIndex core = 0;
  bool moves_connections = false;                // to the cores of their partitions
  io::TurnEndHook* when_room_is_made = nullptr;  // lets those read that could not
};

class Connection final : private io::TurnEndHook, private DirectOwner {
 public:
  // Begins, or goes on on the core of this room.
  Connection(ConnectionRoom& room, ConnectionParts parts);
  static ConnectionParts accepted(const ConnectionRoom& room, std::unique_ptr<io::Socket> socket,
                                  const ListenerInfo& listener);

  // Returns when the connection is closed or may move; destroy it then, not earlier from within one of its own
  // requests.
  io::Task<void> run();
  // Where it wants to go on; nothing once it is closed. When run() has returned it may.
  std::optional<engine::CoreIndex> destination() const;
  // Everything but its memory leaves it, and its room.
  ConnectionParts release();
  // No further requests; closes once those in flight that end by themselves are answered.
  void finish();
  void close();
  // Closes when a deadline has passed. Called about once a second: no request costs a timer.
  void check_deadlines(Instant now);
  // Closes if the credential of its login was deleted or has expired. Part of check_deadlines().
  void check_login(Instant now);

  // Goes on reading and starting requests if there is room now.
  void try_again();
  // Closes for the sake of the others: it holds memory that they need.
  void shed(std::string_view why);
  // Whether the peer has stopped reading its responses, or is slower than any client's timeout allows.
  bool is_stalled(Instant now) const;
  std::size_t response_memory() const { return unsent_.memory(); }
  std::size_t listing_memory() const { return unsent_.listing_memory(); }  // the part of it that ListingMemory counts
  // Whether it holds memory for a request that its peer has stopped sending, or that waits behind an unread response.
  bool has_stalled_request(Instant now) const;

  Instant last_active() const { return last_active_; }
  const Peer& peer() const { return peer_; }
  bool has_work() const { return in_flight_ > 0 || !waiting_.empty() || unsent_.bytes() > 0; }
  std::size_t queued_requests() const { return waiting_.size(); }
  // Those behind an unfinished request, and one if the socket is full.
  std::size_t queued_responses() const;

  std::size_t index = 0;  // in the Server's list

 private:
  struct Waiting {
    Slice frame;
    RequestHeader header;
    const Handler* handler = nullptr;
    bool in_scratch = false;
    Instant received = {};
    Instant first_byte = {};
    io::MemoryPool::Lease reservation = {};

    std::size_t bytes() const { return frame.size(); }
    void leave_scratch();
    RequestKind kind() const { return handler != nullptr ? static_cast<RequestKind>(handler->key) : unknown_kind; }
  };
  struct Slot {
    Answer answer;
    io::MemoryPool::Lease reservation;  // of the request
    io::MemoryPool::Lease listing;
    std::shared_ptr<ListingBudget> listing_budget;
    std::unique_ptr<DirectRequest> direct;
    std::size_t request_bytes = 0;
    Instant received;
    Instant first_byte;
    Instant completed;
    ClientUsage* usage = nullptr;
    std::unique_ptr<RequestRecord> record;
    RequestKind kind = unknown_kind;
    bool filled = false;
  };
  struct UnsentRecord {
    std::unique_ptr<RequestRecord> record;
    ClientUsage* usage = nullptr;
    std::size_t slot = 0;
    std::uint64_t end = 0;  // of its response, as SendQueue::end()
  };
  struct FormerUsage {
    std::unique_ptr<ClientUsage> usage;
    std::size_t end_slot = 0;  // only slots below it refer to the usage
  };

  void at_turn_end() override;
  void direct_done(std::size_t slot) override;
  void consider_moving();
  bool may_leave() const;
  void account();
  void abort();
  void close_after_responses();
  bool keeps_deleted_file(Instant now);

  // In connection_input.cc.
  bool may_read() const;
  bool wants_requests() const;
  bool memory_allows() const;
  bool needs_reservation() const { return frames_.needs_reservation(room_.memory.block_bytes_max()); }
  bool should_reserve() const { return !reserving_ && needs_reservation() && wants_requests(); }
  io::Task<void> reserve_frame();
  std::size_t unreserved_bytes() const { return waiting_bytes_ + in_flight_bytes_ - reserved_bytes_; }
  enum class Left : std::uint8_t { nothing, perhaps_more };
  Left read_what_is_there();
  void take_frame(Slice frame);
  void enqueue(Waiting request);
  void end_of_stream();

  // In connection_requests.cc.
  void start_what_may_start();
  bool lacks_response_memory(const Waiting& request) const;
  void keep_what_waits();
  bool awaits_window();
  io::Task<void> end_hold_at(Instant until);
  bool must_stay_muted();
  io::Task<void> unmute_later();
  void start(Waiting request);
  void dispatch(Waiting& request, std::size_t slot);
  io::Task<void> serve_one(Waiting request, std::size_t slot);
  io::Task<void> serve_login(sasl::Verdict verdict, Waiting request, std::size_t slot);
  bool awaits_login() const;
  RequestContext context_of(Waiting request);
  Slot& fill(std::size_t slot);
  void answered(std::size_t slot, Answer answer);
  void refuse(std::string_view why);

  // In connection_output.cc.
  bool may_let_out() const;
  void release_slots();
  void go_on();
  void let_out(Slot& slot);
  void count_released(Slot& slot, std::size_t response_bytes);
  void hang_up(std::string_view reason);
  void queue_written();
  Left send_what_fits();
  io::IoResult<std::size_t> send_some();
  void charge_send_buffer();
  void release_send_buffer();
  void note_sent(std::size_t bytes);
  io::Task<void> send_the_rest(Left room);
  void close_when_sent();

  // In connection_metrics.cc.
  bool is_due_for_trace(const Waiting& request) const {
    return !trace_ && request.received >= room_.doors.metrics->times(request.kind()).next_trace;
  }
  void start_traced(Waiting request);
  void measure_released(std::size_t first);
  void trace_sent(std::size_t bytes);

  // In connection_activity.cc.
  void switch_client(const RequestHeader& header);
  void begin_record(Slot& slot);
  void note_suspended(std::size_t slot);
  void note_served(std::size_t number, const RequestContext& context, const Answer& answer);
  RequestRecord& complete_record(Slot& slot);
  void queue_record(Slot& slot, std::size_t response_bytes);
  void finish_records();
  void flush_usage();
  void warn_of_limit(std::string_view text);

  static bool is_produce(const Handler* handler) { return handler != nullptr && handler->key == api::ApiKey::produce; }
  static bool is_fetch(const Handler* handler) {
    return handler != nullptr && (handler->key == api::ApiKey::fetch || handler->key == api::ApiKey::share_fetch);
  }

  ConnectionRoom& room_;
  std::unique_ptr<io::Socket> socket_;
  io::SendBuffer* send_buffer_;  // of socket_; null in the simulator
  Peer peer_;
  FrameBuffer frames_;
  io::MemoryPool::Lease frame_reservation_;  // if it has bytes, frames_ has a block for just the begun frame
  std::shared_ptr<Login> login_;             // null unless the listener uses SASL

  const RequestLog* request_log_ = nullptr;  // null: clients are not accounted
  std::unique_ptr<ClientUsage> usage_;       // of the last request that was started
  VectorQueue<FormerUsage> former_usages_;
  VectorQueue<UnsentRecord> unsent_records_;
  Instant blocked_until_;  // the end of the last wait that the client has asked for

  VectorQueue<Waiting> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::size_t reserved_bytes_ = 0;  // the part of waiting_bytes_ and in_flight_bytes_ that has reservations
  RequestMemory::Held held_;        // as the room knows it

  std::vector<Slot> slots_;  // of requests in flight or answered but not yet released, oldest first
  std::size_t first_slot_ = 0;
  std::size_t slot_base_ = 0;  // the number of slots_[0]
  std::size_t in_flight_ = 0;
  std::size_t in_flight_bytes_ = 0;
  bool only_produce_in_flight_ = true;
  const Handler* last_started_ = nullptr;
  std::unique_ptr<RequestTrace> trace_;
  ProduceWindow window_;

  std::optional<wire::Writer> written_;  // answers of direct requests, on their way to unsent_
  SendQueue unsent_;
  std::size_t send_buffer_charge_ = 0;  // until the peer has read the responses that it is for
  std::uint64_t charged_end_ = 0;       // of those, as SendQueue::end()
  std::size_t send_buffer_limit_ = 0;   // as the kernel knows it

  Instant last_active_;
  Instant frame_begun_ = Instant::never();
  Instant frame_progressed_;  // by frame_progress_bytes, as check_deadlines() saw it
  std::size_t bytes_since_progress_ = 0;
  Instant write_blocked_ = Instant::never();
  Instant next_file_check_;
  // While sending_rest_: the responses up to timed_end_, as SendQueue::end(), have been timed since sending_since_.
  Instant sending_since_;
  std::uint64_t timed_end_ = 0;
  std::optional<engine::CoreIndex> destination_;
  io::Promise<io::Done> room_made_;
  bool starting_ = false;
  bool muted_ = false;  // nothing is read or reserved until the end of a quota pause
  bool sending_rest_ = false;
  bool input_ended_ = false;
  bool closing_when_sent_ = false;
  bool closed_ = false;
  std::optional<io::TaskGroup> reserving_;  // set once the begun frame has asked for a reservation
  std::optional<io::TaskGroup> hold_timer_;
  Instant held_until_;   // while there is a timer
  io::TaskGroup tasks_;  // last: its frames go first
};

}  // namespace highwater::server
