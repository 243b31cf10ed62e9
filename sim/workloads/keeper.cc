#include <fmt/core.h>

#include <array>
#include <map>
#include <vector>

#include "client/admin/configs.h"
#include "client/consumer/fetcher.h"
#include "client/producer/producer.h"
#include "common/protocol/api/internal_topics.h"
#include "workloads/admin_client.h"
#include "workloads/reading.h"

namespace highwater::sim {

namespace {

constexpr int idle_polls_max = 12;
constexpr std::size_t keys = 6;
constexpr std::size_t value_bytes_max = 500;

// Keeps a table in a log of its own that is compacted: whatever is read at an offset is what was written there, the
// newest record of each key stays, a deleted key stays deleted, and in a healed world old records go.
class Keeper : public io::sim::Program {
 public:
  Keeper(io::sim::Process& process, Workload& workload, Random random)
      : Keeper(process, workload, random, fmt::format("k{}", workload.keepers++)) {}

 private:
  struct Sent {
    std::size_t slot = 0;
    std::string key;
    std::string value;  // empty: a tombstone
  };
  struct Newest {
    Offset offset = no_offset;
    bool is_tombstone = false;
  };
  using Found = std::map<Offset, ReadRecord>;

  Keeper(io::sim::Process& process, Workload& workload, Random random, std::string topic)
      : is_first_(topic == "k0"),
        topic_(std::move(topic)),
        segment_bytes_(random.between(1'000, 8'000)),
        delete_retention_(Duration::from_ms(random.between(2'000, 6'000))),
        client_(process, workload, random) {
    for (std::size_t slot = 0; slot < keys; ++slot) name_anew(slot);
    if (workload.scenario->members.high > 0) coordinators_topics_.emplace_back(api::group_offsets_topic);
    if (workload.scenario->transactors.high > 0) coordinators_topics_.emplace_back(api::transaction_state_topic);
    client_.tasks().spawn(run());
  }

  client::admin::NewTopic settings() {
    return {.name = topic_,
            .partitions = 1,
            .replication_factor = client_.workload().replication,
            .configs = {{"cleanup.policy", "compact"},
                        {"internal.segment.bytes", fmt::format("{}", segment_bytes_)},
                        {"min.cleanable.dirty.ratio", "0.3"},
                        {"delete.retention.ms", fmt::format("{}", delete_retention_.ms())},
                        {"file.delete.delay.ms", "0"}}};
  }

  // What nobody can tell of a key any more is told of no key.
  void name_anew(std::size_t slot) {
    newest_.erase(names_[slot]);
    names_[slot] = fmt::format("{}.{}", slot, next_name_++);
  }

  io::Task<void> run() {
    while (client_.writing()) {
      co_await client_.pause(1, 150);
      if (is_first_ && !coordinators_topics_.empty()) co_await compact_soon(coordinators_topics_.back());
      const bool there = co_await is_there();
      if (!there) continue;
      if (client_.random().below(6) < 5) {
        co_await write();
      } else {
        (void)co_await read();
      }
    }
    co_await see_it_kept();
    client_.finished();
  }

  // What coordinators write is compacted after a few minutes at best: here it shall be in time.
  io::Task<void> compact_soon(std::string topic) {
    std::vector<client::admin::ConfigChange> changes;
    changes.push_back({.key = "internal.segment.bytes", .value = fmt::format("{}", segment_bytes_)});
    changes.push_back({.key = "min.cleanable.dirty.ratio", .value = "0.2"});
    changes.push_back({.key = "file.delete.delay.ms", .value = "0"});
    const client::admin::ConfigResource owner{client::admin::ConfigKind::topic, topic};
    const auto answer = co_await client::admin::alter_config(client_.admin(), owner, changes);
    const client::Certainty certainty = certainty_of_change(answer);
    if (certainty == client::Certainty::written) coordinators_topics_.pop_back();
    client_.after(certainty);
  }

  io::Task<bool> is_there() {
    if (!there_) {
      client::admin::NewTopic topic = settings();
      co_await client_.create(std::move(topic));
    }
    const TopicSight sight = co_await client_.look_at(topic_);
    there_ = there_ || sight.exists();
    co_return sight.exists();
  }

  io::Task<void> write() {
    client::ProducerOptions options;
    options.delivery_timeout = Duration::from_seconds(5);
    client::Producer producer(client_.cluster(), options);
    std::vector<std::pair<Sent, io::Future<client::DeliveryReport>>> waiting;
    const std::uint64_t count = 1 + client_.random().below(20);
    for (std::uint64_t i = 0; i < count; ++i) {
      Sent sent;
      sent.slot = client_.random().below(keys);
      sent.key = names_[sent.slot];
      if (client_.random().below(8) != 0)
        sent.value = fmt::format("{}:{}", next_number_++, std::string(client_.random().below(value_bytes_max), 'd'));
      client::Message message{.topic = topic_, .partition = 0, .timestamp = client_.reactor().wall_now().ms};
      message.key = sent.key;
      if (!sent.value.empty()) message.value = sent.value;
      waiting.emplace_back(std::move(sent), producer.send(message));
    }
    for (auto& [sent, future] : waiting) {
      const client::DeliveryReport report = co_await std::move(future);
      if (report.certainty == client::Certainty::not_written) continue;
      if (report.certainty == client::Certainty::unknown || report.offset == no_offset) {
        // A tombstone that may come yet could take along whatever is written until then.
        if (sent.value.empty() && names_[sent.slot] == sent.key) name_anew(sent.slot);
        continue;
      }
      client_.workload().history->count_acknowledged();
      if (names_[sent.slot] == sent.key) {
        Newest& newest = newest_[sent.key];
        if (report.offset > newest.offset) newest = {report.offset, sent.value.empty()};
      }
      acknowledged_[report.offset] = std::move(sent);
    }
  }

  // Nothing when it was not read up to the end.
  io::Task<std::optional<std::size_t>> read() {
    client::Fetcher consumer(client_.cluster(), {.wait_ms_max = 50});
    const Instant begun = client_.now();
    const std::map<std::string, Newest> expected = newest_;
    const auto end = co_await consumer.offset_for(topic_, 0, client::latest_timestamp);
    if (!end.has_value()) co_return std::nullopt;
    Found found;
    consumer.assign(topic_, 0, 0);
    for (int idle = 0; consumer.position(topic_, 0) < *end && idle < idle_polls_max;) {
      const client::FetchResult result = co_await consumer.poll();
      for (const auto& fetched : result.fetched)
        for (ReadRecord& record : records_of(client_.workload(), fetched)) found[record.offset] = std::move(record);
      idle = result.fetched.empty() ? idle + 1 : 0;
    }
    const bool is_quick = client_.now() - begun < Duration{delete_retention_.nanoseconds / 2};
    check_places(found);
    if (consumer.position(topic_, 0) < *end) co_return std::nullopt;
    for (const auto& [key, newest] : expected) check_key(key, newest, found, is_quick);
    co_return found.size();
  }

  void check_places(const Found& found) {
    for (const auto& [offset, record] : found) {
      const auto sent = acknowledged_.find(offset);
      if (sent == acknowledged_.end()) continue;
      if (sent->second.key == record.key && sent->second.value == record.value) continue;
      client_.check(fmt::format("{} offset {} holds something else than was acknowledged", topic_, offset),
                    Checker::acked);
    }
  }

  // `is_quick`: no tombstone may have gone while this was read.
  void check_key(const std::string& key, const Newest& newest, const Found& found, bool is_quick) {
    bool is_there = false;
    Offset older = no_offset;
    for (const auto& [offset, record] : found) {
      if (record.key != key) continue;
      is_there = is_there || offset >= newest.offset;
      if (offset < newest.offset) older = offset;
    }
    if (is_there) return;
    if (!newest.is_tombstone) {
      client_.check(fmt::format("{} offset {}, the newest of key {}, is gone", topic_, newest.offset, key),
                    Checker::acked);
    } else if (older != no_offset && is_quick) {
      client_.check(
          fmt::format("{}: key {} was deleted at offset {}, and offset {} has it", topic_, key, newest.offset, older),
          Checker::acked);
    }
  }

  io::Task<void> see_it_kept() {
    // Of each key one record, as many again that are due only later, and the segments that are not closed or not old.
    const std::size_t most = 2 * next_name_ + 3 * static_cast<std::size_t>(segment_bytes_) / 70;
    std::optional<std::size_t> count;
    for (int attempt = 0; attempt < final_attempts_max && there_; ++attempt) {
      const bool told = co_await is_there();
      if (told) count = co_await read();
      if (count.has_value() && *count <= most) co_return;
      co_await client_.between_attempts();
    }
    if (!there_) co_return;
    client_.check(count.has_value()
                      ? fmt::format("in a healed world: {} keeps {} records, and {} are enough", topic_, *count, most)
                      : "in a healed world: " + topic_ + " cannot be read",
                  Checker::answered);
  }

  bool is_first_;
  std::vector<std::string> coordinators_topics_;  // that are not compacted soon yet
  std::string topic_;
  std::int64_t segment_bytes_;
  Duration delete_retention_;
  bool there_ = false;
  std::array<std::string, keys> names_;
  std::uint64_t next_name_ = 0;
  std::uint64_t next_number_ = 0;
  std::map<Offset, Sent> acknowledged_;
  std::map<std::string, Newest> newest_;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_keeper(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Keeper>(process, workload, random);
}

}  // namespace highwater::sim
