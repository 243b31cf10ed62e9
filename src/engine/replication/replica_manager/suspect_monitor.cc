#include "engine/replication/replica_manager/suspect_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "engine/log/dirs/suspect_files.h"
#include "engine/log/storage/file_names.h"

namespace highwater::engine {

namespace {

constexpr Duration check_interval = Duration::from_ms(250);
// A repair keeps the sound batches of a damaged segment, so it gets this long before the segment is fetched again.
constexpr Duration repair_time = Duration::from_seconds(10);
// A controller elects by the directories that it knew before the request.
constexpr int restore_reports = 2;

bool contains(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

NodeId self_of(const HostedPartition& hosted) { return hosted.partition->identity().self; }

std::string name_of(const HostedPartition& hosted) {
  return partition_directory_name(hosted.assignment.topic, hosted.assignment.partition.index);
}

bool has_other_leader(const HostedPartition& hosted) {
  return hosted.assignment.leader != no_node && hosted.assignment.leader != self_of(hosted);
}

// A replica that a reassignment is adding has nothing that this one lacks, and must not be elected in its place.
bool has_peers(const HostedPartition& hosted) {
  return std::ranges::any_of(hosted.assignment.replicas, [&hosted](NodeId node) {
    return node != self_of(hosted) && !contains(hosted.assignment.adding, node);
  });
}

// The metadata at a start may still show the ISR from before the loss.
bool has_rejoined(const HostedPartition& hosted) {
  if (!contains(hosted.assignment.in_sync, self_of(hosted))) return false;
  const bool is_lost = hosted.assignment.directory == metadata::lost_directory;
  const bool has_left_isr = hosted.suspicion->has_left_isr;
  // The leader that added it to the ISR may be gone: a reassignment removes the old replicas in the same change.
  if (hosted.assignment.leader == no_node) return is_lost && has_left_isr;
  return (is_lost || has_left_isr) && has_other_leader(hosted) && hosted.partition->has_caught_up();
}

void log_suspicion(const Logger& logger, const HostedPartition& hosted) {
  // As after a disk was replaced: the operator has nothing to do.
  if (hosted.is_online() && has_other_leader(hosted))
    return logger.warn("{} is suspect and will not lead: {}. It gets the records from its leader, broker {}",
                       name_of(hosted), hosted.suspicion->reason, hosted.assignment.leader);
  const std::string_view remedy = has_peers(hosted)
                                      ? "It gets the records from another replica. If none has them, restore it"
                                      : "It has no other replica. Restore it";
  const std::string text = fmt::format(
      "{0} is suspect and will not lead: {1}. {2} from a backup, or stop the broker and run: highwater accept-loss -c "
      "CONFIG {0}",
      name_of(hosted), hosted.suspicion->reason, remedy);
  // The refusal of a log has already been logged as an error.
  if (hosted.state == HostedPartition::State::failed) {
    logger.warn("{}", text);
  } else {
    logger.error("{}", text);
  }
}

}  // namespace

SuspectMonitor::SuspectMonitor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Reopen reopen)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      reopen_(std::move(reopen)),
      tasks_(reactor.ready()) {}

void SuspectMonitor::on_opened(HostedPartition& hosted) {
  const TopicPartition id = hosted.assignment.partition;
  if (!hosted.is_suspect()) {
    if (suspects_.contains(id)) note_sound(hosted);
    return;
  }
  if (watch(hosted)) log_suspicion(logger_, hosted);
}

void SuspectMonitor::on_marked(HostedPartition& hosted, std::string reason) {
  if (!hosted.is_suspect()) hosted.suspicion = Suspicion{.reason = std::move(reason)};
  hosted.partition->is_suspect = true;
  watch(hosted);
}

bool SuspectMonitor::watch(HostedPartition& hosted) {
  const TopicPartition id = hosted.assignment.partition;
  on_assigned(hosted);
  restored_.erase(id);
  const bool is_new = suspects_.insert(id).second;
  if (!std::exchange(is_running_, true)) tasks_.spawn(run());
  return is_new;
}

void SuspectMonitor::on_assigned(HostedPartition& hosted) {
  if (!hosted.is_suspect() || hosted.partition == nullptr) return;
  if (!contains(hosted.assignment.in_sync, self_of(hosted))) {
    hosted.suspicion->has_left_isr = true;
  } else if (!has_other_leader(hosted) && !hosted.partition->has_caught_up()) {
    // An election or a cancelled reassignment also puts a replica into the ISR. The partition still has its old role.
    hosted.suspicion->has_left_isr = false;
  }
}

void SuspectMonitor::add_reports(std::vector<MisplacedLog>& reports) {
  for (const TopicPartition& id : suspects_) {
    const HostedPartition* hosted = partitions_.find(id);
    if (hosted == nullptr || hosted->partition == nullptr || !hosted->is_suspect()) continue;
    if (hosted->assignment.directory == metadata::lost_directory || !has_peers(*hosted)) continue;
    reports.push_back({id, hosted->partition->identity().directory, true});
  }
  for (auto& [id, left] : restored_) {
    --left;
    const HostedPartition* hosted = partitions_.find(id);
    if (hosted != nullptr && hosted->partition != nullptr)
      reports.push_back({id, hosted->partition->identity().directory});
  }
  std::erase_if(restored_, [](const auto& restored) { return restored.second == 0; });
}

io::Task<void> SuspectMonitor::run() {
  while (!suspects_.empty()) {
    co_await reactor_.sleep_until(reactor_.now() + check_interval);
    for (const TopicPartition& id : std::vector(suspects_.begin(), suspects_.end())) {
      // Shutdown does not wait for new work.
      if (partitions_.is_stopping() || partitions_.operations().is_awaited()) break;
      HostedPartition* hosted = partitions_.find(id);
      if (hosted == nullptr || (!hosted->is_suspect() && !hosted->is_opening())) {
        suspects_.erase(id);
      } else if (hosted->state == HostedPartition::State::failed) {
        check_closed(*hosted);
      } else if (hosted->is_online() && has_rejoined(*hosted)) {
        co_await clear(*hosted);
      }
    }
  }
  is_running_ = false;
}

// Without a leader, the closed log may hold the only copy of its records, so it stays as it is.
void SuspectMonitor::check_closed(HostedPartition& hosted) {
  Suspicion& suspicion = *hosted.suspicion;
  if (!suspicion.is_refused || !has_other_leader(hosted)) return suspicion.followed_since.reset();
  if (!suspicion.followed_since.has_value()) suspicion.followed_since = reactor_.now();
  const bool may_be_repaired = hosted.found.log.has_value() && hosted.found.log->damaged_segment.has_value();
  if (may_be_repaired && reactor_.now() - *suspicion.followed_since < repair_time) return;
  suspicion.followed_since.reset();
  suspicion.must_discard = true;
  reopen_(hosted.assignment.partition);
}

io::Task<void> SuspectMonitor::clear(HostedPartition& hosted) {
  hosted.users.begin();
  Partition& partition = *hosted.partition;
  const auto removed = co_await remove_suspect_marker(reactor_.files(), partition.identity().path);
  if (!removed.has_value())
    logger_.warn("Removing {} from {} failed: {}; the replica will be suspect again after a restart",
                 suspect_marker_name, partition.identity().path, io::io_error_text(removed.error()));
  hosted.suspicion.reset();
  partition.is_suspect = false;
  note_sound(hosted);
  if (hosted.state == HostedPartition::State::open && !partitions_.is_stopping()) partition.assign(hosted.assignment);
  hosted.users.end();
}

void SuspectMonitor::note_sound(const HostedPartition& hosted) {
  logger_.info("{} is no longer suspect", name_of(hosted));
  suspects_.erase(hosted.assignment.partition);
  restored_[hosted.assignment.partition] = restore_reports;
}

}  // namespace highwater::engine
