#include "sql/execution/keyless_events.h"

#include <fmt/format.h>

#include <iterator>
#include <span>

#include "sql/execution/keyed_state.h"
#include "sql/formats/change_event_format.h"
#include "sql/formats/internal_format.h"
#include "streams/operators/task_context.h"

namespace highwater::sql {
namespace {

using streams::Event;

// Its store is in docs/dev/formats/sql.md.
class RowCopies {
 public:
  RowCopies(streams::ProcessorContext& context, const std::string& store)
      : context_(streams::TaskContext::of(context)), state_(context, store, std::nullopt) {
    state_.open({});
    std::string_view truncates = state_.get("t");
    truncates_ = take_number(truncates);
    if (!state_.get("s").empty()) defer_sweep();
  }

  void process(const Event& event) {
    if (event.value == nullptr) return;  // the tombstone after a delete
    const cdc::Operation operation = ChangeFacts::of(event.value).operation;
    if (operation == cdc::Operation::truncate) {
      forget_rows();
      return context_.forward(event);
    }
    const KeylessChange change = KeylessChange::of(event.value);
    // In another partition, a deletion could overtake its row.
    if (event.origin->partition != 0 || is_unavailable(change.before)) return context_.forward(event);
    const bool adds = operation == cdc::Operation::upsert;
    const std::string added = adds ? name_of(change.after) : "";
    if (!change.before.is_null()) {
      const std::string removed = name_of(change.before.items());
      const std::int64_t copies = copies_of(removed);
      if (copies == 0) return context_.forward(event);
      if (removed == added) return forward(event, added, copies - 1);
      set_copies(removed, copies - 1);
      Event deletion = event;
      deletion.value = nullptr;
      forward(deletion, removed, copies - 1);
    }
    if (!adds) return;
    const std::int64_t copies = copies_of(added);
    set_copies(added, copies + 1);
    forward(event, added, copies);
  }

 private:
  std::string name_of(std::span<const Value> row) {
    bytes_.clear();
    encode_internal(Row(row.begin(), row.end()), bytes_);
    std::string name = "c";
    append_digest(name, bytes_);
    return name;
  }

  std::int64_t copies_in(std::string_view entry) const {
    return take_number(entry) == truncates_ ? take_number(entry) : 0;
  }
  std::int64_t copies_of(const std::string& name) { return copies_in(state_.get(name)); }

  void set_copies(const std::string& name, std::int64_t copies) {
    bytes_.clear();
    if (copies > 0) {
      append_number(bytes_, truncates_);
      append_number(bytes_, copies);
    }
    state_.put(name, bytes_);
  }

  void forward(Event event, std::string_view name, std::int64_t copy) {
    std::string id;
    for (const char byte : name.substr(1))
      fmt::format_to(std::back_inserter(id), "{:02x}", static_cast<unsigned char>(byte));
    key_ = {Value::string(fmt::format("{}-{}", id, copy))};
    event.key = &key_;
    context_.forward(event);
  }

  void forget_rows() {
    bytes_.clear();
    append_number(bytes_, ++truncates_);
    state_.put("t", bytes_);
    state_.put("s", "c");
    if (!sweep()) defer_sweep();
  }

  void defer_sweep() {
    context_.defer(streams::TaskContext::Priority::before_parents, [this] { return sweep(); });
  }

  // Deletes the entries from before the last truncate. Returns whether it has finished.
  bool sweep() {
    std::string next;
    state_.scan(std::string(state_.get("s")), [&](std::string_view name, std::string_view entry) {
      if (!context_.task().may_continue()) {
        next = name;
      } else if (copies_in(entry) == 0) {
        state_.put(std::string(name), {});
      }
      return next.empty();
    });
    state_.put("s", next);
    return next.empty();
  }

  streams::TaskContext& context_;
  KeyedState state_;
  std::int64_t truncates_ = 0;  // an entry with another number counts as missing
  Row key_;
  std::string bytes_;
};

}  // namespace

streams::NodeId add_row_ids(streams::Graph& graph, streams::NodeId events, const std::string& store) {
  return add_operator<RowCopies>(graph, events, store, store);
}

}  // namespace highwater::sql
