// The remote store as a command sees it: listings, which it keeps, and many requests at once.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/remote/storage/manifest.h"
#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/machines/tiering/remote_segment.h"
#include "broker/recovery/bucket/stored_segments.h"
#include "common/foundation/base/result.h"
#include "toolkit/framework/session.h"

namespace highwater::tools::tiered {

// By engine::SegmentObject; nothing for an object that does not exist.
struct ObjectSizes {
  std::array<std::optional<std::uint64_t>, 3> bytes;
  std::optional<engine::SegmentObject> archived = {};  // one whose storage class cannot be read

  const std::optional<std::uint64_t>& of(engine::SegmentObject object) const {
    return bytes[static_cast<std::size_t>(object)];
  }
  bool is_complete() const { return bytes[0] && bytes[1] && bytes[2]; }
};

struct ListedSegment {
  engine::RemoteSegmentKey key;  // without custom metadata
  ObjectSizes sizes;
};

using engine::key_of;

// A line on standard error every few seconds.
class Progress {
 public:
  explicit Progress(io::Reactor& reactor);
  void tell(std::string_view activity, std::uint64_t done, std::optional<std::uint64_t> all);

 private:
  io::Reactor& reactor_;
  Instant next_;
};

// A stem is the key of a segment's objects with its prefix, and without their suffix.
class Bucket {
 public:
  using Location = engine::Manifest::Original;
  static constexpr std::size_t segments_max = 10'000'000;

  Bucket(Session& session, engine::RemoteStorage& storage, configs::ObjectFormatSettings format)
      : session_(session), storage_(storage), format_(std::move(format)) {}

  WallTime now() const { return session_.reactor().wall_now(); }
  engine::RemoteStorage& storage() { return storage_; }
  io::ObjectStore& store() { return storage_.store(); }
  const configs::ObjectFormatSettings& format() const { return format_; }
  const std::string& prefix() const { return format_.key_prefix; }
  // Of `log` and `indexes`.
  Location location_of(const engine::RemoteSegmentKey& segment) const;

  Result<std::vector<std::string>> list_keys(const std::string& start);
  // The segments under `key_prefix` whose path begins with `start`, by topic, partition and offset. Like sizes_at(), it
  // lists only what no earlier call has covered, so it may be outdated.
  Result<std::vector<ListedSegment>> segments(const std::string& key_prefix, const std::string& start);
  // Lists the whole folder of the segment's topic.
  Result<ObjectSizes> sizes_at(const Location& location);
  // Whether the folder now has a manifest that segments() did not see.
  Result<bool> has_new_segment(const std::string& folder);

  // Runs `step` for 0 to count - 1, some at a time, until one fails. Tells standard error if that takes long.
  template <class Step>
  Result<void> for_each(std::size_t count, std::string_view activity, const Step& step) {
    Steps steps{count, activity, Progress(session_.reactor())};
    io::TaskGroup running(session_.reactor().ready());
    for (std::size_t i = 0; i < std::min(count, requests_at_once); ++i) running.spawn(take_steps(steps, step));
    session_.wait(running.drained());
    return steps.outcome;
  }

 private:
  // Below the store's threads, because the time in their queue counts towards a request's time-out.
  static constexpr std::size_t requests_at_once = 16;
  struct Steps {
    std::size_t count;
    std::string_view activity;
    Progress progress;
    std::size_t next = 0;
    Result<void> outcome = {};
  };
  template <class Step>
  static io::Task<void> take_steps(Steps& steps, const Step& step) {
    while (steps.next < steps.count && steps.outcome.has_value()) {
      steps.progress.tell(steps.activity, steps.next, steps.count);
      auto done = co_await step(steps.next++);
      if (steps.outcome.has_value()) steps.outcome = std::move(done);
    }
  }
  template <class Visit>
  Result<void> list(const std::string& start, const Visit& visit);
  Result<void> load(const std::string& start);

  Session& session_;
  engine::RemoteStorage& storage_;
  configs::ObjectFormatSettings format_;
  std::map<std::string, ObjectSizes, std::less<>> by_stem_;
  std::set<std::string> loaded_;  // what was listed; none begins with another
};

}  // namespace highwater::tools::tiered
