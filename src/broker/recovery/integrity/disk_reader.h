// Loads what large fetches need from the disk, in place of the kernel's read-ahead. One per core.
//
// - A slow disk has one read in flight, and a short one while it is written to (read_sizer.h). A fast one has several
//   (read_window.h), unless its syncs fall behind.
// - On a fast disk, a file's only reader gets its bytes past the page cache (direct_reads.h) while it keeps fetching.
// - For a reader that goes through a file, twice its fetch size is read ahead, when no fetch waits for the disk.
// - While memory is short, the loaded blocks may take only their share of the page cache. The least recently read ones
//   are dropped, before the kernel would evict newer records for them. A block is not dropped if any of it was cached
//   before, or while a reader of that file has yet to pass it.
//
// It reports no errors: the fetch that follows meets them itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <vector>

#include "broker/engine/log/storage/log_store.h"
#include "broker/recovery/integrity/checked_ranges.h"
#include "broker/recovery/integrity/direct_reads.h"
#include "broker/recovery/integrity/page_cache_share.h"
#include "broker/recovery/integrity/read_sizer.h"
#include "broker/recovery/integrity/read_window.h"

namespace highwater::engine {

class DiskReader {
 public:
  static constexpr std::uint64_t block_bytes = 128 << 10;

  DiskReader(io::Reactor& reactor, StoreCounters& counters, PageCacheShare& share, CheckedRanges& checked,
             DirectReads& direct)
      : reactor_(reactor),
        counters_(counters),
        share_(share),
        checked_(checked),
        direct_(direct),
        tasks_(reactor.ready()) {}

  // A fetch is about to read this. The segment's file must be open.
  io::Future<io::Done> load(const LogStore& store, Segment& segment, ByteSpan span);
  // A fetch wants bytes that another one has had, so the next loads should stay in the page cache.
  void note_second_reader(const PooledFile& file);
  // A fetch has reached the end of the file.
  void note_end(const PooledFile& file, const DiskActivity& activity);
  void forget(const PooledFile& file);

 private:
  struct Block {
    PooledFile* file;
    std::uint64_t begin;
  };
  // Readers are anonymous: a fetch that begins within an earlier one continues it.
  struct Reader {
    ByteSpan last;
    std::uint64_t ahead_end = 0;
    Instant seen_at;
  };
  // Of an open file from which something was loaded.
  struct Loaded {
    std::map<std::uint64_t, std::list<Block>::iterator> blocks;
    std::vector<Reader> readers;
    Instant shared_until;
  };
  struct Job {
    PooledFile* file = nullptr;
    ByteSpan span;
    bool may_be_direct = false;
    io::Promise<io::Done> done = {};  // not pending for reading ahead
    ByteSpan left = span;
    std::uint64_t read_in_turn = 0;
  };
  struct Read {
    const PooledFile* file = nullptr;  // null once it is closed
    ByteSpan span;
    bool is_sized = false;  // by the sizer, which wants to know its time
  };
  struct Device {
    const DiskActivity* activity = nullptr;
    std::deque<Job> wanted;
    std::deque<Job> ahead;
    std::vector<Job> started;  // fetches that only wait for reads in flight
    std::list<Read> reads;
    std::uint64_t bytes_in_flight = 0;
    Instant busy_since;  // the window knows of the time before
    bool is_starting = false;
    ReadSizer sizer;
    ReadWindow window;
    std::uint64_t progress = 0;  // DiskActivity's, when it was last looked at
    Instant syncs_moved_at;
    Instant written_until;
  };

  bool note_read(Device& device, Segment& segment, ByteSpan span);
  void observe_writes(Device& device) const;
  std::uint64_t window_of(const Device& device) const;
  void start_reads(Device& device);
  void start_read(Device& device, const Job& job, Read read, io::Cached cached);
  io::Task<void> finish_read(Device& device, std::list<Read>::iterator read, io::Future<io::IoResult<Slice>> reading);
  static bool is_being_read(const Device& device, const PooledFile* file, ByteSpan span);
  bool is_taken(const Device& device, const PooledFile* file, std::uint64_t position) const;
  struct Missing {
    ByteSpan span;
    io::Cached cached = io::Cached::none;
  };
  Missing find_missing(const Device& device, const PooledFile* file, ByteSpan within, std::size_t blocks_max) const;
  static void cancel(Device& device, const PooledFile* file);
  bool is_needed(const Block& block) const;
  void remove_oldest();
  void drop_excess();
  void drop(PooledFile* file, ByteSpan span);

  io::Reactor& reactor_;
  StoreCounters& counters_;
  PageCacheShare& share_;
  CheckedRanges& checked_;
  DirectReads& direct_;
  std::list<Block> by_use_;  // the least recently read one first
  std::map<const PooledFile*, Loaded> files_;
  std::map<const DiskActivity*, Device> devices_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
