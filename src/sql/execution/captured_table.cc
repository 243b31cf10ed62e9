#include "sql/execution/captured_table.h"

#include <algorithm>
#include <ranges>

#include "serde/cdc/headers.h"
#include "sql/catalog/keyless.h"
#include "sql/execution/fault_ledger.h"
#include "sql/execution/keyed_state.h"
#include "sql/execution/keyless_events.h"
#include "sql/formats/change_event_format.h"
#include "sql/formats/internal_format.h"
#include "streams/operators/task_context.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::TaskContext;

constexpr const char* unmatched_text =
    "It has no key, and cannot be matched with a row. Such a table needs complete old rows (REPLICA IDENTITY FULL) in "
    "a topic with one partition";

// What the copy needs of a record (docs/dev/formats/sql.md).
struct CapturedChange {
  static constexpr std::size_t width = 8;

  cdc::Operation operation = cdc::Operation::remove;
  Value data;  // the row, or a truncate's offset for each partition
  Value topic_id;
  std::int64_t partition = 0;
  std::int64_t offset = 0;
  Value key_change;  // as in ChangeFacts
  Value problem;     // why a column is NULL; in the store, only an empty string
  Value reread;      // the id of the one that a truncate begins, or that another change ends

  Row to_row() const {
    return {Value::int32(std::to_underlying(operation)),
            data,
            topic_id,
            Value::int64(partition),
            Value::int64(offset),
            key_change,
            problem,
            reread};
  }
  static CapturedChange of(const Row& row) {
    return {static_cast<cdc::Operation>(row[0].as_int()),
            row[1],
            row[2],
            row[3].as_int(),
            row[4].as_int(),
            row[5],
            row[6],
            row[7]};
  }
  // Of a truncate: whether the other record is known to precede it.
  bool covers(const CapturedChange& other) const {
    const auto index = static_cast<std::size_t>(other.partition);
    return topic_id == other.topic_id && index < data.items().size() && other.offset < data[index].as_int();
  }
};

// Runs in the tasks of the source, which know the place of a record.
class ChangeReader {
 public:
  ChangeReader(streams::ProcessorContext& context, const CapturedTable& table, const ProcessingLog& log)
      : context_(TaskContext::of(context)),
        table_(table),
        log_(log),
        topic_(context_.topic_named(table.source->topic)) {}

  void process(const Event& event) {
    if (cdc::is_for_other_sink(find_header(event.headers, cdc::repair_header).value_or(""), "")) return;
    const ChangeFacts facts = ChangeFacts::of(event.value);
    CapturedChange change{.operation = facts.operation,
                          .topic_id = Value::string(context_.task().host().topic_id(topic_)),
                          .partition = event.origin->partition,
                          .offset = event.origin->offset,
                          .key_change = facts.key_change,
                          .problem = facts.problem,
                          .reread = reread_of(event, facts.operation)};
    if (change.operation == cdc::Operation::truncate) {
      change.data = boundary_of(event, change.topic_id.as_string());
    } else if (event.key == nullptr) {
      if (table_.faults && event.value != nullptr)
        table_.faults->report_unreadable(*event.origin, is_keyless(*table_.source)
                                                            ? unmatched_text
                                                            : "It has no key, so its table needs a primary key");
      return context_.drop(streams::DropCause::null_key);
    } else if (change.operation == cdc::Operation::upsert) {
      change.data = Value::structure(row_at(table_.reader(event)));
    }
    const Row row = change.to_row();
    context_.forward({.key = event.key, .value = &row, .timestamp = event.timestamp, .origin = event.origin});
  }

 private:
  // The truncate of an empty table begins and ends its re-read.
  static Value reread_of(const Event& event, cdc::Operation operation) {
    auto id = find_header(event.headers, cdc::reread_end_header);
    if (operation == cdc::Operation::truncate)
      id = id ? std::nullopt : find_header(event.headers, cdc::reread_begin_header);
    return id ? Value::bytes(*id) : Value();
  }

  void report(std::string_view problem, const kafka::Received& record) const {
    const std::string place = input_place(record.topic, record.partition, record.offset);
    log_({.text = std::string(problem) + place, .topic = record.topic, .is_of_value = true, .place = place});
  }

  Value boundary_of(const Event& event, std::string_view topic_id) const {
    const auto ends = cdc::parse_partition_ends(find_header(event.headers, cdc::partition_ends_header).value_or(""));
    cdc::TruncatePlace place{topic_id, table_.source->partitions, event.origin->partition, event.origin->offset};
    if (ends && topic_id.empty()) place.topic_id = ends->topic_id;  // a push query does not know it
    if (ends) place.partition_count = std::max(place.partition_count, static_cast<std::int32_t>(ends->offsets.size()));
    const auto offsets = cdc::truncate_boundary(ends, place);
    if (!offsets) {
      report(
          "A change event for a TRUNCATE lacks the end offsets of the topic's other partitions, so timestamps decide "
          "which rows were written before the TRUNCATE and are removed",
          *event.origin);
      return {};
    }
    Row items;
    for (const std::int64_t offset : *offsets) items.push_back(Value::int64(offset));
    return Value::array(std::move(items));
  }

  TaskContext& context_;
  CapturedTable table_;
  ProcessingLog log_;
  std::size_t topic_ = 0;
};

bool has_unavailable(const Value& value) {
  return value.type() == serde::Type::structure ? std::ranges::any_of(value.items(), has_unavailable)
                                                : is_unavailable(value);
}

bool is_affected(const CapturedChange& change) { return !change.problem.is_null() || has_unavailable(change.data); }

// Where `earlier` has no such member, the result is NULL.
Value with_earlier_values(const Value& value, const Value& earlier) {
  if (is_unavailable(value)) return earlier;
  if (!has_unavailable(value)) return value;
  Row members;
  for (std::size_t i = 0; i < value.size(); ++i)
    members.push_back(with_earlier_values(value[i], i < earlier.items().size() ? earlier[i] : Value()));
  return Value::structure(std::move(members));
}

class TableCopy {
 public:
  TableCopy(streams::ProcessorContext& context, const CapturedTable& table, const ProcessingLog& log, FailedRows failed)
      : context_(TaskContext::of(context)),
        state_(context, table.name, std::nullopt),
        table_(table),
        key_width_(table.source->columns_of(RecordPart::key).size()),
        log_(log),
        failed_rows_(failed) {
    state_.open({});
    if (table.shared) shared_.emplace(context_, *table.source, *table.shared, state_);
    truncate_ = load("t");
    std::string_view affected = state_.get("n");
    affected_rows_ = take_number(affected);
    if (!state_.get("s").empty()) defer();
  }

  void process(const Event& event) {
    if (event.value == nullptr) return context_.drop(streams::DropCause::null_value);
    CapturedChange change = CapturedChange::of(row_at(event.value));
    if (change.operation == cdc::Operation::truncate) return on_truncate(change, event.timestamp);
    const Value reread = std::exchange(change.reread, {});
    apply(event, std::move(change));
    if (!reread.is_null()) end_reread(reread, event.timestamp);
  }

 private:
  void apply(const Event& event, CapturedChange change) {
    if (truncate_ && truncate_->covers(change)) return;
    std::string name = "r";
    append_row(name, RowChange::of(event).key);
    if (change.operation == cdc::Operation::remove) return remove(name, change, event.timestamp);
    if (!change.key_change.is_null()) take_moved_row(name, change);
    if (const auto stored = has_unavailable(change.data) ? load_row(name) : std::nullopt)
      change.data = with_earlier_values(change.data, stored->data);
    write(name, &change, event.timestamp);
  }

  void report(const CapturedChange& change, ProcessingError::Span span) const {
    const std::string_view problem = !change.problem.is_null() && !change.problem.as_string().empty()
                                         ? change.problem.as_string()
                                         : omitted_value_text;
    const std::string& topic = table_.source->topic;
    const std::string place = input_place(topic, change.partition, change.offset);
    log_({.text = std::string(problem) + place, .topic = topic, .is_of_value = true, .span = span, .place = place});
  }

  // Before a row is replaced or removed. The count saves reading it while no row has an error.
  void count_errors(std::string_view name, CapturedChange* change) {
    const std::int64_t before = affected_rows_;
    if (change != nullptr && is_affected(*change)) {
      report(*change, ProcessingError::Span::begins);
      if (!change->problem.is_null()) change->problem = Value::string("");
      ++affected_rows_;
    }
    if (const auto stored = before > 0 ? load(name) : std::nullopt; stored && is_affected(*stored)) {
      report(*stored, ProcessingError::Span::ends);
      --affected_rows_;
    }
    if (affected_rows_ == before) return;
    bytes_.clear();
    append_number(bytes_, affected_rows_);
    state_.put("n", bytes_);
  }

  std::optional<CapturedChange> decode(std::string_view bytes) {
    if (bytes.empty()) return std::nullopt;
    return CapturedChange::of(state_.decode(bytes, CapturedChange::width, stored_));
  }
  std::optional<CapturedChange> load(std::string_view name) { return decode(state_.get(name)); }
  void save(std::string_view name, const CapturedChange* change) {
    bytes_.clear();
    if (change != nullptr) encode_internal(change->to_row(), bytes_);
    state_.put(name, bytes_);
  }

  static std::string_view key_in(std::string_view name) {
    name.remove_prefix(1);
    return take_text(name);
  }
  // Without the data.
  CapturedChange origin_of(const Row& row) const {
    return {.operation = cdc::Operation::upsert,
            .topic_id = row[table_.width],
            .partition = row[table_.width + 1].as_int(),
            .offset = row[table_.width + 2].as_int()};
  }

  std::optional<CapturedChange> load_row(std::string_view name) {
    if (!shared_) return load(name);
    if (!shared_->load(key_in(name), stored_)) return std::nullopt;
    CapturedChange change = origin_of(stored_);
    stored_.resize(table_.width);
    change.data = Value::structure(stored_);
    return change;
  }

  // The readers of a column report its failed values.
  void write_shared(SharedRowStore& rows, std::string_view name, const CapturedChange* change, std::int64_t timestamp) {
    if (change == nullptr) return rows.put(key_in(name), nullptr, timestamp);
    row_.assign(change->data.items().begin(), change->data.items().end());
    for (std::size_t i = 0; !change->problem.is_null() && i < row_.size(); ++i)
      if (table_.source->columns[i].role == ColumnRole::value) row_[i] = failed_value(change->problem.as_string());
    row_.insert(row_.end(), {change->topic_id, Value::int64(change->partition), Value::int64(change->offset)});
    rows.put(key_in(name), &row_, timestamp);
  }

  void write(std::string_view name, CapturedChange* change, std::int64_t timestamp) {
    if (shared_) return write_shared(*shared_, name, change, timestamp);
    count_errors(name, change);
    save(name, change);
    // The earlier version stays. Deletions would empty a sink's table as soon as the database renames a column.
    if (change != nullptr && failed_rows_ == FailedRows::left_out && is_affected(*change)) return;
    name.remove_prefix(1);
    Event event{.key = take_row(name, key_width_, key_, context_), .timestamp = timestamp};
    if (change != nullptr) {
      const Value known = with_earlier_values(change->data, {});
      row_.assign(known.items().begin(), known.items().end());
      row_.resize(table_.width);
      event.value = &row_;
    }
    context_.forward(event);
  }

  // The two halves of a key's update may come in either order. The first leaves an entry for the second.
  static std::string link_name(char tag, const CapturedChange& change) {
    std::string name(1, tag);
    return name.append(change.key_change.as_string());
  }

  void take_moved_row(const std::string& name, CapturedChange& change) {
    const std::optional<CapturedChange> moved = load(link_name('d', change));
    if (!moved) return state_.put(link_name('c', change), name);
    if (!moved->data.is_null()) change.data = with_earlier_values(change.data, moved->data);
    save(link_name('d', change), nullptr);
  }

  void remove(const std::string& name, const CapturedChange& change, std::int64_t timestamp) {
    const std::optional<CapturedChange> stored = change.key_change.is_null() ? std::nullopt : load_row(name);
    // Also without a stored row: the client of a push query may know it.
    write(name, nullptr, timestamp);
    if (change.key_change.is_null()) return;
    const std::string new_name(state_.get(link_name('c', change)));
    if (new_name.empty()) return save(link_name('d', change), stored ? &*stored : &change);
    save(link_name('c', change), nullptr);
    std::optional<CapturedChange> created = load_row(new_name);
    if (!stored || !created || !has_unavailable(created->data)) return;
    created->data = with_earlier_values(created->data, stored->data);
    write(new_name, &*created, timestamp);
  }

  // The old rows stay until a re-read has ended. With several partitions, its end may come first.
  void on_truncate(const CapturedChange& change, std::int64_t timestamp) {
    if (change.reread.is_null() || change.data.is_null() || state_.get("e") == change.reread.as_string())
      return truncate(change, timestamp);
    save("p", &change);
  }

  void end_reread(const Value& id, std::int64_t timestamp) {
    state_.put("e", id.as_string());
    if (const std::optional<CapturedChange> begun = load("p"); begun && begun->reread == id)
      truncate(*begun, timestamp);
  }

  void truncate(const CapturedChange& change, std::int64_t timestamp) {
    save("p", nullptr);
    save("t", &truncate_.emplace(change));
    save_sweep(timestamp, "r");
    if (!sweep()) defer();
  }

  void defer() {
    context_.defer(TaskContext::Priority::before_parents, [this] { return sweep(); });
  }

  void save_sweep(std::int64_t timestamp, std::string_view next) {
    bytes_.clear();
    append_number(bytes_, timestamp);
    state_.put("s", bytes_.append(next));
  }

  // Removes the rows from before the last truncate. Returns whether it has finished.
  bool sweep() {
    std::string_view progress = state_.get("s");
    const std::int64_t timestamp = take_number(progress);
    const CapturedChange last = truncate_.value_or(CapturedChange());
    const auto is_removed = [&](const CapturedChange& row) {
      return last.data.is_null() || row.topic_id != last.topic_id || last.covers(row);
    };
    bool is_done = true;
    const auto visit = [&](std::string_view name, std::string_view value) {
      is_done = context_.task().may_continue();
      if (!is_done) {
        save_sweep(timestamp, name);
      } else if (is_removed(decode(value).value_or(CapturedChange()))) {
        write(std::string(name), nullptr, timestamp);
      }
      return is_done;
    };
    if (shared_) {
      is_done = shared_->remove_rows([&](const Row& row) { return is_removed(origin_of(row)); }, timestamp);
    } else {
      state_.scan(std::string(progress), visit);
    }
    if (!is_done) return false;
    state_.put("s", {});
    if (!table_.faults || last.data.is_null()) return true;
    cdc::Replacement replacement{{std::string(last.topic_id.as_string()), {}}, timestamp};
    for (const Value& offset : last.data.items()) replacement.ends.offsets.push_back(offset.as_int());
    if (shared_) shared_->publish(replacement);
    table_.faults->report_replacement(table_.source->topic, std::move(replacement));
    return true;
  }

  TaskContext& context_;
  KeyedState state_;
  CapturedTable table_;
  std::optional<SharedRowStore> shared_;  // has the rows instead of state_
  std::size_t key_width_;
  ProcessingLog log_;
  FailedRows failed_rows_;
  std::optional<CapturedChange> truncate_;  // the last one
  std::int64_t affected_rows_ = 0;
  Row key_, row_, stored_;
  std::string bytes_;
};

}  // namespace

streams::NodeId add_captured_table(const CapturedTable& table, streams::NodeId events, const OperatorContext& context) {
  streams::Graph& graph = context.graph;
  const Source& source = *table.source;
  if (is_keyless(source)) events = add_row_ids(graph, events, table.name + "-copies");
  streams::NodeId node = add_operator<ChangeReader>(graph, events, "", table, context.log);
  const CodecPtr keys = internal_codec(source.columns_of(RecordPart::key).size());
  if (!table.has_one_partition) {
    node = graph.repartition(node, table.name + "-events", {keys, internal_codec(CapturedChange::width)}, 1);
    graph.require_order(node);
  }
  if (table.shared) {
    const auto create = [table, log = context.log](streams::ProcessorContext& processor) {
      return [copy = std::make_shared<TableCopy>(processor, table, log, FailedRows::kept)](const Event& event) {
        copy->process(event);
      };
    };
    const streams::StoreSpec rows{std::string(shared_store_name),
                                  {keys, internal_codec(table.width + row_origin_width)}};
    return graph.process(node, create, {KeyedState::spec(table.name), rows});
  }
  node = add_operator<TableCopy>(graph, node, table.name, table, context.log, context.failed_rows);
  return source.partitions == 1 ? node : graph.repartition(node, table.name + "-rows", table.format, source.partitions);
}

streams::TimestampExtractor for_change_events(streams::TimestampExtractor extractor) {
  if (!extractor) return {};
  return [extract = std::move(extractor)](const Event& event) -> streams::Result<std::int64_t> {
    if (ChangeFacts::of(event.value).operation != cdc::Operation::upsert) return event.timestamp;
    return extract(event);
  };
}

}  // namespace highwater::sql
