// All transactional ids of one partition of `__transaction_state`: the machine that engine/coordination hosts. It says
// who may write in which transaction, which partitions a transaction has, and how it ends. Decides by the record alone:
// what a client is answered, and which markers go out, waits until the host has the record committed.
//
// A request that meets a transaction which is just ending waits for its end, up to TxnSettings::patience.
//
// Kafka: TransactionCoordinator, TransactionStateManager.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/machines/txn/answers.h"
#include "broker/machines/txn/settings.h"
#include "common/foundation/base/counted_value.h"
#include "common/foundation/base/invariants.h"
#include "common/foundation/base/log.h"

namespace highwater::txn {

class TxnMachine final : public coordination::Machine {
 public:
  TxnMachine(TxnSettings settings, Logger log) : settings_(settings), log_(std::move(log)) {}

  // Each request gets one answer from take_answers(), at once or in a later step.
  void on_request(RequestId request, std::string transactional_id, Request what, Now now);

  // Questions. Their answers wait, like all others, until what was written before is committed.
  const Transaction* find(std::string_view transactional_id) const;
  // Whether a producer may write to these partitions in its transaction (KIP-890).
  struct Verified {
    ErrorCode error = ErrorCode::none;  // of all of them
    Partitions missing;                 // which the transaction does not have
  };
  Verified verify(std::string_view transactional_id, Producer producer, const Partitions& partitions) const;
  template <class Visit>
  void each(Visit visit) const {
    for (const auto& [id, entry] : entries_) visit(id, entry.now);
  }

  void replay(const coordination::StoredRecord& record) override;
  void replay_marker(ProducerId /*producer*/, TransactionEnd /*end*/) override {}  // the topic has none
  void on_loaded(const metadata::ImageHandle& image, Now now) override;
  void on_image(const metadata::ImageHandle& image, Now now) override;
  void tick(Now now) override;
  Instant next_deadline() const override;
  std::vector<StateRecord> take_records() override { return std::exchange(records_, {}); }

  std::vector<Answered> take_answers() { return std::exchange(answers_, {}); }
  // After loading also those that another coordinator had decided.
  std::vector<Ending> take_endings() { return std::exchange(endings_, {}); }
  // Every partition of that ending has its marker.
  void on_markers_written(std::string_view transactional_id, Producer producer, Now now);

  // The cluster gives out producer ids; the host brings one whenever the machine needs it.
  bool needs_producer_id() const { return !spare_ && (needs_spare_ || !until_producer_id_.empty()); }
  void on_producer_id(ProducerId id, Now now);
  void on_no_producer_id();  // it has to be asked for later

  void configure(TxnSettings settings) { settings_ = settings; }
  std::size_t size() const { return entries_.size(); }

  // For EventCheck (txn_invariants.cc). The invariants are stated beside the fields, and hold from on_loaded() on.
  struct Before {
    std::string id;
    bool was_ending = false;
  };
  Before before_event(std::string_view transactional_id) const;
  Violation find_violation(const Before& before) const;

 private:
  struct Entry {
    CountedValue<StateKind::transactions, Transaction>
        now;             // Invariant: it changes only as transition_violation() allows.
    Instant open_until;  // a jump of the wall clock neither ends a transaction nor keeps it open
    // The epoch before the last bump: a client whose answer was lost asks again with it (KIP-360). The log does not
    // keep it, as with Kafka.
    std::int16_t last_epoch = -1;
    // Over which connections the last transaction of this epoch was ended (zero: there was none; nothing: another
    // coordinator knows), and partitions were added to this one.
    std::optional<Connection> ended_over;
    Connection added_over;
  };
  struct Asked {
    RequestId request = 0;
    std::string id;
    Request what;
    Instant deadline;
  };
  enum class Wait : std::uint8_t { end_of_transaction, producer_id };
  using Outcome = std::variant<Answer, Wait>;

  void handle(Asked asked, Now now);
  Outcome decide(const std::string& id, const InitProducer& what, Now now);
  Outcome decide(const std::string& id, const AddPartitions& what, Now now);
  Outcome decide(const std::string& id, const EndTransaction& what, Now now);
  Outcome end_and_bump(const std::string& id, const EndTransaction& what, Now now);
  // Whether an EndTxn may belong to an earlier transaction of the same epoch (decision 0009).
  bool may_be_late(const Entry& entry, const EndTransaction& what) const;
  Outcome refuse_end(const std::string& id, const EndTransaction& what, State state) const;

  Entry* entry_of(std::string_view id);
  std::optional<ProducerId> take_producer_id();
  void put(const std::string& id, Transaction transaction);
  void limit_time(const std::string& id, Entry& entry, Instant until);
  void forget(const std::string& id);
  void write(const std::string& id, Transaction next, std::int16_t last_epoch);
  bool abort(const std::string& id, Now now);
  void begin_end(const std::string& id, Transaction next, std::int16_t last_epoch, Now now);
  void finish(const std::string& id, Now now);
  void give_up_waiting(Now now);
  void abort_timed_out(Now now);
  void expire_some(Now now);

  TxnSettings settings_;
  Logger log_;
  std::int16_t version_ = 0;  // the cluster's transaction.version
  Instant loaded_at_;
  using Id = CountedString<StateKind::transactions>;
  CountedMap<StateKind::transactions, Id, Entry> entries_;
  // Invariant: exactly the ongoing transactions that have a timeout, each with its Entry::open_until.
  CountedSet<StateKind::transactions, std::pair<Instant, Id>, std::less<std::pair<Instant, Id>>> open_until_;
  std::vector<StateRecord> records_;
  std::vector<Answered> answers_;
  std::vector<Ending> endings_;  // Invariant: a transaction is added when it is decided, or loaded as decided.

  // By transactional id. Invariant: that transaction is ending, and each deadline is in `patience_`.
  std::map<std::string, std::vector<Asked>, std::less<>> until_end_;
  std::set<std::pair<Instant, std::string>> patience_;
  std::deque<Asked> until_producer_id_;  // Invariant: empty while there is a spare id.
  std::optional<ProducerId> spare_;
  bool needs_spare_ = false;

  Instant next_timeout_check_ = Instant::never();
  Instant next_expiry_ = Instant::never();
  std::string expired_up_to_;  // the id that the present round of expiry came to
};

}  // namespace highwater::txn
