#include "streams/cuts/cut_leases.h"

#include <algorithm>
#include <utility>

namespace highwater::streams {
namespace {

// Well within the time for which a store keeps every stop.
constexpr std::int64_t lease_check_ms = 200;
constexpr std::int64_t lease_repeat_ms = 5'000;
constexpr std::int64_t received_lease_ms = 30'000;

}  // namespace

std::shared_ptr<void> CutLeases::add(LeasedCuts cuts, std::int64_t now_ms) {
  auto lease = std::make_shared<Lease>(std::move(cuts), now_ms + max_lease_ms);
  // The list stays short also while nothing can be announced.
  if (own_.size() == own_.capacity()) std::erase_if(own_, [](const auto& it) { return it.expired(); });
  own_.emplace_back(lease);
  due_ = std::min(due_, now_ms + lease_check_ms);
  return lease;
}

std::optional<Ends> CutLeases::announce(std::int64_t now_ms) {
  if (now_ms < due_) return std::nullopt;
  LeasedCuts all;
  std::erase_if(own_, [&](const std::weak_ptr<const Lease>& weak) {
    const std::shared_ptr<const Lease> lease = weak.lock();
    if (!lease || lease->expires_at <= now_ms) return true;
    for (const auto& [application, cuts] : lease->cuts) all[application].insert(cuts.begin(), cuts.end());
    return false;
  });
  due_ = own_.empty() ? max_time : now_ms + lease_check_ms;
  if (all == announced_ && (all.empty() || now_ms - announced_at_ < lease_repeat_ms)) return std::nullopt;
  Ends ends;
  for (const auto& [application, cuts] : all) ends[application].offsets.assign(cuts.begin(), cuts.end());
  announced_ = std::move(all);
  announced_at_ = now_ms;
  return ends;
}

void CutLeases::receive(std::int64_t sender, const Ends& announced, std::int64_t now_ms) {
  std::erase_if(received_, [&](const auto& it) { return it.first == sender || it.second.expires_at <= now_ms; });
  if (announced.empty()) return;
  Lease& lease = received_[sender];
  lease.expires_at = now_ms + received_lease_ms;
  for (const auto& [application, ends] : announced)
    lease.cuts[application] = {ends.offsets.begin(), ends.offsets.end()};
}

std::set<CutNumber> CutLeases::of(const std::string& application, std::int64_t now_ms) const {
  std::set<CutNumber> cuts;
  const auto add = [&](const Lease& lease) {
    for (const auto& found : {lease.cuts.find(application), lease.cuts.find("")})
      if (found != lease.cuts.end() && now_ms < lease.expires_at)
        cuts.insert(found->second.begin(), found->second.end());
  };
  for (const std::weak_ptr<const Lease>& weak : own_)
    if (const std::shared_ptr<const Lease> lease = weak.lock()) add(*lease);
  for (const auto& [sender, lease] : received_) add(lease);
  return cuts;
}

}  // namespace highwater::streams
