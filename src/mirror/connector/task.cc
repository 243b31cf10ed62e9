// The life cycle of the task, its periodic work and its status.
#include "mirror/connector/task.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirror::Progress;
using mirroring::Side;

constexpr Milliseconds idle_time{500}, busy_idle_time{20};
constexpr Duration retry_delay = Duration::from_seconds(2);

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> MirrorTask::start(const Config& config, SourceContext& source_context) {
  KafkaSourceContext& context = kafka_context(source_context);
  if (context.has_transforms())
    return fatal("An offset-preserving mirror copies batches unchanged; remove the transforms");
  HW_ASSIGN(mirroring::Clusters clusters, mirroring::Clusters::open(config, context));
  std::optional<SchemaCopier> schemas;
  if (!config.text("source.schema.registry.url").empty()) {
    HW_ASSIGN(schemas, SchemaCopier::create(config, context));
  }
  Config checked = config;
  Options options(checked);
  auto copier = mirror::CopierThread::open(
      {mirroring::client_settings(config, context, Side::source, ClientKind::consumer, "mirror"),
       mirroring::client_settings(config, context, Side::target, ClientKind::admin, "mirror"),
       config.flag("mirror.follow.deletions"), schemas && config.flag("sync.schemas.before.records"),
       options.accepted_losses});
  if (!copier) return fatal(copier.error().text);

  return std::unique_ptr<SourceTask>(
      new MirrorTask(config, context, std::move(options), std::move(clusters), std::move(*copier), std::move(schemas)));
}

MirrorTask::MirrorTask(const Config& config, KafkaSourceContext& context, Options options, mirroring::Clusters clusters,
                       std::shared_ptr<mirror::CopierThread> copier, std::optional<SchemaCopier> schemas)
    : config_(config),
      context_(context),
      options_(std::move(options)),
      clusters_(std::move(clusters)),
      store_(context.stored_offsets()),
      inventory_(context.stored_offsets()),
      copier_(std::move(copier)),
      report_(std::make_shared<Report>(context.connector_name(), config, copier_)),
      settings_(config, clusters_.target, mirroring::is_local_setting),
      schemas_(std::move(schemas)) {
  if (config.flag("sync.group.offsets.enabled")) {
    groups_.emplace(config, clusters_, state(), inventory_.inventory());
    connectors_.emplace(config, context, clusters_.source, inventory_.inventory());
  }
  for (const auto& entry : state().topics) notes_.try_emplace(entry.first);
  publish();
  context_.publish(report_);
}

MirrorTask::~MirrorTask() { copier_->stop(); }

std::string MirrorTask::owner() const {
  return fmt::format("{} {}", context_.connector_name(), store_.state().source_cluster_id.value_or(""));
}

MirrorTask::Names MirrorTask::topics_in(Phase phase) const {
  Names names;
  for (const auto& [name, topic] : store_.state().topics)
    if (topic.phase == phase) names.insert(names.end(), name);
  return names;
}

// A topic that `topics` no longer matches stays read-only and listed, until it is failed over or deleted.
bool MirrorTask::is_paused(const std::string& topic) const {
  return options_.wanted_of(topic) == Wanted::pause || !options_.topics.matches(topic);
}

TaskResult<> MirrorTask::poll(SourceBatch& batch) {
  has_more_work_ = false;
  copier_->with([](mirror::Copier& copier) { copier.resume(); });
  if (!has_own_topics_) HW_TRY(find_own_topics());
  if (connectors_) connectors_->undo_drill([this] { return topic_scope(); });
  if (schemas_ && !has_ended_import_) end_earlier_import();
  if (has_ended(state().phase)) {
    // The mirror's record may have been stored without those of its topics.
    begin_ending(topics_in(Phase::mirroring),
                 state().phase == Phase::promoted ? Phase::promoting : Phase::failing_over);
  } else if (options_.wanted == Wanted::failover) {
    Names topics = topics_in(Phase::mirroring);
    std::erase_if(topics, [this](const std::string& name) { return options_.wanted_of(name) != Wanted::failover; });
    note_recreated(topics);
    begin_ending(topics, Phase::failing_over);
  }
  const bool has_advanced = advance_endings();
  if (state().phase == Phase::mirroring) {
    hand_to_copier();
    // A failover must not wait for a source that is down.
    if (!has_advanced && store_.is_saved()) HW_TRY(follow_source());
  }
  read_progress();
  update_inventory();
  publish();
  batch.offsets = take_changes();
  if (!store_.is_saved()) context_.request_commit();
  batch.idle_time = has_advanced || has_more_work_ || !store_.is_saved() ? busy_idle_time : idle_time;
  return {};
}

TaskResult<> MirrorTask::committed(std::span<const SourceOffset> /*offsets*/) {
  store_.on_committed();
  return {};
}

// The task has no records for the worker, so this means that the connector is paused.
void MirrorTask::keep_alive() {
  copier_->with([](mirror::Copier& copier) { copier.pause(); });
}

std::vector<SourceOffset> MirrorTask::last_offsets() {
  read_progress();
  return take_changes();
}

std::vector<SourceOffset> MirrorTask::take_changes() {
  std::vector<SourceOffset> changes = store_.take_changes();
  inventory_.take_changes(changes);
  return changes;
}

// -- Periodic work --

// `work` returns false if it is to be continued at once.
void MirrorTask::run(Job& job, std::string_view interval_key, const std::function<TaskResult<bool>()>& work) {
  if (io::read_monotonic() < job.due_at || context_.is_cancelled()) return;
  const TaskResult<bool> is_done = work();
  if (is_done && !*is_done) {
    has_more_work_ = true;
    return;
  }
  if (!is_done && is_done.error().text != job.error) context_.log().warn("{}", is_done.error().text);
  job.error = is_done ? "" : is_done.error().text;
  const Duration interval = Duration::from_seconds(config_.integer(interval_key));
  job.due_at = io::read_monotonic() + (is_done ? interval : std::min(interval, retry_delay));
}

TaskResult<> MirrorTask::follow_source() {
  std::optional<TaskError> refusal;
  const bool was_source_up = is_source_up_;
  run(discovery_, "refresh.topics.interval.seconds", [&]() -> TaskResult<bool> {
    const TaskResult<> discovered = admitted_.empty() ? discover() : TaskResult<>();
    if (!discovered && !discovered.error().is_retriable() && !state().source_cluster_id) refusal = discovered.error();
    HW_TRY(discovered);
    // The state names the source before any topic does.
    if (store_.is_saved()) HW_TRY(create_topics());
    return admitted_.empty();
  });
  if (refusal) return std::unexpected(std::move(*refusal));
  // A failover may follow, and reports the ends that were seen last.
  if (was_source_up && !is_source_up_) store_.save_soon();
  // Each further request to a source that is down would only delay the status.
  if (!is_source_up_) return {};
  if (!has_discovered_ || (options_.wanted == Wanted::pause && options_.wanted_topics.empty())) return {};
  copy_objects();
  if (!is_promotion_wanted() || !admitted_.empty()) return {};
  if (const TaskResult<> advanced = advance_promotion(); !advanced) {
    promotion_obstacle_ = advanced.error().text;
    if (!advanced.error().is_retriable()) refuse_promotion(advanced.error().text);
  }
  return {};
}

mirror::TopicProgress MirrorTask::confirmed_progress() {
  const std::int64_t asked_ms = io::read_wall().ms;
  const bool has_answer = copier_->confirm();
  mirror::TopicProgress progress = current_progress();
  for (auto& entry : progress)
    for (Progress& partition : entry.second)
      if ((partition.state == Progress::State::copying || partition.state == Progress::State::paused) &&
          (!has_answer || partition.source_end_ms < asked_ms))
        partition.state = Progress::State::waiting;
  return progress;
}

// -- Status --

void MirrorTask::read_progress() {
  mirror::TopicProgress progress;
  mirror::CopierTotals totals;
  copier_->with([&](mirror::Copier& copier) {
    progress = copier.progress();
    totals = copier.totals();
  });
  context_.count_written(totals.records - std::exchange(counted_records_, totals.records));
  const std::int64_t now_ms = io::read_wall().ms;
  std::optional<std::int64_t> lag = 0;
  std::string trouble, obstacle;
  for (const auto& [name, partitions] : progress) {
    std::vector<mirror::Checkpoint>& stored = state().topics.at(name).partitions;
    for (std::size_t i = 0; i < partitions.size(); ++i) {
      const Progress& current = partitions[i];
      const auto index = static_cast<std::int32_t>(i);
      if (current.fault && current.fault != stored[i].fault)
        context_.report_error(mirror::describe_fault(name, index, current));
      const bool has_accepted = current.lost != stored[i].lost || current.audit_from != stored[i].audit_from;
      if (has_accepted)
        context_.log().warn("{}-{} continues after the loss accepted in mirror.accept.loss", name, index);
      if (has_accepted || current.fault != stored[i].fault || current.point.has_value() != stored[i].point.has_value())
        store_.save_soon();
      if (current.fault && trouble.empty()) trouble = mirror::describe_fault(name, index, current);
      if (obstacle.empty() && !current.obstacle.empty())
        obstacle = fmt::format("{}-{}: {}", name, index, current.obstacle);
      stored[i] = current;
      const auto behind = current.lag(now_ms);
      lag = lag && behind ? std::optional(*lag + *behind) : std::nullopt;
    }
  }
  for (const std::string& error : {discovery_.error, schema_trouble(), acl_trouble(), obstacle})
    if (trouble.empty()) trouble = error;
  if (trouble.empty() && !refused_.empty()) trouble = refused_.begin()->second;
  context_.report_waiting(state().phase == Phase::mirroring ? trouble : "");
  if (std::ranges::any_of(topics_in(Phase::mirroring), [this](const std::string& name) { return awaits_acls(name); }))
    lag.reset();
  context_.report_lag(has_discovered_ ? lag : std::nullopt);
}

std::string_view MirrorTask::state_name() const {
  const MirrorState& mirror = store_.state();
  for (const auto& entry : mirror.topics)
    if (is_ending(entry.second.phase)) return phase_name(entry.second.phase);
  if (has_ended(mirror.phase)) return phase_name(mirror.phase);
  if (!has_own_topics_ || (options_.wanted != Wanted::failover && mirror.topics.empty() && !has_discovered_))
    return "checking";
  if (std::ranges::any_of(admitted_, [](const auto& entry) { return entry.second.is_initial; })) return "checking";
  if (is_promotion_wanted()) return "promoting";
  return options_.wanted == Wanted::pause && options_.wanted_topics.empty() ? "paused" : "mirroring";
}

void MirrorTask::publish() {
  MirrorView view{.state = state_name(),
                  .is_checked = (has_discovered_ && admitted_.empty()) || has_ended(state().phase),
                  .request = options_.request,
                  .message = is_promotion_wanted() && discovery_.error.empty() ? promotion_obstacle_ : discovery_.error,
                  .source_cluster_id = state().source_cluster_id.value_or(""),
                  .target_cluster_id = clusters_.target_id};
  view.target_servers =
      mirroring::client_settings(config_, context_, Side::target, ClientKind::admin, "")["bootstrap.servers"];
  if (options_.wanted == Wanted::promote && state().refused_request == options_.request) view.refusal = state().refusal;
  if (view.message.empty() && state().phase == Phase::mirroring) view.message = schema_trouble();
  if (view.message.empty() && state().phase == Phase::mirroring) view.message = acl_trouble();
  for (const auto& [name, topic] : state().topics) {
    const TopicNotes& notes = notes_.at(name);
    TopicView& shown = view.topics[name] = {phase_name(topic.phase), notes.error, topic.source_id.value_or("")};
    if (topic.phase == Phase::mirroring && is_paused(name)) shown.state = "paused";
    if (shown.state == "mirroring" && is_promotion_wanted() && options_.wanted_of(name) == Wanted::promote)
      shown.state = "promoting";
    if (is_ending(topic.phase) && view.message.empty()) view.message = notes.error;
    for (const mirror::Checkpoint& checkpoint : topic.partitions) {
      Progress& partition = shown.partitions.emplace_back(Progress{checkpoint});
      if (has_ended(topic.phase)) partition.state = Progress::State::ended;
    }
  }
  for (const auto& entry : admitted_) view.topics[entry.first].state = "checking";
  for (const auto& [name, reason] : refused_) view.topics[name] = {"refused", reason};
  view.inventory = inventory_.inventory();
  // Also those that only an earlier task has seen.
  for (const auto& [name, item] : items_of(view.inventory, mirroring::ItemKind::topic))
    if (item.state == mirroring::ItemState::conflict || item.state == mirroring::ItemState::pending)
      view.topics.try_emplace(name, TopicView{"refused", item.reason});
  for (auto& [name, shown] : view.topics)
    if (const auto* item = find_item(items_of(view.inventory, mirroring::ItemKind::topic), name);
        item != nullptr && item->state == mirroring::ItemState::conflict && state().topics.contains(name) &&
        has_ended(state().topics.at(name).phase))
      shown.error = item->reason;
  if (groups_) view.groups_ms = groups_->read_ms();
  view.is_listed = has_looked_at_all();
  view.target_offsets_topic = context_.offsets_topic();
  const auto add = [&](std::string_view kind, bool is_on, std::initializer_list<std::string> errors) {
    std::optional<std::string>& first = view.errors[kind];
    for (const std::string& error : errors)
      if (is_on && first.value_or("").empty()) first = error;
  };
  const auto group_failure = groups_ ? groups_->failure() : std::nullopt;
  add("groups", groups_.has_value(),
      {group_job_.error, group_failure ? group_failure->text : "", group_setting_job_.error});
  add("connectors", groups_.has_value(), {listing_job_.error, connector_job_.error, connector_commit_error_});
  add("schemas", schemas_.has_value(), {schema_trouble(), schema_setting_job_.error});
  add("acls", config_.flag("sync.topic.acls.enabled"), {acl_job_.error});
  add("settings", config_.flag("sync.topic.configs.enabled"), {setting_job_.error});
  report_->update(std::move(view));
}

}  // namespace highwater::connect::offset_mirror
