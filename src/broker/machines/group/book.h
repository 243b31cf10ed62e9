// What the parts of one group machine share: its groups, settings, timers, and what the present step has written and
// answered. The parts are ClassicGroups, ConsumerGroups, ShareGroups, StreamsGroups and Offsets; GroupMachine owns the
// book and the parts, and passes each request to the part that it concerns.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/answers.h"
#include "broker/machines/group/group.h"
#include "broker/machines/group/member_log.h"
#include "broker/machines/group/settings.h"
#include "broker/machines/group/timers.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/random.h"
#include "common/machines/metadata/image.h"

namespace highwater::group {

class Book {
 public:
  Book(GroupSettings with, Random stream, Logger to) : settings(std::move(with)), random(stream), log(std::move(to)) {}

  GroupSettings settings;
  Random random;  // for member ids only
  MemberLog log;
  metadata::ImageHandle image;  // the newest; null while the machine loads
  Timers timers;
  ById<std::unique_ptr<Group>> groups;

  Group* find(std::string_view id) const {
    const auto found = groups.find(id);
    return found == groups.end() ? nullptr : found->second.get();
  }

  void remove(std::string_view id) {
    timers.cancel_all(id);
    groups.erase(groups.find(id));
  }
  // Writes the group's tombstones and removes it.
  void end(const Group& group) {
    group.add_tombstones(records);
    remove(group.id());
  }

  // The host appends all records of a step together. The caller of write() also changes the state to what the record
  // says, by the function that replays such a record wherever there is one.
  void write(StateRecord record) { records.push_back(std::move(record)); }
  // Whether the log takes such a record at all: asked before anything changes, wherever clients decide how large it is.
  std::function<bool(const StateRecord&)> can_store = [](const StateRecord&) { return true; };
  void answer(RequestId request, Answer answer) { answers.push_back({request, std::move(answer)}); }

  // For EventCheck (invariants.cc). A check reads the whole group, so it skips those with more members than this.
  static constexpr std::size_t checked_members_max = 64;
  struct Before {
    std::string group;
    std::optional<Group::Type> type = {};  // none: there was no such group
    bool was_consistent = false;           // Group::preserved_violation() found nothing
  };
  Before before_event(std::string_view group) const;
  Violation find_violation(const Before& before) const;

  std::vector<StateRecord> records;
  std::vector<Answered> answers;
  Rebalances rebalances;
};

}  // namespace highwater::group
