#include "broker/server/network/client_quotas.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

namespace highwater::server {

TEST_CASE("a user's quota is shared by its clients and by no other user") {
  quota::QuotaConfigs configs;
  configs.edit({{"user", std::nullopt}})["producer_byte_rate"] = 100;
  ClientQuotas node({});
  const auto pause_ms = [&](std::string_view user, std::string_view client_id) {
    return PeerQuotas(node, configs, user, client_id, {}).find(QuotaType::produce)->record(600, {}).ms();
  };
  const std::string long_name(1'000, 'x');
  CHECK(pause_ms(long_name + "a", "one") == 0);
  CHECK(pause_ms(long_name + "b", "one") == 0);
  CHECK(pause_ms(long_name + "a", "two") == 2'000);
}

TEST_CASE("a quota account outlives its connections until its usage has expired") {
  ClientQuotas node({});
  const std::weak_ptr<QuotaAccount> account = node.account(QuotaType::produce, "a", {});
  QuotaShare{account.lock(), 100}.record(1, {});
  node.account(QuotaType::produce, "b", Instant{} + Duration::from_seconds(10));
  CHECK(!account.expired());
  node.account(QuotaType::produce, "b", Instant{} + Duration::from_seconds(11));
  CHECK(account.expired());
}

}  // namespace highwater::server
