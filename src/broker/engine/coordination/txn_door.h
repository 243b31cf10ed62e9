// The door of one core to the transactional ids that this node coordinates, and, where a partition asks for a
// transaction, to those of all nodes. One per core.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/coordination/coordinator.h"
#include "broker/engine/coordination/state_query.h"
#include "broker/engine/coordination/txn_peers.h"
#include "broker/machines/txn/txn_machine.h"
#include "common/io/task.h"

namespace highwater::engine {

class CoordinationHost;

class TxnDoor {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    NodeId node_id;
    std::vector<CoordinationHost*> hosts;  // by core
    const metadata::ImageHandle& image;    // the newest that this core has applied
    TxnPeers& peers;
  };
  explicit TxnDoor(Deps deps) : deps_(std::move(deps)) {}

  // Of this node's coordinators.
  io::Future<Coordinated<txn::Answer>> ask(std::string_view transactional_id, txn::Request request);
  // `question` may run on another core, so it must own what it needs, and its answer too.
  template <class Answer>
  io::Future<Coordinated<Answer>> query(std::string_view transactional_id,
                                        std::move_only_function<Answer(const txn::TxnMachine&)> question) {
    return query_at<Answer, txn::TxnMachine>(view(), home(transactional_id), look, std::move(question));
  }
  // Of every machine on this node.
  template <class Answer>
  io::Task<std::vector<Coordinated<Answer>>> query_all(std::function<Answer(const txn::TxnMachine&)> question) {
    std::vector<io::Future<Coordinated<Answer>>> asked;
    for (const StateHome& home : homes())
      if (home.leader == deps_.node_id)
        asked.push_back(query_at<Answer, txn::TxnMachine>(view(), home, look, question));
    std::vector<Coordinated<Answer>> answers;
    for (io::Future<Coordinated<Answer>>& one : asked) answers.push_back(co_await std::move(one));
    co_return answers;
  }

  // Whether the producer may write to these partitions in its transaction; adds them where the query says so. Of the
  // coordinator on this node alone, or wherever it is.
  io::Task<JoinAnswer> join_here(JoinQuery query);
  io::Task<JoinAnswer> join(JoinQuery query);

 private:
  std::optional<StateHome> home(std::string_view transactional_id) const;
  std::vector<StateHome> homes() const;

  static void look(CoordinationHost& host, const TopicPartition& partition, Look<txn::TxnMachine> look, Release refuse);
  DoorView view() const { return {deps_.cores, deps_.self, deps_.hosts}; }

  Deps deps_;
};

}  // namespace highwater::engine
