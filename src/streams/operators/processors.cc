// Operators that run the application's own code: stateless transforms and the processor API.
#include <algorithm>
#include <deque>

#include "streams/operators/task_context.h"

namespace highwater::streams {
namespace {

class TransformNode final : public Node {
 public:
  TransformNode(Task& task, const NodeSpec& spec, Transform function)
      : Node(task, spec), function_(std::move(function)) {}

  void process(const Event& event, Side) override { function_(event, *this); }

 private:
  Transform function_;
};

class ProcessorStore final : public StateStore {
 public:
  ProcessorStore(Task& task, Store& store)
      : task_(task),
        store_(store),
        keys_(*store.definition().format.key, task.error()),
        values_(*store.definition().format.value, task.error()) {}

  const void* get(const void* key) override {
    const NullableBytes bytes = keys_.encode(key);
    const Cell* cell = bytes ? store_.find(*bytes, {}) : nullptr;
    // A copy, since a later processor may change a shared store while this one forwards the value.
    return cell == nullptr ? nullptr : values_.decode(cell->bytes);
  }
  void put(const void* key, const void* value) override {
    const NullableBytes bytes = keys_.encode(key);
    if (!bytes) return task_.drop(DropCause::null_key);
    store_.put(*bytes, {}, values_.encode(value), 0);
  }
  void scan(const void* from, const void* to, const Visitor& visit) override {
    if (depth_ == readers_.size()) readers_.emplace_back(store_.definition().format, task_.error());
    Reader& reader = readers_[depth_++];
    Cursor cursor{.from = std::string(keys_.encode(from).value_or("")), .page_entries = 2};
    cursor.to = keys_.encode(to);
    for (; !cursor.is_done; cursor.grow_pages()) {
      for (const StoredEntry& entry : store_.next_page(cursor)) {
        const Event event{.key = reader.keys.decode(entry.key), .value = reader.values.decode(entry.value)};
        if (!task_.error() && visit(event)) continue;
        cursor.is_done = true;
        break;
      }
    }
    --depth_;
  }

 private:
  struct Reader {
    Reader(const Format& format, std::optional<Error>& error)
        : keys(*format.key, error), values(*format.value, error) {}

    Serializer keys;
    Serializer values;
  };

  Task& task_;
  Store& store_;
  Serializer keys_;
  Serializer values_;
  std::deque<Reader> readers_;  // one for each nested scan
  std::size_t depth_ = 0;
};

class NodeContext final : public TaskContext {
 public:
  NodeContext(Task& task, Node& node, const NodeSpec& spec) : task_(task), node_(node) {
    for (const std::size_t index : spec.stores) {
      const std::string_view name = task.store(index).definition().name;
      stores_.try_emplace(name.substr(spec.scope.prefix.size()), task, task.store(index));
    }
  }

  void forward(const Event& event) override {
    if (event.timestamp < 0 || event.timestamp > max_timestamp) return drop(DropCause::invalid_time);
    node_.forward(event);
  }
  void drop(DropCause cause) override { task_.drop(cause); }
  StateStore* store(std::string_view name) override {
    const auto found = stores_.find(name);
    if (found != stores_.end()) return &found->second;
    task_.fail("Store '" + std::string(name) + "' was not passed to process()");
    return nullptr;
  }
  void schedule(Milliseconds interval, Clock clock, std::function<void(std::int64_t)> punctuate) override {
    task_.schedule(interval, clock, std::move(punctuate));
  }
  std::int32_t partition() const override { return task_.options().partition; }
  void request_commit() override { task_.request_commit(); }
  void fail(std::string cause) override { task_.fail(std::move(cause)); }
  void count_out_of_order() override { ++task_.counters().out_of_order; }
  void count_missed_lookup() override { ++task_.counters().missed_lookups; }
  std::int64_t watermark() const override { return task_.time_limit(); }
  Task& task() override { return task_; }
  void on_flush(std::function<void()> flush) override { flush_ = std::move(flush); }
  void flush_before_next_time() override { task_.flush_before_next_time(node_); }
  void defer(Priority priority, std::function<bool()> resume) override {
    const std::int64_t index = &node_.spec() - task_.plan().graph.nodes.data();
    task_.defer(priority == Priority::last ? -index : index, std::move(resume));
  }

  void flush() const {
    if (flush_) flush_();
  }

 private:
  Task& task_;
  Node& node_;
  std::function<void()> flush_;
  std::map<std::string_view, ProcessorStore> stores_;
};

class ProcessorNode final : public Node {
 public:
  ProcessorNode(Task& task, const NodeSpec& spec, ProcessorFactory factory)
      : Node(task, spec), factory_(std::move(factory)), context_(task, *this, spec) {}

  void start() override { function_ = factory_(context_); }
  void process(const Event& event, Side) override { function_(event); }
  void flush() override { context_.flush(); }

 private:
  ProcessorFactory factory_;
  NodeContext context_;
  std::function<void(const Event&)> function_;
};

std::size_t shared_store(GraphBody& graph, StoreSpec store) {
  if (store.retention.count() != 0) graph.refuse("The store of a processor cannot have a retention");
  for (const NodeSpec& node : graph.nodes)
    for (const std::size_t index : node.stores)
      if (node.kind == "processor" && graph.stores[index].name == graph.scoped(store.name)) return index;
  return graph.add_store({std::move(store.name), std::move(store.format)}, "processor");
}

}  // namespace

NodeId Graph::transform(NodeId stream, Transform function) {
  return body_->add({"transform", {stream}, node_factory<TransformNode>(std::move(function))});
}

NodeId Graph::merge(NodeId first, NodeId second) {
  return body_->add({"merge", {first, second}, node_factory<Node>()});
}

NodeId Graph::process(NodeId stream, ProcessorFactory factory, std::vector<StoreSpec> stores) {
  NodeSpec node{"processor", {stream}, node_factory<ProcessorNode>(std::move(factory))};
  node.counts_updates = true;
  for (StoreSpec& store : stores) node.stores.push_back(shared_store(*body_, std::move(store)));
  return body_->add(std::move(node));
}

}  // namespace highwater::streams
