// Asks the cluster whether it accepts a set of credentials, and what they may do (KIP-430). The brokers decide, so
// super users and any authorizer are respected, and the service needs no right to read ACLs. Thread-safe; calls block.
#pragma once

#include <highwater/runtime.h>

#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "client/internal/access.h"
#include "common/foundation/base/result.h"

namespace highwater::kafka {
class Loop;
}

namespace highwater::services {

class ClusterProbe {
 public:
  // By resource name. Bit n stands for the operation with the number n. A missing name has none.
  using Operations = std::map<std::string, std::uint32_t, std::less<>>;

  // Validates the settings, but does not connect. A probe shares no connection, so its first call is a new login.
  static kafka::Result<std::unique_ptr<ClusterProbe>> open(const kafka::Config& config, const kafka::Runtime& runtime);
  ~ClusterProbe();

  kafka::Result<void> ping() const;
  // After ping(), which any bootstrap server satisfies: whether a broker can be reached at the address that it
  // advertises.
  Result<void> reach_a_broker() const;
  // The same without waiting. Call it once. Destroying the probe cancels it.
  std::future<client::ClientResult<void>> start_ping();
  // What ping() returns for an error of start_ping().
  static kafka::Error ping_error(const client::ClientError& error);
  // The brokers' name for these credentials, as "User:alice". Nothing if the cluster does not tell it.
  kafka::Result<std::optional<std::string>> principal() const;
  kafka::Result<client::admin::AclBindings> acls() const;
  // These two return nothing if the broker does not know groups.
  kafka::Result<std::optional<client::admin::LoginFacts>> login_facts() const;
  kafka::Result<std::optional<client::admin::AccessFacts>> access_facts(std::vector<std::string> principals) const;
  // The names of all users who have a SCRAM credential.
  kafka::Result<std::set<std::string>> scram_users() const;
  // The cluster's name is empty.
  kafka::Result<Operations> authorized_operations(api::AclResource resource, std::span<const std::string> names) const;

 private:
  explicit ClusterProbe(std::unique_ptr<kafka::Loop> loop);

  std::unique_ptr<kafka::Loop> loop_;
  std::unique_ptr<io::TaskGroup> started_;  // lives on the loop
};

}  // namespace highwater::services
