#include "cli/kafka/configs/credentials.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/admin/users.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/scram.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::int32_t iterations_min = 4096;

struct Credential {
  std::int32_t iterations = iterations_min;
  std::string password;
};

Outcome<Credential> parse_credential(const std::string& mechanism, std::string_view text) {
  Credential credential;
  const auto refused = thrown(
      "java.lang.IllegalArgumentException",
      fmt::format("Invalid credential property {}: expected [password=P] or [iterations=N,password=P]", mechanism));
  if (constexpr std::string_view name = "iterations="; text.starts_with(name)) {
    const std::size_t comma = text.find(',');
    if (comma == std::string_view::npos) return refused;
    const auto iterations = whole_number<std::int32_t>(text.substr(name.size(), comma - name.size()));
    if (!iterations) return refused;
    if (*iterations != -1) credential.iterations = *iterations;
    text.remove_prefix(comma + 1);
  }
  constexpr std::string_view name = "password=";
  if (!text.starts_with(name)) return refused;
  credential.password = text.substr(name.size());
  if (credential.iterations < iterations_min)
    return thrown("java.lang.IllegalArgumentException",
                  fmt::format("Iterations {} is less than the minimum {} required for {}", credential.iterations,
                              iterations_min, mechanism));
  return credential;
}

}  // namespace

bool is_mechanism(std::string_view key) { return crypto::scram_mechanism(key).has_value(); }

Outcome<void> describe_credentials(Session& session, const std::vector<std::string>& users) {
  constexpr std::string_view call = "describeUserScramCredentials";
  const auto described = session.call(call, admin::describe_scram(session.admin(), users));
  if (!described) return std::unexpected(in_execution(described.error()));
  for (const auto& [user, infos] : *described) {
    if (!infos) {
      say("Error retrieving SCRAM credential configs for user-principal '{}': ExecutionException: {}\n", shown(user),
          session.refusal(infos.error(), call).as_thrown());
      continue;
    }
    std::vector<std::string> texts;
    for (const auto& [mechanism, iterations] : *infos)
      texts.push_back(
          fmt::format("{}=iterations={}", mechanism ? crypto::scram_name(*mechanism) : "UNKNOWN", iterations));
    say("SCRAM credential configs for user-principal '{}' are {}\n", shown(user), fmt::join(texts, ", "));
  }
  return {};
}

Outcome<void> alter_credentials(Session& session, const std::string& user, const std::vector<ConfigChange>& changes) {
  std::vector<admin::ScramChange> parsed;
  for (const ConfigChange& change : changes) {
    const auto mechanism = *crypto::scram_mechanism(change.key);
    if (!change.value) {
      parsed.push_back({.mechanism = mechanism});
      continue;
    }
    const Outcome<Credential> credential = parse_credential(change.key, *change.value);
    if (!credential) return std::unexpected(credential.error());
    parsed.push_back(admin::scram_password(mechanism, credential->password, credential->iterations));
  }
  return in_execution(session.call("alterUserScramCredentials", admin::alter_scram(session.admin(), user, parsed)));
}

}  // namespace highwater::tools
