// Tells the cores which writes a log directory has room for (machines/replica/disk_reserve.h). Shared by all cores:
// core 0 stores each measurement of the free space, and writers subtract their bytes until the next one, so that no
// rate of writes overruns the reserve. Far from a full disk, writers only read.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/disk/disk_activity.h"
#include "broker/engine/log/storage/disk/sync_times.h"
#include "broker/machines/replica/disk_reserve.h"
#include "broker/machines/replica/eviction_order.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

// Allows everything until its floors are set.
class DiskBudget {
 public:
  // Charges to either then count for both. Each keeps its own measurement, since a directory may have a quota. Call it
  // once, before other cores use them.
  void share_disk_with(DiskBudget& other) { next_on_disk_ = std::exchange(other.next_on_disk_, this); }

  void set_free_bytes(std::int64_t bytes) { free_.store(bytes, relaxed); }
  // Keeps the charges that were made during the measurement. `before` is free_bytes() at its start.
  void correct_free_bytes(std::int64_t measured, std::int64_t before) { free_.fetch_add(measured - before, relaxed); }
  void set_floors(const replica::SpaceFloors& floors);
  void start_reclaiming() { is_reclaiming_.store(true, relaxed); }
  void stop_reclaiming() { is_reclaiming_.store(false, relaxed); }
  void set_shortage(std::int64_t bytes) { shortage_.store(bytes, relaxed); }
  // The reserve file takes `bytes` that the floors have kept free for it. Call end_growth() after the next measurement.
  void begin_growth(std::int64_t bytes);
  void end_growth() { is_growing_.store(false, relaxed); }

  std::int64_t free_bytes() const { return free_.load(relaxed); }
  // A write is judged by the space before it, so one that crosses a floor is the last.
  bool refuses_producers() const { return free_bytes() <= producers_.load(relaxed); }
  enum class Write : std::uint8_t { produced, copied, marker };
  bool refuses(Write write, std::string_view topic) const {
    return refuses_producers() && refuses_from_reserve(write, topic);
  }
  // Whether producers are still accepted after such a write.
  bool has_room_for(std::uint64_t bytes) const {
    return free_bytes() - static_cast<std::int64_t>(bytes) > producers_.load(relaxed);
  }
  void charge(std::size_t bytes);

  // Whether writes could reach a floor before the next measurement.
  bool is_near_full() const { return free_bytes() - near_bytes < producers_.load(relaxed); }
  bool is_reclaiming() const { return is_reclaiming_.load(relaxed); }
  // What compaction and repair must leave. They measure the free space themselves.
  std::int64_t rewrite_floor() const { return std::max<std::int64_t>(rewrites_.load(relaxed), 0); }
  // The part of `measured` free bytes that producers may use; 0 while they are refused.
  std::int64_t usable_bytes(std::int64_t measured) const;

  // What uploaded segments should free. The other three are those of EvictionOrder, behind a mutex.
  std::int64_t shortage() const { return shortage_.load(relaxed); }
  std::size_t join_eviction();
  void offer_for_eviction(std::size_t member, std::vector<replica::EvictionOrder::Segment> segments, Instant now);
  std::size_t share_of_eviction(std::size_t member, Instant now);

  // Kept here because the cores share this object for each directory.
  SyncTimes& sync_times() { return sync_times_; }

 private:
  static constexpr std::memory_order relaxed = std::memory_order_relaxed;
  static constexpr std::int64_t near_bytes = std::int64_t{16} << 30;

  bool refuses_from_reserve(Write write, std::string_view topic) const;

  alignas(64) std::atomic<std::int64_t> free_ = INT64_MAX;  // begins a cache line
  std::atomic<std::int64_t> producers_ = INT64_MIN;
  std::atomic<std::int64_t> followers_ = INT64_MIN;
  std::atomic<std::int64_t> rewrites_ = INT64_MIN;
  std::atomic<std::int64_t> coordinators_ = INT64_MIN;
  std::atomic<bool> is_reclaiming_ = false;
  std::atomic<bool> is_growing_ = false;
  DiskBudget* next_on_disk_ = this;  // a circular list
  std::atomic<std::int64_t> shortage_ = 0;
  std::mutex eviction_mutex_;
  replica::EvictionOrder eviction_;
  SyncTimes sync_times_;
};

// Whether the disk is short of space, or was full a moment ago. Deletions then free their space without the usual
// delays.
inline bool is_reclaiming(const DiskActivity& disk) { return disk.budget != nullptr && disk.budget->is_reclaiming(); }

// Waits for `delay` (file.delete.delay.ms), or until is_reclaiming(disk).
io::Task<void> wait_before_deleting(io::Reactor& reactor, const DiskActivity& disk, Duration delay);

}  // namespace highwater::engine
