#include "broker/recovery/repair/segment_target.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/recovery/integrity/refused_read.h"
#include "broker/recovery/integrity/segment_checks.h"

namespace highwater::engine {

namespace {

constexpr Duration roll_pause = Duration::from_ms(5);
constexpr Duration roll_timeout = Duration::from_seconds(10);
constexpr std::uint64_t outdated_version = UINT64_MAX;  // no log has it

void fit_to_recovery_point(const SegmentTarget& target, ScanReport& report) {
  const BatchRules& rules = target.rules;
  std::vector<DamagedRange>& damage = report.damage;
  std::erase_if(damage, [&rules](const DamagedRange& range) { return range.first >= rules.recovery_point; });
  const bool ends_in_damage = !damage.empty() && damage.back().end == target.size;
  const bool may_end_early = rules.is_compacted && !target.is_last;
  if (!ends_in_damage && !may_end_early && std::max(report.next_offset, target.log_start) < rules.recovery_point)
    damage.push_back({target.size, target.size, report.next_offset, rules.limit, report.last_epoch, Fault::missing});
  if (target.is_last && !damage.empty() && damage.back().end == target.size) {
    damage.back().past = rules.recovery_point;
    damage.back().only_batch.reset();
  }
}

}  // namespace

std::string SegmentTarget::path() const { return join_path(directory, offset_file_name(rules.base, suffix::log)); }

HostedPartition* SegmentTargets::find_online(const TopicPartition& id) {
  HostedPartition* hosted = partitions_.serving(id).value_or(nullptr);
  return hosted != nullptr && hosted->is_online() ? hosted : nullptr;
}

HostedPartition* SegmentTargets::find_refused(const TopicPartition& id) {
  HostedPartition* hosted = partitions_.serving(id).value_or(nullptr);
  return hosted != nullptr && is_refused(*hosted) ? hosted : nullptr;
}

HostedPartition* SegmentTargets::find_unchanged(const SegmentTarget& target) {
  HostedPartition* hosted = target.is_open() ? find_online(target.id) : find_refused(target.id);
  if (hosted == nullptr || hosted->partition->integrity.generation != target.generation) return nullptr;
  if (!target.is_open()) return hosted;
  const SegmentView segments = hosted->partition->store().segments();
  if (segments.version() != target.version || segments.is_replacing()) return nullptr;
  return segments.find(target.rules.base) != nullptr ? hosted : nullptr;
}

SegmentTarget SegmentTargets::begin_target(HostedPartition& hosted) {
  Partition& partition = *hosted.partition;
  if (partition.integrity.generation == 0) partition.integrity.generation = ++last_generation_;
  SegmentTarget target;
  target.id = partition.identity().id;
  target.generation = partition.integrity.generation;
  target.directory = partition.identity().path;
  return target;
}

SegmentTarget SegmentTargets::of_open_log(HostedPartition& hosted, const Segment& segment) {
  segment.log.note_disk_read();
  const SegmentView segments = hosted.partition->store().segments();
  SegmentTarget target = begin_target(hosted);
  // During a truncation the file is already shorter than `written`, and the version does not change again.
  target.version = hosted.partition->store().ready() ? segments.version() : outdated_version;
  target.size = segment.written;
  target.log_start = hosted.partition->store().local_start();
  target.rules = batch_rules_of(hosted, segment);
  if (hosted.settings.remote_storage) target.remote_epochs = hosted.partition->store().admission().epochs();
  target.is_last = segments.after(segment.base) == nullptr;
  target.is_changed = segment.extent == Segment::Extent::changed;
  target.is_foreign = segment.origin == Segment::Origin::foreign;
  target.segment_bytes = static_cast<std::uint64_t>(hosted.partition->store().settings().segment_bytes);
  return target;
}

io::Task<io::IoResult<SegmentTarget>> SegmentTargets::of_refused_log(HostedPartition& hosted) {
  const FoundLog found = *hosted.found.log;
  SegmentTarget target = begin_target(hosted);
  target.log_start = found.log_start;
  target.rules.is_compacted = hosted.settings.cleanup_compact || found.compacted_to.has_value();
  const bool is_tiered = hosted.settings.remote_storage;

  const auto bases = co_await list_segments(reactor_.files(), target.directory);
  if (!bases.has_value()) co_return std::unexpected(bases.error());
  if (bases->empty()) co_return std::unexpected(io::IoError::not_found);
  auto next = bases->end();
  if (found.damaged_segment.has_value()) next = std::upper_bound(bases->begin() + 1, next, *found.damaged_segment);
  target.rules.recovery_point = next == bases->end() ? found.known_end : std::min(found.known_end, *next);
  const auto number = static_cast<std::size_t>(next - bases->begin()) - 1;
  // After a crash the file may lack the epochs of the last segment.
  if (is_tiered && (next != bases->end() || found.shutdown == Shutdown::clean)) {
    const auto text =
        co_await files_.read_file(join_path(target.directory, epoch_checkpoint_name), checkpoint_bytes_max);
    if (text.has_value())
      target.remote_epochs = log::EpochCache::from_checkpoint_text(as_text(text->view())).value_or(log::EpochCache());
  }
  co_return co_await of_refused_segment(std::move(target), *bases, number);
}

io::Task<io::IoResult<SegmentTarget>> SegmentTargets::of_refused_segment(SegmentTarget other, std::vector<Offset> bases,
                                                                         std::size_t number) {
  SegmentTarget target = std::move(other);
  target.is_last = number + 1 == bases.size();
  target.rules.base = bases[number];
  target.rules.limit = target.is_last ? index_limit(target.rules.base) : bases[number + 1];
  const auto file = co_await files_.open(target.path(), io::OpenMode::read);
  if (!file.has_value()) co_return std::unexpected(file.error());
  const auto size = co_await (*file)->size();
  if (!size.has_value()) co_return std::unexpected(size.error());
  target.size = *size;
  co_return target;
}

io::Task<bool> SegmentTargets::close(SegmentTarget& target) {
  if (!target.is_open()) co_return true;
  for (const Instant deadline = reactor_.now() + roll_timeout; reactor_.now() < deadline;) {
    HostedPartition* hosted = find_unchanged(target);
    if (hosted == nullptr) break;
    const SegmentView segments = hosted->partition->store().segments();
    const Segment& segment = *segments.find(target.rules.base);
    if (segments.is_closed(segment)) {
      target.size = segment.written;
      target.rules.limit = segments.limit_of(segment);
      co_return true;
    }
    if (segments.after(segment.base) == nullptr) hosted->partition->store().begin_roll();
    co_await reactor_.sleep_until(reactor_.now() + roll_pause);
  }
  co_return false;
}

io::Task<io::IoResult<std::vector<DamagedRange>>> SegmentTargets::find_damage(const SegmentTarget& target,
                                                                              ScanObserver& observer) {
  const bool is_needed = target.is_open() && target.rules.limit > target.log_start;
  if (is_needed && target.is_foreign) co_return std::vector{target.whole(Fault::foreign)};
  if (is_needed && target.is_changed) co_return std::vector{target.whole(Fault::changed)};
  PooledFile file(files_, target.path());
  const ScanExtent extent{.end = target.size};
  auto report = co_await scan_segment(reactor_, file, extent, target.rules, observer);
  if (!report.has_value() && report.error() == io::IoError::not_found && is_needed)
    co_return std::vector{target.whole(Fault::missing)};
  if (!report.has_value()) co_return std::unexpected(report.error());
  if (!target.is_open()) fit_to_recovery_point(target, *report);
  co_return std::move(report->damage);
}

}  // namespace highwater::engine
