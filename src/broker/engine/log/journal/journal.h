// The journal of one core and log directory: one write and one sync make the small appends of many logs durable. It
// only writes; engine/log/dirs/journal_replay.h reads it at the next start. See docs/dev/formats/journal.md. Where
// cores share the files (journal_group.h), the others only forward their logs' calls (journal_link.h).
//
// A block takes what arrived while the one before it was written, and never waits for more.
// Blocks go to the current one of two files. When that is full or old, the files change roles. The logs with entries in
// the older file then sync their segments, and the file is recycled under a new generation.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/engine/log/journal/journal_format.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/slice.h"
#include "common/foundation/base/time.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/io/wait_group.h"

namespace highwater::engine {

inline constexpr std::size_t journal_append_bytes_max = std::size_t{128} << 10;

class JournalGroup;
class JournalLink;

struct JournalOptions {
  std::uint64_t bytes = 0;  // highwater.journal.bytes, for all cores together
  std::size_t core = 0;
  std::shared_ptr<JournalGroup> group = nullptr;  // null on a node with one core
  Duration age_max = Duration::from_seconds(60);  // of a file's first entry, when the files change roles
  std::size_t syncing_max = SIZE_MAX;             // logs that are asked to sync at once; each holds a file descriptor
};

struct JournalCounters {
  std::uint64_t blocks = 0;
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  std::uint64_t overflows = 0;      // appends that found no room
  std::uint64_t messages = 0;       // to other cores, with entries or their outcomes
  std::uint64_t encoded_bytes = 0;  // of the batches whose entries this core has checksummed and encoded

  JournalCounters& operator+=(const JournalCounters& other);
};

enum class JournalOutcome : std::uint8_t {
  durable,
  unavailable,  // no room, or the files do not exist yet: the log must sync its segment
  failed,       // see Journal::failure(); the log must be fenced
};

class JournaledLog;

class Journal final : private io::TurnEndHook {
 public:
  Journal(io::Reactor& reactor, Logger logger, std::string log_directory, JournalOptions options);
  ~Journal();
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  // The node is stopping: a log that is closed from now on never changes again, so it needs no release.
  void begin_stop() { is_stopping_ = true; }
  bool is_stopping() const { return is_stopping_; }
  // This core's logs are closed. All writing has ended when it has returned on every core. The files stay.
  io::Task<void> stop();

  const std::string& failure() const { return failure_; }
  const JournalCounters& counters() const { return counters_; }

 private:
  friend class JournaledLog;
  friend class JournalLink;
  enum class State : std::uint8_t { absent, ready, failed };
  static constexpr Duration no_space_pause = Duration::from_seconds(1);

  struct File {
    std::unique_ptr<io::File> handle;
    JournalHeader header;
    std::uint64_t end = journal_header_bytes;        // where the next block goes; at most capacity_
    std::uint64_t allocated = journal_header_bytes;  // at least `end`
    std::uint64_t first_sequence = 0;
    bool is_used = false;  // a replay may find entries in it
    bool is_old = false;
    // The logs whose entries in this file are not synced in their segments, without those that are counted in syncing_.
    std::map<TopicPartition, JournaledLog*> unsynced;
  };
  struct Request {
    JournaledLog* log = nullptr;
    EncodedJournalEntry entry;
    std::vector<Slice> batches;
    io::Promise<JournalOutcome> promise;
  };

  File& current() { return files_[current_]; }
  File& older() { return files_[current_ ^ 1]; }
  bool is_live(std::uint64_t generation) const;
  std::uint64_t block_bytes_max() const;
  io::Future<JournalOutcome> submit(JournaledLog& log, const EncodedJournalEntry& entry, std::vector<Slice> batches);
  static void finish(Request& request, JournalOutcome outcome);
  void forget(JournaledLog& log);
  void fail(std::string reason);
  io::Task<void> close();

  // The files: journal_creation.cc.
  void begin_creation();
  io::Task<void> create();
  io::Task<io::IoResult<std::size_t>> create_files();
  io::Task<io::IoStatus> create_file(std::size_t number, std::uint64_t journal_id);
  io::Task<io::IoResult<std::size_t>> count_journals();
  io::Task<io::IoStatus> take_allocated_space(File& file);

  // Writing: journal.cc.
  void at_turn_end() override;
  void wake();
  io::Task<void> work();
  std::size_t count_next_block(std::uint64_t& bytes) const;
  io::Task<void> write_block();
  Slice assemble_block(std::size_t bytes);
  void note_write_error(io::IoError error);
  bool is_growth_due();
  io::Task<void> grow();
  void refuse(Request request);
  void refuse_pending();

  // The end file: journal_end.cc.
  io::Task<io::IoStatus> create_end_file();
  io::Task<void> write_end(JournalEnd end);
  io::Task<void> sync_end_later();
  void check_end_file(const io::IoStatus& status);

  // Reuse of space: journal_recycling.cc.
  void note_used(File& file);
  io::Task<void> note_old_later(File& file, std::uint64_t generation);
  void note_entry(JournaledLog& log);
  std::uint64_t wanted_bytes();
  bool wants_switch();
  void switch_files();
  io::Task<void> pace_syncs(std::uint64_t generation);
  void request_syncs();
  void note_synced(JournaledLog& log);
  void note_request_synced(JournaledLog& log);
  bool may_recycle();
  io::Task<void> recycle();

  io::Reactor& reactor_;
  Logger logger_;
  std::string log_directory_;
  JournalOptions options_;
  std::size_t number_;  // in the names of its files
  State state_ = State::absent;
  std::string failure_;
  std::uint64_t capacity_ = 0;  // of each file
  // The generations differ by one. The current file has the higher one if and only if the other is used.
  std::array<File, 2> files_;
  std::size_t current_ = 0;
  // Never names a block that is not synced. It is synced behind the acknowledgements, which do not wait for it.
  std::unique_ptr<io::File> end_file_;
  bool is_end_sync_due_ = false;
  std::uint64_t sequence_ = 1;  // of the next block
  std::uint64_t previous_first_sequence_ = 1;
  std::vector<JournalEntryBytes> entries_;  // of in_flight_
  std::vector<JournalEntryBytes> previous_entries_;
  Slice buffer_;  // of the one block that is being written
  std::deque<Request> pending_;
  std::vector<Request> in_flight_;           // `log` is null if it was destroyed meanwhile
  std::vector<Request> awaiting_recycling_;  // releases that found no room
  bool is_full_ = false;                     // until the older file is recycled
  Instant no_space_until_;
  bool has_warned_ = false;
  bool is_working_ = false;  // at most one write to the files is under way
  bool is_deferred_ = false;
  bool is_stopping_ = false;
  // Since the last switch.
  Instant switched_at_;
  std::uint64_t grows_at_ = UINT64_MAX;  // the end of the current file at which it grows by a step
  std::size_t to_sync_ = 0;
  std::size_t syncing_ = 0;  // logs that were asked to sync and have not finished
  JournalCounters counters_;
  io::WaitGroup writing_;
  std::unique_ptr<JournalLink> link_;  // null without a group. Its proxies use the members above
  io::TaskGroup tasks_;                // last, so that tasks are destroyed first
};

// The part of one log in a journal, which must outlive it. Make one call at a time, and wait for its outcome.
class JournaledLog {
 public:
  // `request_sync` asks the log to sync its segments soon, and to call note_synced() or note_request_synced() then.
  JournaledLog(Journal& journal, const TopicPartition& partition, std::function<void()> request_sync);
  ~JournaledLog();
  JournaledLog(const JournaledLog&) = delete;
  JournaledLog& operator=(const JournaledLog&) = delete;

  // For batches behind durable ones. Their write to the segment may still be under way, and needs a release() if it
  // fails. Sets partition, length and checksum.
  io::Future<JournalOutcome> append(JournalEntry entry, std::vector<Slice> batches);
  // The segments no longer depend on any entry of this log.
  void note_synced();
  // The same for the entries from before the last `request_sync` only. It may be called while an append waits.
  void note_request_synced();
  // They never will be synced, so the journal's space cannot be reused and the journal fails.
  void note_fenced();
  // Whether a replay may write to the log's files.
  bool has_entries() const;
  // Durably ends that. Call it after note_synced(), before the log changes in any way other than by an append or a
  // roll. Never `unavailable`.
  io::Future<JournalOutcome> release();

  const Journal& journal() const { return journal_; }

 private:
  friend class Journal;
  friend class JournalLink;
  bool is_forwarded() const { return forwarded_id_ != 0; }
  bool is_unsynced() const { return is_syncing_ || is_listed_[0] || is_listed_[1]; }

  Journal& journal_;
  TopicPartition partition_;
  std::function<void()> request_sync_;
  std::uint64_t forwarded_id_ = 0;   // if set, the members below are those of its proxy on the writing core
  std::uint64_t generation_ = 0;     // of its last entry, unless that was released
  std::array<bool, 2> is_listed_{};  // in File::unsynced
  bool has_request_ = false;         // without an outcome yet
  bool is_syncing_ = false;          // counted in syncing_
};

}  // namespace highwater::engine
