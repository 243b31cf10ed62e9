// What the bucket holds of one partition under the configured prefix, as a copy for the recovery plan.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/remote/storage/saved_state.h"
#include "broker/machines/restore/history_plan.h"
#include "broker/recovery/bucket/stored_segments.h"
#include "common/io/reactor.h"

namespace highwater::engine {

// Its tasks may be destroyed at any point. The arguments of a call outlive its task.
class StoredLog {
 public:
  static constexpr std::size_t segments_max = 10'000'000;
  struct Listed {
    RemoteSegmentKey key;
    SegmentObjectSet objects = 0;
    SegmentObjectSizes sizes = {};
  };
  using Listing = std::map<Uuid, Listed>;

  StoredLog(io::Reactor& reactor, RemoteStorage& storage, std::string prefix, tiering::NamedPartition name)
      : reactor_(reactor), storage_(storage), prefix_(std::move(prefix)), name_(std::move(name)) {}

  // The segments from the base offset `from` on whose upload has finished.
  io::Task<Result<Listing>> list(Offset from);
  // Those that can be read, by their last offsets.
  io::Task<Result<std::vector<tiering::RemoteSegment>>> describe(const Listing& listing);
  // Extent i is segments[i].
  io::Task<Result<restore::Copy>> read_copy(std::span<const tiering::RemoteSegment> segments);
  // With about three requests: how far the segments from `from` on and the saved state reach.
  io::Task<Result<Offset>> find_end(Offset from);
  // Empty if it is missing or damaged.
  io::Task<Result<SavedPartition>> read_saved();

 private:
  struct Describing {
    Listing::const_iterator next;
    Listing::const_iterator end;
    Result<std::vector<tiering::RemoteSegment>> found = {};
  };
  io::Task<void> describe_some(Describing& work);

  io::Reactor& reactor_;
  RemoteStorage& storage_;
  std::string prefix_;
  tiering::NamedPartition name_;
};

// For the indexes of restore::newest_segment(), and otherwise as restore::bucket_copy().
io::Task<Result<restore::Copy>> read_bucket_copy(RemoteStorage& storage, const tiering::NamedPartition& partition,
                                                 std::span<const tiering::RemoteSegment> segments,
                                                 const SavedPartition& saved);

}  // namespace highwater::engine
