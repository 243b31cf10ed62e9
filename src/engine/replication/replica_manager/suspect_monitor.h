// Follows the suspect replicas of one core until they are sound again (docs/formats/log.md). A suspect replica is
// reported as lying in a lost directory, so that no controller elects it.
//
//   closed ── repaired ──────────────────────────────────────► sound
//     └────── another broker leads ──► open ── back in the ISR ──► sound
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/replication/partition/hosted_partitions.h"
#include "foundation/base/log.h"
#include "io/reactor.h"

namespace highwater::engine {

class SuspectMonitor {
 public:
  using Reopen = std::function<void(const TopicPartition&)>;
  SuspectMonitor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Reopen reopen);

  // Call after each attempt to open a log.
  void on_opened(HostedPartition& hosted);
  // Call when an open log has got the suspect marker.
  void on_marked(HostedPartition& hosted, std::string reason);
  // Call after each new assignment.
  static void on_assigned(HostedPartition& hosted);
  // Appends what the controller has yet to learn.
  void add_reports(std::vector<MisplacedLog>& reports);

 private:
  // False if it is watched already.
  bool watch(HostedPartition& hosted);
  io::Task<void> run();
  void check_closed(HostedPartition& hosted);
  io::Task<void> clear(HostedPartition& hosted);
  void note_sound(const HostedPartition& hosted);

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  Reopen reopen_;
  std::set<TopicPartition> suspects_;
  std::map<TopicPartition, int> restored_;  // how often the real directory is still to be reported
  bool is_running_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
