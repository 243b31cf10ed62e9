// The files of tables, in an object store or in the directories that the worker allows.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/object_store/s3.h"
#include "connect/api/connector.h"

namespace highwater::connect::iceberg {

// `settings` are the properties of Iceberg's S3FileIO, GCSFileIO and ADLSFileIO, such as s3.endpoint.
class Storage {
 public:
  Storage(TaskContext& context, http::ClientTls tls) : context_(context), tls_(std::move(tls)) {}

  object_store::StoreResult<std::string> read(const std::string& location, const Properties& settings,
                                              std::optional<object_store::Range> range = {});
  object_store::StoreResult<> write(const std::string& location, std::string_view content, const Properties& settings);
  // Does nothing during an outage, so that it ends quickly.
  void remove(const std::string& location, const Properties& settings);
  // Fails if the location is a local file that the worker may not or cannot see.
  Result<void> check_visible(const std::string& location) const;

 private:
  struct Object {
    object_store::Store* bucket = nullptr;  // null for a local file
    std::string key;                        // or the resolved path
  };

  object_store::StoreResult<Object> find(const std::string& location, const Properties& settings);
  object_store::StoreResult<std::unique_ptr<object_store::Store>> open(const std::string& scheme,
                                                                       const std::string& authority,
                                                                       const Properties& settings) const;
  // `endpoint` is empty for the cloud's own.
  object_store::ConnectionOptions connection_to(std::string_view endpoint) const;
  // Fails if the connector may not use the worker's credentials.
  object_store::StoreResult<> check_worker_identity(std::string_view instead) const;
  object_store::StoreResult<object_store::S3Options> s3_options(const std::string& bucket,
                                                                const Properties& settings) const;

  TaskContext& context_;
  http::ClientTls tls_;
  std::map<std::pair<std::string, Properties>, std::unique_ptr<object_store::Store>> buckets_;
  bool is_working_ = true;
};

}  // namespace highwater::connect::iceberg
