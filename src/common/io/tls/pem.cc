#include <fmt/core.h>
#include <openssl/pem.h>

#include "common/io/tls/legacy_ciphers.h"
#include "common/io/tls/store_formats.h"

namespace highwater::io::tls {
namespace {

constexpr std::string_view pem_begin = "-----BEGIN ";
constexpr std::string_view pem_dashes = "-----";

// OpenSSL needs the line breaks that a properties file loses.
std::string with_line_breaks(std::string_view body) {
  if (body.contains("Proc-Type:")) return std::string(body);  // the headers of a traditional encrypted key
  constexpr std::size_t line_length = 64;
  std::string lines;
  std::size_t count = 0;
  for (const char character : body) {
    if (std::string_view(" \t\r\n").contains(character)) continue;
    if (count++ % line_length == 0) lines += '\n';
    lines += character;
  }
  return lines + '\n';
}

StoreResult<std::vector<std::string>> pem_blocks(std::string_view text, std::string_view label_suffix) {
  std::vector<std::string> blocks;
  for (std::size_t at = text.find(pem_begin); at != std::string_view::npos; at = text.find(pem_begin)) {
    text.remove_prefix(at + pem_begin.size());
    const std::string_view label = text.substr(0, text.find(pem_dashes));
    const std::size_t body = label.size() + pem_dashes.size();
    const std::size_t end = text.find("-----END ", body);
    if (end == std::string_view::npos) return bad_content("a PEM block has no END line");
    if (label.ends_with(label_suffix))
      blocks.push_back(fmt::format("-----BEGIN {0}-----{1}-----END {0}-----\n", label,
                                   with_line_breaks(text.substr(body, end - body))));
    text.remove_prefix(end);
  }
  return blocks;
}

// The cipher in the header of a traditional encrypted key, if OpenSSL has retired it. Java reads no such key.
std::string retired_cipher(std::string_view block) {
  constexpr std::string_view header = "DEK-Info: ";
  const std::size_t at = block.find(header);
  if (at == std::string_view::npos) return {};
  block.remove_prefix(at + header.size());
  const std::string name(block.substr(0, block.find(',')));
  const bool is_retired = EVP_get_cipherbyname(name.c_str()) != nullptr &&
                          owned(EVP_CIPHER_fetch(nullptr, name.c_str(), nullptr), EVP_CIPHER_free) == nullptr;
  return is_retired ? name : "";
}

}  // namespace

StoreResult<std::vector<Certificate>> parse_pem_certificates(std::string_view text) {
  const auto blocks = pem_blocks(text, "CERTIFICATE");
  if (!blocks) return std::unexpected(blocks.error());
  if (blocks->empty()) return bad_content("it contains no certificate");
  std::string no_password;  // with a null pointer, OpenSSL would prompt on the terminal
  std::vector<Certificate> certificates;
  for (const std::string& block : *blocks)
    if (certificates.emplace_back(
            PEM_read_bio_X509_AUX(memory_reader(block).get(), nullptr, nullptr, no_password.data())) == nullptr)
      return bad_content("a certificate is damaged");
  return certificates;
}

StoreResult<PrivateKey> parse_pem_key(std::string_view text, std::string password) {
  const auto blocks = pem_blocks(text, "PRIVATE KEY");
  if (!blocks) return std::unexpected(blocks.error());
  if (blocks->size() != 1)
    return bad_content(fmt::format("it must contain one private key, but has {}", blocks->size()));
  if (blocks->front().starts_with("-----BEGIN ENCRYPTED PRIVATE KEY")) {
    const auto encrypted = owned(
        PEM_read_bio_PKCS8(memory_reader(blocks->front()).get(), nullptr, nullptr, password.data()), X509_SIG_free);
    if (encrypted == nullptr) return bad_content("the private key is damaged");
    return decrypt_key(*encrypted, password);
  }
  if (const std::string cipher = retired_cipher(blocks->front()); !cipher.empty())
    return bad_content(
        fmt::format("the cipher {} is not supported in this format; convert the key to PKCS #8", cipher));
  PrivateKey key(PEM_read_bio_PrivateKey(memory_reader(blocks->front()).get(), nullptr, nullptr, password.data()));
  if (key != nullptr) return key;
  if (blocks->front().contains("ENCRYPTED")) return bad_password(StoreError::Cause::key_password);
  return bad_content("the private key is damaged");
}

}  // namespace highwater::io::tls
