#include "sql/execution/shared_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <set>
#include <unordered_map>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "sql/execution/combined_changes.h"
#include "sql/execution/fault_ledger.h"
#include "sql/formats/change_event_format.h"
#include "sql/formats/internal_format.h"
#include "sql/plan/generated_columns.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::TaskContext;

constexpr std::size_t shape_id_bytes = 8;
constexpr std::size_t record_reserve_bytes = 256 << 10;  // for the framing, and compression that adds bytes
// A commit releases them all at once, which a join must queue.
constexpr std::size_t max_held_updates = 4096, max_held_bytes = 2 << 20;
constexpr std::int64_t notice_period_ms = 86'400'000;
// The second byte of a control key.
constexpr char shape_tag = 's', replacement_tag = 'r', deletion_tag = 'd', birth_tag = 'b';

std::string control_key(char tag, std::string_view rest = {}) { return std::string{'\0', tag}.append(rest); }

std::string shape_of(const Source& table) {
  Json columns = Json::array();
  for (const Column& column : table.columns)
    columns.push(Json::array({column.id, column.name, shared_form_of(column.type), column.role == ColumnRole::key}));
  return columns.dump();
}

std::size_t stored_size(const Value& value) {
  std::string bytes;
  encode_internal({value}, bytes);
  return bytes.size();
}

// Where the columns of a reader are in the rows of one shape.
struct ShapeMatch {
  std::size_t width = 0;
  std::vector<std::size_t> places;  // see decode_internal_columns()
  std::string problem;              // if such rows do not suit the reader
};

ShapeMatch match_shape(const ReadStep& read, std::string_view shape) {
  const Json columns = Json::parse(shape).value_or(Json());
  ShapeMatch match{.width = columns.size()};
  const auto index_of = [&](const Column& column) {
    const auto items = columns.items();
    const auto is_it = [&](const Json& it) {
      return is_same_column(column, {.name = it.at(1).text(), .id = it.at(0).text()});
    };
    return static_cast<std::size_t>(std::ranges::find_if(items, is_it) - items.begin());
  };
  std::set<std::size_t> keys;
  for (const Column& column : read.source->columns_of(RecordPart::key)) keys.insert(index_of(column));
  for (std::size_t i = 0; i <= match.width; ++i)
    if (keys.contains(i) != (i < match.width && columns.at(i).at(3) == Json(true)))
      match.problem = "The table has another primary key now";
  for (std::size_t place = 0; place < read.columns.size(); ++place) {
    const Column* column = read.source->find(read.columns[place].name);
    if (column == nullptr) continue;  // ROWTIME
    const std::size_t index = index_of(*column);
    if (index == match.width || columns.at(index).at(2).text() != shared_form_of(column->type)) {
      match.problem = fmt::format("column {}: the table {}", column->name,
                                  index == match.width ? "no longer has it" : "has another type for it now");
      continue;
    }
    match.places.resize(std::max(match.places.size(), index + 1), skipped_value);
    match.places[index] = place;
  }
  return match;
}

// What a reader stores for a key.
struct ReadEntry {
  std::int64_t timestamp = 0;
  std::string_view failure;  // of the last version
  std::string_view place;
  std::string_view row;  // the last version that has not failed; empty if there is none

  static ReadEntry of(std::string_view bytes) {
    ReadEntry entry;
    entry.timestamp = take_number(bytes);
    entry.failure = take_text(bytes);
    if (!entry.failure.empty()) entry.place = take_text(bytes);
    entry.row = bytes;
    return entry;
  }
  void append_to(std::string& out) const {
    append_number(out, timestamp);
    append_text(out, failure);
    if (!failure.empty()) append_text(out, place);
    out += row;
  }
};

class SharedReader {
 public:
  SharedReader(streams::ProcessorContext& context, const SharedRead& shared, ProcessingLog log)
      : context_(TaskContext::of(context)),
        store_(*context.store(shared.store)),
        shared_(shared),
        topic_(shared.read.source->topic),
        log_(std::move(log)),
        width_(shared.read.columns.size()),
        time_place_(static_cast<std::size_t>(std::ranges::find(shared.read.columns, "ROWTIME", &Column::name) -
                                             shared.read.columns.begin())),
        holds_updates_(combines_per_commit(context_.task())),
        new_(width_) {
    context_.on_flush([this] {
      while (!held_.empty()) release_one();
    });
  }

  // An update waits for a later one of its row, so the history that compaction has left is not decoded.
  void process(const Event& event) {
    const std::string_view key = text_at(event.key), value = text_at(event.value);
    if (is_control_key(key)) return control(key, value);
    key_ = key;
    auto held = held_.find(key_);
    if (held == held_.end()) {
      stored_ = get(key);
      if (stored_.empty() || !holds_updates_) return apply(key, value, event.timestamp);
      held = held_.try_emplace(key_).first;
      held_bytes_ += key.size();
      order_.push_back(&*held);
    }
    held_bytes_ += value.size() - held->second.value.size();
    held->second.value = value;
    held->second.timestamp = event.timestamp;
    while (held_.size() > max_held_updates || held_bytes_ > max_held_bytes) release_one();
  }

 private:
  struct Update {
    std::string value;
    std::int64_t timestamp = 0;
  };
  using Updates = std::unordered_map<std::string, Update>;

  void release_one() {
    const auto held = held_.extract(order_.front()->first);
    order_.pop_front();
    held_bytes_ -= held.key().size() + held.mapped().value.size();
    stored_ = get(held.key());
    apply(held.key(), held.mapped().value, held.mapped().timestamp);
  }

  // stored_ has the key's entry. An empty value deletes.
  void apply(std::string_view key, std::string_view value, std::int64_t timestamp) {
    const ReadEntry before = ReadEntry::of(stored_);
    ReadEntry after{.timestamp = timestamp};
    // The earlier version stays. Deletions would empty a sink's table as soon as the database changes a column.
    if (!value.empty() && !read(value, after)) after.row = before.row;
    if (after.row == before.row && after.failure == before.failure && after.place == before.place) return;
    if (!after.failure.empty()) report(after, ProcessingError::Span::begins);
    if (!before.failure.empty()) report(before, ProcessingError::Span::ends);
    bytes_.clear();
    if (!value.empty()) after.append_to(bytes_);
    put(key, bytes_);
    if (after.row == before.row) return;
    if (!before.row.empty() && !decode_internal(before.row, width_, old_))
      return context_.fail("A stored row is corrupt");
    forward(context_,
            {&no_key_, before.row.empty() ? nullptr : &old_, after.row.empty() ? nullptr : &new_, after.timestamp});
  }

  std::string_view get(std::string_view key) { return text_at(store_.get(&key)); }
  void put(std::string_view key, std::string_view value) { store_.put(&key, value.empty() ? nullptr : &value); }

  // Sets new_ and the entry's row, or else its failure.
  bool read(std::string_view value, ReadEntry& entry) {
    if (const std::string_view id = value.substr(0, shape_id_bytes); id != shape_id_) {
      const std::string_view shape = get(control_key(shape_tag, id));
      if (shape.empty()) context_.fail("The topic with the rows of a captured table has lost records");
      match_ = match_shape(shared_.read, shape);
      shape_id_ = id;
    }
    value.remove_prefix(shape_id_.size());
    entry.timestamp = take_number(value);
    entry.failure = match_.problem;
    if (!entry.failure.empty()) return false;
    if (!decode_internal_columns(value, match_.places, new_)) context_.fail("A row of a captured table is corrupt");
    if (const auto failed = std::ranges::find_if(new_, is_unusable); failed != new_.end()) {
      failure_ = failure_of(*failed, value, match_.width, topic_);
      entry.failure = failure_.text;
      entry.place = failure_.place;
      return false;
    }
    if (time_place_ < width_) new_[time_place_] = Value::int64(entry.timestamp);
    encoded_.clear();
    encode_internal(new_, encoded_);
    entry.row = encoded_;
    return true;
  }

  // A shape that does not suit concerns all rows, which would flood the processing log.
  void report(const ReadEntry& entry, ProcessingError::Span span) const {
    const std::string text = std::string(entry.failure).append(entry.place);
    const ProcessingError error{.text = text, .topic = topic_, .is_of_value = true, .span = span, .place = entry.place};
    entry.place.empty() && shared_.faults ? shared_.faults->report(error) : log_(error);
  }

  void control(std::string_view key, std::string_view value) {
    const std::int64_t now = context_.task().host().wall_clock();
    const std::string birth_key = control_key(birth_tag);
    if (get(birth_key).empty()) put(birth_key, std::to_string(now));
    if (key[1] == shape_tag) put(key, value);
    if (key[1] == replacement_tag && shared_.faults) {
      cdc::Replacement replacement{{std::string(take_text(value)), {}}, take_number(value)};
      while (!value.empty()) replacement.ends.offsets.push_back(take_number(value));
      shared_.faults->report_replacement(topic_, std::move(replacement));
    }
    if (key[1] != deletion_tag) return;
    // A tombstone is kept for that long after the rows that it deletes, which a younger reader cannot have seen.
    const std::int64_t since = std::max(whole_number<std::int64_t>(key.substr(2)).value_or(now),
                                        whole_number<std::int64_t>(get(birth_key)).value_or(now));
    if (now - since > shared_tombstone_ms)
      context_.fail(
          fmt::format("The view has been behind {} for about a week, and may have missed deletions. Drop the view, and "
                      "create it again",
                      quote_identifier(shared_.read.source->name)));
  }

  TaskContext& context_;
  streams::StateStore& store_;
  SharedRead shared_;
  std::string topic_;  // of the events
  ProcessingLog log_;
  std::size_t width_;
  std::size_t time_place_;
  bool holds_updates_;
  Updates held_;
  std::deque<const Updates::value_type*> order_;  // the oldest first
  std::size_t held_bytes_ = 0;
  std::string shape_id_;  // of match_
  ShapeMatch match_;
  ValueFailure failure_;
  std::string key_, stored_, encoded_, bytes_;
  const Row no_key_;
  Row old_, new_;
};

}  // namespace

std::string deletion_notice_key(std::int64_t now_ms) {
  return control_key(deletion_tag, std::to_string(now_ms - (now_ms % notice_period_ms)));
}

std::string shared_form_of(const Type& type) {
  return type.text() + (type.database_type().kind == DatabaseType::Kind::padded ? " padded" : "");
}

bool is_unusable(const Value& value) {
  return value.type() == serde::Type::bytes && (is_unavailable(value) || cause_of_failed(value));
}

ValueFailure failure_of(const Value& value, std::string_view stored, std::size_t width, std::string_view topic) {
  Row row;
  const bool is_whole = decode_internal(stored, width + row_origin_width, row).has_value();
  return {std::string(cause_of_failed(value).value_or(omitted_value_text)),
          is_whole ? input_place(topic, row[width + 1].as_int(), row[width + 2].as_int()) : ""};
}

SqlResult<std::vector<GeneratedColumn>> bind_generated_columns(const Source& table) {
  std::vector<GeneratedColumn> generated;
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    const Column& column = table.columns[i];
    if (column.generation.expression.empty()) continue;
    HW_ASSIGN(const BoundExpr value, bind_generation(table, column.generation, table.columns));
    generated.push_back({i, value, {}});
    for (const Column& input : with_generation_inputs(table, {column}))
      if (input.name != column.name)
        generated.back().inputs.push_back(static_cast<std::size_t>(table.find(input.name) - table.columns.data()));
  }
  return generated;
}

SharedRowStore::SharedRowStore(TaskContext& context, const Source& table, std::vector<GeneratedColumn> generated,
                               KeyedState& notes)
    : context_(context),
      store_(context.task().store(context.task().plan().queryable_store(shared_store_name).value())),
      notes_(notes),
      generated_(std::move(generated)),
      width_(table.columns.size() + row_origin_width),
      shape_(shape_of(table)),
      has_written_(!notes.get("w").empty()) {
  append_digest(shape_id_, shape_);
  shape_id_.resize(shape_id_bytes);
  context_.on_flush([this] { flush(); });
}

bool SharedRowStore::load(std::string_view key, Row& row) {
  const streams::Cell* cell = store_.find(key, {});
  if (cell != nullptr) notes_.decode(cell->bytes, width_, row);
  return cell != nullptr;
}

void SharedRowStore::put(std::string_view key, Row* row, std::int64_t timestamp) {
  if (row == nullptr) {
    if (store_.find(key, {}) != nullptr) store_.put_pending(key, {}, std::nullopt, timestamp);
    return;
  }
  // Only once, since compaction would keep a later copy, which follows the rows.
  if (!std::exchange(has_written_, true)) {
    notes_.put("w", "1");
    send(control_key(shape_tag, shape_id_), shape_, timestamp);
  }
  for (const auto& [index, expression, inputs] : generated_) {
    Value& value = (*row)[index];
    if (cause_of_failed(value)) continue;
    const auto unusable = std::ranges::find_if(inputs, [&](std::size_t input) { return is_unusable((*row)[input]); });
    std::string error;
    value = unusable != inputs.end() ? (*row)[*unusable] : expression.evaluate(*row, error);
    if (!error.empty()) value = failed_value(error);
  }
  // A row that no topic takes would stop the readers of all columns.
  const std::size_t limit =
      max_shared_record_bytes - std::min(2 * key.size() + record_reserve_bytes, max_shared_record_bytes / 2);
  for (std::size_t attempt = 0; attempt < width_; ++attempt) {
    bytes_.clear();
    encode_internal(*row, bytes_);
    if (bytes_.size() <= limit) break;
    *std::ranges::max_element(*row, {}, stored_size) = failed_value(
        fmt::format("The value is too large, since a row may have at most {} MiB", max_shared_record_bytes >> 20));
  }
  store_.put_pending(key, {}, bytes_, timestamp);
}

bool SharedRowStore::remove_rows(const std::function<bool(const Row&)>& is_removed, std::int64_t timestamp) {
  if (!has_written_) return true;
  streams::Cursor& cursor = removal_ ? *removal_ : removal_.emplace();
  for (bool may_continue = true; !cursor.is_done;) {
    if (!may_continue) return false;
    for (const streams::StoredEntry& entry : store_.next_page(cursor)) {
      if (is_removed(notes_.decode(entry.value, width_, row_))) put(entry.key, nullptr, timestamp);
      may_continue = context_.task().may_continue();
    }
  }
  removal_.reset();
  return true;
}

void SharedRowStore::publish(const cdc::Replacement& replacement) {
  bytes_.clear();
  append_text(bytes_, replacement.ends.topic_id);
  append_number(bytes_, replacement.time_ms);
  for (const std::int64_t offset : replacement.ends.offsets) append_number(bytes_, offset);
  send(control_key(replacement_tag), bytes_, replacement.time_ms);
}

void SharedRowStore::flush() {
  std::optional<std::int64_t> deleted_at;
  store_.take_pending([&](std::string_view key, const streams::Cell& cell) {
    if (!cell.exists) return send(key, std::nullopt, deleted_at.emplace(cell.timestamp));
    bytes_ = shape_id_;
    append_number(bytes_, cell.timestamp);
    send(key, bytes_.append(std::string_view(cell.bytes)), cell.timestamp);
  });
  if (deleted_at) send(deletion_notice_key(context_.task().host().wall_clock()), "1", *deleted_at);
}

void SharedRowStore::send(std::string_view key, std::optional<std::string_view> value, std::int64_t timestamp) {
  context_.forward({.key = &key, .value = value ? &*value : nullptr, .timestamp = timestamp});
}

streams::NodeId add_shared_read(const SharedRead& shared, streams::NodeId records, const OperatorContext& context) {
  streams::Graph& graph = context.graph;
  const streams::NodeId changes = add_operator<SharedReader>(graph, records, shared.store, shared, context.log);
  if (shared.revision == 0) return changes;
  const auto repeat = [width = shared.read.columns.size()](const Event& stored, streams::Output& out) {
    if (is_control_key(text_at(stored.key))) return;
    const ReadEntry entry = ReadEntry::of(text_at(stored.value));
    const Row no_key;
    if (Row row; !entry.row.empty() && decode_internal(entry.row, width, row))
      forward(out, {.key = &no_key, .new_row = &row, .timestamp = entry.timestamp});
  };
  return graph.merge(changes, graph.transform(graph.repeat_rows(changes, "revision", shared.revision), repeat));
}

}  // namespace highwater::sql
