#include "streams/operators/task.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace highwater::streams {
namespace {

// Lives while a task runs the graph's functions; see TaskNotes::claim().
class NoteClaim {
 public:
  explicit NoteClaim(Task& task, const kafka::Received* record = nullptr) : task_(task), record_(record) {}
  NoteClaim(const NoteClaim&) = delete;
  NoteClaim& operator=(const NoteClaim&) = delete;
  ~NoteClaim() {
    TaskNotes* const notes = task_.plan().graph.notes.get();
    if (notes != nullptr && notes->has_unclaimed.load(std::memory_order_relaxed)) notes->claim(task_, record_);
  }

 private:
  Task& task_;
  const kafka::Received* record_;
};

}  // namespace

void Node::drop(DropCause cause) { task_.drop(cause); }

void add_held(std::vector<Held>& all, const Held& added) {
  if (added.rows == 0) return;
  const auto same = std::ranges::find(all, added.cause, &Held::cause);
  if (same == all.end()) return all.push_back(added);
  *same = {added.cause, same->rows + added.rows, std::min(same->until, added.until)};
}

Task::Task(const Plan& plan, TaskOptions options, TaskHost& host)
    : plan_(plan),
      subtopology_(plan.subtopologies.at(options.subtopology)),
      options_(std::move(options)),
      host_(host),
      stores_(plan.graph.stores.size()),
      nodes_(plan.graph.nodes.size()),
      sources_(subtopology_.inputs.size()) {
  for (const std::size_t index : subtopology_.stores) {
    stores_[index] = std::make_unique<Store>(plan.graph.stores[index], options_.storage, error_);
    if (plan.graph.ignores_outliers) stores_[index]->follow(watermark_.time());
  }
}

Task::~Task() = default;

void Task::stop() {
  punctuations_.clear();
  alarms_.clear();
  deferred_.clear();
  closing_nodes_.clear();
  unflushed_.clear();
  for (auto& sources : sources_) sources.clear();
  for (auto& entry : nodes_) entry.reset();
}

void Task::start() {
  if (!sources_.front().empty()) return;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const NodeSpec& spec = plan_.graph.nodes[i];
    if (spec.subtopology != options_.subtopology) continue;
    nodes_[i] = spec.create(*this, spec);
    if (spec.closes_windows) closing_nodes_.push_back(nodes_[i].get());
    for (std::size_t parent = 0; parent < spec.parents.size(); ++parent)
      node(spec.parents[parent]).connect(*nodes_[i], parent == 0 ? Side::left : Side::right);
    for (std::size_t input = 0; input < sources_.size(); ++input)
      if (spec.parents.empty() && spec.topic == subtopology_.inputs[input])
        sources_[input].push_back({nodes_[i].get()});
  }
  for (std::vector<PreparedSource>& sources : sources_) {
    Node* next = sources.size() == 1 ? sources.front().node->only_child() : nullptr;
    while (next != nullptr && !next->spec().selector) next = next->only_child();
    if (next == nullptr) continue;
    sources.front().filter = next;
    sources.front().selector = next->spec().selector;
  }
  const NoteClaim claim(*this);
  // Children first, since a processor may forward as it starts.
  for (std::size_t i = nodes_.size(); i-- > 0;)
    if (nodes_[i]) nodes_[i]->start();
}

std::int64_t Task::prepare(std::size_t input, const kafka::Received& record) {
  const NoteClaim claim(*this, &record);
  std::int64_t timestamp = -1;
  for (PreparedSource& source : sources_[input]) {
    source.event = source.node->read(record);
    if (source.event != nullptr) timestamp = std::max(timestamp, source.event->timestamp);
  }
  return timestamp <= latest_ordered_time_ ? timestamp : -1;
}

bool Task::extracts_time(std::size_t input) const {
  return std::ranges::any_of(sources_[input],
                             [](const PreparedSource& source) { return source.node->extracts_time(); });
}

std::int64_t Task::peek_time(std::size_t input, const kafka::Received& record) {
  const NoteClaim claim(*this, &record);
  std::int64_t timestamp = -1;
  for (const PreparedSource& source : sources_[input]) timestamp = std::max(timestamp, source.node->peek_time(record));
  return timestamp;
}

bool Task::flush_versions() {
  if (unflushed_.empty()) return false;
  const NoteClaim claim(*this);
  for (Node* node : unflushed_)
    if (!error_) node->flush();
  unflushed_.clear();
  return true;
}

void Task::set_record_time(std::int64_t time) {
  if (time != record_time_) flush_versions();
  record_time_ = time;
}

// Returns the time up to which a record with this order time closes windows.
std::int64_t Task::advance_watermark(std::int64_t time) {
  if (!watermark_.is_future(time, [this] { return host_.wall_clock(); })) {
    watermark_.note_current(time);
    return time;
  }
  if (is_external(current_input_)) ++counters_.outliers;
  const std::int64_t limit = watermark_.note_future(time);
  watermark_.advance(limit);
  return limit;
}

// Returns false after an error.
bool Task::advance_time(const Event& event, std::int64_t order_time) {
  const std::int64_t time = order_time < 0 ? event.timestamp : order_time;
  const std::int64_t limit = plan_.graph.ignores_outliers ? advance_watermark(time) : time;
  if (time <= latest_ordered_time_) {
    if (plan_.follows_task_time && next_closing() <= limit) close_windows(limit);
    set_record_time(time);
    if (error_) return false;
  }
  stream_time_ = std::max(stream_time_, std::min(event.timestamp, time_limit()));
  return true;
}

std::int64_t Task::pass_outlier() {
  ++counters_.outliers;
  has_passed_outlier_ = true;
  return std::max<std::int64_t>(watermark_.time(), 0);
}

void Task::advance_to(std::int64_t time) {
  close_windows(time);
  watermark_.advance(time);
  advanced_time_ = std::max(advanced_time_, time);
}

void Task::finish_record() {
  if (!punctuations_.empty()) punctuate(Clock::stream_time, stream_time_);
  if (!error_) ++counters_.consumed;
  steps_ = 0;
}

void Task::resume_work() {
  const NoteClaim claim(*this);
  const auto next = std::prev(deferred_.end());
  steps_ = 0;
  if (error_ || next->second()) deferred_.erase(next);
  steps_ = 0;
}

void Task::process(std::size_t input, std::int64_t order_time) {
  current_input_ = input;
  for (const PreparedSource& source : sources_[input]) {
    if (source.event == nullptr || error_) continue;
    if (!advance_time(*source.event, order_time)) return;
    current_record_ = source.event->origin;
    const NoteClaim claim(*this, is_external(input) ? current_record_ : nullptr);
    source.node->forward(*source.event);
    current_record_ = nullptr;
  }
  finish_record();
}

std::size_t Task::process_batch(PreparedSource& source, std::span<const kafka::Received> records,
                                const std::function<bool()>& is_over) {
  std::array<Event, Selection::max_events> events;
  std::array<const void*, Selection::max_events> values{};
  const std::size_t count = [&] {
    const NoteClaim claim(*this);
    return source.node->read_batch(records, events);
  }();
  const Selection selection = source.selector(std::span(events).first(count), std::span(values).first(count));
  for (std::size_t i = 0; i < count; ++i) {
    if (jumps(current_input_, events[i].timestamp) || !advance_time(events[i], -1)) return i;
    const bool is_rejected = (selection.rejected >> i & 1) != 0;
    current_record_ = events[i].origin;
    const NoteClaim claim(*this, is_external(current_input_) ? current_record_ : nullptr);
    if ((selection.accepted >> i & 1) != 0) {
      events[i].value = values[i];
      source.filter->forward(events[i]);
    } else if (!is_rejected) {
      source.node->forward(events[i]);
    }
    current_record_ = nullptr;
    finish_record();
    if (error_) return i;
    if (!is_rejected && is_over()) return i + 1;
  }
  return count;
}

std::size_t Task::process_all(std::size_t input, std::span<const kafka::Received> records,
                              const std::function<bool()>& is_over) {
  // Fewer records do not repay the allocation of a batch's objects.
  constexpr std::size_t min_batch_records = 2 * Selection::max_events;
  PreparedSource& source = sources_[input].front();
  const bool uses_batches = source.selector && records.size() >= min_batch_records;
  current_input_ = input;
  std::size_t done = 0;
  for (bool goes_on = true; goes_on && done < records.size() && !error_ && !has_deferred_work(); goes_on = !is_over()) {
    const std::size_t count = uses_batches ? process_batch(source, records.subspan(done), is_over) : 0;
    done += count;
    if (count > 0 || error_) continue;
    if (jumps(input, prepare(input, records[done]))) break;
    process(input);
    if (!error_) ++done;
  }
  if (uses_batches) {
    source.node->release_batch();
    source.selector({}, {});
  }
  return done;
}

void Task::schedule(Milliseconds interval, Clock clock, std::function<void(std::int64_t)> function) {
  if (interval.count() < 1) return fail("A punctuation interval must be at least 1 ms");
  const std::int64_t step = std::min<std::int64_t>(interval.count(), max_timestamp / 2);
  punctuations_.push_back(
      {clock, step, clock == Clock::stream_time ? 0 : host_.wall_clock() + step, std::move(function)});
}

std::int64_t Task::due_time(const Alarm& alarm) const { return std::max(alarm.due(), alarms_rest_until_); }

bool Task::ring_alarms(std::int64_t now) {
  bool has_rung = false;
  for (const Alarm& alarm : alarms_) {
    if (error_ || due_time(alarm) > now) continue;
    alarm.ring(now);
    has_rung = true;
  }
  if (!has_rung) return false;
  steps_ = 0;
  // A cut needs all that is due at its time, and cuts have a pace of their own.
  constexpr std::int64_t alarm_rest_ms = 250;
  if (!follows_cuts()) alarms_rest_until_ = now + alarm_rest_ms;
  return true;
}

bool Task::punctuate(Clock clock, std::int64_t now) {
  const NoteClaim claim(*this);
  bool was_due = clock == Clock::wall_clock && ring_alarms(now);
  for (Punctuation& entry : punctuations_) {
    if (entry.clock != clock || entry.due > now || error_) continue;
    entry.due += ((now - entry.due) / entry.interval + 1) * entry.interval;
    entry.function(now);
    was_due = true;
  }
  return was_due;
}

std::optional<std::int64_t> Task::next_punctuation(Clock clock) const {
  std::optional<std::int64_t> next;
  for (const Punctuation& entry : punctuations_)
    if (entry.clock == clock) next = std::min(next.value_or(entry.due), entry.due);
  for (const Alarm& alarm : alarms_)
    if (const std::int64_t due = due_time(alarm); clock == Clock::wall_clock && due != max_time)
      next = std::min(next.value_or(due), due);
  return next;
}

void Task::flush() {
  const NoteClaim claim(*this);
  for (const auto& entry : nodes_)
    if (entry && !error_) entry->flush();
  unflushed_.clear();
}

std::int64_t Task::next_closing() const {
  std::int64_t next = max_time;
  for (const Node* node : closing_nodes_) next = std::min(next, node->next_closing());
  return next;
}

void Task::list_held(std::vector<Held>& all) const {
  for (const Node* node : closing_nodes_) add_held(all, node->held());
}

// Step by step: the results of one node must not make those of another late where they meet.
std::optional<std::int64_t> Task::close_windows(std::int64_t limit) {
  const NoteClaim claim(*this);
  for (Node* node : closing_nodes_) node->close_windows(-1);
  for (std::int64_t next = next_closing(); next != max_time && !error_; next = next_closing()) {
    if (next > limit) return next;
    // A record from the future does not set the order time of these results.
    set_record_time(std::max(record_time_ > time_limit() ? -1 : record_time_, next - 1));
    watermark_.advance(next);
    for (Node* node : closing_nodes_)
      if (node->next_closing() <= next && !error_) node->close_windows(next);
    has_closed_ = true;
  }
  return std::nullopt;
}

TableRow Task::find_row(Store& store, NullableBytes key, Slot slot) {
  if (store.has_expired(slot)) return {.has_expired = true};
  Cell* cell = key ? store.find(*key, slot) : nullptr;
  if (cell == nullptr) return {};
  const TableRow row{store.object(*cell), cell->timestamp};
  return error_ ? TableRow{} : row;
}

Result<bool> Task::read(std::size_t store, std::string_view key, std::string& value) {
  const Cell* cell = stores_[store]->find(key, {});
  if (error_) return std::unexpected(*error_);
  if (cell != nullptr) value = cell->bytes;
  return cell != nullptr;
}

void Task::drop(DropCause cause) {
  constexpr std::array counts{&Drops::late, &Drops::null_key, &Drops::null_value, &Drops::invalid_time,
                              &Drops::expired};
  ++(counters_.drops.*counts.at(std::to_underlying(cause)));
  ++counters_.dropped;
  if (cause == DropCause::late) ++counters_.late;
  if (plan_.graph.on_drop) plan_.graph.on_drop(cause, current_record_);
}

void Task::fail(std::string text) {
  if (!error_) error_ = Error{.text = std::move(text)};
}

void Task::report(RecordError::Stage stage, std::size_t topic, const kafka::Received* record, Error error) {
  ++counters_.errors;
  const std::string_view name = host().topic_name(topic);
  const RecordError details{stage, name.empty() ? std::string_view(plan_.graph.topics[topic].name) : name, record,
                            std::move(error)};
  if (options_.on_error && options_.on_error(details) == ErrorAction::skip) return;
  if (!error_)
    has_failed_cleanly_ = record != nullptr &&
                          (stage <= RecordError::Stage::timestamp ||
                           std::ranges::count(subtopology_.stateful_inputs, subtopology_.inputs[current_input_]) == 0);
  constexpr std::array actions{"decode a key of",  "decode a value of",  "extract a timestamp from",
                               "encode a key for", "encode a value for", "write to"};
  const std::string place =
      record == nullptr ? ""
                        : fmt::format(" (input {}-{}, offset {})", record->topic, record->partition, record->offset);
  fail(fmt::format("Cannot {} topic '{}'{}: {}", actions[std::to_underlying(stage)], details.topic, place,
                   details.error.text));
}

}  // namespace highwater::streams
