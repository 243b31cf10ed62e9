#include "connect/connectors/origins/removals.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <deque>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"

namespace highwater::connect::origins {
namespace {

constexpr std::int64_t work_slice_ms = 1000;
constexpr std::int64_t first_pause_ms = 100;
constexpr std::int64_t longest_commit_pause_ms = 2000;
constexpr std::int64_t longest_refusal_pause_ms = 30'000;
constexpr std::int64_t first_search_offsets = 1000;

Record detached(Record record) {
  detach(record);
  return record;
}

}  // namespace

std::size_t detach(Record& record) {
  struct Bytes {
    std::deque<std::string> texts;
    std::vector<kafka::Header> headers;
    kafka::Received received;
  };
  const auto own = std::make_shared<Bytes>();
  std::size_t size = 0;
  const auto keep = [&](std::optional<std::string_view> text) {
    size += text.value_or("").size();
    return text ? std::optional<std::string_view>(own->texts.emplace_back(*text)) : std::nullopt;
  };
  kafka::Received& copy = own->received = *record.origin;
  for (const kafka::Header& header : copy.headers) own->headers.push_back({*keep(header.key), keep(header.value)});
  copy.topic = *keep(copy.topic);
  copy.key = keep(copy.key);
  copy.value = keep(copy.value);
  copy.headers = own->headers;
  record.origin = {own, &copy};
  return size;
}

TaskResult<TopicReader*> Removals::reader() {
  if (context_.is_cancelled()) return retriable("The task is stopping");
  if (!reader_) {
    HW_ASSIGN(reader_, context_.open_reader());
  }
  return reader_.get();
}

// -- New entries --

TaskResult<std::optional<std::vector<std::int64_t>>> Removals::boundary_of(const Record& event) {
  const kafka::Received& place = *event.origin;
  HW_ASSIGN(const std::int32_t count, context_.partition_count(std::string(place.topic)));
  const std::optional<cdc::PartitionEnds> ends = partition_ends(event);
  if (!ends || (count == 1 && ends->offsets.size() <= 1))
    return cdc::truncate_boundary(ends, {"", count, place.partition, place.offset});
  HW_ASSIGN(TopicReader* const topics, reader());
  HW_ASSIGN(const TopicReader::Extent extent, topics->extent(std::string(place.topic)));
  return cdc::truncate_boundary(
      ends, {extent.topic_id, static_cast<std::int32_t>(extent.ends.size()), place.partition, place.offset});
}

TaskResult<> Removals::add_truncate(const Record& event, const std::string& table, Timing timing,
                                    std::string_view remedy) {
  const kafka::Received& place = *event.origin;
  HW_ASSIGN(auto boundary, boundary_of(event));
  if (!boundary || (boundary->size() > 1 && timing == Timing::now)) {
    HW_ASSIGN(const std::int32_t count, context_.partition_count(std::string(place.topic)));
    return fatal(
        fmt::format("Cannot apply the truncate event at topic {}, partition {}, offset {} to the table {}: the topic "
                    "has {} partitions, so it is unknown which rows precede it. {}",
                    place.topic, place.partition, place.offset, table, count, remedy));
  }
  const bool is_next = timing != Timing::later && boundary->size() == 1;
  add({.partition = partition_of(event),
       .offset = place.offset,
       .truncation = {table, detached(event), std::move(*boundary), is_next},
       .may_wait = timing != Timing::now});
  return {};
}

void Removals::add_reread_end(const Record& record) {
  const std::string_view id = header_text(record, reread_end_header);
  if (id.empty()) return;
  const kafka::Partition partition = partition_of(record);
  const auto is_known = [&](const Entry& entry) {
    return entry.partition == partition && entry.offset == record.origin->offset && entry.search;
  };
  if (std::ranges::none_of(entries_, is_known))
    entries_.push_back({.partition = partition, .offset = record.origin->offset, .search = Search{std::string(id)}});
}

// Of two truncate events of an origin, the later one removes all that the other would.
void Removals::add(Entry entry) {
  const auto offset_of = [](const Entry& of) { return of.truncation.event.origin->offset; };
  const std::string origin = origin_of(entry.truncation.event).name;
  const auto known = std::ranges::find_if(entries_, [&](const Entry& other) {
    return !other.search && other.truncation.table == entry.truncation.table &&
           partition_of(other.truncation.event) == partition_of(entry.truncation.event) &&
           origin_of(other.truncation.event).name == origin;
  });
  if (known != entries_.end() && offset_of(*known) >= offset_of(entry)) return;
  if (known != entries_.end()) entries_.erase(known);
  entries_.push_back(std::move(entry));
}

// -- Work --

TaskResult<> Removals::run() {
  const std::int64_t begun_ms = entries_.empty() ? 0 : clock_();
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    if (entry->due_ms > begun_ms) {
      ++entry;
      continue;
    }
    if (clock_() - begun_ms >= work_slice_ms) return context_.yield();
    const TaskResult<bool> is_finished = entry->search ? search(*entry) : sweep(*entry);
    if (!is_finished) {
      entry->sweep.reset();
      reader_.reset();
      return std::unexpected(is_finished.error());
    }
    if (*is_finished) entry = entries_.erase(entry);
  }
  reader_.reset();
  gaps_.review(clock_());
  return {};
}

TaskResult<bool> Removals::search(Entry& entry) {
  Search& search = *entry.search;
  const kafka::Partition first{entry.partition.topic, 0};
  HW_ASSIGN(TopicReader* const topics, reader());
  if (search.start < 0) {
    HW_ASSIGN(const TopicReader::Extent extent, topics->extent(first.topic));
    if (extent.ends.empty()) return true;
    search.start = extent.starts[0];
    search.from = search.next = search.end = entry.partition == first ? entry.offset : extent.ends[0];
  }
  if (search.next >= search.end && search.from <= search.start) {
    // The source has removed the begin with all that preceded a later truncate event, which replaces it.
    if (search.start > 0 && search.begins_with_truncate) return true;
    HW_TRY(gaps_.set_truncate(
        first.topic, "",
        "the topic does not have the truncate event that the source connector sends before a repeated snapshot of a "
        "table, so the sink cannot tell which rows of the target table are outdated"));
    return true;
  }
  if (search.next >= search.end) {
    const std::int64_t length = std::max(first_search_offsets, 2 * (search.end - search.from));
    search.end = search.from;
    search.from = search.next = std::max(search.start, search.end - length);
  }
  const auto is_begin = [&](const kafka::Received& record) {
    const bool has_id = std::ranges::any_of(record.headers, [&](const kafka::Header& header) {
      return header.key == reread_begin_header && header.value.value_or("").contains(search.id);
    });
    if (record.offset == search.start)
      search.begins_with_truncate = std::ranges::count(record.headers, partition_ends_header, &kafka::Header::key) > 0;
    search.has_seen_id = search.has_seen_id || has_id;
    return has_id;
  };
  HW_ASSIGN(const TopicReader::Slice slice, topics->read(first, search.next, search.end, is_begin));
  for (const Record& record : slice.records)
    if (header_text(record, reread_begin_header) == search.id) return on_begin_found(entry, record);
  search.next = slice.next;
  // The sink's transforms drop truncate events.
  return std::exchange(search.has_seen_id, false) && slice.records.empty();
}

TaskResult<bool> Removals::on_begin_found(const Entry& entry, const Record& event) {
  for (const std::string& table : targets_.tables_of(event)) {
    HW_ASSIGN(auto boundary, boundary_of(event));
    if (!boundary) {
      HW_TRY(gaps_.set_truncate(table, origin_of(event).name,
                                "it is unknown which records of the topic's partitions precede the table's new "
                                "snapshot, so the sink cannot tell which rows of the target table are outdated"));
      continue;
    }
    add({.partition = entry.partition,
         .offset = entry.offset,
         .truncation = {table, detached(event), std::move(*boundary)}});
  }
  return true;
}

TaskResult<bool> Removals::is_committed_everywhere(const Truncation& truncation) {
  if (truncation.boundary.size() == 1) return true;
  const std::string topic(truncation.event.origin->topic);
  const kafka::Partitions partitions = partitions_of_topic(topic, std::ssize(truncation.boundary));
  HW_ASSIGN(kafka::Offsets committed, context_.committed_offsets(partitions));
  return std::ranges::all_of(partitions, [&](const kafka::Partition& partition) {
    return committed[partition] >= truncation.boundary[static_cast<std::size_t>(partition.index)];
  });
}

TaskResult<bool> Removals::sweep(Entry& entry) {
  if (!entry.sweep) {
    HW_ASSIGN(entry.is_final, is_committed_everywhere(entry.truncation));
    if (entry.has_run && !entry.is_final) {
      context_.request_commit();
      pause(entry, longest_commit_pause_ms);
      return false;
    }
    entry.sweep =
        std::make_unique<Sweep>(entry.truncation, targets_, [this] { return reader(); }, context_.task_count());
  }
  HW_ASSIGN(const std::optional<Sweep::Result> result, entry.sweep->step());
  if (!result) return false;
  entry.sweep.reset();
  entry.truncation.is_next = false;
  return on_swept(entry, *result);
}

TaskResult<bool> Removals::on_swept(Entry& entry, const Sweep::Result& result) {
  using Kind = Sweep::Result::Kind;
  const std::string origin = origin_of(entry.truncation.event).name;
  if (result.kind == Kind::superseded) return true;
  if (result.kind == Kind::refused) {
    entry.obstacle =
        fmt::format("The old rows of the table {} cannot be removed: {}", entry.truncation.table, result.reason);
    if (!entry.may_wait) return fatal(entry.obstacle);
    pause(entry, longest_refusal_pause_ms);
    return false;
  }
  // Nobody has truncated the source table, so nobody expects this.
  if (result.presumed > 0 && !header_text(entry.truncation.event, reread_begin_header).empty()) {
    context_.log().warn(
        "Removed {} rows from the table {}, because a new snapshot of {} did not contain them. The removed rows "
        "include any that an application had added directly to the target table",
        result.presumed, entry.truncation.table, origin);
  }
  entry.obstacle.clear();
  entry.has_run = true;
  context_.request_commit();
  if (result.kind == Kind::impossible || entry.is_final) {
    if (result.lacks_origins) HW_TRY(gaps_.report_unknown_origins(entry.truncation.table));
    HW_TRY(gaps_.set_truncate(entry.truncation.table, origin, result.reason));
    return true;
  }
  pause(entry, first_pause_ms);
  return false;
}

void Removals::pause(Entry& entry, std::int64_t longest_ms) {
  entry.pause_ms = std::clamp(2 * entry.pause_ms, first_pause_ms, longest_ms);
  entry.due_ms = clock_() + entry.pause_ms;
}

// -- For the task --

Milliseconds Removals::idle_limit() const {
  std::int64_t due_ms = gaps_.review_ms();
  for (const Entry& entry : entries_) due_ms = std::min(due_ms, entry.due_ms);
  return Milliseconds(std::max<std::int64_t>(0, due_ms - clock_()));
}

std::string Removals::obstacle() const {
  const auto found = std::ranges::find_if(entries_, [](const Entry& entry) { return !entry.obstacle.empty(); });
  return found == entries_.end() ? "" : found->obstacle;
}

void Removals::hold_back(kafka::Offsets& offsets) const {
  for (const Entry& entry : entries_)
    if (const auto found = offsets.find(entry.partition); found != offsets.end())
      found->second = std::min(found->second, entry.offset);
}

void Removals::close(const kafka::Partitions& removed) {
  entries_.remove_if([&](const Entry& entry) { return removed.contains(entry.partition); });
}

}  // namespace highwater::connect::origins
