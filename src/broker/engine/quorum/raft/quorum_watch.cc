#include "broker/engine/quorum/raft/quorum_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/raft/controller_probe.h"
#include "common/io/address_text.h"

namespace highwater::engine {

namespace {

constexpr Duration search_interval = Duration::from_seconds(1);
// A listed controller may be gone for good.
constexpr Duration rival_check_interval = Duration::from_seconds(3);

Duration diagnosis_patience(const raft::QuorumTimes& times) {
  return times.fetch_timeout + times.fetch_timeout + times.election_timeout;
}

bool is_of_cluster(const raft::ControllerState& state) {
  return state.kind == raft::ControllerState::Kind::member || state.kind == raft::ControllerState::Kind::leader;
}

}  // namespace

QuorumWatch::QuorumWatch(Deps deps)
    : deps_(std::move(deps)),
      peers_(deps_.reactor, deps_.link.channel_options()),
      diagnosis_(diagnosis_patience(deps_.options.times)),
      task_(deps_.reactor.ready()) {
  const auto& own = deps_.options.listeners;
  // Without a fixed port, a controller is no part of a larger quorum.
  if (!own.empty() && own[0].port == 0) return;
  for (const KnownController& each : deps_.link.options().controllers)
    if (own.empty() || each.address != io::Address{"localhost", own[0].port}) listed_.push_back(each.address);
  if (!listed_.empty() || deps_.driver.raft().voters().size() > 1) task_.spawn(run());
}

io::Task<void> QuorumWatch::run() {
  RaftDriver& driver = deps_.driver;
  for (Duration pause = search_interval; deps_.options.is_controller || deps_.status.catching_up();) {
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + pause);
    const raft::Raft& raft = driver.raft();
    pause = driver.leads() ? rival_check_interval : search_interval;
    raft::QuorumFinding finding;
    if (!deps_.status.catching_up()) driver.set_moved_voters({});
    if (driver.leads()) {
      finding = co_await look_for_rivals();
    } else if (deps_.status.catching_up() && raft.is_voter()) {
      finding = co_await look_for_voters();
    } else if (deps_.status.catching_up() && raft.voters().empty() && raft.epoch() == 0 && !raft.lost().has_value()) {
      const States states = co_await probe(listed_);
      finding = diagnosis_.without_voters(states, deps_.reactor.now());
    }
    peers_.disconnect();
    publish(std::move(finding));
  }
  publish({});
}

io::Task<raft::QuorumFinding> QuorumWatch::look_for_rivals() {
  const Epoch epoch = deps_.driver.raft().epoch();
  if (std::exchange(led_epoch_, epoch) != epoch) unconfirmed_ = listed_;
  // A voter that was formatted again as a quorum of its own reports that itself.
  for (const KnownController& voter : deps_.driver.other_voters()) std::erase(unconfirmed_, voter.address);
  const States states = co_await probe(unconfirmed_);
  if (!deps_.driver.leads() || deps_.driver.raft().epoch() != epoch) co_return raft::QuorumFinding{};
  for (const raft::ControllerState& state : states)
    if (state.epoch == epoch && state.leader == deps_.options.node)
      std::erase_if(unconfirmed_, [&](const io::Address& each) { return io::address_text(each) == state.address; });
  co_return diagnosis_.as_leader(deps_.options.node, epoch, states, deps_.reactor.now());
}

io::Task<raft::QuorumFinding> QuorumWatch::look_for_voters() {
  const raft::Voters voters = deps_.driver.raft().voters();
  // Only then does the log hold the addresses, and a directory id for each voter.
  const bool is_dynamic = deps_.driver.raft().kraft_version() > 0;
  const std::vector<KnownController> others = deps_.driver.other_voters();
  Addresses addresses;
  for (const KnownController& other : others) addresses.push_back(other.address);
  for (const io::Address& each : listed_)
    if (std::ranges::find(addresses, each) == addresses.end()) addresses.push_back(each);
  const States states = co_await probe(addresses);
  std::vector<KnownController> moved;
  std::vector<std::string> absent;
  for (std::size_t own = 0; own < others.size(); ++own) {
    const NodeId id = others[own].id;
    const raft::ReplicaKey key = std::ranges::find(voters, id, [](const auto& each) { return each.key.id; })->key;
    bool is_found = is_of_cluster(states[own]);
    if (is_found && is_dynamic) {
      const Identity identity = co_await identify_voter(peers_, deps_.options, addresses[own], states[own].epoch, key);
      is_found = identity != Identity::other;
    }
    for (std::size_t i = 0; i < addresses.size() && is_dynamic && !is_found; ++i) {
      if (i == own || !is_of_cluster(states[i])) continue;
      const Identity identity = co_await identify_voter(peers_, deps_.options, addresses[i], states[i].epoch, key);
      is_found = identity == Identity::same;
      if (is_found) moved.push_back({id, addresses[i]});
    }
    if (!is_found) absent.push_back(fmt::format("node {} at {}", id, states[own].address));
  }
  deps_.driver.set_moved_voters(std::move(moved));
  co_return diagnosis_.as_voter(voters.size(), absent, deps_.reactor.now());
}

io::Task<QuorumWatch::States> QuorumWatch::probe(Addresses addresses) {
  States states(addresses.size());
  io::TaskGroup running(deps_.reactor.ready());
  for (std::size_t i = 0; i < addresses.size(); ++i) running.spawn(probe_into(addresses[i], states[i]));
  co_await running.drained();
  co_return states;
}

io::Task<void> QuorumWatch::probe_into(io::Address address, raft::ControllerState& state) {
  state = co_await probe_controller(peers_, deps_.options, std::move(address));
}

void QuorumWatch::publish(raft::QuorumFinding finding) {
  if (finding == finding_) return;
  finding_ = std::move(finding);
  if (!finding_.text.empty()) deps_.log.warn("{}", finding_.text);
  if (deps_.on_finding) deps_.on_finding(finding_);
}

}  // namespace highwater::engine
