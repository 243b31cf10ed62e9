// Reads all partitions of some topics without a group, and merges them by timestamp. It follows new partitions, and
// fails if records are missing or a topic is replaced. Not thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "services/sql/runtime/cluster.h"

namespace highwater::sql {

class TopicReader {
 public:
  struct Input {
    std::string topic;
    bool from_beginning = false;
    std::function<std::int64_t(const kafka::Received&)> timestamp = {};  // default: the record's
  };
  enum class Mode : std::uint8_t {
    bounded,  // ends at the offsets that the partitions had at the start
    follow,   // merges the backlog, and passes newer records on as they arrive
    merge,    // asks for the end offsets before it passes on a newer record, so that none overtakes an older one
  };

  // Of records with equal timestamps, those of an earlier input come first.
  static SqlResult<std::unique_ptr<TopicReader>> open(Clients& clients, const std::vector<Input>& inputs, Mode mode,
                                                      const kafka::Config& overrides = {});
  TopicReader(const TopicReader&) = delete;
  TopicReader& operator=(const TopicReader&) = delete;

  // Visits the records that have arrived, until `visit` returns false. Returns whether to call it again before `ready`.
  SqlResult<bool> read(const std::function<bool(const kafka::Received&)>& visit);
  void on_ready(std::function<void()> ready) { consumer_.on_ready(std::move(ready)); }
  // Asks the brokers whether it has passed on all records. False if they do not answer.
  SqlResult<bool> is_at_end();
  bool is_complete() const { return mode_ == Mode::bounded && is_caught_up(); }

 private:
  struct Queue {
    kafka::Partition partition;
    std::function<std::int64_t(const kafka::Received&)> timestamp;
    std::deque<std::shared_ptr<const kafka::Received>> records;
    std::int64_t fetched = 0;
    std::int64_t end = 0;
    std::size_t bytes = 0;
    std::string topic_id = {};
    bool is_at_beginning = false;  // and has read nothing, so it has no gap if the beginning moves
    bool is_paused = false;
    // The search for the row after the tombstones at the front has come to this offset, and found this time or -1.
    std::int64_t row_offset = -1;
    std::int64_t row_time = -1;
  };

  TopicReader(kafka::Consumer consumer, Mode mode) : consumer_(std::move(consumer)), mode_(mode) {}
  SqlResult<void> add_input(Clients& clients, const Input& input);
  void add_queue(Queue queue);
  SqlResult<void> assign_queues();
  SqlResult<void> add_partitions();
  kafka::Result<void> on_topic_event(const kafka::TopicEvent& event);
  SqlResult<bool> fetch();
  SqlResult<bool> refresh_ends();
  bool is_caught_up() const { return behind_.empty() && fronts_.empty(); }
  std::size_t queue_limit() const;
  std::optional<std::int64_t> front_time(Queue& queue) const;
  void classify(std::size_t index);

  kafka::Consumer consumer_;
  Mode mode_;
  std::vector<Queue> queues_;
  std::map<kafka::Partition, std::size_t> indexes_;
  std::set<std::pair<std::int64_t, std::size_t>> fronts_;  // the first timestamp of each queue that has records
  std::map<std::string, std::int32_t> grown_;              // the new partition counts of topics, during a poll
  std::set<std::size_t> behind_;                           // queues whose first timestamp needs another fetch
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
