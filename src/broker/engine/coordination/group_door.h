// The door of one core to the groups that this node coordinates. A group lives on the core of its partition of
// `__consumer_offsets`; requests and answers are the wire's messages and own their bytes (rule S4). An answer leaves
// only when all that the machine had written before it is below the high watermark. One door per core.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/coordination/coordinator.h"
#include "broker/engine/coordination/state_query.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/group/answers.h"
#include "broker/machines/group/group_machine.h"
#include "common/foundation/base/result.h"
#include "common/io/future.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/error_code.h"

namespace highwater::engine {

class CoordinationHost;

class GroupDoor {
 public:
  // `hosts[i]` is the host of core i; `image` the newest that this core has applied.
  GroupDoor(Cores& cores, CoreIndex self, std::vector<CoordinationHost*> hosts, const metadata::ImageHandle& image);

  // Requests that change something: the group protocols, changes of offsets, and DeleteGroups (of one group). The
  // request is copied: it may borrow from a frame that is gone before the answer comes.
  template <class Response, class Request>
  io::Future<Coordinated<Response>> ask(std::string_view group, const Request& request, group::Caller caller);

  // A question to the machine that has `group`. `question` may run on another core, so it must own what it needs, and
  // its answer too.
  template <class Answer>
  io::Future<Coordinated<Answer>> query(std::string_view group,
                                        std::move_only_function<Answer(const group::GroupMachine&)> question) {
    return query_at<Answer, group::GroupMachine>(view(), home(group), look, std::move(question));
  }
  // Asks every machine on this node, for ListGroups. A machine that is still loading answers with
  // COORDINATOR_LOAD_IN_PROGRESS.
  template <class Answer>
  io::Task<std::vector<Coordinated<Answer>>> query_all(std::function<Answer(const group::GroupMachine&)> question) {
    std::vector<io::Future<Coordinated<Answer>>> asked;
    for (const StateHome& home : homes())
      asked.push_back(query_at<Answer, group::GroupMachine>(view(), home, look, question));
    std::vector<Coordinated<Answer>> answers;
    for (io::Future<Coordinated<Answer>>& one : asked) {
      Coordinated<Answer> answer = co_await std::move(one);
      // Another broker coordinates the groups of that partition.
      if (answer.has_value() || answer.error() != api::ErrorCode::not_coordinator) answers.push_back(std::move(answer));
    }
    co_return answers;
  }

 private:
  // Nothing when `__consumer_offsets` does not exist yet.
  std::optional<StateHome> home(std::string_view group) const;
  std::vector<StateHome> homes() const;

  static void look(CoordinationHost& host, const TopicPartition& partition, Look<group::GroupMachine> look,
                   Release refuse);
  DoorView view() const { return {cores_, self_, hosts_}; }

  Cores& cores_;
  CoreIndex self_;
  std::vector<CoordinationHost*> hosts_;
  const metadata::ImageHandle& image_;
};

}  // namespace highwater::engine
