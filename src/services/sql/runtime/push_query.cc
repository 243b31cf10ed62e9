#include "services/sql/runtime/push_query.h"

#include <highwater/streams/local_executor.h>

#include <algorithm>
#include <utility>

#include "services/sql/execution/source_reader.h"
#include "services/sql/plan/layout.h"

namespace highwater::sql {
namespace {

class StateShare {
 public:
  explicit StateShare(StateBudget& budget) : budget_(budget) { ++budget_.queries; }
  StateShare(const StateShare&) = delete;
  StateShare& operator=(const StateShare&) = delete;
  ~StateShare() {
    budget_.used -= bytes_;
    --budget_.queries;
  }

  SqlResult<void> update(std::size_t bytes) {
    const std::size_t total = budget_.used += bytes - std::exchange(bytes_, bytes);
    if (total <= budget_.limit || bytes * budget_.queries < total) return {};
    return invalid(
        "The state of push queries exceeds highwater.sql.push.max.state.bytes. Use CREATE ... AS SELECT, which keeps "
        "its state on disk.");
  }

 private:
  StateBudget& budget_;
  std::size_t bytes_ = 0;
};

// Windows and joins need the merge in event time. A record without one comes first, and the topology reports it.
std::function<std::int64_t(const kafka::Received&)> event_time(const Source& source, const RegistryPtr& registry) {
  const Columns decoded = decoded_columns(source, {});
  const auto extract = timestamp_extractor(source, decoded).value_or(nullptr);
  if (!extract) return {};
  const streams::Format format = topic_format(source, registry, &decoded);
  const std::shared_ptr<streams::Codec> keys = format.key->clone();
  const std::shared_ptr<streams::Codec> values = format.value->clone();
  return [extract, keys, values, key = Row(), value = Row()](const kafka::Received& record) mutable {
    streams::Event event{.timestamp = record.timestamp};
    if (record.key && keys->decode(*record.key, &key).value_or(false)) event.key = &key;
    if (record.value && values->decode(*record.value, &value).value_or(false)) event.value = &value;
    return extract(event).value_or(-1);
  };
}

class PushQuery final : public StreamedQuery {
 public:
  PushQuery(PlanPtr plan, std::unique_ptr<TopicReader> reader, StateBudget& budget)
      : StreamedQuery(std::move(reader)), plan_(std::move(plan)), share_(budget) {}

  SqlResult<void> start(const ExecutionContext& context, RowSink& sink) {
    const auto consume = [this, &sink](const PushedRow& row) { continues_ = continues_ && sink.add(row); };
    HW_ASSIGN(const Topology topology, push_topology(*plan_, consume, context));
    auto opened = streams::LocalExecutor::open(topology.graph, topology.on_error);
    if (!opened) return invalid(opened.error().text);
    executor_ = std::make_unique<streams::LocalExecutor>(std::move(*opened));
    return {};
  }

  SqlResult<bool> step() override {
    streams::Result<void> processed;
    HW_ASSIGN(const bool has_more, reader().read([&](const kafka::Received& record) {
      processed = executor_->pipe_received(record);
      return processed && continues_;
    }));
    if (!processed) return cluster_error("The query failed", processed.error());
    HW_TRY(share_.update(executor_->trim_state()));
    return has_more;
  }

 private:
  PlanPtr plan_;
  StateShare share_;
  std::unique_ptr<streams::LocalExecutor> executor_;
  bool continues_ = true;
};

bool depends_on_order(const Plan& plan) { return !plan.analysis.joins.empty() || plan.analysis.query.window; }

}  // namespace

bool reads_from_beginning(const Source& source, const Properties& properties) {
  const char* fallback = source.kind == SourceKind::table ? "earliest" : "latest";
  return property_or(properties, "auto.offset.reset", fallback) == "earliest";
}

SqlResult<PlanPtr> plan_push_query(const Query& query, const Catalog& catalog, const Properties& properties) {
  std::vector<ExprPtr> selected;
  for (const SelectItem& item : query.select)
    if (item.expr) selected.push_back(item.expr);
  Query grouped = query;
  if (query.emit != Emit::none && query.group_by.empty() && !calls_in(selected, FunctionKind::aggregate).empty())
    grouped.group_by = {make_expr({.kind = ExprKind::integer_literal, .text = "1", .position = query.from.position})};
  return plan_query(grouped, catalog, properties, QueryUse::push);
}

SqlResult<std::unique_ptr<TopicReader>> open_sources(const Plan& plan, const Properties& properties, Clients& clients,
                                                     const RegistryPtr& registry) {
  const bool is_bounded = plan.analysis.query.emit == Emit::none;
  std::vector<TopicReader::Input> inputs;
  for (const SourceKind kind : {SourceKind::table, SourceKind::stream}) {
    for (const auto& [alias, source] : plan.analysis.sources) {
      if (source->kind != kind) continue;
      inputs.push_back({source->topic, is_bounded || reads_from_beginning(*source, properties)});
      if (depends_on_order(plan)) inputs.back().timestamp = event_time(*source, registry);
    }
  }
  using enum TopicReader::Mode;
  if (is_bounded) return TopicReader::open(clients, inputs, bounded);
  return TopicReader::open(clients, inputs, depends_on_order(plan) ? merge : follow);
}

SqlResult<StreamedQueryPtr> start_push_query(PlanPtr plan, std::unique_ptr<TopicReader> reader,
                                             const ExecutionContext& context, StateBudget& budget, RowSink& sink) {
  auto query = std::make_unique<PushQuery>(std::move(plan), std::move(reader), budget);
  HW_TRY(query->start(context, sink));
  return query;
}

}  // namespace highwater::sql
