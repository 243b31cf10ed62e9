#include "connect/connectors/files/hdfs/webhdfs.h"

#include <fmt/core.h>

#include <cstdlib>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/http/url.h"
#include "connect/connectors/files/writer/partitioner.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect::hdfs {
namespace {

using storage::Upload;

Json body_of(const http::Response& response) { return Json::parse(response.body).value_or(Json()); }
std::string exception_of(const http::Response& response) {
  return response.ok() ? "" : body_of(response)["RemoteException"]["exception"].text();
}

std::string describe_error(const http::Response& response) {
  if (response.status == 401) return "HDFS returned 401: set hdfs.user.name; Kerberos is not supported";
  const Json error = body_of(response)["RemoteException"];
  if (error.is_null()) return web::describe("HDFS", response);
  const std::string& message = error["message"].text();
  return web::excerpt(
      fmt::format("HDFS returned {}: {}", error["exception"].text(), message.substr(0, message.find('\n'))));
}

// WebHDFS reports nearly every exception as 403, also a standby NameNode, safe mode and a lack of DataNodes.
bool is_permanent(const http::Response& response) {
  const std::string name = exception_of(response);
  if (name.empty()) return !web::is_transient(response.status);
  return response.status == 400 || response.status == 401 || response.status == 404 ||
         name == "AccessControlException" || name == "SecurityException" || name == "ParentNotDirectoryException" ||
         name == "FileAlreadyExistsException" || name == "InvalidPathException" ||
         name == "PathComponentTooLongException";
}

std::unexpected<TaskError> error_of(const TaskResult<http::Response>& outcome) {
  if (!outcome) return std::unexpected(outcome.error());
  // A file is missing where another task has taken over and cleaned up.
  const bool may_pass = !is_permanent(*outcome) || exception_of(*outcome) == "FileNotFoundException";
  return may_pass ? retriable(describe_error(*outcome)) : fatal(describe_error(*outcome));
}

TaskResult<> expect_ok(const TaskResult<http::Response>& outcome) {
  return outcome && outcome->ok() ? TaskResult<>() : error_of(outcome);
}

class FileSystem final : public storage::Store {
 public:
  FileSystem(TaskContext& context, web::Target target, NameNodes nodes, std::string user)
      : context_(context), target_(std::move(target)), nodes_(std::move(nodes)), user_(std::move(user)) {}

  TaskResult<> append(Upload& upload, std::string_view bytes, const std::string& staging) override {
    upload.parts.emplace_back();
    // A failed append may have written part of the bytes, so it is not repeated.
    if (!upload.id.empty()) return expect_ok(transfer("POST", upload.id, "APPEND", bytes));
    // Each attempt has a new name, because the file of a failed one keeps its lease.
    for (;;) {
      upload.id = staging + "/" + crypto::encode_base64url(crypto::secure_random(12));
      auto created = expect_ok(transfer("PUT", upload.id, "CREATE", bytes));
      if (created || !created.error().is_retriable()) return created;
      if (auto waited = context_.back_off(created.error().text); !waited) return waited;
    }
  }

  TaskResult<bool> publish(const Upload& upload) override {
    HW_TRY(expect_ok(call("PUT", upload.path.substr(0, upload.path.rfind('/')), "MKDIRS")));
    auto response = call("PUT", upload.id, rename_to(upload.path) + "&renameoptions=OVERWRITE");
    if (!response || (!response->ok() && response->status != 404)) return error_of(response);
    // HttpFS ignores the option, and reports a failure as false.
    if (response->ok() && body_of(*response)["boolean"].as_bool() != false) return true;
    response = call("GET", upload.path, "GETFILESTATUS");
    if (!response || (!response->ok() && response->status != 404)) return error_of(response);
    return response->ok();
  }

  // The next commit removes the staging directory.
  void discard(const Upload& /*upload*/) override {}

  TaskResult<> remove_staging(const std::string& staging) override {
    return expect_ok(call("DELETE", staging, "DELETE&recursive=true"));
  }

  TaskResult<bool> create(const std::string& path, std::string_view bytes, const std::string& staging) override {
    Upload upload;
    if (auto written = append(upload, bytes, staging); !written) return std::unexpected(written.error());
    const auto response = call("PUT", upload.id, rename_to(path));
    if (!response || !response->ok()) return error_of(response);
    return body_of(*response)["boolean"].as_bool().value_or(false);
  }

  TaskResult<std::optional<std::string>> read(const std::string& path) override {
    auto response = transfer("GET", path, "OPEN", {});
    if (response && response->status == 404) return std::nullopt;
    if (!response || !response->ok()) return error_of(response);
    return std::move(response->body);
  }

  TaskResult<> remove(const std::string& path) override { return expect_ok(call("DELETE", path, "DELETE")); }

  TaskResult<std::vector<std::string>> list(const std::string& directory, const std::string& /*after*/) override {
    const auto response = call("GET", directory, "LISTSTATUS");
    std::vector<std::string> names;
    if (response && exception_of(*response) == "FileNotFoundException") return names;
    if (!response || !response->ok()) return error_of(response);
    const Json body = body_of(*response);
    if (!body.contains("FileStatuses")) return fatal("hdfs.url is not a WebHDFS server: " + describe_error(*response));
    for (const Json& file : body["FileStatuses"]["FileStatus"].items()) names.push_back(file["pathSuffix"].text());
    return names;
  }

  TaskResult<std::int64_t> modified_ms(const std::string& path) override {
    const auto response = call("GET", path, "LISTSTATUS");
    if (!response || !response->ok()) return error_of(response);
    const Json body = body_of(*response);
    const auto& files = body["FileStatuses"]["FileStatus"].items();
    return files.empty() ? 0 : files.front()["modificationTime"].as_int().value_or(0);
  }

 private:
  std::string rename_to(const std::string& path) const {
    return "RENAME&destination=" + http::escape(nodes_.root + "/" + path);
  }

  // Tries the NameNodes in turn until the active one responds.
  TaskResult<http::Response> call(const char* method, const std::string& path, const std::string& operation) {
    std::string target =
        fmt::format("/webhdfs/v1{}?op={}", replace_all(http::escape(nodes_.root + "/" + path), "%2F", "/"), operation);
    if (!user_.empty()) target += "&user.name=" + http::escape(user_);
    for (std::size_t failures = 1;; ++failures) {
      auto response = target_.send({.method = method, .url = nodes_.origins[active_] + target});
      if (response ? response->status < 400 || is_permanent(*response) : !response.error().is_retriable())
        return response;
      active_ = (active_ + 1) % nodes_.origins.size();
      if (failures % nodes_.origins.size() != 0) continue;
      HW_TRY(context_.back_off(error_of(response).error().text));
    }
  }

  // The NameNode redirects to the DataNode that takes or has the data.
  TaskResult<http::Response> transfer(const char* method, const std::string& path, const std::string& operation,
                                      std::string_view bytes) {
    auto response = call(method, path, operation);
    if (response && response->ok() && !bytes.empty()) return fatal("HDFS did not name a DataNode for the data");
    if (!response || response->status != 307) return response;
    const std::string location(response->header("Location").value_or(""));
    if (nodes_.origins[active_].starts_with("https:") && !location.starts_with("https:"))
      return fatal("HDFS redirects from https to a DataNode without TLS");
    return target_.send(
        {.method = method, .url = location, .headers = {{"Content-Type", "application/octet-stream"}}, .body = bytes});
  }

  TaskContext& context_;
  web::Target target_;
  NameNodes nodes_;
  std::size_t active_ = 0;
  std::string user_;
};

}  // namespace

Result<NameNodes> parse_name_nodes(const Config& config) {
  NameNodes nodes;
  for (std::string text : config.list(config.has("store.url") ? "store.url" : "hdfs.url")) {
    const bool is_rpc = text.starts_with("hdfs://");
    if (is_rpc) text.replace(0, 4, "http");
    if (text.starts_with("webhdfs://")) text.replace(0, 7, "http");
    if (text.starts_with("swebhdfs://")) text.replace(0, 8, "https");
    auto url = http::Url::parse(text);
    if (!url || url->host.empty() || !url->user_info.empty())
      return failure("expected URLs such as webhdfs://namenode:9870");
    if (is_rpc) url->port = static_cast<std::uint16_t>(config.integer("hdfs.http.port"));
    nodes.origins.push_back(url->origin());
    nodes.root = web::without_final_slashes(url->target);
    if (nodes.root.starts_with("/webhdfs/v1")) nodes.root.erase(0, 11);
    if (!nodes.root.empty() && (!nodes.root.starts_with('/') || !storage::is_plain_path(nodes.root.substr(1))))
      return failure("the URL's path must not contain colons, or segments that are empty, '.' or '..'");
  }
  if (nodes.origins.empty()) return failure("the URL of a NameNode is required");
  return nodes;
}

TaskResult<std::unique_ptr<storage::Store>> open_file_system(const Config& config, TaskContext& context) {
  HW_ASSIGN(auto nodes, or_fatal(parse_name_nodes(config)));
  HW_ASSIGN(auto target, web::Target::create(config, "hdfs.", {.timeout = Duration::from_seconds(120)}, context));
  std::string user = config.text("hdfs.user.name");
  for (const char* variable : {"HADOOP_USER_NAME", "USER"}) {
    const char* value = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe): nothing sets variables
    if (user.empty() && value != nullptr) user = value;
  }
  return std::make_unique<FileSystem>(context, std::move(target), std::move(nodes), std::move(user));
}

}  // namespace highwater::connect::hdfs
