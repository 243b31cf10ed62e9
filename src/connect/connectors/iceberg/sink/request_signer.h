// AWS Signature Version 4 for the requests to a catalog, such as Glue's and S3 Tables' (Java's RESTSigV4AuthSession).
#pragma once

#include <memory>
#include <string>

#include "common/object_store/credentials.h"
#include "connect/api/connector.h"

namespace highwater::connect::iceberg {

// `settings` are the connector's keys below iceberg.catalog.
bool wants_signatures(const Properties& settings);

class RequestSigner {
 public:
  // Sends nothing. `context` outlives the result.
  static TaskResult<RequestSigner> create(const Properties& settings, TaskContext& context);

  // Another login moves to the header Original-Authorization.
  TaskResult<> sign(http::ClientRequest& request) const;
  // After a refusal. Returns whether the next request may have other credentials.
  bool renew() const;

 private:
  std::string region_;
  std::string service_;
  bool has_fixed_keys_ = false;
  std::shared_ptr<object_store::CredentialCache> credentials_;
};

}  // namespace highwater::connect::iceberg
