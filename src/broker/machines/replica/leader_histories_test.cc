// Seeded histories of one partition under one leader: its controller decides as Apache's does, questions, answers and
// metadata arrive late or never, followers lag, fall silent and lose the end of their logs when they start anew.
#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "broker/machines/replica/leader.h"
#include "common/foundation/base/random.h"

namespace highwater::replica {
namespace {

constexpr NodeId self = 1;
constexpr std::int64_t steps = 400;

class History {
 public:
  explicit History(std::uint64_t seed)
      : random_(seed),
        replicas_(std::vector<NodeId>{1, 2, 3, 4}),
        truth_{0, replicas_, replicas_},
        leader_({.self = self,
                 .members = truth_,
                 .min_in_sync = static_cast<std::int32_t>(random_.between(1, 3)),
                 .now = now_,
                 .lag_max = Duration::from_ms(300)},
                known_) {}

  void run() {
    for (std::int64_t step = 0; step < steps; ++step) {
      now_ = now_ + Duration::from_ms(random_.between(0, 40));
      act();
      take();
      check();
    }
  }
  std::size_t acknowledged() const { return acknowledged_; }
  std::size_t changes() const { return changes_; }

 private:
  struct Broker {
    Offset end = 0;
    BrokerEpoch epoch = 1;
    bool active = true;
  };

  void act() {
    const auto node = static_cast<NodeId>(random_.between(2, 4));
    Broker& broker = brokers_[node];
    switch (random_.below(12)) {
      case 0:
      case 1:
        ends_.readable += random_.between(1, 3);
        leader_.wait(++last_ticket_, ends_.readable, Need::in_sync);
        tickets_.push_back(ends_.readable);
        leader_.on_local_ends(ends_, now_);
        break;
      case 2:
        ends_.committed = random_.between(ends_.committed, ends_.readable);
        leader_.on_local_ends(ends_, now_);
        break;
      case 3:
      case 4:
      case 5:
      case 6:  // it has taken in some of what it was sent, and asks for what comes then
        broker.end = random_.between(broker.end, ends_.readable);
        leader_.on_follower_fetch(
            {.follower = node, .broker_epoch = broker.epoch, .next_wanted = broker.end, .at = now_});
        break;
      case 7:
        leader_.on_silence(node, now_);
        break;
      case 8:
        leader_.tick(now_);
        break;
      case 9:
        hear_controller();
        break;
      case 10:
        start_anew(node);
        break;
      case 11:
        decide();
        break;
    }
  }

  // What was not durable is gone. Its registration takes it out of the in-sync set before it may fetch.
  void start_anew(NodeId node) {
    if (!random_.chance_ppm(300'000)) return;
    Broker& broker = brokers_[node];
    ++broker.epoch;
    if (std::erase(truth_.in_sync, node) > 0) ++truth_.partition_epoch;
    broker.end = random_.between(0, broker.end);
  }

  // ReplicationControlManager.alterPartition.
  void decide() {
    if (!wish_.has_value()) return;
    const InSyncWish wish = *std::exchange(wish_, std::nullopt);
    InSyncAnswer answer{InSyncAnswer::Kind::unclear, wish.partition_epoch, -1, {}};
    const bool all_alive = std::ranges::all_of(wish.in_sync, [this](const InSyncWish::Member& member) {
      return member.broker_epoch == -1 || member.broker_epoch == brokers_[member.node].epoch;
    });
    if (wish.partition_epoch == truth_.partition_epoch && !all_alive) {
      answer.kind = InSyncAnswer::Kind::refused;
    } else if (wish.partition_epoch == truth_.partition_epoch) {
      truth_.in_sync.clear();
      for (const InSyncWish::Member& member : wish.in_sync) truth_.in_sync.push_back(member.node);
      ++truth_.partition_epoch;
      ++changes_;
      answer.kind = InSyncAnswer::Kind::accepted;
      answer.partition_epoch = truth_.partition_epoch;
      answer.in_sync = truth_.in_sync;
    }
    if (random_.chance_ppm(200'000)) answer.kind = InSyncAnswer::Kind::unclear;  // it was lost on the way
    leader_.on_in_sync_answer(answer, now_);
  }

  // Metadata as of now, or a moment ago.
  void hear_controller() {
    for (const auto& [node, broker] : brokers_) known_[node] = {broker.epoch, broker.active};
    if (random_.chance_ppm(500'000)) heard_ = truth_;
    leader_.on_members(heard_, now_);
  }

  void take() {
    Leader::Output output = leader_.take_output();
    if (output.wish.has_value()) wish_ = std::move(output.wish);
    if (output.high_watermark.has_value()) {
      CHECK(*output.high_watermark > watermark_);
      watermark_ = *output.high_watermark;
    }
    for (const Answered& answered : output.answers) {
      const Offset end = tickets_[answered.ticket - 1];
      CHECK(end <= watermark_);
      if (answered.answer != Answer::acknowledged) continue;
      ++acknowledged_;
      committed_ = std::max(committed_, end);
    }
  }

  void check() {
    CHECK(leader_.high_watermark() == watermark_);
    CHECK(watermark_ <= ends_.committed);
    for (const NodeId node : truth_.in_sync) {
      if (node == self) continue;
      CHECK(brokers_[node].end >= committed_);
      CHECK(brokers_[node].end >= watermark_);
    }
  }

  Random random_;
  Instant now_ = Instant() + Duration::from_seconds(1);
  std::vector<NodeId> replicas_;
  std::map<NodeId, Broker> brokers_{{1, {}}, {2, {}}, {3, {}}, {4, {}}};
  Members truth_;  // what the controller has
  Members heard_ = truth_;
  Brokers known_{{1, {1, true}}, {2, {1, true}}, {3, {1, true}}, {4, {1, true}}};
  Ends ends_;
  Leader leader_;
  std::optional<InSyncWish> wish_;
  std::uint64_t last_ticket_ = 0;
  std::vector<Offset> tickets_;
  Offset watermark_ = 0;
  Offset committed_ = 0;
  std::size_t acknowledged_ = 0;
  std::size_t changes_ = 0;
};

TEST_CASE("whatever happens, nothing committed is missing on a member of the in-sync set") {
  std::size_t acknowledged = 0;
  std::size_t changes = 0;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    History history(seed);
    history.run();
    acknowledged += history.acknowledged();
    changes += history.changes();
  }
  CHECK(acknowledged > 1'000);
  CHECK(changes > 1'000);
}

}  // namespace
}  // namespace highwater::replica
