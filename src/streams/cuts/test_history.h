// A model database, its connector, two servers and views of three levels, which act in a seeded order.
#pragma once

#include <algorithm>
#include <array>
#include <deque>
#include <tuple>

#include "common/foundation/base/random.h"
#include "streams/cuts/cut_machine.h"

namespace highwater::streams::test_cuts {

inline constexpr std::int32_t partitions = 2;
inline constexpr std::int64_t clock_period_ms = 400;

using Rows = std::map<std::int64_t, std::int64_t>;
using Table = std::array<Rows, partitions>;
using Sums = std::array<std::int64_t, partitions>;  // of one task, for each partition of its output

// Mistakes of a driver, which the histories must find.
enum class Bug : std::uint8_t { none, states_repeats, takes_early_order, reads_newest_stop, keeps_no_results };
enum class Faults : std::uint8_t { none, all };

struct ModelStage {
  StageId id;
  StageShape shape;
  bool uses_clock = false;
  int slowness = 1;

  const std::string& output() const { return *shape.outputs.begin(); }
};

// The topics `a` and `b` are captured, and `plain` is not.
inline const std::vector<ModelStage>& model_stages() {
  const auto shape = [](std::map<std::string, std::string> inputs, const std::string& output) {
    return StageShape{partitions, 0, !output.contains('-'), std::move(inputs), {output}};
  };
  static const std::vector<ModelStage> stages{{{"left", 0}, shape({{"a", ""}}, "left-rows")},
                                              {{"left", 1}, shape({{"left-rows", "left"}, {"plain", ""}}, "left")},
                                              {{"right", 0}, shape({{"a", ""}, {"b", ""}}, "right"), false, 4},
                                              {{"both", 0}, shape({{"left", "left"}, {"right", "right"}}, "both")},
                                              {{"top", 0}, shape({{"both", "both"}}, "top-rows"), true},
                                              {{"top", 1}, shape({{"b", ""}, {"top-rows", "top"}}, "top")},
                                              {{"aside", 0}, shape({{"b", ""}}, "aside")}};
  return stages;
}

inline Sums sums_of(const ModelStage& stage, const std::map<std::string, Rows>& inputs, std::int64_t time) {
  Sums sums{stage.uses_clock ? time / clock_period_ms : 0};
  for (const auto& [topic, rows] : inputs)
    for (const auto& [key, value] : rows)
      sums.at((static_cast<std::size_t>(key) + topic.size()) % partitions) += value * (2 * key + topic.front() % 7 + 1);
  return sums;
}

class CutHistory {
 public:
  CutHistory(std::uint64_t seed, Faults faults, Bug bug = Bug::none) : random_(seed), faults_(faults), bug_(bug) {
    for (const ModelStage& stage : model_stages())
      for (std::int32_t partition = 0; partition < partitions; ++partition)
        tasks_.push_back({.stage = &stage, .partition = partition, .server = pick(2)});
    states_.insert(database_);
    state_ends();
    for (Server& server : servers_) start(server);
    paused_ = "aside";
  }

  std::string violation;  // the first
  int answers = 0;

  void run(int steps) {
    for (int step = 0; step < steps && violation.empty(); ++step) {
      ++now_;
      if (chance(30)) commit_transaction();
      if (chance(5)) capture();
      if (chance(80)) topics_["plain"].at(pick(partitions)).emplace_back(pick(3), now_);
      if (faults_ == Faults::all && chance(60)) inject_fault();
      if (chance(15)) read();
      work();
    }
  }

  // Without further faults and input, all views must come to the last state.
  void settle() {
    paused_.clear();
    for (Server& server : servers_)
      if (!server.is_alive) start(server);
    for (int step = 0; step < 20'000 && violation.empty(); ++step) {
      capture();
      work();
      if (step % 16 == 0 && is_current()) return check_read(servers_[0], all_results());
    }
    fail("the views have not caught up");
  }

  // How long ago an input of the cut that these views share has changed.
  std::int64_t age_of(std::span<const ResultId> results) const {
    const std::optional<SharedCut> shared = reference_.newest_shared(results);
    return shared ? now_ - std::min(shared->outdated_at, now_) : max_time;
  }

 private:
  using Change = std::pair<std::int64_t, std::int64_t>;
  using Database = std::map<std::string, Table>;
  struct LoggedChange {
    std::string topic;
    std::size_t partition;
    Change change;
    bool ends_transaction;
  };
  struct Moment {
    Ends ends;
    std::int64_t time = 0;
  };
  struct Server {
    bool is_alive = false;
    CutMachine machine;
    std::size_t position = 0;  // in the log
    std::int64_t sender = 0;
    std::int64_t sequence = 0;
    std::int64_t applied = 0;
    std::int64_t advanced = 0;
    std::deque<CutReport> outbox;  // it may still arrive after a crash
    std::size_t statement = 0;
    Ends ends;  // stated and observed
  };
  struct TaskState {
    std::map<std::string, std::int64_t> positions;
    std::map<std::string, Rows> inputs;
    std::int64_t time = 0;
    Sums result = {};
    Cut whole;
  };
  struct ModelTask {
    const ModelStage* stage = nullptr;
    std::int32_t partition = 0;
    std::size_t server = 0;
    TaskState committed = {};
    // These are lost when the task moves.
    TaskState state = {};
    std::map<CutNumber, Sums> snapshots = {};
    std::int64_t epoch = -1;
    std::int64_t join = 0;
    std::shared_ptr<const CutOrder> order = {};
    bool is_reading = false;
    bool must_report = false;
  };

  std::size_t pick(std::size_t count) { return random_.below(count); }
  bool chance(std::size_t one_in) { return pick(one_in) == 0; }
  void fail(const std::string& text) {
    if (violation.empty()) violation = text;
  }
  TopicEnds ends_of(const std::string& topic) {
    TopicEnds ends{topic};
    for (const auto& records : topics_[topic]) ends.offsets.push_back(std::ssize(records));
    return ends;
  }

  // -- The database and its connector --

  void commit_transaction() {
    for (std::size_t left = 1 + pick(3); left-- > 0;) {
      const LoggedChange& logged = changes_.emplace_back(chance(2) ? "a" : "b", pick(partitions),
                                                         Change(pick(3), now_ + std::ssize(changes_)), left == 0);
      database_[logged.topic].at(logged.partition)[logged.change.first] = logged.change.second;
    }
    states_.insert(database_);
  }
  void state_ends() { statements_.push_back({{"a", ends_of("a")}, {"b", ends_of("b")}}); }
  void capture() {
    if (sent_ == changes_.size()) return;
    const LoggedChange& logged = changes_[sent_++];
    topics_[logged.topic].at(logged.partition).push_back(logged.change);
    if (logged.ends_transaction && (sent_ >= repeats_end_ || bug_ == Bug::states_repeats)) state_ends();
  }

  // -- Faults --

  void restart_task(ModelTask& task, std::size_t server) {
    task = {task.stage, task.partition, server, task.committed, task.committed};
    task.snapshots[task.state.whole.number] = task.state.result;
  }
  void inject_fault() {
    const std::size_t server = pick(2);
    const std::size_t kind = pick(8);
    if (kind == 0) {
      repeats_end_ = changes_.size();
      sent_ -= std::min(sent_, pick(12));
    } else if (kind == 1) {
      servers_.at(server).is_alive = false;
      if (chance(2)) servers_.at(server).outbox.clear();
      for (ModelTask& task : tasks_)
        if (task.server == server) restart_task(task, chance(4) ? server : 1 - server);
    } else if (kind == 2) {
      paused_ = chance(2) ? "" : model_stages()[pick(model_stages().size())].id.application;
    } else if (kind < 5 && !servers_.at(server).is_alive) {
      start(servers_.at(server));
    } else {
      restart_task(tasks_[pick(tasks_.size())], server);
    }
  }

  // -- Servers, as CutLog --

  void append(const CutReport& report) {
    const std::optional<CutReport> decoded = CutReport::decode(report.encode());
    if (decoded != report) return fail("a report has changed in the log");
    log_.push_back(report);
    reference_.apply(report, std::ssize(log_));
    if (const std::string broken = reference_.broken_invariant(); !broken.empty()) fail(broken);
    if (!moments_.empty() && moments_.rbegin()->first > reference_.newest().number) fail("cut numbers have gone back");
    Moment moment{moments_.empty() ? Ends() : moments_.rbegin()->second.ends, reference_.newest().time};
    for (const char* topic : {"a", "b", "plain"})
      if (const TopicEnds* ends = reference_.ends_at(topic, "", reference_.newest().number))
        moment.ends[topic].merge(*ends);
    moments_.emplace(reference_.newest().number, std::move(moment));
  }
  void start(Server& server) {
    ++now_;
    server = {.is_alive = true,
              .position = log_.size(),
              .sender = now_,
              .outbox = server.outbox,
              .statement = statements_.size(),
              .ends = statements_.back()};
    append({.kind = CutReport::Kind::reset, .time = now_});
  }
  std::int64_t send(Server& server, CutReport report) const {
    report.time = now_;
    report.newest = server.machine.newest().number;
    report.sender = server.sender;
    report.sequence = ++server.sequence;
    server.outbox.push_back(std::move(report));
    return server.sequence;
  }
  void advance(Server& server) const {
    CutReport report{.epoch = server.machine.epoch()};
    for (const auto& [topic, ends] : server.ends)
      if (!server.machine.cut_covering(topic, ends)) report.ends[topic] = ends;
    if (!report.ends.empty() || server.machine.next_due() <= now_) server.advanced = send(server, std::move(report));
  }
  void serve(Server& server) {
    for (std::size_t left = pick(4); left > 0 && !server.outbox.empty(); --left, server.outbox.pop_front())
      append(server.outbox.front());
    if (!server.is_alive) return;
    if (faults_ == Faults::all && (now_ / 200 + server.sender) % 5 == 0 && !paused_.empty()) return;  // it lags
    for (std::size_t left = pick(8); left > 0 && server.position < log_.size(); --left) {
      const CutReport& report = log_[server.position++];
      if (report.sender == server.sender) server.applied = report.sequence;
      for (const char* topic : {"a", "b"})
        if (const TopicEnds* ends = server.machine.ends_at(topic, "", server.machine.newest().number);
            ends != nullptr && report.kind == CutReport::Kind::reset)
          server.ends[topic].merge(*ends);
      server.machine.apply(report, static_cast<std::int64_t>(server.position));
    }
    if (server.statement < statements_.size() && chance(2))
      for (const auto& [topic, ends] : statements_[server.statement++]) server.ends[topic].merge(ends);
    if (server.machine.epoch() >= 0 && server.applied >= server.advanced) advance(server);
  }

  // -- Tasks, as Worker --

  void work() {
    if (chance(2)) serve(servers_.at(pick(2)));
    for (int left = 4; left > 0; --left)
      if (ModelTask& task = tasks_[pick(tasks_.size())]; chance(static_cast<std::size_t>(task.stage->slowness)))
        step(task);
  }
  CutReport report_of(CutReport::Kind kind, const ModelTask& task) const {
    return {.kind = kind, .epoch = task.epoch, .stage = task.stage->id, .tasks = {task.partition}};
  }
  void join(ModelTask& task, Server& server) {
    task.epoch = server.machine.epoch();
    task.order = nullptr;
    task.is_reading = task.must_report = false;
    CutReport report = report_of(CutReport::Kind::join, task);
    report.shape = task.stage->shape;
    report.cut = task.state.whole;
    advance(server);
    task.join = send(server, std::move(report));
  }
  void step(ModelTask& task) {
    Server& server = servers_.at(task.server);
    if (!server.is_alive || server.machine.epoch() < 0) return;
    const ModelStage& stage = *task.stage;
    if (stage.shape.inputs.contains("plain")) {
      server.ends["plain"].id = "plain";
      server.ends["plain"].raise(task.partition, ends_of("plain").of(task.partition));
    }
    if (task.epoch != server.machine.epoch()) return join(task, server);
    if (server.applied < task.join && bug_ != Bug::takes_early_order) return;
    if (task.must_report) return report(task, server);
    if (stage.id.application == paused_) return;
    if (auto order = server.machine.order_of(stage.id); order && order != task.order) {
      task.order = std::move(order);
      task.is_reading = true;
      task.state.time = std::max(task.state.time, task.order->cut.time);
    }
    if (task.is_reading) process(task);
  }
  void process(ModelTask& task) {
    bool is_read = true;
    for (const auto& [topic, writer] : task.stage->shape.inputs) {
      const std::int64_t end = task.order->ends.contains(topic) ? task.order->ends.at(topic).of(task.partition) : 0;
      std::int64_t& position = task.state.positions[topic];
      if (position > end) fail("an order ends before the position of a task");
      for (std::size_t left = pick(12); left > 0 && position < end; --left) {
        const Change& change =
            topics_[topic].at(static_cast<std::size_t>(task.partition))[static_cast<std::size_t>(position++)];
        task.state.inputs[topic][change.first] = change.second;
      }
      is_read = is_read && position >= end;
    }
    if (!is_read && !chance(2)) return;
    if (is_read || !task.stage->shape.is_last || bug_ == Bug::keeps_no_results) write(task);
    if (is_read) {
      task.state.whole = task.order->cut;
      task.snapshots[task.order->cut.number] = task.state.result;
      task.is_reading = false;
      task.must_report = true;
    }
    task.committed = task.state;
  }
  void write(ModelTask& task) {
    const Sums sums = sums_of(*task.stage, task.state.inputs, task.state.time);
    if (task.stage->shape.is_last && sums != expected(*task.stage, task.partition, task.order->cut.number))
      fail("a topic has got a row that was never true");
    for (std::size_t partition = 0; partition < partitions; ++partition)
      if (sums.at(partition) != task.state.result.at(partition))
        topics_[task.stage->output()].at(partition).emplace_back(task.partition, sums.at(partition));
    task.state.result = sums;
  }
  void report(ModelTask& task, Server& server) {
    CutReport report = report_of(CutReport::Kind::finish, task);
    report.cut = task.order->cut;
    report.ends[task.stage->output()] = ends_of(task.stage->output());
    if (task.stage->uses_clock) report.due = (task.state.time / clock_period_ms + 1) * clock_period_ms;
    send(server, std::move(report));
    task.must_report = false;
  }

  // -- Readers --

  Rows source_rows(const std::string& topic, std::int32_t partition, const Moment& moment) {
    Rows rows;
    const std::int64_t end = moment.ends.contains(topic) ? moment.ends.at(topic).of(partition) : 0;
    for (const Change& change :
         std::span(topics_[topic].at(static_cast<std::size_t>(partition))).first(static_cast<std::size_t>(end)))
      rows[change.first] = change.second;
    return rows;
  }
  // From the sources alone. Their ends never go back, so neither does a session that asks for no earlier cut.
  Sums expected(const ModelStage& stage, std::int32_t partition, CutNumber number) {
    const auto& [first, moment] = *std::prev(moments_.upper_bound(number));
    if (const auto known = expected_.find({&stage, partition, first}); known != expected_.end()) return known->second;
    std::map<std::string, Rows> inputs;
    for (const auto& [topic, writer] : stage.shape.inputs) {
      const auto from = std::ranges::find(model_stages(), topic, &ModelStage::output);
      if (writer.empty()) inputs[topic] = source_rows(topic, partition, moment);
      for (std::int32_t task = 0; !writer.empty() && task < partitions; ++task)
        inputs[topic][task] = expected(*from, task, number).at(static_cast<std::size_t>(partition));
    }
    return expected_[{&stage, partition, first}] = sums_of(stage, inputs, moment.time);
  }
  void check_committed(CutNumber number) {
    Database state;
    for (const char* topic : {"a", "b"})
      for (std::int32_t partition = 0; partition < partitions; ++partition)
        if (Rows rows = source_rows(topic, partition, std::prev(moments_.upper_bound(number))->second); !rows.empty())
          state[topic].at(static_cast<std::size_t>(partition)) = std::move(rows);
    if (!states_.contains(state)) fail("a cut has a state that the database has not committed");
  }
  static std::vector<ResultId> all_results() { return {{"left"}, {"right"}, {"both"}, {"top"}, {"aside"}}; }
  void read() {
    std::vector<ResultId> results = all_results();
    for (ResultId& result : results) std::swap(result, results[pick(results.size())]);
    results.resize(1 + pick(3));
    if (const Server& server = servers_.at(pick(2)); server.is_alive) check_read(server, results);
  }
  void check_read(const Server& server, const std::vector<ResultId>& results) {
    const std::optional<SharedCut> shared = server.machine.newest_shared(results);
    if (!shared) return;
    check_committed(shared->number);
    for (std::size_t index = 0; index < results.size(); ++index) {
      for (const ModelTask& task : tasks_) {
        if (task.stage->output() != results[index].application || task.snapshots.empty()) continue;
        const auto snapshot = bug_ == Bug::reads_newest_stop ? std::prev(task.snapshots.end())
                                                             : task.snapshots.find(shared->stops[index]);
        if (snapshot == task.snapshots.end()) continue;
        ++answers;
        for (const CutNumber number : {shared->since.number, shared->number})
          if (snapshot->second != expected(*task.stage, task.partition, number)) fail("a read is not that of its cut");
      }
    }
  }
  bool is_current() {
    const CutMachine& machine = servers_[0].machine;
    const std::optional<SharedCut> shared = machine.newest_shared(all_results());
    const auto is_covered = [&](const char* topic) { return machine.cut_covering(topic, ends_of(topic)).has_value(); };
    const auto has_stop = [&](const ModelTask& task) {
      const std::array result{ResultId{task.stage->id.application}};
      return !task.stage->shape.is_last ||
             task.snapshots.contains(machine.newest_shared(result).value_or(*shared).stops[0]);
    };
    return sent_ == changes_.size() && shared && shared->outdated_at == max_time &&
           std::ranges::all_of(std::array{"a", "b", "plain"}, is_covered) && std::ranges::all_of(tasks_, has_stop);
  }

  Random random_;
  Faults faults_;
  Bug bug_;
  std::int64_t now_ = 1;
  Database database_;
  std::set<Database> states_;
  std::vector<LoggedChange> changes_;
  std::size_t sent_ = 0;
  std::size_t repeats_end_ = 0;
  std::vector<Ends> statements_;
  std::map<std::string, std::array<std::vector<Change>, partitions>> topics_;
  std::vector<CutReport> log_;
  CutMachine reference_;
  std::map<CutNumber, Moment> moments_;
  std::map<std::tuple<const ModelStage*, std::int32_t, CutNumber>, Sums> expected_;
  std::array<Server, 2> servers_;
  std::vector<ModelTask> tasks_;
  std::string paused_;
};

}  // namespace highwater::streams::test_cuts
