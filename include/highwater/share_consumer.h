// A member of a share group (KIP-932), which reads a topic like a queue: any number of members share each partition,
// and every record is acknowledged by itself. The conventions of <highwater/client.h> apply.
//
//   auto consumer = kafka::ShareConsumer::open({{"bootstrap.servers", "localhost:9092"},
//                                               {"group.id", "workers"},
//                                               {"share.acknowledgement.mode", "explicit"}});
//   consumer->subscribe({"jobs"});
//   while (auto records = consumer->poll(std::chrono::seconds(1)))
//     for (const kafka::Acquired& record : *records)
//       consumer->acknowledge(record, run(record) ? kafka::Acknowledgement::accept : kafka::Acknowledgement::release);
//
// A delivered record is locked for this member. It is delivered again, to any member, if it is released, if its lock
// expires, or if the member dies, until the group's delivery limit is reached.
#pragma once

#include <highwater/client.h>

namespace highwater::kafka {

class ShareConsumerBody;

struct Acquired : Received {
  std::int16_t delivery_count = 0;  // 1 for the first delivery
};

// The records of one poll(). Owns the memory that their views point to.
class AcquiredRecords {
 public:
  AcquiredRecords();
  AcquiredRecords(AcquiredRecords&&) noexcept;
  AcquiredRecords& operator=(AcquiredRecords&&) noexcept;
  ~AcquiredRecords();

  const Acquired* begin() const { return records_.data(); }
  const Acquired* end() const { return records_.data() + records_.size(); }
  std::size_t size() const { return records_.size(); }
  bool empty() const { return records_.empty(); }

 private:
  friend class ShareConsumerBody;
  std::vector<Acquired> records_;
  std::unique_ptr<RecordsMemory> memory_;
};

enum class Acknowledgement : std::uint8_t {
  accept = 1,   // processed; not delivered again
  release = 2,  // deliver it again
  reject = 3,   // cannot be processed; not delivered again
  renew = 4,    // still being processed: restarts the lock, and a later poll() returns the record again
};

// For each partition that had acknowledgements. After an error its records may be delivered again.
using CommitResults = std::map<Partition, Result<void>>;

// The result of acknowledgements, however they were committed. Called within a later poll(), commit(), commit_async()
// or close(), on its thread. It must not call the consumer.
using OnAcknowledged =
    std::function<void(const Partition&, const std::vector<std::int64_t>& offsets, const Result<void>&)>;

//   group.id                    the share group; required
//   share.acknowledgement.mode  implicit: poll() and the commits accept what the last poll() returned (the default)
//                               explicit: every record needs acknowledge() before the next poll()
//   share.acquire.mode          batch_optimized: brokers lock whole batches (the default)
//                               record_limit: a broker locks at most max.poll.records
//   max.poll.records            records of one poll() (500)
//   max.poll.interval.ms        a member that does not poll for this long leaves the group until it does (300000)
//   default.api.timeout.ms      how long commit() and close() wait for acknowledgements (60000)
//   fetch.min.bytes (1), fetch.max.wait.ms (500), fetch.max.bytes (52428800), check.crcs (true), client.rack
//
// Where the group starts, its isolation level, its lock duration and its delivery limit are settings of the group, not
// of a member. auto.offset.reset, isolation.level and the other settings of consumer groups are refused.
//
// Calls from several threads take turns; only wakeup() does not wait for a poll() in progress.
class ShareConsumer {
 public:
  // Does not wait for a broker. A wrong setting is reported here.
  static Result<ShareConsumer> open(const Config& config, OnAcknowledged listener = {});
  static Result<ShareConsumer> open(const Config& config, const Runtime& runtime, OnAcknowledged listener = {});
  ShareConsumer(ShareConsumer&&) noexcept;
  ShareConsumer& operator=(ShareConsumer&&) noexcept;
  // As close().
  ~ShareConsumer();

  // Joins the group for these topics, instead of those before.
  Result<void> subscribe(const std::vector<std::string>& topics);
  // Commits explicit acknowledgements, releases all other records and leaves the group.
  Result<void> unsubscribe();

  // Commits as commit_async() does, then returns the next records; none when the time is over, or after wakeup().
  // The records of a corrupt batch are released and reported as Error::Kind::damaged; the next poll() continues.
  Result<AcquiredRecords> poll(Milliseconds limit);
  // Ends a poll() that waits in another thread, or else the next one that would wait.
  void wakeup();
  // What keeps records from coming at the moment.
  std::optional<Error> trouble() const;

  // In explicit mode, for a record of the last poll(). It takes effect with the next commit or poll().
  Result<void> acknowledge(const Received& record, Acknowledgement type = Acknowledgement::accept);
  // Sends the acknowledgements and waits for the brokers. One that succeeded is stored durably.
  Result<CommitResults> commit();
  // The same without waiting. The listener gets the results.
  Result<void> commit_async();
  // How long the brokers lock a record; known after the first fetch.
  std::optional<Milliseconds> lock_timeout() const;

  // unsubscribe(), then ends the connections. In implicit mode, commit() first, or the last records are released.
  Result<void> close();

 private:
  explicit ShareConsumer(std::unique_ptr<ShareConsumerBody> body);
  std::unique_ptr<ShareConsumerBody> body_;
};

}  // namespace highwater::kafka
