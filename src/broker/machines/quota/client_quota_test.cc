#include "broker/machines/quota/client_quota.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

namespace highwater::quota {
namespace {

constexpr Instant quota_start{1'000'000'000};

// What a greedy client that obeys its pauses transfers in a minute, relative to its quota.
double share_of_quota(QuotaType type, double request_bytes, std::int64_t seconds) {
  constexpr double bound = 1e6;
  QuotaUsage usage(type, {});
  double total = 0;
  for (Instant now = quota_start; now < quota_start + Duration::from_seconds(seconds);) {
    const Duration pause = type == QuotaType::produce ? usage.record(request_bytes, bound, now)
                                                      : usage.try_record(request_bytes, bound, now);
    if (type == QuotaType::produce || pause == Duration{}) total += request_bytes;
    now = now + std::max(pause, Duration::from_ms(1));
  }
  return total / bound / static_cast<double>(seconds);
}

}  // namespace

TEST_CASE("the eight quota levels apply in Kafka's order") {
  const metadata::QuotaEntityPart user{"user", "ann"}, any_user{"user", std::nullopt}, client{"client-id", "app"},
      any_client{"client-id", std::nullopt};
  const std::vector<metadata::QuotaEntity> levels = {
      {client, user},         {any_client, user}, {user},   {client, any_user},
      {any_client, any_user}, {any_user},         {client}, {any_client}};
  QuotaConfigs configs;
  double bound = 0;
  for (const auto& entity : levels) configs.edit(entity)["producer_byte_rate"] = ++bound;
  configs.edit({any_client})["consumer_byte_rate"] = 99;
  CHECK(find_quota(configs, QuotaType::fetch, "ann", "app").value().bound == 99);
  CHECK(!find_quota(configs, QuotaType::request, "ann", "app"));
  bound = 0;
  for (const auto& entity : levels) {
    const ClientQuota found = find_quota(configs, QuotaType::produce, "ann", "app").value();
    CHECK(found.bound == ++bound);
    CHECK(found.per_user == (entity.back().type == "user"));
    CHECK(found.per_client_id == (entity.front().type == "client-id"));
    configs.erase(entity);
  }
}

TEST_CASE("byte quotas hold within a tenth over a minute") {
  for (const QuotaType type : {QuotaType::produce, QuotaType::fetch}) {
    for (const double request_bytes : {2e3, 16e3, 1e5, 1e6}) {
      for (const std::int64_t seconds : {60, 300}) {
        CAPTURE(type);
        CAPTURE(request_bytes);
        CAPTURE(seconds);
        const double share = share_of_quota(type, request_bytes, seconds);
        CHECK(share >= 0.9);
        CHECK(share <= 1.1);
      }
    }
  }
}

TEST_CASE("only the pause of the request quota is capped") {
  CHECK(QuotaUsage(QuotaType::produce, {}).record(1'000, 100, quota_start).ms() == 0);
  CHECK(QuotaUsage(QuotaType::produce, {}).record(6'000, 100, quota_start).ms() == 50'000);
  CHECK(QuotaUsage(QuotaType::produce, {}).record(1e9, 1e-300, quota_start).ms() == INT32_MAX);
  CHECK(QuotaUsage(QuotaType::request, {}).record(6'000, 100, quota_start).ms() == 1'000);
}

TEST_CASE("a fetched batch larger than the window passes and is paid for") {
  QuotaUsage usage(QuotaType::fetch, {});
  CHECK(usage.try_record(3'000, 100, quota_start).ms() == 0);
  CHECK(usage.try_record(3'000, 100, quota_start + Duration::from_seconds(29)).ms() > 0);
  CHECK(usage.try_record(3'000, 100, quota_start + Duration::from_seconds(31)).ms() == 0);
}

TEST_CASE("mutations may overdraw their bucket once") {
  QuotaUsage usage(QuotaType::mutation, {});
  CHECK(usage.try_record(30, 2, quota_start).ms() == 0);
  CHECK(usage.try_record(1, 2, quota_start).ms() == 4'000);
  CHECK(usage.try_record(1, 2, quota_start + Duration::from_seconds(4)).ms() == 0);
}

}  // namespace highwater::quota
