#include "sql/runtime/push_query.h"

#include <fmt/core.h>
#include <highwater/streams/local_executor.h>

#include <algorithm>
#include <utility>

#include "client/internal/partitioner.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/engine/lookups.h"
#include "sql/plan/layout.h"
#include "sql/plan/shared_topics.h"
#include "sql/plan/step_order.h"
#include "sql/runtime/event_time.h"
#include "sql/runtime/spill_file.h"
#include "sql/runtime/topic_writers.h"
#include "streams/operators/plan.h"
#include "streams/runtime/plan_routes.h"

namespace highwater::sql {
namespace {

using kafka::Milliseconds;

constexpr Milliseconds backlog_check{100};
constexpr Milliseconds clock_check{250};

std::unexpected<Error> query_error(const kafka::Error& error) { return cluster_error("The query failed", error); }

// A setting of the streams runtime, from the request or else from the server's file.
Milliseconds duration_of(const PushContext& context, const std::string& name, std::int64_t fallback) {
  const std::string text =
      property_or(context.properties, name, property_or(context.settings.query_defaults, name, ""));
  return Milliseconds(whole_number<std::int64_t>(text).value_or(fallback));
}

std::size_t cache_bytes_of(const PushContext& context) {
  const std::string text = property_or(context.properties, "statestore.cache.max.bytes",
                                       property_or(context.properties, "cache.max.bytes.buffering", ""));
  return whole_number<std::size_t>(text).value_or(context.settings.push_cache_bytes);
}

// An aggregate may ask for the latest row.
bool keeps_order(const Plan& plan) { return plan.depends_on_order() || !plan.analysis.aggregates.empty(); }

SourceProgress::Options progress_options(const PlanPtr& plan, const PushContext& context) {
  const Milliseconds timeout = duration_of(context, "highwater.time.order.timeout.ms", -1);
  auto writers = [plan, &settings = context.settings, &commands = context.commands, &queries = context.queries,
                  waits = timeout.count() != 0, sequence = std::int64_t{-1}, stopped = ApplicationIds(),
                  known = std::make_shared<const streams::Writers>()]() mutable {
    const LogStatePtr state = commands.state();
    const ApplicationIds before = std::exchange(stopped, queries.stopped());
    if (waits && (std::exchange(sequence, state->sequence) != state->sequence || stopped != before))
      known = std::make_shared<const streams::Writers>(TopicWriters(settings, *state, stopped).upstream_of(*plan));
    return known;
  };
  return {context.user_clients, context.server_clients, std::move(writers),
          timeout.count() > 0 ? std::optional(timeout) : std::nullopt};
}

TopicReader::Order order_of(const streams::Graph& graph) {
  TopicReader::Order order;
  const auto plan = streams::Plan::create(graph.body());
  if (!plan) return order;
  for (const auto& [index, part] : plan->subtopologies)
    order.max_lead = std::min(order.max_lead, streams::max_lead(*plan, index));
  return order;
}

// In other plans, the order of the reader's inputs puts the tables first.
bool holds_lookups(const Plan& plan) {
  const auto is_shared = [&](const AliasedSource& from) { return meets_own_repartition(plan, *from.source); };
  const auto is_captured = [](const AliasedSource& from) { return from.source->has_envelope; };
  return plan.is_relational || !plan.recomputed.empty() || std::ranges::any_of(plan.analysis.sources, is_captured) ||
         std::ranges::any_of(plan.analysis.sources, is_shared);
}

class PushQuery final : public StreamedQuery {
 public:
  PushQuery(PlanPtr plan, std::unique_ptr<TopicReader> reader, const PushContext& context)
      : StreamedQuery(std::move(reader)),
        plan_(std::move(plan)),
        share_(context.budget),
        status_(context.status),
        cache_bytes_(plan_->analysis.aggregates.empty() ? 0 : cache_bytes_of(context)),
        flush_interval_(duration_of(context, "commit.interval.ms", 1000)),
        holds_lookups_(holds_lookups(*plan_)),
        counts_out_of_order_(needs_order(*plan_) && !depends_on_wall_clock(*plan_)),
        follows_clock_(std::ranges::any_of(plan_->steps, is_any<TimeFilterStep, ClockStep>)) {}

  SqlResult<void> start(const std::optional<SortPlan>& sort, const PushContext& context) {
    HW_TRY(check_shared_results(*plan_, [&](const std::string& topic) {
      const streams::Writers writers = TopicWriters(context.settings, *context.commands.state()).upstream_of(*plan_);
      return writers.contains(topic) && !writers.at(topic).empty();
    }));
    RowSink& sink = sort ? sorter_.emplace(*sort, RowSorter::Output::result, context.budget,
                                           spill_opener(context.settings), context.sink)
                         : context.sink;
    const auto consume = [this, &sink](const PushedRow& row) { continues_ = continues_ && sink.add(row); };
    ExecutionContext execution = context.execution;
    ProcessingLog failing = [this](const ProcessingError& error) { fail_at(error); };
    if (plan_->analysis.query.emit != Emit::none || !plan_->rules.expressions.is_standard)
      failing = status_.record_errors().counting(execution.log);
    execution.log = [this, log = context.execution.log, failing](const ProcessingError& error) {
      const Source* input = input_of(error);
      (input != nullptr && input->skips_errors ? log : failing)(error);
    };
    HW_ASSIGN(Topology topology, push_topology(*plan_, consume, execution));
    topology.graph.ignore_outliers();
    streams::LocalOptions options{.on_error = topology.on_error, .combines_updates = cache_bytes_ > 0};
    // Without stream time, one task for all partitions has the same result wherever the keys are, and survives new
    // ones.
    const auto uses_stream_time = [](const auto& entry) { return entry.second.plan->uses_stream_time(); };
    if (plan_->uses_stream_time() || std::ranges::any_of(plan_->recomputed, uses_stream_time)) {
      options.partitioner = [](std::string_view key, std::int32_t count) {
        return client::partition_of_key(as_bytes(key), count);
      };
      for (const auto& [alias, source] : plan_->analysis.sources)
        options.partitions[source->topic] = source->partitions;
      options.idle_close = idle_close_ = duration_of(context, "highwater.window.idle.close.ms", 0);
    }
    if (needs_order(*plan_) && plan_->analysis.query.emit != Emit::none)
      reader().keep_order(progress_options(plan_, context), order_of(topology.graph));
    auto opened = streams::LocalExecutor::open_with(topology.graph, std::move(options));
    if (!opened) return invalid(opened.error().text);
    executor_ = std::make_unique<streams::LocalExecutor>(std::move(*opened));
    return release_lookups();
  }

  SqlResult<bool> step() override {
    const std::int64_t elapsed = std::max<std::int64_t>(io::read_wall().ms - clock_, 0);
    clock_ += elapsed;
    streams::Result<void> processed = executor_->advance_wall_clock(Milliseconds(elapsed));
    if (follows_clock_ && cache_bytes_ > 0 && !flush_due_) flush_due_ = io::deadline_after(flush_interval_);
    HW_ASSIGN(const bool has_more, reader().read([&](const kafka::Received& record) {
      if (cache_bytes_ > 0 && !flush_due_) flush_due_ = io::deadline_after(flush_interval_);
      if (idle_close_.count() > 0 && !close_due_) close_due_ = io::deadline_after(idle_close_);
      has_unreleased_ = true;
      processed = reader().is_outlier() ? executor_->pipe_outlier(record) : executor_->pipe_received(record);
      return processed && continues_;
    }));
    if (!processed) return query_error(processed.error());
    HW_TRY(evaluated_);
    if (continues_ && reader().has_finished_time()) HW_TRY(release_lookups());
    if (!close_due_ && std::exchange(outliers_, executor_->outliers()) != executor_->outliers())
      close_due_ = io::deadline_after(backlog_check);
    HW_TRY(close_idle_windows());
    HW_TRY(flush());
    status_.set({{executor_->late_records(), counts_out_of_order_ ? executor_->out_of_order_records() : 0,
                  executor_->missed_lookups(), executor_->outliers(), executor_->drops()},
                 executor_->held(),
                 reader().wait()});
    if (sorter_) HW_TRY(reader().is_complete() ? sorter_->finish() : sorter_->check());
    const std::size_t bytes = executor_->trim_state();
    if (!flush_due_) flushed_bytes_ = bytes;
    if (flush_due_ && bytes > flushed_bytes_ + cache_bytes_) flush_due_ = io::deadline_after(Milliseconds(0));
    if (share_.resize(bytes)) return has_more;
    const auto over_limit = invalid(
        "The state of push queries exceeds highwater.sql.push.max.state.bytes. Use CREATE ... AS SELECT, which keeps "
        "its state on disk.");
    return std::unexpected(share_.explain(over_limit.error()));
  }

  Milliseconds until_due() const override {
    Milliseconds delay = follows_clock_ ? clock_check : kafka::Task::until_woken;
    for (const std::optional<Instant>& due : {flush_due_, close_due_})
      if (due) delay = std::min(delay, std::max(io::time_until(*due), Milliseconds(1)));
    return delay;
  }

 private:
  // Null unless a record of a source is at fault.
  const Source* input_of(const ProcessingError& error) const {
    for (const auto& [alias, source] : plan_->analysis.sources)
      if (source->topic == error.topic) return source.get();
    return nullptr;
  }

  void fail_at(const ProcessingError& error) {
    if (!std::exchange(continues_, false)) return;
    const Source* input = input_of(error);
    std::string text(error.text);
    if (!text.ends_with('.')) text += '.';
    if (input != nullptr)
      text = fmt::format("A record of {} cannot be read as declared: {} To answer despite such records, run: {}",
                         quote_identifier(input->name), text, skip_statement(*input));
    evaluated_ = invalid(ErrorCause::bad_value, std::move(text));
  }

  SqlResult<void> release_lookups() {
    if (!holds_lookups_ || !std::exchange(has_unreleased_, false)) return {};
    if (const auto released = executor_->release_lookups(); !released) return query_error(released.error());
    if (cache_bytes_ > 0 && !flush_due_) flush_due_ = io::deadline_after(flush_interval_);
    return {};
  }

  // With a backlog, a task may have no records only because those of other partitions are older.
  SqlResult<void> close_idle_windows() {
    if (!close_due_ || !io::has_passed(*close_due_)) return {};
    close_due_ = io::deadline_after(backlog_check);
    HW_ASSIGN(const bool is_idle, reader().is_at_end());
    if (!is_idle) return {};
    const auto delay = executor_->close_idle_windows();
    if (!delay) return query_error(delay.error());
    close_due_.reset();
    if (*delay) close_due_ = io::deadline_after(idle_close_.count() > 0 ? std::min(**delay, idle_close_) : **delay);
    if (cache_bytes_ > 0) flush_due_ = io::deadline_after(Milliseconds(0));
    return {};
  }

  SqlResult<void> flush() {
    if (!flush_due_ || !io::has_passed(*flush_due_)) return {};
    flush_due_.reset();
    if (const auto flushed = executor_->flush(); !flushed) return query_error(flushed.error());
    return {};
  }

  PlanPtr plan_;
  StateShare share_;
  PushStatus& status_;
  std::size_t cache_bytes_;  // 0: every update is sent
  Milliseconds flush_interval_;
  bool holds_lookups_;
  bool counts_out_of_order_;
  bool follows_clock_;          // rows may enter and leave without a record
  std::uint64_t outliers_ = 0;  // after one, windows may close without a record
  Milliseconds idle_close_{};
  std::optional<RowSorter> sorter_;
  std::unique_ptr<streams::LocalExecutor> executor_;
  std::int64_t clock_ = 0;            // the executor's wall clock
  std::optional<Instant> flush_due_;  // set while updates may be held back
  std::optional<Instant> close_due_;  // set while a window may close without a record; at most idle_close_ ahead
  std::size_t flushed_bytes_ = 0;     // of the state after the last flush
  SqlResult<void> evaluated_;         // a failed expression or record ends a standard pull query
  bool continues_ = true;
  bool has_unreleased_ = true;
};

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
    grouped.group_by = {make_expr({.kind = ExprKind::integer_literal, .text = "0", .position = query.from.position})};
  return plan_query(grouped, catalog, properties, QueryUse::push);
}

SqlResult<PlanPtr> plan_push_query(const Query& query, const Engine& engine, const Properties& properties,
                                   Clients& clients) {
  if (query.joins.empty() && !query.window && !has_subquery(query))
    return plan_push_query(query, engine.catalog(), properties);
  ClusterEnvironment environment(clients, nullptr);
  HW_ASSIGN(const PartitionCounts counts, changed_partitions(query, engine.catalog(), environment));
  HW_ASSIGN(const PlanPtr planned, plan_push_query(query, with_partitions(engine.catalog(), counts), properties));
  HW_ASSIGN(const LookupModes modes, choose_lookup_modes(*planned, QueryUse::push, properties, engine, environment));
  if (modes.empty()) return planned;
  const auto plan = std::make_shared<Plan>(*planned);
  HW_TRY(add_recomputed_tables(*plan, modes, engine));
  // A recomputed table may need the earlier records of the query's own topics.
  for (const auto& [source, reader] : source_reads(*plan)) {
    if (reader != plan.get() || reads_from_beginning(*source, properties)) continue;
    HW_ASSIGN(const StartPositions ends, clients.end_of(source->topic));
    for (const auto& [partition, end] : ends)
      plan->starts.push_back({partition.topic, partition.index, end.offset, end.topic_id});
  }
  return plan;
}

SqlResult<std::unique_ptr<TopicReader>> open_sources(const Plan& plan, const Properties& properties, Clients& clients,
                                                     const RegistryPtr& registry) {
  const bool is_bounded = plan.analysis.query.emit == Emit::none;
  const std::vector<SourceRead> reads = source_reads(plan);
  std::vector<TopicReader::Input> inputs;
  for (const SourceKind kind : {SourceKind::table, SourceKind::stream}) {
    for (const auto& [source, reader] : reads) {
      if (source->kind != kind) continue;
      const auto needs_history = [&, topic = source->topic](const SourceRead& read) {
        return read.reader != &plan && read.source->topic == topic;
      };
      inputs.push_back({source->topic, is_bounded || reads_from_beginning(*source, properties) ||
                                           std::ranges::any_of(reads, needs_history)});
      if (keeps_order(plan)) inputs.back().timestamp = event_time_reader(*source, registry);
      const auto ignores_time = [topic = source->topic](const Step& step) {
        const auto* read = std::get_if<ReadStep>(&step.operation);
        return read != nullptr && read->ignores_time && read->source->topic == topic;
      };
      if (std::ranges::any_of(reader->steps, ignores_time))
        inputs.back().timestamp = [](const kafka::Received&) { return std::int64_t{0}; };
      inputs.back().is_table = kind == SourceKind::table;
      inputs.back().is_ordered = keeps_order(plan) || needs_order(plan);
    }
  }
  constexpr std::string_view prefix = "consumer.";
  kafka::Config overrides;
  for (const auto& [name, value] : properties)
    if (name.starts_with(prefix)) overrides[name.substr(prefix.size())] = value;
  using enum TopicReader::Mode;
  if (!is_bounded) return TopicReader::open(clients, inputs, follow, overrides);
  HW_ASSIGN(std::unique_ptr<ScanSlot> slot, ScanSlot::take());
  return TopicReader::open(clients, inputs, bounded, overrides, std::move(slot));
}

SqlResult<StreamedQueryPtr> start_push_query(PlanPtr plan, const std::optional<SortPlan>& sort,
                                             std::unique_ptr<TopicReader> reader, const PushContext& context) {
  auto query = std::make_unique<PushQuery>(std::move(plan), std::move(reader), context);
  HW_TRY(query->start(sort, context));
  return query;
}

}  // namespace highwater::sql
