#include "common/auth/client/msk_messages.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

constexpr std::string_view msk_version = "2020_10_22";
constexpr std::string_view msk_user_agent = "highwater";

object_store::Parameters signed_connect_query(std::string_view host, const object_store::Credentials& credentials,
                                              const MskSigning& signing) {
  return object_store::presign({{"Action", "kafka-cluster:Connect"}}, host, credentials,
                               {signing.region, "kafka-cluster", signing.now_ms}, signing.lifetime_seconds);
}

}  // namespace

bool is_aws_region(std::string_view text) {
  const auto parts = sasl::split(text, '-');
  const auto is_word = [](std::string_view part) {
    return part.size() >= 2 && std::ranges::all_of(part, [](char c) { return c >= 'a' && c <= 'z'; });
  };
  return parts.size() >= 3 && parts.size() <= 4 && parts.front().size() <= 4 &&
         std::all_of(parts.begin(), parts.end() - 1, is_word) && !parts.back().empty() &&
         std::ranges::all_of(parts.back(), sasl::is_digit);
}

// From the right, since the name of a cluster may look like a region. Without a list of regions, only the place in
// AWS's own names tells one from a label such as my-kafka-1; elsewhere it needs a word of the compass.
std::string_view region_of_host(std::string_view host) {
  constexpr std::string_view directions[] = {"-north", "-south", "-east-", "-west-", "-central-"};
  const auto labels = sasl::split(host, '.');
  for (std::size_t at = labels.size(); at-- > 0;) {
    const std::string_view label = labels[at];
    const bool precedes_domain = at + 1 < labels.size() && labels[at + 1] == "amazonaws";
    const bool has_direction = std::ranges::any_of(directions, [&](auto word) { return label.contains(word); });
    if (is_aws_region(label) && (precedes_domain || has_direction)) return label;
  }
  return {};
}

std::string msk_iam_message(std::string_view host, const object_store::Credentials& credentials,
                            const MskSigning& signing) {
  Json message = Json::object({{"version", msk_version}, {"host", host}, {"user-agent", msk_user_agent}});
  for (const auto& [name, value] : signed_connect_query(host, credentials, signing))
    message.set(lower_case(name), value);
  return message.dump();
}

bool is_msk_iam_acceptance(std::string_view response) {
  const Json json = Json::parse(response).value_or(Json());
  return json["version"].text() == msk_version;
}

std::string msk_bearer_token(const object_store::Credentials& credentials, const MskSigning& signing) {
  const std::string host = fmt::format("kafka.{}.amazonaws.com", signing.region);
  object_store::Parameters query = signed_connect_query(host, credentials, signing);
  query["User-Agent"] = msk_user_agent;
  return crypto::encode_base64url(fmt::format("https://{}/?{}", host, object_store::encode_parameters(query)));
}

// Only the text tells it from a wrong identity.
bool is_msk_throttling(std::string_view error_message) { return error_message.contains("Too many connects"); }

}  // namespace highwater::auth
