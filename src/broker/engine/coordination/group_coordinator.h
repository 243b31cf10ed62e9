// The coordinator of the groups of one partition of `__consumer_offsets`.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "broker/engine/coordination/coordinator.h"
#include "broker/engine/coordination/marker.h"
#include "broker/machines/group/group_machine.h"

namespace highwater::engine {

class SharePersister;

// Whoever waits for the answer to one request to a machine.
class GroupWaiter {
 public:
  virtual ~GroupWaiter() = default;
  virtual void answer(group::Answer&& answer) = 0;
  virtual void refuse(api::ErrorCode error) = 0;
};

struct GroupCoordination {
  group::GroupSettings groups;
  records::Codec codec = records::Codec::none;         // offsets.topic.compression.codec
  std::size_t load_buffer_bytes = 5 << 20;             // offsets.load.buffer.size
  Duration commit_timeout = Duration::from_ms(5'000);  // offsets.commit.timeout.ms
};

class GroupCoordinator final : public Coordinator {
 public:
  // One for all coordinators of a core.
  struct Shared {
    SharePersister* persister = nullptr;  // set before the first partition is assigned
    group::Rebalances rebalances;
  };
  GroupCoordinator(Deps deps, const GroupCoordination& settings, Shared& shared, Partition& partition);
  // Requests that wait are refused with NOT_COORDINATOR.
  ~GroupCoordinator() override;

  // `ask` hands a request to the machine under the number that it is given. The machine answers each number once.
  using Ask = std::move_only_function<void(group::GroupMachine&, coordination::RequestId, coordination::Now)>;
  void ask(Ask ask, std::unique_ptr<GroupWaiter> waiter);
  // A question, which changes nothing: `look` reads the machine and returns what sends the answer; that is called once
  // all that the machine had written by then is committed. Without a machine to ask, `refuse` is called with the
  // reason.
  using Look = std::move_only_function<Release(const group::GroupMachine&)>;
  void look(Look look, std::move_only_function<void(api::ErrorCode)> refuse);
  // Whether the log takes what that producer writes in its transaction now: a refused append would cost the machine.
  api::ErrorCode check_write(const coordination::InTransaction& transaction);
  // The offsets that the transaction committed count from now on, or are forgotten.
  void end_transaction(const Marker& marker, std::move_only_function<void(api::ErrorCode)> done);

  // Null while the groups are loading.
  const group::GroupMachine* loaded_groups() { return why_not() == api::ErrorCode::none ? &groups() : nullptr; }

  const MemoryGauge& memory() const { return deps().host.memory(); }
  void configure();

 private:
  group::GroupMachine& groups() { return static_cast<group::GroupMachine&>(*machine()); }
  std::unique_ptr<coordination::Machine> make_machine() override;
  StateLog::Options log_options() const override { return {settings_.codec, settings_.commit_timeout}; }
  std::size_t load_buffer_bytes() const override { return settings_.load_buffer_bytes; }
  void on_log_open(StateLog& log) override;
  void take_answers(std::vector<Release>& releases) override;
  void do_errands() override;
  void refuse_all(api::ErrorCode error) override;
  io::Task<void> match_patterns(group::PatternJob job, std::uint64_t life);
  io::Task<void> run_share_state_job(group::ShareStateJob job, std::uint64_t life);

  const GroupCoordination& settings_;
  Shared& shared_;
  std::map<coordination::RequestId, std::unique_ptr<GroupWaiter>> waiters_;
  coordination::RequestId last_request_ = 0;
};

}  // namespace highwater::engine
