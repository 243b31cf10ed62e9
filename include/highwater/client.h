// A client for Apache Kafka's protocol: it speaks to Highwater and to Apache Kafka alike.
//
//   #include <highwater/client.h>
//   namespace kafka = highwater::kafka;
//
//   auto producer = kafka::Producer::open({{"bootstrap.servers", "localhost:9092"}});
//   if (!producer) return complain(producer.error().text);
//   auto delivered = producer->deliver({.topic = "orders", .key = "42", .value = "two apples"});
//   if (!delivered) return complain(delivered.error().text);
//
// deliver() waits. send() only queues a record, and reports its outcome to a callback; flush() does not report failed
// records. A Consumer is opened in the same way, with a group.id: call subscribe() once and poll() in a loop, and check
// the result of each, as in the manual's page on the C++ client.
// The directory examples has complete programs.
//
// It includes the admin client, <highwater/admin.h>. What holds for all of it:
// - Errors are values: a Result holds what was asked for, or an Error that says in one sentence what is wrong. Nothing
//   throws.
// - Every object has one thread of its own, which talks to the brokers, unless it is opened on a Runtime
//   (<highwater/runtime.h>). Any thread may call any function; a function that asks a broker waits for the answer.
// - Settings have the names, units and defaults of Kafka's Java clients. A name that no Kafka client knows is refused.
//   A setting without effect here, such as interceptor.classes, is accepted with a warning on stderr.
// - Times are milliseconds; timestamps count from 1970 in UTC.
// - Keys and values are bytes. A key or value that is missing (null) differs from an empty one.
//
// CMake: find_package(Highwater REQUIRED), then target_link_libraries(program PRIVATE Highwater::client). C++23.
#pragma once

#include <highwater/admin.h>
#include <highwater/types.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::kafka {

struct Header {
  std::string_view key = {};
  std::optional<std::string_view> value = {};
};

// What is behind the objects below; nobody outside sees more of it.
class ConsumerBody;
class GroupMemberBody;
class ProducerBody;
struct RecordsMemory;

// -- Producing -------------------------------------------------------------------------------------------------------

// A record to send. The memory behind it is free again when send() returns.
struct Record {
  std::string_view topic = {};
  std::optional<std::string_view> key = {};  // records with equal keys go to one partition, and keep their order there
  std::optional<std::string_view> value = {};
  std::span<const Header> headers = {};
  std::optional<std::int32_t> partition = {};  // nothing: chosen by the key, or evenly when there is none
  std::optional<std::int64_t> timestamp = {};  // nothing: now
};

// A place in a partition that is safe to store: the id tells a topic from a later one with the same name.
struct Position {
  std::string topic_id = {};  // as TopicFacts::id. Empty: unknown, so the topic's current id is adopted
  std::int64_t offset = 0;

  bool operator==(const Position&) const = default;
};

// A member of a group, as its consumer knows it: whose offsets a transaction takes along.
struct Membership {
  std::string group = {};
  std::string member = {};  // empty: partitions are assigned by the program
  std::int32_t generation = -1;
  std::string instance = {};  // empty: no static member
  // The topic that each partition's offsets refer to, and the highest offset that can stem from it. With these,
  // Producer::send_offsets() fails for offsets of a topic that has been deleted; the transaction must then be aborted.
  std::map<Partition, Position> limits = {};
};

// Where a record was written.
struct Delivered {
  std::int32_t partition = 0;
  std::int64_t offset = -1;  // -1 with acks=0, where nobody says it
};

// Called once for every record that send() took, in the order of a partition, on the producer's thread: be quick, and
// do not wait there. It may send more.
using OnDelivery = std::function<void(const Result<Delivered>&)>;

// One result for each record of Producer::send_all(), in their order. After the outer error, no record was sent.
using Deliveries = Result<std::vector<Result<Delivered>>>;
// What a record that is too large, or for a partition that does not exist, does to the others. Its error has the kind
// `config` and the code MESSAGE_TOO_LARGE or UNKNOWN_TOPIC_OR_PARTITION.
enum class BadRecord : std::uint8_t { fails_all, fails_alone };

// Gathers records in batches and sends them; a batch whose fate is unknown is sent again until it is certain. With the
// defaults a record is never written twice, and the records of a partition stay in the order in which they were sent.
//
//   acks                    all (the default), 1, 0: which replicas must have a record before it counts as delivered
//   enable.idempotence      no record twice, none out of order (true; needs acks=all)
//   linger.ms               how long a batch waits for more records (5)
//   batch.size              bytes of a batch (16384; without this setting more, where earlier batches are under way)
//   compression.type        none, gzip, snappy, lz4, zstd; also compression.{gzip,lz4,zstd}.level
//   buffer.memory           bytes that may wait; then send() waits (33554432)
//   max.block.ms            how long send() may wait for that, or for a topic that nobody knows yet (60000)
//   delivery.timeout.ms     after this time a record is given up (120000)
//   retries                 how often a batch is resent within that time (no limit); 0 turns idempotence off
//   max.request.size        bytes of the largest record (1048576) and, if set, of a request
//   max.in.flight.requests.per.connection (5), retry.backoff.ms (100), retry.backoff.max.ms (1000)
//   partitioner.class       empty, or ...RoundRobinPartitioner; partitioner.ignore.keys (false)
//
// With a transactional.id, records are sent in transactions. Those of one transaction, and the offsets that it takes
// along, count together or not at all: consumers with isolation.level=read_committed see the whole of it, or nothing.
//
//   transactional.id        names the producer over its restarts; only the newest one with the name may write
//   transaction.timeout.ms  a transaction that is open for longer is aborted by the broker (60000)
//
//   producer.init_transactions();                                  // once, before what is to be worked on is read
//   producer.begin_transaction();
//   for (const auto& record : records) producer.send(...);
//   producer.send_offsets(next_offsets, consumer.membership());    // instead of consumer.commit()
//   producer.commit_transaction();
//
// When something fails, abort_transaction(), seek the consumer back to what is committed, and begin again; after
// Error::Kind::fenced, end: another one does the work. Each of these waits at most max.block.ms for the broker's
// answer.
class Producer {
 public:
  // Does not wait for a broker. A setting that is wrong is told here.
  static Result<Producer> open(const Config& config);
  static Result<Producer> open(const Config& config, const Runtime& runtime);
  Producer(Producer&&) noexcept;
  Producer& operator=(Producer&&) noexcept;
  // As close().
  ~Producer();

  // Takes the record and returns; what becomes of it is told to `done`. An error means that it was not taken.
  Result<void> send(const Record& record, OnDelivery done = {});
  // Sends records of one topic and never waits, for servers. They are taken in the background, when the topic is known
  // and buffer.memory has room; flush() and close() cover only those taken. Their memory must stay valid until `done`
  // is called: once, as OnDelivery, or at once without records or after a wrong argument. Not for transactions.
  void send_all(std::span<const Record> records, BadRecord policy, std::function<void(Deliveries)> done);
  // Sends the record and waits until it is delivered. One by one this is slow: most programs want send().
  Result<Delivered> deliver(const Record& record);
  // Waits until all records that were taken so far have come to their end, without lingering. An error means that the
  // time was over first.
  Result<void> flush(Milliseconds limit = Milliseconds::max());
  // Records that have not come to their end yet.
  std::size_t waiting() const;

  // Takes over the transactional.id: a former producer is fenced, and what it left open is aborted.
  Result<void> init_transactions();
  Result<void> begin_transaction();
  // How far a group has read, as Consumer::commit(), but as part of the transaction.
  Result<void> send_offsets(const Offsets& offsets, const Membership& reader);
  Result<void> send_offsets_with_metadata(const CommittedOffsets& offsets, const Membership& reader);
  // Flushes. An error with `maybe_done` may be answered with another commit, which tells how it ended. After any other
  // one the transaction can only be aborted.
  Result<void> commit_transaction();
  // Records that are not sent yet are not sent any more.
  Result<void> abort_transaction();

  // Flushes, aborts a transaction that is open, and ends the connections. Records that are not delivered in time end
  // with Error::Kind::closed.
  void close(Milliseconds limit = Milliseconds::max());

 private:
  explicit Producer(std::unique_ptr<ProducerBody> body);
  std::unique_ptr<ProducerBody> body_;
};

// -- Consuming -------------------------------------------------------------------------------------------------------

// A record that came. Its views live as long as the Records that it lies in.
struct Received {
  std::string_view topic = {};
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int64_t timestamp = -1;
  std::optional<std::string_view> key = {};
  std::optional<std::string_view> value = {};
  std::span<const Header> headers = {};
};

// What one poll() brought: of each partition in the order of its offsets.
class Records {
 public:
  Records();
  Records(Records&&) noexcept;
  Records& operator=(Records&&) noexcept;
  ~Records();

  const Received* begin() const { return records_.data(); }
  const Received* end() const { return records_.data() + records_.size(); }
  std::size_t size() const { return records_.size(); }
  bool empty() const { return records_.empty(); }

 private:
  friend class ConsumerBody;
  std::vector<Received> records_;
  std::unique_ptr<RecordsMemory> memory_;
};

// What a program wants to hear of its partitions in a group. Each is called within poll() or close(), on the thread
// that called it, and may use the consumer, but not poll().
struct OnRebalance {
  std::function<void(const Partitions&)> assigned = {};  // they are read from now on, from where the group had come to
  std::function<void(const Partitions&)> revoked = {};   // others get them next: the last moment to commit
  std::function<void(const Partitions&)> lost = {};      // others may have them already: a commit would be refused
};

// The result of commit_async(). Called in the order of the commits, within a later poll(), commit() or close() and on
// its thread. It may use the consumer, except for poll() and close().
using OnCommit = std::function<void(const Offsets&, const Result<void>&)>;

// A custom strategy for dividing partitions among the members of a classic group, like Java's
// ConsumerPartitionAssignor. The functions run on the consumer's own thread: they must not throw or call the consumer.
struct Assignor {
  struct Member {
    std::string id = {};
    std::string instance = {};  // empty: no static member
    std::string rack = {};
    std::vector<std::string> topics = {};
    Partitions owned = {};  // only in cooperative rebalances
    std::string user_data = {};
  };
  struct Assignment {
    Partitions partitions = {};
    std::string user_data = {};
  };
  using Assignments = std::map<std::string, Assignment>;        // by member id; a missing member gets nothing
  using PartitionCounts = std::map<std::string, std::int32_t>;  // by subscribed topic; 0 if it does not exist

  std::string name = {};  // the group uses a name that all members offer
  // Members keep reading during a rebalance. A partition that changes its owner is withheld until the old owner has
  // revoked it; then `assign` is called again.
  bool is_cooperative = false;
  // Runs on the group's leader. An error is returned by poll(), and the rebalance starts over.
  std::function<Result<Assignments>(const std::vector<Member>&, const PartitionCounts&)> assign = {};
  // Optional: bytes that this member sends to the leader, and the assignment that comes back.
  std::function<std::string(const std::vector<std::string>& topics)> user_data = {};
  std::function<void(const Assignment&, std::int32_t generation)> on_assignment = {};
};

// A change outside the program, after which reading cannot simply continue.
struct TopicEvent {
  enum class Kind : std::uint8_t {
    deleted,           // the topic no longer exists. Default: wait for it
    recreated,         // it has another id than the position. Default: read the new topic from its start
    partitions_added,  // `partition.index` is the first new one. Default: a group assigns them; assign() does not
    offset_missing,    // the group has no offset: it is new, expired or was deleted. Default: auto.offset.reset
    records_removed,   // retention or a deletion has passed the position. Default: auto.offset.reset
    log_truncated,     // the log ends or diverges before the position. Default: there, or auto.offset.reset
  };

  Kind kind = Kind::deleted;
  Partition partition = {};
  std::optional<Position> position = {};  // where the consumer was; nothing if it had no position yet
  std::optional<Position> next = {};      // where it continues by default, if that is known
  std::int32_t partition_count = 0;       // of the topic now
  std::string text = {};                  // one sentence for people, with topic, partition and offsets
};

// Called within poll(), once per partition (partitions_added: per topic), after the records before the change and
// before any record after it. Unless it calls seek(), the default of the event applies. If it returns an error, poll()
// returns that error, and the partition gives no records until seek(). During the call, position() and topic_id() are
// still the old ones, but seek() refers to the new topic. `deleted`, and `recreated` for a partition that the new topic
// lacks, may come just after the group has revoked the partition.
using OnTopicEvent = std::function<Result<void>(const TopicEvent&)>;

// Reads partitions: those that its group gives it (subscribe), or those that the program names (assign).
//
//   group.id                the group; members of one group share the partitions of their topics
//   group.protocol          classic, or consumer: the newer one, in which brokers assign (KIP-848)
//   group.instance.id       makes a static member, which may be away for a session without a rebalance
//   partition.assignment.strategy  classic only; a list of range, roundrobin, sticky, cooperative-sticky or their
//                           Java class names, in order of preference (range,cooperative-sticky)
//   group.remote.assignor   the broker's assignor with group.protocol=consumer: uniform, range
//   auto.offset.reset       where a partition without a committed offset begins: latest, earliest, none, or
//                           by_duration: and an ISO 8601 duration, as by_duration:PT1H (latest)
//   check.crcs              verifies the checksum of every batch (true)
//   enable.auto.commit      commits what was polled, every auto.commit.interval.ms and when partitions go (true, 5000)
//   max.poll.records        records of one poll() (500)
//   max.poll.interval.ms    a member that does not call poll() for so long loses its partitions (300000)
//   session.timeout.ms (45000), heartbeat.interval.ms (3000)
//   isolation.level         read_uncommitted also returns aborted and open transactions (read_committed)
//   client.rack             brokers may then name a replica nearby to read from
//   fetch.min.bytes (1), fetch.max.bytes (52428800), max.partition.fetch.bytes (1048576)
//   fetch.max.wait.ms       500. If it is not set and fetch.min.bytes is 1: 100, growing while no records come
//
// With enable.auto.commit, a record counts as done when poll() is called again: what a program was working on when it
// died, another member gets once more.
class Consumer {
 public:
  // Does not wait for a broker. A setting that is wrong is told here.
  static Result<Consumer> open(const Config& config);
  static Result<Consumer> open(const Config& config, const Runtime& runtime);
  // Offers these assignors instead of the default ones. If partition.assignment.strategy is set, it selects among
  // these and the built-in ones.
  static Result<Consumer> open_with_assignors(const Config& config, const std::vector<Assignor>& assignors);
  static Result<Consumer> open_with_assignors(const Config& config, const std::vector<Assignor>& assignors,
                                              const Runtime& runtime);
  Consumer(Consumer&&) noexcept;
  Consumer& operator=(Consumer&&) noexcept;
  // As close().
  ~Consumer();

  // Joins the group for these topics, instead of what was subscribed or assigned before. The partitions come with a
  // later poll().
  Result<void> subscribe(const std::vector<std::string>& topics, OnRebalance listener = {});
  // The same for all topics whose whole name matches a regular expression in Java's syntax. New topics are found
  // every metadata.max.age.ms (300000). Kafka's internal topics match only with exclude.internal.topics=false.
  Result<void> subscribe_pattern(const std::string& pattern, OnRebalance listener = {});
  // Rejoins a classic group, so that its leader sees changed Assignor::user_data.
  void request_rebalance();
  // Reads these partitions, instead of what was subscribed or assigned before, without being a member of a group.
  Result<void> assign(const Partitions& partitions);
  // Reads nothing any more; leaves the group.
  Result<void> unsubscribe();
  // The partitions that are read now.
  Partitions assignment() const;
  // Its id in the group, for Admin::remove_group_member(). Empty until it has joined, and after close().
  std::string member_id() const;

  // The next records; none when the time is over, or after wakeup(). An error is something that does not pass by
  // itself. Trouble that may pass (a broker that restarts) is no error: see trouble(). A corrupt batch is reported
  // after the records before it, and again until seek() or pause() gets past it.
  Result<Records> poll(Milliseconds limit);
  // Ends a poll() that waits in another thread, or else the next one.
  void wakeup();
  // What keeps records from coming at the moment; nothing when all is well.
  std::optional<Error> trouble() const;
  // For a program that does not wait in poll(). After a poll() without records, `ready` is called as soon as another
  // one has records, a callback or an error to deliver, would advance a position or first know lag(), or trouble() has
  // changed; also once when it is set. Until then, max.poll.interval.ms does not run. It is called on any thread, and
  // must neither wait nor use the consumer.
  void on_ready(std::function<void()> ready);
  // Set it before subscribe() or assign().
  void on_topic_event(OnTopicEvent listener);

  // Commits where the group goes on: behind the records that poll() has given, or at these offsets (of the record to
  // read next). Offsets of a topic that has been deleted are dropped, as the group's other offsets of it are.
  Result<void> commit();
  Result<void> commit(const Offsets& offsets);
  Result<void> commit_with_metadata(const CommittedOffsets& offsets);
  // The same without waiting. Commits take effect in order and are retried; rebalances and close() wait for them.
  // Beyond 10000 pending commits, further ones fail at once.
  Result<void> commit_async(OnCommit done = {});
  Result<void> commit_async(const Offsets& offsets, OnCommit done = {});
  // For Producer::send_offsets(). With transactions, set enable.auto.commit=false.
  Membership membership() const;
  // What the group has committed; partitions without a committed offset are missing. Waits while an offset is
  // pending in an open transaction.
  Result<Offsets> committed(const Partitions& partitions);

  // The offset of the record that poll() gives next; an error when the partition is not assigned or has no position
  // yet.
  Result<std::int64_t> position(const Partition& partition);
  // The next poll() goes on there; also at `earliest` or `latest`.
  Result<void> seek(const Partition& partition, std::int64_t offset);
  // The same with a stored position. If the topic has another id, no record is read from there: a TopicEvent comes.
  Result<void> seek_to(const Partition& partition, const Position& position);
  // The id of the topic from which poll() gives the partition's records. Empty while it is unknown. Does not wait.
  std::string topic_id(const Partition& partition) const;
  // How many offsets the position is behind the end that the last fetch reported, if known. Does not wait.
  std::optional<std::int64_t> lag(const Partition& partition) const;
  // A paused partition stays assigned, and gives no records.
  Result<void> pause(const Partitions& partitions);
  Result<void> resume(const Partitions& partitions);
  Partitions paused() const;

  // For each partition the first offset whose record is not older than the timestamp (or `latest`, `earliest`). Missing
  // when there is none.
  Result<Offsets> offsets_for(const Partitions& partitions, std::int64_t timestamp);
  // How many partitions the topic has.
  Result<std::int32_t> partition_count(const std::string& topic);

  // Commits if enable.auto.commit is set, leaves the group and ends the connections.
  Result<void> close();

 private:
  explicit Consumer(std::unique_ptr<ConsumerBody> body);
  std::unique_ptr<ConsumerBody> body_;
};

// -- Groups with a custom protocol ------------------------------------------------------------------------------------

// What the members of a group exchange if they share something other than partitions, as Kafka Connect's workers do.
// The functions run on the member's own thread: they must not throw, or call poll() or close().
struct GroupProtocol {
  struct Member {
    std::string id = {};
    std::string instance = {};  // empty: no static member
    std::string metadata = {};
  };
  using Assignments = std::map<std::string, std::string>;  // bytes by member id

  std::string type = {};                // as "connect"; the same for all members
  std::vector<std::string> names = {};  // of the variants that this member supports, in order of preference
  // Optional: bytes that this member sends to the leader, whenever it joins.
  std::function<std::string(const std::string& name)> metadata = {};
  // Runs on the group's leader. An error is returned by poll(), and the rebalance starts over.
  std::function<Result<Assignments>(const std::string& name, const std::vector<Member>&)> assign = {};
};

struct GroupEvent {
  enum class Kind : std::uint8_t {
    none,         // the time is over, or wakeup() was called
    assigned,     // a rebalance has completed
    rebalancing,  // the next poll() rejoins: first stop whatever must not run twice
    lost,         // the session may have expired, and others may have the assignment already
  };

  Kind kind = Kind::none;
  // The result of the latest rebalance.
  std::int32_t generation = -1;
  std::string member = {};
  std::string leader = {};
  std::string protocol = {};
  std::string assignment = {};
};

// A member of such a group. Heartbeats are sent in the background. Settings: group.id, group.instance.id,
// session.timeout.ms, heartbeat.interval.ms, and max.poll.interval.ms for how long a rebalance waits for this member.
class GroupMember {
 public:
  // Does not wait for a broker. The first poll() joins.
  static Result<GroupMember> open(const Config& config, GroupProtocol protocol);
  static Result<GroupMember> open(const Config& config, GroupProtocol protocol, const Runtime& runtime);
  GroupMember(GroupMember&&) noexcept;
  GroupMember& operator=(GroupMember&&) noexcept;
  // As close().
  ~GroupMember();

  Result<GroupEvent> poll(Milliseconds limit);
  // Ends a poll() that waits in another thread, or else the next one.
  void wakeup();
  // As Consumer::on_ready(), after a poll() without an event.
  void on_ready(std::function<void()> ready);
  // Rejoins. The group rebalances if this member is the leader or its metadata has changed.
  void request_rebalance();
  // Leaves the group.
  Result<void> close();

 private:
  explicit GroupMember(std::unique_ptr<GroupMemberBody> body);
  std::unique_ptr<GroupMemberBody> body_;
};

}  // namespace highwater::kafka
