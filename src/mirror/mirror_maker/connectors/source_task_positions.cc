// Assigns the task's partitions, and tells their machines what has happened to the source.
#include <fmt/core.h>

#include <utility>

#include "client/internal/admin.h"
#include "common/foundation/base/try.h"
#include "mirror/copier/purger.h"
#include "mirror/mirror_maker/connectors/source_task.h"

namespace highwater::connect::mirror_maker {

std::uint32_t MirrorSourceTask::stream_of(const kafka::Partition& partition) {
  const auto [entry, is_added] = indexes_.try_emplace(partition, static_cast<std::uint32_t>(streams_.size()));
  if (is_added) {
    const Json stored = context_.offset(source_partition(policy_.source(), partition));
    streams_.push_back({.partition = partition, .copy = policy_.copy_of(partition.topic), .is_new = stored.is_null()});
    // Nothing says for how long Apache's MirrorMaker has been stopped, so the copy is audited if it can be.
    streams_.back().restore(CopyPosition::from_json(stored), context_.passes_bytes() ? 0 : io::read_wall().ms);
  }
  return entry->second;
}

TaskResult<> MirrorSourceTask::assign() {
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
  for (const kafka::Partition& partition : partitions) {
    Stream& stream = streams_[indexes_.at(partition)];
    HW_TRY(seek(stream));
    if (stream.is_held) hold(stream);
  }
  if (std::exchange(assigned_count_, partitions.size()) != partitions.size())
    context_.log().info("Copying {} partitions from {} to {}", partitions.size(), policy_.source(), policy_.target());
  needs_assignment_ = false;
  return {};
}

TaskResult<kafka::Offsets> MirrorSourceTask::ends_of_replaced_copies() {
  kafka::Partitions replaced;
  for (const auto& [name, topic] : copies_.ready()) {
    for (std::int32_t partition = 0; partition < topic.partitions; ++partition) {
      if (!copies_.has_partition(name, partition)) continue;
      const Stream& stream = streams_[stream_of({name, partition})];
      if (ids_differ(stream.copy_id, copy_id(topic))) replaced.insert({stream.copy, partition});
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

bool MirrorSourceTask::admit(std::uint32_t index, const ReadyTopic& topic, const kafka::Offsets& replaced_copies) {
  Stream& stream = streams_[index];
  const ReadyTopic before = std::exchange(stream.topic, topic);
  if (!stream.fault.empty() && before.id == topic.id && before.copy_id == topic.copy_id) return false;
  stream.fault.clear();
  mirror::PartitionMachine& machine = stream.machine;
  machine.forget_fault();
  machine.set_source({!topic.id.empty(), mirror::is_repartition_topic(stream.partition.topic), topic.compaction,
                      context_.passes_bytes()});
  const auto recreation = [&](const std::string& name, std::string_view side) {
    return fmt::format("Topic {} was recreated on the {} after {} was copied up to offset {}", name, side,
                       stream.name(), stream.next().value_or(0));
  };
  if (const auto end = replaced_copies.find({stream.copy, stream.partition.index}); end != replaced_copies.end()) {
    const std::string text = recreation(stream.copy, "target");
    if (!machine.on_other_copy(end->second) && !tolerate(stream, text + ", and the new topic already holds records"))
      return false;
    if (machine.state().has_begun() && end->second == 0) context_.log().warn("{}; it is copied again", text);
    start_over(index);
  } else if (ids_differ(stream.topic_id, topic.id)) {
    if (!machine.on_other_source() && !tolerate(stream, recreation(stream.partition.topic, "source"))) return false;
    start_over(index);
  }
  if (stream.next() && (stream.topic_id != topic.id || stream.copy_id != copy_id(topic))) mark_changed(index);
  stream.topic_id = topic.id;
  stream.copy_id = copy_id(topic);
  return true;
}

void MirrorSourceTask::start_over(std::uint32_t index) {
  streams_[index].start_over();
  if (audit_ && audit_->index == index) audit_.reset();
  mark_changed(index);
  context_.request_commit();
}

TaskResult<> MirrorSourceTask::move_new_to_end(kafka::Partitions partitions) {
  std::erase_if(partitions, [this](const kafka::Partition& one) { return !streams_[indexes_.at(one)].is_new; });
  if (partitions.empty()) return {};
  const auto ends = consumer_->offsets_for(partitions, kafka::latest);
  if (!ends) return mirroring::cluster_error(Side::source, ends.error());
  for (const auto& [partition, end] : *ends) {
    streams_[indexes_.at(partition)].machine.start_over(end);
    mark_changed(indexes_.at(partition));
  }
  context_.request_commit();
  return {};
}

TaskResult<> MirrorSourceTask::seek(Stream& stream) {
  stream.is_assigned = true;
  stream.is_new = false;
  stream.is_verifying = stream.last_record.has_value();
  stream.is_verified = false;
  stream.unmarked = 0;
  if (!stream.next()) return {};
  const std::int64_t offset = stream.is_verifying ? stream.last_record->offset : *stream.next();
  if (const auto sought = consumer_->seek_to(stream.partition, {stream.topic_id, offset}); !sought)
    return mirroring::cluster_error(Side::source, sought.error());
  return {};
}

void MirrorSourceTask::reassign(Stream& stream) {
  stream.is_assigned = false;
  needs_assignment_ = true;
}

void MirrorSourceTask::mark_changed(std::uint32_t index) {
  if (!std::exchange(streams_[index].is_changed, true)) changed_.push_back(index);
}

// -- Faults --

bool MirrorSourceTask::tolerate(Stream& stream, const std::string& fault, std::optional<std::int64_t> audited_end) {
  if (is_tolerant_) {
    context_.report_error(fmt::format("{}. Copying continues, because {}=all", fault, missing_records_key));
    stream.machine.accept_fault(audited_end.value_or(stream.machine.state().audit_from), io::read_wall().ms);
    return true;
  }
  stream.fault = fmt::format(
      "{}. This partition has stopped: to copy it again, stop its consumers and delete topic {} on the target. Or set "
      "{}=all to continue",
      fault, stream.copy, missing_records_key);
  context_.log().error("{}", stream.fault);
  if (stream.is_assigned) reassign(stream);
  review_at_ms_ = 0;
  return false;
}

// An error keeps the partition's further records back until the next assignment.
kafka::Result<void> MirrorSourceTask::on_topic_event(const kafka::TopicEvent& event) {
  using Kind = kafka::TopicEvent::Kind;
  const auto found = indexes_.find(event.partition);
  if (event.kind == Kind::partitions_added) copies_.check_within(0);
  if (event.kind == Kind::partitions_added || event.kind == Kind::offset_missing || found == indexes_.end()) return {};
  Stream& stream = streams_[found->second];
  if (stream.is_assigned && event.kind == Kind::deleted) {
    context_.report_error(fmt::format("Topic {} was deleted on the source after {} was copied up to offset {}",
                                      event.partition.topic, stream.name(), stream.next().value_or(0)));
    copies_.check_within(0);
    return {};
  }
  if (event.kind == Kind::recreated) {
    // The new id makes admit() decide.
    reassign(stream);
    copies_.check_within(0);
  }
  if (stream.is_assigned && follow_jump(found->second, event)) return {};
  has_halted_ = true;
  return std::unexpected(kafka::Error{.text = event.text});
}

bool MirrorSourceTask::follow_jump(std::uint32_t index, const kafka::TopicEvent& event) {
  Stream& stream = streams_[index];
  if (!stream.next()) return true;
  const std::int64_t next = *stream.next(), offset = event.next ? event.next->offset : 0;
  if (event.kind == kafka::TopicEvent::Kind::records_removed) {
    const std::int64_t purged_below = stream.machine.state().purged_below;
    Result<mirror::Purger> purger;
    if (stream.machine.may_be_purge(offset)) {
      const kafka::AdminBody& body = kafka::AdminBody::of(clusters_.source);
      purger = body.wait(mirror::find_purger(*body.handle().cluster, stream.partition.topic));
    }
    if (!purger) {
      note_read_error(purger.error().text);
      reassign(stream);
      return false;
    }
    if (!stream.machine.on_source_start(offset, purger->offset_of(stream.partition.index)) &&
        !tolerate(stream, fmt::format("The source removed offsets {} to {} of {} before they were copied", next,
                                      offset - 1, stream.name())))
      return false;
    if (stream.machine.state().purged_below != purged_below)
      context_.log().info("Group {} has consumed and purged offsets {} to {} of {}, which are not copied",
                          purger->group, next, offset - 1, stream.name());
  } else if (!stream.machine.on_divergence(offset) &&
             !tolerate(stream, fmt::format("The source truncated {} after it was copied up to offset {}", stream.name(),
                                           next))) {
    return false;
  }
  stream.last_record.reset();
  mark_changed(index);
  return seek(stream).has_value();
}

bool MirrorSourceTask::may_advance(Stream& stream, mirror::Content content, std::optional<std::int64_t> gap_end) {
  mirror::PartitionMachine& machine = stream.machine;
  const std::int64_t time_ms = io::read_wall().ms, next = stream.next().value_or(0);
  bool lacks_records = gap_end.has_value();
  // Without an audit, a gap of transaction markers must not stop the partition.
  if (lacks_records && !machine.source().can_audit && machine.has_records() && machine.may_miss_tombstones(time_ms)) {
    const TaskResult<bool> is_compacted = was_compacted(clusters_.source, stream.partition, next, *gap_end);
    if (!is_compacted) {
      note_read_error(is_compacted.error().text);
      reassign(stream);
      return false;
    }
    lacks_records = *is_compacted;
  }
  return machine.on_fetched({content == mirror::Content::records, lacks_records}, time_ms) ||
         tolerate(stream,
                  fmt::format("The source has compacted {} after offset {} and may have removed tombstones before they "
                              "were copied. Because transforms or converters are configured, the connector cannot "
                              "check whether the target still has the deleted keys",
                              stream.name(), next));
}

TaskResult<bool> MirrorSourceTask::is_last_record_aborted(const Stream& stream) {
  const auto failed = [](const kafka::Error& error) { return mirroring::cluster_error(Side::source, error); };
  const CopyPosition::LastRecord last = *stream.last_record;
  const auto start = clusters_.source.list_offsets({stream.partition}, kafka::earliest).at(stream.partition);
  if (!start) return failed(start.error());
  if (*start > last.offset) return true;  // nothing is left to compare
  kafka::Config settings = mirroring::client_settings(config_, context_, Side::source, ClientKind::consumer, "check");
  settings["isolation.level"] = "read_uncommitted";
  auto reader = kafka::Consumer::open(settings, context_.runtime());
  if (!reader) return failed(reader.error());
  if (const auto assigned = reader->assign({stream.partition}); !assigned) return failed(assigned.error());
  if (const auto sought = reader->seek_to(stream.partition, {stream.topic_id, last.offset}); !sought)
    return failed(sought.error());
  const auto records = reader->poll(Milliseconds(retry_ms));
  if (!records) return failed(records.error());
  if (records->empty()) return retriable(fmt::format("The source returns no records of {}", stream.name()));
  return last == CopyPosition::LastRecord::of(*records->begin());
}

bool MirrorSourceTask::verify(std::uint32_t index, const kafka::Received& record) {
  Stream& stream = streams_[index];
  const CopyPosition::LastRecord last = *stream.last_record;
  if (last == CopyPosition::LastRecord::of(record)) {
    stream.is_verified = true;
    return false;
  }
  if (!stream.is_verified && stream.topic.keeps_all && record.offset >= stream.next()) {
    const TaskResult<bool> is_aborted = is_last_record_aborted(stream);
    if (!is_aborted) {
      note_read_error(is_aborted.error().text);
      reassign(stream);
      return false;
    }
    stream.is_verified = *is_aborted;
  }
  stream.is_verifying = false;
  mirror::Comparison comparison;
  if (record.offset < stream.next() || stream.topic.keeps_all) comparison.difference = last.offset;
  // Behind the last record were only markers, whose offsets a new leader may have given to records.
  if (stream.is_verified ? stream.machine.on_divergence(record.offset)
                         : stream.machine.on_compared(comparison, io::read_wall().ms))
    return true;
  if (tolerate(stream, fmt::format("The source has replaced the record at offset {} of {} after it was copied up to "
                                   "offset {}, as after an unclean election",
                                   last.offset, stream.name(), *stream.next()))) {
    start_over(index);
    reassign(stream);
  }
  return false;
}

}  // namespace highwater::connect::mirror_maker
