#include "broker/node/listener_tls.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/io/tls/session.h"
#include "common/io/tls/stores.h"

namespace highwater::node {
namespace {

// The same files may be accepted later: a certificate becomes valid, or descriptors are available again.
constexpr Duration reload_retry_interval = Duration::from_seconds(30);

Result<void> check_identity(const io::tls::Context& previous, const io::tls::Context& next,
                            const io::tls::Settings& settings, WallTime now) {
  using io::tls::CertificateInfo;
  if (previous.certificates() == next.certificates()) return {};
  if (next.certificates().empty()) return failure("the key store cannot be removed while the node runs");
  for (const CertificateInfo& renewed : next.certificates()) {
    if (!renewed.valid_at(now))
      return failure(fmt::format("the certificate of {} {}", renewed.subject,
                                 now < renewed.not_before ? "is not valid yet" : "has expired"));
    if (previous.certificates().empty()) continue;
    auto old = std::ranges::find(previous.certificates(), renewed.subject, &CertificateInfo::subject);
    if (old == previous.certificates().end()) old = previous.certificates().begin();
    if (old->subject != renewed.subject && settings.lower_case("ssl.allow.dn.changes", "") != "true")
      return failure(fmt::format("the subject changes from {} to {}, which needs ssl.allow.dn.changes=true",
                                 old->subject, renewed.subject));
    if (settings.lower_case("ssl.allow.san.changes", "") == "true") continue;
    for (const std::string& name : old->alternative_names)
      if (!renewed.alternative_names.contains(name))
        return failure(fmt::format("the new certificate lacks {}, which needs ssl.allow.san.changes=true", name));
  }
  return {};
}

}  // namespace

std::string listener_prefix(std::string name) {
  for (char& letter : name)
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  return "listener.name." + name + '.';
}

ListenerTls::ListenerTls(Usage usage)
    : usage_(std::move(usage)),
      server_(std::make_shared<io::tls::ContextSource>(nullptr)),
      client_(std::make_shared<io::tls::ContextSource>(nullptr)) {}

io::tls::Settings ListenerTls::settings_from(Properties config) const {
  if (usage_.with_sasl) config.erase("ssl.client.auth");  // only the prefixed key counts (KIP-684)
  return io::tls::Settings(config, listener_prefix(name()));
}

Result<void> ListenerTls::load(const Properties& config, std::vector<std::string>& warnings) {
  if (auto loaded = reload(config, Phase::starting, {}); !loaded) return std::unexpected(loaded.error());
  const Contexts contexts = current();
  for (const std::string& warning : contexts.either().warnings())
    warnings.push_back(fmt::format("Listener {}: {}.", name(), warning));
  if (!usage_.accepts) return {};
  const io::tls::Settings& settings = loaded_->settings;
  if (usage_.with_sasl) {
    if (!settings.find("ssl.client.auth") && io::tls::Settings(config).lower_case("ssl.client.auth", "none") != "none")
      warnings.push_back(fmt::format(
          "Listener {} uses SASL_SSL and ignores ssl.client.auth; set {}ssl.client.auth to ask for certificates.",
          name(), listener_prefix(name())));
    return {};
  }
  constexpr std::string_view rules = "ssl.principal.mapping.rules";
  auto mapper = io::tls::PrincipalMapper::parse(settings.find(rules).value_or("DEFAULT"));
  if (!mapper) return failure(fmt::format("{}: {}", settings.name(rules), mapper.error().text));
  principal_mapper_ = std::make_shared<const io::tls::PrincipalMapper>(std::move(*mapper));
  return {};
}

// Other nodes probably still have stores like our old ones. If those did not accept each other (say, the certificate
// has expired), there is nothing to preserve.
Result<void> ListenerTls::check_peers(const Contexts& next) const {
  const Contexts previous = current();
  if (!usage_.accepts || !usage_.connects || !try_handshake(*previous.client, *previous.server)) return {};
  Result<void> accepted = try_handshake(*previous.client, *next.server);
  if (accepted) accepted = try_handshake(*next.client, *previous.server);
  if (accepted) return {};
  return failure("nodes with the old and the new stores could not connect to each other: " + accepted.error().text);
}

Result<ListenerTls::Contexts> ListenerTls::create(const io::tls::Settings& settings, Phase phase, WallTime now) const {
  using io::tls::Context;
  using io::tls::Role;
  const auto store = load_stores(settings);
  if (!store) return std::unexpected(store.error());
  const auto server = usage_.accepts ? Context::create(Role::server, settings, *store) : io::tls::ContextHandle();
  if (!server) return std::unexpected(server.error());
  const auto client = usage_.connects ? Context::create(Role::client, settings, *store) : io::tls::ContextHandle();
  if (!client) return std::unexpected(client.error());
  Contexts next{*server, *client};
  if (phase == Phase::starting) return next;
  Result<void> checked = check_identity(current().either(), next.either(), settings, now);
  if (checked) checked = check_peers(next);
  if (!checked) return std::unexpected(checked.error());
  return next;
}

Result<void> ListenerTls::validate(const Properties& config, WallTime now) const {
  const auto next = create(settings_from(config), Phase::serving, now);
  if (!next) return std::unexpected(next.error());
  return {};
}

Result<ListenerTls::Reload> ListenerTls::reload(const Properties& config, Phase phase, WallTime now) {
  const io::tls::Settings settings = settings_from(config);
  Inputs inputs{settings, store_file_stamp(settings)};
  if (inputs == loaded_) return Reload::unchanged;
  if (failed_ && failed_->inputs == inputs && std::abs(now.ms - failed_->time.ms) < reload_retry_interval.ms())
    return std::unexpected(failed_->failure);
  const auto next = create(settings, phase, now);
  if (!next) {
    failed_ = FailedReload{std::move(inputs), next.error(), now};
    return std::unexpected(next.error());
  }
  server_->replace(next->server);
  client_->replace(next->client);
  loaded_ = std::move(inputs);
  failed_.reset();
  return Reload::replaced;
}

}  // namespace highwater::node
