// The coordinator of the transactional ids of one partition of `__transaction_state`: brings its machine producer ids,
// and has the markers written of each transaction that the machine has decided.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/engine/coordination/coordinator.h"
#include "broker/machines/txn/txn_machine.h"

namespace highwater::engine {

class Markers;
class ProducerIds;

struct TxnCoordination {
  txn::TxnSettings transactions;
  std::size_t load_buffer_bytes = 5 << 20;  // transaction.state.log.load.buffer.size
};

class TxnCoordinator final : public Coordinator {
 public:
  // What is done for the coordinators of a core; outlives them.
  struct Help {
    ProducerIds* producer_ids = nullptr;
    Markers* markers = nullptr;
  };
  TxnCoordinator(Deps deps, const TxnCoordination& settings, Help help, Partition& partition);
  // Requests that wait are refused with NOT_COORDINATOR.
  ~TxnCoordinator() override;

  using Answered = std::move_only_function<void(Coordinated<txn::Answer>)>;
  void ask(std::string transactional_id, txn::Request request, Answered answered);
  // As GroupCoordinator::look.
  using Look = std::move_only_function<Release(const txn::TxnMachine&)>;
  void look(Look look, std::move_only_function<void(api::ErrorCode)> refuse);

  void configure();
  // Whether a successor may have newer state.
  bool may_be_stale();

 private:
  txn::TxnMachine& transactions() { return static_cast<txn::TxnMachine&>(*machine()); }
  std::unique_ptr<coordination::Machine> make_machine() override;
  StateLog::Options log_options() const override { return {}; }
  std::size_t load_buffer_bytes() const override { return settings_.load_buffer_bytes; }
  void take_answers(std::vector<Release>& releases) override;
  void do_errands() override;
  void refuse_all(api::ErrorCode error) override;

  void end_when_committed(txn::Ending ending, std::vector<Release>& releases);
  io::Task<void> end(txn::Ending ending, std::uint64_t life);
  io::Task<void> bring_producer_ids(std::uint64_t life);

  const TxnCoordination& settings_;
  Help help_;
  std::map<coordination::RequestId, Answered> waiting_;
  coordination::RequestId last_request_ = 0;
  std::uint64_t bringing_ids_to_ = 0;  // the life whose machine is being brought some
};

}  // namespace highwater::engine
