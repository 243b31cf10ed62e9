// PKCS12 as Java reads it. PKCS12_parse is not enough: a key may have a password of its own, there may be several keys,
// and the issuers in a key's chain are not trusted.
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "common/io/tls/legacy_ciphers.h"
#include "common/io/tls/store_formats.h"

namespace highwater::io::tls {
namespace {

using Bags = STACK_OF(PKCS12_SAFEBAG);

struct Pkcs12Content {
  std::vector<PrivateKey> keys;
  std::vector<Certificate> certificates;
  std::vector<Certificate> entries;  // certificates that Java lists: trusted ones, and each key's own
  bool has_keys = false;
};

Certificate share(const Certificate& certificate) {
  X509_up_ref(certificate.get());
  return Certificate(certificate.get());
}

Bags* decrypt_bags(const PKCS7& safe, const std::string& password) {
  if (safe.d.encrypted == nullptr || safe.d.encrypted->enc_data->enc_data == nullptr) return nullptr;
  const PKCS7_ENC_CONTENT& content = *safe.d.encrypted->enc_data;
  const auto decrypt = [&](OSSL_LIB_CTX* library) {
    return static_cast<Bags*>(PKCS12_item_decrypt_d2i_ex(content.algorithm, ASN1_ITEM_rptr(PKCS12_SAFEBAGS),
                                                         password.c_str(), static_cast<int>(password.size()),
                                                         content.enc_data, 1, library, nullptr));
  };
  if (Bags* bags = decrypt(nullptr)) return bags;
  return decrypt(legacy_library().get());  // old Java encrypts certificates with RC2-40
}

bool is_java_entry(const PKCS12_SAFEBAG* bag) {
  const auto trusted_usage = owned(OBJ_txt2obj("2.16.840.1.113894.746875.1.1", 1), ASN1_OBJECT_free);
  return PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != nullptr ||
         X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), trusted_usage.get(), -1) >= 0;
}

StoreResult<void> read_bag(const PKCS12_SAFEBAG* bag, const StoreAccess& access, Pkcs12Content& content) {
  const int type = PKCS12_SAFEBAG_get_nid(bag);
  if (type == NID_certBag) {
    const Certificate& certificate = content.certificates.emplace_back(PKCS12_SAFEBAG_get1_cert(bag));
    if (certificate == nullptr) return bad_content("a certificate is damaged");
    if (is_java_entry(bag)) content.entries.push_back(share(certificate));
  }
  if (type != NID_keyBag && type != NID_pkcs8ShroudedKeyBag) return {};
  content.has_keys = true;
  if (access.use == StoreUse::trust) return {};
  if (type == NID_keyBag) {
    content.keys.emplace_back(EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(bag)));
  } else {
    auto key = decrypt_key(*PKCS12_SAFEBAG_get0_pkcs8(bag), access.key_password);
    if (!key) return std::unexpected(key.error());
    content.keys.push_back(std::move(*key));
  }
  if (content.keys.back() == nullptr) return bad_content("a private key has an unsupported type");
  return {};
}

StoreResult<Pkcs12Content> read_safes(const PKCS12* file, const StoreAccess& access) {
  const auto safes = owned(PKCS12_unpack_authsafes(file), [](auto* all) { sk_PKCS7_pop_free(all, PKCS7_free); });
  if (safes == nullptr) return bad_content("it is damaged");
  Pkcs12Content content;
  for (int i = 0; i < sk_PKCS7_num(safes.get()); ++i) {
    PKCS7* safe = sk_PKCS7_value(safes.get(), i);
    const bool encrypted = PKCS7_type_is_encrypted(safe);
    const auto bags =
        owned(encrypted ? decrypt_bags(*safe, access.store_password.value_or("")) : PKCS12_unpack_p7data(safe),
              [](Bags* all) { sk_PKCS12_SAFEBAG_pop_free(all, PKCS12_SAFEBAG_free); });
    if (bags == nullptr)
      return encrypted ? bad_password(StoreError::Cause::store_password) : bad_content("it is damaged");
    for (int k = 0; k < sk_PKCS12_SAFEBAG_num(bags.get()); ++k)
      if (auto read = read_bag(sk_PKCS12_SAFEBAG_value(bags.get(), k), access, content); !read)
        return std::unexpected(read.error());
  }
  return content;
}

std::vector<Certificate> chain_of(const PrivateKey& key, const std::vector<Certificate>& certificates) {
  std::vector<Certificate> chain;
  const auto is_next = [&](const Certificate& candidate) {
    if (chain.empty()) return X509_check_private_key(candidate.get(), key.get()) == 1;
    const auto same = [&](const Certificate& link) { return X509_cmp(link.get(), candidate.get()) == 0; };
    return X509_check_issued(candidate.get(), chain.back().get()) == X509_V_OK && std::ranges::none_of(chain, same);
  };
  for (;;) {
    const auto next = std::ranges::find_if(certificates, is_next);
    if (next == certificates.end()) return chain;
    chain.push_back(share(*next));
  }
}

}  // namespace

StoreResult<Store> parse_pkcs12(std::string_view bytes, const StoreAccess& access) {
  const auto file = owned(d2i_PKCS12_bio(memory_reader(bytes).get(), nullptr), PKCS12_free);
  if (file == nullptr) return bad_content("it is not a complete JKS, PKCS12 or PEM store");
  if (const auto& password = access.store_password;
      password && PKCS12_mac_present(file.get()) == 1 &&
      PKCS12_verify_mac(file.get(), password->c_str(), static_cast<int>(password->size())) != 1)
    return bad_password(StoreError::Cause::store_password);
  auto content = read_safes(file.get(), access);
  if (!content) return std::unexpected(content.error());
  Store store;
  for (PrivateKey& key : content->keys) {
    std::vector<Certificate> chain = chain_of(key, content->certificates);
    if (!chain.empty()) store.keys.push_back({std::move(key), std::move(chain)});
  }
  if (access.use == StoreUse::trust)
    store.trusted = std::move(content->has_keys ? content->entries : content->certificates);
  return store;
}

}  // namespace highwater::io::tls
