// What the active controller knows about the logs of partitions without a leader: the replicas' responses, and who was
// in sync last. None of it is in the metadata log: a new controller asks again, and waits for all replicas if it did
// not see the ISR shrink. At most one entry per partition. One owner. Kafka: the unclean recovery of KIP-966.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "broker/machines/controller/cluster_index.h"
#include "broker/machines/controller/isr_departures.h"
#include "broker/machines/controller/longest_log.h"
#include "broker/machines/controller/partition_change.h"
#include "common/foundation/base/time.h"

namespace highwater::controller {

struct LogQuery {
  TopicPartition partition;
  NodeId broker = no_node;
  BrokerEpoch broker_epoch = -1;
  Epoch leader_epoch = no_epoch;  // once the replica knows this epoch, its log no longer changes
  Epoch epoch = last_epoch;       // whose end is requested
  std::uint32_t failures = 0;     // of the queries before it, for a backoff
};

struct LogReport {
  enum class Outcome : std::uint8_t { found, damaged, not_ready, unreachable, unsupported };
  LogQuery query;
  Outcome outcome = Outcome::unreachable;
  EpochEnd end = {};  // of a damaged log, only an offset below which its records were committed
};

struct RecoveryStep {
  metadata::Records records;                               // divisible
  std::vector<LogQuery> queries;                           // each needs one LogReport
  std::vector<std::pair<TopicPartition, Choice>> changes;  // elections, and new reasons to wait
};

class UncleanRecovery {
 public:
  // After failing for this long, an unreachable replica cannot tell, and one that is not ready counts as away.
  static constexpr Duration response_timeout = Duration::from_seconds(30);

  void on_image(const metadata::MetadataImage& image, const metadata::MetadataDelta& delta);
  void on_report(const LogReport& report, Instant now);
  void on_metadata_fetch(NodeId node, Offset log_end) { departures_.on_metadata_fetch(node, log_end); }
  // Makes the partitions due whose wait for absent replicas has ended.
  void on_time(Instant now);
  Instant next_deadline() const { return deadlines_.empty() ? Instant::never() : deadlines_.front().first; }
  // Without ELR the last member stays in the ISR, even if it may have lost records.
  void doubt_isr(const TopicPartition& where) { doubted_.insert(where); }
  bool doubts_isr(const TopicPartition& where) const { return doubted_.contains(where); }

  void examine_all() { are_all_due_ = true; }
  bool is_due() const { return are_all_due_ || !due_.empty(); }
  bool expects_reports() const { return !surveys_.empty(); }
  // The next partition to examine.
  std::optional<TopicPartition> take_due(const PartitionSet& leaderless);

  struct Subject {
    const metadata::MetadataImage& image;
    TopicPartition where;
    const metadata::PartitionImage& partition;  // without a leader
    const PartitionRules& rules;
  };
  // Adds an election, queries or a reason to wait to `step`. Absent replicas that are not needed get `grace` to return.
  void examine(const Subject& subject, Instant now, Duration grace, RecoveryStep& step);
  // Elects by the responses so far, for a request. Nothing if no replica is online.
  std::optional<metadata::MetadataRecord> elect_now(const Subject& subject) const;

 private:
  // Valid for one broker epoch and directory.
  struct Replica {
    BrokerEpoch broker_epoch = -1;
    Uuid directory;
    Candidate::State state = Candidate::State::unanswered;
    std::vector<std::pair<Epoch, EpochEnd>> ends = {};
    Offset committed_end = no_offset;
    std::optional<Epoch> pending = {};  // the query that awaits its report
    bool is_final = false;              // asking for the last epoch again would change nothing
    std::uint32_t failures = 0;
    LogReport::Outcome outcome = LogReport::Outcome::found;  // of all reports from `since` on
    Instant since = {};
  };
  // Valid for one leader epoch.
  struct Survey {
    Epoch leader_epoch = no_epoch;
    std::map<NodeId, Replica> online = {};
    Choice logged = {};
    Instant skips_absent_at = Instant::never();  // set while the online replicas suffice
  };

  void note_eligible(const TopicPartition& where, const metadata::PartitionImage& before,
                     const metadata::PartitionImage& after);
  static void refresh(const Subject& subject, Survey& survey);
  std::vector<Candidate> candidates(const Subject& subject, const Survey& survey) const;
  std::vector<NodeId> sound_eligible(const Subject& subject) const;
  Choice choose(const Subject& subject, Survey& survey, Instant now, Duration grace);

  std::map<TopicPartition, Survey> surveys_;
  // Of partitions whose ISR and ELR have fewer than two members: the members when there last were two or more.
  std::map<TopicPartition, std::vector<NodeId>> last_in_sync_;
  IsrDepartures departures_;
  std::deque<std::pair<Instant, TopicPartition>> deadlines_;  // ascending; see Survey::skips_absent_at
  PartitionSet doubted_;
  PartitionSet due_;
  bool are_all_due_ = false;
};

}  // namespace highwater::controller
