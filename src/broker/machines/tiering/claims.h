// A claim is a random id that a broker first records in `__remote_log_metadata` and then writes to the store. So a
// claim in the store that the metadata lacks comes from a copy of the cluster. Its record also names the store's
// marker, which was written before it. Like a fence, it is a segment without objects that is started and deleted in one
// batch; its topic does not exist (docs/dev/formats/tiered-storage.md).
//
// A stopped original writes no claims, so the metadata also has notes of the log directories on which the cluster runs.
// A note is recorded like a claim, but never written to the store. All its content is in its id, and their order does
// not matter, since compaction keeps nothing else.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/tiering/metadata_records.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/uuid.h"

namespace highwater::tiering {

// The topic id is the name's 16 bytes.
inline constexpr std::string_view claims_topic = "highwater.claims";
inline constexpr TopicPartition claims_partition{Uuid::from_halves(0x6869676877617465, 0x722e636c61696d73), 0};

// The folder of the claims and the marker, without the key prefix. A copy of a cluster has the same one.
std::string claims_folder(const Uuid& metadata_topic_uuid);
inline constexpr std::string_view claim_suffix = ".claim";

struct Marker {
  Uuid store;
  std::string prefix;  // of the keys

  bool operator==(const Marker&) const = default;
};

// A copy of a log directory has the same id, and another time of creation.
struct DirectoryIdentity {
  Uuid id;
  std::int64_t created_ns = 0;
};

// The records to write in one batch.
std::vector<SegmentChange> claim_records(const Uuid& id, const Marker& marker, NodeId broker, WallTime now);

// The claims that one reader of the metadata has seen.
class Claims {
 public:
  static constexpr std::size_t known_max = 16'384;  // older ones are forgotten

  // For each record of claims_partition, in order.
  void apply(const SegmentChange& change);
  // The metadata is read again. The claims that it has lost stay known.
  void restart();

  // The store is that of the first record; the prefix is the last one that was recorded with it.
  const std::optional<Marker>& marker() const { return marker_; }
  bool is_known(const Uuid& id) const { return numbers_.contains(id) || notes_.contains(id); }
  bool is_recorded(const Uuid& id) const { return numbers_.contains(id) && numbers_.at(id) >= first_recorded_; }
  // Rises with each claim.
  std::uint64_t count() const { return count_; }
  // Those of `listed` that may be removed once `own` is in the store: all before it but the newest. That one stays for
  // a listing that is under way and misses `own`.
  std::vector<Uuid> superseded(std::span<const Uuid> listed, const Uuid& own) const;

  // Whether a broker with this directory may belong to a copy of the cluster: the directory is a copy that nobody has
  // accepted, or it is new while another one waits for that.
  bool may_be_copy(const DirectoryIdentity& directory) const;
  // What that broker says of itself: a request for acceptance if it may be a copy, and otherwise the acceptance.
  Uuid own_note(const DirectoryIdentity& directory) const;
  // The notes that it has yet to record. One that is no copy shows that the cluster is none, so it accepts the others.
  std::vector<Uuid> due_notes(const DirectoryIdentity& directory) const;
  // The notes that would accept all directories that wait for it.
  std::vector<Uuid> acceptances() const;

 private:
  std::set<Uuid> notes_;  // at most known_max; further ones are ignored
  std::optional<Marker> marker_;
  std::map<Uuid, std::uint64_t> numbers_;  // in the order of their records
  std::deque<Uuid> order_;                 // the same ids, by when they became known
  std::uint64_t count_ = 0;
  std::uint64_t first_recorded_ = 0;  // lower numbers are from before the last restart
};

}  // namespace highwater::tiering
