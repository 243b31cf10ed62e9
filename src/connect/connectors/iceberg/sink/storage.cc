#include "connect/connectors/iceberg/sink/storage.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/io/linux/descriptor.h"
#include "connect/connectors/iceberg/sink/cloud_options.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect::iceberg {
namespace {

using object_store::Error;
using object_store::failed;
using object_store::StoreResult;

constexpr std::size_t max_buckets = 16;  // clients, each with its connections

constexpr const char* supported_locations =
    "only s3://BUCKET/KEY, gs://BUCKET/KEY, abfss://CONTAINER@HOST/KEY and file:/PATH are supported";

// file:/a, file:///a or /a.
std::optional<std::string> local_path(std::string_view location) {
  if (location.starts_with("file:")) location.remove_prefix(location.starts_with("file:///") ? 7 : 5);
  return location.starts_with('/') && !location.starts_with("//") ? std::optional(std::string(location)) : std::nullopt;
}

std::unexpected<Error> file_error(const std::string& path, int number) {
  const bool may_pass = number == ENOSPC || number == EDQUOT || number == EMFILE || number == ENFILE;
  return std::unexpected(Error{.kind = may_pass ? Error::Kind::transient : Error::Kind::failed,
                               .text = fmt::format("{}: {}", path, std::generic_category().message(number))});
}

std::string parent_of(const std::string& path) { return path.substr(0, std::max<std::size_t>(1, path.rfind('/'))); }
const char* name_of(const std::string& path) { return path.c_str() + path.rfind('/') + 1; }

// Creates it durably if it is missing.
StoreResult<io::Descriptor> open_directory(const std::string& path) {
  auto opened = open_resolved(path, O_RDONLY | O_DIRECTORY);
  if (!opened && opened.error() == ENOENT) {
    HW_ASSIGN(const io::Descriptor parent, open_directory(parent_of(path)));
    if ((::mkdirat(parent.get(), name_of(path), 0777) != 0 && errno != EEXIST) || ::fsync(parent.get()) != 0)
      return file_error(path, errno);
    opened = open_resolved(path, O_RDONLY | O_DIRECTORY);
  }
  if (!opened) return file_error(path, opened.error());
  return io::Descriptor(*opened);
}

StoreResult<> write_local(const std::string& path, std::string_view content) {
  HW_ASSIGN(const io::Descriptor directory, open_directory(parent_of(path)));
  const io::Descriptor file(
      ::openat(directory.get(), name_of(path), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0666));
  if (!file.valid()) return file_error(path, errno);
  while (!content.empty()) {
    const ssize_t written = ::write(file.get(), content.data(), content.size());
    if (written < 0 && errno != EINTR) return file_error(path, errno);
    if (written > 0) content.remove_prefix(static_cast<std::size_t>(written));
  }
  return ::fsync(file.get()) == 0 && ::fsync(directory.get()) == 0 ? StoreResult<>() : file_error(path, errno);
}

StoreResult<std::string> read_local(const std::string& path, std::optional<object_store::Range> range) {
  const auto opened = open_resolved(path, O_RDONLY | O_NONBLOCK);
  if (!opened) return file_error(path, opened.error());
  const io::Descriptor file(*opened);
  struct stat status{};
  if (::fstat(file.get(), &status) != 0) return file_error(path, errno);
  const auto size = static_cast<std::uint64_t>(status.st_size), first = range ? std::min(range->first, size) : 0;
  const std::uint64_t wanted = range ? std::min(range->size, size - first) : size;
  if (wanted > object_store::Store::get_bytes_max) return file_error(path, EFBIG);
  std::string content(wanted, '\0');
  for (std::size_t done = 0; done < content.size();) {
    const ssize_t read = ::pread(file.get(), &content[done], content.size() - done, static_cast<off_t>(first + done));
    if (read == 0 || (read < 0 && errno != EINTR)) return file_error(path, read == 0 ? EIO : errno);
    if (read > 0) done += static_cast<std::size_t>(read);
  }
  return content;
}

std::string region_of(const Properties& settings) {
  for (const char* key : {"client.region", "s3.region"})
    if (const std::string_view region = trimmed_value(settings, key); !region.empty()) return std::string(region);
  return "";
}

// Both become part of a host name.
bool is_plain_name(std::string_view name) {
  return !name.empty() && !name.starts_with('.') &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") == std::string_view::npos;
}

}  // namespace

object_store::ConnectionOptions Storage::connection_to(std::string_view endpoint) const {
  // The clouds' own endpoints have certificates of public authorities.
  return {.tls = endpoint.empty() ? http::ClientTls() : tls_,
          .is_cancelled = [this] { return context_.is_cancelled(); }};
}

StoreResult<> Storage::check_worker_identity(std::string_view instead) const {
  if (!context_.is_restricted()) return {};
  return failed(
      fmt::format("a restricted connector (highwater.restricted=true) cannot use the worker's credentials; use vended "
                  "credentials, or set iceberg.catalog.{}",
                  instead));
}

StoreResult<object_store::S3Options> Storage::s3_options(const std::string& bucket, const Properties& settings) const {
  const auto text = [&](std::string_view key) { return std::string(trimmed_value(settings, key)); };
  object_store::S3Options options{
      .bucket = bucket,
      .region = region_of(settings),
      .url = web::without_final_slashes(text("s3.endpoint")),
      .is_path_style = http::equals_ignoring_case(text("s3.path-style-access"), "true"),
      .credentials = {.keys = {text("s3.access-key-id"), text("s3.secret-access-key"), text("s3.session-token")}},
      .acl = text("s3.acl"),
      .region_setting = "iceberg.catalog.client.region",
      .storage_class = text("s3.write.storage-class"),
      .connection = connection_to(text("s3.endpoint"))};
  if (!is_plain_name(bucket) || (!options.region.empty() && !is_plain_name(options.region)))
    return failed("the name of the bucket or region is invalid");
  if (options.credentials.keys.key_id.empty()) {
    if (http::equals_ignoring_case(text("s3.remote-signing-enabled"), "true"))
      return failed("the catalog asks for remote signing, which is not supported; use vended credentials or keys");
    HW_TRY(check_worker_identity("s3.access-key-id"));
  }
  if (const std::string role = text("client.assume-role.arn"); !role.empty())
    options.credentials.role = {role, text("client.assume-role.session-name"), text("client.assume-role.external-id")};
  const std::string encryption = http::to_lower(text("s3.sse.type"));
  if (encryption == "custom") {
    options.customer_key = crypto::decode_base64(text("s3.sse.key")).value_or("");
    if (options.customer_key.size() != 32) return failed("s3.sse.key must be 32 bytes in Base64");
  } else if (encryption == "kms" || encryption == "dsse-kms") {
    options.encryption = encryption == "kms" ? "aws:kms" : "aws:kms:dsse";
    options.kms_key_id = text("s3.sse.key");
  } else if (encryption == "s3") {
    options.encryption = "AES256";
  } else if (!encryption.empty() && encryption != "none") {
    return failed("the catalog names an unknown s3.sse.type");
  }
  return options;
}

StoreResult<std::unique_ptr<object_store::Store>> Storage::open(const std::string& scheme, const std::string& authority,
                                                                const Properties& settings) const {
  if (scheme == "s3" || scheme == "s3a" || scheme == "s3n") {
    HW_ASSIGN(object_store::S3Options options, s3_options(authority, settings));
    return object_store::open_s3(std::move(options));
  }
  if (scheme == "gs") {
    HW_ASSIGN(object_store::GcsOptions options, gcs_options(authority, settings));
    if (options.credentials.json.empty() && !options.credentials.is_anonymous)
      HW_TRY(check_worker_identity("gcs.oauth2.token"));
    options.connection = connection_to(options.url);
    return object_store::open_gcs(options);
  }
  if (scheme != "abfs" && scheme != "abfss" && scheme != "wasb" && scheme != "wasbs")
    return failed(supported_locations);
  HW_ASSIGN(object_store::AzureOptions options, azure_options(authority, settings));
  if (options.account.key.empty() && options.account.sas.empty())
    HW_TRY(check_worker_identity("adls.sas-token.ACCOUNT"));
  options.connection = connection_to(options.account.url.contains(".blob.core.") ? "" : options.account.url);
  return object_store::open_azure(options);
}

StoreResult<Storage::Object> Storage::find(const std::string& location, const Properties& settings) {
  if (const auto path = local_path(location)) {
    auto resolved = context_.files().resolve(*path);
    if (!resolved) return failed(resolved.error().text);
    return Object{.key = std::move(*resolved)};
  }
  const std::string scheme = location.substr(0, location.find("://"));
  const std::size_t start = scheme.size() + 3, slash = location.find('/', start);
  if (slash == std::string::npos) return failed(supported_locations);
  std::pair key(location.substr(0, slash), settings);
  auto found = buckets_.find(key);
  if (found == buckets_.end()) {
    HW_ASSIGN(auto bucket, open(scheme, location.substr(start, slash - start), settings));
    if (buckets_.size() == max_buckets) buckets_.clear();
    found = buckets_.emplace(std::move(key), std::move(bucket)).first;
  }
  return Object{found->second.get(), location.substr(slash + 1)};
}

StoreResult<std::string> Storage::read(const std::string& location, const Properties& settings,
                                       std::optional<object_store::Range> range) {
  HW_ASSIGN(const Object object, find(location, settings));
  if (object.bucket == nullptr) return read_local(object.key, range);
  auto content = object.bucket->get(object.key, range);
  is_working_ = content.has_value();
  if (!content) return std::unexpected(content.error());
  if (!*content) return failed("it does not exist");
  return std::move(**content);
}

StoreResult<> Storage::write(const std::string& location, std::string_view content, const Properties& settings) {
  HW_ASSIGN(const Object object, find(location, settings));
  if (object.bucket == nullptr) return write_local(object.key, content);
  // The name is unique, so an object that exists is that of an earlier attempt.
  const auto created = object.bucket->create(object.key, content);
  is_working_ = created.has_value();
  return created ? StoreResult<>() : std::unexpected(created.error());
}

void Storage::remove(const std::string& location, const Properties& settings) {
  const auto object = find(location, settings);
  if (!object || context_.is_cancelled()) return;
  if (object->bucket != nullptr) {
    is_working_ = is_working_ && object->bucket->remove(object->key).has_value();
  } else if (const auto directory = open_resolved(parent_of(object->key), O_RDONLY | O_DIRECTORY)) {
    ::unlinkat(io::Descriptor(*directory).get(), name_of(object->key), 0);
  }
}

Result<void> Storage::check_visible(const std::string& location) const {
  const auto path = local_path(location);
  if (!path) return {};
  HW_ASSIGN(const std::string resolved, context_.files().resolve(*path));
  if (::access(resolved.c_str(), F_OK) == 0) return {};
  return failure(
      fmt::format("the worker does not see {}; the worker and the catalog must use the same file system", *path));
}

}  // namespace highwater::connect::iceberg
