// Splits a request by owning core and merges the results in request order. Internal to PartitionRouter.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/joint_call.h"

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

template <class Outcome>
void put_back(std::vector<Outcome>& into, std::vector<Outcome> outcomes, const std::vector<std::size_t>& which) {
  for (std::size_t i = 0; i < which.size(); ++i) into[which[i]] = std::move(outcomes[i]);
}

template <class Outcome, class Part, class Serve>
io::Task<std::vector<Outcome>> PartitionRouter::gather(std::vector<SubRequest> sub_requests, std::vector<Part> parts,
                                                       Serve serve) {
  using Outcomes = std::vector<Outcome>;
  std::vector<CoreWork<Outcomes>> shares;
  shares.reserve(sub_requests.size());
  for (const SubRequest& sub_request : sub_requests) {
    ReplicaManager* const manager = managers_[sub_request.core];
    auto work = [manager, serve, share = pick(parts, sub_request.parts)](Reply<Outcomes> reply) mutable {
      serve(*manager, std::move(share), std::move(reply));
    };
    shares.push_back({sub_request.core, &manager->tasks(), std::move(work)});
  }
  auto done = co_await call_jointly(cores_, self_, std::move(shares));
  Outcomes outcomes(parts.size());
  for (std::size_t i = 0; i < done.size(); ++i) put_back(outcomes, std::move(done[i]), sub_requests[i].parts);
  co_return outcomes;
}

}  // namespace highwater::engine
