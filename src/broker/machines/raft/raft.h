// KRaft for one node of the metadata log: elections with a vote before the vote, the leader's high watermark, what a
// follower asks for and what the answer means for its log. Voters and those without a vote run the same machine. Pure:
// the driver tells the time, persists, appends, cuts and sends what it is asked for, and says what came of it.
//
//   Unattached -> Prospective -> Candidate -> Leader -> Resigned
//        ^             |             |           |          |       any of them follows a leader of its epoch or a
//        +-------------+-------------+-----------+----------+       later one as soon as it hears of it
//
// What take_output() gives is done in its order: the election is on the disk before anything is sent or answered.
// Kafka: KafkaRaftClient, QuorumState, LeaderState and the other states.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/machines/raft/voters.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/invariants.h"
#include "common/foundation/base/random.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/protocol/api/error_code.h"

namespace highwater::raft {

// What outlives a restart (quorum-state). Fsynced before the vote counts and before the leader leads.
struct ElectionState {
  Epoch epoch = 0;
  NodeId leader = no_node;
  std::optional<ReplicaKey> voted;

  bool operator==(const ElectionState&) const = default;
};

struct LogEnd {
  Offset offset = 0;  // of the next record
  Epoch epoch = 0;    // of the last record; 0 when there is none

  bool operator==(const LogEnd&) const = default;
  // Whether a log that ends here is at least as up to date as one that ends at `other` (Raft, 5.4.1).
  bool covers(const LogEnd& other) const { return epoch != other.epoch ? epoch > other.epoch : offset >= other.offset; }
};
// Stands for a lost log of unknown length: no log covers it.
inline constexpr LogEnd unknown_log_end{INT64_MAX, INT32_MAX};

// The control records at the start of a leader's epoch, in this order in one batch.
struct EpochStart {
  Epoch epoch = 0;
  NodeId leader = no_node;
  std::vector<NodeId> voters;
  std::vector<NodeId> granting;
  // Written by the first leader of a new quorum and when its own endpoints changed.
  std::optional<std::int16_t> kraft_version;
  std::optional<Voters> voter_set;
};

// The control records that raise kraft.version, in this order in one batch (KIP-853).
struct VersionRaise {
  std::int16_t kraft_version = 0;
  Voters voters;
};

// Why the voters stay as they are, in Kafka's words.
struct VoterRefusal {
  api::ErrorCode error = api::ErrorCode::none;
  std::string message = {};  // empty: none
};

struct QuorumTimes {
  Duration election_timeout = Duration::from_ms(1000);      // controller.quorum.election.timeout.ms
  Duration election_backoff_max = Duration::from_ms(1000);  // controller.quorum.election.backoff.max.ms
  Duration fetch_timeout = Duration::from_ms(2000);         // controller.quorum.fetch.timeout.ms
};

// What control records of one batch say of the quorum. Absent: as it was.
struct VotersFound {
  Offset offset = 0;
  std::optional<std::int16_t> kraft_version;
  std::optional<Voters> voters;
};

struct RaftStart {
  Voter self;
  bool may_vote = true;          // has the controller role
  bool joins_by_itself = false;  // asks to vote where it does not
  Voters voters;                 // of the snapshot before the log, else of the configuration
  std::int16_t kraft_version = 0;
  bool voters_in_log = false;      // they are those of a snapshot of the log, not of the bootstrap snapshot
  std::vector<VotersFound> found;  // in the log, in its order: another leader may cut them away again
  ElectionState election;          // of quorum-state; the default when there is none
  bool persists_election = false;  // quorum-state does not hold it
  LogEnd log_end;
  std::optional<LogEnd> lost;  // where the log ended before it was lost
  Offset committed = 0;        // everything below is in a snapshot
  QuorumTimes times;
  std::uint64_t seed = 0;
  Instant now;
};

// What members of the quorum ask each other. Kafka: Vote, BeginQuorumEpoch, EndQuorumEpoch.
struct VoteAsk {
  Epoch epoch = 0;
  ReplicaKey candidate;
  ReplicaKey voter;
  LogEnd log_end;
  bool pre_vote = false;  // whether it would be elected; nobody is bound by the answer

  bool operator==(const VoteAsk&) const = default;
};
struct BeginAsk {
  Epoch epoch = 0;
  NodeId leader = no_node;
  ReplicaKey voter;
};
struct EndAsk {
  Epoch epoch = 0;
  NodeId leader = no_node;
  ReplicaKey voter;
  std::vector<ReplicaKey> successors;  // who has most comes first
};
struct Answer {
  api::ErrorCode error = api::ErrorCode::none;
  NodeId leader = no_node;  // as who answers knows it
  Epoch epoch = no_epoch;
};
struct VoteAnswer : Answer {
  bool granted = false;
};

// What a follower asks the leader for, and what it is answered. Kafka: Fetch.
struct FetchAsk {
  Epoch epoch = 0;
  LogEnd end;
  Offset high_watermark = 0;  // the leader answers at once when it knows a newer one
};
struct FetchAnswer : Answer {
  std::optional<LogEnd> diverging;  // the log of the leader is another one behind this
  std::optional<LogEnd> snapshot;   // what was asked for is in a snapshot by now
  Offset high_watermark = no_offset;
};

class Raft {
 public:
  enum class Role : std::uint8_t { unattached, prospective, candidate, follower, leader, resigned };

  struct Output {
    std::optional<ElectionState> to_persist;
    std::optional<EpochStart> to_append;  // at log_end
    std::vector<VoteAsk> votes;
    std::vector<BeginAsk> begins;
    std::vector<EndAsk> ends;
  };

  // The failure: a voter whose directory was exchanged, unless it can replace its former self. Who is no voter follows.
  static Result<Raft> create(RaftStart start);

  void tick(Instant now);
  Instant next_deadline() const;
  // Any call may have left some.
  Output take_output();
  // That to_persist is durable.
  void on_persisted(const ElectionState& state, Instant now);

  // Elections. The answer leaves when the output is persisted.
  VoteAnswer on_vote(const VoteAsk& ask, Instant now);
  Answer on_begin(const BeginAsk& ask, Instant now);
  Answer on_end(const EndAsk& ask, Instant now);
  void on_vote_answer(const VoteAsk& asked, const VoteAnswer& answer, Instant now);
  // To a BeginAsk or an EndAsk.
  void on_answer(const Answer& answer, Instant now);
  // Whether the answer would still count: a lost question is sent again.
  bool still_asks(const VoteAsk& ask) const;
  // The leader steps back, and says so; the node stops or cannot write its log.
  void resign(Instant now);

  // Faults of this node's disk. While the disk is unusable, a voter with peers neither leads nor stands for election.
  void on_disk_unusable(Instant now);
  void on_disk_usable() { is_disk_usable_ = true; }
  bool is_disk_usable() const { return is_disk_usable_; }
  // This node has waited for its disk. Its timeout is put off, so that slow disks cause no elections.
  void allow_for_disk(Duration waited);
  // Where the log ended before it was lost. Until it is copied again, this voter stands for no election, and votes only
  // for candidates that have as much.
  const std::optional<LogEnd>& lost() const { return start_.lost; }
  // The whole log is durable, and the leader's last response had this high watermark.
  void on_copied(Offset leader_high_watermark);

  // Who votes (raft_voters.cc). The leader has decided that kraft.version rises to what every voter knows, and appends
  // this next: from then on the voters are in the log, and go by their directories.
  VersionRaise raise_kraft_version(std::int16_t level);
  // Whether each has told this leader that it knows the level, and its directory.
  bool can_raise_kraft_version(std::int16_t level) const;
  // The voters that the leader would write next (KIP-853): one voter more, one less, or one with other endpoints.
  // Nothing has changed by that.
  using NextVoters = Result<Voters, VoterRefusal>;
  NextVoters voters_with(const Voter& added) const;
  NextVoters voters_without(const ReplicaKey& removed) const;
  NextVoters voters_updated(const Voter& updated) const;
  // The leader appends them next. A leader that is no longer among them resigns when that is committed.
  void change_voters(Voters voters, Instant now);
  // In a quorum of kraft.version 0 a voter says what it is to each leader, and nothing is written.
  std::optional<VoterRefusal> hear_of_voter(const Voter& voter, Instant now);
  // What a follower has to ask its leader about its own vote.
  enum class VoteWish : std::uint8_t { none, update, join, remove_former };
  VoteWish vote_wish() const;
  void on_vote_told() { told_epoch_ = election_.epoch; }
  // A voter of this id with another directory, as before this one was exchanged.
  std::optional<ReplicaKey> former_self() const;

  // Leading.
  // The log now ends here; of the leader's own records.
  void on_appended(Offset log_end);
  // What the leader appended from here on did not fit and was taken back; nothing of it was durable.
  void on_truncated(Offset log_end);
  // Everything below is on this node's disk.
  void on_durable(Offset log_end);
  // `replica` asked for what comes behind `log_end`: it has all before, on its disk when it votes.
  void on_fetch(const ReplicaKey& replica, Offset log_end, Instant now);
  // It asked for a part of a snapshot.
  void on_contact(const ReplicaKey& replica, Instant now);

  // Following.
  enum class Step : std::uint8_t {
    append,     // what came along, if anything
    cut,        // the log, behind the end of `to.epoch` here, and at `to.offset` at the latest
    snapshot,   // `to` is read from the leader, and the log begins there
    ask_again,  // whom the answer named
    look_for_leader
  };
  struct Verdict {
    Step step = Step::append;
    LogEnd to;
  };
  bool fetches() const { return role() == Role::unattached || role() == Role::follower; }
  FetchAsk next_fetch() const { return {election_.epoch, end_, committed()}; }
  // The failure: the leader contradicts what it had committed, or itself. Nothing may be changed then.
  Result<Verdict> on_fetch_answer(const FetchAnswer& answer, Instant now);
  // The disk had no room for what came last, of which nobody was told.
  void lose_records(LogEnd end, Instant now);
  // The log ends there after a step; a snapshot is committed as a whole.
  void on_log_end(LogEnd end);
  void on_snapshot(LogEnd end, std::optional<VotersFound> found);
  enum class Loss : std::uint8_t {
    silence,  // nobody answers where the leader is: others are asked who leads
    hang_up,  // its connection broke, as when its process dies: this node stands soon, and says yes to others who do
  };
  void lose_leader(Loss loss, Instant now);
  // The log tells of other voters, or of another kraft.version.
  void on_voters(VotersFound found);

  Role role() const;
  Epoch epoch() const { return election_.epoch; }
  NodeId leader() const { return election_.leader; }
  // Who can be asked.
  NodeId leader_in_reach() const { return lost_leader_ ? no_node : election_.leader; }
  const ElectionState& election() const { return election_; }
  bool leads() const { return role() == Role::leader; }
  bool is_voter() const { return start_.may_vote && find_voter(start_.self.key) != nullptr; }
  // A log that is being copied again may not have reached the records that added the others.
  bool is_only_voter() const { return is_voter() && voters().size() == 1 && !lost().has_value(); }
  // Nobody else could lead as long as it stays so.
  bool leads_alone() const { return leads() && is_only_voter(); }
  // Nothing above is shown; the log of a follower may end below.
  std::optional<Offset> high_watermark() const { return high_watermark_; }
  Offset committed() const { return high_watermark_.value_or(0); }
  // What others are told. A leader says nothing before a record of its own epoch is committed: until then more may be
  // committed than it knows, and who starts would take its first image for whole.
  std::optional<Offset> told_watermark() const;
  const LogEnd& log_end() const { return end_; }
  const Voters& voters() const { return sets_.back().voters; }
  std::int16_t kraft_version() const { return sets_.back().kraft_version; }
  // As the records below `end` say it.
  const Voters& voters_at(Offset end) const;
  bool is_voter(const ReplicaKey& replica) const { return find_voter(replica) != nullptr; }

  // For EventCheck (raft_invariants.cc). The invariants are stated beside the fields.
  struct Before {
    ElectionState election;
    Role role = Role::unattached;
    Offset committed = 0;
    std::size_t voters = 0;
    Offset voters_offset = 0;
    bool may_change_voters = false;
  };
  Before before_event() const;
  Violation find_violation(const Before& before) const;

 private:
  struct Unattached {
    Instant until;
  };
  // Prospective or Candidate.
  struct Nominee {
    bool pre_vote = false;
    std::set<NodeId> granting;
    std::set<NodeId> refusing;  // Invariant: disjoint from `granting`.
    Instant until;
  };
  struct Follower {
    Instant until;
    bool has_heard = false;  // from this leader, in answer to a fetch
    bool is_gone = false;    // the connection broke
  };
  struct Progress {
    Offset log_end = no_offset;
    std::optional<Instant> asked;
  };
  // Invariant: neither these offsets nor the high watermark lie beyond the log end.
  struct Leader {
    Offset epoch_start;            // offset of the LeaderChange record
    std::vector<NodeId> granting;  // Invariant: a majority of the voters at the election.
    bool has_begun = false;        // the election is on the disk
    Offset durable = 0;
    // Invariant: only other voters, so that nobody else counts towards a majority.
    std::map<NodeId, Progress> followers;
    std::set<NodeId> present;  // asked since the majority was last complete. Invariant: a subset of `followers`.
    Instant check_at;
    Instant begin_at;
  };
  struct Resigned {
    Instant until;
  };
  struct VoterSet {
    Offset offset = 0;  // of the record
    std::int16_t kraft_version = 0;
    Voters voters;
    bool in_log = false;
  };

  explicit Raft(RaftStart start);

  const Voter* find_voter(const ReplicaKey& replica) const;
  bool may_stand() const;
  bool is_impaired() const { return lost().has_value() || (!is_disk_usable_ && !is_only_voter()); }
  std::optional<VoterRefusal> refuse_change(std::string_view doing) const;
  // Followers that make a majority, with the leader where it votes.
  std::size_t followers_needed() const { return majority() - (is_voter() ? 1 : 0); }
  std::size_t majority() const { return voters().size() / 2 + 1; }
  // A leader that hears from no majority for so long steps back.
  // Followers whose disks are as slow as this node's fetch that much less often.
  Duration silence_max() const { return Duration{start_.times.fetch_timeout.nanoseconds / 2 * 3} + disk_delay_; }
  Duration random_timeout();
  Duration patience();

  void enter_epoch(Epoch epoch, NodeId leader, Instant now);
  std::set<NodeId> own_vote() const;
  void become_unattached(Instant now);
  void become_prospective(Instant now);
  void become_candidate(Instant now);
  void become_leader(const Nominee& candidate, Instant now);
  void begin_epoch(Leader& leader, Instant now);
  void ask_for_votes(const Nominee& nominee);
  void give_up_nomination(Instant now);
  void count_votes(Instant now);
  bool may_grant(const VoteAsk& ask) const;
  bool learn(const Answer& answer, Instant now);
  // Whether `voter` is this node; who does not know its directory names none.
  bool is_self(const ReplicaKey& voter) const;
  // Nobody but an only voter votes: with a sender that believes otherwise no quorum can be made.
  std::optional<Answer> refuse_stranger(Epoch epoch) const;
  Answer own_answer(api::ErrorCode error) const { return {error, election_.leader, election_.epoch}; }
  void persist() { output_.to_persist = election_; }
  void call_voters(Leader& leader, Instant now);
  void advance_watermark(Leader& leader);
  void forget_voters_from(Offset end);
  void forget_strangers();
  Violation election_violation(const Before& before) const;
  Violation role_violation() const;
  Violation leader_violation(const Leader& leader, const Before& before) const;

  RaftStart start_;  // of which voters and versions are as they were then
  // Invariant: never empty, and in the order of the log. A leader adds or removes one voter at a time, and only when
  // the last change and a record of its own epoch are committed.
  std::vector<VoterSet> sets_;
  Random random_;
  // Invariant: the epoch never falls. Within an epoch, a known leader stays, and so does the vote, unless it has made
  // this node the leader. Each change is in `output_.to_persist`.
  ElectionState election_;
  // Invariant: `election_` names this node as the leader for Leader and Resigned, and another node for Follower. A
  // candidate has voted for itself and knows no leader. Only the candidate of an epoch becomes its leader. A node whose
  // log is lost neither stands nor leads.
  std::variant<Unattached, Nominee, Follower, Leader, Resigned> role_;
  LogEnd end_;  // Invariant: its epoch is at most that of `election_`.
  // Invariant: it never falls. A leader raises it only beyond `epoch_start`, and only to what a majority has on disk.
  std::optional<Offset> high_watermark_;
  bool lost_leader_ = false;
  bool is_disk_usable_ = true;
  Duration disk_delay_;          // of the last allow_for_disk()
  Epoch told_epoch_ = no_epoch;  // whose leader knows what this voter is
  std::uint32_t setbacks_ = 0;   // elections lost and leaders gone since the last one that was followed or made
  Output output_;
};

}  // namespace highwater::raft
