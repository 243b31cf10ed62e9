// Appends the records of one machine to its internal partition, and releases the machine's answers in order: each when
// all records written before it are below the high watermark. The records of one turn of the loop make one batch.
//
//   add(records, releases) ... at the end of the turn: one append ... committed: the releases are called
//
// An answer that has waited for offsets.commit.timeout.ms is refused; its records may still be committed later. A
// failed append is final: all answers that wait are refused with its error, and the owner loads the machine anew.
// Records of a transaction make batches of their own.
// Kafka: CoordinatorRuntime's batches and DeferredEventQueue.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "broker/engine/replication/replica_manager/append_calls.h"
#include "broker/engine/replication/replica_manager/deadlines.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/machines/coordination/machine.h"
#include "common/io/reactor.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::engine {

// Sends one answer, or refuses the request when there is an error.
using Release = std::move_only_function<void(api::ErrorCode)>;

class StateLog final : private io::TurnEndHook {
 public:
  class Owner {
   public:
    // Called once, at the end of a turn. The owner must not call add() afterwards.
    virtual void on_append_failed(api::ErrorCode error) = 0;

   protected:
    ~Owner() = default;
  };
  struct Deps {
    io::Reactor& reactor;
    ReplicaManager& host;
    Deadlines& deadlines;
    Owner& owner;
  };
  struct Options {
    records::Codec codec = records::Codec::none;
    Duration commit_timeout = Duration::from_ms(5'000);
  };
  StateLog(Deps deps, Partition& partition, Options options);
  // Answers that still wait are refused with NOT_COORDINATOR.
  ~StateLog();

  // Takes the output of one step of the machine. Its records go into one batch where max.message.bytes of the partition
  // allows.
  void add(std::vector<coordination::StateRecord> records, std::vector<Release> releases);
  // Writes what this turn has added so far; the rest of the turn makes further batches.
  void write_now();
  // Writes that, and then the marker of a transaction; `release` is called when it is committed.
  void add_marker(std::vector<std::uint8_t> batch, std::int16_t transaction_version, Release release);
  // Whether a batch can hold the record: one that none can hold would fail the log.
  bool can_store(const coordination::StateRecord& record) const;

 private:
  struct Append;  // one batch under way

  std::size_t batch_bytes_max() const;  // an operator may change it at any time
  void at_turn_end() override;
  void begin_append(std::vector<std::uint8_t> batch, WriteRight right);
  void release_with_newest(std::vector<Release> releases);
  void on_appended(api::ErrorCode error);
  void release_committed();
  void fail(api::ErrorCode error);

  Deps deps_;
  TopicPartition id_;
  const Partition& partition_;
  Options options_;
  std::vector<std::vector<coordination::StateRecord>> steps_;  // of this turn
  std::vector<Release> waiting_;                               // for the appends that this turn will begin
  std::deque<std::unique_ptr<Append>> appends_;                // in order; the releases wait for the last of a turn
  api::ErrorCode failure_ = api::ErrorCode::none;
};

}  // namespace highwater::engine
