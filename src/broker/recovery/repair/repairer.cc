#include "broker/recovery/repair/repairer.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/recovery/repair/compacted_repair.h"
#include "broker/recovery/repair/handover.h"
#include "broker/recovery/repair/scrubber.h"
#include "broker/recovery/repair/segment_repair.h"

namespace highwater::engine {

namespace {

constexpr Duration first_retry_pause = Duration::from_ms(100);
constexpr Duration retry_pause_max = Duration::from_seconds(15);
// Each attempt reads the segment again, so the pause for a large one may grow further.
constexpr std::uint64_t retry_bytes_per_second = std::uint64_t{4} << 20;
// A reader that keeps reporting a sound segment must not keep the disk busy.
constexpr Duration false_alarm_pause = Duration::from_ms(20);
// Elections and the repairs of peers get about six seconds before readers are told that the records are lost.
constexpr std::uint32_t patient_attempts = 6;
// Replicas that each cannot repair other damage pass the leadership around at most this often.
constexpr Duration handover_pause = Duration::from_seconds(2);
constexpr std::size_t logged_ranges_max = 5;

}  // namespace

class Repairer::Impl final : public DamageListener {
 public:
  Impl(const Deps& deps, const RepairOptions& options)
      : reactor_(deps.reactor),
        host_(deps.host),
        logger_(deps.logger),
        targets_(reactor_, host_.hosted()),
        peers_(reactor_, deps.image, options),
        handover_({reactor_, deps.controller, deps.image, options.node_id, logger_, deps.host.hosted()}),
        scrubber_(reactor_, logger_, targets_, counters_, options.scrub),
        tasks_(reactor_.ready()) {
    host_.hosted().set_damage_listener(this);
  }
  ~Impl() override { host_.hosted().set_damage_listener(nullptr); }

  void begin(BrokerEpoch epoch) {
    peers_.set_broker_epoch(epoch);
    handover_.set_broker_epoch(epoch);
    has_begun_ = true;
    resume();
  }

  RepairCounters counters() const {
    RepairCounters counters = counters_;
    for (const auto& [key, job] : jobs_) {
      if (job.is_confirmed) ++counters.damaged_now;
      if (job.has_no_good_copy) ++counters.without_good_copy_now;
    }
    return counters;
  }

  void on_suspect(const TopicPartition& id, Offset segment) override {
    HostedPartition* hosted = targets_.find_online(id);
    if (segment != no_offset || hosted == nullptr) return add({id, segment});
    const SegmentView segments = hosted->partition->store().segments();
    for (const Segment* at = segments.after(no_offset); at != nullptr; at = segments.after(at->base))
      add({id, at->base});
  }

 private:
  // The base offset is no_offset for a log that failed to open.
  using Key = std::pair<TopicPartition, Offset>;
  struct Job {
    std::uint32_t attempts = 0;
    std::uint64_t segment_bytes = 0;
    bool is_confirmed = false;
    bool has_no_good_copy = false;
    bool peer_has_copy = false;
    std::optional<Instant> handed_over_at;
    Handover::Successors successors = Handover::Successors::in_sync;
    bool has_warned = false;
  };
  enum class Next : std::uint8_t { done, again_now, again_later };

  void add(const Key& key) {
    const auto [job, is_new] = jobs_.try_emplace(key);
    if (!is_new) {
      // The leadership may have returned during the pause, and a reader waits.
      const HostedPartition* hosted = targets_.find_online(key.first);
      if (hosted != nullptr && job->second.peer_has_copy) hand_over_if_useful(*hosted, job->second);
      return;
    }
    due_.insert(key);
    resume();
  }

  void resume() {
    if (has_begun_ && !due_.empty() && !std::exchange(is_working_, true)) tasks_.spawn(work());
  }

  io::Task<void> work() {
    // A reporter may be in the middle of changing the replica.
    co_await reactor_.sleep_until(reactor_.now());
    Key key;
    // In turns: sound segments that are reported again and again must not keep later ones waiting.
    for (auto at = due_.begin(); !due_.empty(); at = due_.upper_bound(key)) {
      key = due_.extract(at != due_.end() ? at : due_.begin()).value();
      Job& job = jobs_.at(key);
      const Next next = co_await attempt(key, job);
      if (next == Next::done) {
        const bool was_false_alarm = !job.is_confirmed;
        forget(key);
        co_await update_note(key.first);
        if (was_false_alarm) co_await reactor_.sleep_until(reactor_.now() + false_alarm_pause);
        continue;
      }
      const bool waits = next == Next::again_later || job.attempts > patient_attempts;
      tasks_.spawn(retry(key, waits ? pause_of(job) : Duration{}));
      ++job.attempts;
    }
    peers_.disconnect();
    is_working_ = false;
  }

  static Duration pause_of(const Job& job) {
    const auto for_size = Duration::from_seconds(static_cast<std::int64_t>(job.segment_bytes / retry_bytes_per_second));
    const Duration doubled = first_retry_pause * (std::int64_t{1} << std::min(job.attempts, 16U));
    return std::min(doubled, std::max(retry_pause_max, for_size));
  }

  io::Task<void> retry(Key key, Duration pause) {
    co_await reactor_.sleep_until(reactor_.now() + pause);
    due_.insert(key);
    resume();
  }

  void forget(const Key& key) {
    jobs_.erase(key);
    if (HostedPartition* hosted = targets_.find_online(key.first))
      hosted->partition->integrity.damaged.erase(key.second);
  }

  // If the write fails, a start forgets the damage until a read or the scrubber finds it again.
  io::Task<void> update_note(TopicPartition id) {
    HostedPartition* const hosted = targets_.find_online(id);
    if (hosted == nullptr) co_return;
    Partition& partition = *hosted->partition;
    std::vector<Offset> damaged;
    for (const auto& [base, state] : partition.integrity.damaged) damaged.push_back(base);
    if (damaged == partition.integrity.noted) co_return;
    partition.integrity.noted = damaged;
    auto written = host_.note_damage(partition, std::move(damaged));
    co_await std::move(written);
  }

  io::Task<Next> attempt(Key key, Job& job) {
    const auto [id, base] = key;
    HostedPartition* hosted = base == no_offset ? targets_.find_refused(id) : targets_.find_online(id);
    if (hosted == nullptr) {
      const HostedPartition* other = host_.hosted().find(id);
      co_return other != nullptr && other->is_opening() ? Next::again_later : Next::done;
    }
    io::IoResult<SegmentTarget> target = std::unexpected(io::IoError::not_found);
    if (base == no_offset) {
      target = co_await targets_.of_refused_log(*hosted);
    } else if (const Segment* segment = hosted->partition->store().segments().find(base)) {
      target = targets_.of_open_log(*hosted, *segment);
    }
    if (!target.has_value()) co_return target.error() == io::IoError::not_found ? Next::done : Next::again_later;
    job.segment_bytes = target->size;
    const Next next = co_await check_and_repair(std::move(*target), job);
    co_return next;
  }

  io::Task<Next> check_and_repair(SegmentTarget target, Job& job) {
    ScanObserver unthrottled;
    auto damage = co_await targets_.find_damage(target, unthrottled);
    HostedPartition* hosted = targets_.find_unchanged(target);
    if (hosted == nullptr || !damage.has_value()) co_return Next::again_later;
    if (damage->empty()) co_return Next::done;
    confirm(*hosted, target, *damage, job);
    const bool has_other_copies = hosted->assignment.replicas.size() > 1 || hosted->settings.remote_storage;
    co_await update_note(target.id);
    if (targets_.find_unchanged(target) == nullptr) co_return Next::again_later;

    SegmentRepair repair(reactor_, targets_, peers_, target);
    const DamagedRange last = damage->back();
    // Read errors may be transient, and a reader that is told of corruption may seek past the records.
    const bool may_recover =
        has_other_copies || std::ranges::count(*damage, Fault::unreadable, &DamagedRange::fault) > 0;
    RepairResult result = co_await repair.run(std::move(*damage));
    const bool copies_log = result.outcome == RepairResult::Outcome::compacted_differently;
    if (copies_log) {
      CompactedRepair whole(reactor_, host_, targets_, peers_, target);
      result = co_await whole.run(last, std::move(result.sources));
    }
    job.peer_has_copy = result.has_found_copy && result.outcome == RepairResult::Outcome::postponed;
    switch (result.outcome) {
      case RepairResult::Outcome::replaced:
        note_repair(target, result, copies_log);
        // The next attempt checks the result: the log may be refused again, or other ranges may remain.
        if (!target.is_open()) host_.reopen(target.id);
        co_return Next::again_now;
      case RepairResult::Outcome::segment_added:
        co_return Next::again_now;
      case RepairResult::Outcome::compacted_differently:
      case RepairResult::Outcome::no_good_copy:
        // Of a sole replica that failed to open, everything has been said.
        if (!has_other_copies && !target.is_open()) job.has_no_good_copy = true;
        if (!may_recover || job.attempts >= patient_attempts) note_no_good_copy(target, result.problem, job);
        break;
      case RepairResult::Outcome::postponed:
        if (job.attempts >= patient_attempts && !std::exchange(job.has_warned, true))
          logger_.warn("The repair of {} is postponed: {}", target.path(), result.problem);
        break;
    }
    co_return Next::again_later;
  }

  void note_repair(const SegmentTarget& target, const RepairResult& result, bool copies_log) {
    ++counters_.repairs;
    counters_.copied_bytes += result.copied_bytes;
    logger_.info("Repaired {} with {} bytes from {}{}", target.path(), result.copied_bytes,
                 result.has_used_remote ? "remote storage" : "other replicas",
                 copies_log ? "; those replicas had compacted the log differently, so its compacted part was copied, "
                              "not only the damaged range"
                            : "");
    if (result.leaves_gap)
      logger_.warn("No replica has all offsets of {}; the missing offsets are treated as removed by compaction",
                   target.path());
  }

  void confirm(HostedPartition& hosted, const SegmentTarget& target, const std::vector<DamagedRange>& damage,
               Job& job) {
    const bool is_new = !std::exchange(job.is_confirmed, true);
    if (is_new) ++counters_.damage_found;
    if (!target.is_open()) return;  // the failure to open it has named the file
    if (is_new) {
      for (const DamagedRange& range : std::span(damage).first(std::min(damage.size(), logged_ranges_max)))
        logger_.error("{} is damaged at byte {} ({}): {} bytes, offsets {} to {}", target.path(), range.begin,
                      text_of(range.fault), range.end - range.begin, range.first, range.past - 1);
    }
    hosted.partition->integrity.damaged.try_emplace(target.rules.base, Integrity::Damage::under_repair);
    // Damage to uncommitted records keeps followers from rejoining the ISR, and they have no copy to repair it from.
    const bool is_uncommitted = !damage.empty() && damage.back().past > hosted.partition->high_watermark();
    job.successors = is_uncommitted ? Handover::Successors::eligible : Handover::Successors::in_sync;
    hand_over_if_useful(hosted, job);
  }

  // Again only while a peer has a good copy: replicas that all lack one would pass the leadership around.
  void hand_over_if_useful(const HostedPartition& hosted, Job& job) {
    const bool may_repeat =
        job.peer_has_copy && job.handed_over_at.value_or(Instant()) + handover_pause <= reactor_.now();
    if ((!job.handed_over_at.has_value() || may_repeat) && hand_over(hosted, job)) job.handed_over_at = reactor_.now();
  }

  bool hand_over(const HostedPartition& hosted, const Job& job) {
    const Partition::Identity& identity = hosted.partition->identity();
    return handover_.begin(identity.id, partition_directory_name(identity.topic, identity.id.index),
                           host_.directories()[identity.directory].id, job.successors);
  }

  void note_no_good_copy(const SegmentTarget& target, const std::string& problem, Job& job) {
    if (!std::exchange(job.has_no_good_copy, true))
      logger_.error(
          "{} cannot be repaired for now ({}). The file stays as it is, and its readers get an error. Start the other "
          "replicas, or stop the broker and run `highwater accept-loss`, with --backup DIR if you have one",
          target.path(), problem);
    HostedPartition* hosted = target.is_open() ? targets_.find_unchanged(target) : nullptr;
    if (hosted != nullptr) hosted->partition->integrity.damaged[target.rules.base] = Integrity::Damage::no_good_copy;
  }

  io::Reactor& reactor_;
  ReplicaManager& host_;
  Logger logger_;
  RepairCounters counters_;
  SegmentTargets targets_;
  PeerReader peers_;
  Handover handover_;
  Scrubber scrubber_;
  std::map<Key, Job> jobs_;  // each is due, being attempted, or waiting in retry()
  std::set<Key> due_;
  bool has_begun_ = false;
  bool is_working_ = false;
  io::TaskGroup tasks_;
};

Repairer::Repairer(const Deps& deps, const RepairOptions& options) : impl_(std::make_unique<Impl>(deps, options)) {}
Repairer::~Repairer() = default;

void Repairer::begin(BrokerEpoch epoch) { impl_->begin(epoch); }

RepairCounters Repairer::counters() const { return impl_->counters(); }

}  // namespace highwater::engine
