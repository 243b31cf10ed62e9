// Connects the Journal of one core with those of the other cores of its JournalGroup. A core that writes no journal
// forwards the calls of its logs to the one that does, where a proxy stands for each log. The calls of one turn travel
// as one message, and so do the replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "broker/engine/log/journal/journal.h"
#include "broker/engine/log/journal/journal_group.h"

namespace highwater::engine {

class JournalLink final : private io::TurnEndHook {
 public:
  JournalLink(Journal& journal, std::shared_ptr<JournalGroup> group, std::size_t core);
  ~JournalLink();
  JournalLink(const JournalLink&) = delete;
  JournalLink& operator=(const JournalLink&) = delete;

  // Whether this core's logs use another core's files. Also true until that is decided.
  bool forwards() const;
  // The last core to call it closes the files of all.
  io::Task<void> stop();

  // The methods of a JournaledLog whose calls are forwarded.
  io::Future<JournalOutcome> submit(JournaledLog& log, const EncodedJournalEntry& entry, std::vector<Slice> batches);
  void note_synced(const JournaledLog& log);
  void note_request_synced(const JournaledLog& log);
  void note_fenced(const JournaledLog& log);
  void forget(const JournaledLog& log);
  // May be true although the entries are recycled: only the writer knows.
  bool has_entries(const JournaledLog& log) const;

  // This core's journal has failed.
  void note_failed();

 private:
  struct Call {
    enum class Kind : std::uint8_t { submit, synced, request_synced, fenced, destroyed };
    Kind kind = Kind::submit;
    std::uint64_t log = 0;
    EncodedJournalEntry entry = {};
    std::vector<Slice> batches = {};
  };
  struct Outcome {
    std::uint64_t log = 0;
    JournalOutcome outcome = JournalOutcome::failed;
    bool is_release = false;
  };
  struct SyncRequest {
    std::uint64_t log = 0;
    std::uint64_t syncs = 0;  // calls of Kind::synced that the writer had received
  };
  struct Replies {
    std::vector<Outcome> outcomes;
    std::vector<SyncRequest> sync_requests;
    std::string failure;
  };
  struct Forwarded {
    JournaledLog* log = nullptr;
    io::Promise<JournalOutcome> promise;
    std::uint64_t syncs = 0;
    bool has_entries = false;
    bool may_be_unsynced = false;
    bool is_asked_to_sync = false;
  };
  struct Proxy {
    std::unique_ptr<JournaledLog> log;
    std::uint64_t syncs = 0;
  };
  struct OtherCore {
    std::map<std::uint64_t, Proxy> proxies;
    Replies replies;
  };

  void at_turn_end() override;
  void wake();

  // On a core that forwards.
  void ask_for_decision();
  void forward(Call call);
  void take_replies(Replies replies);

  // On a core that writes.
  void take_calls(std::size_t core, std::vector<Call> calls);
  void submit_for(std::size_t core, Call call);
  io::Task<void> reply_when_ready(std::size_t core, Outcome outcome, io::Future<JournalOutcome> future);
  io::Task<void> close_for(std::size_t core);
  static void note_closed(JournalGroup& group, std::size_t caller);

  Journal& journal_;
  std::shared_ptr<JournalGroup> group_;
  std::size_t core_;
  bool is_deferred_ = false;
  bool is_stopped_ = false;  // this core's logs are closed
  bool is_closed_ = false;   // so are those of all cores

  Instant next_question_at_;
  std::uint64_t last_id_ = 0;
  std::unordered_map<std::uint64_t, Forwarded> forwarded_;  // by JournaledLog::forwarded_id_
  std::vector<Call> calls_;

  std::map<std::size_t, OtherCore> others_;
  bool is_failure_untold_ = false;
  io::WaitGroup closing_;
  io::TaskGroup tasks_;  // last, so that tasks are destroyed first
};

}  // namespace highwater::engine
