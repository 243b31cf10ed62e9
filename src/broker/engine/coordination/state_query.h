// How a door asks the machine that has a key, on whichever core of this node it lives.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/engine/coordination/coordinator.h"
#include "broker/engine/coordination/state_home.h"

namespace highwater::engine {

class CoordinationHost;

// Reads a machine, and returns what sends the answer.
template <class Machine>
using Look = std::move_only_function<Release(const Machine&)>;
// Has the coordinator of that partition look, or refuses.
template <class Machine>
using LookAt = void (*)(CoordinationHost& host, const TopicPartition& partition, Look<Machine> look, Release refuse);

// What a door sees from its core.
struct DoorView {
  Cores& cores;
  CoreIndex self;
  const std::vector<CoordinationHost*>& hosts;  // by core
};

// `question` may run on another core, so it must own what it needs, and its answer too.
template <class Answer, class Machine, class Question>
io::Future<Coordinated<Answer>> query_at(const DoorView& from, const std::optional<StateHome>& home,
                                         LookAt<Machine> look, Question question) {
  using Outcome = Coordinated<Answer>;
  if (!home.has_value()) return io::Future<Outcome>::ready(std::unexpected(api::ErrorCode::not_coordinator));
  return from.cores.call<Outcome>(
      from.self, home->core,
      [host = from.hosts[home->core], partition = home->partition, look,
       question = std::move(question)](Reply<Outcome> reply) mutable {
        // Either the answer's release or the refusal completes the call.
        auto caller = std::make_shared<Reply<Outcome>>(std::move(reply));
        look(
            *host, partition,
            [caller, question = std::move(question)](const Machine& machine) mutable -> Release {
              return [caller, answer = question(machine)](api::ErrorCode error) mutable {
                if (error == api::ErrorCode::none) return caller->complete(std::move(answer));
                caller->complete(std::unexpected(error));
              };
            },
            [caller](api::ErrorCode error) { caller->complete(std::unexpected(error)); });
      });
}

}  // namespace highwater::engine
