#include "mirror/connector/diverged_tail.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/mirror_truncation.h"
#include "common/protocol/records/batch_patch.h"
#include "mirror/clusters/groups.h"
#include "mirror/connector/topic_requests.h"
#include "mirror/machine/source_topic.h"

namespace highwater::connect::offset_mirror {
namespace {

// Then the topic is listed as refused, and the next discovery goes on.
constexpr Duration cut_time_max = Duration::from_seconds(60);

Slice truncation_at(Offset end) {
  Slice bytes = Slice::allocate(sizeof(Offset));
  records::store_be(bytes.writable().data(), end);
  return bytes;
}

std::unexpected<Failure> cannot_be_cut(const std::string& topic, std::string_view reason) {
  return failure(
      fmt::format("The diverged records of target topic {} cannot be set aside (moved to a file). {}. Save the topic's "
                  "records and delete the topic, so that it is copied from the start. To keep the topic instead, "
                  "exclude it and remove its highwater.mirror setting",
                  topic, reason));
}

// Returns whether all leaders have done it, with their followers.
Result<bool> send_truncations(kafka::Admin& target, const std::string& value, MirrorAppends truncations,
                              DivergedTail& tail) {
  using Outcome = client::admin::MirrorAppended::Outcome;
  bool is_done = true;
  for (const auto& [partition, result] : append(target, value, std::move(truncations))) {
    const auto is = [&result](api::ErrorCode code) { return !result && result.error().code == api::wire_code(code); };
    if (is(api::ErrorCode::invalid_request)) return cannot_be_cut(partition.topic, result.error().text);
    if (is(api::ErrorCode::corrupt_message) || (result && result->outcome == Outcome::not_supported))
      return cannot_be_cut(partition.topic,
                           "The leader of " + partition.text() + " runs Apache Kafka or an older Highwater version");
    if (result && result->outcome == Outcome::committed) continue;
    if (result && result->outcome == Outcome::wrong_offset) {
      if (!tail.has_consent)
        return failure(
            fmt::format("The diverged records of {} are already compacted. Repeat the command with --set-aside, which "
                        "then saves the whole partition to a file and copies it again",
                        partition.text()));
      tail.query.whole.insert(partition.index);
    }
    tail.obstacle = result ? "Waiting for the leader of " + partition.text() : result.error().text;
    is_done = false;
  }
  return is_done;
}

Result<bool> take_cut_step(kafka::Admin& target, mirror::CopierThread& copier, const std::string& value,
                           const std::string& topic, DivergedTail& tail) {
  // From here on, nothing is written to the logs that are compared.
  if (const auto changed = set_owner(target, {topic}, value).at(topic); !changed)
    return failure(mirroring::cluster_error(mirroring::Side::target, changed.error()).error().text);
  MirrorAppends truncations;
  for (std::int32_t index = 0; index < tail.query.partitions; ++index)
    truncations[{topic, index}] = {tail.topic_id, {}};
  HW_ASSIGN(const bool is_settled, send_truncations(target, value, std::exchange(truncations, {}), tail));
  if (!is_settled) return false;
  const auto prefixes = copier.find_prefixes({{topic, tail.query}}).at(topic);
  if (!prefixes) {
    tail.obstacle = prefixes.error().text;
    return false;
  }
  for (std::int32_t index = 0; index < tail.query.partitions; ++index) {
    const mirror::PartitionPrefix& found = (*prefixes)[static_cast<std::size_t>(index)];
    if (!found.prefix.end && mirror::is_repartition_topic(topic) && !tail.replaces_topic) {
      tail.replace_topic();
      return false;
    }
    if (!found.prefix.end)
      return cannot_be_cut(
          topic, fmt::format("{}-{} on the target diverged from the source at an offset below its log start offset",
                             topic, index));
    tail.ends[{topic, index}] = found.copy_end;
    if (found.has_tail()) {
      truncations[{topic, index}] = {tail.topic_id, truncation_at(*found.prefix.end)};
      tail.set_aside.try_emplace(index, *found.prefix.end, found.copy_end);
    }
    // Only whole batches stay.
    if (const auto range = tail.set_aside.find(index); range != tail.set_aside.end())
      range->second.first = *found.prefix.end;
  }
  if (truncations.empty()) return true;
  // The next step looks again: a transaction whose marker was in the tail is open now, and must go too.
  HW_TRY(send_truncations(target, value, std::move(truncations), tail));
  return false;
}

}  // namespace

void DivergedTail::replace_topic() {
  replaces_topic = true;
  for (std::int32_t index = 0; index < query.partitions; ++index) query.whole.insert(index);
}

Result<bool> cut_tail(kafka::Admin& target, mirror::CopierThread& copier, const std::string& owner,
                      const std::string& topic, DivergedTail& tail) {
  tail.give_up_at = std::min(tail.give_up_at, io::read_monotonic() + cut_time_max);
  tail.obstacle.clear();
  HW_ASSIGN(const bool is_done,
            take_cut_step(target, copier, owner + std::string(api::mirror_truncating_suffix), topic, tail));
  if (is_done || tail.obstacle.empty() || io::read_monotonic() < tail.give_up_at) return is_done;
  return failure(fmt::format("The diverged records of target topic {} are not set aside (moved to a file) yet. {}",
                             topic, tail.obstacle));
}

kafka::Result<std::set<std::string>> rewind_groups(kafka::Admin& target, const kafka::Offsets& ends) {
  HW_ASSIGN(const std::vector<kafka::GroupName> groups, target.list_groups());
  std::set<std::string> left;
  for (const kafka::GroupName& group : groups) {
    if (!mirroring::has_offsets(group)) continue;
    const auto current = mirroring::read_positions(target, group);
    if (!current && mirroring::is_denied(current.error())) continue;
    mirroring::GroupOffsets beyond;
    for (const auto& [partition, entry] : current.value_or(mirroring::GroupOffsets()))
      if (const auto end = ends.find(partition); end != ends.end() && entry.offset > end->second)
        beyond[partition] = {end->second, entry.metadata};
    // A share group may have acknowledged offsets of the tail, which other records will get. A commit removes that.
    if (current && mirroring::is_share_group(group)) {
      HW_ASSIGN(beyond, mirroring::read_positions(target, group, ends));
      std::erase_if(beyond, [&](const auto& entry) { return !ends.contains(entry.first); });
      for (auto& [partition, entry] : beyond) entry.offset = std::min(entry.offset, ends.at(partition));
    }
    const auto outcome =
        current ? mirroring::commit_positions(target, group, beyond) : std::unexpected(current.error());
    if (!outcome && !mirroring::is_denied(outcome.error())) return std::unexpected(outcome.error());
    if (!outcome || *outcome == mirroring::GroupOutcome::has_members) left.insert(group.id);
  }
  return left;
}

}  // namespace highwater::connect::offset_mirror
