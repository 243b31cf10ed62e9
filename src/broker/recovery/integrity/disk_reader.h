// Brings into the page cache what large fetches need from the disk, in place of the kernel's read-ahead. One per core.
//
// - Each log directory has one read under way, and a short one while it is written to (read_sizer.h).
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
#include "broker/recovery/integrity/page_cache_share.h"
#include "broker/recovery/integrity/read_sizer.h"

namespace highwater::engine {

struct ByteSpan {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;

  std::uint64_t size() const { return end - begin; }
};

class DiskReader {
 public:
  static constexpr std::uint64_t block_bytes = 128 << 10;

  DiskReader(io::Reactor& reactor, StoreCounters& counters, PageCacheShare& share, CheckedRanges& checked)
      : reactor_(reactor), counters_(counters), share_(share), checked_(checked), tasks_(reactor.ready()) {}

  // A fetch is about to read this. The segment's file must be open.
  io::Future<io::Done> load(Segment& segment, const DiskActivity& activity, ByteSpan span);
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
  };
  struct Job {
    PooledFile* file = nullptr;
    ByteSpan left;
    io::Promise<io::Done> done = {};  // not pending for reading ahead
    std::uint64_t read_in_turn = 0;
  };
  struct Device {
    std::deque<Job> wanted;
    std::deque<Job> ahead;
    bool is_running = false;
    const PooledFile* reading_file = nullptr;
    ByteSpan reading;
    ReadSizer sizer;
    std::uint64_t progress = 0;  // DiskActivity's, when it was last looked at
    Instant written_until;
  };

  void note_read(Segment& segment, const DiskActivity& activity, ByteSpan span);
  void start(Device& device, const DiskActivity& activity);
  io::Task<void> run(Device& device, const DiskActivity& activity);
  bool is_written_to(Device& device, const DiskActivity& activity) const;
  ByteSpan take_missing(Job& job, std::size_t blocks_max);
  static void cancel(Device& device, const PooledFile* file);
  bool is_needed(const Block& block) const;
  void remove_oldest();
  void drop_excess();
  void drop(PooledFile* file, ByteSpan span);

  io::Reactor& reactor_;
  StoreCounters& counters_;
  PageCacheShare& share_;
  CheckedRanges& checked_;
  std::list<Block> by_use_;  // the least recently read one first
  std::map<const PooledFile*, Loaded> files_;
  std::map<const DiskActivity*, Device> devices_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
