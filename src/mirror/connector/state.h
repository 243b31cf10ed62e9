// The durable state of a mirror, which is stored as the connector's offsets; see docs/dev/formats/mirror.md. No I/O.
#pragma once

#include <highwater/admin.h>

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "connect/api/connector.h"
#include "mirror/copier/progress.h"

namespace highwater::connect::offset_mirror {

// It moves from `mirroring` to one of the next two, and from there to its result. Only a promotion that finds records
// missing on the target goes back.
enum class Phase : std::uint8_t { mirroring, promoting, failing_over, promoted, failed_over };
std::string_view phase_name(Phase phase);
inline bool is_ending(Phase phase) { return phase == Phase::promoting || phase == Phase::failing_over; }
inline bool has_ended(Phase phase) { return phase == Phase::promoted || phase == Phase::failed_over; }

struct TopicState {
  Phase phase = Phase::mirroring;
  std::optional<std::string> source_id;  // nothing until the source was asked; empty if it has no ids
  std::string target_id;
  std::int32_t initial_partitions = 0;  // that the topic had when the mirror was created
  std::vector<mirror::Checkpoint> partitions;
  bool is_continued = false;  // the target had records of it before this mirror
};

// By topic: a checksum of the offsets that the mirror has given a group.
using GroupChecksums = std::map<std::string, std::int64_t>;

struct MirrorState {
  std::optional<std::string> source_cluster_id;  // nothing until the first checks have passed
  Phase phase = Phase::mirroring;                // of a request for all topics; then none are added
  std::string refused_request, refusal;          // of the last promotion that was refused
  std::string restarted, set_aside;              // the values of mirror.restart and mirror.set.aside that were applied
  std::map<std::string, TopicState> topics;
  std::map<std::string, kafka::Acl> acls;  // that the mirror may have created, by acl_key()
  std::map<std::string, GroupChecksums> groups;
  std::map<std::string, std::string> imports;  // subjects that may be in the mode IMPORT, with their own modes or ""
};

std::string acl_key(const kafka::Acl& acl);
kafka::Acl read_acl(const std::string& key);

class StateStore {
 public:
  explicit StateStore(std::span<const SourceOffset> stored);

  MirrorState& state() { return state_; }
  const MirrorState& state() const { return state_; }

  // The present state must be durable before the next step. Otherwise it is saved at the worker's interval.
  void save_soon() { ++wanted_; }
  bool is_saved() const { return saved_ == wanted_; }
  // What has changed since the last call. A partition whose times alone have changed is included now and then.
  std::vector<SourceOffset> take_changes();
  void on_committed() { saved_ = taken_; }

 private:
  void add_import_changes(std::vector<SourceOffset>& changes);
  void add_group_changes(std::vector<SourceOffset>& changes);
  void add_topic_changes(const std::string& name, const TopicState& topic, std::vector<SourceOffset>& changes);

  MirrorState state_;
  MirrorState written_;  // as far as take_changes() has returned it
  std::uint64_t wanted_ = 0, taken_ = 0, saved_ = 0;
};

}  // namespace highwater::connect::offset_mirror
