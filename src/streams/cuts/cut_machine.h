// Decides which cut each stage computes next, and at which cuts results can be read (docs/dev/decisions/0046-cuts.md).
// Every server applies the same log of reports, and so reaches the same decisions without a leader. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "streams/cuts/timeline.h"

namespace highwater::streams {

// The tasks of a stage process their inputs up to these ends, and no further.
struct CutOrder {
  Cut cut = {};
  Ends ends = {};
  bool lists_outputs = false;  // they report where their output ends, even if they have written nothing
};

// The result of an application, as a reader has planned with it.
struct ResultId {
  std::string application;
  std::int64_t revision = 0;
};

// A cut at which several results can be read.
struct SharedCut {
  CutNumber number = 0;
  Cut since = {};  // the earliest cut at which these results are known to be the same
  // When an input of one of them first had something that it lacks; max_time if they are current.
  std::int64_t outdated_at = max_time;
  std::vector<CutNumber> stops = {};  // for each result, the snapshot of its store that belongs to the cut
};

class CutMachine {
 public:
  // `position` is that of the report in the log. Returns the applications that it has given an order or changed.
  std::set<std::string> apply(const CutReport& report, std::int64_t position);

  // The position of the last reset, or -1. Reports of another epoch are ignored.
  std::int64_t epoch() const { return epoch_; }
  Cut newest() const { return newest_; }
  // When the clock alone changes a result that is current.
  std::int64_t next_due() const;

  bool has_members(const StageId& id, const StageShape& shape, const std::set<std::int32_t>& tasks) const;
  // Null while the stage has nothing to do.
  std::shared_ptr<const CutOrder> order_of(const StageId& id) const;
  // Whether some of its tasks have finished that order.
  bool is_partly_finished(const StageId& id) const;

  // Whether a stage reads the topic as a source.
  bool is_read(const std::string& topic) const;
  // The first cut with the present ends of a source, if those cover `ends`.
  std::optional<CutNumber> cut_covering(const std::string& topic, const TopicEnds& ends) const;
  // Of a source, or with a `writer` of its output. Null if that is unknown, or no longer known.
  const TopicEnds* ends_at(const std::string& topic, const std::string& writer, CutNumber number) const;
  // The newest cut up to `at_most` that all these results have. Nothing if they share none now.
  std::optional<SharedCut> newest_shared(std::span<const ResultId> results, CutNumber at_most = open_ended) const;
  // The stops at which the result can be read, from the oldest on.
  std::vector<CutNumber> stops_of(const ResultId& result) const;
  // Whether all tasks that have the result have started.
  bool has_joined(const ResultId& result) const;
  bool has_order(const std::string& application) const;
  // Whether any stage is working on this cut or a later one.
  bool has_order_from(CutNumber number) const;

  // The first invariant that does not hold; empty if all do.
  std::string broken_invariant() const;

 private:
  struct Stage {
    StageShape shape = {};
    // The tasks that have joined with this shape, and the cut of the result that each one had.
    std::map<std::int32_t, Cut> members = {};
    // Its last span is open only while those of all inputs are, there is no order, and its due time has not come.
    Timeline timeline = {};
    // There is one at a time, for all tasks. So each output partition has the records of a cut before any of the next.
    // It is later than all spans, and each input had a span at its cut.
    std::shared_ptr<const CutOrder> order = {};
    std::set<std::int32_t> finished = {};       // with the order
    std::shared_ptr<const CutOrder> last = {};  // that all have finished
    CutNumber ordered = 0;                      // no task is beyond this cut, whatever shape it had
    Cut reach = {};                             // the inputs of the latest choice were the same up to here
    std::shared_ptr<const Ends> written = std::make_shared<const Ends>();  // the highest that its tasks have reported
    std::int64_t due = max_time;  // after the last order, or of the tasks that have finished the present one
    Cut floor = {};               // no span that begins before this cut reaches it
    bool is_forced = false;       // the next order is given even if the input is the same
  };

  void on_advance(const Ends& ends, std::int64_t time);
  void on_join(const CutReport& report);
  void on_finish(const CutReport& report);
  void on_decline(const CutReport& report);
  void on_stir(const CutReport& report);
  void on_leave(const std::string& application, std::int64_t time);

  void begin_cut(std::int64_t time);
  void force(const StageId& id, Stage& stage);
  void close(const StageId& id, Stage& stage);
  void close_readers(const std::string& topic, const std::string& writer);
  void unlist(const StageId& id, const Stage& stage);
  void add_span(const StageId& id, Stage& stage, Cut from);
  std::vector<CutSpan> candidates_of(const Stage& stage, Cut lowest) const;
  std::optional<CutSpan> choose(const Stage& stage) const;
  void schedule(const StageId& id, Stage& stage);
  const Timeline* timeline_of(const std::string& topic, const std::string& writer) const;
  const Stage* stage_of(const ResultId& result) const;
  const Timeline* timeline_of(const ResultId& result) const;

  std::int64_t epoch_ = -1;
  Cut newest_;                               // neither member decreases within an epoch
  Timeline clock_;                           // has a span for each cut
  std::map<std::string, Timeline> sources_;  // by topic. The last span is open, and no end decreases
  std::map<StageId, Stage> stages_;
  std::map<std::pair<std::string, std::string>, std::set<StageId>> readers_;  // by topic and writer
  std::set<StageId> clocked_;                                                 // the stages that have a due time
  // Within apply().
  std::set<StageId> unscheduled_;
  std::set<std::string> changed_;
};

}  // namespace highwater::streams
