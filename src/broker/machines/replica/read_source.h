// Where the records of one partition's read come from (docs/dev/decisions/0004).
#pragma once

#include <cstdint>

namespace highwater::replica {

enum class ReadSource : std::uint8_t {
  remote,        // a range that was loaded from the remote store
  tail,          // the newest batches, which are in memory
  own_pages,     // cached pages that this process wrote; they need no check
  checked_run,   // a range of a file that a thread loads and checks
  checked_copy,  // bytes that are copied and checked on the event loop
};

struct ReadFacts {
  bool is_below_local_start = false;
  bool is_in_tail = false;
  // The others matter only for a file.
  bool is_repeated = false;  // by a follower, which does that after it has rejected an unchecked batch
  bool is_small = false;
  bool has_own_pages = false;  // and all that the read needs are cached
  bool must_inspect = false;   // the log has damage, or the read needs transactions that are not confirmed
};

// A source may fail to deliver. `remote` then continues at the local start, and the file sources with `checked_copy`.
constexpr ReadSource choose_source(const ReadFacts& facts) {
  if (facts.is_below_local_start) return ReadSource::remote;
  if (facts.is_in_tail) return ReadSource::tail;
  if (facts.is_repeated || facts.is_small) return ReadSource::checked_copy;
  // A read on the loop that misses the cache would start the kernel's read-ahead, which nothing can pace.
  if (!facts.has_own_pages) return ReadSource::checked_run;
  return facts.must_inspect ? ReadSource::checked_copy : ReadSource::own_pages;
}

}  // namespace highwater::replica
