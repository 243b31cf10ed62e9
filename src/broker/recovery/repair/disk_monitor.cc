#include "broker/recovery/repair/disk_monitor.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/engine/log/dirs/disk_check_file.h"
#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"

namespace highwater::engine {

namespace {

using replica::DiskHealth;
using replica::DiskState;

// With less, the next batch may fail again.
constexpr std::uint64_t usable_bytes_min = std::uint64_t{1} << 20;
constexpr std::size_t test_file_bytes = 4096;
constexpr std::size_t replicas_per_slice = 1000;  // between yields (rule L1)

}  // namespace

DiskMonitor::DiskMonitor(Deps deps, Duration stall_max)
    : deps_(std::move(deps)),
      stall_max_(stall_max),
      handover_({deps_.reactor, deps_.controller, deps_.image, deps_.self, deps_.logger, deps_.host.hosted()}),
      tasks_(deps_.reactor.ready()) {}

void DiskMonitor::begin(BrokerEpoch epoch) {
  if (stall_max_ <= Duration{}) return;
  handover_.set_broker_epoch(epoch);
  for (std::size_t number = 0; number < deps_.host.directories().size(); ++number)
    directories_.push_back({number, deps_.host.disk_activity(number), DiskHealth(stall_max_)});
  tasks_.spawn(run());
}

DiskState DiskMonitor::state() const {
  DiskState all = deps_.core == 0 ? DiskState::writable : DiskState::unchecked;
  for (const Directory& directory : directories_) {
    if (deps_.host.directory_failed(directory.number)) continue;
    const DiskState one = directory.health.state();
    if (one == DiskState::unwritable) return one;
    all = std::min(all, one);
  }
  return all;
}

bool DiskMonitor::is_unwritable(std::size_t directory) const {
  return directory < directories_.size() && directories_[directory].health.fault() != DiskHealth::Fault::none;
}

io::Task<void> DiskMonitor::run() {
  for (;;) {
    co_await deps_.reactor.next_tick(DiskHealth::tick_interval);
    if (deps_.host.hosted().is_stopping()) co_return;
    for (Directory& directory : directories_)
      if (!deps_.host.directory_failed(directory.number)) tick(directory);
  }
}

void DiskMonitor::tick(Directory& directory) {
  DiskActivity& activity = directory.activity;
  const bool is_at_reserve = activity.budget != nullptr && activity.budget->refuses_producers();
  if (is_at_reserve) ++activity.no_space;
  directory.health.tick({activity.pending_writes + activity.pending_syncs > 0, activity.progress, activity.no_space});
  activity.is_stalled = directory.health.fault() == DiskHealth::Fault::stalled;
  log_change(directory);
  if (directory.health.fault() == DiskHealth::Fault::none) directory.given_up.clear();
  const auto is_unwritable_peer = [](const auto& peer) { return peer.second == DiskState::unwritable; };
  // A peer that cannot write needs to know whether this broker can.
  const bool is_asked = deps_.core == 0 && std::ranges::any_of(peers_, is_unwritable_peer);
  const bool wants_check = std::exchange(activity.wants_check, false) || is_asked || directory.health.may_be_full();
  if (wants_check && !is_at_reserve && directory.health.is_check_due() && !std::exchange(directory.is_checking, true))
    tasks_.spawn(check(directory));
  if (directory.health.is_failing() && !std::exchange(directory.is_giving_up, true))
    tasks_.spawn(give_up_replicas(directory));
}

void DiskMonitor::log_change(Directory& directory) {
  const DiskHealth::Fault fault = directory.health.fault();
  if (std::exchange(directory.logged, fault) == fault) return;
  const std::string& path = deps_.host.directories()[directory.number].path;
  if (fault == DiskHealth::Fault::none) return deps_.logger.info("The log directory {} can be written again", path);
  const std::string cause = fault == DiskHealth::Fault::full
                                ? "it is full. Free some space"
                                : fmt::format("no sync has completed for {} ms. Check the disk", stall_max_.ms());
  deps_.logger.warn(
      "The log directory {} cannot be written: {}. Until it recovers, its replicas give up leadership and ISR "
      "membership to brokers that can write",
      path, cause);
}

io::Task<void> DiskMonitor::check(Directory& directory) {
  const DiskActivity::Operation operation(directory.activity, DiskActivity::Operation::Kind::sync);
  std::string path = deps_.host.directories()[directory.number].path;
  auto written = co_await write_test_file(std::move(path));
  if (written.has_value()) {
    directory.health.on_check_passed();
  } else if (written.error() == io::IoError::no_space) {
    ++directory.activity.no_space;
  }
  directory.is_checking = false;
}

io::Task<io::IoStatus> DiskMonitor::write_test_file(std::string directory) {
  io::FileSystem& files = deps_.reactor.files();
  auto space = co_await files.space(directory);
  if (space.has_value() && space->usable_bytes < usable_bytes_min) co_return std::unexpected(io::IoError::no_space);
  const std::string path = fmt::format("{}/{}{}", directory, disk_check_prefix, deps_.core);
  auto file = co_await files.open(path, io::OpenMode::create_truncate);
  if (!file.has_value()) co_return std::unexpected(file.error());
  std::vector<Slice> content{Slice::allocate(test_file_bytes)};
  std::ranges::fill(content.front().writable(), std::uint8_t{1});
  auto written = co_await (*file)->write(0, std::move(content));
  if (written.has_value()) written = co_await (*file)->sync(io::SyncKind::data);
  file->reset();
  (void)co_await files.remove(path);
  co_return written;
}

bool DiskMonitor::should_leave(const Directory& directory, const HostedPartition& hosted) const {
  const metadata::PartitionImage* partition = deps_.image->find_partition(hosted.assignment.partition);
  if (partition == nullptr || std::ranges::find(partition->isr, deps_.self) == partition->isr.end()) return false;
  const auto asked = directory.given_up.find(hosted.assignment.partition);
  if (asked != directory.given_up.end() && asked->second == partition->partition_epoch) return false;
  if (partition->leader != deps_.self) {
    // On a full disk a follower that has nothing to write would rejoin at once.
    const bool holds_up = directory.activity.is_stalled || hosted.state == HostedPartition::State::no_space ||
                          (hosted.is_online() && hosted.partition->is_copy_refused());
    const bool leaves_enough = std::cmp_greater(partition->isr.size(), hosted.settings.min_insync_replicas);
    if (!holds_up || !leaves_enough) return false;
  }
  return std::ranges::any_of(partition->isr, [&](NodeId node) {
    const auto peer = peers_.find(node);
    return handover_.is_successor(*partition, node) && (peer == peers_.end() || peer->second == DiskState::writable);
  });
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<std::vector<DiskMonitor::Leaving>> DiskMonitor::find_leaving(Directory& directory) {
  std::vector<Leaving> leaving;
  HostedPartitions::Map& all = deps_.host.hosted().all();
  std::size_t visited = 0;
  for (auto at = all.begin(); at != all.end() && leaving.size() < Handover::partitions_max;) {
    const TopicPartition id = at->first;
    HostedPartition& hosted = at->second;
    if (hosted.partition != nullptr && hosted.partition->identity().directory == directory.number) {
      if (directory.activity.is_stalled && hosted.is_online()) hosted.partition->on_disk_stalled();
      if (should_leave(directory, hosted)) {
        const metadata::PartitionImage& partition = *deps_.image->find_partition(id);
        leaving.push_back({id, partition.partition_epoch, partition.leader_epoch});
      }
    }
    if (++visited % replicas_per_slice == 0) co_await deps_.reactor.sleep_until(deps_.reactor.now());
    at = all.upper_bound(id);
  }
  co_return leaving;
}

io::Task<void> DiskMonitor::give_up_replicas(Directory& directory) {
  for (bool has_more = true; has_more && directory.health.fault() != DiskHealth::Fault::none;) {
    const std::vector<Leaving> leaving = co_await find_leaving(directory);
    if (leaving.empty()) break;
    std::vector<TopicPartition> ids;
    for (const Leaving& one : leaving) ids.push_back(one.id);
    const LogDirs::Directory& place = deps_.host.directories()[directory.number];
    const Handover::Outcome outcome = co_await handover_.give_up(std::move(ids), place.id);
    if (outcome == Handover::Outcome::unknown) break;
    for (const Leaving& one : leaving) directory.given_up[one.id] = one.partition_epoch;
    if (outcome == Handover::Outcome::unsupported) break;
    for (const Leaving& one : leaving) {
      const auto serving = deps_.host.hosted().serving(one.id);
      if (serving.has_value()) (*serving)->partition->step_down(one.leader_epoch);
    }
    handovers_ += leaving.size();
    deps_.logger.warn("Removed {} replicas in {} from their ISRs, because the directory cannot be written",
                      leaving.size(), place.path);
    has_more = leaving.size() == Handover::partitions_max;
  }
  directory.is_giving_up = false;
}

}  // namespace highwater::engine
