#include "broker/machines/controller/unclean_recovery.h"

#include <algorithm>
#include <utility>

namespace highwater::controller {

namespace {

using metadata::PartitionImage;
using Kind = Choice::Kind;
using State = Candidate::State;

bool contains(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

std::vector<NodeId> eligible_of(const PartitionImage& partition) {
  std::vector<NodeId> eligible = partition.isr;
  eligible.insert(eligible.end(), partition.elr.begin(), partition.elr.end());
  return eligible;
}

Uuid directory_of(const PartitionImage& partition, NodeId node) {
  const auto place = static_cast<std::size_t>(std::ranges::find(partition.replicas, node) - partition.replicas.begin());
  return place < partition.directories.size() ? partition.directories[place] : Uuid();
}

bool is_lost(const PartitionImage& partition, NodeId node) {
  return directory_of(partition, node) == metadata::lost_directory;
}

bool has_sound_answer(const Candidate& replica) { return replica.state == State::answered && !replica.is_lost; }

std::optional<metadata::MetadataRecord> elect(const UncleanRecovery::Subject& subject, const Choice& choice) {
  PartitionShift shift;
  shift.target_isr = subject.partition.isr;
  shift.longest_log = choice.leader;
  shift.is_lossless = choice.is_lossless;
  return change_partition(subject.where, subject.partition, subject.rules, Electorate{subject.image}, shift);
}

template <class Container>
void erase_topic(Container& container, const Uuid& topic) {
  container.erase(container.lower_bound({topic, 0}), container.upper_bound({topic, INT32_MAX}));
}

}  // namespace

void UncleanRecovery::on_image(const metadata::MetadataImage& image, const metadata::MetadataDelta& delta) {
  departures_.on_image(image, delta);
  if (!surveys_.empty() && (!delta.brokers().empty() || !delta.configs().empty())) examine_all();
  for (const auto& [id, change] : delta.topics()) {
    if (change.removed) {
      erase_topic(surveys_, id);
      erase_topic(last_in_sync_, id);
      erase_topic(doubted_, id);
    }
    for (const std::int32_t index : change.partitions) {
      const TopicPartition where{id, index};
      const PartitionImage& after = *image.find_partition(where);
      if (const PartitionImage* before = delta.base()->find_partition(where)) note_eligible(where, *before, after);
      if (after.leader == no_node && after.replicas.size() > 1) {
        due_.insert(where);
      } else {
        surveys_.erase(where);
        doubted_.erase(where);
      }
    }
  }
}

void UncleanRecovery::note_eligible(const TopicPartition& where, const PartitionImage& before,
                                    const PartitionImage& after) {
  if (after.isr.size() + after.elr.size() >= 2 || after.replicas.size() < 2) {
    last_in_sync_.erase(where);
    return;
  }
  if (before.isr.size() + before.elr.size() >= 2) last_in_sync_[where] = eligible_of(before);
  const auto last = last_in_sync_.find(where);
  if (last == last_in_sync_.end()) return;
  if (after.leader != no_node && !contains(last->second, after.leader)) last_in_sync_.erase(last);
}

void UncleanRecovery::on_report(const LogReport& report, Instant now) {
  using Outcome = LogReport::Outcome;
  const LogQuery& query = report.query;
  const auto survey = surveys_.find(query.partition);
  if (survey == surveys_.end() || survey->second.leader_epoch != query.leader_epoch) return;
  const auto found = survey->second.online.find(query.broker);
  if (found == survey->second.online.end()) return;
  Replica& replica = found->second;
  if (replica.broker_epoch != query.broker_epoch || replica.pending != query.epoch) return;
  replica.pending.reset();
  due_.insert(query.partition);
  if (std::exchange(replica.outcome, report.outcome) != report.outcome) replica.since = now;
  replica.is_final = report.outcome == Outcome::found || report.outcome == Outcome::unsupported;
  if (report.outcome == Outcome::damaged) replica.committed_end = report.end.end;
  if (report.outcome == Outcome::found) {
    replica.committed_end = no_offset;
    if (query.epoch == last_epoch) replica.ends.clear();
    replica.ends.emplace_back(query.epoch, report.end);
    replica.state = State::answered;
    if (query.epoch != last_epoch) replica.failures = 0;
    return;
  }
  ++replica.failures;
  const bool is_overdue = now - replica.since >= response_timeout;
  const bool is_lost_log = report.outcome == Outcome::not_ready && replica.directory == metadata::lost_directory;
  if (report.outcome == Outcome::damaged || is_lost_log) {
    replica.state = State::without_log;
  } else if (report.outcome == Outcome::not_ready) {
    replica.state = is_overdue ? State::away : State::unanswered;
  } else {
    replica.state = is_overdue || replica.is_final ? State::cannot_tell : State::unanswered;
  }
}

void UncleanRecovery::on_time(Instant now) {
  for (; next_deadline() <= now; deadlines_.pop_front()) due_.insert(deadlines_.front().second);
}

std::optional<TopicPartition> UncleanRecovery::take_due(const PartitionSet& leaderless) {
  if (std::exchange(are_all_due_, false)) due_ = leaderless;
  while (!due_.empty()) {
    const TopicPartition where = *due_.begin();
    due_.erase(due_.begin());
    if (leaderless.contains(where)) return where;
  }
  return std::nullopt;
}

// Drops the responses that no longer hold.
void UncleanRecovery::refresh(const Subject& subject, Survey& survey) {
  const PartitionImage& partition = subject.partition;
  if (survey.leader_epoch != partition.leader_epoch) survey = {partition.leader_epoch};
  std::map<NodeId, Replica> online;
  for (const NodeId node : partition.replicas) {
    const metadata::BrokerImage* broker = subject.image.find_broker(node);
    const Uuid directory = directory_of(partition, node);
    if (broker == nullptr) continue;
    if (!broker->active()) {
      // What a refused log has shown to be committed still counts while its broker is stopped to restore it.
      if (const Offset committed = survey.online[node].committed_end; committed != no_offset)
        online[node] = {.directory = directory, .state = State::away, .committed_end = committed, .is_final = true};
      continue;
    }
    if (directory != metadata::lost_directory && !is_online(directory, broker->directories)) continue;
    Replica& known = survey.online[node];
    const bool holds = known.broker_epoch == broker->epoch && known.directory == directory;
    online[node] = holds ? std::move(known) : Replica{broker->epoch, directory};
  }
  survey.online = std::move(online);
}

std::vector<Candidate> UncleanRecovery::candidates(const Subject& subject, const Survey& survey) const {
  const PartitionImage& partition = subject.partition;
  const std::vector<NodeId>& last_leader = partition.isr.empty() ? partition.last_known_elr : partition.isr;
  const auto last_in_sync = last_in_sync_.find(subject.where);
  std::vector<Candidate> all;
  for (const NodeId node : partition.replicas) {
    Candidate& candidate = all.emplace_back();
    candidate.node = node;
    candidate.is_lost = is_lost(partition, node);
    if (last_in_sync != last_in_sync_.end() && contains(last_in_sync->second, node))
      candidate.rank = Candidate::Rank::last_in_sync;
    if (last_leader.size() == 1 && last_leader[0] == node) candidate.rank = Candidate::Rank::last_leader;
    if (const auto replica = survey.online.find(node); replica != survey.online.end()) {
      candidate.state = replica->second.state;
      candidate.committed_end = replica->second.committed_end;
      candidate.ends = replica->second.ends;
    } else if (subject.image.find_broker(node) == nullptr) {
      candidate.state = State::without_log;
    }
    candidate.is_being_added = contains(partition.adding, node);
    candidate.is_complete = has_sound_answer(candidate) && departures_.is_complete(subject.where, subject.rules, node);
  }
  return all;
}

std::vector<NodeId> UncleanRecovery::sound_eligible(const Subject& subject) const {
  if (subject.rules.doubts_isr) return {};
  std::vector<NodeId> eligible = eligible_of(subject.partition);
  std::erase_if(eligible, [&](NodeId node) { return is_lost(subject.partition, node); });
  return eligible;
}

Choice UncleanRecovery::choose(const Subject& subject, Survey& survey, Instant now, Duration grace) {
  const std::vector<Candidate> replicas = candidates(subject, survey);
  const std::int32_t minimum = subject.rules.min_insync_replicas;
  if (subject.rules.election == ElectionRule::unclean)
    return choose_longest_log(replicas, minimum, UncleanElection::enabled);
  Choice choice{Kind::wait_eligible, no_node, sound_eligible(subject)};
  if (choice.nodes.empty()) choice = choose_longest_log(replicas, minimum, UncleanElection::disabled);
  if (choice.kind != Kind::wait && choice.kind != Kind::wait_eligible) return choice;

  std::vector<NodeId> present;
  for (const Candidate& replica : replicas)
    if (has_sound_answer(replica)) present.push_back(replica.node);
  if (!departures_.suffice(subject.where, subject.rules, present)) {
    survey.skips_absent_at = Instant::never();
  } else if (survey.skips_absent_at == Instant::never()) {
    survey.skips_absent_at = now + grace;
    deadlines_.emplace_back(survey.skips_absent_at, subject.where);
  }
  if (now < survey.skips_absent_at) return choice;
  Choice among_present = choose_longest_log(replicas, minimum, UncleanElection::disabled, Absent::skipped);
  if (among_present.kind == Kind::elect) among_present.nodes = choice.nodes;
  return among_present.kind == Kind::no_sound_log ? choice : among_present;
}

void UncleanRecovery::examine(const Subject& subject, Instant now, Duration grace, RecoveryStep& step) {
  if (!subject.rules.compares_logs) return;
  Survey& survey = surveys_[subject.where];
  refresh(subject, survey);
  Choice choice = choose(subject, survey, now, grace);
  if (choice.kind == Kind::elect) {
    if (auto record = elect(subject, choice)) step.records.push_back(std::move(*record));
    step.changes.emplace_back(subject.where, std::move(choice));
    return;
  }
  // Also while it waits, so that a request for an unclean election finds the responses.
  for (auto& [node, replica] : survey.online) {
    const bool is_asked = choice.kind == Kind::ask && contains(choice.nodes, node);
    if (replica.pending.has_value() || (replica.is_final && !is_asked)) continue;
    replica.pending = is_asked ? choice.epoch : last_epoch;
    step.queries.push_back(
        {subject.where, node, replica.broker_epoch, survey.leader_epoch, *replica.pending, replica.failures});
  }
  if (choice.kind == Kind::ask || (choice.kind == survey.logged.kind && choice.nodes == survey.logged.nodes)) return;
  survey.logged = choice;
  step.changes.emplace_back(subject.where, std::move(choice));
}

std::optional<metadata::MetadataRecord> UncleanRecovery::elect_now(const Subject& subject) const {
  const auto known = surveys_.find(subject.where);
  Survey survey = known == surveys_.end() ? Survey{} : known->second;
  refresh(subject, survey);
  const Choice choice =
      choose_longest_log(candidates(subject, survey), subject.rules.min_insync_replicas, UncleanElection::requested);
  return choice.kind == Kind::elect ? elect(subject, choice) : std::nullopt;
}

}  // namespace highwater::controller
