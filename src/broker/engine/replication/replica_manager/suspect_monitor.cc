#include "broker/engine/replication/replica_manager/suspect_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/log/storage/files/file_names.h"

namespace highwater::engine {

namespace {

using recovery::Membership;
using Trust = recovery::ReplicaTrust;

// No event shows that a follower has caught up.
constexpr Duration check_interval = Duration::from_ms(250);

bool contains(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

std::string name_of(const HostedPartition& hosted) {
  return partition_directory_name(hosted.assignment.topic, hosted.assignment.partition.index);
}

void log_suspicion(const Logger& logger, const HostedPartition& hosted) {
  const Membership membership = membership_of(hosted);
  // As after a disk was replaced: the operator has nothing to do.
  if (hosted.is_online() && membership.leader == Membership::Leader::other)
    return logger.warn(
        "{} is suspect and will not lead: {}. The replica fetches the records from its leader, broker {}",
        name_of(hosted), hosted.trust.reason(), hosted.assignment.leader);
  const std::string_view remedy = membership.peers == Membership::Peers::some
                                      ? "It fetches the records from another replica. If none has them, stop"
                                      : "It has no other replica. Stop";
  std::string text = fmt::format(
      "{0} is suspect and will not lead: {1}. A suspect replica is one that may have lost records. {2} the broker and "
      "run as the broker's user: highwater accept-loss -c CONFIG {0} (for highwater dev, CONFIG is the data "
      "directory). With --backup DIR, the command first restores the records in that backup",
      name_of(hosted), hosted.trust.reason(), remedy);
  // The error before this line has named the remedy, which is another one.
  if (hosted.found.log.has_value() && hosted.found.log->damage.has_value())
    text = fmt::format("{} is suspect and will not lead: {}", name_of(hosted), hosted.trust.reason());
  // The refusal of a log has already been logged as an error.
  if (hosted.state == HostedPartition::State::failed) {
    logger.warn("{}", text);
  } else {
    logger.error("{}", text);
  }
}

}  // namespace

Membership membership_of(const HostedPartition& hosted) {
  const Assignment& assignment = hosted.assignment;
  const NodeId self = hosted.partition->identity().self;
  Membership membership{.is_in_sync = contains(assignment.in_sync, self),
                        .is_reported_lost = assignment.directory == metadata::lost_directory,
                        .has_caught_up = hosted.partition->has_committed_leaders_watermark()};
  if (assignment.leader != no_node)
    membership.leader = assignment.leader == self ? Membership::Leader::self : Membership::Leader::other;
  for (const NodeId node : assignment.replicas) {
    if (node == self || membership.peers == Membership::Peers::some) continue;
    membership.peers = contains(assignment.adding, node) ? Membership::Peers::being_added : Membership::Peers::some;
  }
  return membership;
}

SuspectMonitor::SuspectMonitor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Reopen reopen)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      reopen_(std::move(reopen)),
      tasks_(reactor.ready()) {}

void SuspectMonitor::on_opened(HostedPartition& hosted) {
  if (hosted.trust.is_settled()) return;
  watch(hosted);
  log_change(hosted);
}

void SuspectMonitor::on_marked(HostedPartition& hosted, std::string reason) {
  hosted.trust.on_marked(std::move(reason));
  (void)hosted.trust.take_change();  // the caller logs it
  hosted.partition->is_suspect = hosted.is_suspect();
  watch(hosted);
}

void SuspectMonitor::watch(HostedPartition& hosted) {
  on_assigned(hosted);
  watched_.insert(hosted.assignment.partition);
  if (!std::exchange(is_running_, true)) tasks_.spawn(run());
}

void SuspectMonitor::log_change(HostedPartition& hosted) {
  const Trust::Change change = hosted.trust.take_change();
  if (change == Trust::Change::became_suspect) log_suspicion(logger_, hosted);
  if (change == Trust::Change::became_sound)
    logger_.info("{} is no longer suspect (marked as possibly missing records), and is allowed to lead again",
                 name_of(hosted));
}

void SuspectMonitor::on_assigned(HostedPartition& hosted) {
  if (hosted.is_suspect() && hosted.partition != nullptr)
    hosted.trust.on_metadata(membership_of(hosted), reactor_.now());
}

void SuspectMonitor::add_reports(std::vector<MisplacedLog>& reports) {
  for (const TopicPartition& id : watched_) {
    HostedPartition* hosted = partitions_.find(id);
    if (hosted == nullptr || hosted->partition == nullptr) continue;
    const Trust::Report report = hosted->trust.take_report(membership_of(*hosted));
    if (report == Trust::Report::nothing) continue;
    reports.push_back({id, hosted->partition->identity().directory, report == Trust::Report::lost_directory});
  }
}

io::Task<void> SuspectMonitor::run() {
  while (!watched_.empty()) {
    co_await reactor_.sleep_until(reactor_.now() + check_interval);
    for (const TopicPartition& id : std::vector(watched_.begin(), watched_.end())) {
      // Shutdown does not wait for new work.
      if (partitions_.is_stopping() || partitions_.operations().is_awaited()) break;
      HostedPartition* hosted = partitions_.find(id);
      if (hosted == nullptr || hosted->trust.is_settled()) {
        watched_.erase(id);
      } else if (hosted->state == HostedPartition::State::failed) {
        if (hosted->trust.on_time(reactor_.now())) reopen_(id);
      } else if (hosted->is_online() && hosted->trust.has_rejoined(membership_of(*hosted))) {
        co_await clear(*hosted);
      }
    }
  }
  is_running_ = false;
}

io::Task<void> SuspectMonitor::clear(HostedPartition& hosted) {
  hosted.users.begin();
  Partition& partition = *hosted.partition;
  const std::string folder = partition.identity().path;
  // A note that stays is removed by the next start.
  (void)co_await remove_origin_note(reactor_.files(), folder.substr(0, folder.rfind('/')), hosted.assignment.partition);
  const auto removed = co_await remove_suspect_marker(reactor_.files(), folder);
  if (!removed.has_value())
    logger_.warn(
        "Removing {} from {} failed: {}; after a restart, the replica will again be treated as suspect (possibly "
        "missing records)",
        suspect_marker_name, partition.identity().path, io::io_error_text(removed.error()));
  hosted.trust.on_cleared();
  partition.is_suspect = hosted.is_suspect();
  log_change(hosted);
  if (hosted.state == HostedPartition::State::open && !partitions_.is_stopping()) partition.assign(hosted.assignment);
  hosted.users.end();
}

}  // namespace highwater::engine
