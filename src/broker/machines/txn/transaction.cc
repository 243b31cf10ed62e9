#include "broker/machines/txn/transaction.h"

#include <algorithm>
#include <array>
#include <utility>

namespace highwater::txn {
namespace {

constexpr std::array<std::pair<std::string_view, NamedState>, 8> names = {{{"Empty", {State::empty}},
                                                                           {"Ongoing", {State::ongoing}},
                                                                           {"PrepareCommit", {State::prepare_commit}},
                                                                           {"PrepareAbort", {State::prepare_abort}},
                                                                           {"CompleteCommit", {State::complete_commit}},
                                                                           {"CompleteAbort", {State::complete_abort}},
                                                                           {"Dead", {}},
                                                                           {"PrepareEpochFence", {}}}};

}  // namespace

std::string_view state_name(State state) { return names[static_cast<std::size_t>(state)].first; }

std::optional<NamedState> find_state(std::string_view name) {
  const auto found = std::ranges::find(names, name, &std::pair<std::string_view, NamedState>::first);
  return found == names.end() ? std::nullopt : std::optional(found->second);
}

std::size_t count(const Partitions& partitions) {
  std::size_t sum = 0;
  for (const auto& [topic, indexes] : partitions) sum += indexes.size();
  return sum;
}

bool contains_all(const Partitions& partitions, const Partitions& others) {
  return std::ranges::all_of(others, [&](const auto& other) {
    const auto found = partitions.find(other.first);
    return found != partitions.end() && std::ranges::includes(found->second, other.second);
  });
}

}  // namespace highwater::txn
