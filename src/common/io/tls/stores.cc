#include "common/io/tls/stores.h"

#include <fmt/core.h>
#include <openssl/err.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

namespace highwater::io::tls {
namespace {

struct StoreKeys {
  StoreUse use;
  std::string_view location;
  std::string_view type;
  std::string_view password;
  std::string_view inline_pem;
};

constexpr StoreKeys key_store{StoreUse::keys, "ssl.keystore.location", "ssl.keystore.type", "ssl.keystore.password",
                              "ssl.keystore.key"};
constexpr StoreKeys trust_store{StoreUse::trust, "ssl.truststore.location", "ssl.truststore.type",
                                "ssl.truststore.password", "ssl.truststore.certificates"};
constexpr std::string_view inline_chain = "ssl.keystore.certificate.chain";
constexpr std::string_view key_password = "ssl.key.password";

StoreResult<std::string> read_store_file(const std::string& path) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0) return bad_content(std::strerror(errno));
  if (!S_ISREG(status.st_mode)) return bad_content("it is not a regular file");
  const auto size = static_cast<std::size_t>(status.st_size);
  if (size > store_bytes_max) return bad_content(fmt::format("it is larger than {} MiB", store_bytes_max >> 20));
  const auto file = owned(std::fopen(path.c_str(), "rbe"), [](std::FILE* open) { std::fclose(open); });
  if (file == nullptr) return bad_content(std::strerror(errno));
  std::string bytes(size, '\0');
  bytes.resize(std::fread(bytes.data(), 1, size, file.get()));
  return bytes;
}

StoreResult<Store> parse_pem_store(std::string_view text, const StoreAccess& access) {
  auto certificates = parse_pem_certificates(text);
  if (!certificates) return std::unexpected(certificates.error());
  if (access.use == StoreUse::trust) return Store{{}, std::move(*certificates)};
  auto key = parse_pem_key(text, access.key_password);
  if (!key) return std::unexpected(key.error());
  Store store;
  store.keys.push_back({std::move(*key), std::move(*certificates)});
  return store;
}

StoreResult<Store> read_store(const Settings& settings, const StoreKeys& keys) {
  const StoreAccess access{keys.use, settings.find(keys.password),
                           settings.find(key_password).value_or(settings.text(keys.password))};
  if (std::string text = settings.text(keys.inline_pem); !text.empty()) {
    if (keys.use == StoreUse::keys) text = settings.text(inline_chain) + '\n' + text;
    return parse_pem_store(text, access);
  }
  const auto bytes = read_store_file(settings.text(keys.location));
  if (!bytes) return std::unexpected(bytes.error());
  if (!is_jks(*bytes) && bytes->contains("-----BEGIN ")) return parse_pem_store(*bytes, access);
  if (keys.use == StoreUse::keys && !access.store_password && settings.lower_case(keys.type, "") != "pem")
    return bad_password(StoreError::Cause::store_password);
  return is_jks(*bytes) ? parse_jks(*bytes, access) : parse_pkcs12(*bytes, access);
}

std::string describe(const StoreError& error, const Settings& settings, const StoreKeys& keys) {
  if (error.cause == StoreError::Cause::content) return error.text;
  const std::string_view key = error.cause == StoreError::Cause::key_password ? key_password : keys.password;
  if (!settings.find(key)) return fmt::format("it needs {}, which is not set", key);
  return fmt::format("{} is incorrect, or the store is damaged", settings.name(key));
}

Result<Store> load_store(const Settings& settings, const StoreKeys& keys) {
  const std::string path = settings.text(keys.location);
  const bool is_inline = !settings.text(keys.inline_pem).empty();
  const bool has_password = !settings.text(keys.password).empty();
  if (path.empty() && !is_inline) {
    if (has_password)
      return failure(fmt::format("{} is set, but {} is not", settings.name(keys.password), keys.location));
    return Store{};
  }
  if (!path.empty() && is_inline)
    return failure(
        fmt::format("set only one of {} and {}", settings.name(keys.location), settings.name(keys.inline_pem)));
  const std::string type = settings.lower_case(keys.type, "jks");
  if (type != "jks" && type != "pkcs12" && type != "pem")
    return failure(fmt::format("{}={} is not supported: convert the store to PKCS12, JKS or PEM",
                               settings.name(keys.type), settings.text(keys.type)));
  if (type == "pem" && has_password)
    return failure(fmt::format("{} cannot be used with PEM: remove it (an encrypted key uses {})",
                               settings.name(keys.password), key_password));

  auto store = read_store(settings, keys);
  ERR_clear_error();
  if (store && store->keys.empty() && store->trusted.empty())
    store = bad_content(keys.use == StoreUse::keys ? "it contains no private key with a certificate"
                                                   : "it contains no certificate");
  if (store) return std::move(*store);
  const std::string source = is_inline ? settings.name(keys.inline_pem) : settings.name(keys.location) + '=' + path;
  return failure(fmt::format("cannot load {}: {}", source, describe(store.error(), settings, keys)));
}

}  // namespace

Result<Store> load_stores(const Settings& settings) {
  if (settings.text(key_store.inline_pem).empty() != settings.text(inline_chain).empty())
    return failure(fmt::format("{} and {} must be set together", settings.name(key_store.inline_pem),
                               settings.name(inline_chain)));
  auto own = load_store(settings, key_store);
  if (!own) return own;
  auto trust = load_store(settings, trust_store);
  if (!trust) return trust;
  return Store{std::move(own->keys), std::move(trust->trusted)};
}

std::string store_file_stamp(const Settings& settings) {
  std::string stamp;
  for (const std::string_view key : {key_store.location, trust_store.location}) {
    struct stat status{};
    if (::stat(settings.text(key).c_str(), &status) != 0) continue;
    stamp += fmt::format("{} {} {} {}.{};", key, status.st_ino, status.st_size, status.st_ctim.tv_sec,
                         status.st_ctim.tv_nsec);
  }
  return stamp;
}

}  // namespace highwater::io::tls
