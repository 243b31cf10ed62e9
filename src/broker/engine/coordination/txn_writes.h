// Lets producers write in transactions. Before the first write to a partition, the coordinator of the transaction is
// asked whether the transaction has that partition, so that nothing can be written behind its end (KIP-890). Clients of
// transaction.version 2 leave it to the broker to add the partition. One per core.
// Kafka: ReplicaManager.handleProduceAppend, AddPartitionsToTxnManager.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/coordination/txn_door.h"
#include "broker/engine/replication/replica_manager/partition_router.h"

namespace highwater::engine {

enum class ClientSupport : std::uint8_t {
  old_errors,  // knows no TRANSACTION_ABORTABLE
  new_errors,  // KIP-1050
  joins,       // the broker adds partitions to the transaction
};

struct TxnWriter {
  std::string transactional_id;
  txn::Producer producer;
  ClientSupport support = ClientSupport::old_errors;
};

// What a producer is told when the log refuses a write whose transaction was open when the write was checked. The
// transaction may have ended since, or its first batches did not get to the disk: the producer tries again.
ErrorCode told_of_append(ErrorCode error);

class TxnWrites {
 public:
  struct Deps {
    io::Reactor& reactor;
    PartitionRouter& partitions;
    TxnDoor& door;
    const metadata::ImageHandle& image;
  };
  struct Options {
    bool verifies = true;                              // transaction.partition.verification.enable
    Duration retry_pause = Duration::from_ms(20);      // add.partitions.to.txn.retry.backoff.ms
    Duration retry_time_max = Duration::from_ms(100);  // add.partitions.to.txn.retry.backoff.max.ms
  };
  TxnWrites(Deps deps, Options options) : deps_(deps), options_(options) {}

  void configure(Options options) { options_ = options; }

  // As PartitionRouter::append; writes of one producer keep their order.
  io::Task<std::vector<AppendOutcome>> append(TxnWriter who, std::vector<AppendPart> parts, AppendOptions options);
  // For one who appends by other ways, such as the coordinator of a group.
  struct Begun {
    ErrorCode error = ErrorCode::none;  // as the coordinator of the transaction says it
    WriteRight right;
  };
  io::Task<Begun> begin(TxnWriter who, TopicPartition partition);
  // Whether writes of that producer still wait for a coordinator: what comes after them must not overtake them.
  bool is_waiting(ProducerId producer) const { return lines_.contains(producer); }

 private:
  struct EndTurn {
    ProducerId producer;
    void operator()(TxnWrites* writes) const { writes->end_turn(producer); }
  };
  // The future owns it, because a closing connection may destroy a request that has got the turn but has not resumed.
  using Turn = std::unique_ptr<TxnWrites, EndTurn>;

  io::Future<Turn> wait_for_turn(ProducerId producer);
  void end_turn(ProducerId producer);
  io::Task<std::vector<Begun>> begin_all(TxnWriter who, std::vector<TransactionQuery> queries);
  io::Task<JoinAnswer> join(const TxnWriter& who, txn::Partitions partitions);

  Deps deps_;
  Options options_;
  // Of producers that wait for a coordinator, or write: whoever comes after them.
  std::map<ProducerId, std::deque<io::Promise<Turn>>> lines_;
};

}  // namespace highwater::engine
