// Exactly-once processing with the client that programs and tools use: copiers share a group, and write one record for
// each record of the writers' topics, in transactions that include the group's offsets.
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <vector>

#include "client/consumer/consumer.h"
#include "client/producer/producer.h"
#include "workloads/admin_client.h"

namespace highwater::sim {
namespace {

constexpr const char* copies_topic = "copies";
constexpr const char* copiers_group = "copiers";

client::GroupPartitions written_partitions(const Workload& workload) {
  client::GroupPartitions partitions;
  for (const Place& place : workload.places) partitions.insert({place.topic, place.partition});
  return partitions;
}

// The copy of a record has its partition as the key and its offset as the value.
struct CopyBatch final : client::RecordSink {
  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& fetched) override {
    const client::GroupPartition partition{source.topic, source.partition};
    messages.push_back({.topic = copies_topic,
                        .partition = 0,
                        .timestamp = fetched.record.timestamp,
                        .key = to_text(partition),
                        .value = std::to_string(fetched.record.offset)});
    offsets[partition] = {.offset = fetched.record.offset + 1, .leader_epoch = fetched.batch.leader_epoch()};
    return true;
  }

  std::vector<client::Message> messages;
  client::OffsetsToCommit offsets;
};

class Copier : public io::sim::Program {
 public:
  Copier(io::sim::Process& process, Workload& workload, Random random)
      : number_(workload.copying.copiers++), client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  Copying& copying() { return client_.workload().copying; }
  bool one_in(std::uint64_t count) {
    return client_.writing() && !client_.expects_no_errors() && client_.random().below(count) == 0;
  }

  io::Task<void> run() {
    while (!copying().verified) {
      co_await client_.pause(10, 1'000);
      if (copying().has_topic) co_await live();
    }
    client_.finished();
  }

  client::ConsumerOptions draw_options() {
    Random& random = client_.random();
    client::GroupOptions group{.group = copiers_group};
    group.session_timeout = Duration::from_ms(random.between(1'500, 3'000));
    group.heartbeat_interval = Duration::from_ms(random.between(100, 500));
    group.rebalance_timeout = Duration::from_ms(random.between(2'000, 5'000));
    if (copying().assignor.empty()) {
      group.protocol = client::GroupOptions::Protocol::consumer;
    } else {
      group.assignors = {client::find_assignor(copying().assignor)};
    }
    return {
        .group = group, .auto_commit = false, .poll_records_max = static_cast<std::size_t>(random.between(20, 500))};
  }

  io::Task<void> live() {
    // Under a new id, what the last life left open stays open until it times out.
    if (one_in(2)) ++id_suffix_;
    client::ProducerOptions options;
    options.delivery_timeout = Duration::from_seconds(6);
    options.transactions = {.id = fmt::format("copier{}.{}", number_, id_suffix_),
                            .timeout_ms = 6'000,
                            .patience = Duration::from_seconds(6)};
    client::Producer producer(client_.cluster(), options);
    const auto initialized = co_await producer.take_over();
    if (!client_.succeeded("a copier's start", initialized)) co_return;
    client::Consumer consumer(client_.cluster(), draw_options());
    consumer.subscribe({.topics = client::topics_of(written_partitions(client_.workload()))});
    for (bool alive = true; alive && !copying().verified;) {
      CopyBatch batch;
      const client::ConsumerEvent event =
          co_await consumer.poll(batch, client_.reactor().now() + Duration::from_ms(300));
      if (event.kind == client::ConsumerEvent::Kind::lost)
        client_.check("a copier lost its partitions", Checker::no_errors);
      if (event.kind == client::ConsumerEvent::Kind::error) {
        client_.check(event.error.text, Checker::no_errors);
        break;
      }
      if (!batch.messages.empty()) alive = co_await copy(batch, consumer, producer);
      co_await client_.pause(10, 150);
    }
    if (!one_in(2)) (void)co_await consumer.close();
  }

  // Returns false to end this life, possibly with the transaction open.
  io::Task<bool> copy(CopyBatch& batch, client::Consumer& consumer, client::Producer& producer) {
    // Long enough to be expelled from the group with records in hand.
    if (one_in(40)) co_await client_.pause(1'000, 8'000);
    if (!producer.begin_transaction()) co_return false;
    for (client::Message& message : batch.messages) (void)producer.send(message);
    const auto sent = co_await producer.send_offsets(copiers_group, consumer.identity(), batch.offsets);
    if (!client_.succeeded("sending a copier's offsets", sent) || one_in(25)) co_return false;
    const auto committed = co_await producer.end_transaction(client::Transactions::End::commit);
    if (committed) client_.workload().history->count_acknowledged();
    co_return client_.succeeded("a copier's commit", committed);
  }

  std::uint64_t number_;
  std::uint64_t id_suffix_ = 0;
  AdminClient client_;  // last: its frames use all of the above
};

// The committed copies of each partition must be its offsets 0, 1, 2, ... and, once the faults are over, reach its end.
class CopyVerifier final : public io::sim::Program, private client::RecordSink {
 public:
  CopyVerifier(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    constexpr std::array assignors = {"", "range", "roundrobin", "sticky", "cooperative-sticky"};
    workload.copying.assignor = assignors.at(client_.random().below(assignors.size()));
    client_.tasks().spawn(run());
  }

 private:
  io::Task<void> run() {
    Copying& copying = client_.workload().copying;
    while (!copying.has_topic) {
      co_await client_.pause(1, 200);
      client::admin::NewTopic topic{.name = copies_topic, .partitions = 1};
      co_await client_.create(std::move(topic));
      const TopicSight sight = co_await client_.look_at(copies_topic);
      copying.has_topic = sight.exists();
    }
    client::Consumer consumer(client_.cluster(), {.fetch = {.isolation = client::Isolation::read_committed}});
    consumer.subscribe({.topics = {copies_topic}});
    client::ConsumerResult<client::PartitionOffsets> ends = std::unexpected(client::ConsumerError{});
    const auto is_copied = [this](const auto& end) { return next_[to_text(end.first)] >= end.second; };
    while (!ends || !std::ranges::all_of(*ends, is_copied)) {
      const client::ConsumerEvent event =
          co_await consumer.poll(*this, client_.reactor().now() + Duration::from_ms(500));
      if (event.kind == client::ConsumerEvent::Kind::error) client_.check(event.error.text, Checker::transactions);
      if (!ends && !client_.writing())
        ends = co_await consumer.offsets_for(written_partitions(client_.workload()), client::latest_timestamp);
    }
    copying.verified = true;
    client_.finished();
  }

  bool accept(const client::FetchedBatches& /*source*/, const client::FetchedRecord& fetched) override {
    const std::string partition(as_text(fetched.record.key.bytes));
    const Offset offset = std::stoll(std::string(as_text(fetched.record.value.bytes)));
    const Offset expected = std::exchange(next_[partition], offset + 1);
    if (offset != expected)
      client_.check(
          fmt::format("not exactly once: offset {} of {} was copied where {} was next", offset, partition, expected),
          Checker::transactions);
    return true;
  }

  std::map<std::string, Offset> next_;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_copier(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Copier>(process, workload, random);
}

std::unique_ptr<io::sim::Program> make_copy_verifier(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<CopyVerifier>(process, workload, random);
}

}  // namespace highwater::sim
