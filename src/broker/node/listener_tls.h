// The TLS contexts of one listener, and the rules for replacing them while the node runs. Everything that takes a
// configuration reads files and blocks. Kafka: SslFactory.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/io/tls/context.h"
#include "common/io/tls/principal_mapper.h"

namespace highwater::node {

// "listener.name.internal." for the listener INTERNAL.
std::string listener_prefix(std::string name);

class ListenerTls {
 public:
  struct Usage {
    std::string name;
    bool with_sasl = false;
    bool accepts = false;   // this node listens on it
    bool connects = false;  // this node connects to other nodes' listeners of this name
  };
  // A node that is starting has no peers that depend on its previous certificate.
  enum class Phase : std::uint8_t { starting, serving };
  enum class Reload : std::uint8_t { unchanged, replaced };

  explicit ListenerTls(Usage usage);
  // Call once, before anything else.
  Result<void> load(const Properties& config, std::vector<std::string>& warnings);

  // Replaces the contexts if the settings or files have changed; a failure keeps the old ones. One thread at a time.
  Result<Reload> reload(const Properties& config, Phase phase, WallTime now);
  // Whether a serving node would accept this configuration as one step. Thread-safe, like everything below.
  Result<void> validate(const Properties& config, WallTime now) const;

  const std::string& name() const { return usage_.name; }
  io::tls::Settings settings_from(Properties config) const;
  // Their contexts are null unless the listener accepts, or connects.
  std::shared_ptr<const io::tls::ContextSource> server() const { return server_; }
  std::shared_ptr<const io::tls::ContextSource> client() const { return client_; }
  // Null with SASL, where the login names the user.
  std::shared_ptr<const io::tls::PrincipalMapper> principal_mapper() const { return principal_mapper_; }
  std::vector<io::tls::CertificateInfo> certificates() const { return current().either().certificates(); }

 private:
  struct Contexts {
    io::tls::ContextHandle server;
    io::tls::ContextHandle client;

    const io::tls::Context& either() const { return server != nullptr ? *server : *client; }
  };
  struct Inputs {
    io::tls::Settings settings;
    std::string file_stamp;

    bool operator==(const Inputs&) const = default;
  };
  struct FailedReload {
    Inputs inputs;
    Failure failure;
    WallTime time;
  };

  Contexts current() const { return {server_->current(), client_->current()}; }
  Result<Contexts> create(const io::tls::Settings& settings, const io::tls::Store& store) const;
  Result<void> check_peers(const Contexts& previous, const Contexts& next) const;
  bool peers_accept_two_steps(const io::tls::Settings& settings, io::tls::Store& store, const Contexts& next);
  Result<void> replace(const io::tls::Settings& settings, Phase phase, WallTime now);

  Usage usage_;
  std::shared_ptr<io::tls::ContextSource> server_;
  std::shared_ptr<io::tls::ContextSource> client_;
  std::shared_ptr<const io::tls::PrincipalMapper> principal_mapper_;
  io::tls::Store store_;  // of the current contexts; only for reload()
  std::optional<Inputs> loaded_;
  std::optional<FailedReload> failed_;
};

}  // namespace highwater::node
