#include "cli/balance/balance.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>

#include "cli/balance/cancel.h"
#include "client/admin/configs.h"
#include "client/admin/nodes.h"
#include "client/balance/execution.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/service_topics.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

using balance::bytes_text;

constexpr std::array balance_rules = {
    server_rule,
    config_rule,
    output_rule,
    ArgumentRule{"--execute", "", Takes::nothing, Need::none,
                 "Execute the plan. Without this option, nothing is changed."},
    ArgumentRule{"--drain", "", Takes::text, Need::none, "Move all replicas off these brokers (comma-separated ids)."},
    ArgumentRule{"--cancel", "", Takes::nothing, Need::none,
                 "Cancel the moves that balancing has started, and remove their throttle."},
    ArgumentRule{
        "--throttle", "", Takes::long_integer, Need::none,
        "Replication throttle per broker, in bytes per second on top of the rate of new writes (default: 52428800)."},
    ArgumentRule{"--max-disk-percent", "", Takes::integer, Need::none,
                 "Maximum disk usage of a broker, in percent (default: 90)."},
    ArgumentRule{"--dead-broker-seconds", "", Takes::integer, Need::none,
                 "Seconds to wait for a destination broker that is down (default: 600)."},
    ArgumentRule{"--sample-seconds", "", Takes::integer, Need::none,
                 "Seconds to measure the traffic (default: 2); 0 ignores traffic."}};
constexpr ProgramRule balance_program{"highwater balance",
                                      "Spreads replicas and leaders evenly over racks and brokers.\n"
                                      "highwater balance --execute",
                                      balance_rules,
                                      {}};

constexpr Duration poll_interval = Duration::from_ms(250);
constexpr Duration report_interval = Duration::from_seconds(2);
constexpr Duration stall_time = Duration::from_seconds(60);
constexpr std::int32_t default_sample_seconds = 2;
constexpr std::size_t listed_moves_max = 20;

struct BalanceOptions {
  std::set<NodeId> drained;
  std::int64_t throttle = 0;
  std::int32_t disk_percent_max = 0;
  std::int32_t sample_seconds = 0;
  Duration dead_after;
  bool executes = false;
  bool cancels = false;
  bool has_throttle = false;
};

Outcome<BalanceOptions> read_options(const Arguments& arguments) {
  BalanceOptions options{{},
                         arguments.long_integer("--throttle").value_or(balance::default_throttle),
                         arguments.integer("--max-disk-percent").value_or(balance::default_disk_percent_max),
                         arguments.integer("--sample-seconds").value_or(default_sample_seconds),
                         balance::default_dead_after,
                         arguments.has("--execute"),
                         arguments.has("--cancel"),
                         arguments.has("--throttle")};
  if (const auto seconds = arguments.integer("--dead-broker-seconds")) {
    if (*seconds < 1) return terse("--dead-broker-seconds must be at least 1.");
    options.dead_after = Duration::from_seconds(*seconds);
  }
  if (options.cancels && (options.executes || arguments.has("--drain")))
    return terse("--cancel takes effect immediately and cannot be combined with --execute or --drain.");
  if (options.throttle < 1024) return terse("--throttle must be at least 1024 bytes per second.");
  if (options.disk_percent_max < 0 || options.disk_percent_max > 100)
    return terse("--max-disk-percent must be from 0 to 100.");
  if (options.sample_seconds < 0 || options.sample_seconds > 3600)
    return terse("--sample-seconds must be from 0 to 3600.");
  for (const std::string& list : arguments.values("--drain")) {
    for (std::size_t start = 0; start <= list.size();) {
      const std::size_t end = std::min(list.find(',', start), list.size());
      const auto id = whole_number<NodeId>(std::string_view(list).substr(start, end - start));
      if (!id || *id < 0)
        return terse(fmt::format("--drain takes broker ids such as 4 or 4,5, not '{}'.", shown(list)));
      options.drained.insert(*id);
      start = end + 1;
    }
  }
  return options;
}

std::string change_text(const std::string& before, const std::string& after) {
  return before == after ? before : fmt::format("{} -> {}", before, after);
}

std::string broker_table(const balance::Plan& plan) {
  const auto rate = [](const balance::Load& load) {
    return bytes_text(static_cast<std::int64_t>(load.leader_traffic + 0.5)) + "/s";
  };
  std::vector<nlohmann::ordered_json> rows;
  for (const auto& [broker, before, after] : plan.brokers)
    rows.push_back({{"broker", broker.id},
                    {"rack", broker.rack.empty() ? "-" : broker.rack},
                    {"size", change_text(bytes_text(before.bytes), bytes_text(after.bytes))},
                    {"replicas", change_text(std::to_string(before.replicas), std::to_string(after.replicas))},
                    {"leaders", change_text(std::to_string(before.leaders), std::to_string(after.leaders))},
                    {"writes_to_leaders", change_text(rate(before), rate(after))}});
  return rows_text(rows, Output::table);
}

// The largest first. Internal topics have many small partitions, which would hide those of the applications.
void print_moves(std::vector<balance::Move> moves) {
  const auto is_internal = [](const balance::Move& move) { return api::holds_platform_state(move.partition.topic); };
  std::int64_t internal_bytes = 0;
  for (const balance::Move& move : moves) internal_bytes += is_internal(move) ? move.bytes_to_copy() : 0;
  const std::size_t internal_count = std::erase_if(moves, is_internal);
  std::multimap<std::int64_t, const balance::Move*, std::greater<>> by_size;
  for (const balance::Move& move : moves) by_size.emplace(move.bytes_to_copy(), &move);
  std::vector<nlohmann::ordered_json> rows;
  for (const auto& [bytes, move] : by_size | std::views::take(listed_moves_max))
    rows.push_back({{"partition", move->partition.text()},
                    {"replicas", fmt::format("{} -> {}", fmt::join(move->from, ","), fmt::join(move->to, ","))},
                    {"copies", bytes_text(bytes)}});
  write_out(rows_text(rows, Output::table));
  if (moves.size() > rows.size()) say("and {} more; --output json lists all\n", moves.size() - rows.size());
  if (internal_count > 0)
    say("Partitions of internal topics: {}, with {} to copy.\n", internal_count, bytes_text(internal_bytes));
}

void print_plan(const balance::Plan& plan) {
  say("{}\n", broker_table(plan));
  print_moves(plan.moves);
  if (!plan.moves.empty()) write_out("\n");
  for (const std::string& note : plan.notes) say("{}\n", note);
  if (plan.is_empty()) write_out("Nothing to move.\n");
  if (!plan.moves.empty())
    say("Partitions to reassign: {}. To copy: {}.\n", plan.moves.size(), bytes_text(plan.bytes_to_copy()));
  if (!plan.elections.empty()) say("Partitions that return to their preferred leader: {}.\n", plan.elections.size());
}

void pause_session(Session& session) {
  session.wait(session.reactor().sleep_until(session.reactor().now() + poll_interval));
}

// Each once, until it has been available again.
void name_unavailable(const balance::Replicas& unavailable, balance::Replicas& named) {
  for (const NodeId id : unavailable)
    if (!balance::names(named, id))
      complain(
          "Waiting for broker {0}, which is down or whose new replicas are offline. To continue without it, interrupt "
          "this command and run it again with --drain {0} --execute.\n",
          id);
  named = unavailable;
}

Outcome<void> change_throttle(Session& session, const balance::ThrottleConfigs& configs,
                              const BalanceOptions& options) {
  const auto cluster =
      session.call("describeLogDirs", balance::survey(session.admin(), Duration::from_seconds(options.sample_seconds)));
  if (!cluster) return std::unexpected(cluster.error());
  std::vector<balance::Move> moves;
  for (const balance::Partition& each : cluster->partitions)
    if (!each.origin.empty()) moves.push_back({each.name, each.origin, each.replicas, each.bytes, each.traffic});
  const std::int64_t rate = balance::rate_with_writes(options.throttle, moves);
  balance::ConfigEdits edits = balance::rate_edits(configs, rate, balance::Owner::manual);
  if (moves.empty() || edits.cluster.empty()) return {};
  const auto changed =
      session.call("incrementalAlterConfigs", balance::edit_configs(session.admin(), std::move(edits)));
  if (changed)
    complain("The throttle of the running reassignments is now {}/s, which includes an allowance for new writes.\n",
             bytes_text(rate));
  return changed;
}

// Reassignments of the controller, the console or an earlier run end by themselves. Others may be part of something
// larger, which their operator should finish first.
Outcome<void> wait_for_running_moves(Session& session, const BalanceOptions& options) {
  auto running = session.call("listPartitionReassignments", balance::running_moves(session.admin()));
  if (!running) return std::unexpected(running.error());
  if (running->empty()) return {};
  const auto configs = session.call("describeConfigs", balance::read_throttles(session.admin(), {}));
  if (!configs) return std::unexpected(configs.error());
  if (balance::marks_in(configs->cluster).empty())
    return terse(
        fmt::format("{} is being reassigned. Wait for the reassignment to finish, or cancel it; nothing was moved.",
                    running->front().move.partition.text()));
  complain("Waiting for the reassignments in progress{}: {}.\n",
           options.has_throttle ? "" : ", which keep their throttle", running->size());
  const auto claimed =
      session.call("incrementalAlterConfigs", balance::edit_configs(session.admin(), balance::claim_edits()));
  if (!claimed) return claimed;
  if (options.has_throttle) {
    if (const Outcome<void> changed = change_throttle(session, *configs, options); !changed) return changed;
  }
  balance::Absences absences(options.dead_after);
  balance::Replicas named;
  while (running && !running->empty()) {
    name_unavailable(balance::unavailable_destinations(*running), named);
    if (const auto dead = absences.update(named, session.reactor().now()))
      return terse(
          fmt::format("Reassignments have waited {} s for broker {}. Start or drain it, or cancel them with "
                      "--cancel; nothing was moved.",
                      options.dead_after.ms() / 1000, *dead));
    pause_session(session);
    running = session.call("listPartitionReassignments", balance::running_moves(session.admin()));
  }
  if (!running) return std::unexpected(running.error());
  return {};
}

// Rates that an operator has set take precedence over --throttle.
void warn_of_other_rates(Session& session, const balance::Plan& plan) {
  std::set<admin::ConfigResource> resources = {{admin::ConfigKind::broker, ""}};
  for (const balance::BrokerPlan& each : plan.brokers)
    if (each.broker.is_up) resources.insert({admin::ConfigKind::broker, std::to_string(each.broker.id)});
  for (const auto& [resource, entries] : session.wait(admin::describe_configs(session.admin(), resources))) {
    if (!entries) continue;
    const bool is_default = resource.name.empty();
    balance::Configs set;
    for (const admin::ConfigEntry& entry : *entries)
      if (entry.source == (is_default ? api::ConfigSource::all_brokers : api::ConfigSource::this_broker))
        set[entry.name];
    if (!balance::marks_in(set).empty()) continue;
    for (const std::string_view key : {balance::leader_rate_key, balance::follower_rate_key})
      if (set.contains(key))
        complain("{} is set for {}, and applies instead of --throttle.\n", key,
                 is_default ? "all brokers" : "broker " + resource.name);
  }
}

void cordon(Session& session, const balance::Plan& plan) {
  for (const auto& [id, status] : session.wait(balance::cordon_leaving_brokers(session.admin(), plan))) {
    if (status) {
      complain("Broker {} is cordoned. To use it again, delete its cordoned.log.dirs with highwater configs.\n", id);
    } else {
      complain("Broker {} could not be cordoned and may get new replicas: {}\n", id,
               session.refusal(status.error(), "incrementalAlterConfigs").text);
    }
  }
}

class ProgressLines {
 public:
  explicit ProgressLines(Instant now) : printed_(now), changed_(now) {}

  void update(const balance::Progress& progress, Instant now) {
    if (progress != last_) changed_ = now;
    name_unavailable(progress.unavailable, named_);
    const bool is_stalled = now - changed_ >= stall_time;
    if (now - printed_ < (progress != last_ ? report_interval : stall_time)) return;
    print(progress);
    if (is_stalled && progress.unavailable.empty())
      complain(
          "No progress for {} s; highwater status shows whether a broker is down. If the write rate has increased, "
          "interrupt this command and run it with a higher --throttle.\n",
          (now - changed_).ms() / 1000);
    printed_ = now;
    last_ = progress;
  }
  static void print(const balance::Progress& progress) {
    complain("{} of {} partitions, {} of {}{}\n", progress.moves_done, progress.moves, bytes_text(progress.bytes_done),
             bytes_text(progress.bytes), progress.awaited > 0 ? "; waiting for other reassignments" : "");
  }

 private:
  balance::Progress last_;
  balance::Replicas named_;
  Instant printed_;
  Instant changed_;
};

Outcome<void> execute(Session& session, const balance::Plan& plan, const BalanceOptions& options) {
  if (plan.bytes_to_copy() > 0) warn_of_other_rates(session, plan);
  cordon(session, plan);
  balance::Execution execution(session.admin(), plan, options.throttle, options.dead_after);
  ProgressLines lines(session.reactor().now());
  for (;; pause_session(session)) {
    const Outcome<bool> is_complete = session.call("alterPartitionReassignments", execution.step());
    if (!is_complete) return std::unexpected(is_complete.error());
    if (*is_complete) break;
    lines.update(execution.progress(), session.reactor().now());
  }
  if (!plan.moves.empty()) ProgressLines::print(execution.progress());
  return {};
}

// The plan evens nothing out while a broker with replicas is down, and one that fails later does not get its leaders.
Outcome<void> check_brokers_are_up(Session& session, const balance::Plan& plan) {
  auto cluster =
      session.call("describeCluster", admin::describe_cluster(session.admin(), admin::FencedBrokers::include));
  // Brokers before Kafka 4.0 do not list the fenced ones.
  if (!cluster) cluster = session.call("describeCluster", admin::describe_cluster(session.admin()));
  HW_TRY(cluster);
  const auto is_up = [&](NodeId id) {
    return std::ranges::any_of(cluster->nodes,
                               [id](const admin::Node& node) { return node.id == id && !node.is_fenced; });
  };
  for (const auto& [broker, before, after] : plan.brokers)
    if (after.replicas > 0 && (!broker.is_up || !is_up(broker.id)))
      return terse(
          fmt::format("The cluster is not balanced, because broker {0} was down. Run this command again when the "
                      "broker is back, or move its replicas away with --drain {0} --execute.",
                      broker.id));
  // It may have been drained and stopped for good.
  for (const admin::Node& node : cluster->nodes)
    if (node.is_fenced) complain("Broker {} is down, so it got no replicas.\n", node.id);
  return {};
}

Outcome<void> check_balanced(Session& session, const balance::Plan& plan, const balance::Cluster& before) {
  HW_TRY(check_brokers_are_up(session, plan));
  const std::string shortfall = balance::shortfall_of(plan, before);
  if (shortfall.empty()) return {};
  return terse(fmt::format("The cluster is not balanced, because {}.", shortfall));
}

// Empty if the brokers have no replica.
std::string replica_left_on(const std::set<NodeId>& brokers, const admin::Metadata& metadata) {
  for (const auto& [name, topic] : metadata.topics) {
    if (!topic) continue;
    for (const admin::PartitionDescription& partition : topic->partitions)
      for (const NodeId id : partition.replicas)
        if (brokers.contains(id))
          return fmt::format("Broker {} still has a replica of {}-{}", id, name, partition.index);
  }
  return {};
}

// A topic may have been created after the survey, on a broker that was not cordoned yet or cannot be.
Outcome<void> check_drained(Session& session, const std::set<NodeId>& drained) {
  for (Attempts attempts(session.reactor(), balance::metadata_delay_max);;) {
    HW_ASSIGN(const admin::Metadata metadata,
              session.call("describeTopics", admin::fetch_metadata(session.admin(), std::nullopt)));
    const std::string left = replica_left_on(drained, metadata);
    if (left.empty()) return {};
    if (!attempts.again()) return terse(left + ", which it got during the drain. Run this command again.");
  }
}

Outcome<void> balance_cluster(const Target& target, const BalanceOptions& options) {
  Session& session = *target.session;
  std::set<NodeId> former_destinations;
  if (options.executes) {
    auto cancelled = cancel_moves_onto(session, options.drained);
    if (!cancelled) return std::unexpected(cancelled.error());
    former_destinations = std::move(*cancelled);
    if (const Outcome<void> idle = wait_for_running_moves(session, options); !idle) return idle;
  }
  auto cluster =
      session.call("describeLogDirs", balance::survey(session.admin(), Duration::from_seconds(options.sample_seconds)));
  if (!cluster) return std::unexpected(cluster.error());
  // A broker that is down may have no replicas left, and is then not in the survey.
  for (const NodeId id : former_destinations)
    if (std::ranges::count(cluster->brokers, id, &balance::Broker::id) == 0)
      cluster->brokers.push_back({.id = id, .rack = {}, .is_up = false});
  const auto plan = balance::plan_with_drain(*cluster, options.drained, options.disk_percent_max);
  if (!plan) return terse(plan.error().text);
  if (target.output == Output::json) {
    write_out(balance::to_json(*plan).dump() + '\n');
  } else {
    print_plan(*plan);
  }
  if (options.executes) {
    flush_out();
    if (const Outcome<void> done = execute(session, *plan, options); !done) return done;
    // A drain is complete without the others.
    HW_TRY(options.drained.empty() ? check_balanced(session, *plan, *cluster)
                                   : check_drained(session, options.drained));
  }
  if (target.output == Output::table && !plan->is_empty())
    write_out(options.executes ? "Done.\n" : "Nothing has changed. Add --execute to apply this plan.\n");
  return {};
}

BalanceOptions with_throttle(std::optional<std::int64_t> throttle) {
  return {.drained = {},
          .throttle = throttle.value_or(balance::default_throttle),
          .sample_seconds = default_sample_seconds,
          .dead_after = balance::default_dead_after,
          .has_throttle = throttle.has_value()};
}

}  // namespace

Outcome<void> await_earlier_moves(Session& session, std::optional<std::int64_t> throttle) {
  return wait_for_running_moves(session, with_throttle(throttle));
}

Outcome<void> execute_moves(Session& session, const balance::Plan& plan, std::optional<std::int64_t> throttle) {
  return execute(session, plan, with_throttle(throttle));
}

int run_balance(std::span<const std::string> words) {
  const auto arguments = Arguments::read(balance_program, words);
  if (!arguments) return tell_person(balance_program, arguments.error());
  const Outcome<BalanceOptions> options = read_options(*arguments);
  if (!options) return tell_person(options.error());
  const Outcome<Target> target = open_target(*arguments);
  if (!target) return tell_person(target.error());
  const Outcome<void> done = options->cancels ? cancel_balancing(*target) : balance_cluster(*target, *options);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
