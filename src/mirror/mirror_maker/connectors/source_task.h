// Copies the records of this task's partitions. Where the copy would get a gap or mix two logs, the partition stops and
// the others continue, unless highwater.missing.records.tolerance accepts that. Each one's PartitionMachine decides.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "mirror/mirror_maker/connectors/deletion_audit.h"
#include "mirror/mirror_maker/connectors/stream.h"
#include "mirror/mirror_maker/connectors/sync_writer.h"

namespace highwater::connect::mirror_maker {

class MirrorSourceTask final : public CopyingSourceTask {
 public:
  MirrorSourceTask(const Config& config, KafkaSourceContext& context, mirroring::Clusters clusters);
  ~MirrorSourceTask() override { write_held_syncs(); }
  TaskResult<> open();

  TaskResult<> poll(SourceBatch& batch) override;
  std::span<const CopiedRecord> records() const override { return records_; }
  void on_receipts(std::span<const Receipt> receipts) override;
  TaskResult<> committed(std::span<const SourceOffset> offsets) override;
  void keep_alive() override;
  Json partition_of(std::uint32_t stream) const override;
  std::optional<SourceOffset> rewind(const Undelivered& record) override;
  void hold_back(const Json& partition, const Undelivered& record, Milliseconds delay) override;

 private:
  static constexpr std::int64_t reminder_ms = 60'000;

  struct Audit {
    DeletionAudit work;
    std::uint32_t index = 0;  // of the stream
    std::int64_t begun_ms = 0;
  };
  using Run = std::span<const kafka::Received>;  // of one partition

  // source_task.cc
  void note_read_error(std::string text);
  // Returns for how long nothing is to be done.
  Milliseconds read();
  void take(std::uint32_t index, Run run);
  Run limit_by_slow_start(Stream& stream, Run run);
  void hold(Stream& stream);
  void release(Stream& stream);
  void review();
  void note_progress(std::uint32_t index, std::int64_t end);
  void report(std::span<const std::string_view> obstacles);
  void write_held_syncs();

  // source_task_positions.cc
  std::uint32_t stream_of(const kafka::Partition& partition);
  TaskResult<> assign();
  // Transforms may write elsewhere, so the copy's id says nothing.
  std::string copy_id(const ReadyTopic& topic) const { return context_.has_transforms() ? "" : topic.copy_id; }
  TaskResult<kafka::Offsets> ends_of_replaced_copies();
  // Compares the position with the topics of today. Returns whether the partition is read.
  bool admit(std::uint32_t index, const ReadyTopic& topic, const kafka::Offsets& replaced_copies);
  void start_over(std::uint32_t index);
  TaskResult<> move_new_to_end(kafka::Partitions partitions);
  TaskResult<> seek(Stream& stream);
  void reassign(Stream& stream);
  void mark_changed(std::uint32_t index);
  // After the machine has found a fault. Returns whether the partition continues.
  bool tolerate(Stream& stream, const std::string& fault, std::optional<std::int64_t> audited_end = {});
  kafka::Result<void> on_topic_event(const kafka::TopicEvent& event);
  bool follow_jump(std::uint32_t index, const kafka::TopicEvent& event);
  // Before the position moves on. `gap_end` follows the last offset without a record. Returns whether it may.
  bool may_advance(Stream& stream, mirror::Content content, std::optional<std::int64_t> gap_end);
  // Whether the last copied record is unchanged, although the consumer skips it. An earlier run may have read
  // uncommitted records.
  TaskResult<bool> is_last_record_aborted(const Stream& stream);
  // Returns whether the record is new.
  bool verify(std::uint32_t index, const kafka::Received& record);

  // source_task_upkeep.cc
  void begin_audit();
  void review_audit();
  // Returns whether it has more to do at once.
  bool advance_audit();
  void end_audit(const Audit& audit);
  void fail_audit(std::uint32_t index, const TaskError& error);
  void review_purges();
  TaskResult<> purge_copies();

  const Config& config_;
  KafkaSourceContext& context_;
  mirroring::Clusters clusters_;
  const ReplicationPolicy policy_;
  Copies copies_;
  const bool is_tolerant_;
  const std::int64_t max_lag_;  // records between receipts; a transform may drop any of them
  bool starts_at_end_ = false;
  std::unique_ptr<SyncWriter> sync_writer_;  // null if disabled
  std::optional<kafka::Consumer> consumer_;

  std::deque<Stream> streams_;  // records_ refer to their names
  std::map<kafka::Partition, std::uint32_t> indexes_;
  std::vector<std::uint32_t> changed_;
  std::vector<std::uint32_t> stepping_;  // those whose slow start awaits the next commit
  std::size_t assigned_count_ = 0;
  bool needs_assignment_ = false;
  kafka::Records received_;
  std::vector<CopiedRecord> records_;
  std::unique_ptr<Audit> audit_;

  bool has_halted_ = false;  // the consumer's next error is that of on_topic_event()
  bool has_read_error_ = false;
  std::string read_error_, purge_error_;
  std::int64_t read_error_ms_ = 0;
  std::int64_t review_at_ms_ = 0;
  std::int64_t remind_at_ms_ = 0;
  std::int64_t purge_at_ms_ = 0;
  std::int64_t held_written_ms_ = 0;
};

}  // namespace highwater::connect::mirror_maker
