// Emits the rows of a table once more, for operators after it that have changed.
#include "streams/operators/task.h"

namespace highwater::streams {
namespace {

constexpr Milliseconds repeat_interval{250};
constexpr std::size_t repeated_rows_per_interval = 50'000;
constexpr std::string_view revision_key = "revision";

// Its stores are that of the table, and one with the last revision that is complete. After a crash it starts again.
class RepeatNode final : public Node {
 public:
  RepeatNode(Task& task, const NodeSpec& spec, std::uint64_t revision)
      : Node(task, spec),
        rows_(task.store(spec.stores[0])),
        done_(task.store(spec.stores[1])),
        keys_(*rows_.definition().format.key, task.error()),
        values_(*rows_.definition().format.value, task.error()),
        revision_(std::to_string(revision)) {}

  void start() override {
    if (const Cell* done = done_.find(revision_key, {}); done != nullptr && done->bytes == revision_) return;
    if (!task_.follows_cuts())
      return task_.schedule(repeat_interval, Clock::wall_clock, [this](std::int64_t) { repeat_some(); });
    // All rows belong to one cut. With this priority, the work of the other operators goes first.
    task_.defer(0, [this] {
      repeat_some();
      return cursor_.is_done;
    });
  }
  void process(const Event&, Side) override {}

 private:
  void repeat_some() {
    if (cursor_.is_done) return;
    // Otherwise a later update could take a row that was never emitted for the old one.
    task_.flush();
    if (task_.deferring_nodes() > (task_.follows_cuts() ? 1U : 0U)) return;
    for (std::size_t count = 0; !cursor_.is_done && count < repeated_rows_per_interval;) {
      for (const StoredEntry& entry : rows_.next_page(cursor_)) {
        const Event event{.key = keys_.decode(entry.key),
                          .value = values_.decode(entry.value),
                          .window = window_of(rows_.definition().format, entry.slot),
                          .timestamp = entry.timestamp};
        if (task_.error()) return;
        forward(event);
      }
      count += cursor_.page_entries;
    }
    task_.flush();  // a query that finds the revision must find its rows
    if (cursor_.is_done) done_.put(revision_key, {}, revision_, 0);
    task_.request_commit();
  }

  Store& rows_;
  Store& done_;
  Serializer keys_;
  Serializer values_;
  std::string revision_;
  Cursor cursor_;
};

}  // namespace

NodeId Graph::repeat_rows(NodeId table, std::string store, std::uint64_t revision) {
  if (std::to_underlying(table) >= body_->nodes.size() || (*body_)[table].stores.empty()) {
    body_->refuse("repeat_rows() needs a table with a store");
    return table;
  }
  // As a child of the table, a node with stores would keep it from combining its updates.
  const NodeId input = (*body_)[table].parents.front();
  const std::size_t rows = (*body_)[table].stores.front();
  const std::size_t done =
      body_->add_store({.name = std::move(store), .format = raw_format(), .is_auxiliary = true}, "repeat");
  return body_->add(
      {.kind = "repeat", .parents = {input}, .create = node_factory<RepeatNode>(revision), .stores = {rows, done}});
}

}  // namespace highwater::streams
