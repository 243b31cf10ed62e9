#include "connect/connectors/iceberg/sink/request_signer.h"

#include <algorithm>
#include <utility>

#include "common/http/url.h"

namespace highwater::connect::iceberg {
namespace {

object_store::Parameters parse_query(std::string_view query) {
  object_store::Parameters parameters;
  for (const std::string_view pair : http::split_list(query, '&')) {
    const std::size_t equals = std::min(pair.find('='), pair.size());
    parameters[http::unescape(pair.substr(0, equals)).value_or("")] =
        http::unescape(pair.substr(std::min(equals + 1, pair.size()))).value_or("");
  }
  return parameters;
}

}  // namespace

bool wants_signatures(const Properties& settings) {
  return trimmed_value(settings, "rest.sigv4-enabled") == "true" ||
         trimmed_value(settings, "rest.auth.type") == "sigv4";
}

TaskResult<RequestSigner> RequestSigner::create(const Properties& settings, TaskContext& context) {
  const auto text = [&](std::string_view key) { return std::string(trimmed_value(settings, key)); };
  const auto system = object_store::system_context(
      object_store::with_aws_ca_bundle({.is_cancelled = [&context] { return context.is_cancelled(); }}));
  RequestSigner signer;
  signer.service_ = text("rest.signing-name").empty() ? "execute-api" : text("rest.signing-name");
  signer.region_ = text(text("rest.signing-region").empty() ? "client.region" : "rest.signing-region");
  if (signer.region_.empty()) signer.region_ = object_store::default_region(system);
  // The region also becomes part of a host name.
  if (http::escape(signer.region_) != signer.region_ || http::escape(signer.service_) != signer.service_)
    return fatal("The region or the service name for signing the catalog's requests is invalid");
  object_store::CredentialOptions options{
      .keys = {text("rest.access-key-id"), text("rest.secret-access-key"), text("rest.session-token")},
      .region = signer.region_};
  signer.has_fixed_keys_ = !options.keys.key_id.empty();
  if (!signer.has_fixed_keys_) {
    if (context.is_restricted())
      return fatal(
          "A restricted connector (highwater.restricted=true) cannot use the worker's credentials; set "
          "iceberg.catalog.rest.access-key-id");
    if (const std::string role = text("client.assume-role.arn"); !role.empty())
      options.role = {role, text("client.assume-role.session-name"), text("client.assume-role.external-id")};
  }
  signer.credentials_ = std::make_shared<object_store::CredentialCache>(options, system);
  return signer;
}

TaskResult<> RequestSigner::sign(http::ClientRequest& request) const {
  const auto credentials = credentials_->get();
  if (!credentials) {
    const std::string text = "There are no AWS credentials for the catalog: " + credentials.error().text;
    return credentials.error().is_retriable() ? repeatable(text) : fatal(text);
  }
  HW_ASSIGN(const auto url, or_fatal(http::Url::parse(request.url), "The catalog's URL is invalid: "));
  const std::size_t mark = std::min(url.target.find('?'), url.target.size());
  object_store::Request covered{
      .method = request.method,
      .query = parse_query(std::string_view(url.target).substr(std::min(mark + 1, url.target.size()))),
      .body = request.body};
  http::Headers headers;
  for (const auto& [name, value] : request.headers) {
    const std::string lower = http::to_lower(name);
    if (lower.starts_with("x-amz-") || lower == "content-type") {
      covered.headers[lower] = value;
    } else if (lower != "host") {
      headers.push_back({lower == "authorization" ? "Original-Authorization" : name, value});
    }
  }
  // For all services but S3, the path is encoded a second time.
  for (const auto& header :
       object_store::sign(covered, url.authority(), object_store::encode_key(url.target.substr(0, mark)), *credentials,
                          {region_, service_, wall_clock_ms()}))
    headers.push_back(header);
  request.headers = std::move(headers);
  return {};
}

bool RequestSigner::renew() const {
  if (!has_fixed_keys_) credentials_->invalidate();
  return !has_fixed_keys_;
}

}  // namespace highwater::connect::iceberg
