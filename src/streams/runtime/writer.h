// One worker's producer: the results and changelogs of its tasks, and the commit that makes them final.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "client/internal/partitioner.h"
#include "streams/runtime/instance.h"
#include "streams/runtime/position_log.h"
#include "streams/runtime/topic_limits.h"

namespace highwater::streams {

class Writer {
 public:
  // Called each second while a flush waits, and with 0 if a changelog has fewer records than were written to it. An
  // error ends the commit.
  using CheckTopics = std::function<Result<void>(Milliseconds waited)>;

  Writer(Instance& instance, kafka::Producer producer, kafka::Consumer& consumer, CheckTopics check_topics);
  ~Writer();

  // As in TaskHost.
  Result<void> send(std::size_t topic, kafka::Record& record, NullableBytes partition_key);
  Result<bool> read_global(std::size_t store, std::string_view key, std::string& value);
  // See Graph::check_partitioning(). It warns once for each topic.
  void check_partition(std::size_t topic, std::string_view key, std::int32_t partition, std::int32_t count);
  // The topic refuses later ones.
  std::int64_t latest_timestamp(std::size_t topic);

  // As part of the next commit, unless the record repeats the last one of its key.
  void log_position(const ClusterTopic& log, const PositionLog::Record& record);
  // The tasks are flushed. `offsets` go to the group, and each task's part of `positions` to its changelogs.
  Result<void> commit(std::span<SharedTask* const> tasks, const kafka::CommittedOffsets& offsets,
                      const Positions& positions);
  std::optional<std::int64_t> transaction_began_at() const {
    return in_transaction_ ? std::optional(began_at_) : std::nullopt;
  }
  // After a commit: by partition, the offset after the last record that this writer has sent to the topic since the
  // last call. Nothing if there were too many records to follow each one.
  std::optional<std::map<std::int32_t, std::int64_t>> take_ends(std::size_t topic);
  // The first failure of the producer. After one, nothing is committed.
  Result<void> check();
  // Makes a broker's refusal of a record transient, if the next worker can foresee or avoid it.
  Error reconsider(Error error);

 private:
  enum class Stores : std::uint8_t { internal, all };
  struct KnownLimits {
    std::optional<TopicLimits> limits;  // nothing: the topic's settings cannot be read
    std::int64_t read_at = 0;
    bool has_warned = false;  // of a result that is older than the retention
  };

  std::optional<TopicLimits> read_limits(std::size_t topic) const;
  KnownLimits& limits_of(std::size_t topic);
  std::optional<Error> foresee_refusal(std::size_t topic, const kafka::Record& record);
  bool record_result(const Result<void>& result);
  bool begin();
  Result<void> produce(const kafka::Record& record);
  Result<void> produce_result(std::size_t topic, const kafka::Record& record);
  Result<void> log_changes(std::span<SharedTask* const> tasks, Stores stores);
  void log_progress(std::span<SharedTask* const> tasks, const Positions& positions);
  Result<void> advance_changelogs();
  Result<void> flush();

  Instance& instance_;
  kafka::Consumer& consumer_;
  CheckTopics check_topics_;
  std::shared_ptr<SharedTask> global_;
  std::map<std::size_t, std::int32_t> partition_counts_;  // of topics with windowed keys
  std::map<Store*, std::int64_t> logged_;                 // changes in the current commit
  std::map<std::size_t, std::int64_t> sent_;              // by topic: the records since take_ends()
  std::map<std::size_t, KnownLimits> limits_;
  std::map<std::size_t, client::PartitionerGuess> partitioners_;
  std::map<std::string, std::string> logged_positions_;  // by the log's id and the key
  bool has_logged_positions_ = false;                    // a commit with some has succeeded
  records::Codec codec_;
  std::int64_t wall_clock_ = wall_clock_ms();  // as of the last check()
  bool in_transaction_ = false;
  std::int64_t began_at_ = 0;  // the last transaction
  std::atomic<bool> has_failed_ = false;
  std::mutex mutex_;  // guards the next three, which delivery callbacks write
  std::optional<Error> error_;
  std::map<Store*, std::int64_t> changelog_ends_;
  std::map<std::size_t, std::map<std::int32_t, std::int64_t>> result_ends_;
  kafka::Producer producer_;
};

}  // namespace highwater::streams
