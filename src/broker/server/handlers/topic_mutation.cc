#include "broker/server/handlers/topic_mutation.h"

#include "common/io/reactor.h"

namespace highwater::server {

bool MutationCharge::admit(std::string_view topic, std::int64_t partitions) {
  const QuotaShare* quota = context_.quota(QuotaType::mutation);
  // The controller rejects a topic that is named twice.
  if (quota == nullptr || partitions <= 0 || charged_.contains(topic)) return true;
  const auto amount = static_cast<double>(partitions);
  const Instant now = context_.doors.reactor->now();
  if (mode_ == Mode::permissive) {
    quota->record(amount, now);
  } else if (const Duration pause = quota->try_record(amount, now); pause > Duration{}) {
    context_.throttle_for(pause);
    return false;
  }
  charged_.emplace(topic, amount);
  return true;
}

void MutationCharge::refund(std::string_view topic) {
  const auto found = charged_.find(topic);
  if (found == charged_.end()) return;
  context_.quota(QuotaType::mutation)->record(-found->second, context_.doors.reactor->now());
  charged_.erase(found);
}

void MutationCharge::finish() {
  if (mode_ == Mode::permissive && !charged_.empty())
    context_.throttle_for(context_.quota(QuotaType::mutation)->record(0, context_.doors.reactor->now()));
}

}  // namespace highwater::server
