// Whole quorums of raft machines on a network that loses, delays and reorders, with nodes that crash and come back with
// what was on their disks, and voters that join and leave. What must hold: one leader per epoch, nothing committed is
// lost or changed, the quorum goes on when the faults end, and nobody is elected without need.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/machines/raft/raft.h"

namespace highwater::raft {

namespace {

struct Entry {
  Epoch epoch = 0;
  std::uint64_t value = 0;
  std::optional<Voters> voters = std::nullopt;
  bool operator==(const Entry&) const = default;
};

Instant after(Instant now, std::int64_t ms) { return now + Duration::from_ms(ms); }

class Quorum {
 public:
  // The others do not vote yet.
  Quorum(std::size_t voters, std::uint64_t seed, std::size_t others = 0) : random_(seed), nodes_(voters + others) {
    for (std::size_t id = 0; id < nodes_.size(); ++id) {
      nodes_[id].key = {static_cast<NodeId>(id), Uuid::from_halves(1, id + 1)};
      if (id < voters) first_voters_.push_back(voter(id));
    }
    for (std::size_t id = 0; id < nodes_.size(); ++id) start(id);
  }

  void run_for(std::int64_t ms) {
    const Instant end = after(now_, ms);
    while (!events_.empty() && events_.begin()->first <= end) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
    now_ = end;
  }

  void crash(std::size_t id) {
    Node& node = nodes_[id];
    if (node.raft == nullptr) return;
    node.raft.reset();
    ++node.life;
    node.timer = Instant::never();
    node.cut(node.durable);
  }
  void start(std::size_t id) {
    Node& node = nodes_[id];
    if (node.raft != nullptr) return;
    RaftStart start;
    start.self = voter(id);
    start.voters = first_voters_;
    start.kraft_version = 1;
    for (std::size_t at = 0; at < node.log.size(); ++at)
      if (node.log[at].voters.has_value())
        start.found.push_back({static_cast<Offset>(at), std::nullopt, node.log[at].voters});
    start.election = node.election;
    start.log_end = end_of(node);
    start.seed = random_.next();
    start.now = now_;
    node.raft = std::make_unique<Raft>(*Raft::create(std::move(start)));
    ++node.life;
    fetch_soon(id, 1);
    pump(id);
  }
  void isolate(std::size_t id, bool is_cut) { nodes_[id].is_cut = is_cut; }

  // Whoever believes to lead takes it.
  void propose() {
    for (std::size_t id = 0; id < nodes_.size(); ++id) {
      Node& node = nodes_[id];
      if (node.raft != nullptr && node.raft->leads() && node.led == node.raft->epoch()) append(id, ++last_value_);
    }
  }

  // Whoever believes to lead is asked that `id` votes from now on, or no more.
  void join(std::size_t id) {
    change([&](const Raft& raft) { return raft.voters_with(voter(id)); });
  }
  void leave(std::size_t id) {
    change([&](const Raft& raft) { return raft.voters_without(nodes_[id].key); });
  }
  // Its disk is lost; it comes back with an empty one. Only who does not vote may do so without harm.
  void exchange(std::size_t id) {
    const auto votes_on = [&](const Node& node) {
      return std::ranges::any_of(node.log, [&](const Entry& entry) {
        return entry.voters.has_value() && std::ranges::count(*entry.voters, nodes_[id].key, &Voter::key) > 0;
      });
    };
    if (id < first_voters_.size() || std::ranges::any_of(nodes_, votes_on)) return;
    crash(id);
    nodes_[id].cut(0);
    nodes_[id].durable = 0;
    nodes_[id].election = {};
    nodes_[id].key.directory = Uuid::from_halves(random_.next(), id + 1);
    start(id);
  }
  Voters voters() const { return nodes_[*leader()].raft->voters(); }
  // What must not happen, each once.
  const std::set<std::string>& violations() const { return violations_; }
  std::size_t changes() const { return changes_; }

  std::size_t committed() const { return committed_.size(); }
  Epoch epoch() const {
    Epoch highest = 0;
    for (const Node& node : nodes_)
      if (node.raft != nullptr) highest = std::max(highest, node.raft->epoch());
    return highest;
  }
  std::optional<std::size_t> leader() const {
    std::optional<std::size_t> found;
    for (std::size_t id = 0; id < nodes_.size(); ++id)
      if (nodes_[id].raft != nullptr && nodes_[id].raft->leads() && nodes_[id].raft->epoch() == epoch()) found = id;
    return found;
  }

  std::uint64_t loss_ppm = 0;
  std::int64_t slowest_ms = 3;

 private:
  struct Node {
    ReplicaKey key;
    std::unique_ptr<Raft> raft;  // null: down
    int life = 0;
    bool is_cut = false;
    Epoch led = 0;  // its first record is in the log
    std::vector<Entry> log;
    std::size_t checked = 0;           // entries that were compared with the committed ones
    Instant timer = Instant::never();  // the earliest that is set
    // On the disk:
    std::size_t durable = 0;
    ElectionState election;

    void cut(std::size_t end) {
      log.resize(end);
      checked = std::min(checked, end);
    }
  };

  Voter voter(std::size_t id) const { return {nodes_[id].key, {}, 0, 1}; }
  template <class Next>
  void change(Next next) {
    for (std::size_t id = 0; id < nodes_.size(); ++id) {
      Node& node = nodes_[id];
      if (node.raft == nullptr || !node.raft->leads() || node.led != node.raft->epoch()) continue;
      auto voters = next(*node.raft);
      if (!voters.has_value()) continue;
      node.raft->change_voters(*voters, now_);
      append(id, ++last_value_, std::move(*voters));
      ++changes_;
    }
  }

  static LogEnd end_of(const Node& node) {
    return {static_cast<Offset>(node.log.size()), node.log.empty() ? 0 : node.log.back().epoch};
  }
  void at(Instant when, std::function<void()> run) { events_.emplace(when, std::move(run)); }
  // On that node, if it lives on until then.
  void on(std::size_t id, std::int64_t ms, std::function<void(Raft&)> run) {
    at(after(now_, ms), [this, id, life = nodes_[id].life, run = std::move(run)] {
      if (nodes_[id].life != life || nodes_[id].raft == nullptr) return;
      run(*nodes_[id].raft);
      pump(id);
    });
  }
  // A message from one node to another; false: it was lost.
  bool send(std::size_t from, std::size_t to, std::function<void(Raft&)> arrive) {
    if (nodes_[to].raft == nullptr || nodes_[from].is_cut || nodes_[to].is_cut || random_.chance_ppm(loss_ppm))
      return false;
    on(to, random_.between(0, slowest_ms), std::move(arrive));
    return true;
  }

  void pump(std::size_t id) {
    Node& node = nodes_[id];
    for (;;) {
      auto output = node.raft->take_output();
      check(id);
      if (output.to_persist.has_value()) node.election = *output.to_persist;
      for (const VoteAsk& ask : output.votes) ask_vote(id, ask);
      for (const BeginAsk& ask : output.begins)
        send(id, static_cast<std::size_t>(ask.voter.id), [this, ask](Raft& raft) { raft.on_begin(ask, now_); });
      for (const EndAsk& ask : output.ends)
        send(id, static_cast<std::size_t>(ask.voter.id), [this, ask](Raft& raft) { raft.on_end(ask, now_); });
      if (output.to_append.has_value()) {
        const Epoch epoch = output.to_append->epoch;
        if (leaders_.try_emplace(epoch, id).first->second != id) violations_.insert("an epoch has two leaders");
        node.led = output.to_append->epoch;
        append(id, 0);
      }
      if (!output.to_persist.has_value()) break;
      node.raft->on_persisted(*output.to_persist, now_);
    }
    set_timer(id);
  }
  void set_timer(std::size_t id) {
    Node& node = nodes_[id];
    const Instant due = std::max(node.raft->next_deadline(), now_);
    if (node.timer <= due) return;
    node.timer = due;
    at(due, [this, id, &node] {
      if (node.timer != now_) return;
      node.timer = Instant::never();
      if (now_ < node.raft->next_deadline()) return set_timer(id);
      node.raft->tick(now_);
      pump(id);
    });
  }

  void ask_vote(std::size_t id, const VoteAsk& ask) {
    const auto voter = static_cast<std::size_t>(ask.voter.id);
    send(id, voter, [this, id, voter, ask](Raft& raft) {
      const VoteAnswer answer = raft.on_vote(ask, now_);
      // The vote is on the disk before the answer leaves.
      pump(voter);
      send(voter, id, [this, ask, answer](Raft& asker) { asker.on_vote_answer(ask, answer, now_); });
    });
    on(id, 60, [this, id, ask](Raft& raft) {
      if (raft.still_asks(ask)) ask_vote(id, ask);
    });
  }

  void append(std::size_t id, std::uint64_t value, std::optional<Voters> voters = std::nullopt) {
    Node& node = nodes_[id];
    node.log.push_back({node.raft->epoch(), value, std::move(voters)});
    node.raft->on_appended(static_cast<Offset>(node.log.size()));
    on(id, random_.between(0, 5), [this, id, end = node.log.size(), epoch = node.raft->epoch()](Raft& raft) {
      if (!raft.leads() || raft.epoch() != epoch) return;
      nodes_[id].durable = std::max(nodes_[id].durable, end);
      raft.on_durable(static_cast<Offset>(end));
    });
  }

  void fetch_soon(std::size_t id, std::int64_t ms) {
    on(id, ms, [this, id](Raft& raft) { fetch(id, raft); });
  }
  void fetch(std::size_t id, Raft& raft) {
    if (!raft.fetches()) return fetch_soon(id, 10);
    const NodeId known = raft.leader_in_reach();
    const std::size_t to = known == no_node ? random_.below(nodes_.size()) : static_cast<std::size_t>(known);
    if (to == id) return fetch_soon(id, 10);
    const bool is_down = nodes_[to].raft == nullptr;
    const FetchAsk ask = raft.next_fetch();
    auto answered = std::make_shared<bool>(false);
    const bool is_sent = send(id, to, [this, id, to, ask, answered](Raft& leader) {
      auto [answer, records] = read(id, to, leader, ask);
      pump(to);
      send(to, id, [this, id, ask, answered, answer, records](Raft& asker) {
        if (std::exchange(*answered, true)) return;
        take(id, asker, ask, answer, records);
        fetch_soon(id, random_.between(1, 10));
      });
    });
    if (is_down && !is_sent) raft.lose_leader(Raft::Loss::hang_up, now_);
    on(id, 100, [this, id, answered](Raft& asker) {
      if (std::exchange(*answered, true)) return;
      asker.lose_leader(Raft::Loss::silence, now_);
      fetch_soon(id, 5);
    });
  }

  std::pair<FetchAnswer, std::vector<Entry>> read(std::size_t id, std::size_t to, Raft& leader, const FetchAsk& ask) {
    const Node& node = nodes_[to];
    FetchAnswer answer;
    answer.leader = leader.leader();
    answer.epoch = leader.epoch();
    answer.high_watermark = leader.told_watermark().value_or(no_offset);
    if (!leader.leads() || ask.epoch != leader.epoch()) {
      answer.error = !leader.leads()              ? api::ErrorCode::not_leader_or_follower
                     : ask.epoch < leader.epoch() ? api::ErrorCode::fenced_leader_epoch
                                                  : api::ErrorCode::unknown_leader_epoch;
      return {answer, {}};
    }
    const auto offset = static_cast<std::size_t>(ask.end.offset);
    const auto ends_epoch = [&](std::size_t end) { return end == 0 ? 0 : node.log[end - 1].epoch; };
    if (offset > node.log.size() || ends_epoch(offset) != ask.end.epoch) {
      std::size_t end = node.log.size();
      while (end > 0 && node.log[end - 1].epoch > ask.end.epoch) --end;
      answer.diverging = LogEnd{static_cast<Offset>(end), ends_epoch(end)};
      return {answer, {}};
    }
    leader.on_fetch(nodes_[id].key, ask.end.offset, now_);
    answer.high_watermark = leader.told_watermark().value_or(no_offset);
    const auto told = static_cast<std::size_t>(std::max<Offset>(answer.high_watermark, 0));
    const std::size_t end = std::max(offset, leader.is_voter(nodes_[id].key) ? node.durable : told);
    return {answer, {node.log.begin() + ask.end.offset, node.log.begin() + static_cast<Offset>(end)}};
  }

  void take(std::size_t id, Raft& raft, const FetchAsk& ask, const FetchAnswer& answer,
            const std::vector<Entry>& records) {
    Node& node = nodes_[id];
    if (!raft.fetches() || !(raft.next_fetch().end == ask.end)) return;
    const auto verdict = raft.on_fetch_answer(answer, now_);
    if (!verdict.has_value()) {
      violations_.insert(verdict.error().text.substr(0, 40));
      return;
    }
    switch (verdict->step) {
      case Raft::Step::append:
        for (const Entry& entry : records) {
          if (entry.voters.has_value())
            raft.on_voters({static_cast<Offset>(node.log.size()), std::nullopt, entry.voters});
          node.log.push_back(entry);
        }
        break;
      case Raft::Step::cut: {
        std::size_t end = std::min(node.log.size(), static_cast<std::size_t>(verdict->to.offset));
        while (end > 0 && node.log[end - 1].epoch > verdict->to.epoch) --end;
        node.cut(end);
        break;
      }
      case Raft::Step::look_for_leader:
        raft.lose_leader(Raft::Loss::silence, now_);
        return;
      case Raft::Step::ask_again:
      case Raft::Step::snapshot:
        return;
    }
    node.durable = node.log.size();
    raft.on_log_end(end_of(node));
  }

  void check(std::size_t id) {
    Node& node = nodes_[id];
    const auto end = std::min<std::size_t>(static_cast<std::size_t>(node.raft->committed()), node.log.size());
    for (std::size_t& at = node.checked; at < end; ++at) {
      if (at == committed_.size()) committed_.push_back(node.log[at]);
      if (!(committed_[at] == node.log[at])) violations_.insert("what was committed is another record elsewhere");
    }
  }

  Random random_;
  Voters first_voters_;
  std::vector<Node> nodes_;
  std::multimap<Instant, std::function<void()>> events_;
  std::uint64_t last_value_ = 0;
  std::size_t changes_ = 0;
  Instant now_;
  std::map<Epoch, std::size_t> leaders_;
  std::vector<Entry> committed_;
  std::set<std::string> violations_;
};

void heal(Quorum& quorum, std::size_t size) {
  quorum.loss_ppm = 0;
  quorum.slowest_ms = 3;
  for (std::size_t id = 0; id < size; ++id) {
    quorum.isolate(id, false);
    quorum.start(id);
  }
  quorum.run_for(15'000);
}

// Everything at once, then a healed world. How often the voters changed.
std::size_t stir(Quorum& quorum, std::size_t size, Random& random) {
  quorum.loss_ppm = random.below(100'000);
  quorum.slowest_ms = random.between(1, 60);
  for (int step = 0; step < 100; ++step) {
    const std::size_t one = random.below(size);
    switch (random.below(12)) {
      case 0:
        quorum.crash(one);
        break;
      case 1:
      case 2:
        quorum.start(one);
        break;
      case 3:
        quorum.isolate(one, true);
        break;
      case 4:
      case 5:
        quorum.isolate(one, false);
        break;
      case 6:
        quorum.exchange(one);
        break;
      case 7:
      case 8:
        quorum.leave(one);
        break;
      default:
        quorum.join(one);
        break;
    }
    quorum.propose();
    quorum.run_for(random.between(1, 800));
  }
  heal(quorum, size);
  return quorum.changes();
}

}  // namespace

TEST_CASE("a quorum keeps what it committed through crashes, cuts and losses, and goes on behind them") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const std::size_t size = seed % 3 == 0 ? 5 : 3;
    Quorum quorum(size, seed);
    quorum.loss_ppm = random.below(200'000);
    quorum.slowest_ms = random.between(1, 60);
    for (int step = 0; step < 60; ++step) {
      const std::size_t victim = random.below(size);
      switch (random.below(6)) {
        case 0:
          quorum.crash(victim);
          break;
        case 1:
        case 2:
          quorum.start(victim);
          break;
        case 3:
          quorum.isolate(victim, true);
          break;
        default:
          quorum.isolate(victim, false);
          break;
      }
      quorum.propose();
      quorum.run_for(random.between(1, 800));
    }
    heal(quorum, size);
    CHECK(quorum.violations() == std::set<std::string>{});
    const std::size_t before = quorum.committed();
    quorum.propose();
    quorum.run_for(200);
    CHECK(quorum.committed() == before + 1);
  }
}

TEST_CASE("voters join and leave, the leader too, while nodes crash and wires break, and nothing committed is lost") {
  std::size_t changes = 0;
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const std::size_t voters = 1 + seed % 4, size = voters + 1 + seed % 3;
    Quorum quorum(voters, seed, size - voters);
    changes += stir(quorum, size, random);
    CHECK(quorum.violations() == std::set<std::string>{});
    REQUIRE(quorum.leader().has_value());
    const std::size_t before = quorum.committed();
    quorum.propose();
    quorum.run_for(200);
    CHECK(quorum.committed() == before + 1);
  }
  CHECK(changes > 150);
}

TEST_CASE("a quorum grows from one voter to five and shrinks to another one, with few elections") {
  Quorum quorum(1, 7, 4);
  quorum.run_for(1'000);
  for (std::size_t id = 1; id < 5; ++id) {
    quorum.join(id);
    quorum.run_for(300);
    REQUIRE(quorum.voters().size() == id + 1);
  }
  const Epoch epoch = quorum.epoch();
  quorum.run_for(20'000);
  CHECK(quorum.epoch() == epoch);
  for (std::size_t id = 0; id < 4; ++id) {
    quorum.leave(id);
    quorum.run_for(3'000);
    REQUIRE(quorum.voters().size() == 4 - id);
  }
  CHECK(quorum.leader() == 4);
  // The leaders that left made room for others; nobody else did.
  CHECK(quorum.epoch() <= epoch + 8);
  quorum.run_for(20'000);
  const std::size_t before = quorum.committed();
  quorum.propose();
  quorum.run_for(200);
  CHECK(quorum.committed() == before + 1);
}

TEST_CASE("a quorum that works elects nobody, and neither does one that comes back to it") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    Quorum quorum(3, seed);
    quorum.run_for(8'000);
    REQUIRE(quorum.leader().has_value());
    const Epoch epoch = quorum.epoch();
    const std::size_t other = (*quorum.leader() + 1) % 3;
    quorum.run_for(30'000);
    quorum.isolate(other, true);
    quorum.run_for(20'000);
    quorum.isolate(other, false);
    quorum.run_for(10'000);
    quorum.crash(other);
    quorum.run_for(10'000);
    quorum.start(other);
    quorum.run_for(10'000);
    CHECK(quorum.epoch() == epoch);
  }
}

TEST_CASE("a leader whose process dies is replaced within a second, in few epochs") {
  std::int64_t slowest = 0;
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    Quorum quorum(seed % 2 == 0 ? 3 : 5, seed);
    quorum.run_for(8'000);
    REQUIRE(quorum.leader().has_value());
    const std::size_t old = *quorum.leader();
    const Epoch epoch = quorum.epoch();
    quorum.crash(old);
    std::int64_t waited = 0;
    while (waited < 5'000 && (!quorum.leader().has_value() || quorum.epoch() == epoch)) {
      quorum.run_for(10);
      waited += 10;
    }
    slowest = std::max(slowest, waited);
    CHECK(quorum.epoch() <= epoch + 3);
  }
  CHECK(slowest <= 1'000);
}

}  // namespace highwater::raft
