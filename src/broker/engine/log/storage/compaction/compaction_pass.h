// One pass of compaction over one log: the keys of the dirty part, then group after group of segments written anew with
// what stays (machines/log/record_sieve.h decides), each in the place of the old ones as soon as it is durable. Reads
// in windows, which the core's worker sifts (rule L1), and writes in steps past the page cache (write_steps.h). Kafka:
// Cleaner.clean.
//
// The log goes on serving and taking appends. A pass that is cut short, by whatever, leaves a good log; the next one
// begins at the same place. It must end before its LogStore does.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "broker/engine/log/storage/compaction/compaction_pacer.h"
#include "broker/engine/log/storage/log_state.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/machines/log/compaction_choice.h"
#include "broker/machines/log/record_sieve.h"

namespace highwater::engine {

class LogFailures;
class LogReader;
class SegmentReplacer;
class TimeLookup;
class TxnIndexCheck;

// Who says how fast a pass may go, and whether.
class CompactionGuide {
 public:
  virtual ~CompactionGuide() = default;
  // After each read or write. Completes when the next one may come; false: the pass ends here.
  virtual io::Task<bool> after(std::uint64_t bytes) = 0;
};

class CompactionPass {
 public:
  enum class End : std::uint8_t {
    done,
    cut_short,   // by the guide, or by a change of the log
    no_room,     // on the disk, or for another open file
    damaged,     // the log holds what no pass can get by
    unreadable,  // a read failed, which the next one need not
    over_limit,  // a record exceeds max.decompressed.message.bytes or Terms::record_bytes_max
    fenced,
  };
  struct Report {
    End end = End::cut_short;
    Offset cleaned_to = 0;              // when done
    std::string trouble;                // when damaged, unreadable or over_limit: the file, the place and what is wrong
    std::int32_t record_bytes_max = 0;  // max.decompressed.message.bytes when the pass began
    std::uint64_t bytes_read = 0;
    std::uint64_t bytes_written = 0;
    std::uint64_t bytes_of_keys = 0;  // read for the keys
    double utilization = 0;           // of their table
    log::SieveCounts records;
  };
  struct Terms {
    log::DirtyPart dirty;
    log::NewestOffsets::Limits table;
    std::size_t record_bytes_max = SIZE_MAX;  // what the memory allows
  };

  struct Deps {
    const LogState& state;
    LogReader& reader;
    TimeLookup& times;
    SegmentReplacer& replacer;
    TxnIndexCheck& txn_index_check;
    LogFailures& failures;
  };
  // See LogStore::compaction_pass().
  CompactionPass(Deps deps, CompactionGuide& guide, const Terms& terms);

  io::Task<Report> run();

 private:
  struct Work;
  using Segments = std::vector<log::ClosedSegment>;
  struct Output;

  io::Task<bool> note_keys();
  io::Task<bool> note_keys_of(Segment& segment);
  io::Task<bool> compact_group(std::span<const log::ClosedSegment> group, Offset end);
  io::Task<bool> sift_all(std::span<const log::ClosedSegment> group, Offset end, Output& output);
  io::Task<bool> sift_segment(Segment& segment, Offset end, Output& output);
  io::Task<bool> open(Output& output);
  io::Task<bool> write(Output& output);
  io::Task<bool> write_full_steps(Output& output);
  io::Task<bool> start_write(Output& output, std::vector<Slice> slices);
  io::Task<bool> end_write(Output& output);
  double urgency() const;
  io::Task<bool> copy_same(Output& output);
  io::Task<bool> finish(Output& output);
  io::Task<bool> go_on(std::uint64_t bytes);
  Segment* find(Offset base);
  void expect_aborted(Offset from, Offset end);
  void take_window(const SegmentScanner& scanner, const std::vector<records::RawBatch>& batches);
  io::Task<bool> check_transactions();
  bool read_failed(const Segment& segment, io::IoError error);
  bool ended_well(Segment& segment, const SegmentScanner& scanner);
  bool stop(End why, std::string trouble = {});
  bool failed(const std::string& what, io::IoError error);

  const LogState& state_;
  LogReader& reader_;
  TimeLookup& times_;
  SegmentReplacer& replacer_;
  TxnIndexCheck& txn_index_check_;
  LogFailures& failures_;
  io::Reactor& reactor_;
  CompactionGuide& guide_;
  CompactionPacer pacer_;
  Terms terms_;
  std::uint64_t cuts_;
  std::shared_ptr<Work> work_;
  Report report_;
};

}  // namespace highwater::engine
