#include <fmt/core.h>

#include <algorithm>
#include <memory>

#include "checkers/table_history.h"
#include "client/consumer/fetched_records.h"
#include "client/consumer/fetcher.h"
#include "client/producer/producer.h"
#include "workloads/admin_client.h"

namespace highwater::sim {

namespace {

constexpr int idle_polls_max = 12;
constexpr std::uint64_t recent_keys = 6;  // older ones never change again, so that a loss or a return stays visible
constexpr Duration delete_retention = Duration::from_seconds(1);

// Changes a table in transactions, in a compacted log whose tombstones and markers soon go: sooner than a replica
// that is away returns. Filler records roll the segments, so that the others keep compacting.
class TableKeeper : public io::sim::Program {
 public:
  TableKeeper(io::sim::Process& process, Workload& workload, Random random)
      : topic_(fmt::format("kt{}", workload.table_keepers++)), client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  using Outcome = TableHistory::Outcome;
  using Table = TableHistory::Table;

  io::Task<void> run() {
    co_await create();
    co_await keep();
    bool is_read = !is_there_;
    for (int attempt = 0; attempt < final_attempts_max && !is_read; ++attempt) {
      co_await client_.between_attempts();
      is_read = co_await read();
    }
    if (!is_read) client_.check("in a healed world: " + topic_ + " cannot be read", Checker::answered);
    client_.finished();
  }

  io::Task<void> create() {
    const client::admin::NewTopic topic{
        .name = topic_,
        .partitions = 1,
        .replication_factor = client_.workload().replication,
        .configs = {{"cleanup.policy", "compact"},
                    {"internal.segment.bytes", fmt::format("{}", client_.random().between(2'000, 6'000))},
                    {"min.cleanable.dirty.ratio", "0.01"},
                    {"delete.retention.ms", fmt::format("{}", delete_retention.ms())},
                    {"file.delete.delay.ms", "0"}}};
    while (client_.writing() && !is_there_) {
      co_await client_.pause(50, 150);
      co_await client_.create(topic);
      const TopicSight sight = co_await client_.look_at(topic_);
      is_there_ = sight.exists();
    }
  }

  io::Task<void> keep() {
    std::unique_ptr<client::Producer> producer;
    while (client_.writing()) {
      co_await client_.pause(10, 120);
      if (client_.random().below(2) == 0) co_await fill();
      bool has_ended = producer != nullptr;
      if (has_ended) has_ended = co_await transact(*producer);
      while (!has_ended) {  // the next producer ends what the last left open
        producer = std::make_unique<client::Producer>(client_.cluster(), transactional_options());
        const auto taken = co_await producer->take_over();
        has_ended = taken.has_value();
        co_await client_.pause(10, 120);
      }
      if (client_.random().below(4) == 0) (void)co_await read();
    }
  }

  client::ProducerOptions transactional_options() const {
    client::ProducerOptions options;
    options.delivery_timeout = Duration::from_seconds(5);
    options.transactions = {.id = topic_, .patience = Duration::from_seconds(5)};
    return options;
  }

  client::Message message_of(const std::string& key, const std::string& value) {
    client::Message message{.topic = topic_, .partition = 0, .timestamp = client_.reactor().wall_now().ms};
    message.key = key;
    if (!value.empty()) message.value = value;
    return message;
  }

  io::Task<void> fill() {
    client::ProducerOptions options;
    options.idempotence = client::Idempotence::off;
    options.delivery_timeout = Duration::from_seconds(2);
    client::Producer producer(client_.cluster(), options);
    const std::string key = "filler";
    const std::string value(900, 'f');
    auto sent = producer.send(message_of(key, value));
    (void)co_await std::move(sent);
  }

  Table draw_changes() {
    Table changes;
    Random& random = client_.random();
    changes[fmt::format("{}", keys_++)] = fmt::format("v{}", values_++);
    for (std::uint64_t left = random.below(3); left > 0; --left) {
      const std::string key = fmt::format("{}", keys_ - 1 - random.below(std::min(keys_, recent_keys)));
      changes[key] = random.below(2) == 0 ? "" : fmt::format("v{}", values_++);
    }
    return changes;
  }

  // False when it may still be open.
  io::Task<bool> transact(client::Producer& producer) {
    using End = client::Transactions::End;
    if (!producer.begin_transaction().has_value()) co_return false;
    const Table changes = draw_changes();
    std::vector<io::Future<client::DeliveryReport>> waiting;
    for (const auto& [key, value] : changes) waiting.push_back(producer.send(message_of(key, value)));
    bool commits = client_.random().below(3) != 0;
    Offset last = no_offset;
    for (auto& sent : waiting) {
      const client::DeliveryReport report = co_await std::move(sent);
      commits = commits && report.certainty == client::Certainty::written;
      last = std::max(last, report.offset);
    }
    const End end = commits ? End::commit : End::abort;
    const auto ended = co_await producer.end_transaction(end);
    history_.ended(changes, !commits ? Outcome::aborted : ended.has_value() ? Outcome::committed : Outcome::unknown);
    if (commits && ended.has_value()) {
      client_.workload().history->count_acknowledged();
      committed_end_ = std::max(committed_end_, last + 1);
    }
    co_return ended.has_value();
  }

  // False when the reading proves nothing: it is incomplete, or so slow that a tombstone or marker may have gone.
  io::Task<bool> read() {
    // A new consumer uses the leader that the cluster knows, and learns of a change only for its next request.
    (void)co_await client_.look_at(topic_);
    client::Fetcher consumer(client_.cluster(), {.wait_ms_max = 20, .isolation = client::Isolation::read_committed});
    const auto stable_end = co_await consumer.offset_for(topic_, 0, client::latest_timestamp);
    if (!stable_end.has_value()) co_return false;
    const Offset end = std::max(*stable_end, committed_end_);
    const Instant limit = client_.now() + Duration{delete_retention.nanoseconds / 2};
    const auto leader = client_.cluster().leader(topic_, 0);
    Table found;
    consumer.assign(topic_, 0, 0);
    for (int idle = 0; consumer.position(topic_, 0) < end && idle < idle_polls_max;) {
      const client::FetchResult result = co_await consumer.poll();
      for (const auto& fetched : result.fetched) take(fetched, found);
      idle = result.fetched.empty() ? idle + 1 : 0;
    }
    const auto last_leader = client_.cluster().leader(topic_, 0);
    if (!leader.has_value() || !last_leader.has_value() || leader->epoch != last_leader->epoch) co_return false;
    if (consumer.position(topic_, 0) < end || client_.now() > limit) co_return false;
    for (const std::string& wrong : history_.check(found))
      client_.check(fmt::format("{} on broker {}: {}", topic_, leader->node, wrong), Checker::acked);
    co_return true;
  }

  void take(const client::FetchedBatches& fetched, Table& found) {
    client::FetchedRecords reader(fetched, &client_.workload().shelf);
    for (auto next = reader.next(); next.has_value() && next->has_value(); next = reader.next())
      found[std::string(as_text((*next)->record.key.bytes))] = as_text((*next)->record.value.bytes);
  }

  std::string topic_;
  bool is_there_ = false;
  std::uint64_t keys_ = 0;
  std::uint64_t values_ = 0;
  Offset committed_end_ = 0;
  TableHistory history_;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_table_keeper(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<TableKeeper>(process, workload, random);
}

}  // namespace highwater::sim
