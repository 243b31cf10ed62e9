#include "mirror/copier/progress.h"

#include <fmt/core.h>

#include <algorithm>

#include "mirror/machine/source_topic.h"

namespace highwater::mirror {
namespace {

constexpr std::int64_t source_end_age_max_ms = 5000;
constexpr std::string_view purge_hint =
    "If a streams application has purged these records, give the mirror's user the DESCRIBE permission on that "
    "application's group, whose offsets show the mirror that the records were already processed, and resume the "
    "mirror. ";

}  // namespace

std::optional<std::int64_t> Progress::lag(std::int64_t now_ms) const {
  if (!point || source_end == no_offset) return std::nullopt;
  if (state != State::ended && now_ms - source_end_ms > source_end_age_max_ms) return std::nullopt;
  // The source's offsets no longer count the same records.
  if (fault && (fault->kind == Fault::Kind::truncated || fault->kind == Fault::Kind::recreated)) return std::nullopt;
  return std::max<std::int64_t>(0, source_end - point->position);
}

std::optional<std::int64_t> Progress::lag_ms(std::int64_t now_ms) const {
  const auto behind = lag(now_ms);
  if (!behind || *behind == 0) return behind;
  const std::int64_t since_ms = complete_ms > 0 ? complete_ms : last_timestamp;
  if (since_ms <= 0) return std::nullopt;
  return std::max<std::int64_t>(0, (state == State::ended ? source_end_ms : now_ms) - since_ms);
}

std::string acceptance_of(std::string_view topic, std::int32_t partition, const Fault& fault) {
  return fmt::format("{}-{}@{}", topic, partition, fault.offset);
}

std::string describe_fault(std::string_view topic, std::int32_t partition, const Checkpoint& checkpoint) {
  if (!checkpoint.fault) return "";
  const Fault& fault = *checkpoint.fault;
  const CopyPoint point = checkpoint.point.value_or(CopyPoint());
  const std::string name = fmt::format("{}-{}", topic, partition);
  const std::string accept = fmt::format("add {} to mirror.accept.loss", acceptance_of(topic, partition, fault));
  constexpr std::string_view copy_or_keep =
      "To copy it again, stop its consumers and delete the target topic. Or fail the topic over to keep the copy";
  switch (fault.kind) {
    case Fault::Kind::truncated:
      return fmt::format(
          "The source's log of {} was truncated or replaced: it differs from the copy at offset {}, and the copy ends "
          "at offset {}. To follow the source, repeat highwater mirror create with --replace --set-aside. Or fail the "
          "topic over to keep the copy",
          name, fault.offset, point.end);
    case Fault::Kind::overtaken:
      return fmt::format(
          "The source deleted offsets {} to {} of {} before they were copied. {}To continue without them, {}",
          point.position, fault.offset - 1, name, is_repartition_topic(topic) ? purge_hint : "", accept);
    case Fault::Kind::tombstones:
      return fmt::format(
          "The source removed tombstones of {} before they were copied, so the copy keeps deleted keys, the first at "
          "offset {}. To copy it again, stop its consumers and delete the target topic. Or, to keep those keys, {}",
          name, fault.offset, accept);
    case Fault::Kind::corrupt:
      return fmt::format("The source's batch at offset {} of {} is corrupt. Repair the source, then restart the task",
                         fault.offset, name);
    case Fault::Kind::recreated:
      return fmt::format("The source topic of {} was deleted and created again; the copy ends at offset {}. {}", name,
                         point.end, copy_or_keep);
    case Fault::Kind::deleted:
      return fmt::format(
          "The source no longer has {}; the copy ends at offset {}. Delete the target topic, or fail it over to keep "
          "it",
          name, point.end);
    case Fault::Kind::target_changed:
      break;
  }
  return fmt::format(
      "The target topic of {} was deleted, or its setting highwater.mirror was changed, at offset {}. {}", name,
      point.end, copy_or_keep);
}

}  // namespace highwater::mirror
