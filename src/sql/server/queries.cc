#include "sql/server/queries.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <functional>
#include <utility>

#include "common/foundation/base/random.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/secrets.h"
#include "sql/pgwire/catalog/system_catalog.h"
#include "sql/plan/rules.h"
#include "sql/pull/merge_subqueries.h"
#include "sql/runtime/pull_query.h"
#include "sql/runtime/query_properties.h"
#include "sql/runtime/spill_file.h"
#include "sql/runtime/stream_scan.h"
#include "sql/server/audit.h"
#include "sql/server/client_query.h"
#include "sql/server/conditions.h"
#include "sql/server/errors.h"
#include "sql/server/migrated_tables.h"
#include "sql/server/print.h"
#include "sql/server/read_cut.h"
#include "sql/server/recency.h"
#include "sql/server/renewal.h"
#include "sql/server/statements.h"
#include "sql/server/system_tables.h"
#include "sql/server/upstream.h"

namespace highwater::sql {
namespace {

using Operation = api::AclOperation;

constexpr kafka::Milliseconds max_time_on_loop{2};

// An id need only be unique, since it gives no right.
std::string new_query_id(std::string_view prefix) {
  thread_local Random random = [] {
    std::uint64_t seed = 0;
    std::memcpy(&seed, crypto::secure_random(sizeof(seed)).data(), sizeof(seed));
    return Random(seed);
  }();
  return fmt::format("{}_{}", prefix, random.next() >> 1);
}

// All push queries here work like ksqlDB's scalable ones. With this property, those that ksqlDB would run so get its
// ids.
std::string_view push_prefix(const Plan& plan, const Properties& properties) {
  const Analysis& analysis = plan.analysis;
  const bool is_scalable = is_enabled(properties, "ksql.query.push.v2.enabled") && analysis.joins.empty() &&
                           analysis.query.group_by.empty() && analysis.sources[0].source->derived &&
                           property_or(properties, "auto.offset.reset", "latest") == "latest";
  return is_scalable ? "SCALABLE_PUSH_QUERY" : "TRANSIENT";
}

// Tells the shell which columns identify a row, if the result is a table with its whole key selected.
http::Headers key_column_header(const Plan& plan) {
  if (plan.analysis.kind != SourceKind::table) return {};
  std::set<std::size_t> selected;
  bool has_window = false;
  std::string positions;
  for (std::size_t i = 0; i < plan.analysis.columns.size(); ++i) {
    const ResultColumn& column = plan.analysis.columns[i];
    const bool is_bound = column.expr->kind == ExprKind::column && is_window_bound(column.expr->text);
    has_window = has_window || is_bound;
    if (column.key_index) selected.insert(*column.key_index);
    if (column.key_index || is_bound) positions += fmt::format("{}{}", positions.empty() ? "" : ",", i);
  }
  const std::vector<ExprPtr>& groups = plan.analysis.query.group_by;
  const bool is_one_group = groups.size() == 1 && is_literal(*groups[0]);
  if ((selected.size() < plan.steps.back().key_width && !is_one_group) || (plan.window && !has_window)) return {};
  return {{"Highwater-Key-Columns", positions.empty() ? "none" : positions}};
}

// Without RETENTION, a store drops a window when it closes, which the user has not asked for.
bool forgets_windows(const PersistentQuery* query) {
  return query != nullptr && query->plan->analysis.query.window && !query->plan->analysis.query.window->retention;
}

// Its rows fit into the buffer of a response, so no client can hold it up.
bool is_small_lookup(const PullPlan& plan) {
  constexpr std::size_t few_keys = 16;
  return plan.keys && plan.keys->size() <= few_keys && !plan.table->window;
}

pg::Parameters binding_mode(const Exprs& parameters) {
  return parameters.empty() ? pg::Parameters::bound : pg::Parameters::open;
}

class QueryRequest {
 public:
  QueryRequest(Session& session, const Statement& statement, const Json& body, ResultFormat format,
               Exprs parameters = {})
      : session_(session),
        backend_(session.backend),
        statement_(statement),
        body_(body),
        format_(std::move(format)),
        parameters_(std::move(parameters)) {
    open_->query.statement = statement.text;
    open_->query.creator = session.owner_name();
    open_->owner = session.user->principal();
    open_->exchange = session.exchange;
  }
  QueryRequest(const QueryRequest&) = delete;
  QueryRequest& operator=(const QueryRequest&) = delete;
  ~QueryRequest() {
    if (open_ && !open_->query.id.empty()) backend_.open_queries.remove(*open_);
  }

  // Runs and sends nothing.
  std::optional<PullPlans> plan() {
    only_plans_ = true;
    return run_once() ? std::move(planned_) : std::nullopt;
  }

  // Only the first attempt has the plans.
  SqlResult<void> run(const PullPlans& plans) {
    HW_TRY(check_named_sources(session_, statement_));
    open_->is_pull = true;
    properties_ = &plans.properties;
    sort_ = plans.sort ? &*plans.sort : nullptr;
    std::vector<PullPlan> scans;
    for (const PullPlan& scan : plans.tree.scans) {
      HW_ASSIGN(scans.emplace_back(), with_parameters(scan, parameters_));
    }
    if (!plans.tree.rows) HW_TRY(require(*session_.user, Operation::read, scans[0].table->topic));
    SqlResult<void> result = plans.tree.rows ? run_tree(plans.tree, scans) : run_scan(scans[0]);
    return prepare_repeat() ? run() : result;
  }

  // An error has not been sent yet.
  SqlResult<void> run() {
    for (;;)
      if (SqlResult<void> result = run_once(); !prepare_repeat()) return result;
  }

 private:
  bool prepare_repeat() {
    if (!std::exchange(is_outdated_, false)) return false;
    session_.state = backend_.commands.state();
    sort_ = nullptr;
    ++repeats_;
    return true;
  }

  SqlResult<void> run_once() {
    if (statement_.kind == StatementKind::print && !is_forwarded()) return print();
    if (statement_.kind != StatementKind::select) return invalid("Send this statement to /ksql.", statement_.position);
    const Query& query = *statement_.query;
    HW_TRY(check_named_sources(session_, statement_));
    own_properties_ = session_.properties();
    properties_ = &own_properties_;
    open_->is_pull = query.emit == Emit::none;
    if (session_.system) {
      with_system_ = session_.system->catalog_for(query, session_.engine().catalog());
      if (std::ranges::any_of(with_system_.sources, [](const auto& it) { return it.second->is_system; }))
        return pull_combined(query);
    }
    SqlResult<Query> plain = open_->is_pull ? merge_subqueries(query, catalog()) : query;
    // As in ksqlDB, an HTTP client cannot combine the rows of a stream.
    if (!plain && (!query.session_zone.empty() || reads_only_tables_and_views(query))) return pull_combined(query);
    HW_ASSIGN(query_, std::move(plain));
    const std::vector<Relation> named = named_sources(query_);
    if (named.empty()) return invalid("Only a pull query can omit FROM.", statement_.position);
    HW_ASSIGN(const SourcePtr source, catalog().require_source(named[0].name, named[0].position));
    HW_TRY(require(*session_.user, Operation::read, source->topic));
    const bool sorts_stream = source->kind == SourceKind::stream && !query.order_by.empty() && !query.limit;
    if (open_->is_pull && sorts_stream && !query.session_zone.empty()) return pull_combined(query);
    if (open_->is_pull && !is_forwarded() && expands_table_rows(query_, catalog())) return pull_combined(query);
    if (open_->is_pull) HW_TRY(check_pull(source->kind));
    if (open_->is_pull && !query.order_by.empty()) {
      HW_ASSIGN(own_sort_, plan_sort(query_, catalog()));
      sort_ = &*own_sort_;
    }
    if (open_->is_pull && source->kind == SourceKind::table) return pull();
    if (is_forwarded())
      return invalid(
          "This request is marked as forwarded by another SQL server, but only pull queries on tables can be "
          "forwarded.");
    return parameters_.empty() && !only_plans_ ? push() : misplaced_parameter();
  }

  const Catalog& catalog() const { return session_.system ? with_system_ : session_.engine().catalog(); }
  bool is_forwarded() const { return format_.items == ResultFormat::Items::internal; }

  bool only_describes() const { return format_.encoder && format_.encoder->only_describes(); }

  SqlResult<void> describe(const Columns& columns) const {
    std::string description;
    HW_TRY(format_.encoder->begin(description, columns, {}));
    session_.exchange->respond({200, std::string(format_.content_type), std::move(description)});
    return {};
  }

  const Query& planned_query() const { return sort_ ? sort_->query : query_; }

  // Without those that only ORDER BY needs.
  Columns result_columns(Columns planned) const {
    if (sort_ && !is_forwarded()) planned.resize(sort_->width);
    return planned;
  }

  // An unknown name is left to the planner.
  bool reads_only_tables_and_views(const Query& query) const {
    return std::ranges::all_of(named_sources(query), [&](const Relation& from) {
      const SourcePtr source = catalog().find_source(from.name);
      return !source || source->kind == SourceKind::table || source->is_view;
    });
  }

  SqlResult<void> check_pull(SourceKind kind) const {
    for (const char* name : {"ksql.pull.queries.enable", "ksql.query.pull.stream.enabled"}) {
      if (!is_enabled(*properties_, name))
        return invalid(fmt::format("{} is false. Add EMIT CHANGES for a push query.", name));
      if (kind == SourceKind::table) break;
    }
    const Query& query = *statement_.query;
    // Otherwise the query would hold the topic's whole history, and start to fail as that grows.
    if (kind == SourceKind::stream && !query.order_by.empty() && !query.limit)
      return invalid("ORDER BY on a stream needs a LIMIT.", query.order_by[0].expr->position);
    return {};
  }

  struct Page {
    std::optional<std::int64_t> limit;
    std::int64_t offset = 0;
  };

  Page written_page() const { return {statement_.query->limit, statement_.query->offset.value_or(0)}; }

  // A pull query starts again if a table or one upstream was replaced, or it has become partial, while it was read.
  bool may_repeat() const {
    constexpr int max_repeats = 5;
    const auto is_replaced = [this](const Relation& from) {
      const PersistentQuery* source = session_.engine().query_of(from.name);
      return source != nullptr &&
             std::ranges::any_of(upstream_of(session_.engine(), {source->id}, {}).queries,
                                 [this](const PersistentQuery* it) { return backend_.queries.is_outdated(*it); });
    };
    return open_->is_pull && !is_forwarded() && repeats_ < max_repeats &&
           (has_become_partial_ || std::ranges::any_of(named_sources(*statement_.query), is_replaced));
  }

  // Responds if too many are open.
  bool add_open_query(std::string_view prefix) {
    open_->query.id = new_query_id(prefix);
    const SqlResult<void> added = backend_.open_queries.add(open_);
    if (!added) session_.exchange->respond(generic_error(added.error()));
    return added.has_value();
  }

  // It counts as a query only once it has its answer.
  SqlResult<void> respond_at_once(std::string_view prefix, Page page,
                                  const std::function<SqlResult<StreamedQueryPtr>(ResultWriter&)>& work) {
    ResultWriter writer(*open_, format_, page.limit, page.offset);
    writer.hurry(io::deadline_after(max_time_on_loop));
    if (!work(writer) || writer.has_failed()) return would_wait();
    if (add_open_query(prefix)) writer.finish({});
    return {};
  }

  // Runs `work` unless too many queries are open. If it returns a query, a task continues the response.
  SqlResult<void> respond(std::string_view prefix, Page page,
                          const std::function<SqlResult<StreamedQueryPtr>(ResultWriter&)>& work) {
    if (session_.never_waits) return respond_at_once(prefix, page, work);
    if (!add_open_query(prefix)) return {};
    auto writer = std::make_unique<ResultWriter>(*open_, format_, page.limit, page.offset);
    SqlResult<StreamedQueryPtr> query = work(*writer);
    is_outdated_ = !query && query.error().kind == ErrorKind::unavailable && !writer->has_begun() &&
                   (may_repeat() || cut_retry_.prepare(session_, cut_, deadline_, query.error()));
    cut_ = {};
    has_become_partial_ = false;
    if (is_outdated_) {
      backend_.open_queries.remove(*open_);
      return {};
    }
    const auto on_end = [](const Session& session, const Statement& statement, const OpenQuery& open,
                           const SqlResult<void>& result) {
      session.backend.open_queries.remove(open);
      if (!result) audit(session, statement, &result.error());
    };
    if (query && *query) {
      auto on_task_end = std::bind_front(on_end, session_, statement_, std::cref(*open_));
      backend_.streamed_results.add({std::move(open_), std::move(writer), std::move(*query), std::move(on_task_end)});
      return {};
    }
    const SqlResult<void> result = query ? SqlResult<void>() : std::unexpected(query.error());
    on_end(session_, statement_, *open_, result);
    writer->finish(result);
    return {};
  }

  SqlResult<void> print() {
    HW_TRY(make_renewable(session_, *open_));
    format_ = {ResultFormat::Items::text, false, "text/plain; charset=utf-8"};
    return respond("PRINT", {statement_.limit},
                   [&](ResultWriter& writer) { return print_topic(session_, statement_, writer); });
  }

  SqlResult<void> push() {
    HW_TRY(make_renewable(session_, *open_));
    HW_ASSIGN(const PlanPtr plan, plan_push_query(planned_query(), session_.engine(), *properties_, *session_.clients));
    Columns columns = result_columns(plan->columns);
    HW_TRY(session_.rights().to_read(*plan));
    if (only_describes()) return describe(columns);
    if (!open_->is_pull) open_->query.plan = plan;
    const std::string_view prefix = open_->is_pull ? "PULL" : push_prefix(*plan, *properties_);
    return respond(prefix, written_page(), [&](ResultWriter& writer) -> SqlResult<StreamedQueryPtr> {
      const RegistryPtr& registry = session_.registry;
      const std::vector<SourcePtr> topics = sources_of(*plan);
      const auto goes_on = [&] { return writer.goes_on(); };
      HW_TRY(open_->is_pull ? prepare_pull(session_, {}, topics, goes_on) : check_push(session_, topics));
      AnswerCheck check(session_, {}, topics, statement_.query);
      if (open_->is_pull) {
        HW_ASSIGN(condition_, check.before_rows(goes_on));
        HW_ASSIGN(cut_, choose_cut(session_, {{}, topics, true, reads_standbys(), deadline_, goes_on}));
      }
      if (session_.read_stage == ReadStage::declare) {
        HW_TRY(writer.start(std::move(columns), ResultWriter::Delivery::buffered));
        return nullptr;
      }
      if (!open_->is_pull) {
        HW_ASSIGN(condition_, check.while_pushing());
      }
      std::string notice = notice_of({}, plan->warnings());
      HW_ASSIGN(auto reader, open_sources(*plan, *properties_, *session_.clients, registry));
      if (open_->is_pull) reader->end_at(cut_.ends);
      for (Column& column : columns) column.role = ColumnRole::value;
      HW_TRY(writer.start(std::move(columns), ResultWriter::Delivery::streamed, std::move(notice),
                          key_column_header(*plan)));
      const auto may_fail = [](const SourcePtr& source) { return source->derived || source->has_envelope; };
      if (!open_->is_pull && (writer.takes_notices() || std::ranges::any_of(topics, may_fail)))
        writer.follow({condition_, remarks_, [own = std::move(check)]() mutable { return own.while_pushing(); }});
      const ExecutionContext execution{registry, backend_.processing_log.for_query(open_->query.id)};
      return start_push_query(plan, sort_ != nullptr ? own_sort_ : std::nullopt, std::move(reader),
                              {execution, backend_.settings, *properties_, backend_.push_state, writer, open_->status,
                               session_.clients, backend_.own_clients, backend_.commands, backend_.queries});
    });
  }

  ScanPolicy scan_policy() const {
    return {is_enabled(*properties_, "ksql.query.pull.table.scan.enabled"),
            is_enabled(*properties_, "ksql.query.pull.range.scan.enabled"), parameters_};
  }

  SqlResult<const PersistentQuery*> maintainer_of(const Source& table) const {
    if (const PersistentQuery* source = session_.engine().query_of(table.name)) return source;
    const std::vector<Relation> named = named_sources(*statement_.query);
    const auto found = std::ranges::find(named, table.name, &Relation::name);
    // With a position, libpq adds lines, which Django's inspectdb copies into its models outside the comment.
    const bool is_postgres = format_.encoder != nullptr;
    return invalid(fmt::format("No query maintains table {0}, so a pull query cannot read it. Use CREATE MATERIALIZED "
                               "VIEW or CREATE TABLE ... AS SELECT * FROM {0} and query that, use CREATE SOURCE TABLE, "
                               "or add EMIT CHANGES.",
                               quote_identifier(table.name)),
                   is_postgres            ? Position()
                   : found == named.end() ? statement_.position
                                          : found->position);
  }

  bool reads_standbys() const { return is_enabled(*properties_, "ksql.query.pull.enable.standby.reads"); }

  PullQuery pull_query(const PullPlan& plan, const PersistentQuery& source) const {
    return {plan,
            source,
            reads_standbys(),
            whole_number<std::int64_t>(property_or(*properties_, max_lag_property, "")),
            backend_.processing_log.for_query(open_->query.id),
            is_forwarded() ? body_["stop"].as_int().value_or(0) : cut_.stop_of(source),
            session_.never_waits};
  }

  std::string notice_of(std::span<const PersistentQuery* const> stores, const std::vector<std::string>& warnings = {}) {
    if (is_forwarded()) return {};
    remarks_.clear();
    const auto add = [&](std::string_view sentence) { remarks_ = join_sentences(remarks_, sentence); };
    if (std::ranges::any_of(stores, forgets_windows))
      add("Windows older than their grace period have expired from this table. RETENTION in its WINDOW clause keeps "
          "them longer.");
    std::ranges::for_each(warnings, add);
    return join_sentences(condition_, remarks_);
  }

  // The text of a warning may depend on rights that are not cached, so a thread answers a query that needs one.
  SqlResult<StreamedQueryPtr> answer_without_waiting(Columns columns, std::span<const PersistentQuery* const> stores,
                                                     ResultWriter& writer,
                                                     const std::function<SqlResult<void>()>& read_rows) {
    HW_ASSIGN(cut_, choose_cut(session_, {stores, {}, true, reads_standbys(), deadline_, [] { return false; }}));
    HW_TRY(writer.start(std::move(columns), ResultWriter::Delivery::buffered, notice_of(stores)));
    HW_TRY(read_rows());
    HW_ASSIGN(const std::string warning, AnswerCheck(session_, stores, {}, statement_.query).once(cut_.shared));
    if (!warning.empty()) return would_wait();
    return nullptr;
  }

  // Writes the result of a pull query on these stores and topics, unless it would be partial or wrong.
  SqlResult<StreamedQueryPtr> answer(Columns columns, std::span<const PersistentQuery* const> stores,
                                     const std::vector<SourcePtr>& topics, ResultWriter& writer,
                                     const std::function<SqlResult<void>()>& read_rows) {
    if (session_.never_waits) return answer_without_waiting(std::move(columns), stores, writer, read_rows);
    // It is asked before each wait.
    const auto goes_on = [&] { return writer.goes_on(); };
    if (!is_forwarded()) HW_TRY(prepare_pull(session_, stores, topics, goes_on));
    AnswerCheck check(session_, stores, topics, statement_.query);
    if (!is_forwarded()) {
      HW_ASSIGN(condition_, check.before_rows(goes_on));
      HW_ASSIGN(cut_, choose_cut(session_, {stores, topics, is_lookup_, reads_standbys(), deadline_, goes_on}));
    }
    if (cut_.shared) {
      HW_ASSIGN(condition_, check.read_at(*cut_.shared));
    }
    http::Headers headers;
    if (const std::optional<std::int64_t> age = check.age_ms(); age && !format_.encoder)
      headers.push_back({"Highwater-Age-Ms", std::to_string(*age)});
    HW_TRY(writer.start(std::move(columns), ResultWriter::Delivery::buffered, notice_of(stores), std::move(headers)));
    if (session_.read_stage == ReadStage::declare) return nullptr;
    HW_TRY(read_rows());
    if (is_forwarded()) {
      HW_TRY(check.after_forwarded_rows());
      return nullptr;
    }
    const SqlResult<std::string> late = check.after_rows();
    has_become_partial_ = !late;
    HW_TRY(late);
    if (condition_.empty() && !late->empty()) writer.add_late_notice(*late);
    return nullptr;
  }

  SqlResult<void> pull() {
    HW_ASSIGN(const PullPlan plan,
              plan_pull_query(planned_query(), catalog(), scan_policy(), sort_ ? sort_->page : std::nullopt));
    return only_plans_ ? keep({.scans = {plan}}) : run_scan(plan);
  }

  SqlResult<void> keep(PullTree tree) {
    planned_ = PullPlans{std::move(tree), sort_ != nullptr ? own_sort_ : std::nullopt, *properties_};
    return {};
  }

  SqlResult<void> run_scan(const PullPlan& plan) {
    HW_ASSIGN(const PersistentQuery* source, maintainer_of(*plan.table));
    if (only_describes()) return describe(result_columns(plan.columns));
    is_lookup_ = is_small_lookup(plan);
    const Page forwarded{sort_ ? std::nullopt : query_.limit};
    return respond("PULL", is_forwarded() ? forwarded : written_page(),
                   [&](ResultWriter& writer) -> SqlResult<StreamedQueryPtr> {
                     return answer(result_columns(plan.columns), {&source, 1}, {}, writer, [&] {
                       const PullQuery query = pull_query(plan, *source);
                       return sort_ ? read_sorted(query, *sort_, writer) : read_table(query, writer);
                     });
                   });
  }

  // Another server asks for the rows of one scan.
  SqlResult<void> pull_combined(const Query& query) {
    const auto is_system = [](const auto& entry) { return entry.second->is_system; };
    // Drivers need the catalog to connect.
    if (!session_.system || !std::ranges::all_of(with_system_.sources, is_system))
      HW_TRY(check_pull(SourceKind::table));
    HW_ASSIGN(const PullTree tree, plan_pull_tree(query, catalog(), *properties_, scan_policy()));
    return only_plans_ ? keep(tree) : run_tree(tree, tree.scans);
  }

  // `scans` replace those of the tree.
  SqlResult<void> run_tree(const PullTree& tree, const std::vector<PullPlan>& scans) {
    std::vector<const PersistentQuery*> sources;
    std::vector<SourcePtr> topics;
    for (const PullPlan& scan : scans) {
      if (scan.table->is_system) {
        sources.emplace_back();
        continue;
      }
      HW_TRY(require(*session_.user, Operation::read, scan.table->topic));
      if (scan.of_stream) {
        sources.emplace_back();
        topics.push_back(scan.table);
        continue;
      }
      HW_ASSIGN(sources.emplace_back(), maintainer_of(*scan.table));
    }
    if (only_describes()) return describe(tree.columns);
    const auto asked = static_cast<std::size_t>(body_["scan"].as_int().value_or(-1));
    if (is_forwarded() && (asked >= sources.size() || sources[asked] == nullptr))
      return invalid("The forwarded query refers to an unknown table scan.");
    const ScanReader read = [&](std::size_t scan, std::span<const JoinedValues> wanted, RowSink& sink) {
      const PullPlan& plan = scans[scan];
      if (plan.table->is_system) return session_.system->scan(plan, [&](RowView row) { return sink.add({row}); });
      if (plan.of_stream) return read_stream(*plan.of_stream, sink);
      for (const auto& [column, values] : wanted)
        if (const std::optional<PullPlan> narrowed = narrowed_to(plan, column, values))
          return read_table(pull_query(*narrowed, *sources[scan]), sink, scan);
      return read_table(pull_query(plan, *sources[scan]), sink, scan);
    };
    return respond("PULL", {}, [&](ResultWriter& writer) -> SqlResult<StreamedQueryPtr> {
      return answer(tree.columns, sources, topics, writer, [&] {
        return is_forwarded() ? read(asked, {}, writer)
                              : run_pull_tree(tree, read, backend_.push_state, spill_opener(backend_.settings), writer);
      });
    });
  }

  SqlResult<void> read_stream(const Query& query, RowSink& sink) const {
    if (!is_enabled(*properties_, "ksql.query.pull.stream.enabled")) return check_pull(SourceKind::stream);
    HW_ASSIGN(const PlanPtr plan, plan_push_query(query, catalog(), *properties_));
    HW_TRY(session_.rights().to_read(*plan));
    const ExecutionContext execution{session_.registry, backend_.processing_log.for_query(open_->query.id)};
    return scan_stream(plan, cut_.ends,
                       {execution, backend_.settings, *properties_, backend_.push_state, sink, open_->status,
                        session_.clients, backend_.own_clients, backend_.commands, backend_.queries});
  }

  SqlResult<void> read_sorted(const PullQuery& query, const SortPlan& sort, RowSink& sink) const {
    using enum RowSorter::Output;
    SpillOpener spill = spill_opener(backend_.settings);
    if (session_.never_waits) spill = [] -> SqlResult<SpillFilePtr> { return would_wait(); };
    RowSorter sorter(sort, is_forwarded() ? candidates : result, backend_.push_state, std::move(spill), sink);
    HW_TRY(read_table(query, sorter));
    return sorter.finish();
  }

  SqlResult<void> read_table(const PullQuery& query, RowSink& sink, std::optional<std::size_t> scan = {}) const {
    if (is_forwarded() && body_.contains("scan") != scan.has_value())
      return unavailable("The SQL server to which the pull query was forwarded has a different plan for the query.");
    if (is_forwarded()) return pull_locally(query, sink);
    const Forwarding forwarding{backend_.peers, [&] { return forwarded_body(query, scan); },
                                [&] { return session_.forwarded_headers(); }};
    return run_pull_query(query, backend_.queries, forwarding, backend_.settings.pull_timeout, sink);
  }

  Json forwarded_body(const PullQuery& query, std::optional<std::size_t> scan) const {
    Json properties = Json::object({{"ksql.variable.substitution.enable", false},
                                    {"ksql.query.pull.table.scan.enabled", true},
                                    {"ksql.query.pull.enable.standby.reads", query.reads_standbys}});
    if (query.max_lag) properties.add(std::string(max_lag_property), *query.max_lag);
    Json body = Json::object({{"sql", statement_.text},
                              {"properties", properties},
                              {"commandSequenceNumber", session_.state->sequence},
                              {"application", application_id(backend_.settings, query.source)},
                              {"schema", schema_text(query.plan.columns)}});
    if (scan) body.add("scan", static_cast<std::int64_t>(*scan));
    if (query.stop != 0) body.add("stop", query.stop);
    if (const std::string& zone = statement_.query->session_zone; !zone.empty()) body.add("sessionZone", zone);
    if (session_.system) {
      Json& settings = body.add("sessionSettings", Json::object());
      for (const auto& [name, value] : session_.system->snapshot().settings()) settings.add(name, value);
    }
    if (session_.binding != nullptr) add_binding(body, *session_.binding, binding_mode(parameters_));
    return body;
  }

  SqlResult<void> pull_locally(const PullQuery& query, RowSink& sink) const {
    if (body_["application"].text() != application_id(backend_.settings, query.source) ||
        body_["schema"].text() != schema_text(query.plan.columns))
      return unavailable("The SQL server to which the pull query was forwarded has another definition of the table.");
    using enum Search;
    const Search search = body_.contains(partitions_member(other_partitions)) ? other_partitions : expected_partition;
    PartitionSet partitions;
    for (const Json& item : body_[partitions_member(search)].items())
      partitions.insert(static_cast<std::int32_t>(item.as_int().value_or(-1)));
    return run_local_pull_query(query, backend_.queries, partitions, search, sink);
  }

  Session& session_;
  Backend& backend_;
  const Statement& statement_;
  const Json& body_;
  ResultFormat format_;
  Exprs parameters_;
  // These two point to the next two, or into the plans of an earlier run.
  const Properties* properties_ = nullptr;
  const SortPlan* sort_ = nullptr;  // may be null
  Properties own_properties_;
  std::optional<SortPlan> own_sort_;
  bool only_plans_ = false;
  std::optional<PullPlans> planned_;
  Catalog with_system_;
  Query query_;                      // if it is a pull query: from merge_subqueries()
  bool is_outdated_ = false;         // run_once() has sent nothing, and must be repeated
  std::string condition_, remarks_;  // the two parts of the notice
  bool has_become_partial_ = false;
  bool is_lookup_ = false;
  const Instant deadline_ = io::deadline_after(backend_.settings.pull_timeout);  // for a cut
  ReadCut cut_;
  CutRetry cut_retry_;
  int repeats_ = 0;
  OpenQueryPtr open_ = std::make_shared<OpenQuery>();  // null once a task has it
};

SqlResult<Statement> parse_again(const Session& session, const Statement& statement, pg::Parameters parameters) {
  if (session.binding == nullptr)
    return parse_statement({statement.text, statement.start}, nullptr, session.engine().catalog().view_lookup());
  HW_ASSIGN(ClientQuery query, parse_client_query(session, statement.text, parameters));
  return std::move(query.statement);
}

SqlResult<void> run_request(Session& session, const Statement& statement, const Json& body, const ResultFormat& format,
                            const Exprs& parameters = {}) {
  const std::int64_t sequence = session.state->sequence;
  if (statement.kind == StatementKind::select && statement.query->emit == Emit::none)
    await_present_columns(session, *statement.query);
  if (!statement.expands_views || session.state->sequence == sequence)
    return QueryRequest(session, statement, body, format, parameters).run();
  // A plain view may read its table's columns by other names now.
  HW_ASSIGN(Statement present, parse_again(session, statement, binding_mode(parameters)));
  set_session_zone(present, statement.query->session_zone);
  return QueryRequest(session, present, body, format, parameters).run();
}

// The query of a client of PostgreSQL, from another server.
SqlResult<void> run_forwarded_postgres(Session& session, const Json& body, const ResultFormat& format) {
  HW_ASSIGN(const pg::Binding binding, read_binding(body));
  session.binding = &binding;
  HW_ASSIGN(ClientQuery query,
            parse_client_query(session, body["sql"].text(),
                               body.contains("opensParameters") ? pg::Parameters::open : pg::Parameters::bound));
  set_session_zone(query.statement, body["sessionZone"].text());
  if (body.contains("sessionSettings")) {
    Properties settings;
    for (const auto& [name, value] : body["sessionSettings"].members()) settings[name] = value.text();
    HW_TRY(open_system_catalog(session, query.statement, settings));
  }
  const SqlResult<void> result = run_request(session, query.statement, body, format, query.parameters);
  if (!result) audit(session, query.statement, &result.error());
  return result;
}

bool is_same_scan(const PullPlan& left, const PullPlan& right) {
  return left.table == right.table && !left.of_stream && schema_text(left.columns) == schema_text(right.columns) &&
         (left.condition && right.condition ? to_sql(*left.condition) == to_sql(*right.condition)
                                            : left.condition == right.condition);
}

}  // namespace

bool PullPlans::may_be_short() const {
  if (tree.rows) return false;
  const PullPlan& scan = tree.scans[0];
  return !scan.calls_functions && (scan.keys || scan.ranges || scan.indexed);
}

std::optional<PullPlans> plan_pull(Session& session, const Statement& select) {
  const Json body;
  return QueryRequest(session, select, body, {}).plan();
}

// The planner may treat a literal otherwise than an expression of its type.
std::optional<PullPlans> plan_for_reuse(Session& session, const Statement& open, const Exprs& parameters,
                                        const Statement& written) {
  const Json body;
  std::optional<PullPlans> plans = QueryRequest(session, open, body, {}, parameters).plan();
  const std::optional<PullPlans> own = plans ? plan_pull(session, written) : std::nullopt;
  if (own && schema_text(own->tree.columns) == schema_text(plans->tree.columns) &&
      std::ranges::equal(plans->tree.scans, own->tree.scans, is_same_scan))
    return plans;
  return std::nullopt;
}

SqlResult<void> run_planned(Session& session, const Statement& open, const PullPlans& plans, Exprs parameters,
                            const ResultFormat& format) {
  const LogStatePtr planned_for = session.state;
  if (!session.never_waits) await_present_columns(session, *open.query);
  if (session.state != planned_for) return unavailable("The catalog has changed.");
  const Json body;
  return QueryRequest(session, open, body, format, std::move(parameters)).run(plans);
}

void run_query(Backend& backend, const http::ExchangePtr& exchange) {
  const http::Request& request = exchange->request();
  const std::optional<ResultFormat> format =
      request.path() == forwarded_pull_path
          ? ResultFormat{ResultFormat::Items::internal, false, "application/octet-stream"}
          : ResultFormat::of(request);
  if (!format)
    return exchange->respond(
        generic_error(406, fmt::format("The Accept header must allow {} or {}.", json_type, delimited_type)));
  const SqlResult<Json> body = parse_body(request);
  if (body && body->contains("parameterTypes") && request.path() == forwarded_pull_path) {
    SqlResult<Session> session = Session::open(backend, exchange, *body);
    if (!session) return exchange->respond(generic_error(session.error()));
    if (const SqlResult<void> result = run_forwarded_postgres(*session, *body, *format); !result)
      exchange->respond(statement_error(result.error(), (*body)["sql"].text()));
    return;
  }
  const auto texts = body ? statements_of(request, *body) : std::unexpected(body.error());
  if (!texts) return exchange->respond(generic_error(texts.error()));
  if (texts->size() != 1) return exchange->respond(generic_error(400, "Send exactly one SELECT or PRINT statement."));
  SqlResult<Session> session = Session::open(backend, exchange, *body);
  if (!session) return exchange->respond(generic_error(session.error()));
  const SqlResult<Statement> statement = session->parse(texts->front());
  const SqlResult<void> result =
      statement ? run_request(*session, *statement, *body, *format) : std::unexpected(statement.error());
  if (result) return;
  if (statement) audit(*session, *statement, &result.error());
  exchange->respond(statement_error(result.error(), texts->front().text));
}

void set_session_zone(Statement& statement, const std::string& zone) {
  if (statement.inner) {
    const auto inner = std::make_shared<Statement>(*statement.inner);
    set_session_zone(*inner, zone);
    statement.inner = inner;
  }
  if (statement.kind != StatementKind::select) return;
  const auto query = std::make_shared<Query>(*statement.query);
  query->session_zone = zone;
  statement.query = query;
}

SqlResult<void> run_select(Session& session, const Statement& statement, const ResultFormat& format) {
  const SqlResult<void> result = run_request(session, statement, Json(), format);
  if (!result) audit(session, statement, &result.error());
  return result;
}

http::Response close_query(Backend& backend, const http::Request& request) {
  const SqlResult<Json> body = parse_body(request);
  if (!body) return generic_error(body.error());
  const OpenQueryPtr open = backend.open_queries.find((*body)["queryId"].text());
  if (!open || open->owner != services::user_of(request)->principal())
    return generic_error(400, "You have no open query with that queryId on this server.");
  open->close();
  return {};
}

}  // namespace highwater::sql
