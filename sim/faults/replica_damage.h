// The faults `damage`, `metadata_damage`, `journal_damage` and `bad_block` of one cluster. They harm one node at a
// time, and only while all replicas are in sync and the last harm is repaired. With min.insync.replicas=2 a sound copy
// of every committed record therefore always exists, and the other checkers apply without exception.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "checkers/journal_evidence.h"
#include "checkers/sound_copy.h"
#include "faults/file_damage.h"
#include "workloads/workload.h"
#include "world/node_host.h"

namespace highwater::sim {

class ReplicaDamage {
 public:
  ReplicaDamage(io::sim::World& world, Workload& workload, std::vector<NodeHost*> nodes)
      : world_(&world), workload_(&workload), nodes_(std::move(nodes)) {}

  // The name of the node that will be harmed; nothing while the last harm lasts or a replica is out of sync.
  std::optional<std::string> strike(const FaultRule& rule, Random draws);
  // No harm is done from now on, and the nodes that were taken down start again.
  void end() { has_ended_ = true; }
  // What the cluster has yet to recover from.
  std::optional<std::string> unrepaired() const;

 private:
  bool choose_partition();
  bool choose_metadata_log();
  template <class Condition, class Step>
  void when(Condition is_ready, Step next);
  template <class Step>
  void after(Duration time, Step next);
  void take_down();
  void harm_and_start();
  void harm_journal();
  void await_replay();
  void note_harm(const std::string& what);
  void await_repair();
  std::optional<std::string> flaw();

  io::sim::World* world_;
  Workload* workload_;
  std::vector<NodeHost*> nodes_;
  bool has_ended_ = false;

  // Of the present strike; victim_ is null between two.
  NodeHost* victim_ = nullptr;
  FaultRule rule_;
  Random draws_{0};
  Place place_;
  std::string folder_;
  FileCopies older_;
  std::optional<JournalEvidence> evidence_;
  std::vector<NodeHost*> down_;  // in the order in which they go down
  bool is_crash_ = false;
  CopyRules rules_;
  std::string harm_;
  std::string last_flaw_;
};

// Names a node that does not serve, or a partition that one of them sees without a leader or with a replica out of
// sync.
std::optional<std::string> missing_replica(const std::vector<NodeHost*>& nodes);

}  // namespace highwater::sim
