// Copies the records of this task's partitions. Where the copy would get a gap or mix two logs, the partition stops and
// the others continue, unless highwater.missing.records.tolerance accepts that.
#include <fmt/core.h>

#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "mirror/mirror_maker/connectors/copies.h"
#include "mirror/mirror_maker/connectors/sync_writer.h"
#include "mirror/mirror_maker/connectors/translation.h"

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::int64_t held_syncs_ms = 5000;
constexpr std::int64_t reminder_ms = 60'000;
constexpr std::int64_t read_error_shown_ms = 10'000;
constexpr std::int64_t shortest_audit_interval_ms = 30'000;
constexpr std::int64_t pause_per_audit_time = 20;
constexpr Milliseconds after_read_error{100};

struct Stream {
  kafka::Partition partition;
  std::string copy;
  CopyPosition position;  // follows the records that poll() has returned
  ReadyTopic topic;       // when it was last assigned or stopped
  std::string fault;      // why it has stopped
  bool is_assigned = false;
  bool is_new = false;        // it has no stored offset, so auto.offset.reset applies
  bool is_verifying = false;  // it is read from position.last_record, which must be unchanged
  bool is_verified = false;   // that record was found
  bool is_changed = false;    // the position, since the last poll()
  std::int64_t unmarked = 0;  // records until the next one that gets a receipt
  SyncSchedule syncs;
  struct End {
    std::int64_t offset = 0;
    std::int64_t time_ms = 0;
  };
  std::optional<End> awaited_end;  // of a compacted source; reaching it advances position.complete_ms
  std::int64_t marked_complete_ms = 0;
  std::int64_t audit_at_ms = 0;
  std::string audit_error;

  std::string name() const { return fmt::format("{}-{}", partition.topic, partition.index); }
};

struct Audit {
  DeletionAudit work;
  std::uint32_t index = 0;  // of the stream
  std::int64_t begun_ms = 0;
  bool has_later_gap = false;
};

bool differ(const std::string& id, const std::string& other) { return !id.empty() && !other.empty() && id != other; }

class MirrorSourceTask final : public CopyingSourceTask {
 public:
  MirrorSourceTask(const Config& config, KafkaSourceContext& context, mirroring::Clusters clusters)
      : config_(config),
        context_(context),
        clusters_(std::move(clusters)),
        policy_(config),
        copies_(config, context, clusters_),
        is_tolerant_(config.text(missing_records_key) == "all"),
        max_lag_(context.has_transforms() ? 0 : config.integer("offset.lag.max")) {}

  TaskResult<> open() {
    if (policy_.keeps_names() && !context_.has_transforms()) {
      const auto source = clusters_.source.describe_cluster();
      if (!source) return mirroring::cluster_error(Side::source, source.error());
      if (source->id == clusters_.target_id)
        return fatal("The source and the target are the same cluster, so each topic would be copied into itself");
    }
    kafka::Config settings =
        mirroring::client_settings(config_, context_, Side::source, ClientKind::consumer, "records");
    starts_at_end_ = http::to_lower(std::exchange(settings["auto.offset.reset"], "earliest")) == "latest";
    settings.emplace("max.poll.records", "4000");
    settings.emplace("fetch.max.bytes", "8388608");
    settings.emplace("default.api.timeout.ms", "10000");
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

  ~MirrorSourceTask() override { write_held_syncs(); }

  TaskResult<> poll(SourceBatch& batch) override {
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
      Stream& stream = streams_[index];
      stream.is_changed = false;
      batch.offsets.push_back({source_partition(policy_.source(), stream.partition), stream.position.to_json()});
    }
    if (sync_writer_) batch.idle_time = std::min(batch.idle_time, sync_writer_->advance());
    batch.idle_time = std::min(batch.idle_time, copies_.time_left());
    return {};
  }

  std::span<const CopiedRecord> records() const override { return records_; }

  void on_receipts(std::span<const Receipt> receipts) override {
    const std::int64_t max_lag = config_.integer("offset.lag.max");
    std::vector<OffsetPair> due;
    for (const Receipt& receipt : receipts) {
      Stream& stream = streams_[receipt.stream];
      stream.syncs.on_copied({receipt.source_offset, receipt.offset}, max_lag, due);
      for (const OffsetPair offsets : due) sync_writer_->add(stream.partition, offsets);
      due.clear();
    }
  }

  TaskResult<> committed(std::span<const SourceOffset> /*offsets*/) override {
    if (audit_ && audit_->work.awaited_position()) {
      audit_->work.on_stored(streams_[audit_->index].position.next.value_or(0));
      context_.poll_waker()();
    }
    // With a transaction for each poll, that would be a sync for each.
    if (now_ms() - held_written_ms_ >= step_ms) write_held_syncs();
    return {};
  }

  void keep_alive() override {
    if (sync_writer_) sync_writer_->advance();
  }

 private:
  // -- Partitions --

  std::uint32_t stream_of(const kafka::Partition& partition) {
    const auto [entry, is_added] = indexes_.try_emplace(partition, static_cast<std::uint32_t>(streams_.size()));
    if (is_added) {
      const Json stored = context_.offset(source_partition(policy_.source(), partition));
      streams_.push_back({.partition = partition,
                          .copy = policy_.copy_of(partition.topic),
                          .position = CopyPosition::from_json(stored),
                          .is_new = stored.is_null()});
    }
    return entry->second;
  }

  TaskResult<> assign() {
    for (Stream& stream : streams_) {
      stream.is_assigned = false;
      if (!copies_.ready().contains(stream.partition.topic)) stream.fault.clear();
    }
    kafka::Partitions partitions;
    HW_ASSIGN(const kafka::Offsets ends, ends_of_replaced_copies());
    for (const auto& [name, topic] : copies_.ready()) {
      for (std::int32_t partition = 0; partition < topic.partitions; ++partition) {
        if (!copies_.has_partition(name, partition)) continue;
        const std::uint32_t index = stream_of({name, partition});
        if (admit(index, topic, ends)) partitions.insert({name, partition});
      }
    }
    if (starts_at_end_) HW_TRY(move_new_to_end(partitions));
    if (const auto assigned = consumer_->assign(partitions); !assigned)
      return mirroring::cluster_error(Side::source, assigned.error());
    for (const kafka::Partition& partition : partitions) HW_TRY(seek(streams_[indexes_.at(partition)]));
    if (std::exchange(assigned_count_, partitions.size()) != partitions.size())
      context_.log().info("Copying {} partitions from {} to {}", partitions.size(), policy_.source(), policy_.target());
    needs_assignment_ = false;
    return {};
  }

  // Transforms may write elsewhere, so the copy's id says nothing.
  std::string copy_id(const ReadyTopic& topic) const { return context_.has_transforms() ? "" : topic.copy_id; }

  TaskResult<kafka::Offsets> ends_of_replaced_copies() {
    kafka::Partitions replaced;
    for (const auto& [name, topic] : copies_.ready()) {
      for (std::int32_t partition = 0; partition < topic.partitions; ++partition) {
        if (!copies_.has_partition(name, partition)) continue;
        const Stream& stream = streams_[stream_of({name, partition})];
        if (differ(stream.position.copy_id, copy_id(topic))) replaced.insert({stream.copy, partition});
      }
    }
    kafka::Offsets ends;
    if (replaced.empty()) return ends;
    for (const auto& [partition, end] : clusters_.target.list_offsets(replaced, kafka::latest)) {
      if (!end) return mirroring::cluster_error(Side::target, end.error());
      ends[partition] = *end;
    }
    return ends;
  }

  // Compares the position with the topics of today. Returns whether the partition is read.
  bool admit(std::uint32_t index, const ReadyTopic& topic, const kafka::Offsets& replaced_copies) {
    Stream& stream = streams_[index];
    const ReadyTopic before = std::exchange(stream.topic, topic);
    if (!stream.fault.empty() && before.id == topic.id && before.copy_id == topic.copy_id) return false;
    stream.fault.clear();
    CopyPosition& position = stream.position;
    const std::int64_t next = position.next.value_or(0);
    const auto copy_end = replaced_copies.find({stream.copy, stream.partition.index});
    const bool has_new_source = differ(position.topic_id, topic.id);
    if (copy_end != replaced_copies.end()) {
      const std::string text = fmt::format("Topic {} was recreated on the target after {} was copied up to offset {}",
                                           stream.copy, stream.name(), next);
      if (next > 0 && copy_end->second > 0 && !accept(stream, text + ", and it holds records again")) return false;
      if (next > 0 && copy_end->second == 0) context_.log().warn("{}; it is copied again", text);
    } else if (has_new_source && next > 0 &&
               !accept(stream, fmt::format("Topic {} was recreated on the source after {} was copied up to offset {}",
                                           stream.partition.topic, stream.name(), next))) {
      return false;
    }
    if (copy_end != replaced_copies.end()) position.audit_from = 0;
    if (copy_end != replaced_copies.end() || has_new_source) start_over(index);
    if (position.next && (position.topic_id != topic.id || position.copy_id != copy_id(topic))) mark_changed(index);
    if (!topic.compaction) {
      position.complete_ms.reset();
      position.needs_audit = false;
    } else if (!position.complete_ms || !position.next) {
      // Nothing says for how long Apache's MirrorMaker has been stopped.
      position.complete_ms = position.next && context_.passes_bytes() ? 0 : io::read_wall().ms;
    }
    stream.awaited_end.reset();
    position.topic_id = topic.id;
    position.copy_id = copy_id(topic);
    return true;
  }

  void start_over(std::uint32_t index) {
    CopyPosition& position = streams_[index].position;
    position = {.topic_id = position.topic_id, .copy_id = position.copy_id, .audit_from = position.audit_from};
    if (audit_ && audit_->index == index) audit_.reset();
    mark_changed(index);
    context_.request_commit();
  }

  TaskResult<> move_new_to_end(kafka::Partitions partitions) {
    std::erase_if(partitions, [this](const kafka::Partition& one) { return !streams_[indexes_.at(one)].is_new; });
    if (partitions.empty()) return {};
    const auto ends = consumer_->offsets_for(partitions, kafka::latest);
    if (!ends) return mirroring::cluster_error(Side::source, ends.error());
    for (const auto& [partition, end] : *ends) {
      streams_[indexes_.at(partition)].position.next = end;
      mark_changed(indexes_.at(partition));
    }
    context_.request_commit();
    return {};
  }

  TaskResult<> seek(Stream& stream) {
    const CopyPosition& position = stream.position;
    stream.is_assigned = true;
    stream.is_new = false;
    stream.is_verifying = position.last_record.has_value();
    stream.is_verified = false;
    stream.unmarked = 0;
    if (!position.next) return {};
    const std::int64_t offset = stream.is_verifying ? position.last_record->offset : *position.next;
    if (const auto sought = consumer_->seek_to(stream.partition, {position.topic_id, offset}); !sought)
      return mirroring::cluster_error(Side::source, sought.error());
    return {};
  }

  void mark_changed(std::uint32_t index) {
    if (!std::exchange(streams_[index].is_changed, true)) changed_.push_back(index);
  }

  // -- Faults --

  // Returns whether the partition continues.
  bool accept(Stream& stream, const std::string& fault) {
    if (is_tolerant_) {
      context_.report_error(fmt::format("{}. Copying continues, because {}=all", fault, missing_records_key));
      return true;
    }
    stream.fault = fmt::format(
        "{}. This partition has stopped: delete topic {} on the target to copy it again, or set "
        "{}=all to continue",
        fault, stream.copy, missing_records_key);
    context_.log().error("{}", stream.fault);
    needs_assignment_ |= std::exchange(stream.is_assigned, false);
    review_at_ms_ = 0;
    return false;
  }

  // An error keeps the partition's further records back until the next assignment.
  kafka::Result<void> on_topic_event(const kafka::TopicEvent& event) {
    using Kind = kafka::TopicEvent::Kind;
    const auto found = indexes_.find(event.partition);
    if (event.kind == Kind::partitions_added) copies_.check_within(0);
    if (event.kind == Kind::partitions_added || event.kind == Kind::offset_missing || found == indexes_.end())
      return {};
    Stream& stream = streams_[found->second];
    if (stream.is_assigned && event.kind == Kind::deleted) {
      context_.report_error(fmt::format("Topic {} was deleted on the source after {} was copied up to offset {}",
                                        event.partition.topic, stream.name(), stream.position.next.value_or(0)));
      copies_.check_within(0);
      return {};
    }
    if (event.kind == Kind::recreated) {
      // The new id makes admit() decide.
      stream.is_assigned = false;
      needs_assignment_ = true;
      copies_.check_within(0);
    }
    if (stream.is_assigned && follow_jump(found->second, event)) return {};
    has_halted_ = true;
    return std::unexpected(kafka::Error{.text = event.text});
  }

  bool follow_jump(std::uint32_t index, const kafka::TopicEvent& event) {
    Stream& stream = streams_[index];
    CopyPosition& position = stream.position;
    if (!position.next) return true;
    const std::int64_t next = *position.next;
    const std::int64_t start = event.next ? event.next->offset : 0;
    const bool is_removal = event.kind == kafka::TopicEvent::Kind::records_removed;
    if (is_removal && start <= next) {
      // Only the record for the comparison is gone.
      position.last_record.reset();
      return seek(stream).has_value();
    }
    if (!accept(stream, is_removal ? fmt::format("The source removed offsets {} to {} of {} before they were copied",
                                                 next, start - 1, stream.name())
                                   : fmt::format("The source truncated {} after it was copied up to offset {}",
                                                 stream.name(), next)))
      return false;
    position.next = start;
    position.last_record.reset();
    stream.is_verifying = false;
    mark_changed(index);
    return true;
  }

  // Before the position passes offsets without records, on its way to `next`. Returns whether it may.
  bool may_pass_gap(std::uint32_t index, std::int64_t next) {
    Stream& stream = streams_[index];
    CopyPosition& position = stream.position;
    if (!position.next || !position.complete_ms) return true;
    // A tombstone stays for delete.retention.ms. Half of that allows for clocks.
    const std::int64_t time_ms = io::read_wall().ms;
    if (time_ms - *position.complete_ms < stream.topic.compaction->tombstone_ms / 2) return true;
    if (context_.passes_bytes()) {
      position.needs_audit = true;
      if (audit_ && audit_->index == index) audit_->has_later_gap = true;
      return true;
    }
    const TaskResult<bool> is_compacted = was_compacted(clusters_.source, stream.partition, *position.next, next);
    if (!is_compacted) {
      note_read_error(is_compacted.error().text);
      stream.is_assigned = false;
      needs_assignment_ = true;
      return false;
    }
    if (!*is_compacted) return true;
    if (!accept(stream, fmt::format("The source has compacted {} after offset {} and may have removed deletions before "
                                    "they were copied. With transforms or converters, the copy cannot be checked",
                                    stream.name(), *position.next)))
      return false;
    position.complete_ms = time_ms;
    return true;
  }

  // `end` is the source's at this time.
  void note_progress(std::uint32_t index, std::int64_t end) {
    Stream& stream = streams_[index];
    if (!stream.position.complete_ms) return;
    if (!stream.awaited_end) stream.awaited_end = {end, io::read_wall().ms};
    if (stream.position.next < stream.awaited_end->offset) return;
    const std::int64_t time_ms = std::exchange(stream.awaited_end, std::nullopt)->time_ms;
    stream.position.complete_ms = time_ms;
    // An idle partition should rarely store its offset.
    if (time_ms - stream.marked_complete_ms < std::max(reminder_ms, stream.topic.compaction->tombstone_ms / 16)) return;
    stream.marked_complete_ms = time_ms;
    mark_changed(index);
  }

  // Returns whether the record is new.
  bool verify(std::uint32_t index, const kafka::Received& record) {
    Stream& stream = streams_[index];
    if (record.offset >= stream.position.next) {
      stream.is_verifying = false;
      // Without an id and that record, only the keys can show that this is another topic.
      if (!stream.is_verified && stream.topic.id.empty() && stream.topic.compaction && context_.passes_bytes())
        stream.position.needs_audit = true;
      return true;
    }
    stream.is_verified = stream.position.last_record == CopyPosition::LastRecord::of(record);
    if (stream.is_verified) return false;
    if (accept(stream, fmt::format("The source has replaced the record at offset {} of {} after it was copied up to "
                                   "offset {}, as after an unclean election",
                                   record.offset, stream.name(), *stream.position.next))) {
      start_over(index);
      stream.is_assigned = false;
      needs_assignment_ = true;
    }
    return false;
  }

  // -- Missed deletions, one partition at a time --

  // The partition that has been due for longest comes first, so that none waits for ever.
  void begin_audit() {
    const auto due_ms = [](const Stream& stream) {
      return stream.is_assigned && stream.position.needs_audit && stream.position.next ? stream.audit_at_ms : INT64_MAX;
    };
    const auto stream = std::ranges::min_element(streams_, {}, due_ms);
    if (stream == streams_.end() || due_ms(*stream) > now_ms()) return;
    const auto index = static_cast<std::uint32_t>(stream - streams_.begin());
    auto opened = DeletionAudit::open(config_, context_, clusters_,
                                      {stream->partition,
                                       {stream->copy, stream->partition.index},
                                       *stream->topic.compaction,
                                       *stream->position.next,
                                       stream->position.audit_from});
    if (!opened) return fail_audit(index, opened.error());
    audit_ = std::make_unique<Audit>(std::move(*opened), index, now_ms());
  }

  void review_audit() {
    if (!audit_) begin_audit();
    const auto awaited = audit_ ? audit_->work.awaited_position() : std::nullopt;
    if (!awaited || streams_[audit_->index].position.next < *awaited) return;
    mark_changed(audit_->index);
    context_.request_commit();
  }

  // Returns whether it has more to do at once.
  bool advance_audit() {
    const std::uint32_t index = audit_->index;
    Stream& stream = streams_[index];
    if (!stream.is_assigned) {
      audit_.reset();
      return false;
    }
    const auto progress = audit_->work.advance();
    if (progress && *progress != DeletionAudit::Progress::done) return *progress == DeletionAudit::Progress::busy;
    const std::unique_ptr<Audit> audit = std::move(audit_);
    review_at_ms_ = std::min(review_at_ms_, now_ms());
    if (progress) {
      end_audit(*audit);
    } else {
      fail_audit(index, progress.error());
    }
    return true;
  }

  void end_audit(const Audit& audit) {
    Stream& stream = streams_[audit.index];
    stream.audit_error.clear();
    stream.audit_at_ms =
        now_ms() + std::max(shortest_audit_interval_ms, pause_per_audit_time * (now_ms() - audit.begun_ms));
    if (const auto stale = audit.work.stale_offset()) {
      if (!accept(stream, fmt::format("The source removed deletions of {} before they were copied: {}-{} still has the "
                                      "key of its offset {}, and the source does not",
                                      stream.name(), stream.copy, stream.partition.index, *stale)))
        return;
      stream.position.audit_from = audit.work.copy_end();
    } else if (!audit.has_later_gap) {
      context_.log().info("The copy of {} lacks no deletion", stream.name());
    }
    stream.position.needs_audit = audit.has_later_gap;
    mark_changed(audit.index);
  }

  // Records go on, because nothing is known to be wrong.
  void fail_audit(std::uint32_t index, const TaskError& error) {
    Stream& stream = streams_[index];
    stream.audit_at_ms = now_ms() + (error.is_retriable() ? retry_ms : reminder_ms);
    stream.audit_error =
        fmt::format("Cannot check whether the copy of {} has missed deletions. {}", stream.name(), error.text);
    if (!is_tolerant_ || error.is_retriable()) return;
    accept(stream, std::exchange(stream.audit_error, {}));
    stream.position.needs_audit = false;
    mark_changed(index);
  }

  // -- Records --

  void note_read_error(std::string text) {
    read_error_ = std::move(text);
    read_error_ms_ = now_ms();
  }

  // Returns for how long nothing is to be done.
  Milliseconds read() {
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

  void take(std::uint32_t index, std::span<const kafka::Received> run) {
    Stream& stream = streams_[index];
    while (stream.is_assigned && stream.is_verifying && !run.empty() && !verify(index, run.front()))
      run = run.subspan(1);
    if (!stream.is_assigned || run.empty()) return;
    auto after_gap = run.end() - 1;
    while (after_gap != run.begin() && (after_gap - 1)->offset == after_gap->offset - 1) --after_gap;
    if (after_gap->offset != stream.position.next && !may_pass_gap(index, after_gap->offset)) return;
    for (const kafka::Received& record : run) {
      const bool is_counted = --stream.unmarked <= 0;
      if (is_counted) stream.unmarked = max_lag_;
      records_.push_back({{stream.copy, record.key, record.value, record.headers, record.partition,
                           record.timestamp >= 0 ? std::optional(record.timestamp) : std::nullopt},
                          index,
                          sync_writer_ && (is_counted || &record == &run.back()),
                          record.offset});
    }
    stream.position.next = run.back().offset + 1;
    stream.position.last_record = CopyPosition::LastRecord::of(run.back());
    mark_changed(index);
  }

  // -- Once a second --

  void review() {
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
      if (stream.position.needs_audit && !stream.audit_error.empty()) obstacles.emplace_back(stream.audit_error);
      const auto lag = consumer_->lag(stream.partition);
      total_lag = lag && total_lag ? std::optional(*total_lag + *lag) : std::nullopt;
      if (!lag) continue;
      // Transaction markers count as copied, or their removal would look like a loss.
      const auto offset = consumer_->position(stream.partition);
      if (!offset) continue;
      if (*offset > stream.position.next && may_pass_gap(index, *offset)) {
        stream.position.next = *offset;
        mark_changed(index);
      }
      if (is_current) note_progress(index, *offset + *lag);
    }
    review_audit();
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

  void report(std::span<const std::string_view> obstacles) {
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

  void write_held_syncs() {
    held_written_ms_ = now_ms();
    for (Stream& stream : streams_)
      if (const auto held = stream.syncs.take_held()) sync_writer_->add(stream.partition, *held);
  }

  const Config& config_;
  KafkaSourceContext& context_;
  mirroring::Clusters clusters_;
  const ReplicationPolicy policy_;
  Copies copies_;
  const bool is_tolerant_;
  const std::int64_t max_lag_;  // records between receipts; a transform may drop any of them
  bool starts_at_end_ = false;
  std::unique_ptr<SyncWriter> sync_writer_;  // null if disabled; then no record gets a receipt
  std::optional<kafka::Consumer> consumer_;

  std::deque<Stream> streams_;  // records_ refer to their names
  std::map<kafka::Partition, std::uint32_t> indexes_;
  std::vector<std::uint32_t> changed_;
  std::size_t assigned_count_ = 0;
  bool needs_assignment_ = false;
  kafka::Records received_;
  std::vector<CopiedRecord> records_;
  std::unique_ptr<Audit> audit_;

  bool has_halted_ = false;  // the consumer's next error is that of on_topic_event()
  bool has_read_error_ = false;
  std::string read_error_;
  std::int64_t read_error_ms_ = 0;
  std::int64_t review_at_ms_ = 0;
  std::int64_t remind_at_ms_ = 0;
  std::int64_t held_written_ms_ = 0;
};

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> start_source_task(const Config& config, SourceContext& context) {
  if (!config.flag("enabled")) return std::make_unique<IdleTask>();
  HW_ASSIGN(mirroring::Clusters clusters, mirroring::Clusters::open(config, kafka_context(context)));
  auto task = std::make_unique<MirrorSourceTask>(config, kafka_context(context), std::move(clusters));
  HW_TRY(task->open());
  return task;
}

}  // namespace highwater::connect::mirror_maker
