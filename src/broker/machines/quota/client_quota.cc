#include "broker/machines/quota/client_quota.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <string>
#include <utility>

namespace highwater::quota {
namespace {

constexpr std::array quota_keys = {"producer_byte_rate", "consumer_byte_rate", "request_percentage",
                                   "controller_mutation_rate"};

constexpr double no_limit = std::numeric_limits<double>::infinity();

enum class Level : std::uint8_t { named, by_default, absent };

void add_part(metadata::QuotaEntity& entity, const char* type, Level level, std::string_view name) {
  if (level == Level::named) entity.push_back({type, std::string(name)});
  if (level == Level::by_default) entity.push_back({type, std::nullopt});
}

double seconds_of(Duration time) { return static_cast<double>(time.nanoseconds) / 1e9; }

}  // namespace

std::optional<ClientQuota> find_quota(const QuotaConfigs& configs, QuotaType type, std::string_view user,
                                      std::string_view client_id) {
  constexpr std::array levels = {Level::named, Level::by_default, Level::absent};
  metadata::QuotaEntity entity;
  for (const Level of_user : levels) {
    for (const Level of_client : levels) {
      entity.clear();
      add_part(entity, "client-id", of_client, client_id);
      add_part(entity, "user", of_user, user);
      const metadata::QuotaValues* values = configs.find(entity);
      if (values == nullptr) continue;
      const auto value = values->find(quota_keys[std::to_underlying(type)]);
      if (value == values->end() || !(value->second > 0)) continue;
      return ClientQuota{std::min(value->second, 1e19), of_user != Level::absent, of_client != Level::absent};
    }
  }
  return std::nullopt;
}

double QuotaUsage::tokens(double bound, Instant now) {
  // The clocks of cores differ by up to a turn.
  if (now > refilled_)
    spent_tokens_ = std::max(0.0, spent_tokens_ - bound * seconds_of(now - std::exchange(refilled_, now)));
  if (!uses_tokens(now)) return no_limit;
  return bound * seconds_of(type_ == QuotaType::mutation ? window_.length() : window_.sample_span) - spent_tokens_;
}

double QuotaUsage::rate_headroom(double bound, Instant now) {
  return type_ == QuotaType::mutation ? no_limit : rate_.headroom(bound, now);
}

double QuotaUsage::headroom(double bound, Instant now) {
  return std::min(tokens(bound, now), rate_headroom(bound, now));
}

Duration QuotaUsage::record(double amount, double bound, Instant now) {
  const double excess = amount - headroom(bound, now);
  if (uses_tokens(now)) spent_tokens_ = std::max(0.0, spent_tokens_ + amount);
  if (type_ != QuotaType::mutation) rate_.record(amount, now);
  const Duration pause = impose_pause(excess, bound, now);
  idle_from_ = std::max(idle_from_, now + pause + window_.length());
  return pause;
}

Duration QuotaUsage::try_record(double amount, double bound, Instant now) {
  // The token bucket admits anything while it is not in debt. The rate admits anything into an empty window, or a
  // batch larger than the window's quota would never pass.
  const double over_rate = (is_idle(now) ? 0 : amount) - rate_headroom(bound, now);
  const Duration pause = impose_pause(std::max(over_rate, -tokens(bound, now)), bound, now);
  if (pause == Duration{}) record(amount, bound, now);
  return pause;
}

Duration QuotaUsage::impose_pause(double excess, double bound, Instant now) {
  if (excess <= 0) return {};
  const Duration pause = Duration::from_ms(std::llround(std::min<double>(excess / bound * 1000, INT32_MAX)));
  if (type_ == QuotaType::request) return std::min(pause, window_.sample_span);
  paced_until_ = now + pause + window_.length();
  return pause;
}

}  // namespace highwater::quota
