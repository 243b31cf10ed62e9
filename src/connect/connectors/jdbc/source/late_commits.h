// Rows get their ids and timestamps before they commit, so they do not become visible in that order. A table is
// therefore read only up to a bound, the highest id or the time at some moment, and only once the transactions that
// were open at that moment have ended. No clock, no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::connect::jdbc_source {

struct OpenTransaction {
  std::string id;
  std::string process;  // empty for a prepared transaction
  bool writes = false;  // to what is read
};

// A transaction that is no longer awaited. When it has ended, the rows that it may have written with its now() are
// read.
struct Abandoned {
  static constexpr std::size_t max_count = 64;  // with that many, no further one is abandoned

  std::string id;
  std::optional<std::int64_t> from_us;  // it began between these times
  std::int64_t until_us = 0;
  std::int64_t oldest_xid = 0;  // its rows have no older one

  // Leaves out what to_text() does not give.
  static std::vector<Abandoned> from_text(std::string_view text);
  static std::string to_text(std::span<const Abandoned> all);
};

class LateCommits {
 public:
  // A writer is awaited without limit. Any other transaction may still become one, but only gets `patience_ms`.
  explicit LateCommits(std::int64_t patience_ms) : patience_ms_(patience_ms) {}

  struct Verdict {
    std::optional<std::int64_t> bound;  // no row can appear below it any more
    OpenTransaction awaited;            // otherwise one of the obstacles
    std::int64_t waited_ms = 0;
    std::vector<OpenTransaction> abandoned;  // by this call
  };
  // `open` was listed after `bound` was taken. While an earlier bound waits, `bound` is ignored.
  Verdict advance(std::int64_t bound, std::span<const OpenTransaction> open, std::int64_t now_ms);

 private:
  std::int64_t patience_ms_;
  std::optional<std::int64_t> bound_;  // that waits
  std::int64_t since_ms_ = 0;
  std::set<std::string> awaited_;    // open since before bound_ was taken
  std::set<std::string> abandoned_;  // still open; they hold up no further bound unless they write
};

}  // namespace highwater::connect::jdbc_source
