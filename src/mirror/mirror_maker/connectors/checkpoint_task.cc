// Translates the offsets of this task's groups, writes them as checkpoints, and commits them on the target.
#include <fmt/core.h>

#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "mirror/clusters/groups.h"
#include "mirror/clusters/topics.h"
#include "mirror/mirror_maker/connectors/tasks.h"
#include "mirror/mirror_maker/connectors/translation.h"

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::int64_t missing_topic_grace_ms = 30'000;

// Follows one of MirrorMaker's topics from its start.
class TopicFollower {
 public:
  using OnRecord = std::function<void(std::string_view key, std::string_view value)>;

  static TaskResult<TopicFollower> open(const Config& config, KafkaSourceContext& context, Side side,
                                        std::string topic) {
    kafka::Config settings = mirroring::client_settings(config, context, side, ClientKind::consumer, "state");
    settings["auto.offset.reset"] = "earliest";
    settings["isolation.level"] = "read_committed";
    settings["max.poll.records"] = "10000";
    auto consumer = kafka::Consumer::open(settings, context.runtime());
    if (!consumer) return mirroring::cluster_error(side, consumer.error());
    consumer->on_ready(context.poll_waker());
    return TopicFollower(std::move(*consumer), {std::move(topic), 0});
  }

  // Reads what has arrived. Returns false if more may be waiting.
  kafka::Result<bool> read(kafka::Admin& admin, const OnRecord& on_record) {
    if (!end_) {
      HW_TRY(admin.describe_topic(partition_.topic));
      HW_ASSIGN(const std::int64_t end, admin.list_offsets({partition_}, kafka::latest).at(partition_));
      HW_TRY(consumer_.assign({partition_}));
      end_ = end;
    }
    HW_ASSIGN(const kafka::Records records, consumer_.poll(Milliseconds(0)));
    for (const kafka::Received& record : records)
      if (record.key && record.value) on_record(*record.key, *record.value);
    if (const auto lag = consumer_.lag(partition_); lag && !is_loaded_)
      is_loaded_ = *lag == 0 || consumer_.position(partition_).value_or(0) >= *end_;
    return records.empty();
  }

  // Whether it has read what the topic held at the start.
  bool is_loaded() const { return is_loaded_; }

 private:
  TopicFollower(kafka::Consumer consumer, kafka::Partition partition)
      : consumer_(std::move(consumer)), partition_(std::move(partition)) {}

  kafka::Consumer consumer_;
  kafka::Partition partition_;
  std::optional<std::int64_t> end_;
  bool is_loaded_ = false;
};

class CheckpointTask final : public SourceTask {
 public:
  CheckpointTask(const Config& config, KafkaSourceContext& context, mirroring::Clusters clusters, TopicFollower syncs,
                 TopicFollower checkpoints)
      : context_(context),
        clusters_(std::move(clusters)),
        policy_(config),
        sync_topic_(SyncTopic::of(config)),
        topic_filter_(config, "topics"),
        group_filter_(config, "groups"),
        refresh_(config, "refresh.groups"),
        emit_(config, "emit.checkpoints"),
        commit_(config, "sync.group.offsets"),
        syncs_(std::move(syncs)),
        checkpoints_(std::move(checkpoints)) {}

  TaskResult<> poll(SourceBatch& batch) override {
    batch.idle_time = Milliseconds(resume_at_ms_ - now_ms());
    if (batch.idle_time.count() > 0) return {};
    const TaskResult<Milliseconds> delay = work(batch);
    if (!delay && !delay.error().is_retriable()) return std::unexpected(delay.error());
    context_.report_waiting(delay ? "" : delay.error().text);
    if (!delay) resume_at_ms_ = now_ms() + retry_ms;
    batch.idle_time = delay.value_or(Milliseconds(retry_ms));
    return {};
  }

 private:
  struct Range {
    std::int64_t start = 0;
    std::int64_t end = 0;
  };

  TaskResult<Milliseconds> work(SourceBatch& batch) {
    if (checkpoints_) return load_checkpoints();
    const auto is_drained = syncs_.read(sync_topic_.side == Side::source ? clusters_.source : clusters_.target,
                                        [this](std::string_view key, std::string_view value) { on_sync(key, value); });
    // The source connector creates that topic.
    if (!is_drained && is_just_missing(is_drained.error())) return Milliseconds(step_ms / 4);
    if (!is_drained) return mirroring::cluster_error(sync_topic_.side, is_drained.error());
    if (!syncs_.is_loaded()) return Milliseconds(*is_drained ? step_ms : 0);
    if (round_.empty()) HW_TRY(begin_round());
    // No sync is read until the next call, so no translation is newer than these.
    ranges_.clear();
    for (const std::int64_t deadline_ms = now_ms() + step_ms; !round_.empty() && now_ms() < deadline_ms;
         round_.pop_back())
      HW_TRY(process(round_.back(), batch));
    if (!*is_drained || !round_.empty()) return Milliseconds(0);
    return std::min(emit_.time_left(), commit_.time_left());
  }

  bool is_just_missing(const kafka::Error& error) const {
    return mirroring::is_missing_topic(error) && now_ms() - started_ms_ < missing_topic_grace_ms;
  }

  // They keep new checkpoints from going back after a restart.
  TaskResult<Milliseconds> load_checkpoints() {
    const auto is_drained = checkpoints_->read(clusters_.target, [this](std::string_view key, std::string_view value) {
      if (const auto checkpoint = decode_checkpoint(key, value); checkpoint && is_own(checkpoint->group))
        written_[checkpoint->partition][checkpoint->group] = checkpoint->offsets;
    });
    if (!is_drained && is_just_missing(is_drained.error())) return Milliseconds(step_ms / 4);
    if (!is_drained && !mirroring::is_denied(is_drained.error()))
      return mirroring::cluster_error(Side::target, is_drained.error());
    if (!is_drained)
      context_.report_error("The earlier checkpoints cannot be read, so new checkpoints may have lower offsets: " +
                            is_drained.error().text);
    if (is_drained && !checkpoints_->is_loaded()) return Milliseconds(*is_drained ? step_ms : 0);
    checkpoints_.reset();
    return Milliseconds(0);
  }

  void on_sync(std::string_view key, std::string_view value) {
    const auto sync = decode_sync(key, value);
    if (!sync) return warn_once("", fmt::format("Topic {} has records that are not offset syncs", sync_topic_.name));
    if (!histories_[sync->partition].add(sync->offsets)) written_.erase(copy_of(sync->partition));
  }

  bool is_own(const std::string& group) const {
    return mirroring::task_of(group, 0, context_.task_count()) == context_.task_index();
  }

  kafka::Partition copy_of(const kafka::Partition& partition) const {
    return {policy_.copy_of(partition.topic), partition.index};
  }

  TaskResult<> begin_round() {
    if (!emit_.is_due() && !commit_.is_due()) return {};
    if (!has_listed_ || refresh_.is_due()) {
      auto groups = mirroring::find_groups(clusters_.source, group_filter_);
      if (!groups) return mirroring::cluster_error(Side::source, groups.error());
      groups_ = std::move(*groups);
      std::erase_if(groups_, [this](const std::string& group) { return !is_own(group); });
      has_listed_ = true;
      refresh_.restart();
    }
    if (!groups_.empty()) {
      auto topics = mirroring::find_topics(clusters_.target, [](const std::string&) { return true; });
      if (!topics) return mirroring::cluster_error(Side::target, topics.error());
      target_topics_ = std::move(*topics);
    }
    is_emitting_ = emit_.is_due();
    is_committing_ = commit_.is_due();
    if (is_emitting_) emit_.restart();
    if (is_committing_) commit_.restart();
    round_ = groups_;
    return {};
  }

  TaskResult<> process(const std::string& group, SourceBatch& batch) {
    auto offsets = mirroring::read_group_offsets(clusters_.source, group);
    if (!offsets) return skip(group, Side::source, offsets.error());
    std::erase_if(*offsets, [this](const auto& entry) {
      return !histories_.contains(entry.first) || !topic_filter_.matches(entry.first.topic);
    });
    find_ranges(*offsets);
    mirroring::GroupOffsets commits;
    for (const auto& [partition, committed] : *offsets) {
      const kafka::Partition copy = copy_of(partition);
      const std::optional<Range> range = ranges_.at(copy);
      std::optional<std::int64_t> downstream = histories_.at(partition).translate(committed.offset);
      // Without any offset, a consumer might begin at the end.
      if (!downstream && range) downstream = range->start;
      if (!downstream || (range && *downstream > range->end)) continue;
      OffsetPair translated{committed.offset, *downstream};
      auto& written = written_[copy];
      const auto last = written.find(group);
      if (last != written.end() && !replaces(translated, last->second, range)) {
        translated = last->second;
      } else if (is_emitting_) {
        written[group] = translated;
        batch.records.push_back(to_record(policy_.checkpoints_topic(),
                                          encode_checkpoint({group, copy, translated, committed.metadata}),
                                          io::read_wall().ms));
      }
      if (range) commits[copy] = {translated.downstream, committed.metadata};
    }
    if (!is_committing_) return {};
    const auto advanced = mirroring::advance_group(clusters_.target, group, std::move(commits));
    return advanced ? TaskResult<>() : skip(group, Side::target, advanced.error());
  }

  // A checkpoint goes back only if the group has, or the copy.
  static bool replaces(OffsetPair next, OffsetPair last, std::optional<Range> range) {
    return next.upstream < last.upstream || next.downstream > last.downstream ||
           (range && last.downstream > range->end);
  }

  void find_ranges(const mirroring::GroupOffsets& offsets) {
    kafka::Partitions wanted;
    for (const auto& entry : offsets) {
      kafka::Partition copy = copy_of(entry.first);
      const auto topic = target_topics_.find(copy.topic);
      if (ranges_.try_emplace(copy).second && topic != target_topics_.end() && copy.index < topic->second.partitions)
        wanted.insert(std::move(copy));
    }
    if (wanted.empty()) return;
    kafka::Admin admin = clusters_.target.with({.waits_for_leaders = false});
    const auto starts = admin.list_offsets(wanted, kafka::earliest);
    for (const auto& [partition, end] : admin.list_offsets(wanted, kafka::latest))
      if (end && starts.at(partition)) ranges_[partition] = Range{*starts.at(partition), *end};
  }

  // An error without a broker's code would hit every group.
  TaskResult<> skip(const std::string& group, Side side, const kafka::Error& error) {
    if (error.code == 0) return mirroring::cluster_error(side, error);
    warn_once(group, fmt::format("The offsets of group {} are not copied. {}", group,
                                 mirroring::cluster_error(side, error).error().text));
    return {};
  }

  void warn_once(const std::string& group, const std::string& text) {
    if (std::exchange(warnings_[group], text) != text) context_.report_error(text);
  }

  KafkaSourceContext& context_;
  mirroring::Clusters clusters_;
  const ReplicationPolicy policy_;
  const SyncTopic sync_topic_;
  const mirroring::NameFilter topic_filter_, group_filter_;
  Schedule refresh_, emit_, commit_;
  TopicFollower syncs_;
  std::optional<TopicFollower> checkpoints_;  // until it is loaded
  const std::int64_t started_ms_ = now_ms();
  std::int64_t resume_at_ms_ = 0;

  std::map<kafka::Partition, SyncHistory> histories_;                      // by the source's partitions
  std::map<kafka::Partition, std::map<std::string, OffsetPair>> written_;  // by the target's, and by group
  std::map<std::string, std::string> warnings_;
  bool has_listed_ = false;
  std::vector<std::string> groups_;

  std::vector<std::string> round_;  // the groups that remain
  bool is_emitting_ = false;
  bool is_committing_ = false;
  mirroring::FoundTopics target_topics_;
  std::map<kafka::Partition, std::optional<Range>> ranges_;  // of copies; nothing if unknown
};

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> start_checkpoint_task(const Config& config, SourceContext& source_context) {
  if (!config.flag("enabled") || !config.flag("emit.offset-syncs.enabled") ||
      (!Schedule(config, "emit.checkpoints").is_enabled() && !Schedule(config, "sync.group.offsets").is_enabled()))
    return std::make_unique<IdleTask>();
  KafkaSourceContext& context = kafka_context(source_context);
  HW_ASSIGN(mirroring::Clusters clusters, mirroring::Clusters::open(config, context));
  const std::string topic = ReplicationPolicy(config).checkpoints_topic();
  const auto created =
      mirroring::ensure_compacted_topic(clusters.target, topic, config.integer("checkpoints.topic.replication.factor"));
  if (!created) return mirroring::cluster_error(Side::target, created.error());
  const SyncTopic sync_topic = SyncTopic::of(config);
  HW_ASSIGN(TopicFollower syncs, TopicFollower::open(config, context, sync_topic.side, sync_topic.name));
  HW_ASSIGN(TopicFollower checkpoints, TopicFollower::open(config, context, Side::target, topic));
  return std::make_unique<CheckpointTask>(config, context, std::move(clusters), std::move(syncs),
                                          std::move(checkpoints));
}

}  // namespace highwater::connect::mirror_maker
