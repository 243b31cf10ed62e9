// What the entries of a store were at its recent stops (docs/dev/decisions/0046-cuts.md), as the values that changes
// have replaced. An entry without such a version is as it was. Versions are appended to a log, and are sorted only when
// a reader needs them, so a store that nobody reads pays little. They move to the storage when memory is short.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "streams/state/store.h"

namespace highwater::streams {

struct NeededStops {
  // Among the leased cuts: a reader waits for any of the older stops.
  static constexpr std::int64_t any_older = 0;

  std::int64_t shown = 0;              // the newest stop that a reader can choose; 0 if there is none
  std::set<std::int64_t> older = {};   // the others that it can choose
  std::set<std::int64_t> leased = {};  // cuts, each of which needs the last stop up to it
};

class Snapshots {
 public:
  using Place = std::pair<std::string_view, Slot>;

  // It holds for the stops up to its age, unless a version of a lower age does.
  struct Version {
    std::string bytes;  // the position, then the value
    Slot slot;
    std::int64_t age = 0;
    std::int64_t timestamp = 0;
    std::uint32_t position_size = 0;
    bool exists = false;

    Place place() const { return {std::string_view(bytes).substr(0, position_size), slot}; }
    std::string_view value() const { return std::string_view(bytes).substr(position_size); }
  };

  // Valid until the next call.
  struct Page {
    std::vector<const Version*> versions;  // one for each entry, in the direction of the cursor
    std::optional<Place> limit;            // if it is set, nothing is known of the entries beyond it
  };

  // `storage` may be null. Keys that begin with `prefix` belong to this object.
  Snapshots(Storage* storage, std::string prefix) : storage_(storage), prefix_(std::move(prefix)) {}

  // Replaces the stops from this number on. Entries before `horizon` have expired at it.
  void mark(std::int64_t number, std::int64_t horizon);
  void clear();
  bool is_empty() const { return stops_.empty(); }
  // Nothing if it lacks the stop.
  std::optional<std::int64_t> horizon_at(std::int64_t number) const;
  // Those since which no entry has changed, in order.
  std::vector<std::int64_t> unchanged_stops() const;
  std::int64_t oldest_horizon() const { return stops_.empty() ? max_time : stops_.front().horizon; }

  // Before an entry changes. Only the first call after a mark is needed.
  void remember(Place place, NullableBytes value, std::int64_t timestamp);
  // It must have the cursor's stop.
  Result<Page> page(const Cursor& cursor);

  // When trim() has something to do; max_time if never.
  std::int64_t trim_due() const { return stops_.size() > 1 || bytes_ > 0 || spilled_age_ > 0 ? due_ : max_time; }
  void trim(const NeededStops& needed, std::int64_t now_ms);
  // Frees all memory: drops the stops that it may drop, and writes the versions of the others to the storage.
  Result<void> spill();
  // Stages the removal of spilled versions if no stop needs any, as with those of an earlier store.
  Result<void> stage_cleanup();
  std::size_t bytes() const { return bytes_; }

 private:
  // Why a stop is kept, from the weakest reason on.
  enum class Need : std::uint8_t { none, recent, older, firm };

  struct Stop {
    std::int64_t number = 0;
    std::int64_t until = max_time;  // the cut before the next stop that was marked
    std::int64_t age = 0;
    std::int64_t horizon = 0;
    std::uint64_t bytes_before = 0;              // remembered_bytes_ at its mark
    std::optional<std::int64_t> hidden_at = {};  // when a later one was found to be shown
    Need need = Need::firm;
  };

  struct ByPlace {
    using is_transparent = void;
    using Key = std::pair<Place, std::int64_t>;

    static Key key_of(const Key& key) { return key; }
    static Key key_of(const Version& version) { return {version.place(), version.age}; }
    bool operator()(const auto& first, const auto& second) const { return key_of(first) < key_of(second); }
  };

  const Stop* find(std::int64_t number) const;
  static Need need_of(const Stop& stop, const NeededStops& needed, std::int64_t now_ms);
  bool drop_stops(Need highest);
  void drop_unreachable();
  void sort_log(std::int64_t from_age, std::int64_t before_age);
  void thin(std::int64_t before_age);
  std::vector<const Version*> sorted_page(const Cursor& cursor, std::int64_t age) const;
  Result<void> load_page(const Cursor& cursor, std::int64_t age);
  std::string storage_key(Place place, std::int64_t age) const;
  std::string storage_end() const;

  Storage* storage_;
  std::string prefix_;
  std::vector<Stop> stops_;  // numbers and ages ascend
  std::int64_t age_ = 0;     // rises with each mark and each spill
  std::deque<Version> log_;  // ages do not descend
  absl::btree_set<Version, ByPlace> sorted_;
  std::vector<Version> loaded_;  // the last page from the storage
  // The highest ages in sorted_ and in the storage; 0 if no stop needs them.
  std::int64_t sorted_age_ = 0;
  std::int64_t spilled_age_ = 0;
  bool may_have_spilled_ = true;
  std::size_t bytes_ = 0;          // of log_ and sorted_
  std::size_t thinned_bytes_ = 0;  // after the last thin()
  std::uint64_t remembered_bytes_ = 0;
  std::int64_t trimmed_at_ = 0;
  std::int64_t due_ = 0;
};

}  // namespace highwater::streams
