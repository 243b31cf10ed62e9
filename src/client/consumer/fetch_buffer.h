// The assigned partitions, their positions, and the batches fetched ahead of the application. A position is the
// application's: just after the last record delivered. This is the only part of a consumer that is thread-safe, so that
// the library can decode records on the application's thread while the reactor fetches. Kafka: FetchBuffer,
// SubscriptionState.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "client/consumer/consumer_error.h"
#include "client/consumer/fetched_records.h"
#include "client/consumer/group_coordinator.h"
#include "client/consumer/topic_event.h"
#include "common/foundation/base/reader_share.h"

namespace highwater::client {

// Receives records from FetchBuffer::drain(). It must not call the buffer or its consumer.
class RecordSink {
 public:
  // Precedes each run of records from one fetch of one partition.
  virtual void begin(const FetchedBatches& /*source*/) {}
  // Returns false to leave the record in the buffer and end the drain.
  virtual bool accept(const FetchedBatches& source, const FetchedRecord& record) = 0;

 protected:
  ~RecordSink() = default;
};

ConsumerError corrupt_batch_error(const GroupPartition& partition, Offset offset);

class FetchBuffer {
 public:
  // No new fetch starts while this much is buffered, or a quarter of the consumer's share.
  static constexpr std::size_t bytes_max = 4 << 20;

  // New partitions have no position.
  void add(const GroupPartitions& partitions);
  void remove(const GroupPartitions& partitions);
  GroupPartitions assignment() const;
  bool contains(const GroupPartition& partition) const;

  // Both drop the partition's buffered batches, its error and its event. discard() returns the position.
  void seek(const GroupPartition& partition, FetchPosition position);
  FetchPosition discard(const GroupPartition& partition);
  // no_offset while it is unknown; the partition's error if that is why. Before the first position: that of its event.
  ConsumerResult<Offset> position(const GroupPartition& partition) const;
  // Just after the last record delivered.
  FetchPosition delivered(const GroupPartition& partition) const;
  // Takes effect only if the position has no id yet.
  void adopt_topic_id(const GroupPartition& partition, const Uuid& id);
  // The distance from the position to the end that the last fetch reported.
  std::optional<std::int64_t> lag(const GroupPartition& partition) const;

  // These take effect in order, when the application has consumed what was buffered before.
  void push(std::vector<FetchedBatches> fetched);
  void push_position(const GroupPartition& partition, FetchPosition position);
  void push_error(const GroupPartition& partition, ConsumerError error);
  void push_event(TopicEvent event);
  bool is_full() const;
  std::size_t bytes() const;
  GroupPartitions buffered_partitions() const;
  // Whether a fetch has shown records beyond a position.
  bool has_backlog(const GroupPartitions& except) const;
  // After batches were dropped for lack of memory. It counts as full until the next drain().
  void await_drain();
  // Whether drain() would deliver records, advance a position or stop at an event.
  bool has_work() const;

  // While blocked, drain() delivers nothing: the application has to handle an event first.
  void block();
  void unblock();
  // The error at which drain() stopped. It stays until seek(), discard() or remove().
  std::optional<std::pair<GroupPartition, ConsumerError>> reached_error() const;
  // The same for an event.
  std::optional<TopicEvent> reached_event() const;

  struct Drained {
    std::size_t records = 0;
    bool advanced = false;   // also true if only transaction markers or aborted records were passed
    bool has_event = false;  // blocked, or stopped at an error or an event
    bool made_room = false;  // it was full and no longer is
  };
  Drained drain(RecordSink& sink, std::size_t records_max);

  // The application has processed everything that was delivered.
  void mark_processed();
  // The same for one partition up to `end`, if that much was delivered.
  void mark_processed(const GroupPartition& partition, FetchPosition end);
  // Processed positions that have not been committed.
  OffsetsToCommit uncommitted() const;
  // All known positions.
  OffsetsToCommit positions() const;
  void mark_committed(const GroupPartition& partition, FetchPosition position);
  // Makes uncommitted() return all processed positions.
  void forget_commits();
  // False if uncommitted() stays empty until something is pushed or a position is set.
  bool may_need_commit() const;

 private:
  struct PartitionState {
    FetchPosition position;
    FetchPosition processed;
    bool has_moved = false;  // listed in moved_
    bool needs_commit = false;
    std::size_t entries = 0;
    Offset end = no_offset;  // of the topic that `position` names
    std::optional<ConsumerError> error;
    std::optional<TopicEvent> event;  // its entry is the partition's last, except for an error
  };
  using PartitionMap = std::map<GroupPartition, PartitionState>;
  struct Entry {
    PartitionMap::iterator partition;
    FetchedBatches fetched;
    FetchPosition end;
    std::size_t bytes = 0;
    enum class Kind : std::uint8_t { batches, error, event } kind = Kind::batches;
  };

  void append(Entry entry);
  void set_position(PartitionState& state, FetchPosition position);
  std::list<Entry>::iterator erase(std::list<Entry>::iterator entry);
  void drop_entries(PartitionMap::iterator partition);
  // Returns whether the first entry is used up.
  bool drain_first(RecordSink& sink, std::size_t records_max, std::size_t& count);

  mutable std::mutex mutex_;
  PartitionMap partitions_;
  std::vector<PartitionState*> moved_;  // since mark_processed()
  std::list<Entry> entries_;
  std::size_t bytes_ = 0;
  mutable bool was_full_ = false;  // at the last is_full(); the share may have changed since
  bool awaits_drain_ = false;
  ReaderShare share_;
  bool blocked_ = false;
  std::optional<compress::ContextShelf> shelf_;
  std::optional<FetchedRecords> reader_;   // of the first entry
  std::optional<FetchedRecord> declined_;  // read, but not accepted by the sink
};

}  // namespace highwater::client
