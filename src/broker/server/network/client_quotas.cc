#include "broker/server/network/client_quotas.h"

#include <fmt/format.h>

#include <functional>
#include <utility>

namespace highwater::server {
namespace {

// Unambiguous, and short even for a client id of 32 KiB.
std::string account_part(std::string_view name) {
  constexpr std::size_t kept_bytes = 64;
  if (name.size() <= kept_bytes) return fmt::format("{}:{}", name.size(), name);
  return fmt::format("{}:{}{:016x}", name.size(), name.substr(0, kept_bytes), std::hash<std::string_view>()(name));
}

bool is_idle(QuotaAccount& account, Instant now) {
  const std::lock_guard lock(account.mutex);
  return account.usage.is_idle(now);
}

}  // namespace

Duration QuotaShare::record(double amount, Instant now) const {
  const std::lock_guard lock(account->mutex);
  return account->usage.record(amount, bound, now);
}

Duration QuotaShare::try_record(double amount, Instant now) const {
  const std::lock_guard lock(account->mutex);
  return account->usage.try_record(amount, bound, now);
}

double QuotaShare::headroom(Instant now) const {
  const std::lock_guard lock(account->mutex);
  return account->usage.headroom(bound, now);
}

std::shared_ptr<QuotaAccount> ClientQuotas::account(QuotaType type, std::string name, Instant now) {
  const std::lock_guard lock(mutex_);
  drop_some_idle(now);
  Accounts::key_type key(type, std::move(name));
  if (accounts_.size() >= accounts_max && !accounts_.contains(key)) key.second.clear();
  std::shared_ptr<QuotaAccount>& found = accounts_[key];
  if (!found)
    found =
        std::make_shared<QuotaAccount>(type, type == QuotaType::mutation ? options_.mutation_window : options_.window);
  return found;
}

// Examines more accounts than a call adds, so idle ones cannot pile up.
void ClientQuotas::drop_some_idle(Instant now) {
  for (int step = 0; step < 4 && !accounts_.empty(); ++step) {
    if (sweep_ == accounts_.end()) sweep_ = accounts_.begin();
    const auto at = sweep_++;
    if (at->second.use_count() == 1 && is_idle(*at->second, now)) accounts_.erase(at);
  }
}

PeerQuotas::PeerQuotas(ClientQuotas& node, const quota::QuotaConfigs& configs, std::string_view user,
                       std::string_view client_id, Instant now)
    : configs_(configs), user_(user), client_id_(client_id) {
  for (const QuotaType type : quota::quota_types) {
    const auto found = quota::find_quota(configs, type, user, client_id);
    if (!found) continue;
    std::string name =
        (found->per_user ? account_part(user) : "-") + (found->per_client_id ? account_part(client_id) : "-");
    shares_[static_cast<std::size_t>(type)] = {node.account(type, std::move(name), now), found->bound};
  }
  if (find(QuotaType::request) != nullptr) clock_ = node.clock();
}

void PeerQuotas::start_timer(Instant turn) {
  if (clock_ == nullptr || (started_ && started_turn_ == turn)) return;
  started_ = clock_();
  started_turn_ = turn;
}

void PeerQuotas::stop_timer(Instant turn) {
  const std::optional<Instant> started = std::exchange(started_, std::nullopt);
  if (started && started_turn_ == turn) record_time(clock_() - *started, turn);
}

Duration PeerQuotas::record_time(Duration time, Instant now) const {
  constexpr double nanoseconds_per_percent = 1e7;
  const QuotaShare* share = find(QuotaType::request);
  return share == nullptr ? Duration{}
                          : share->record(static_cast<double>(time.nanoseconds) / nanoseconds_per_percent, now);
}

}  // namespace highwater::server
