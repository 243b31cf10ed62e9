#include "broker/engine/log/journal/journal_group.h"

#include <utility>

namespace highwater::engine {

JournalGroup::JournalGroup(const std::vector<io::Reactor*>& reactors, std::size_t first)
    : first_(first % reactors.size()) {
  members_.reserve(reactors.size());
  for (io::Reactor* reactor : reactors) members_.push_back({.reactor = reactor});
}

void JournalGroup::post(std::size_t core, std::move_only_function<void(JournalLink*)> work) {
  members_[core].reactor->post(
      [group = shared_from_this(), core, work = std::move(work)]() mutable { work(group->members_[core].link); });
}

std::shared_ptr<JournalGroup> JournalGroups::of(const std::string& log_directory,
                                                const std::vector<io::Reactor*>& reactors, std::size_t first) {
  const std::scoped_lock lock(mutex_);
  std::shared_ptr<JournalGroup>& group = groups_[log_directory];
  if (group == nullptr) group = std::make_shared<JournalGroup>(reactors, first);
  return group;
}

}  // namespace highwater::engine
