// What the coordinators of all kinds share: the life of one machine behind one internal partition. Loads it from the
// log, passes its records there, drives its timers, and loads it anew when its records could not be stored. Lives on
// the core of the partition. Kafka: CoordinatorRuntime.CoordinatorContext.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/engine/coordination/state_log.h"
#include "broker/engine/replication/partition/partition.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/coordination/machine.h"
#include "common/foundation/base/log.h"
#include "common/io/task.h"

namespace highwater::engine {

// Either the machine's answer or why no machine could be asked: NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE,
// COORDINATOR_LOAD_IN_PROGRESS, ...
template <class Answer>
using Coordinated = Result<Answer, api::ErrorCode>;

// The error that a client gets when the records of its request could not be appended
// (CoordinatorOperationExceptionHelper).
api::ErrorCode told_to_clients(api::ErrorCode of_log);

class Coordinator : private StateLog::Owner {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    ReplicaManager& host;
    Deadlines& deadlines;
    const metadata::ImageHandle& image;
    Logger logger;
  };
  virtual ~Coordinator() = default;
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  void on_image();
  bool is_in_first_load() const { return state_ == State::loading && life_ == 1; }
  // The partition whose log holds the state.
  Partition& partition() { return partition_; }

 protected:
  // `what` is what the log lines call the state: "groups".
  Coordinator(Deps deps, Partition& partition, std::string what);
  // Once, when the coordinator is whole.
  void begin_load();

  virtual std::unique_ptr<coordination::Machine> make_machine() = 0;
  virtual StateLog::Options log_options() const = 0;
  virtual std::size_t load_buffer_bytes() const = 0;
  // The machine is new and about to serve.
  virtual void on_log_open(StateLog& /*log*/) {}
  // After each step: the answers of the machine, to be sent when its records are committed.
  virtual void take_answers(std::vector<Release>& releases) = 0;
  // After these: whatever else the machine wants done.
  virtual void do_errands() {}
  // Whoever waits for an answer that did not get as far as the log hears this.
  virtual void refuse_all(api::ErrorCode error) = 0;

  // none: there is a machine to ask.
  api::ErrorCode why_not() const;
  coordination::Now now() const;
  // Whatever was asked of the machine is a step of it; this ends the step.
  void after_step();
  // Sends an answer once all that the machine had written by now is committed.
  void answer_when_committed(Release release);
  // Counts the machines: a task that began with an earlier one drops its result.
  std::uint64_t life() const { return life_; }
  bool is_active(std::uint64_t life) const { return life == life_ && state_ == State::active; }
  coordination::Machine* machine() { return machine_.get(); }
  StateLog& log() { return *log_; }
  const Deps& deps() const { return deps_; }
  io::Reactor& reactor() { return reactor_; }
  void spawn(io::Task<void> task) { tasks_.spawn(std::move(task)); }

 private:
  enum class State : std::uint8_t { loading, active, failed };

  io::Task<void> load(std::uint64_t life);
  void open_log();
  void set_timer();
  io::Task<void> wake(Instant at);
  void on_append_failed(api::ErrorCode error) override;

  Deps deps_;
  io::Reactor& reactor_;
  Partition& partition_;
  std::string what_;
  State state_ = State::loading;
  std::uint64_t life_ = 0;
  std::unique_ptr<coordination::Machine> machine_;
  std::optional<StateLog> log_;
  std::set<Instant> wakes_;  // a task sleeps until each; none is begun while an earlier one sleeps
  io::TaskGroup tasks_;      // last: its frames go first
};

}  // namespace highwater::engine
