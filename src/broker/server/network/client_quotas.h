// Client quotas at run time. A quota holds for the whole node, whichever cores serve its clients, so each account is
// shared and has its own lock. Clients without a quota take no lock. machines/quota/client_quota.h does the arithmetic.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "broker/machines/quota/client_quota.h"

namespace highwater::server {

using quota::QuotaType;

// Advances within a turn of the loop, unlike Reactor::now(). Any thread may call it.
using PreciseClock = Instant (*)();

struct QuotaAccount {
  QuotaAccount(QuotaType type, quota::Window window) : usage(type, window) {}

  std::mutex mutex;
  quota::QuotaUsage usage;
};

// A client's handle on one quota. See quota::QuotaUsage for the methods.
struct QuotaShare {
  std::shared_ptr<QuotaAccount> account;
  double bound = 0;

  Duration record(double amount, Instant now) const;
  Duration try_record(double amount, Instant now) const;
  double headroom(Instant now) const;
};

// The accounts of a node. Any core may call it.
class ClientQuotas {
 public:
  // Beyond this many active accounts, new names share one account per quota type.
  static constexpr std::size_t accounts_max = 200'000;

  struct Options {
    quota::Window window;
    quota::Window mutation_window;
    PreciseClock clock = nullptr;  // null: requests take no time
  };

  explicit ClientQuotas(Options options) : options_(options) {}

  std::shared_ptr<QuotaAccount> account(QuotaType type, std::string name, Instant now);
  PreciseClock clock() const { return options_.clock; }

 private:
  using Accounts = std::map<std::pair<QuotaType, std::string>, std::shared_ptr<QuotaAccount>>;

  void drop_some_idle(Instant now);

  const Options options_;
  std::mutex mutex_;
  Accounts accounts_;
  Accounts::iterator sweep_ = accounts_.end();
};

// The quotas of one connection, looked up again only when the configuration or the client's names change.
class PeerQuotas {
 public:
  PeerQuotas(ClientQuotas& node, const quota::QuotaConfigs& configs, std::string_view user, std::string_view client_id,
             Instant now);

  bool is_for(const quota::QuotaConfigs& configs, std::string_view user, std::string_view client_id) const {
    return configs.is_same_as(configs_) && user == user_ && client_id == client_id_;
  }
  const QuotaShare* find(QuotaType type) const {
    const QuotaShare& share = shares_[static_cast<std::size_t>(type)];
    return share.account ? &share : nullptr;
  }

  // Measures work on the loop for the request quota. A measurement that spans turns included a wait and is dropped.
  void start_timer(Instant turn);
  void stop_timer(Instant turn);
  void cancel_timer() { started_.reset(); }
  // Returns the pause that is due.
  Duration record_time(Duration time, Instant now) const;
  // Null without a request quota.
  PreciseClock clock() const { return clock_; }

 private:
  quota::QuotaConfigs configs_;
  std::string user_;
  std::string client_id_;
  std::array<QuotaShare, quota::quota_types.size()> shares_;
  PreciseClock clock_ = nullptr;
  std::optional<Instant> started_;
  Instant started_turn_;
};

}  // namespace highwater::server
