#include "streams/runtime/positions.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"

namespace highwater::streams {
namespace {

constexpr std::int16_t lost_state_code = api::wire_code(api::ErrorCode::inconsistent_topic_id);
constexpr std::int16_t moved_keys_code = api::wire_code(api::ErrorCode::invalid_partitions);

std::string name_of(const kafka::Partition& partition) {
  return fmt::format("{}-{}", partition.topic, partition.index);
}

bool is_replaced(const InputFacts& input, const std::optional<kafka::Position>& position) {
  return position && !position->topic_id.empty() && position->topic_id != input.topic_id;
}

// This instance's own position may be older than its last commit, or than another instance's.
bool knows_last_commit(const InputFacts& input) { return input.remembered && (input.is_stateful || input.is_logged); }

bool has_lost_offset(const InputFacts& input) {
  return !input.committed && input.remembered && !is_replaced(input, input.remembered);
}

Result<InputStart> start_after_replacement(const InputFacts& input, std::int64_t old_offset) {
  if (input.is_internal)
    return lost_state(
        fmt::format("Repartition topic '{}' was recreated, so its records from offset {} of partition {} are lost. To "
                    "continue without them, set the group's offsets for that topic",
                    input.partition.topic, old_offset, input.partition.index));
  return InputStart{
      kafka::earliest,
      fmt::format("Topic '{}' was recreated: {} is read from its start. The old one was read up to offset {}",
                  input.partition.topic, name_of(input.partition), old_offset)};
}

Result<api::Continuation> continuation_of(const InputFacts& input) {
  const std::optional<kafka::Position>& known = input.remembered ? input.remembered : input.configured;
  const bool was_replaced = is_replaced(input, known);
  if (input.remembered && !was_replaced) return api::Continuation{.earlier = input.earlier};
  if (was_replaced) HW_TRY(input.lineage);
  const kafka::Position left = was_replaced ? known.value_or(kafka::Position()) : kafka::Position();
  return api::continue_reading(input.lineage.value_or(api::Lineage()), input.partition.index, left.topic_id,
                               left.offset, input.earlier);
}

InputStart start_in_restored(const InputFacts& input, const api::Continuation& next, std::int64_t offset) {
  const bool may_repeat = !knows_last_commit(input) && offset < next.restored_end;
  return {offset, fmt::format("Topic '{}' was restored up to offset {}: {} continues at offset {}{}",
                              input.partition.topic, next.restored_end, name_of(input.partition), offset,
                              may_repeat ? ". The application's last committed offset may have been lost in the "
                                           "restore, so records may be processed again"
                                         : "")};
}

Result<InputStart> choose_start(const InputFacts& input, const api::Continuation& next, bool has_group_lost_offsets) {
  const bool was_replaced = is_replaced(input, input.remembered);
  const std::int64_t remembered = input.remembered.value_or(kafka::Position()).offset;
  // Group offsets have no topic id, and a commit can arrive after the brokers have dropped those of the old topic.
  const bool is_stale = knows_last_commit(input) && was_replaced && input.committed == remembered && remembered > 0;
  // The group has the backup's offset, unless another instance has continued already.
  if (was_replaced && next.offset && (knows_last_commit(input) || input.committed <= next.offset))
    return start_in_restored(input, next, std::max(*next.offset, is_stale ? 0 : input.committed.value_or(0)));
  const bool has_continued = input.remembered && !was_replaced;
  if (input.committed && !knows_last_commit(input) && !has_continued && *input.committed < next.restored_end)
    return start_in_restored(input, next, *input.committed);
  if (input.committed && !is_stale) return InputStart{input.committed};
  if (was_replaced) return start_after_replacement(input, remembered);
  if (input.remembered)
    return InputStart{
        remembered,
        fmt::format(
            "The group has lost its offset for {}. It continues at offset {}, {}", name_of(input.partition), remembered,
            input.is_stateful ? "up to which the state stores are updated"
            : input.is_logged ? "the offset of its last commit"
                              : "the last offset that this instance saved; records after it may be processed again")};
  if (input.has_state_without_positions || (has_group_lost_offsets && !input.is_stateful && !input.is_new))
    return lost_state(
        fmt::format("The group has lost its offset for {}, so records would be processed twice or not at all. To "
                    "continue, set the group's offsets",
                    name_of(input.partition)));
  if (input.is_internal) return InputStart{kafka::earliest};
  if (!input.configured) return input.is_new ? InputStart{kafka::earliest} : InputStart();
  if (next.offset) return start_in_restored(input, next, *next.offset);
  if (is_replaced(input, input.configured)) return start_after_replacement(input, input.configured->offset);
  // A configured offset without an id was meant for the topic that existed then.
  return InputStart{input.is_new && input.configured->topic_id.empty() ? kafka::earliest : input.configured->offset};
}

}  // namespace

std::string cursor_topic(const kafka::Partition& partition) {
  return fmt::format("{}/{}", partition.topic, partition.index);
}

kafka::Partition earlier_partition(const kafka::Partition& partition) {
  return {partition.topic + "/earlier", partition.index};
}

kafka::Partition note_partition(const kafka::Partition& partition) {
  return {partition.topic + "/note", partition.index};
}

Positions positions_of(const kafka::Partition& partition, const Positions& positions) {
  const std::string cursors = cursor_topic(partition);
  Positions own(positions.lower_bound({cursors, 0}), positions.upper_bound({cursors, INT32_MAX}));
  for (const kafka::Partition& key : {partition, earlier_partition(partition), note_partition(partition)})
    if (const auto found = positions.find(key); found != positions.end()) own.insert(*found);
  return own;
}

std::string encode_positions(const Positions& positions) {
  std::string bytes;
  for (const auto& [partition, position] : positions) {
    append_field(bytes, partition.topic);
    append_int64(bytes, partition.index);
    append_field(bytes, position.topic_id);
    append_int64(bytes, position.offset);
  }
  append_field(bytes, std::nullopt);
  return bytes;
}

std::optional<Positions> decode_positions(std::string_view bytes) {
  Positions positions;
  FieldReader reader(bytes);
  while (const NullableBytes topic = reader.field()) {
    kafka::Position& position = positions[{std::string(*topic), static_cast<std::int32_t>(reader.number())}];
    position.topic_id = reader.field().value_or("");
    position.offset = reader.number();
    if (position.offset < 0) return std::nullopt;
  }
  return reader.is_complete() ? std::optional(std::move(positions)) : std::nullopt;
}

std::unexpected<Error> lost_state(std::string text) {
  return std::unexpected(Error{Error::Kind::config, lost_state_code, std::move(text)});
}

std::unexpected<Error> moved_keys(std::string text) {
  return std::unexpected(Error{Error::Kind::config, moved_keys_code, std::move(text)});
}

bool has_moved_keys(const Error& error) { return needs_repair(error) && error.code == moved_keys_code; }

bool needs_repair(const Error& error) {
  return error.kind == Error::Kind::config && (error.code == lost_state_code || error.code == moved_keys_code);
}

Result<std::map<kafka::Partition, InputStart>> choose_starts(std::span<const InputFacts> inputs) {
  const bool has_group_lost_offsets = std::ranges::any_of(inputs, has_lost_offset);
  std::map<kafka::Partition, InputStart> starts;
  for (const InputFacts& input : inputs) {
    HW_ASSIGN(const api::Continuation next, continuation_of(input));
    InputStart& start = starts[input.partition];
    HW_ASSIGN(start, choose_start(input, next, has_group_lost_offsets));
    start.earlier = next.earlier;
    start.shared_end = next.shared_end;
  }
  return starts;
}

}  // namespace highwater::streams
