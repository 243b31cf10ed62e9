// The transactions of one producer: its identity at the coordinator, the partitions of the open transaction, and its
// end. Each request is retried until it has a final result or `patience` has passed. Kafka: TransactionManager; KIP-98,
// 360, 447, 890.
//
//   take_over() ... begin() ... end() ... begin() ...
//
// Calls out of order return INVALID_TXN_STATE. A transaction that lost a record can only be aborted. After a fatal
// error, such as PRODUCER_FENCED, every call returns that error.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "client/cluster/coordinator.h"
#include "client/cluster/group_types.h"
#include "client/producer/partition_queue.h"

namespace highwater::client {

struct TransactionOptions {
  std::string id;                                  // transactional.id
  std::int32_t timeout_ms = 60'000;                // transaction.timeout.ms: then the coordinator aborts it
  Duration patience = Duration::from_seconds(60);  // max.block.ms
  Duration backoff = Duration::from_ms(100);
};

class Transactions {
 public:
  Transactions(Cluster& cluster, TransactionOptions options);
  Transactions(const Transactions&) = delete;
  Transactions& operator=(const Transactions&) = delete;

  const std::string& id() const { return options_.id; }
  const ProducerIdentity& identity() const { return identity_; }
  // With transaction.version 2 a broker adds the partition that is written to. Else the client does it before.
  bool is_joined_by_writing() const { return joins_; }
  bool takes_records() const { return state_ == State::open; }
  // Why it takes none.
  api::ErrorCode refusal() const;

  // Makes this the only producer with the id: whoever had it is fenced, and what it left open is aborted.
  io::Task<ClientResult<void>> take_over();
  ClientResult<void> begin();
  bool has(const GroupPartition& partition) const { return joins_ || partitions_.contains(partition); }
  io::Task<ClientResult<void>> add(GroupPartitions partitions);
  // Of the records to read next; they count once the transaction is committed.
  io::Task<ClientResult<void>> add_offsets(std::string group, MemberIdentity who,
                                           std::map<GroupPartition, OffsetToCommit> offsets);
  void note_written() { is_begun_ = true; }
  // A record was not written, or nobody knows.
  void fail(api::ErrorCode why);
  // Fails the transaction or, if the error is fatal, the producer. Returns the error to report.
  ClientError note_error(api::ApiKey api, const ClientError& error);
  // Afterwards the identity may be another one. The answer to an abort is INVALID_TXN_STATE where the transaction had
  // been committed before, by a request of which the answer was lost.
  enum class End : std::uint8_t { commit, abort };
  io::Task<ClientResult<void>> end(End end);

 private:
  // `committing` also lasts while the outcome of a commit is unknown.
  enum class State : std::uint8_t { nobody, ready, open, committing, failed, fatal };

  template <class Response, class Request, class CodeOf>
  io::Task<ClientResult<Response>> ask(Coordinator& coordinator, Request request, link::CallOptions options,
                                       CodeOf read_code);
  // A new epoch; without an id of its own before, a new life.
  io::Task<ClientResult<void>> identify(ProducerIdentity before);

  Cluster* cluster_;
  TransactionOptions options_;
  Coordinator coordinator_;
  std::unique_ptr<Coordinator> group_;  // whose offsets were sent last
  State state_ = State::nobody;
  api::ErrorCode failure_ = api::ErrorCode::none;
  ProducerIdentity identity_;
  bool joins_ = false;
  bool is_begun_ = false;          // the coordinator may know of it
  bool may_be_committed_ = false;  // a commit had no answer
  GroupPartitions partitions_;
};

}  // namespace highwater::client
