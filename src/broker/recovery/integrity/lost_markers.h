// Works out which transaction markers lay in the lost ranges of a log. Without its marker, a transaction would share
// the outcome of its producer's next one. Pure.
//
// The transaction indexes list the abort markers. A transaction was committed if they do not list it although it has
// ended: a later one of its producer is listed, or a producer snapshot no longer shows it as open.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/transactions/txn_index.h"
#include "broker/machines/log/batch_facts.h"

namespace highwater::engine {

class LostMarkers {
 public:
  struct Range {
    Offset first = 0;
    Offset past = 0;          // INT64_MAX: the log now ends at `first`
    bool is_indexed = false;  // the transaction indexes list all its abort markers
  };
  struct Marker {
    ProducerId producer = no_producer_id;
    std::int16_t producer_epoch = 0;
    log::TxnOutcome outcome = log::TxnOutcome::abort;
  };
  struct Transaction {
    ProducerId producer = no_producer_id;
    Offset first = 0;
  };
  struct Findings {
    std::map<Offset, Marker> markers;    // at lost offsets; those at the end of the log follow it without a gap
    std::vector<Transaction> undecided;  // their markers may be lost, and nothing tells the outcome
  };
  using OpenTransactions = std::map<ProducerId, Offset>;  // the first offset of each

  // Ascending.
  explicit LostMarkers(std::vector<Range> lost) : lost_(std::move(lost)) {}

  // Both before the first batch.
  void add_aborted(const AbortedTxn& txn);
  void add_snapshot(Offset offset, OpenTransactions open);
  // The sound batches, in order.
  void on_batch(const log::BatchFacts& batch);
  Findings finish();

 private:
  struct Event {
    enum class Kind : std::uint8_t { begin, abort, snapshot };
    Kind kind = Kind::begin;
    ProducerId producer = no_producer_id;
    OpenTransactions open = {};  // of a snapshot
  };
  struct Open {
    Offset first = 0;
    Offset last = 0;
    Offset open_at = 0;  // it is known to have had no marker below this offset
  };
  struct Commit {
    Marker marker;
    Offset after = 0;
    Offset before = 0;
  };

  void apply_events(Offset up_to);
  void on_abort(ProducerId producer, Offset offset);
  void on_snapshot(Offset offset, const OpenTransactions& open);
  void on_ended(ProducerId producer, Offset before);
  // Forgets the open transaction. False, and it is undecided, if an abort marker below `before` may be lost unlisted.
  bool close(ProducerId producer, Offset before);
  void place(const Commit& commit);
  std::span<const Range> ranges_in(Offset first, Offset past) const;

  std::vector<Range> lost_;
  std::multimap<Offset, Event> events_;
  std::map<ProducerId, Open> open_;
  std::map<ProducerId, std::int16_t> epochs_;
  std::vector<Commit> commits_;  // by `before`
  Findings findings_;
};

}  // namespace highwater::engine
