// Which quota applies to a client, and how long a client that exceeds it must pause.
// Kafka: ClientQuotaManager, ClientRequestQuotaManager, ControllerMutationQuotaManager.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/machines/quota/sampled_rate.h"
#include "common/machines/metadata/image.h"

namespace highwater::quota {

enum class QuotaType : std::uint8_t { produce, fetch, request, mutation };
inline constexpr std::array quota_types = {QuotaType::produce, QuotaType::fetch, QuotaType::request,
                                           QuotaType::mutation};

using QuotaConfigs = PersistentMap<metadata::QuotaEntity, metadata::QuotaValues>;

struct ClientQuota {
  double bound = 0;  // per second: bytes, hundredths of a second of one thread, or partitions
  // Clients share the quota if they agree in the names that are flagged.
  bool per_user = false;
  bool per_client_id = false;
};

// The most specific of Kafka's eight levels that sets this type; none if the client is unlimited.
std::optional<ClientQuota> find_quota(const QuotaConfigs& configs, QuotaType type, std::string_view user,
                                      std::string_view client_id);

// The usage of one quota by all clients that share it. Mutations use a token bucket, the other types a sampled rate.
//
// A sampled rate alone lets a greedy client alternate between a burst and a stall of a whole window. So for one window
// after each pause, a token bucket of one sample also paces bytes evenly.
class QuotaUsage {
 public:
  QuotaUsage(QuotaType type, Window window) : type_(type), window_(window), rate_(window) {}

  // Records `amount`, which may be a negative refund, and returns the pause that is due.
  Duration record(double amount, double bound, Instant now);
  // Records `amount` and returns zero, or records nothing and returns the pause before the next attempt.
  Duration try_record(double amount, double bound, Instant now);
  // What can be recorded without a pause.
  double headroom(double bound, Instant now);
  // Whether a new object would behave the same.
  bool is_idle(Instant now) const { return now >= idle_from_; }

 private:
  bool uses_tokens(Instant now) const { return type_ == QuotaType::mutation || now < paced_until_; }
  double tokens(double bound, Instant now);
  double rate_headroom(double bound, Instant now);
  Duration impose_pause(double excess, double bound, Instant now);

  QuotaType type_;
  Window window_;
  SampledRate rate_;
  double spent_tokens_ = 0;
  Instant refilled_;
  Instant paced_until_;
  Instant idle_from_;
};

}  // namespace highwater::quota
