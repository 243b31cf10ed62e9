// Timers in the store of a relational operator, beside its KeyedState (docs/dev/formats/sql.md).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sql/formats/row.h"
#include "sql/plan/relational_steps.h"

namespace highwater::sql {

class TimerQueue {
 public:
  using Visitor = std::function<void(std::int64_t time, std::string_view name, std::string_view value)>;

  TimerQueue(streams::ProcessorContext& context, std::string_view store) : store_(*context.store(store)) {}

  // As in KeyedState, an empty value is a missing one. Times are not negative.
  std::string_view get(std::int64_t time, std::string_view name);
  void put(std::int64_t time, std::string_view name, std::string_view value);
  // Removes and visits the timers up to `now`, while `may_go_on`. The visitor may set later ones.
  void fire(std::int64_t now, const Visitor& visit, const std::function<bool()>& may_go_on = {});
  // The largest number if there is no timer.
  std::int64_t earliest();
  // No timer is earlier. It reads nothing, and is exact after fire().
  std::int64_t lower_bound() const { return earliest_; }

 private:
  std::string_view key_of(std::int64_t time, std::string_view name);
  // The keys and values of the first timers up to `now`. The one after them then counts as the first.
  std::vector<std::pair<std::string, std::string>> take_due(std::int64_t now);
  void set_first(std::string_view key);

  streams::StateStore& store_;
  // No timer has a lower key or time. Scans begin here, since they are slow over deleted entries.
  std::string first_ = "\xfe";
  std::int64_t earliest_ = 0;
  bool is_exact_ = false;
  std::string key_;
};

// Reports the keys of an operator whose state may have outlived its time to live. Without one, it does nothing.
class KeyTimers {
 public:
  // Drops what is as old as `horizon`. Returns the time of the oldest state that the key still has.
  using Sweep = std::function<std::optional<std::int64_t>(const Row& key, std::int64_t horizon)>;

  KeyTimers(streams::ProcessorContext& context, std::string_view store, TimeToLive ttl, std::size_t key_width)
      : context_(context), queue_(context, store), ttl_(ttl), key_width_(key_width) {}

  // For a key that gets its first state.
  void start(const Row& key, std::int64_t time);
  // Before each record.
  template <class Function>
  void advance(std::int64_t time, const Function& sweep) {
    if (ttl_) sweep_keys(time, std::cref(sweep));
  }

 private:
  void sweep_keys(std::int64_t time, const Sweep& sweep);

  streams::ProcessorContext& context_;
  TimerQueue queue_;
  TimeToLive ttl_;
  std::size_t key_width_;
};

}  // namespace highwater::sql
