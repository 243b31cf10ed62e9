#include "engine/repair/segment_target.h"

#include <algorithm>
#include <utility>

#include "engine/integrity/checked_read.h"
#include "engine/integrity/segment_access.h"
#include "engine/storage/file_names.h"
#include "machines/log/limits.h"

namespace highwater::engine {

namespace {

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
  if (hosted == nullptr || hosted->state != HostedPartition::State::failed) return nullptr;
  return hosted->partition->integrity.failed_to_open && hosted->found.log.has_value() ? hosted : nullptr;
}

HostedPartition* SegmentTargets::find_unchanged(const SegmentTarget& target) {
  HostedPartition* hosted = target.is_open() ? find_online(target.id) : find_refused(target.id);
  if (hosted == nullptr || hosted->partition->integrity.generation != target.generation) return nullptr;
  if (!target.is_open()) return hosted;
  const SegmentAccess access(hosted->partition->store());
  return access.version() == target.version && access.find(target.rules.base) != nullptr ? hosted : nullptr;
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
  const SegmentAccess access(hosted.partition->store());
  SegmentTarget target = begin_target(hosted);
  target.version = access.version();
  target.size = segment.written;
  target.log_start = hosted.partition->store().start();
  target.rules = batch_rules_of(hosted, segment);
  target.is_last = access.after(segment.base) == nullptr;
  return target;
}

io::Task<io::IoResult<SegmentTarget>> SegmentTargets::of_refused_log(HostedPartition& hosted) {
  const FoundLog found = *hosted.found.log;
  SegmentTarget target = begin_target(hosted);
  target.log_start = found.log_start;
  target.rules.recovery_point = found.recovery_point;
  target.rules.is_compacted = hosted.settings.cleanup_compact || found.compacted_to.has_value();

  const auto entries = co_await files_.list(target.directory);
  if (!entries.has_value()) co_return std::unexpected(entries.error());
  std::vector<Offset> bases;  // ascending, like the names
  for (const io::DirectoryEntry& entry : *entries) {
    const auto name = parse_offset_file_name(entry.name);
    if (name.has_value() && name->suffix == suffix::log) bases.push_back(name->offset);
  }
  if (bases.empty()) co_return std::unexpected(io::IoError::not_found);
  auto next = bases.end();
  if (found.shutdown != Shutdown::clean) next = std::upper_bound(bases.begin() + 1, bases.end(), found.recovery_point);
  target.is_last = next == bases.end();
  target.rules.base = *(next - 1);
  const Offset room = std::min<Offset>(log::relative_offset_max, INT64_MAX - 1 - target.rules.base);
  target.rules.limit = target.is_last ? target.rules.base + room + 1 : *next;

  const auto file = co_await files_.open(target.path(), io::OpenMode::read);
  if (!file.has_value()) co_return std::unexpected(file.error());
  const auto size = co_await (*file)->size();
  if (!size.has_value()) co_return std::unexpected(size.error());
  target.size = *size;
  co_return target;
}

io::Task<io::IoResult<std::vector<DamagedRange>>> SegmentTargets::find_damage(const SegmentTarget& target,
                                                                              ScanObserver& observer) {
  PooledFile file(files_, target.path());
  const ScanExtent extent{.end = target.size};
  auto report = co_await scan_segment(reactor_, file, extent, target.rules, observer);
  if (!report.has_value()) co_return std::unexpected(report.error());
  if (!target.is_open()) fit_to_recovery_point(target, *report);
  co_return std::move(report->damage);
}

}  // namespace highwater::engine
