#include "broker/node/listener_tls.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/foundation/base/try.h"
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
Result<void> ListenerTls::check_peers(const Contexts& previous, const Contexts& next) const {
  if (!usage_.accepts || !usage_.connects || !try_handshake(*previous.client, *previous.server)) return {};
  Result<void> accepted = try_handshake(*previous.client, *next.server);
  if (accepted) accepted = try_handshake(*next.client, *previous.server);
  if (accepted) return {};
  return failure("nodes with the old and the new key stores and trust stores could not connect to each other: " +
                 accepted.error().text);
}

// Two steps of a change of CA can fall between two checks of the files. A refusal would be final, and leave this node
// behind those that saw each step.
bool ListenerTls::peers_accept_two_steps(const io::tls::Settings& settings, io::tls::Store& store,
                                         const Contexts& next) {
  const auto leads_to_next = [&](const io::tls::Store& half_changed) {
    const auto between = create(settings, half_changed);
    return between && check_peers(current(), *between) && check_peers(*between, next);
  };
  store.trusted.swap(store_.trusted);
  const bool accepted = leads_to_next(store_) || leads_to_next(store);
  store.trusted.swap(store_.trusted);
  return accepted;
}

Result<ListenerTls::Contexts> ListenerTls::create(const io::tls::Settings& settings,
                                                  const io::tls::Store& store) const {
  using io::tls::Context;
  using io::tls::Role;
  const auto server = usage_.accepts ? Context::create(Role::server, settings, store) : io::tls::ContextHandle();
  if (!server) return std::unexpected(server.error());
  const auto client = usage_.connects ? Context::create(Role::client, settings, store) : io::tls::ContextHandle();
  if (!client) return std::unexpected(client.error());
  return Contexts{*server, *client};
}

Result<void> ListenerTls::validate(const Properties& config, WallTime now) const {
  const io::tls::Settings settings = settings_from(config);
  HW_ASSIGN(const io::tls::Store store, load_stores(settings));
  HW_ASSIGN(const Contexts next, create(settings, store));
  HW_TRY(check_identity(current().either(), next.either(), settings, now));
  return check_peers(current(), next);
}

Result<void> ListenerTls::replace(const io::tls::Settings& settings, Phase phase, WallTime now) {
  HW_ASSIGN(io::tls::Store store, load_stores(settings));
  HW_ASSIGN(const Contexts next, create(settings, store));
  if (phase == Phase::serving) {
    HW_TRY(check_identity(current().either(), next.either(), settings, now));
    if (auto accepted = check_peers(current(), next); !accepted && !peers_accept_two_steps(settings, store, next))
      return accepted;
  }
  server_->replace(next.server);
  client_->replace(next.client);
  store_ = std::move(store);
  return {};
}

Result<ListenerTls::Reload> ListenerTls::reload(const Properties& config, Phase phase, WallTime now) {
  const io::tls::Settings settings = settings_from(config);
  Inputs inputs{settings, store_file_stamp(settings)};
  if (inputs == loaded_) return Reload::unchanged;
  if (failed_ && failed_->inputs == inputs && std::abs(now.ms - failed_->time.ms) < reload_retry_interval.ms())
    return std::unexpected(failed_->failure);
  if (const auto replaced = replace(settings, phase, now); !replaced) {
    failed_ = FailedReload{std::move(inputs), replaced.error(), now};
    return std::unexpected(replaced.error());
  }
  loaded_ = std::move(inputs);
  failed_.reset();
  return Reload::replaced;
}

}  // namespace highwater::node
