// `--take-over`: a restored topic may delete the objects of its originals once their `owner` names it.
#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "cli/tiered/restore_steps.h"
#include "common/foundation/base/try.h"

namespace highwater::tools::tiered {
namespace {

// An earlier owner is replaced only by a topic that was restored from it.
Result<void> check_owner(const Command& command, const std::string& key, const RestoredPartitions& topic) {
  const auto owner = command.session.wait(engine::read_whole_object(command.bucket.store(), key));
  if (!owner) return failure(owner.error().text);
  const std::string text = owner->value_or(topic.topic_id.to_text());
  const auto is_owner = [&text](const auto& original) { return original.first.second.to_text() == text; };
  if (text == topic.topic_id.to_text() || std::ranges::any_of(topic.originals, is_owner)) return {};
  return failure(
      fmt::format("another restored topic owns them, because it was restored from the same objects with --take-over. "
                  "If that topic's cluster no longer exists, remove the object {}",
                  command.bucket.store().name_of(key)));
}

Result<void> check_stopped(const Command& command, const std::string& prefix, const TopicPartition& original,
                           Offset restored_end) {
  const auto saved = command.session.wait(read_saved_partition(command.bucket, prefix, original));
  if (!saved) return failure(saved.error().text);
  if (!saved->has_value() || (*saved)->uploaded_end <= restored_end) return {};
  return failure(fmt::format(
      "the original cluster has uploaded offsets {} to {} of partition {}, which this topic lacks, so that cluster may "
      "still be running. If it no longer exists and those records are not needed, add --accept-loss",
      restored_end, (*saved)->uploaded_end - 1, original.index));
}

Result<void> take_originals(const Command& command, const RestoreOptions& options, RestoredPartitions& topic) {
  if (std::ranges::any_of(topic.partitions, &RestoredPartition::is_incomplete))
    return failure("the topic is incomplete");
  for (const auto& [place, ends] : topic.originals) {
    const auto& [prefix, id] = place;
    HW_TRY(check_owner(command, prefix + engine::owner_key(id), topic));
    if (options.accepts_loss) continue;
    for (const auto& [index, end] : ends) HW_TRY(check_stopped(command, prefix, {id, index}, end));
  }
  for (const auto& entry : topic.originals) {
    const auto& [prefix, id] = entry.first;
    io::ObjectResult<> written;
    if (!options.is_dry_run)
      written = command.session.wait(
          engine::write_whole_object(command.bucket.store(), prefix + engine::owner_key(id), topic.topic_id.to_text()));
    if (!written) return failure(written.error().text);
    topic.partitions.front().notes.push_back(fmt::format(
        "the objects of the topic {} are taken over: this cluster may now delete them from the remote store",
        id.to_text()));
  }
  return {};
}

}  // namespace

void take_over(const Command& command, const RestoreOptions& options, RestoredPartitions& topic) {
  if (topic.originals.empty()) return;
  const Result<void> done = take_originals(command, options, topic);
  if (done.has_value()) return;
  RestoredPartition& first = topic.partitions.front();
  first.is_incomplete = true;
  first.notes.push_back("the original topic's objects are not taken over: " + done.error().text);
}

void note_original(Bucket& bucket, const tiering::NamedPartition& partition, const tiering::RemoteSegment& segment,
                   Originals& originals) {
  const Bucket::Location location = bucket.location_of(key_of(partition, segment));
  const auto original = engine::parse_object_key(location.path + ".log");
  if (!original.has_value() || original->partition.topic_id == partition.id.topic_id) return;
  Offset& end = originals[{location.prefix, original->partition.topic_id}][original->partition.index];
  end = std::max(end, segment.last_offset + 1);
}

}  // namespace highwater::tools::tiered
