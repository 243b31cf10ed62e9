// The life cycle of the task, the path of its records, and its status.
#include "mirror/mirror_maker/connectors/source_task.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/read_turn.h"
#include "common/foundation/base/try.h"
#include "common/http/message.h"

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::int64_t held_syncs_ms = 5000;
constexpr std::int64_t read_error_shown_ms = 10'000;
constexpr Milliseconds after_read_error{100};

std::string refusal_text(const Stream& stream, const Undelivered& record) {
  return fmt::format("{} is blocked at offset {}, which is retried while the other partitions continue. {}",
                     stream.name(), record.source_offset, record.reason);
}

}  // namespace

MirrorSourceTask::MirrorSourceTask(const Config& config, KafkaSourceContext& context, mirroring::Clusters clusters)
    : config_(config),
      context_(context),
      clusters_(std::move(clusters)),
      policy_(config),
      copies_(config, context, clusters_),
      is_tolerant_(config.text(missing_records_key) == "all"),
      max_lag_(context.has_transforms() ? 0 : config.integer("offset.lag.max")) {}

TaskResult<> MirrorSourceTask::open() {
  if (policy_.keeps_names() && !context_.has_transforms()) {
    const auto source = clusters_.source.describe_cluster();
    if (!source) return mirroring::cluster_error(Side::source, source.error());
    if (source->id == clusters_.target_id)
      return fatal("The source and the target are the same cluster, so each topic would be copied into itself");
  }
  kafka::Config settings = mirroring::client_settings(config_, context_, Side::source, ClientKind::consumer, "records");
  starts_at_end_ = http::to_lower(std::exchange(settings["auto.offset.reset"], "earliest")) == "latest";
  settings.emplace("max.poll.records", "4000");
  settings.emplace("fetch.max.bytes", "8388608");
  settings.emplace("default.api.timeout.ms", "10000");
  settings.emplace(client::read_turn_key, "");
  auto consumer = kafka::Consumer::open(settings, context_.runtime());
  if (!consumer) return mirroring::cluster_error(Side::source, consumer.error());
  consumer_ = std::move(*consumer);
  consumer_->on_topic_event([this](const kafka::TopicEvent& event) { return on_topic_event(event); });
  consumer_->on_ready(context_.poll_waker());
  if (config_.flag("emit.offset-syncs.enabled")) {
    HW_ASSIGN(sync_writer_, SyncWriter::open(config_, context_, clusters_));
  }
  return {};
}

TaskResult<> MirrorSourceTask::poll(SourceBatch& batch) {
  records_.clear();
  received_ = {};
  HW_ASSIGN(const bool has_changed, copies_.advance());
  needs_assignment_ |= has_changed;
  if (needs_assignment_) {
    // Without records, so that a position that starts over is stored before any of them.
    HW_TRY(assign());
  } else {
    if (now_ms() >= review_at_ms_) review();
    batch.idle_time = read();
    if (audit_ && advance_audit()) batch.idle_time = Milliseconds(0);
  }
  for (const std::uint32_t index : std::exchange(changed_, {})) {
    streams_[index].is_changed = false;
    const CopyPosition position = streams_[index].position();
    copies_.note_position(streams_[index].partition, position);
    batch.offsets.push_back({partition_of(index), position.to_json()});
  }
  if (sync_writer_) batch.idle_time = std::min(batch.idle_time, sync_writer_->advance());
  batch.idle_time = std::min(batch.idle_time, copies_.time_left());
  return {};
}

Json MirrorSourceTask::partition_of(std::uint32_t stream) const {
  return source_partition(policy_.source(), streams_[stream].partition);
}

void MirrorSourceTask::on_receipts(std::span<const Receipt> receipts) {
  const std::int64_t max_lag = config_.integer("offset.lag.max");
  std::vector<OffsetPair> due;
  for (const Receipt& receipt : receipts) {
    Stream& stream = streams_[receipt.stream];
    // It has overtaken a refused record.
    if (receipt.source_offset >= stream.next()) continue;
    const OffsetPair copied{receipt.source_offset, receipt.offset};
    if (stream.machine.source().is_repartition && !context_.has_transforms()) stream.add_purge_point(copied, now_ms());
    if (!sync_writer_) continue;
    stream.syncs.on_copied(copied, max_lag, due);
    for (const OffsetPair offsets : due) sync_writer_->add(stream.partition, offsets);
    due.clear();
  }
}

TaskResult<> MirrorSourceTask::committed(std::span<const SourceOffset> /*offsets*/) {
  if (audit_ && audit_->work.awaited_position()) {
    audit_->work.on_stored(streams_[audit_->index].next().value_or(0));
    context_.poll_waker()();
  }
  for (const std::uint32_t index : std::exchange(stepping_, {})) {
    Stream& stream = streams_[index];
    if (!stream.slow_start || stream.slow_start->sent == 0) continue;
    stream.slow_start = SlowStart{.from = stream.slow_start->from, .window = stream.slow_start->window * 2};
    if (stream.slow_start->window > SlowStart::window_max) stream.slow_start.reset();
    release(stream);
    context_.poll_waker()();
  }
  // With a transaction for each poll, that would be a sync for each.
  if (now_ms() - held_written_ms_ >= step_ms) write_held_syncs();
  return {};
}

void MirrorSourceTask::keep_alive() {
  if (sync_writer_) sync_writer_->advance();
}

// -- Records --

void MirrorSourceTask::note_read_error(std::string text) {
  read_error_ = std::move(text);
  read_error_ms_ = now_ms();
}

Milliseconds MirrorSourceTask::read() {
  auto polled = consumer_->poll(Milliseconds(0));
  if (!polled) {
    if (std::exchange(has_halted_, false)) return Milliseconds(0);
    // It may be about one topic, so the others continue.
    const bool is_repeated = std::exchange(has_read_error_, true);
    note_read_error(mirroring::cluster_error(Side::source, polled.error()).error().text);
    return is_repeated ? after_read_error : Milliseconds(0);
  }
  has_read_error_ = false;
  received_ = std::move(*polled);
  for (const kafka::Received* first = received_.begin(); first != received_.end();) {
    const kafka::Received* end = std::find_if(first, received_.end(), [first](const kafka::Received& record) {
      return record.partition != first->partition || record.topic != first->topic;
    });
    take(indexes_.at({std::string(first->topic), first->partition}), {first, end});
    first = end;
  }
  return Milliseconds(received_.empty() ? std::max<std::int64_t>(1, review_at_ms_ - now_ms()) : 0);
}

void MirrorSourceTask::take(std::uint32_t index, Run run) {
  Stream& stream = streams_[index];
  if (stream.is_held) return;
  while (stream.is_assigned && stream.is_verifying && !run.empty() && !verify(index, run.front())) run = run.subspan(1);
  if (stream.is_assigned && stream.slow_start && !run.empty()) run = limit_by_slow_start(stream, run);
  if (!stream.is_assigned || run.empty()) return;
  auto after_gap = run.end() - 1;
  while (after_gap != run.begin() && (after_gap - 1)->offset == after_gap->offset - 1) --after_gap;
  if (!may_advance(stream, mirror::Content::records,
                   after_gap->offset != stream.next() ? std::optional(after_gap->offset) : std::nullopt))
    return;
  const bool wants_receipts = sync_writer_ || stream.machine.source().is_repartition;
  for (const kafka::Received& record : run) {
    const bool is_counted = --stream.unmarked <= 0;
    if (is_counted) stream.unmarked = max_lag_;
    records_.push_back({{stream.copy, record.key, record.value, record.headers, record.partition,
                         record.timestamp >= 0 ? std::optional(record.timestamp) : std::nullopt},
                        index,
                        wants_receipts && (is_counted || &record == &run.back()),
                        record.offset});
  }
  stream.machine.on_copied({run.back().offset + 1, run.back().offset + 1});
  stream.last_record = CopyPosition::LastRecord::of(run.back());
  mark_changed(index);
}

// -- Records that the target refuses --

std::optional<SourceOffset> MirrorSourceTask::rewind(const Undelivered& record) {
  Stream& stream = streams_[record.stream];
  if (record.source_offset >= stream.next()) return std::nullopt;
  // A refused batch does not tell which of its records is to blame.
  const bool is_blamed = stream.slow_start && stream.slow_start->sent == 1;
  stream.slow_start =
      SlowStart{record.source_offset, refusal_text(stream, record), is_blamed ? now_ms() + retry_ms : 0};
  stream.machine.rewind(record.source_offset);
  stream.last_record.reset();
  hold(stream);
  review_at_ms_ = std::min(review_at_ms_, now_ms());
  return SourceOffset{partition_of(record.stream), stream.position().to_json()};
}

void MirrorSourceTask::hold_back(const Json& partition, const Undelivered& record, Milliseconds delay) {
  const auto index = static_cast<std::int32_t>(partition["partition"].as_int().value_or(0));
  Stream& stream = streams_[stream_of({partition["topic"].text(), index})];
  if (stream.next() > record.source_offset) return;
  stream.slow_start = SlowStart{record.source_offset, refusal_text(stream, record), now_ms() + delay.count()};
}

MirrorSourceTask::Run MirrorSourceTask::limit_by_slow_start(Stream& stream, Run run) {
  SlowStart& slow = *stream.slow_start;
  const auto free =
      static_cast<std::size_t>(std::ranges::lower_bound(run, slow.from, {}, &kafka::Received::offset) - run.begin());
  if (free == run.size()) return run;
  if (!stream.next()) stream.machine.start_over(run.front().offset);
  hold(stream);
  if (now_ms() < slow.at_ms) return run.first(free);
  slow.sent = std::min(slow.window, run.size() - free);
  mark_changed(stepping_.emplace_back(indexes_.at(stream.partition)));
  context_.request_commit();
  return run.first(free + slow.sent);
}

// If the consumer lacks the partition, the next assignment pauses it.
void MirrorSourceTask::hold(Stream& stream) {
  stream.is_held = true;
  static_cast<void>(consumer_->pause({stream.partition}));
}

void MirrorSourceTask::release(Stream& stream) {
  stream.is_held = false;
  const bool is_resumed = consumer_->resume({stream.partition}).has_value();
  if (stream.is_assigned && (!is_resumed || !seek(stream))) reassign(stream);
}

// -- Once a second --

void MirrorSourceTask::review() {
  const std::optional<kafka::Error> trouble = consumer_->trouble();
  // After a pause, the consumer knows only what was true before it.
  const bool is_current = !trouble && now_ms() - review_at_ms_ < retry_ms;
  review_at_ms_ = now_ms() + step_ms;
  std::optional<std::int64_t> total_lag = 0;
  std::vector<std::string_view> obstacles;
  for (std::uint32_t index = 0; index < streams_.size(); ++index) {
    Stream& stream = streams_[index];
    if (!stream.fault.empty()) obstacles.emplace_back(stream.fault);
    if (!stream.is_assigned) continue;
    if (stream.machine.state().needs_audit && !stream.audit_error.empty()) obstacles.emplace_back(stream.audit_error);
    const std::optional<SlowStart>& slow = stream.slow_start;
    if (slow && !slow->reason.empty()) obstacles.emplace_back(slow->reason);
    const auto lag = stream.is_held ? std::nullopt : consumer_->lag(stream.partition);
    if (stream.is_held && (!slow || (slow->sent == 0 && now_ms() >= slow->at_ms))) release(stream);
    total_lag = lag && total_lag ? std::optional(*total_lag + *lag) : std::nullopt;
    if (!lag) continue;
    // Transaction markers count as copied, or their removal would look like a loss.
    const auto offset = consumer_->position(stream.partition);
    if (!offset) continue;
    if (*offset > stream.next() && may_advance(stream, mirror::Content::empty, *offset)) {
      stream.machine.on_copied({stream.last_record ? stream.last_record->offset + 1 : *offset, *offset});
      mark_changed(index);
    }
    if (is_current) note_progress(index, *offset + *lag);
  }
  review_audit();
  review_purges();
  if (!obstacles.empty()) copies_.check_within(retry_ms);
  for (const auto& entry : copies_.problems()) obstacles.emplace_back(entry.second);
  const std::string outage = trouble ? mirroring::cluster_error(Side::source, *trouble).error().text : "";
  if (now_ms() - read_error_ms_ > read_error_shown_ms) read_error_.clear();
  for (const std::string_view text : {std::string_view(read_error_), {outage}, {copies_.outage()}})
    if (!text.empty()) obstacles.push_back(text);
  context_.report_lag(obstacles.empty() ? total_lag : std::nullopt);
  report(obstacles);
  if (now_ms() - held_written_ms_ >= held_syncs_ms) write_held_syncs();
}

// `end` is the source's at this time.
void MirrorSourceTask::note_progress(std::uint32_t index, std::int64_t end) {
  Stream& stream = streams_[index];
  stream.machine.await_end(end, io::read_wall().ms);
  if (!stream.topic.compaction) return;
  // An idle partition should rarely store its offset.
  const std::int64_t safe_ms = stream.machine.state().safe_ms;
  if (safe_ms - stream.stored_safe_ms < std::max(reminder_ms, stream.topic.compaction->tombstone_ms / 16)) return;
  stream.stored_safe_ms = safe_ms;
  mark_changed(index);
}

void MirrorSourceTask::report(std::span<const std::string_view> obstacles) {
  constexpr std::size_t shown = 10;
  std::string text;
  for (const std::string_view one : obstacles.first(std::min(shown, obstacles.size())))
    text.append(text.empty() ? "" : "\n").append(one);
  if (obstacles.size() > shown) text += fmt::format("\nand {} more", obstacles.size() - shown);
  context_.report_waiting(text);
  if (text.empty() || remind_at_ms_ == 0) {
    remind_at_ms_ = text.empty() ? 0 : now_ms() + reminder_ms;
  } else if (now_ms() >= remind_at_ms_) {
    remind_at_ms_ = now_ms() + reminder_ms;
    context_.log().error("The copy is still incomplete: {}", text);
  }
}

void MirrorSourceTask::write_held_syncs() {
  held_written_ms_ = now_ms();
  for (Stream& stream : streams_)
    if (const auto held = stream.syncs.take_held()) sync_writer_->add(stream.partition, *held);
}

TaskResult<std::unique_ptr<SourceTask>> start_source_task(const Config& config, SourceContext& context) {
  if (!config.flag("enabled")) return std::make_unique<IdleTask>();
  HW_ASSIGN(mirroring::Clusters clusters, mirroring::Clusters::open(config, kafka_context(context)));
  auto task = std::make_unique<MirrorSourceTask>(config, kafka_context(context), std::move(clusters));
  HW_TRY(task->open());
  return task;
}

}  // namespace highwater::connect::mirror_maker
