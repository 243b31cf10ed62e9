#include "streams/operators/topics.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <vector>

#include "streams/operators/header_codec.h"
#include "streams/operators/task.h"

namespace highwater::streams {
namespace {

class TopicNode : public Node {
 protected:
  using Stage = RecordError::Stage;

  TopicNode(Task& task, const NodeSpec& spec, const Format& format)
      : Node(task, spec),
        topic_(spec.topic.value_or(0)),
        format_(format),
        keys_(*clone_reading(format.key, headers_), error_),
        values_(*clone_reading(format.value, headers_), error_) {}

  bool has_failed(Stage stage, const kafka::Received* record) {
    if (!error_) return false;
    report(stage, record);
    return true;
  }

  [[gnu::cold, gnu::noinline]] void report(Stage stage, const kafka::Received* record) {
    if (error_) task_.report(stage, topic_, record, std::move(*error_));
    error_.reset();
  }

  std::size_t topic_;
  const Format& format_;
  std::optional<Error> error_;  // of the current record
  HeaderSpan headers_;          // of the record that is being decoded
  Serializer keys_;
  Serializer values_;
};

class SourceNode final : public TopicNode {
 public:
  SourceNode(Task& task, const NodeSpec& spec, const Format& format, TimestampExtractor extractor)
      : TopicNode(task, spec, format),
        extractor_(std::move(extractor)),
        peeked_keys_(*clone_reading(format.key, headers_), peek_error_),
        peeked_values_(*clone_reading(format.value, headers_), peek_error_) {}

  const Event* read(const kafka::Received& record) override {
    const Place place{record.partition, record.offset, record.timestamp};
    if (is_before_start(record) || (skipped_ == place && is_unreadable(record))) return nullptr;
    const Event* const event = decode(record);
    skipped_ = event == nullptr && !task_.error() ? std::optional(place) : std::nullopt;
    return event;
  }

  bool extracts_time() const override { return extractor_ != nullptr; }

  std::int64_t peek_time(const kafka::Received& record) override {
    if (!extractor_) return -1;
    Event event;
    peek(record, event);
    return event.timestamp;
  }

  std::size_t read_batch(std::span<const kafka::Received> records, std::span<Event> events) override {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < std::min(records.size(), events.size()) && bytes < max_batch_bytes; ++count) {
      const kafka::Received& record = records[count];
      if (is_before_start(record)) break;
      peek(record, events[count]);
      if (events[count].timestamp < 0 || events[count].timestamp > max_timestamp) break;
      peeked_keys_.keep(count);
      peeked_values_.keep(count);
      bytes += record.key.value_or("").size() + record.value.value_or("").size();
    }
    return count;
  }

  void release_batch() override {
    peeked_keys_.release_kept();
    peeked_values_.release_kept();
  }

 private:
  using Place = std::tuple<std::int32_t, std::int64_t, std::int64_t>;  // partition, offset and timestamp

  static constexpr std::size_t max_batch_bytes = 64 << 10;

  const Event* decode(const kafka::Received& record) {
    event_ = {.timestamp = record.timestamp, .headers = record.headers, .origin = &record};
    headers_ = record.headers;
    keys_.decode_key(format_, record.key, event_);
    if (has_failed(Stage::decode_key, &record)) return nullptr;
    if (checks_partitioning_ && record.key)
      task_.host().check_partition(topic_,
                                   record.key->substr(0, record.key->size() - window_suffix_bytes(format_.window)));
    event_.value = values_.decode(record.value);
    if (has_failed(Stage::decode_value, &record)) return nullptr;
    if (extractor_) {
      const Result<std::int64_t> timestamp = extractor_(event_);
      if (!timestamp) error_ = timestamp.error();
      if (has_failed(Stage::timestamp, &record)) {
        if (task_.plan().graph.ignores_outliers && !task_.error()) drop(DropCause::invalid_time);
        return nullptr;
      }
      event_.timestamp = *timestamp;
    }
    if (event_.timestamp >= 0 && event_.timestamp <= max_timestamp) return &event_;
    drop(DropCause::invalid_time);
    return nullptr;
  }

  bool is_unreadable(const kafka::Received& record) {
    Event event;
    peek(record, event);
    return event.timestamp < 0 || event.timestamp > max_timestamp;
  }

  // A topic that was recreated is read from its start.
  bool is_before_start(const kafka::Received& record) const {
    if (spec_.starts.empty()) return false;
    const auto start = spec_.starts.find({std::string(record.topic), record.partition});
    if (start == spec_.starts.end() || record.offset >= start->second.offset) return false;
    const std::string_view id = task_.host().topic_id(topic_);
    return id.empty() || start->second.topic_id.empty() || id == start->second.topic_id;
  }

  // After an error, the timestamp is -1.
  void peek(const kafka::Received& record, Event& event) {
    peek_error_.reset();
    event = {.timestamp = record.timestamp, .headers = record.headers, .origin = &record};
    headers_ = record.headers;
    peeked_keys_.decode_key(format_, record.key, event);
    event.value = peeked_values_.decode(record.value);
    if (peek_error_) {
      event.timestamp = -1;
    } else if (extractor_) {
      event.timestamp = extractor_(event).value_or(-1);
    }
  }

  bool checks_partitioning_ = task_.plan().graph.topics[topic_].checks_partitioning;
  TimestampExtractor extractor_;
  Event event_;
  std::optional<Place> skipped_;  // the last record, which is read again after a wait for memory, but reported once
  std::optional<Error> peek_error_;
  Serializer peeked_keys_;
  Serializer peeked_values_;
};

class SinkNode final : public TopicNode {
 public:
  SinkNode(Task& task, const NodeSpec& spec, const Format& format, Partitioner partitioner)
      : TopicNode(task, spec, format),
        partitioner_(std::move(partitioner)),
        is_internal_(task.plan().graph.topics[topic_].is_internal),
        key_codec_(header_codec_of(format.key)),
        value_codec_(header_codec_of(format.value)) {}

  void process(const Event& event, Side) override {
    if (task_.error()) return;
    if (event.timestamp < 0) return drop(DropCause::invalid_time);
    kafka::Record record{
        .key = keys_.encode_key(format_, event), .headers = still_valid(event.headers), .timestamp = event.timestamp};
    if (has_failed(Stage::encode_key, event.origin)) return;
    record.value = values_.encode(event.value);
    if (has_failed(Stage::encode_value, event.origin)) return;
    if (partitioner_) record.partition = partitioner_(event);
    NullableBytes partition_key = record.key;
    if (partition_key) partition_key->remove_suffix(window_suffix_bytes(format_.window));
    const Result<void> sent = task_.host().send(topic_, record, partition_key);
    if (!sent) return task_.report(Stage::produce, topic_, event.origin, sent.error());
    if (!is_internal_) ++task_.counters().produced;
  }

 private:
  HeaderSpan still_valid(HeaderSpan headers) {
    const auto is_valid = [this](const Header& header) {
      return (key_codec_ == nullptr || !key_codec_->replaces_header(header.key)) &&
             (value_codec_ == nullptr || !value_codec_->replaces_header(header.key));
    };
    if (std::ranges::all_of(headers, is_valid)) return headers;
    kept_headers_.clear();
    std::ranges::copy_if(headers, std::back_inserter(kept_headers_), is_valid);
    return kept_headers_;
  }

  Partitioner partitioner_;
  bool is_internal_;
  const HeaderCodec* key_codec_;  // null for other codecs
  const HeaderCodec* value_codec_;
  std::vector<Header> kept_headers_;
};

NodeId add_source(GraphBody& graph, std::size_t topic, Format format, TimestampExtractor timestamp) {
  graph.check(format);
  return graph.add(
      {.kind = "source", .create = node_factory<SourceNode>(std::move(format), std::move(timestamp)), .topic = topic});
}

NodeId add_sink(GraphBody& graph, NodeId stream, std::size_t topic, Format format, Partitioner partitioner) {
  graph.check(format);
  if (TopicSpec& spec = graph.topics[topic]; !spec.is_internal)
    spec.disorder = std::max<std::int64_t>(spec.disorder, graph.lateness(stream).disorder.count());
  return graph.add({.kind = "sink",
                    .parents = {stream},
                    .create = node_factory<SinkNode>(std::move(format), std::move(partitioner)),
                    .topic = topic});
}

}  // namespace

NodeId add_round_trip(GraphBody& graph, NodeId stream, TopicSpec topic, Format format, Partitioner partitioner) {
  topic.is_internal = true;
  const std::size_t index = graph.add_topic(std::move(topic));
  add_sink(graph, stream, index, format, std::move(partitioner));
  const NodeId source = add_source(graph, index, std::move(format), {});
  graph[source].lateness = graph.lateness(stream);
  return source;
}

NodeId route_by_input_key(Graph& graph, NodeId stream, const StoreSpec& rows, std::int32_t partitions,
                          KeyPartitioner partitioner) {
  const auto place = [partitions, partitioner, suffix = window_suffix_bytes(rows.format.window)](const Event& event) {
    const NullableBytes key = event.origin->key;
    return key ? partitioner(key->substr(0, key->size() - suffix), partitions) : event.origin->partition % partitions;
  };
  // The public interface has no custom partitioners, and only shows the body.
  return add_round_trip(const_cast<GraphBody&>(graph.body()), stream,
                        {.name = rows.name, .partitions = partitions, .may_be_ordered = true}, rows.format, place);
}

NodeId repartition_strays(Graph& graph, NodeId stream, const StoreSpec& rows, std::int32_t partitions) {
  return add_round_trip(const_cast<GraphBody&>(graph.body()), stream,
                        {.name = rows.name, .partitions = partitions, .may_be_ordered = true, .keeps_partitions = true},
                        rows.format);
}

void observe_drops(Graph& graph, DropObserver observer) {
  const_cast<GraphBody&>(graph.body()).on_drop = std::move(observer);
}

void keep_notes(Graph& graph, std::shared_ptr<TaskNotes> notes) {
  const_cast<GraphBody&>(graph.body()).notes = std::move(notes);
}

void mark_auxiliary(Graph& graph, std::string_view store) {
  for (StoreDefinition& definition : const_cast<GraphBody&>(graph.body()).stores)
    if (definition.name == store) definition.is_auxiliary = true;
}

void declare_compaction(Graph& graph, NodeId source, Milliseconds spared) {
  auto& body = const_cast<GraphBody&>(graph.body());
  if (std::to_underlying(source) < body.nodes.size())
    body.topics[body[source].topic.value_or(0)].uncompacted_ms = spared.count();
}

bool can_follow_cuts(const Graph& graph) {
  const Result<Plan> plan = Plan::create(graph.body());
  if (!plan || plan->subtopologies.contains(global_subtopology)) return false;
  // A subtopology is taken out once none that is left writes its inputs.
  std::set<std::int32_t> left;
  for (const auto& [index, part] : plan->subtopologies) left.insert(index);
  const auto is_free = [&](std::int32_t index) {
    const Subtopology& part = plan->subtopologies.at(index);
    return !part.closes_windows && std::ranges::none_of(plan->graph.nodes, [&](const NodeSpec& node) {
      return node.topic && !node.parents.empty() && left.contains(node.subtopology) &&
             std::ranges::count(part.inputs, *node.topic) > 0;
    });
  };
  for (auto free = std::ranges::find_if(left, is_free); free != left.end(); free = std::ranges::find_if(left, is_free))
    left.erase(free);
  return left.empty();
}

void follow_cuts(Graph& graph, const CutOptions& options) { const_cast<GraphBody&>(graph.body()).cuts = options; }

NodeId Graph::source(std::string topic, Format format, TimestampExtractor timestamp) {
  const std::size_t index = body_->add_topic({std::move(topic)});
  body_->topics[index].key_suffix_bytes = window_suffix_bytes(format.window);
  return add_source(*body_, index, std::move(format), std::move(timestamp));
}

void Graph::declare_disorder(NodeId source, Milliseconds disorder) {
  const auto reads_source = [source](const NodeSpec& node) { return std::ranges::count(node.parents, source) > 0; };
  if (std::to_underlying(source) >= body_->nodes.size() || !(*body_)[source].parents.empty() ||
      std::ranges::any_of(body_->nodes, reads_source))
    return body_->refuse("Out-of-order tolerance can be declared only for a source that no operator reads yet");
  NodeSpec& node = (*body_)[source];
  node.lateness.disorder = node.lateness.window_lifetime = body_->checked(disorder);
  std::int64_t& of_topic = body_->topics[node.topic.value_or(0)].disorder;
  of_topic = std::max<std::int64_t>(of_topic, node.lateness.disorder.count());
}

void Graph::select_in_batches(NodeId filter, Selector selector) {
  if (std::to_underlying(filter) < body_->nodes.size()) (*body_)[filter].selector = std::move(selector);
}

void Graph::start_at(NodeId source, std::map<kafka::Partition, kafka::Position> positions) {
  if (std::to_underlying(source) < body_->nodes.size()) (*body_)[source].starts = std::move(positions);
}

void Graph::check_partitioning(std::string topic, bool accepts_others) {
  const std::size_t index = body_->add_topic({std::move(topic)});
  body_->topics[index].checks_partitioning = true;
  body_->topics[index].accepts_other_partitioners = accepts_others;
}

void Graph::require_order(NodeId repartition) {
  if (std::to_underlying(repartition) >= body_->nodes.size()) return;
  if (const std::optional<std::size_t> topic = (*body_)[repartition].topic) body_->topics[*topic].requires_order = true;
}

void Graph::allow_missing_sources() { body_->allows_missing_sources = true; }

void Graph::lower_refused_timestamps(NodeId sink) {
  if (std::to_underlying(sink) >= body_->nodes.size()) return;
  if (const std::optional<std::size_t> topic = (*body_)[sink].topic) body_->topics[*topic].lowers_timestamps = true;
}

NodeId Graph::sink(NodeId stream, std::string topic, Format format) {
  return add_sink(*body_, stream, body_->add_topic({std::move(topic)}), std::move(format), {});
}

NodeId Graph::repartition(NodeId stream, std::string name, Format format, std::optional<std::int32_t> partitions) {
  return add_round_trip(*body_, stream, {.name = std::move(name), .partitions = partitions, .may_be_ordered = true},
                        std::move(format));
}

}  // namespace highwater::streams
