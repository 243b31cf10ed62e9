#include "connect/runtime/tasks/sink_positions.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "client/internal/lineage.h"
#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "common/protocol/api/read_tag.h"
#include "connect/api/gap_causes.h"
#include "connect/runtime/tasks/gap_stop.h"

namespace highwater::connect {
namespace {

constexpr std::string_view tolerance_key = "highwater.missing.records.tolerance";
constexpr char replaced_cause[] = "replaced";
constexpr char unread_reason[] =
    "Rows may be outdated: the sink has not read all changes. Run `highwater connector verify --repair`";

bool keeps_copy(const OffsetUse& use) { return use.orders_keys; }

Json to_json(const kafka::Partition& partition) {
  return Json::object({{"kafka_partition", partition.index}, {"kafka_topic", partition.topic}});
}

// Has the entry of a partition whose offset a user has removed. Release 1.0.0 would take one under the partition's own
// index for a position. It ignores this one, except that a reset removes it too.
kafka::Partition removed_key(const kafka::Partition& partition) { return {partition.topic, -1 - partition.index}; }

// How far the sink's own commit shows it to have read, or -1. A mirror keeps the tag of an offset that it changes.
std::int64_t tagged_offset(const kafka::CommittedOffsets& group, const kafka::Partition& partition) {
  const auto found = group.find(partition);
  if (found == group.end()) return -1;
  return std::min(found->second.offset, api::parse_read_tag(found->second.metadata).value_or(-1));
}

std::string describe(const kafka::Partition& partition) {
  return fmt::format("topic {}, partition {}", partition.topic, partition.index);
}

std::string_view without_period(std::string_view text) { return text.substr(0, text.find_last_not_of('.') + 1); }

TaskResult<std::int64_t> first_offset(kafka::Consumer& consumer, const kafka::Partition& partition) {
  auto offsets = consumer.offsets_for({partition}, kafka::earliest);
  if (!offsets) return kafka_error("Looking up the start of " + describe(partition), offsets.error());
  return (*offsets)[partition];
}

// Earlier releases and Apache's workers commit only the partitions that had records.
bool has_other_offsets(kafka::Consumer& consumer, const kafka::TopicEvent& event) {
  const kafka::Partitions all = partitions_of_topic(event.partition.topic, event.partition_count);
  return !consumer.committed(all).value_or(kafka::Offsets()).empty();
}

TaskResult<> positioned(const kafka::Result<void>& sought) {
  return sought ? TaskResult<>() : retriable("Seeking failed: " + sought.error().text);
}

TaskResult<> stored(const Result<void>& written) { return task_result("Storing the position", written); }

}  // namespace

SinkPositions::SinkPositions(OffsetStore& store, const ConnectorConfig& config, Warn warn, OnGap on_gap)
    : store_(store),
      config_(config),
      warn_(std::move(warn)),
      on_gap_(std::move(on_gap)),
      name_(positions_owner(config.group())) {}

void SinkPositions::on_assigned(const kafka::Partitions& added) {
  for (const kafka::Partition& partition : added) entries_.erase(partition);
  if (added.empty()) return;
  is_loaded_ = false;
  group_offsets_.reset();
  tables_.on_assigned();
  if (compares_starts()) uncompared_.insert(added.begin(), added.end());
}

TaskResult<> SinkPositions::load() {
  if (is_loaded_) return {};
  HW_ASSIGN(const SourceOffsets offsets, task_result("Reading the stored positions", store_.read(name_)));
  entries_.clear();
  for (const auto& [id, entry] : offsets) {
    const auto number = [](const Json& json) { return json.as_int().value_or(0); };
    const auto index = static_cast<std::int32_t>(number(entry.partition["kafka_partition"]));
    entries_[{entry.partition["kafka_topic"].text(), index}] = {
        .position = {entry.offset["topic_id"].text(), number(entry.offset["kafka_offset"])},
        .read = {entry.offset["read_topic_id"].text(), entry.offset["read_offset"].as_int().value_or(-1)},
        .partition_count = static_cast<std::int32_t>(number(entry.offset["partitions"])),
        .is_used = entry.offset["used"].as_bool().value_or(true),
        .mark = entry.offset["mark"].text(),
        .former_mark = entry.offset["former_mark"].text(),
        .appended = entry.offset["appended"].as_int().value_or(-1),
        .earlier = entry.offset["earlier"].text()};
  }
  is_loaded_ = true;
  return {};
}

Result<void> SinkPositions::write(const Entries& entries, const kafka::Partitions& removed) {
  std::vector<SourceOffset> changes;
  for (const auto& [partition, entry] : entries) {
    Json value = Json::object({{"topic_id", entry.position.topic_id}, {"kafka_offset", entry.position.offset}});
    value.add("partitions", entry.partition_count);
    value.add("used", entry.is_used);
    if (entry.read.offset >= 0 && compares_starts()) {
      value.add("read_topic_id", entry.read.topic_id);
      value.add("read_offset", entry.read.offset);
    }
    if (!entry.mark.empty()) value.add("mark", entry.mark);
    if (!entry.former_mark.empty()) value.add("former_mark", entry.former_mark);
    if (entry.appended >= 0) value.add("appended", entry.appended);
    if (!entry.earlier.empty()) value.add("earlier", entry.earlier);
    changes.push_back({to_json(partition), std::move(value)});
  }
  for (const kafka::Partition& partition : removed) changes.push_back({to_json(partition), Json()});
  HW_TRY(store_.write(name_, changes));
  for (const auto& [partition, entry] : entries) entries_[partition] = entry;
  for (const kafka::Partition& partition : removed) entries_.erase(partition);
  return {};
}

// Also after a user has removed the offset. Empty if there is none.
SinkPositions::Entry SinkPositions::last_entry(const kafka::Partition& partition) const {
  auto found = entries_.find(partition);
  if (found == entries_.end()) found = entries_.find(removed_key(partition));
  return found != entries_.end() ? found->second : Entry();
}

// A position with a topic id is the sink's own, and no records lie between `read` and it.
kafka::Position SinkPositions::Entry::reached() const {
  return position.topic_id.empty() ? read : kafka::Position{position.topic_id, std::max(position.offset, read.offset)};
}

// A partition without an entry is judged by the others of its topic. An empty id matches any.
SinkPositions::History SinkPositions::history_of(const kafka::Partition& partition, const std::string& topic_id) const {
  const auto is_older = [&](const Entry& entry) {
    return !topic_id.empty() && !entry.position.topic_id.empty() && entry.position.topic_id != topic_id;
  };
  const auto own = entries_.find(partition);
  if (own != entries_.end() && !is_older(own->second)) return {};
  History older, smaller;
  for (auto entry = entries_.lower_bound({partition.topic, 0});
       entry != entries_.end() && entry->first.topic == partition.topic; ++entry) {
    const Entry& known = entry->second;
    if (is_older(known)) {
      older = {Change::recreated, older.is_used || known.is_used};
    } else if (known.partition_count > 0 && known.partition_count <= partition.index) {
      smaller = {Change::partition_added, smaller.is_used || known.is_used};
    }
  }
  return own == entries_.end() && smaller.change != Change::none ? smaller : older;
}

OffsetUse SinkPositions::offset_use() const {
  return config_.type->offset_use != nullptr ? config_.type->offset_use(config_.own) : OffsetUse{};
}

TaskResult<> SinkPositions::check_offset_use(const kafka::Partition& partition, History history) const {
  const OffsetUse use = offset_use();
  const bool is_recreated = history.change == Change::recreated;
  if (!history.is_used || use.purpose.empty() || (!is_recreated && !use.orders_keys)) return {};
  if (use.purpose == order_of_upserts) {
    const std::string reason = fmt::format(
        "Rows may be outdated: the topic {}. Run `highwater connector verify --repair`",
        is_recreated ? "was recreated, and its last changes may be lost"
                     : "now has more partitions, so a key's new changes may have overtaken its earlier ones");
    return on_gap_(partition.topic, topic_gap, reason);
  }
  if (use.purpose == order_of_changes) {
    return fatal(fmt::format(
        "Topic {} {}. To continue, stop the connector, {} /connectors/NAME/offsets, and resume it. If the connector "
        "had not written all earlier records, rows may be outdated; if they come from a database source, correct them "
        "with `highwater connector verify --repair`",
        partition.topic,
        is_recreated
            ? "was recreated, so changes in the old topic that were not yet written to the target table may be lost"
            : "now has more partitions, so a key's new changes could overtake its earlier ones",
        is_recreated ? "reset its offsets with DELETE" : "set the offset of each new partition to 0 with PATCH"));
  }
  if (!is_recreated)
    return fatal(fmt::format("Topic {} now has more partitions, and this connector uses offsets as {}. {}",
                             partition.topic, use.purpose, moved_keys_advice));
  return fatal(fmt::format(
      "Topic {} was recreated, and this connector uses offsets as {}: new records would {} earlier ones. To continue, "
      "stop the connector, configure a new destination for it (such as another table or index), and reset "
      "its offsets with DELETE /connectors/NAME/offsets",
      partition.topic, use.purpose, use.orders_keys ? "be ignored in favour of" : "collide with"));
}

bool SinkPositions::is_verified(const kafka::Partition& partition, const std::string& topic_id, Reading reading) const {
  const auto found = entries_.find(partition);
  return found != entries_.end() && found->second.position.topic_id == topic_id &&
         (found->second.is_used || reading == Reading::idle) && !uncompared_.contains(partition);
}

TaskResult<std::optional<std::int64_t>> SinkPositions::verify(kafka::Consumer& consumer,
                                                              const kafka::Partition& partition,
                                                              const kafka::Position& position, Reading reading,
                                                              const kafka::Runtime& runtime) {
  HW_TRY(load());
  if (is_verified(partition, position.topic_id, reading)) return std::nullopt;
  const History history = history_of(partition, position.topic_id);
  HW_TRY(check_offset_use(partition, history));
  HW_ASSIGN(const api::Continuation next, continue_in(partition, position.topic_id, runtime));
  Entry entry{
      .position = position, .is_used = reading == Reading::records || position.offset > 0, .earlier = next.earlier};
  const auto own = entries_.find(partition);
  if (next.offset) {
    HW_TRY(move_in_restored(consumer, partition, next, entry));
  } else if (history.change == Change::recreated && own != entries_.end()) {
    warn_(fmt::format("Topic {} was recreated; reading the new one from its start", partition.topic));
    // The group may have an offset of the earlier topic.
    HW_ASSIGN(entry.position.offset, start_of_new_partition(consumer, partition));
    if (entry.position.offset < position.offset) {
      HW_TRY(task_result("Committing the log start offset of " + describe(partition),
                         consumer.commit({{partition, entry.position.offset}})));
    } else {
      entry.position.offset = position.offset;
    }
  } else if (own != entries_.end()) {
    entry.partition_count = own->second.partition_count;
    entry.is_used = entry.is_used || own->second.is_used;
    entry.mark = own->second.mark;
    entry.appended = own->second.appended;
  }
  if (entry.partition_count == 0) {
    HW_ASSIGN(entry.partition_count,
              task_result("Looking up topic " + partition.topic, consumer.partition_count(partition.topic)));
  }
  entry.read = entry.position;
  if (compares_starts() && (history.change == Change::none || own == entries_.end())) {
    HW_ASSIGN(entry.read.offset, compare_start(consumer, partition, position, runtime));
  }
  if (compares_starts()) HW_TRY(report_replaced_tables(partition));
  if (const Entry last = last_entry(partition); last.read.topic_id == position.topic_id)
    entry.former_mark = last.former_mark;
  if (own == entries_.end() || own->second != entry) HW_TRY(stored(write({{partition, entry}})));
  if (entries_.contains(removed_key(partition))) HW_TRY(stored(write({}, {removed_key(partition)})));
  uncompared_.erase(partition);
  return entry.position == position && !next.offset ? std::nullopt : std::optional(entry.position.offset);
}

bool SinkPositions::resets_to_earliest() const {
  return http::equals_ignoring_case(value_or_default(config_.consumer, "auto.offset.reset", "earliest"), "earliest");
}

// Where a task that gets the partition now begins. INT64_MAX if only auto.offset.reset can tell.
TaskResult<std::int64_t> SinkPositions::next_start(kafka::Consumer& consumer, const kafka::Partition& partition) {
  HW_ASSIGN(const auto committed, task_result("Reading the group's offsets", consumer.committed({partition})));
  HW_ASSIGN(const std::int64_t first, first_offset(consumer, partition));
  if (committed.contains(partition)) return std::max(first, committed.at(partition));
  if (resets_to_earliest()) return first;
  const auto own = entries_.find(partition);
  return own != entries_.end() ? std::max(first, own->second.position.offset) : INT64_MAX;
}

// Whoever has moved the group, a copy has a gap if the sink begins beyond what it has read. Returns where it begins,
// which is before `position` if no records lie between, as at transaction markers and after compaction.
TaskResult<std::int64_t> SinkPositions::compare_start(kafka::Consumer& consumer, const kafka::Partition& partition,
                                                      const kafka::Position& position, const kafka::Runtime& runtime) {
  const Entry last = last_entry(partition);
  kafka::Position read = last.reached();
  std::int64_t start = position.offset;
  if (start > 0 && start != last.read.offset) {
    HW_ASSIGN(start, next_start(consumer, partition));
    start = std::min(start, position.offset);
  }
  const bool is_other_topic = read.offset > 0 && !read.topic_id.empty() && read.topic_id != position.topic_id;
  // Release 1.0.0 has no tags, so its position may lag behind the group for any reason.
  bool is_known = last.read.offset >= 0;
  if (keeps_copy(offset_use()) && start > std::max<std::int64_t>(read.offset, 0)) {
    // The entry lags after a crash or a late write of a former task. On a mirror's other cluster it may be missing.
    HW_ASSIGN(const std::int64_t tag, fetch_tag(partition, runtime));
    is_known = is_known || tag >= 0;
    read.offset = std::max(read.offset, tag);
  }
  if (is_known && (start > read.offset || is_other_topic)) HW_TRY(report_unread(partition));
  // All its rows come again, so a table that is new from now on lacks none.
  if (start == 0 && !is_other_topic) HW_TRY(stored(tables_.forget(partition)));
  return start;
}

// One request serves all partitions that the task has not committed since it got them.
TaskResult<std::int64_t> SinkPositions::fetch_tag(const kafka::Partition& partition, const kafka::Runtime& runtime) {
  if (!group_offsets_ || !uncompared_.contains(partition)) {
    HW_ASSIGN(kafka::Admin admin, open_task_admin(config_.consumer, runtime, Milliseconds(10'000)));
    HW_ASSIGN(group_offsets_,
              task_result("Reading the group's offsets", admin.group_offsets_with_metadata(config_.group())));
  }
  return tagged_offset(*group_offsets_, partition);
}

TaskResult<> SinkPositions::note_table(const kafka::Partition& partition, const std::string& table) {
  return task_result("Storing in Kafka which target table the sink writes a partition to",
                     tables_.add(partition, table));
}

TaskResult<bool> SinkPositions::has_written(kafka::Consumer& consumer, const std::string& table,
                                            TableSinkContext& context) {
  Result<kafka::Partitions> partitions = tables_.partitions_of(table);
  if (partitions && !partitions->empty()) {
    // A task that starts over forgets its tables before it stores its position, so they are read in the other order.
    is_loaded_ = false;
    HW_TRY(load());
    partitions = tables_.partitions_of(table);
  }
  if (!partitions)
    return retriable("Reading from Kafka which target tables the sink has written failed: " + partitions.error().text);
  if (partitions->empty()) return false;
  HW_ASSIGN(const auto reader, context.open_reader());
  HW_ASSIGN(const std::vector<std::string> subscribed, reader->topics());
  HW_ASSIGN(const std::vector<std::string> existing, reader->all_topics());
  // Their rows are missed only if the sink returns to those topics.
  kafka::Partitions left = *partitions;
  std::erase_if(left, [&](const kafka::Partition& one) { return std::ranges::count(subscribed, one.topic) != 0; });
  HW_TRY(stored(tables_.mark_replaced(left, table)));
  for (const kafka::Partition& partition : *partitions) {
    if (left.contains(partition)) continue;
    // The group is also at 0 until the first commit of a task that has begun there.
    const Entry entry = last_entry(partition);
    if (!entry.position.topic_id.empty() && (entry.position.offset == 0 || entry.read.offset == 0)) return true;
    if (std::ranges::count(existing, partition.topic) == 0 || next_start(consumer, partition).value_or(-1) != 0)
      return true;
  }
  return false;
}

// Those that were replaced while the sink did not subscribe to the partition's topic.
TaskResult<> SinkPositions::report_replaced_tables(const kafka::Partition& partition) {
  HW_ASSIGN(const auto tables,
            task_result("Reading from Kafka which target tables the sink has written", tables_.replaced(partition)));
  for (const std::string& table : tables) {
    const std::string reason = fmt::format(
        "Rows may be missing: the target table was dropped or replaced after the sink had stopped reading topic {}, so "
        "that topic's earlier records were not written to the new table. Run `highwater connector verify --repair`{}",
        partition.topic,
        keeps_copy(offset_use()) ? ""
                                 : ". If the sink only adds rows, stop it, give it a new table, and reset the offsets");
    HW_TRY(on_gap_(table, replaced_cause, reason));
    HW_TRY(note_table(partition, table));
  }
  return {};
}

// It has an offset only if the topic continues one of which this partition has an entry.
TaskResult<api::Continuation> SinkPositions::continue_in(const kafka::Partition& partition, const std::string& topic_id,
                                                         const kafka::Runtime& runtime) {
  const auto own = entries_.find(partition);
  const Entry left = own != entries_.end() ? own->second : Entry();
  if (config_.type->stores_positions || topic_id.empty() || left.position.topic_id == topic_id)
    return api::Continuation{.earlier = left.earlier};
  auto& [known_id, lineage] = lineages_[partition.topic];
  if (known_id != topic_id) {
    HW_ASSIGN(kafka::Admin admin, open_task_admin(config_.consumer, runtime, Milliseconds(10'000)));
    const kafka::Result<api::Lineage> found = client::find_lineages(admin, {partition.topic})[partition.topic];
    // A first position does not depend on the answer, and some brokers may not know a new topic yet.
    if (!found && left.position.topic_id.empty()) return api::Continuation();
    if (!found) return kafka_error("Looking up topic " + partition.topic, found.error());
    if (found->is_unfinished) return retriable(fmt::format("Topic {} is being restored", partition.topic));
    known_id = topic_id;
    lineage = *found;
  }
  return api::continue_reading(lineage, partition.index, left.position.topic_id, left.position.offset, left.earlier);
}

// The group has no offset, or the backup's. It commits before the entry is stored, so that a failure repeats both.
TaskResult<> SinkPositions::move_in_restored(kafka::Consumer& consumer, const kafka::Partition& partition,
                                             const api::Continuation& next, Entry& entry) {
  const Entry& left = entries_.at(partition);
  entry.position.offset = next.offset.value_or(0);
  entry.is_used = entry.is_used || left.is_used;
  if (left.position.offset < next.shared_end) entry.appended = left.appended;
  // A consumer that has read the deleted topic commits no offset beyond its position.
  HW_TRY(positioned(consumer.seek_to(partition, entry.position)));
  if (const auto done = consumer.commit({{partition, entry.position.offset}}); !done)
    return kafka_error("Committing the position in " + describe(partition), done.error());
  warn_(
      fmt::format("The {} was restored up to offset {}; continuing at offset {}. Before the topic was deleted and "
                  "restored, the sink had delivered its records up to offset {}",
                  describe(partition), next.restored_end, entry.position.offset, left.position.offset));
  return {};
}

kafka::CommittedOffsets SinkPositions::tagged(const kafka::Offsets& offsets) const {
  const bool has_tags = keeps_copy(offset_use());
  kafka::CommittedOffsets result;
  for (const auto& [partition, offset] : offsets) result[partition] = {offset, has_tags ? api::read_tag(offset) : ""};
  return result;
}

TaskResult<> SinkPositions::store(const kafka::Offsets& offsets) {
  HW_TRY(load());
  Entries changed;
  for (const auto& [partition, offset] : offsets) {
    const auto found = entries_.find(partition);
    if (found == entries_.end()) continue;
    Entry entry = found->second;
    entry.position.offset = entry.read.offset = offset;
    if (entry != found->second) changed[partition] = std::move(entry);
  }
  return stored(write(changed));
}

TaskResult<SinkMark> SinkPositions::mark(kafka::Consumer& consumer, const kafka::Partition& partition) {
  HW_TRY(load());
  const Entry entry = last_entry(partition);
  if (entry.former_mark.empty() || !keeps_copy(offset_use())) return SinkMark{entry.position.topic_id, entry.mark};
  HW_ASSIGN(const std::int64_t start, next_start(consumer, partition));
  return SinkMark{entry.read.topic_id, entry.former_mark, start};
}

TaskResult<> SinkPositions::store_marks(const std::map<kafka::Partition, SinkMark>& marks) {
  HW_TRY(load());
  Entries changed;
  for (const auto& [partition, mark] : marks) {
    if (!is_verified(partition, mark.topic_id, Reading::idle) || entries_.at(partition).mark == mark.text) continue;
    (changed[partition] = entries_.at(partition)).mark = mark.text;
    changed[partition].former_mark.clear();
  }
  return changed.empty() ? TaskResult<>() : stored(write(changed));
}

TaskResult<std::int64_t> SinkPositions::exchange_appended(const kafka::Partition& partition, std::int64_t offset) {
  HW_TRY(load());
  const auto found = entries_.find(partition);
  if (found == entries_.end()) return -1;
  Entry entry = found->second;
  const std::int64_t earlier = std::exchange(entry.appended, offset);
  HW_TRY(stored(write({{partition, entry}})));
  return earlier;
}

TaskResult<> SinkPositions::handle(kafka::Consumer& consumer, const kafka::TopicEvent& event,
                                   const kafka::Runtime& runtime) {
  HW_TRY(load());
  const std::string topic_id = event.next ? event.next->topic_id : consumer.topic_id(event.partition);
  const History history = history_of(event.partition, topic_id);
  const bool is_missing = event.kind == kafka::TopicEvent::Kind::offset_missing;
  if (history.change == Change::none || (!is_missing && !entries_.contains(event.partition)))
    return is_missing ? handle_missing_offset(consumer, event) : handle_gap(consumer, event);
  // The sink is older than the partition, so auto.offset.reset must not skip anything.
  HW_TRY(check_offset_use(event.partition, history));
  HW_ASSIGN(const api::Continuation next, continue_in(event.partition, topic_id, runtime));
  if (next.offset) return positioned(consumer.seek(event.partition, kafka::earliest));  // verify() moves it
  HW_ASSIGN(const std::int64_t start, start_of_new_partition(consumer, event.partition));
  return positioned(consumer.seek(event.partition, start));
}

TaskResult<std::int64_t> SinkPositions::start_of_new_partition(kafka::Consumer& consumer,
                                                               const kafka::Partition& partition) {
  HW_ASSIGN(const std::int64_t start, first_offset(consumer, partition));
  if (start > 0)
    HW_TRY(tolerate_gap(
        partition,
        fmt::format("The records of the newly created {} below offset {} were removed before they were read",
                    describe(partition), start),
        start));
  return start;
}

TaskResult<> SinkPositions::report_unread(const kafka::Partition& partition) {
  return keeps_copy(offset_use()) ? on_gap_(partition.topic, unread_gap, unread_reason) : TaskResult<>();
}

TaskResult<> SinkPositions::tolerate_gap(const kafka::Partition& partition, std::string_view cause,
                                         std::optional<std::int64_t> next_offset) {
  // Also before a failure, since no offset that the user sets then brings the records back.
  HW_TRY(report_unread(partition));
  if (config_.common.text(tolerance_key) == "all") {
    warn_(fmt::format("{}; continuing because of {}=all", cause, tolerance_key));
    return {};
  }
  // The gap stops the task, and a repair can continue from here.
  if (keeps_copy(offset_use()) && stops_at_gaps(config_)) {
    warn_(cause);
    return {};
  }
  if (config_.type->stores_positions)
    return fatal(
        fmt::format("{}. To continue without those records, set {}=all. Remove that setting afterwards, because it "
                    "also accepts later losses",
                    cause, tolerance_key));
  return fatal(
      fmt::format("{}. To continue without those records, stop the connector and set its offset{} with PATCH "
                  "/connectors/NAME/offsets. {}=all would also accept later losses",
                  cause, next_offset ? fmt::format(" to {}", *next_offset) : "", tolerance_key));
}

TaskResult<> SinkPositions::handle_missing_offset(kafka::Consumer& consumer, const kafka::TopicEvent& event) {
  const bool is_earliest = resets_to_earliest();
  const std::string lost = fmt::format("The group {} has no offset of {}", config_.group(), describe(event.partition));
  const auto found = entries_.find(event.partition);
  if (found == entries_.end()) {
    if (!is_earliest && has_other_offsets(consumer, event))
      warn_(fmt::format("{}, but has offsets of other partitions; auto.offset.reset={} may skip its records", lost,
                        config_.consumer.at("auto.offset.reset")));
    return {};
  }
  const kafka::Position& position = found->second.position;
  // Deleting the group is a usual way to write a topic again.
  if (is_earliest) {
    HW_ASSIGN(const std::int64_t start, first_offset(consumer, event.partition));
    if (start < position.offset)
      warn_(fmt::format("{}; writing the records from offset {} to {} again", lost, start, position.offset - 1));
    if (start <= position.offset) return {};
  } else if (found->second.is_used) {
    warn_(fmt::format("{}; continuing at the stored offset {}", lost, position.offset));
  }
  return positioned(consumer.seek_to(event.partition, position));
}

TaskResult<> SinkPositions::handle_gap(kafka::Consumer& consumer, const kafka::TopicEvent& event) {
  const std::string_view cause = without_period(event.text);
  // A user has chosen this offset, such as 0 for the start. verify() tells whether records are missing.
  if (const auto found = entries_.find(event.partition);
      found != entries_.end() && event.position &&
      found->second.position == kafka::Position{.offset = event.position->offset}) {
    warn_(cause);
    return event.kind == kafka::TopicEvent::Kind::records_removed
               ? positioned(consumer.seek(event.partition, kafka::earliest))
               : TaskResult<>();
  }
  // auto.offset.reset could skip records that still exist, so it does not decide.
  if (event.kind == kafka::TopicEvent::Kind::log_truncated) {
    HW_TRY(tolerate_gap(event.partition, cause, std::nullopt));
    const bool goes_back = event.next && event.position && event.next->offset < event.position->offset;
    return goes_back ? TaskResult<>() : positioned(consumer.seek(event.partition, kafka::earliest));
  }
  HW_ASSIGN(const std::int64_t start, first_offset(consumer, event.partition));
  // The group is ahead of a position in the target where there was nothing to write, as at a transaction marker.
  auto committed = config_.type->stores_positions ? consumer.committed({event.partition}) : kafka::Offsets();
  if (!committed) return kafka_error("Reading the group's offsets", committed.error());
  // Earlier releases and Apache's workers commit the offset of a final marker itself.
  const bool may_be_marker =
      !entries_.contains(event.partition) && event.position && event.position->offset + 1 == start;
  if (may_be_marker) {
    warn_(fmt::format("{}; continuing, because that offset may have been a transaction marker", cause));
  } else if ((*committed)[event.partition] < start) {
    HW_TRY(tolerate_gap(event.partition, cause, start));
  }
  return positioned(consumer.seek(event.partition, start));
}

Result<void> SinkPositions::overwrite(const kafka::Offsets& altered, const kafka::Partitions& removed,
                                      const kafka::CommittedOffsets& committed) {
  if (const auto loaded = load(); !loaded) return failure(loaded.error().text);
  const auto moved = [&](const kafka::Partition& partition, std::int64_t offset) {
    const Entry last = last_entry(partition);
    Entry entry{.position = {.offset = offset}, .read = last.reached()};
    const std::int64_t tag = tagged_offset(committed, partition);
    const bool trusts_group = last.read.offset < 0 && tag < 0 && committed.contains(partition);
    entry.read.offset = std::max(entry.read.offset, trusts_group ? committed.at(partition).offset : tag);
    if (keeps_copy(offset_use())) entry.former_mark = last.mark.empty() ? last.former_mark : last.mark;
    return entry;
  };
  Entries entries;
  for (const auto& [partition, offset] : altered) {
    Entry& entry = entries[partition] = moved(partition, offset);
    // Without a position, as after a reset, there is none to skip from.
    if (entry.read.offset < 0) entry.read.offset = offset;
  }
  for (const kafka::Partition& partition : removed)
    if (Entry entry = moved(partition, 0); entry.read.offset >= 0 && compares_starts())
      entries[removed_key(partition)] = std::move(entry);
  return write(entries, removed);
}

Result<void> SinkPositions::clear() {
  if (const auto loaded = load(); !loaded) return failure(loaded.error().text);
  HW_TRY(tables_.clear());
  kafka::Partitions all;
  for (const auto& [partition, entry] : entries_) all.insert(partition);
  return write({}, all);
}

}  // namespace highwater::connect
