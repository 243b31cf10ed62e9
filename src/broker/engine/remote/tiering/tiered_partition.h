// The work of one core for one partition with remote segments. It runs in one task, which exists only while there is
// something to do and is destroyed when the role changes. Kafka: RLMCopyTask, RLMExpirationTask, RLMFollowerTask.
//
//   upload:  verify ─► record COPY_SEGMENT_STARTED ─► write objects ─► record COPY_SEGMENT_FINISHED
//   delete:  raise the log start ─► record DELETE_SEGMENT_STARTED ─► remove objects ─► record DELETE_SEGMENT_FINISHED
//
// Each step leaves a state from which any later leader can continue. A deletion begins with listings that show no
// second writer and, unless the segment lies below the log start, with a fence (machines/tiering/fences.h).
//
// Two more tasks run on every replica: one looks for the objects before local retention removes a segment, and one
// compares the metadata with a listing now and then.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/engine/remote/tiering/image_barrier.h"
#include "broker/engine/remote/tiering/metadata_topic.h"
#include "broker/engine/remote/tiering/partition_stats.h"
#include "broker/engine/remote/tiering/store_claims.h"
#include "broker/engine/remote/tiering/work_slots.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/machines/quota/replication_throttle.h"
#include "broker/machines/recovery/readability.h"
#include "broker/machines/tiering/copy_lag.h"
#include "broker/machines/tiering/decisions.h"
#include "broker/recovery/integrity/upload_source.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/protocol/api/log_faults.h"

namespace highwater::engine {

// A failure that lasts longer than an election or a single slow request is a fault.
inline constexpr Duration tiering_failure_tolerance = Duration::from_seconds(5);

// What the tiered partitions of one core share. Outlives them.
struct TieringShared {
  io::Reactor& reactor;
  Cores& cores;
  CoreIndex self;
  ReplicaManager& replicas;
  RemoteStorage& storage;
  RemoteMetadataTopic& metadata;
  StoreClaims& claims;
  TieringCounters& counters;
  Logger logger;
  configs::TieringSettings settings;
  ImageBarrier barrier;
  UploadSources sources{reactor, replicas.hosted()};
  WorkSlots uploads{reactor};
  WorkSlots deletions{reactor};
  WorkSlots checks{reactor};
  WorkSlots audits{reactor};
  std::uint64_t hung_checks = 0;  // when it rises, those that wait for a slot give up
  quota::ReplicationThrottle upload_quota = {};
  Instant next_quota_notice = {};
  Instant next_lag_warning = {};
};

struct TieringRole {
  enum class Kind : std::uint8_t {
    follower,
    leader,
    disabling,  // the leader, with remote.storage.enable=false and remote.log.delete.on.disable=true
    finishing,  // not tiered, and without that setting: only a deletion that has begun is completed
    deleted,    // the topic is known to be deleted
  };
  Kind kind = Kind::follower;
  Epoch leader_epoch = no_epoch;  // of `leader` and `disabling`

  bool operator==(const TieringRole&) const = default;
};

class TieredPartition {
 public:
  TieredPartition(TieringShared& shared, tiering::NamedPartition name);
  ~TieredPartition();
  TieredPartition(const TieredPartition&) = delete;
  TieredPartition& operator=(const TieredPartition&) = delete;

  const TieringRole& role() const { return role_; }
  void assume(TieringRole role);
  // Tells the log how far it is uploaded, and starts the task if there is work. Otherwise it takes logarithmic time.
  void poll();
  // Call when a finished segment has left the index: a former role or leader may have begun its deletion.
  void lower_uploaded_end();
  // Nothing is left to do for the role `deleted` or `finishing`.
  bool is_collected() const { return is_collected_ && task_->size() == 0; }
  // See RemoteGuard.
  io::Future<Offset> confirm_copies(Offset end);
  void note_saved_start(Offset start) { saved_start_ = start; }
  api::ReplicaFault fault() const;
  TieredPartitionStats stats() const;

 private:
  using Step = io::Task<Result<bool>>;  // true: it has done something, and there may be more
  struct Leading {
    Partition& partition;
    const tiering::SegmentIndex& index;
    tiering::LeaderLog log;
  };
  // What the last listing and the last confirmation have shown.
  struct Findings {
    static constexpr std::uint64_t failures_per_fault = 3;
    std::uint64_t missing_segments = 0;
    std::uint64_t foreign_segments = 0;
    std::uint64_t inaccessible_segments = 0;  // archived, or encrypted with a key that this broker lacks
    bool is_unreadable = false;               // some of the missing records are not local
    bool is_inaccessible = false;             // likewise of the inaccessible ones
    bool lacks_uploaded = false;              // the leader's log lacks records that a segment has
    bool sees_no_segment = false;
    bool keeps_segments = false;
    bool keeps_inaccessible = false;  // the reason for keeps_segments
    bool awaits_replacement = false;  // of a segment that is not sound
    std::uint64_t failed_audits = 0;  // both in a row
    std::uint64_t failed_confirmations = 0;
    std::map<Uuid, std::string> damaged;  // listed segments whose sizes are wrong, with the cause

    bool has_any() const {
      return missing_segments > 0 || inaccessible_segments > 0 || foreign_segments > 0 || keeps_segments ||
             awaits_replacement;
    }
  };
  struct Folder {
    struct Listed {
      SegmentObjectSet objects = 0;
      SegmentObjectSizes sizes = {};
      SegmentObjectSet archived = 0;
      std::optional<io::ObjectError> refusal = {};  // why its manifest is inaccessible
    };
    std::map<Uuid, Listed> segments;
    std::vector<RemoteSegmentKey> leftovers;  // of segments that were recorded and have been deleted

    // True if the segment is new.
    bool add(const SegmentListing& page, std::size_t index);
  };
  struct Comparison {
    std::uint64_t missing = 0;  // without those that are uploaded again in full
    std::uint64_t unreadable = 0;
    bool sees_any = false;
    bool awaits_replacement = false;
    std::string example;
    std::uint64_t inaccessible = 0;
    std::string inaccessible_example;
    std::vector<recovery::LogPiece> pieces;
    std::vector<Uuid> incomplete;
    std::vector<Uuid> replaced;
  };
  struct Unconfirmed {
    Offset offset = no_offset;
    std::optional<tiering::RemoteSegment> segment;
  };
  struct Inspection {
    std::set<Uuid> seen;
    std::optional<std::pair<Uuid, io::ObjectError>> failed;  // it is lost or inaccessible
  };
  enum class Listing : std::uint8_t { whole, recent };
  struct NewestTimestamp {
    Offset segment_end = no_offset;
    std::int64_t ms = 0;
  };
  // In task intervals: how often a finding is checked again.
  static constexpr std::int64_t finding_period = 10;
  static constexpr std::int64_t audit_period = 120;  // by default an hour
  static constexpr Duration reminder_interval = Duration::from_seconds(600);

  // Nothing unless the role is `leader`, the log is open and agrees, and the metadata is loaded. Valid until the caller
  // suspends.
  std::optional<Leading> leading() const;
  // The same for a leader or a follower.
  std::optional<tiering::LeaderLog> replica_log() const;
  const tiering::SegmentIndex& index() const { return *shared_.metadata.find_index(name_.id); }
  bool is_loaded() const { return is_caught_up_ && metadata_.is_loaded(name_.id); }
  io::Task<Result<void>> read_metadata_to_end();
  void start_work();
  void update_follower();
  void update_leader(const Leading& leader);
  void note_unlogged(const Leading& leader);
  bool has_work();
  io::Task<void> run();
  io::Task<Result<void>> run_once();
  io::Task<Result<void>> lead();
  Step restore_records();
  void note_success();
  void note_failure(const std::string& text);
  RemoteSegmentKey key_of(const tiering::RemoteSegment& segment) const;
  tiering::SegmentUpdate update_of(const tiering::RemoteSegment& segment, tiering::SegmentState state) const;
  io::Task<Result<void>> record(tiering::SegmentChange change);
  io::Task<Result<void>> fence(std::vector<Uuid> ids, tiering::Standing standing);

  // tiered_partition_upload.cc
  void warn_about_unused_lag(const Leading& leader);
  // For the first segment that is not uploaded. Nothing while it is open or has records above the last stable offset.
  std::optional<tiering::CopyTime> copy_time(const Leading& leader) const;
  std::optional<Offset> next_upload(const Leading& leader) const;
  io::Task<void> read_newest_timestamp();
  Step upload_next();
  io::Task<void> wait_for_quota();
  io::Task<Result<void>> upload(Offset offset);
  io::Task<Result<void>> finish_upload();

  // tiered_partition_delete.cc
  std::optional<Offset> deleted_gap_end() const;
  Offset retained_start(const Leading& leader) const;
  tiering::Due find_due(const Leading& leader, std::size_t max, tiering::Count count) const;
  std::vector<Uuid> due_abandoned();
  Step raise_start();
  Step delete_due();
  Step settle_abandoned();
  std::vector<Uuid> abandoned_with(tiering::Need need);
  Step give_up_abandoned();
  io::Task<Result<void>> recover_copy(tiering::RemoteSegment segment);
  io::Task<Result<void>> delete_all();
  std::vector<Uuid> all_due();
  io::Task<Result<void>> fence_disabled(std::vector<Uuid> ids);
  io::Task<void> delete_leftovers();
  bool is_deletion_stopped() const { return findings_.foreign_segments > 0 || shared_.claims.has_finding(); }
  bool may_begin_deletion() const { return !is_deletion_stopped() && shared_.reactor.now() >= locked_until_; }
  void note_locked(const std::string& text);
  Step holds_claim();
  Step may_delete();
  Step delete_segments(std::vector<Uuid> ids);

  // tiered_partition_confirm.cc
  void answer_retention(Offset confirmed);
  io::Task<void> confirm();
  Unconfirmed first_unconfirmed(const std::set<Uuid>& seen, Offset from = 0) const;
  bool covers_local_segment(Offset end) const;
  bool reads_content(const tiering::RemoteSegment& segment) const;
  io::Task<Result<Inspection>> inspect();
  io::Task<Result<Offset>> find_confirmed_end();
  void note_kept(Offset from, const std::string& problem);
  io::Task<Result<void>> upload_again(std::vector<Uuid> ids, std::string why);

  // tiered_partition_audit.cc
  io::Task<Result<Folder>> list_folder(Listing listing = Listing::whole);
  io::Task<Result<void>> list_other_folders(const std::vector<Uuid>& ids, Folder& folder);
  void note_foreign(const std::vector<RemoteSegmentKey>& foreign);
  void audit_soon();
  io::Task<void> audit();
  io::Task<Result<void>> audit_once();
  io::Task<Result<void>> check_sizes(const std::vector<Uuid>& ids, const Folder& folder);
  io::Task<Result<void>> check_keys(const std::vector<Uuid>& ids, Folder& folder);
  bool compare(const Uuid& id, const Folder::Listed& listed, Comparison& found) const;
  io::Task<bool> sees_replacement(Uuid id);
  void note_unreadable(Comparison& found);
  void note_inaccessible(const Comparison& found);
  void note_missing(const Comparison& found);

  TieringShared& shared_;
  tiering::NamedPartition name_;
  std::string label_;  // "topic-3"
  tiering::MetadataPartition& metadata_;
  TieredPartitionStats stats_;
  Instant warned_at_;
  TieringRole role_;
  // These belong to the role.
  bool is_caught_up_ = false;  // the index has what earlier leaders have recorded
  bool is_collected_ = false;
  bool has_more_ = false;  // lead() has ended with a failure while another step could go on
  bool has_removed_settings_ = false;
  Offset saved_start_ = 0;
  Findings findings_;
  Instant next_reminder_;
  Instant next_audit_;
  Instant next_confirmation_;  // of one that has failed or has kept segments
  // The last whole listing took several pages, and the newest segment then began at this offset.
  std::optional<Offset> recent_from_;
  Instant locked_until_;           // the store has found the due objects too young to be deleted
  Offset wanted_end_ = no_offset;  // of the last confirmation
  io::Promise<Offset> retention_;
  std::vector<Uuid> replaced_;  // the last audit has found that they can be deleted
  tiering::AbandonedCopies abandoned_;
  NewestTimestamp waiting_;                         // of the segment that waits for remote.copy.lag.ms
  std::optional<tiering::RemoteSegment> uploaded_;  // its objects are complete, but that is not recorded yet
  // Never empty; last, so that their frames go first.
  std::optional<io::TaskGroup> task_;
  std::optional<io::TaskGroup> confirmation_;
  std::optional<io::TaskGroup> audit_;
};

}  // namespace highwater::engine
