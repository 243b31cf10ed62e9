// `highwater dev --secure`: a private CA, a node certificate, an admin user and client files, in a directory beside the
// data. The CA and the secrets are kept between starts; everything else is written again.
#pragma once

#include <string>

#include "broker/node/process/run_node.h"

namespace highwater::node {

class DevSecurity {
 public:
  static Result<DevSecurity> create(const DevOptions& options);

  // Turns a node's preset into one with SASL_SSL for clients, mutual TLS for controllers, and ACLs.
  void apply(configs::ConfigMap& preset) const;
  // Commands to try, for the terminal.
  std::string instructions(const std::string& bootstrap) const;
  const std::string& directory() const { return directory_; }

 private:
  std::string path(const std::string& name) const { return directory_ + '/' + name; }
  Result<void> write(const std::string& name, const std::string& content) const;
  Result<void> write_certificates(const DevOptions& options) const;
  Result<std::string> read_or_create_secret(const std::string& name) const;
  Result<void> write_client_files();
  Result<void> write_metrics_token(const DevOptions& options);
  std::string login() const;

  std::string directory_;
  std::string password_;
  std::string metrics_token_;  // empty if --override sets the access to /metrics
};

}  // namespace highwater::node
