#include "common/machines/sasl/mechanism.h"

#include <algorithm>
#include <array>

#include "common/machines/sasl/text.h"

namespace highwater::sasl {
namespace {

constexpr std::array<std::string_view, 5> mechanism_names = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER",
                                                             "GSSAPI"};

}  // namespace

std::string_view mechanism_name(Mechanism mechanism) { return mechanism_names[static_cast<std::size_t>(mechanism)]; }

Result<Mechanism> parse_mechanism(std::string_view name) {
  const auto* found = std::ranges::find(mechanism_names, name);
  if (found != mechanism_names.end()) return static_cast<Mechanism>(found - mechanism_names.begin());
  return failure("unknown SASL mechanism " + excerpt(name) +
                 "; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI");
}

std::unexpected<Rejection> reject_authorization_id() {
  return reject("the authorization id differs from the user name",
                "Authentication failed: Client requested an authorization id that is different from username");
}

}  // namespace highwater::sasl
