// Keeps the faults of one persistent query's tasks on this server, as the notes of those tasks. Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "sql/execution/faults.h"
#include "sql/execution/processing_log.h"
#include "streams/operators/task_notes.h"

namespace highwater::sql {

using FaultsPtr = std::shared_ptr<const Faults>;

class FaultLedger final : public streams::TaskNotes {
 public:
  struct Options {
    bool starts_filling = false;  // a task that has never committed
    Faults::Texts texts = Faults::Texts::omitted;
  };
  // The notes that the tasks of all servers have committed.
  struct Committed {
    std::map<Id, Faults> tasks;
    std::uint64_t closings = 0;  // closings() before they were fetched
  };

  explicit FaultLedger(Options options);
  ~FaultLedger();

  // For the graph's functions. Their task takes these over when they return.
  void report(const ProcessingError& error);
  void report_unreadable(const kafka::Received& record, std::string_view text, std::uint64_t key = 0);
  void report_replacement(const std::string& topic, cdc::Replacement replacement);
  // For each readable record of a table.
  void on_row(const kafka::Received& record) {
    if (has_unreadable_rows_.load(std::memory_order_relaxed)) replace_row(record);
  }

  // Before each start of the query; see ProcessingError::revision.
  void set_revision(std::uint64_t revision);
  // What the query's readers see. If only commits, a fault that ends before its commit does not count as a repair.
  enum class Reads : bool { state, commits };
  void set_reads(Reads reads) { reads_ = reads; }
  // These two apply to the tasks that are here, and to those that come.
  void begin_filling() { set_filling(Filling::yes); }
  void end_filling() { set_filling(Filling::no); }

  // Whether a task that is active here lists a fault, which may not be in force.
  bool has_any() const { return has_any_; }
  // Those of the whole query. Null unless all its tasks are active here.
  FaultsPtr all() const;
  // What this server knows better replaces the committed notes.
  Faults all_with(const Committed& committed) const;
  std::uint64_t closings() const;

  void open(Id task, std::optional<std::string_view> stored, std::size_t task_count,
            std::function<void()> wake) override;
  void close(Id task) override;
  std::string text_of(Id task, std::size_t max_bytes) override;
  void claim(streams::Task& task, const kafka::Received* record) override;
  void on_removed(Id task, const kafka::TopicEvent& event) override;

 private:
  enum class Filling : bool { no, yes };
  struct Entry {
    Faults faults;
    std::function<void()> wake;
    bool has_committed_fault = false;  // in its last note
    std::uint64_t closed_as = 0;       // the value of closings_; 0 while the task is active here
  };
  struct Unclaimed;

  void queue(Fault fault, std::optional<cdc::Replacement> replacement = {});
  void replace_row(const kafka::Received& record);
  void set_filling(Filling filling);
  void on_change() HW_REQUIRES(mutex_);

  const Options options_;
  std::atomic<Reads> reads_ = Reads::state;
  std::atomic<bool> has_any_ = false;
  std::atomic<bool> has_unreadable_rows_ = false;
  mutable Mutex mutex_;
  std::map<Id, Entry> tasks_ HW_GUARDED_BY(mutex_);
  std::vector<Unclaimed> unclaimed_ HW_GUARDED_BY(mutex_);
  std::size_t task_count_ HW_GUARDED_BY(mutex_) = 0;
  std::uint64_t closings_ HW_GUARDED_BY(mutex_) = 0;
  std::uint64_t revision_ HW_GUARDED_BY(mutex_) = 0;
  std::optional<Filling> filling_ HW_GUARDED_BY(mutex_);
  mutable std::optional<FaultsPtr> all_ HW_GUARDED_BY(mutex_);  // until the next change
};

}  // namespace highwater::sql
