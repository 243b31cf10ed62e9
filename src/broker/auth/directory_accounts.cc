#include "broker/auth/directory_accounts.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

constexpr Duration retry_pause_max = Duration::from_seconds(5);
// Enough to notice that the directory is back, and short enough for users who can do without it.
constexpr Duration patience_while_failing = Duration::from_ms(500);
constexpr Duration unwatched_time_max = Duration::from_seconds(10);
constexpr int lookups_per_lane_max = 256;

}  // namespace

struct DirectoryAccounts::Account {
  const std::string name;
  const Kind kind;
  Standing standing;
  Instant checked_at = {};  // when the lookup of the last verdict began
  Instant due = {};         // of the next refresh
  bool is_queued = false;
  std::size_t failures = 0;  // of its own searches, since the last verdict
  std::string logged_gap = {};
};

DirectoryAccounts::DirectoryAccounts(std::shared_ptr<LdapDirectory> directory, Related groups, Logger log)
    : directory_(std::move(directory)), groups_(groups), log_(std::move(log)) {}

DirectoryAccounts::Handle DirectoryAccounts::account(const std::string& name, Kind kind) {
  const std::lock_guard lock(mutex_);
  if (accounts_.size() >= sweep_at_) {
    std::erase_if(accounts_, [](const auto& entry) { return entry.second.use_count() == 1; });
    sweep_at_ = accounts_.size() + unused_accounts_max;
  }
  Handle& account = accounts_[{kind, name}];
  // An outage must not bring back groups that were outdated before it began.
  if (account == nullptr || (account.use_count() == 1 && io::read_monotonic() > account->due + unwatched_time_max))
    account = std::make_shared<Account>(name, kind, Standing{.groups = reads_groups() ? unknown_ : nullptr});
  return account;
}

void DirectoryAccounts::note_login(const Handle& account) {
  const std::lock_guard lock(mutex_);
  if (reads_groups() || account->standing.state != api::DirectoryState::unavailable) return;
  account->standing = {api::DirectoryState::present};
  account->checked_at = io::read_monotonic();
  account->due = account->checked_at + settings().refresh_interval;
}

bool DirectoryAccounts::is_recent(const Account& account, Absence absence, Instant asked) {
  const std::lock_guard lock(mutex_);
  const api::DirectoryState state = account.standing.state;
  if (state == api::DirectoryState::unavailable) return false;
  if (absence == Absence::recheck && state != api::DirectoryState::present) return account.checked_at >= asked;
  return asked < account.checked_at + settings().refresh_interval;
}

io::Task<Standing> DirectoryAccounts::resolve(io::Reactor& reactor, Handle account, Absence absence, Instant deadline) {
  const Instant asked = io::read_monotonic();
  Lane& lane = *std::ranges::min_element(lanes_, {}, [](const Lane& each) { return each.lookups.load(); });
  if (is_failing_) deadline = std::min(deadline, asked + patience_while_failing);
  if (!is_recent(*account, absence, asked) && asked < deadline && lane.lookups < lookups_per_lane_max) {
    ++lane.lookups;
    // The job may outlast this coroutine, or be dropped with it.
    std::unique_ptr<Lane, void (*)(Lane*)> place(&lane, [](Lane* own) { --own->lookups; });
    std::move_only_function<bool()> job = [=, this, place = std::move(place)] {
      const Instant now = io::read_monotonic();
      const Instant end = is_failing_ ? std::min(deadline, asked + patience_while_failing) : deadline;
      if (now < end && !is_recent(*account, absence, asked)) look_up({account}, end, place->worker.stopping());
      return true;
    };
    co_await lane.worker.call<bool>(reactor, std::move(job));
  }
  const bool is_outdated = !is_recent(*account, absence, asked);
  Standing result = standing(account);
  result.is_outdated = is_outdated;
  co_return result;
}

Standing DirectoryAccounts::standing(const Handle& account) {
  const Instant now = io::read_monotonic();
  std::unique_lock lock(mutex_);
  Standing result = account->standing;
  const Duration trusted_for = settings().refresh_interval + settings().retry_timeout;
  if (reads_groups() && result.is_outdated && now > account->checked_at + trusted_for) result.groups = unknown_;
  if (now < account->due || std::exchange(account->is_queued, true)) return result;
  due_.push_back(account);
  const bool needs_job = due_.size() == 1;
  lock.unlock();
  if (needs_job) refresher_.submit([this] { refresh_queued(); });
  return result;
}

void DirectoryAccounts::refresh_queued() {
  std::unique_lock lock(mutex_);
  std::deque<Handle> accounts = std::exchange(due_, {});
  // A failure ends the job, so an account whose searches always fail must not be ahead of the others.
  std::ranges::sort(accounts, {}, [](const Handle& account) { return account->failures; });
  lock.unlock();
  look_up(accounts, Instant::never(), refresher_.stopping());
  const Instant next_try = io::read_monotonic() + std::min(settings().refresh_interval, retry_pause_max);
  lock.lock();
  for (const Handle& account : accounts) {
    account->is_queued = false;
    if (account->standing.is_outdated) account->due = next_try;
  }
}

// One connection serves all the accounts. After a failure, the next server goes on with the rest.
void DirectoryAccounts::look_up(std::deque<Handle> accounts, Instant deadline, const std::atomic<bool>& cancelled) {
  const auto job = [&](LdapSession& session) -> Checked<void> {
    HW_TRY(session.bind_search_account());
    for (; !accounts.empty(); accounts.pop_front()) {
      const Instant begun = io::read_monotonic();
      const Account& account = *accounts.front();
      const Checked<DirectoryEntry> entry = account.kind == Kind::group ? look_up_parents(session, account.name)
                                                                        : look_up_user(session, account.name, groups_);
      if (!entry) {
        const std::lock_guard lock(mutex_);
        ++accounts.front()->failures;
        return std::unexpected(entry.error());
      }
      record(*accounts.front(), *entry, begun);
    }
    return {};
  };
  const Checked<void> done = directory_->run(job, deadline, cancelled);
  if (cancelled) return;
  if (is_failing_.exchange(!done) != !done) {
    if (done) log_.info("User lookups in the LDAP directory work again");
    if (!done)
      log_.warn(
          "LDAP user lookups are failing. Users keep their last known account status and groups. The lookups fail "
          "because {}",
          done.error().reason);
  }
  const std::lock_guard lock(mutex_);
  for (const Handle& account : accounts) account->standing.is_outdated = true;
}

void DirectoryAccounts::record(Account& account, const DirectoryEntry& entry, Instant begun) {
  const bool has_groups = reads_groups() && entry.state == api::DirectoryState::present;  // possibly an empty list
  access::GroupsHandle groups = has_groups ? access::Groups::named(entry.related) : nullptr;
  if (!entry.gap.empty()) groups = unknown_;
  const std::lock_guard lock(mutex_);
  if (begun < account.checked_at) return;  // another thread has a later verdict
  account.standing = {entry.state, std::move(groups)};
  account.failures = 0;
  account.checked_at = begun;
  account.due = begun + settings().refresh_interval;
  if (std::exchange(account.logged_gap, entry.gap) != entry.gap && !entry.gap.empty())
    log_.warn("The groups of {} are unknown: {}", sasl::excerpt(account.name), entry.gap);
}

io::Task<DirectoryEntry> DirectoryAccounts::find_group(io::Reactor& reactor, std::string name, Related users,
                                                       Instant deadline) {
  if (!can_find_groups()) co_return DirectoryEntry{api::DirectoryState::no_directory};
  std::move_only_function<DirectoryEntry()> work = [=, this] {
    DirectoryEntry entry;
    const auto job = [&](LdapSession& session) -> Checked<void> {
      HW_TRY(session.bind_search_account());
      HW_ASSIGN(entry, look_up_group(session, name, users));
      return {};
    };
    return directory_->run(job, deadline, group_finder_.stopping()) ? entry : DirectoryEntry();
  };
  DirectoryEntry entry = co_await group_finder_.call<DirectoryEntry>(reactor, std::move(work));
  co_return entry;
}

}  // namespace highwater::auth
