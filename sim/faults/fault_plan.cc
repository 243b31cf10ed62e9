#include "faults/fault_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "checkers/leader_watch.h"
#include "checkers/progress.h"
#include "common/io/sim/fabric.h"
#include "common/io/sim/process.h"
#include "faults/replay_cut.h"
#include "faults/store_faults.h"

namespace highwater::sim {

namespace {

constexpr std::uint64_t all_space = 1ull << 40;
constexpr Duration recovery_time = Duration::from_seconds(8);  // of a node that was sick, until it is in sync again

}  // namespace

FaultPlan::FaultPlan(io::sim::World& world, const Scenario& scenario, Targets targets)
    : world_(&world), targets_(std::move(targets)), usual_delay_(world.fabric().conditions().delay_max) {
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    const std::uint64_t stream = 100 * static_cast<std::uint64_t>(scenario.faults[i].kind) + i;
    rules_.push_back(
        std::make_unique<Rule>(Rule{scenario.faults[i], world.stream(io::sim::Purpose::faults, stream), 1'000 * i}));
  }
}

void FaultPlan::start(Instant begin, Instant end) {
  end_ = end;
  for (auto& rule : rules_) {
    if (!rule->what.off) schedule(*rule, begin);
  }
}

void FaultPlan::schedule(Rule& rule, Instant from) {
  const Instant next = from + Duration::from_us(rule.what.every_us.draw(rule.random));
  if (next >= end_) return;
  world_->at(next, [this, &rule] {
    if (healed_) return;
    strike(rule);
    schedule(rule, world_->now());
  });
}

void FaultPlan::strike(Rule& rule) {
  const std::uint64_t strike_number = rule.next_strike++;
  if (only_.has_value() && !only_->contains(strike_number)) return;
  Random draws = rule.random.split(strike_number);
  const FaultRule& what = rule.what;
  const std::size_t number = draws.below(targets_.nodes.size());
  NodeHost& node = *targets_.nodes[number];
  const Duration lasts = Duration::from_us(what.for_us.draw(draws));
  strikes_.push_back(fmt::format("{} {:.3f} {} {}", strike_number, static_cast<double>(world_->now().nanoseconds) / 1e9,
                                 fault_name(what.kind), node.name()));
  switch (what.kind) {
    case FaultKind::kill:
      for (NodeHost* each : struck(number, what, draws)) each->kill(lasts);
      return;
    case FaultKind::kill_step:
      return node.kill_after_resumptions(static_cast<std::uint64_t>(what.amount.draw(draws)), lasts);
    case FaultKind::stop:
      for (NodeHost* each : struck(number, what, draws)) each->stop(lasts);
      return;
    case FaultKind::restart:
      return restart(node, lasts);
    case FaultKind::power:
      for (NodeHost* each : struck(number, what, draws)) each->power_cut(lasts);
      return;
    case FaultKind::power_in_replay:
      return cut_power_in_replay(*world_, node, lasts, end_, draws);
    case FaultKind::reset:
      world_->fabric().reset_one(node.machine(), draws);
      return;
    case FaultKind::refuse_quorum:
      world_->fabric().refuse(node.machine(), controller_port);
      return world_->at(world_->now() + lasts,
                        [this, &node] { world_->fabric().admit(node.machine(), controller_port); });
    case FaultKind::cut:
      return cut(node, what, draws);
    case FaultKind::slow_disk:
    case FaultKind::full_disk:
    case FaultKind::disk_error:
    case FaultKind::read_error:
    case FaultKind::dir_error:
      return disk(node, what, draws);
    case FaultKind::bit_rot:
      return rot(number, lasts, draws);
    case FaultKind::bit_flip:
      return flip(number, draws);
    case FaultKind::client_kill:
      return kill_client(what, lasts, draws);
    case FaultKind::clock:
      return jump(node.machine(), what.amount.draw(draws), lasts);
    case FaultKind::pause:
      expect_failover(number, lasts);
      for (NodeHost* each : struck(number, what, draws)) {
        if (io::sim::Process* process = each->process()) process->pause_until(world_->now() + lasts);
      }
      return;
    case FaultKind::cut_nodes:
    case FaultKind::isolate:
      return cut_nodes(number, what, draws);
    case FaultKind::delay:
      return delay(what, lasts, draws);
    case FaultKind::damage:
    case FaultKind::metadata_damage:
    case FaultKind::bad_block:
    case FaultKind::journal_damage:
      return damage(number, what, draws);
    case FaultKind::hung_syncs:
    case FaultKind::full_dir:
    case FaultKind::cut_listener:
      return sicken(number, what.kind, lasts, draws);
    case FaultKind::store_error:
    case FaultKind::slow_store:
    case FaultKind::hung_store:
    case FaultKind::store_damage:
    case FaultKind::store_loss:
    case FaultKind::own_store:
    case FaultKind::second_writer:
    case FaultKind::late_metadata:
    case FaultKind::foreign_claim:
      if (StoreFaults* store = targets_.workloads[number]->store_faults)
        store->begin(what.kind, node.name(), lasts, static_cast<std::uint64_t>(what.amount.draw(draws)));
      return;
  }
}

void FaultPlan::restart(NodeHost& node, Duration lasts) {
  // A node that has been told to stop still serves for a while.
  const bool is_last_one_back = restarted_ == nullptr || restarted_->starts() > starts_before_restart_;
  if (!is_last_one_back || missing_replica(targets_.nodes).has_value()) return strikes_.pop_back();
  restarted_ = &node;
  starts_before_restart_ = node.starts();
  node.stop(lasts);
}

void FaultPlan::expect_failover(std::size_t number, Duration lasts) {
  // Everything heals at the end.
  if (!targets_.watches.empty())
    targets_.watches[number]->expect_failover(*targets_.nodes[number], std::min(lasts, end_ - world_->now()));
}

void FaultPlan::jump(io::sim::Machine& machine, std::int64_t ms, Duration lasts) {
  machine.jump_wall_clock(ms);
  if (lasts == Duration{}) return;
  world_->at(world_->now() + lasts, [&machine, ms] { machine.jump_wall_clock(-ms); });
}

void FaultPlan::cut(NodeHost& node, const FaultRule& rule, Random& draws) {
  io::sim::Machine& client = *targets_.clients[draws.below(targets_.clients.size())];
  const std::uint64_t direction = draws.below(3);
  part(client, node.machine(), direction, Duration::from_us(rule.for_us.draw(draws)));
}

void FaultPlan::part(io::sim::Machine& one, io::sim::Machine& other, std::uint64_t direction, Duration lasts) {
  if (direction != 0) world_->fabric().cut(one, other);
  if (direction != 1) world_->fabric().cut(other, one);
  world_->at(world_->now() + lasts, [this, &one, &other] {
    world_->fabric().heal(one, other);
    world_->fabric().heal(other, one);
  });
}

void FaultPlan::cut_nodes(std::size_t number, const FaultRule& rule, Random& draws) {
  std::vector<NodeHost*> others;
  for (std::size_t i = 0; i < targets_.nodes.size(); ++i) {
    if (i != number && targets_.workloads[i] == targets_.workloads[number]) others.push_back(targets_.nodes[i]);
  }
  if (others.empty()) return;
  if (rule.kind == FaultKind::cut_nodes) others = {others[draws.below(others.size())]};
  const std::uint64_t direction = draws.below(3);
  const Duration lasts = Duration::from_us(rule.for_us.draw(draws));
  if (rule.kind == FaultKind::isolate) expect_failover(number, lasts);
  for (NodeHost* other : others) part(targets_.nodes[number]->machine(), other->machine(), direction, lasts);
}

void FaultPlan::delay(const FaultRule& rule, Duration lasts, Random& draws) {
  io::sim::NetworkConditions& network = world_->fabric().conditions();
  network.delay_max =
      std::max(Duration::from_ms(std::max<std::int64_t>(rule.amount.draw(draws), 1)), network.delay_min);
  world_->at(world_->now() + lasts, [this] { world_->fabric().conditions().delay_max = usual_delay_; });
}

// Without an amount one node, and nothing is drawn for it.
std::vector<NodeHost*> FaultPlan::struck(std::size_t first, const FaultRule& rule, Random& draws) {
  std::vector<NodeHost*> nodes = {targets_.nodes[first]};
  if (rule.amount.high <= 1) return nodes;
  const auto count = static_cast<std::size_t>(std::max<std::int64_t>(rule.amount.draw(draws), 1));
  for (std::size_t i = 1; i < std::min(count, targets_.nodes.size()); ++i) {
    nodes.push_back(targets_.nodes[(first + i) % targets_.nodes.size()]);
    strikes_.back() += " " + nodes.back()->name();
  }
  return nodes;
}

void FaultPlan::disk(NodeHost& node, const FaultRule& rule, Random& draws) {
  const Duration lasts = Duration::from_us(rule.for_us.draw(draws));
  const auto amount = static_cast<std::uint64_t>(rule.amount.draw(draws));
  io::sim::Disk& disk = node.machine().disk();
  if (rule.kind == FaultKind::slow_disk) {
    disk.conditions().slowness = static_cast<std::uint32_t>(std::max<std::uint64_t>(amount, 1));
    return world_->at(world_->now() + lasts, [&disk] { disk.conditions().slowness = 1; });
  }
  if (rule.kind == FaultKind::full_disk) {
    disk.conditions().capacity = disk.used() + amount;
    return world_->at(world_->now() + lasts, [&disk] { disk.conditions().capacity = all_space; });
  }
  disk.conditions().errors_under.clear();
  if (rule.kind == FaultKind::dir_error) {
    const std::vector<std::string>& roots = node.settings().log_dirs;
    if (roots.size() == 1) return;
    disk.conditions().errors_under = roots[1 + draws.below(roots.size() - 1)];
  }
  if (rule.kind == FaultKind::read_error) {
    disk.conditions().read_error_ppm = static_cast<std::uint32_t>(amount);
  } else {
    disk.conditions().sync_error_ppm = static_cast<std::uint32_t>(amount);
    disk.conditions().write_error_ppm = static_cast<std::uint32_t>(amount / 10);
  }
  world_->at(world_->now() + lasts, [this, &disk, &node] {
    disk.conditions().read_error_ppm = 0;
    disk.conditions().sync_error_ppm = 0;
    disk.conditions().write_error_ppm = 0;
    // Doubt fences a log for the life of its process (W11): only a new one serves it again.
    if (!healed_) node.kill(Duration::from_ms(200));
  });
}

void FaultPlan::rot(std::size_t node, Duration lasts, Random& draws) {
  const std::optional<RottenBit> bit = choose_bit(*targets_.nodes[node], draws);
  if (!bit.has_value()) return;
  bit->flip();
  targets_.workloads[node]->rotten.insert({bit->topic, bit->partition});
  rotten_.push_back(bit);
  world_->at(world_->now() + lasts, [this, number = rotten_.size() - 1] { repair(number); });
}

void FaultPlan::flip(std::size_t node, Random& draws) {
  std::vector<NodeHost*> peers;
  for (std::size_t i = 0; i < targets_.nodes.size(); ++i)
    if (i != node && targets_.workloads[i] == targets_.workloads[node]) peers.push_back(targets_.nodes[i]);
  const std::optional<RottenBit> bit = choose_repairable_bit(*targets_.nodes[node], peers, draws);
  if (!bit.has_value()) return;
  bit->flip();
  targets_.workloads[node]->rotten.insert({bit->topic, bit->partition});
}

void FaultPlan::damage(std::size_t node, const FaultRule& rule, const Random& draws) {
  Workload& workload = *targets_.workloads[node];
  std::vector<NodeHost*> nodes;
  for (std::size_t i = 0; i < targets_.nodes.size(); ++i)
    if (targets_.workloads[i] == &workload) nodes.push_back(targets_.nodes[i]);
  const auto victim =
      damages_.try_emplace(&workload, *world_, workload, std::move(nodes)).first->second.strike(rule, draws);
  if (!victim.has_value()) return strikes_.pop_back();
  strikes_.back().replace(strikes_.back().rfind(' ') + 1, std::string::npos, *victim);
}

std::optional<std::string> FaultPlan::unrepaired(const Workload& workload) const {
  const auto found = damages_.find(&workload);
  return found == damages_.end() ? std::nullopt : found->second.unrepaired();
}

void FaultPlan::sicken(std::size_t number, FaultKind kind, Duration lasts, Random& draws) {
  NodeHost& node = *targets_.nodes[number];
  // One sick node at a time, as `resumes` expects.
  if (world_->now() < next_sickness_) return strikes_.pop_back();
  next_sickness_ = world_->now() + lasts + recovery_time;
  expect_writes_to_resume(*world_, *targets_.workloads[number], kind, std::min(lasts, end_ - world_->now()));
  if (kind == FaultKind::cut_listener) {
    node.note("fault: nothing reaches the listener");
    world_->fabric().cut_port(node.machine(), broker_port);
    return world_->at(world_->now() + lasts,
                      [this, &node] { world_->fabric().heal_port(node.machine(), broker_port); });
  }
  io::sim::DiskConditions& conditions = node.machine().disk().conditions();
  std::string& under = kind == FaultKind::hung_syncs ? conditions.syncs_hang_under : conditions.full_under;
  const std::array<std::string, 3> folders = {"/", node.settings().log_dirs.front(), node.settings().metadata_log_dir};
  under = folders.at(draws.below(folders.size()));
  node.note(fmt::format("fault: {} under {}", fault_name(kind), under));
  world_->at(world_->now() + lasts, [&under] { under.clear(); });
}

// A log that was refused is opened again by a new process only.
void FaultPlan::repair(std::size_t number) {
  if (!rotten_[number].has_value()) return;
  rotten_[number]->turn_back();
  rotten_[number]->node->kill(Duration::from_ms(200));
  rotten_[number].reset();
}

void FaultPlan::kill_client(const FaultRule& rule, Duration lasts, Random& draws) {
  if (targets_.mortals.empty()) return;
  MortalClient& client = *targets_.mortals[draws.below(targets_.mortals.size())];
  client.kill_after_resumptions(static_cast<std::uint64_t>(rule.amount.draw(draws)), lasts);
}

void FaultPlan::heal() {
  for (std::size_t i = 0; i < rotten_.size(); ++i) repair(i);
  healed_ = true;
  for (auto& [workload, each] : damages_) each.end();
  for (MortalClient* client : targets_.mortals) client->no_more_lives();
  for (const Workload* workload : targets_.workloads)
    if (workload->store_faults != nullptr) workload->store_faults->heal();
  world_->fabric().heal_all();
  world_->fabric().conditions().delay_max = usual_delay_;
  for (NodeHost* node : targets_.nodes) {
    io::sim::DiskConditions& conditions = node->machine().disk().conditions();
    const bool doubt = conditions.sync_error_ppm > 0 || conditions.read_error_ppm > 0;
    conditions.slowness = 1;
    conditions.capacity = all_space;
    conditions.read_error_ppm = 0;
    conditions.sync_error_ppm = 0;
    conditions.write_error_ppm = 0;
    conditions.errors_under.clear();
    conditions.syncs_hang_under.clear();
    conditions.full_under.clear();
    if (io::sim::Process* process = node->process()) {
      process->pause_until(world_->now());
      process->let_live();
    }
    if (doubt) node->kill(Duration::from_ms(1));
    node->ensure_up();
  }
}

}  // namespace highwater::sim
