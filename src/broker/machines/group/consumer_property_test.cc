// Consumers that reconcile faithfully, crash, come back and change their minds, while topics change and coordinators
// are replaced: nobody ever reads a partition that another one still reads, and in the end everything is read.
#include <doctest/doctest.h>

#include <set>

#include "broker/machines/group/test_consumers.h"

namespace highwater::group {
namespace {

using test::Beat;
using test::Coordinator;

struct Consumer {
  std::string id;
  std::vector<std::string> topics;
  bool alive = false;
  std::int32_t epoch = 0;
  Partitions told;                 // the assignment that it heard of last
  std::set<TopicPartition> reads;  // new partitions at once, old ones until it comes to revoke them
  std::int64_t last_beat_ms = 0;
};

class World {
 public:
  explicit World(std::uint64_t seed) : random_(seed), group_(std::make_unique<Coordinator>()) {
    for (const char* name : {"one", "two", "three"}) {
      group_->set_topic(name, static_cast<std::int32_t>(1 + random_.below(6)));
      topics_.emplace_back(name);
    }
    for (int i = 0; i < 6; ++i) consumers_.push_back({.id = "c" + std::to_string(i)});
  }

  void step() {
    Consumer& who = consumers_[random_.below(consumers_.size())];
    const std::uint64_t what = random_.below(100);
    if (!who.alive) {
      if (what < 50) join(who);
    } else if (what < 60) {
      heartbeat(who);
    } else if (what < 66) {
      die(who);
    } else if (what < 70) {
      group_->beat({.member = who.id, .epoch = left_epoch});
      die(who);
    } else if (what < 73) {
      who.topics = some_topics();
      heartbeat(who, who.topics);
    }
    if (what >= 73 && what < 96) pass(random_.between(100, 2500));
    if (what == 96) group_->set_topic(topics_[random_.below(3)], static_cast<std::int32_t>(1 + random_.below(8)));
    if (what >= 98) restart();
    check_readers();
  }

  // No more trouble: everybody sends heartbeats, sessions of the dead end.
  void calm_down() {
    for (int round = 0; round < 30; ++round) {
      for (Consumer& who : consumers_) {
        if (who.alive) heartbeat(who);
        check_readers();
      }
      pass(3000);
    }
    std::set<TopicPartition> wanted;
    std::set<TopicPartition> read;
    std::size_t alive = 0;
    for (const Consumer& who : consumers_) {
      if (!who.alive) continue;
      ++alive;
      read.insert(who.reads.begin(), who.reads.end());
      for (const std::string& topic : who.topics) {
        for (std::int32_t i = 0; i < partitions_of(topic); ++i) wanted.insert({group_->id_of(topic), i});
      }
    }
    CHECK(read == wanted);
    CHECK(group_->describe().members.size() == alive);
    if (alive > 0) CHECK(group_->state() == "Stable");
    restart();
  }

 private:
  std::int32_t partitions_of(const std::string& topic) const { return group_->partition_count(topic); }

  std::vector<std::string> some_topics() {
    if (random_.below(4) > 0) return {"one", "two"};
    std::vector<std::string> some;
    for (const std::string& topic : topics_) {
      if (random_.below(2) == 0) some.push_back(topic);
    }
    return some;
  }

  void pass(std::int64_t ms) {
    group_->pass_ms(ms);
    // A client beats often enough to live: those that did not for long are as good as dead.
    for (Consumer& who : consumers_) {
      if (who.alive && group_->now.wall.ms - who.last_beat_ms > 30'000) heartbeat(who);
    }
  }

  void join(Consumer& who) {
    who.topics = some_topics();
    who.reads.clear();
    who.alive = true;
    hear(who, group_->beat(test::joining(who.id, who.topics)));
  }

  void heartbeat(Consumer& who, std::optional<std::vector<std::string>> topics = {}) {
    Beat say{.member = who.id, .epoch = who.epoch, .topics = std::move(topics)};
    if (random_.below(10) < 8) {
      if (random_.below(10) < 8) revoke(who);
      say.owned.emplace();
      for (const TopicPartition& partition : who.reads) (*say.owned)[partition.topic_id].push_back(partition.index);
    }
    hear(who, group_->beat(say));
  }

  static void revoke(Consumer& who) {
    std::erase_if(who.reads, [&](const TopicPartition& partition) {
      const auto topic = who.told.find(partition.topic_id);
      return topic == who.told.end() || !contains(topic->second, partition.index);
    });
  }

  void hear(Consumer& who, const Coordinator::Answer& answer) {
    who.last_beat_ms = group_->now.wall.ms;
    const ErrorCode error{answer.error_code};
    if (error != ErrorCode::none) {
      // It drops everything and comes back.
      CHECK((error == ErrorCode::unknown_member_id || error == ErrorCode::fenced_member_epoch ||
             error == ErrorCode::group_id_not_found));
      join(who);
      return;
    }
    CHECK(answer.member_epoch >= who.epoch * (who.reads.empty() ? 0 : 1));
    who.epoch = answer.member_epoch;
    if (!answer.assignment) return;
    // An answer may be lost, but then the member says so by repeating itself; here it always arrives.
    who.told = Coordinator::assigned(answer);
    for (const auto& [topic_id, indexes] : who.told) {
      for (const std::int32_t index : indexes) who.reads.insert({topic_id, index});
    }
  }

  // As compaction leaves the log that reached `end`: one pass keeps tombstones, the next one does not.
  enum class Tombstones : std::uint8_t { stay, go };
  static std::vector<StateRecord> compacted(const std::vector<StateRecord>& log, std::size_t end,
                                            Tombstones tombstones) {
    std::map<std::vector<std::uint8_t>, std::size_t> newest;
    for (std::size_t i = 0; i < end; ++i) newest[log[i].key] = i;
    std::vector<StateRecord> left;
    for (std::size_t i = 0; i < log.size(); ++i) {
      const bool goes = i < end && (newest[log[i].key] != i || (tombstones == Tombstones::go && !log[i].value));
      if (!goes) left.push_back(log[i]);
    }
    return left;
  }

  static void die(Consumer& who) {
    who.alive = false;
    who.epoch = 0;
    who.reads.clear();
    who.told.clear();
  }

  // Another coordinator reads the log and knows the same.
  void restart() {
    auto next = group_->reloaded();
    CHECK(next->describe() == group_->describe());
    for (const Tombstones tombstones : {Tombstones::stay, Tombstones::go}) {
      const std::vector<StateRecord> left = compacted(group_->log, random_.below(group_->log.size() + 1), tombstones);
      CHECK(group_->reloaded_from(left)->describe() == group_->describe());
    }
    group_ = std::move(next);
  }

  void check_readers() const {
    std::map<TopicPartition, std::string> readers;
    for (const Consumer& who : consumers_) {
      for (const TopicPartition& partition : who.reads) {
        const auto [reader, is_first] = readers.emplace(partition, who.id);
        CAPTURE(reader->second);
        CAPTURE(who.id);
        REQUIRE(is_first);
      }
    }
  }

  Random random_;
  std::unique_ptr<Coordinator> group_;
  std::vector<std::string> topics_;
  std::vector<Consumer> consumers_;
};

}  // namespace

TEST_CASE("random consumers never share a partition, and in the end read all of them") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    World world(seed);
    for (int i = 0; i < 150; ++i) world.step();
    world.calm_down();
  }
}

}  // namespace highwater::group
