#include "cli/kafka/delegation_tokens/delegation_tokens.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <ctime>

#include "client/admin/delegation_tokens.h"
#include "common/foundation/crypto/base64.h"
#include "common/machines/configs/values.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"command-config", Takes::text, "file",
               "REQUIRED: client properties with a SASL login or a certificate."},
    OptionRule{"create", Takes::nothing, "", "Create a token. Needs --max-life-time-period."},
    OptionRule{"renew", Takes::nothing, "", "Renew a token. Needs --hmac and --renew-time-period."},
    OptionRule{"expire", Takes::nothing, "", "Expire a token. Needs --hmac and --expiry-time-period."},
    OptionRule{"describe", Takes::nothing, "", "Show the tokens that you may see."},
    OptionRule{"owner-principal", Takes::text, "User:name", "The owner of a new token, or whose tokens to show."},
    OptionRule{"renewer-principal", Takes::text, "User:name",
               "A principal that may also renew the new token. May be repeated."},
    OptionRule{"max-life-time-period", Takes::long_integer, "ms",
               "The token's maximum lifetime in ms; -1 for the broker's limit."},
    OptionRule{"renew-time-period", Takes::long_integer, "ms",
               "How long the token stays valid from now, in ms; -1 for the broker's limit."},
    OptionRule{"expiry-time-period", Takes::long_integer, "ms",
               "The time until the token expires, in ms; -1 expires it immediately."},
    OptionRule{"hmac", Takes::text, "base64", "The HMAC of the token."},
};

constexpr std::string_view purpose_text = "This tool helps to create, renew, expire, or describe delegation tokens.";

Outcome<void> check_options(const Options& options) {
  if (options.count({"create", "renew", "expire", "describe"}) != 1)
    return misused("Command must include exactly one action: --create, --renew, --expire or --describe");
  const Outcome<void> fine;
  for (const Outcome<void>& rule :
       {need(options, {"bootstrap-server", "command-config"}),
        options.has("create") ? need(options, {"max-life-time-period"}) : fine,
        options.has("renew") ? need(options, {"hmac", "renew-time-period"}) : fine,
        options.has("expire") ? need(options, {"hmac", "expiry-time-period"}) : fine,
        exclude(options, "create", {"hmac", "renew-time-period", "expiry-time-period"}),
        exclude(options, "renew",
                {"renewer-principal", "max-life-time-period", "expiry-time-period", "owner-principal"}),
        exclude(options, "expire", {"max-life-time-period", "renew-time-period", "owner-principal"}),
        exclude(options, "describe", {"renew-time-period", "max-life-time-period", "hmac", "expiry-time-period"})})
    if (!rule) return rule;
  return {};
}

Outcome<std::vector<std::string>> read_principals(const Options& options, std::string_view name) {
  std::vector<std::string> principals;
  for (const std::string& value : options.values(name)) {
    if (!value.contains(':'))
      return thrown("java.lang.IllegalArgumentException",
                    "expected a string in format principalType:principalName but got " + value);
    principals.emplace_back(configs::trim(value));
  }
  return principals;
}

std::string list_text(const std::vector<std::string>& items) { return fmt::format("[{}]", fmt::join(items, ", ")); }

std::string local_minute(WallTime time) {
  const std::time_t seconds = time.ms / 1000;
  std::tm local{};
  localtime_r(&seconds, &local);
  std::array<char, 64> text;
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M", &local)};
}

void print_tokens(const std::vector<admin::DelegationToken>& tokens) {
  constexpr const char* row = "\n{:15} {:30} {:15} {:15} {:25} {:15} {:15} {:15}\n";
  say(row, "TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE");
  for (const admin::DelegationToken& token : tokens) {
    say(row, token.id, crypto::encode_base64(token.hmac), token.owner, token.requester, list_text(token.renewers),
        local_minute(token.issued), local_minute(token.expires), local_minute(token.renewable_until));
  }
}

Outcome<void> create(Session& session, const Options& options, std::string_view owner) {
  const auto renewers = read_principals(options, "renewer-principal");
  if (!renewers) return std::unexpected(renewers.error());
  const auto lifetime = options.long_integer("max-life-time-period");
  if (!lifetime) return std::unexpected(lifetime.error());
  say("Calling create token operation with renewers :{} , max-life-time-period :{}\n", list_text(*renewers),
      **lifetime);
  const auto token =
      session.call("createDelegationToken", admin::create_token(session.admin(), owner, *renewers, **lifetime));
  if (!token) return std::unexpected(in_execution(token.error()));
  say("Created delegation token with tokenId : {}\n", token->id);
  print_tokens({*token});
  return {};
}

Outcome<void> renew_or_expire(Session& session, const Options& options) {
  const bool renews = options.has("renew");
  const std::string verb = renews ? "renew" : "expire";
  const auto text = options.text("hmac");
  if (!text) return std::unexpected(text.error());
  const auto hmac = crypto::decode_base64(**text);
  if (!hmac) return terse("--hmac is not base64; copy it from the column HMAC of --describe");
  const auto period = options.long_integer(renews ? "renew-time-period" : "expiry-time-period");
  if (!period) return std::unexpected(period.error());
  say("Calling {0} token operation with hmac :{1} , {0}-time-period :{2}\n", verb, **text, **period);
  const auto change = renews ? admin::renew_token : admin::expire_token;
  const auto expiry = session.call(verb + "DelegationToken", change(session.admin(), *hmac, **period));
  if (!expiry) return std::unexpected(in_execution(expiry.error()));
  say("Completed {} operation. New expiry date : {}\n", verb, local_minute(*expiry));
  return {};
}

Outcome<void> describe(Session& session, const std::vector<std::string>& owners) {
  say("Calling describe token operation for {}\n", owners.empty() ? "current user." : "owners: " + list_text(owners));
  const auto tokens = session.call("describeDelegationToken", admin::describe_tokens(session.admin(), owners));
  if (!tokens) return std::unexpected(in_execution(tokens.error()));
  say("Total number of tokens : {}", tokens->size());
  print_tokens(*tokens);
  return {};
}

Outcome<void> work(const Options& options) {
  if (auto valid = check_options(options); !valid) return valid;
  const auto owners = read_principals(options, "owner-principal");
  if (!owners) return std::unexpected(owners.error());
  const Outcome<Connection> connection = read_connection(options);
  if (!connection) return std::unexpected(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  if (options.has("create")) return create(**session, options, owners->empty() ? "" : owners->front());
  return options.has("describe") ? describe(**session, *owners) : renew_or_expire(**session, options);
}

}  // namespace

int run_delegation_tokens(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_thrown(options.error());
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  const Outcome<void> done = work(*options);
  return done ? success : tell_refusal(option_rules, done.error());
}

}  // namespace highwater::tools
