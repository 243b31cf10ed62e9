// Which records of a log stay when it is compacted, and as which bytes. Rules of Cleaner.cleanInto, buildOffsetMap and
// MemoryRecords.filterTo (KIP-58, KIP-98, KIP-534):
//
//   first the dirty part, from its beginning:   note_keys(batch) until one says full
//   then the log from its beginning as far as the keys are known:   sift(batch)
//
//   a record         stays when it is the newest of its key; without a key it goes
//   a tombstone      stays until the delete horizon of its batch, which the first pass that meets it sets
//   aborted data     goes at once
//   a marker         goes as a tombstone does, once nothing of its transaction is left
//   a batch without  stays, empty, when it is the last that its producer wrote, or the last below the end of the pass:
//   records          sequence numbers and the end of the log are known by it
//
// Pure: bytes in, bytes out, on any thread, one at a time.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "broker/machines/log/compaction_txns.h"
#include "broker/machines/log/newest_offsets.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/foundation/compress/context_shelf.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::log {

struct SieveTerms {
  Offset first_dirty = 0;
  Offset end = 0;  // of the pass: the base of the first segment that is not looked at
  std::int64_t delete_retention_ms = 0;
  WallTime now;                             // a new delete horizon is this plus delete_retention_ms
  WallTime expiry_now;                      // a delete horizon has passed when this reaches it (ExpiryClock)
  std::size_t record_bytes_max = SIZE_MAX;  // max.decompressed.message.bytes
};

struct SieveCounts {
  std::uint64_t records = 0;  // met by sift()
  std::uint64_t kept = 0;
  std::uint64_t without_key = 0;
};

class RecordSieve {
 public:
  RecordSieve(const SieveTerms& terms, NewestOffsets keys) : terms_(terms), keys_(std::move(keys)) {}

  // Of the part that comes next.
  void expect_aborted(std::vector<CompletedTxn> aborted) { txns_.expect_aborted(std::move(aborted)); }

  // Batches are whole, and have a whole header if their magic is 2. A failure says what is wrong with the bytes.
  // Its cause is invalid_value if they are sound, but a record exceeds SieveTerms::record_bytes_max.
  enum class Room : std::uint8_t { left, none };
  Result<Room> note_keys(const records::RawBatch& batch);
  // One past the last offset up to which the keys are known.
  Offset known_end() const { return keys_.covered_end(); }
  // The offsets up to there have no more batches.
  void cover(Offset end) { keys_.cover(end); }
  // Before the first sift().
  void end_keys() { txns_ = CompactionTxns(); }

  enum class Producers : std::uint8_t { go_on, end_here };  // whether the batch is the last that its producer wrote
  struct Sifted {
    enum class Kind : std::uint8_t { gone, unchanged, changed } kind = Kind::gone;
    std::vector<std::uint8_t> bytes;  // when changed
  };
  Result<Sifted> sift(const records::RawBatch& batch, Producers producers);
  // Aborted transactions whose markers stayed since the last call.
  std::vector<CompletedTxn> take_kept_aborted() { return txns_.take_kept(); }

  const SieveCounts& counts() const { return counts_; }
  const NewestOffsets& keys() const { return keys_; }

 private:
  struct Judged {
    bool drops_records = false;  // all of them, whatever their keys
    bool stays_empty = false;
    bool is_lone_marker = false;  // nothing of its transaction is left
  };
  // What decides whether a record stays.
  struct RecordFacts {
    Offset offset;
    bool has_key;
    bool has_value;
    NewestOffsets::Hash key;
  };
  records::ReadLimits read_limits() const;
  RecordFacts record_facts(const records::Record& record) const;
  // Reads the next records into read_ahead_: as many as are looked up at the same time, or fewer at the end.
  template <class Reader>
  Result<void> read_some(Reader& reader);
  template <class Reader>
  Result<Room> note_all(Reader&& reader);

  Judged judge(records::BatchView batch, const BatchFacts& facts, Producers producers);
  bool keeps(records::BatchView batch, const RecordFacts& record);
  Result<Sifted> sift_current(records::BatchView batch, const Judged& judged);
  Result<Sifted> sift_legacy(const records::RawBatch& batch);
  bool is_newest(const RecordFacts& record);

  SieveTerms terms_;
  NewestOffsets keys_;
  CompactionTxns txns_;
  compress::ContextShelf shelf_;
  std::vector<RecordFacts> read_ahead_;
  std::vector<bool> stays_;  // of the records of one batch
  SieveCounts counts_;
};

}  // namespace highwater::log
