// Reads all partitions of some topics without a group, and merges them by timestamp. It follows new partitions, and
// fails if records are missing or a topic is replaced. Not thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "sql/runtime/scan_slot.h"
#include "sql/runtime/source_progress.h"
#include "streams/cuts/cut_report.h"
#include "streams/runtime/input_progress.h"
#include "streams/runtime/ordered_buffer.h"
#include "streams/runtime/probe_wait.h"

namespace highwater::sql {

class TopicReader {
 public:
  struct Input {
    std::string topic;
    bool from_beginning = false;
    std::function<std::int64_t(const kafka::Received&)> timestamp = {};  // default: the record's
    bool is_table = false;
    bool is_ordered = false;  // keep_order() will be called
  };
  enum class Mode : std::uint8_t {
    bounded,  // ends at the offsets that the partitions had at the start
    follow,   // merges the backlog, and passes newer records on as they arrive, unless keep_order() is called
  };

  struct Order {
    std::int64_t max_lead = streams::max_time;  // ahead of what the open windows of other queries hold back
  };

  // Of records with equal timestamps, those of an earlier input come first.
  static SqlResult<std::unique_ptr<TopicReader>> open(Clients& clients, const std::vector<Input>& inputs, Mode mode,
                                                      const kafka::Config& overrides = {},
                                                      std::unique_ptr<ScanSlot> slot = {});
  TopicReader(const TopicReader&) = delete;
  TopicReader& operator=(const TopicReader&) = delete;
  ~TopicReader();

  // Before the first read() of a bounded reader. These replace the ends that the topics had.
  void end_at(const streams::Ends& ends);
  // Before the first read(). A record then waits until no partition, and no query that writes one, can have an earlier
  // one.
  void keep_order(SourceProgress::Options options, Order order);
  // Whether the record that is being visited is far ahead of those after it, and so has not waited for its time.
  bool is_outlier() const { return is_outlier_; }
  std::optional<streams::Wait> wait() const { return progress_ ? progress_->wait() : std::nullopt; }
  // When to call read() again even without `ready`.
  kafka::Milliseconds until_due() const;

  // Visits the records that have arrived, until `visit` returns false. Returns whether to call it again before `ready`.
  SqlResult<bool> read(const std::function<bool(const kafka::Received&)>& visit);
  void on_ready(std::function<void()> ready) { consumer_.on_ready(std::move(ready)); }
  // Asks the brokers whether it has passed on all records. False if they do not answer.
  SqlResult<bool> is_at_end();
  bool is_complete() const { return mode_ == Mode::bounded && is_caught_up(); }
  // Whether it has passed on all records with the time of the last one.
  bool has_finished_time() const {
    return behind_.empty() && (fronts_.empty() || fronts_.begin()->first != last_time_);
  }

 private:
  struct Queue {
    kafka::Partition partition;
    std::function<std::int64_t(const kafka::Received&)> timestamp;
    bool is_table = false;
    std::deque<std::shared_ptr<const kafka::Received>> records;
    std::int64_t fetched = 0;
    std::int64_t end = 0;
    std::size_t bytes = 0;
    std::int64_t cut_end = 0;     // how far it had fetched before trim()
    std::int64_t copied_end = 0;  // the records before this offset are copies, which hold no fetch response
    std::string topic_id = {};
    bool is_at_beginning = false;  // and has read nothing, so it has no gap if the beginning moves
    bool is_full = false;          // by queue_limit()
    bool is_paused = false;
    // The search for the row after the tombstones at the front has come to this offset, and found this time or -1.
    std::int64_t row_offset = -1;
    std::int64_t row_time = -1;
    std::optional<std::int64_t> listed_time = {};  // its entry in fronts_
    // For keep_order().
    std::unique_ptr<streams::OrderedBuffer> buffer = {};  // replaces `records` if several tasks write the partition
    streams::InputProgress epochs = {};
    std::optional<streams::Frontier> frontier = {};
    streams::ProbeWait probes = {};
    std::int64_t seen = 0;                         // the highest `fetched`
    std::int64_t last_current = -1;                // the offset of the last record that was not from the future
    std::int64_t passed_time = -1;                 // the highest of its records that have passed, except outliers
    std::int64_t hidden_time = streams::max_time;  // see check_mixing()
    bool has_outlier = false;                      // its first record is one
    bool awaits_probes = false;                    // or could be, as records that are expected soon will show
    bool has_writers = false;
    bool has_gap = true;  // a record that it has not seen may be earlier than its first

    // Whether trim() has dropped records that it has not read again.
    bool is_cut() const { return !buffer && fetched < cut_end; }
  };
  // The records of an epoch may pass if they are earlier than `time`, which that queue's frontier sets.
  struct Permit {
    std::int64_t epoch = 0;
    std::int64_t time = streams::max_time;
    std::size_t queue = 0;
    SourceProgress::Cause cause = SourceProgress::Cause::writer;
  };

  TopicReader(kafka::Consumer consumer, Mode mode);
  static std::size_t size_of(const kafka::Received& record);
  SqlResult<void> add_input(Clients& clients, const Input& input);
  void add_queue(Queue queue);
  SqlResult<void> assign_queues();
  SqlResult<void> add_partitions();
  kafka::Result<void> on_topic_event(const kafka::TopicEvent& event);
  SqlResult<bool> fetch();
  SqlResult<bool> serve_buffers();
  void take(Queue& queue, const std::shared_ptr<const kafka::Records>& owner, std::span<const kafka::Received> records);
  SqlResult<bool> refresh_ends();
  bool is_caught_up() const { return behind_.empty() && fronts_.empty(); }
  std::size_t queue_limit() const;
  bool has_room(const Queue& queue) const;
  SqlResult<void> update_pauses();
  std::optional<std::int64_t> front_time(Queue& queue) const;
  std::optional<std::int64_t> check_jump(Queue& queue, std::int64_t offset, std::int64_t time) const;
  void classify(std::size_t index);
  // In topic_reader_memory.cc.
  std::shared_ptr<const kafka::Records> hold(kafka::Records records);
  std::size_t trimmed_limit() const;
  bool may_trim(std::size_t index) const;
  SqlResult<void> trim();
  // In topic_reader_order.cc.
  void adopt_writers();
  bool check_mixing(Queue& queue);
  SqlResult<void> observe();
  SqlResult<void> start_buffer(Queue& queue);
  Permit permit_for(std::int64_t epoch) const;
  bool may_pass(Queue& queue, std::int64_t time);
  SqlResult<bool> await_progress();

  std::unique_ptr<ScanSlot> slot_;
  kafka::Consumer consumer_;
  Mode mode_;
  std::size_t polled_bytes_ = 0;  // of the polls of which a queue still has a record; it must outlive queues_
  std::vector<Queue> queues_;
  std::map<kafka::Partition, std::size_t> indexes_;
  std::set<std::pair<std::int64_t, std::size_t>> fronts_;  // the first timestamp of each queue that has records
  std::map<std::string, std::int32_t> grown_;              // the new partition counts of topics, during a poll
  std::set<std::size_t> behind_;                           // queues whose first timestamp needs another fetch
  std::optional<SourceProgress> progress_;
  std::optional<Permit> permit_;  // until a queue gets a gap or a frontier
  Order order_;
  std::int64_t horizon_ = 0;  // later times were from the future when the clock was last read
  bool is_outlier_ = false;
  std::int64_t last_time_ = -1;
};

// A query that turns the records of a reader into rows, without waiting for them.
class StreamedQuery {
 public:
  explicit StreamedQuery(std::unique_ptr<TopicReader> reader) : reader_(std::move(reader)) {}
  virtual ~StreamedQuery() = default;

  // Returns as TopicReader::read().
  virtual SqlResult<bool> step() = 0;
  // When to call step() again even without a record.
  virtual kafka::Milliseconds until_due() const { return kafka::Task::until_woken; }
  TopicReader& reader() { return *reader_; }

 private:
  std::unique_ptr<TopicReader> reader_;
};
using StreamedQueryPtr = std::unique_ptr<StreamedQuery>;

}  // namespace highwater::sql
