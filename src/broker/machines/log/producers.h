// What one partition remembers of its producers: the last batches of each (so that a retry gives the first answer
// again), epochs, and which transactions are open. Rules of ProducerStateManager, ProducerAppendInfo and
// ProducerStateEntry; KIP-98, 360, 890.
//
//   check() asks, apply() is the only thing that changes state by records: the leader calls it after its append,
//   followers and recovery with the same facts. Loading a snapshot and applying what follows gives the same table.
//
// Owned by the partition's Admission. Times are WallTime in milliseconds, as Kafka compares record timestamps with it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/machines/log/append_reject.h"
#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/limits.h"
#include "broker/machines/log/packed_producers.h"
#include "common/foundation/base/counted_hash_map.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::log {

// A transaction whose marker is in the log.
struct CompletedTxn {
  ProducerId producer_id = no_producer_id;
  Offset first_offset = no_offset;
  Offset last_offset = no_offset;  // the marker's
  TxnOutcome outcome = TxnOutcome::abort;
  // First offset of the oldest other transaction still open, else one past the marker: what the .txnindex entry of an
  // abort records.
  Offset last_stable_offset = no_offset;
};

// A ticket for the first transactional write to this partition, given out while the coordinator is asked whether the
// transaction has this partition. 0 is none.
using VerificationGuard = std::uint64_t;
inline constexpr VerificationGuard no_guard = 0;

enum class EpochBump : std::uint8_t { unsupported, supported };  // does the client speak transaction version 2
enum class Verification : std::uint8_t { required, disabled };   // transaction.partition.verification.enable

// How a write came to the leader, for check().
struct WriteTerms {
  AppendOrigin origin = AppendOrigin::client;
  std::int16_t transaction_version = 0;  // of a marker; from WriteTxnMarkers
  // The connection that brought a marker, known by the time at which it was accepted. Zero: none can be late.
  Instant connection;
  VerificationGuard guard = no_guard;
  Verification verification = Verification::required;
};

class ProducerTable {
 public:
  // The batch that already holds exactly these sequence numbers, among the last five of this epoch.
  std::optional<CachedBatch> find_duplicate(const BatchFacts& batch) const;
  // Whether a leader may append the batch at its facts' offsets. Does not look for duplicates.
  std::optional<AppendReject> check(const BatchFacts& batch, const WriteTerms& terms) const;
  // The batch is in the log. Batches come in offset order. Never refuses: what is in the log is what happened.
  std::optional<CompletedTxn> apply(const BatchFacts& batch);

  // First offset that a transaction keeps from being stable: of one still open, or of one whose marker is not yet
  // below the high watermark. Nothing: all is decided.
  std::optional<Offset> first_unstable_offset() const;
  // First offset of the oldest open transaction; what compaction may not pass.
  std::optional<Offset> first_undecided_offset() const;
  void on_high_watermark(Offset high_watermark);
  void on_log_start(Offset log_start);

  // Of those named, who was idle for producer.id.expiration.ms without an open transaction. Returns how many were
  // forgotten.
  std::size_t remove_expired(std::span<const ProducerId> ids, WallTime now, std::int64_t expiration_ms);
  void remove_expired_verifications(WallTime now, std::int64_t expiration_ms);

  // Begins (or joins) the verification of a producer's first transactional write. The guard holds until a
  // transactional batch of the producer is applied; no_guard when too many verifications are open.
  VerificationGuard start_verification(const BatchFacts& batch, EpochBump bump, WallTime now);
  bool has_open_transaction(ProducerId producer, std::int16_t epoch) const;

  // Below transaction.version 2 all transactions of a producer have one epoch, so that a marker which comes late would
  // end the next transaction. A coordinator sends a marker again over a new connection: a marker over a connection that
  // is older than the last marker's is late. Over a connection from before this leader it may be.
  void note_marker(ProducerId producer, Instant connection);
  void on_leading_after_others(Instant now) { leading_since_ = now; }

  std::optional<ProducerEntry> find(ProducerId producer) const { return producers_.find(producer); }
  std::size_t size() const { return producers_.size(); }
  const PackedProducers& entries() const { return producers_; }
  // The next so many ids above `after`, sorted: for walks that pause while producers come and go.
  std::vector<ProducerId> ids_after(ProducerId after, std::size_t count_max) const;
  // Age of the oldest open transaction's last write; the hanging-transaction gauge.
  std::optional<std::int64_t> oldest_open_txn_timestamp() const;

  // The end offset that the table speaks for: one past the last applied batch, or where a snapshot was taken.
  Offset end_offset() const { return end_offset_; }
  void set_end_offset(Offset end_offset) { end_offset_ = end_offset; }

  // Everything is forgotten; then entries of a snapshot may be loaded, then later batches applied.
  void reset(Offset end_offset);
  void load(ProducerId producer, const ProducerEntry& entry);
  // Takes producers and transactions from another table, which was read from the log. The high watermark and the
  // verifications under way stay those of this table.
  void take_producers(ProducerTable from);

 private:
  struct PendingVerification {
    VerificationGuard guard = no_guard;
    std::int64_t started_ms = 0;
    std::int32_t lowest_sequence = 0;
    std::int16_t epoch = 0;
    EpochBump bump = EpochBump::unsupported;
  };
  struct DecidedTxn {
    Offset last_offset = no_offset;
  };

  std::optional<AppendReject> check_marker(const BatchFacts& batch, const ProducerEntry& entry,
                                           const WriteTerms& terms) const;
  std::optional<AppendReject> check_verified(const BatchFacts& batch, const WriteTerms& terms) const;
  std::optional<AppendReject> check_sequence(const BatchFacts& batch, const ProducerEntry& entry) const;
  std::optional<CompletedTxn> apply_marker(const BatchFacts& batch, ProducerEntry& entry);
  void end_verification(const BatchFacts& batch);
  void drop_decided_below(Offset offset);

  PackedProducers producers_;
  CountedHashMap<StateKind::producers, ProducerId, PendingVerification> verifications_;
  CountedMap<StateKind::producers, Offset, ProducerId> open_;  // by first offset
  // By first offset. The marker is not below the high watermark yet.
  CountedMap<StateKind::producers, Offset, DecidedTxn> unreplicated_;
  Offset end_offset_ = 0;
  Instant leading_since_;
  Offset high_watermark_ = 0;  // as it was told last
  VerificationGuard last_guard_ = no_guard;
};

}  // namespace highwater::log
