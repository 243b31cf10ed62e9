// Tells one core whether its store is the cluster's, and whether a copy of the cluster uses it too
// (machines/tiering/claims.h). Core 0 writes a claim at the broker's start, now and then, and in reply to a stranger's;
// any other core once, so that it can still delete when the store is full. A broker whose log directory is a copy
// counts as a second writer itself, until the cluster accepts that directory. It does nothing until
// `__remote_log_metadata` exists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/remote/tiering/metadata_topic.h"
#include "broker/engine/remote/tiering/partition_stats.h"
#include "broker/engine/remote/tiering/work_slots.h"
#include "broker/machines/tiering/claims.h"
#include "common/io/object_store.h"
#include "common/machines/configs/tiering_settings.h"

namespace highwater::engine {

class StoreClaims {
 public:
  struct Deps {
    io::Reactor& reactor;
    io::ObjectStore& store;
    RemoteMetadataTopic& metadata;
    TieringCounters& counters;
    Logger logger;
    NodeId broker = no_node;
    std::size_t core = 0;
    std::size_t cores = 1;
    std::optional<tiering::DirectoryIdentity> directory = {};
  };
  StoreClaims(Deps deps, const configs::TieringSettings& settings);

  // Begins to look regularly, unless it has already. The tasks below need this.
  void start();
  // Updates the findings with a listing that begins after the call. The cluster's first one writes the marker.
  io::Task<Result<void>> look();
  // Fails unless the last listing had the marker.
  io::Task<Result<void>> require_marker();
  // Writes this core's claim unless it has one. Deletions may begin at the result: a running original has replied by
  // then.
  io::Task<Result<Instant>> claim();

  bool lacks_marker() const { return marker_state_ == MarkerState::missing; }
  bool has_second_writer() const { return !foreign_.empty() || is_copy_; }
  bool has_finding() const { return lacks_marker() || has_second_writer(); }
  // A listing after the time for a reply has had no finding.
  bool is_sole_writer() const {
    return listed_at_ >= settles_at() && marker_state_ == MarkerState::present && !has_second_writer();
  }
  // Set while the store keeps refusing this core's claim, without which it deletes no object.
  std::optional<Instant> unclaimed_since() const { return unclaimed_since_; }
  // For a finding.
  std::string problem() const;

 private:
  enum class MarkerState : std::uint8_t { unknown, present, missing };
  struct Location {
    tiering::Marker marker;
    Uuid topic;  // the id of `__remote_log_metadata`

    std::string folder() const { return marker.prefix + tiering::claims_folder(topic); }
    std::string marker_key() const { return folder() + marker.store.to_text() + ".marker"; }
    std::string claim_key(const Uuid& id) const { return folder().append(id.to_text()).append(tiering::claim_suffix); }
  };
  struct Folder {
    bool has_marker = false;
    std::vector<Uuid> claims;
  };

  const tiering::Claims& recorded() { return deps_.metadata.state_of(tiering::claims_partition).claims(); }
  bool has_claim() { return own_.has_value() && recorded().is_recorded(*own_); }
  bool has_recorded_marker();
  bool leads() const { return deps_.metadata.leader_node(tiering::claims_partition) == deps_.broker; }
  Instant settles_at() const { return deletes_from_.value_or(Instant::never()); }
  Duration period() const;
  bool is_renewal_due();
  bool may_be_copy() { return deps_.directory.has_value() && recorded().may_be_copy(*deps_.directory); }
  std::vector<Uuid> due_notes();
  io::Task<void> run();
  io::Task<Result<void>> look_and_renew();
  // These need the lock.
  io::Task<Result<void>> compare();
  io::Task<Result<void>> create_marker();
  io::Task<Result<Folder>> find_folder();
  io::Task<Result<Folder>> list(Location location);
  io::Task<Result<void>> write_marker();
  io::Task<void> remove_superseded();
  io::Task<Result<void>> write_claim();
  io::Task<Result<void>> record(std::vector<Uuid> ids, tiering::Marker marker);
  void note_copy(Instant listed_at);
  void note_refused_claim(const std::string& cause);
  void note_findings(MarkerState state, std::vector<Uuid> foreign);

  Deps deps_;
  const std::string prefix_;
  const bool keeps_old_prefix_;  // segments' records name their prefix, so objects need not move with it
  const Duration task_interval_;
  const Duration tick_;
  WorkSlots lock_;
  std::uint64_t calls_ = 0;     // of look()
  std::uint64_t answered_ = 0;  // the calls that preceded the listing of last_look_
  Result<void> last_look_;

  Location location_;  // of the last listing
  MarkerState marker_state_ = MarkerState::unknown;
  Instant listed_at_;
  std::vector<Uuid> listed_;
  std::vector<Uuid> foreign_;  // a subset of listed_
  bool is_copy_ = false;       // no broker had accepted the directory when the time for a reply was over

  std::optional<Uuid> announced_;    // recorded, and not written yet
  bool is_reply_announced_ = false;  // it was recorded after the stranger's claim was seen
  std::optional<Uuid> own_;          // recorded and written
  std::optional<Instant> deletes_from_;
  std::uint64_t refused_claims_ = 0;  // in a row, while it has none
  std::optional<Instant> unclaimed_since_;
  bool owes_reply_ = false;
  std::uint64_t seen_count_ = 0;
  Instant renewed_at_;    // by any broker: when seen_count_ last rose
  Instant next_removal_;  // of superseded claims, after the store has found one too young
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
