// Another service that the console has pages for. /api/proxy/NAME/PATH is passed on to it with the caller's
// credentials. A response that may describe connectors loses their secrets, and any other is streamed back.
// Thread-safe.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "console/connect_proxy.h"
#include "console/login_check.h"
#include "console/secret_filter.h"
#include "console/sessions.h"
#include "toolkit/usage/survey.h"

namespace highwater::console {

class Upstream {
 public:
  // Reads PREFIXurl and the HTTP client's keys under the prefix. LoginCheck explains `probe_path`.
  Upstream(services::Context& context, const Mount& mount, std::string name, std::string title,
           const std::string& prefix, std::string probe_path);

  const std::string& name() const { return name_; }
  const std::string& path() const { return path_; }
  const std::string& url_key() const { return url_key_; }
  bool is_configured() const { return !urls_.empty(); }
  // `connect` is the cluster's upstream for Connect, which knows the secrets that SQL's responses may hold.
  void forward(Sessions& sessions, const Upstream& connect, http::Exchange& exchange) const;
  // For the console's own requests in the caller's name: one for each Connect cluster, or else one that tries all URLs.
  // Their responses have no secrets in errors. `caller` outlives them. Blocks.
  std::vector<services::ConnectWorker> installations(const Caller& caller) const;
  // The same, but one for each URL.
  std::vector<services::ConnectWorker> instances(const Caller& caller) const;
  using Addresses = decltype(&Upstream::installations);
  // For requests in the caller's name that do not go through this class. Blocks.
  Result<void, http::Response> require_own_rights(const Caller& caller) const;

 private:
  services::ConnectWorker sender_to(const Caller& caller, const std::vector<std::string>& urls) const;
  std::vector<services::ConnectWorker> workers(const Caller& caller) const;
  std::vector<services::ConnectWorker> unfiltered_installations(const Caller& caller) const;
  std::vector<services::ConnectWorker> with_secrets_hidden(std::vector<services::ConnectWorker> all) const;
  Result<http::Response, http::Response> call_connect(const Caller& caller, http::ClientRequest request) const;
  http::Response run_statements(const Caller& caller, const Upstream& connect, http::ClientRequest request) const;
  void stream(const Caller& caller, http::ClientRequest request, const std::function<bool()>& has_logged_out,
              http::Exchange& exchange) const;
  http::Response response_for_browser(Result<http::Response, http::ClientError> response) const;
  // Tries the URLs in turn. While it runs, `request.url` is the whole URL.
  Result<http::Response, http::ClientError> send_to_any(const Caller& caller, const std::vector<std::string>& urls,
                                                        http::ClientRequest& request) const;
  Result<http::ClientRequest, http::Response> upstream_request(const Caller& caller,
                                                               const http::Request& request) const;
  Result<std::string, http::Response> body_that_only_reads(const http::Request& request) const;

  std::string name_;
  std::string path_;
  bool is_read_only_;
  std::string title_;
  std::string url_key_;
  std::vector<std::string> urls_;  // tried in turn
  std::unique_ptr<LoginCheck> login_check_;
  http::Client client_;
  kafka::Runtime runtime_;
  // Null for the other services.
  std::unique_ptr<ConnectProxy> connect_;
  std::unique_ptr<PluginPasswords> passwords_;
};

// For a survey in the caller's name. `caller` outlives the result.
usage::Services services_of(const std::vector<Upstream>& upstreams, const Caller& caller,
                            Upstream::Addresses addresses = &Upstream::installations);

// The URLs of a setting, without a trailing slash.
std::vector<std::string> read_urls(services::Settings& settings, const std::string& key);

}  // namespace highwater::console
