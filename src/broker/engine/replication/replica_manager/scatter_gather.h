// Splits a request by owning core and merges the results in request order. Internal to PartitionRouter.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "broker/engine/replication/replica_manager/partition_router.h"

namespace highwater::engine {

template <class Part>
std::vector<PartitionRouter::SubRequest> PartitionRouter::split(const std::vector<Part>& parts) const {
  std::vector<SubRequest> sub_requests;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const CoreIndex core = owner_of(cores_, *image_, parts[i].partition);
    auto sub_request = std::ranges::find(sub_requests, core, &SubRequest::core);
    if (sub_request == sub_requests.end()) sub_request = sub_requests.insert(sub_request, SubRequest{core, {}});
    sub_request->parts.push_back(i);
  }
  return sub_requests;
}

template <class Part>
std::vector<Part> pick(std::vector<Part>& from, const std::vector<std::size_t>& which) {
  std::vector<Part> picked;
  picked.reserve(which.size());
  for (const std::size_t i : which) picked.push_back(std::move(from[i]));
  return picked;
}

template <class Part>
std::vector<Part> copy(const std::vector<Part>& from, const std::vector<std::size_t>& which) {
  std::vector<Part> picked;
  picked.reserve(which.size());
  for (const std::size_t i : which) picked.push_back(from[i]);
  return picked;
}

template <class Outcome>
void put_back(std::vector<Outcome>& into, std::vector<Outcome> outcomes, const std::vector<std::size_t>& which) {
  for (std::size_t i = 0; i < which.size(); ++i) into[which[i]] = std::move(outcomes[i]);
}

}  // namespace highwater::engine
