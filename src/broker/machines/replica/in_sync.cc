#include "broker/machines/replica/in_sync.h"

#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::replica {

namespace {

constexpr Duration pause = Duration::from_ms(500);

}  // namespace

const InSyncWish& InSync::propose(std::vector<InSyncWish::Member> in_sync) {
  HW_CHECK(!wish_.has_value());
  wish_ = InSyncWish{partition_epoch_, std::move(in_sync)};
  for (const InSyncWish::Member& member : wish_->in_sync)
    if (!has(member.node)) joining_.push_back(member.node);
  return *wish_;
}

void InSync::settle() {
  wish_.reset();
  joining_.clear();
  ask_again_at_ = Instant::never();
}

// The answer to a wish and the metadata tell the same news, in any order.
bool InSync::take(std::int32_t partition_epoch, const std::vector<NodeId>& members) {
  if (partition_epoch < partition_epoch_) return false;
  if (partition_epoch > partition_epoch_) {
    settle();
    refused_until_ = Instant();
  }
  partition_epoch_ = partition_epoch;
  members_ = members;
  std::erase_if(joining_, [this](NodeId node) { return has(node); });
  return true;
}

bool InSync::take(const InSyncAnswer& answer, Instant now) {
  if (!wish_.has_value() || answer.asked_epoch != wish_->partition_epoch) return false;
  switch (answer.kind) {
    case InSyncAnswer::Kind::accepted:
      if (answer.partition_epoch < partition_epoch_) return false;
      partition_epoch_ = answer.partition_epoch;
      members_ = answer.in_sync;
      settle();
      return true;
    case InSyncAnswer::Kind::refused:
      settle();
      refused_until_ = now + pause;
      return true;
    case InSyncAnswer::Kind::unclear:
      if (!HW_PLANTED("unclear_wish_forgotten")) ask_again_at_ = now + pause;
      return false;
  }
  return false;
}

std::optional<InSyncWish> InSync::ask_again(Instant now) {
  if (ask_again_at_ > now) return std::nullopt;
  ask_again_at_ = Instant::never();
  return wish_;
}

Violation InSync::find_violation() const {
  if (!wish_.has_value()) {
    if (!joining_.empty()) return "a replica is joining the ISR without a proposal";
    return ask_again_at_ != Instant::never() ? "an AlterPartition retry is scheduled, although no ISR change is pending"
                                             : nullptr;
  }
  if (wish_->partition_epoch != partition_epoch_) return "an ISR proposal has an outdated partition epoch";
  std::size_t outside = 0;
  for (const InSyncWish::Member& member : wish_->in_sync) {
    if (!may_have(member.node))
      return "a replica in the proposed ISR is not included in the high watermark calculation";
    if (!has(member.node)) ++outside;
  }
  return outside != joining_.size() ? "a replica that is joining the ISR is missing from the pending AlterPartition "
                                      "request, or is already in the ISR"
                                    : nullptr;
}

}  // namespace highwater::replica
