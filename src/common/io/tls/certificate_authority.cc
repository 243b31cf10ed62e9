#include "common/io/tls/certificate_authority.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "common/foundation/base/bytes.h"
#include "common/io/tls/store_formats.h"

namespace highwater::io::tls {
namespace {

bool add_extensions(X509* certificate, X509* issuer, const std::vector<std::string>& hosts) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const auto add = [&](int nid, const char* value) {
    const auto extension = owned(X509V3_EXT_conf_nid(nullptr, &context, nid, value), X509_EXTENSION_free);
    return extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1;
  };
  if (!add(NID_subject_key_identifier, "hash")) return false;
  if (certificate == issuer)
    return add(NID_basic_constraints, "critical,CA:TRUE") && add(NID_key_usage, "critical,keyCertSign");
  std::string names;
  for (const std::string& host : hosts) {
    const bool is_address = owned(a2i_IPADDRESS(host.c_str()), ASN1_OCTET_STRING_free) != nullptr;
    names.append(names.empty() ? "" : ",").append(is_address ? "IP:" : "DNS:").append(host);
  }
  return add(NID_authority_key_identifier, "keyid") && add(NID_ext_key_usage, "serverAuth,clientAuth") &&
         (names.empty() || add(NID_subject_alt_name, names.c_str()));
}

bool set_fields(X509* certificate, const CertificateRequest& request) {
  const auto serial = owned(BN_new(), BN_free);
  return X509_set_version(certificate, X509_VERSION_3) == 1 &&
         BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) != nullptr &&
         ASN1_TIME_set(X509_getm_notBefore(certificate), request.not_before.ms / 1000) != nullptr &&
         ASN1_TIME_set(X509_getm_notAfter(certificate), request.not_after.ms / 1000) != nullptr &&
         X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName, MBSTRING_UTF8,
                                    as_bytes(request.common_name).data(), static_cast<int>(request.common_name.size()),
                                    -1, 0) == 1;
}

// Without an issuer the certificate is self-signed.
Result<PemIdentity> create_identity(const CertificateRequest& request, X509* issuer, EVP_PKEY* issuer_key) {
  const PrivateKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const Certificate certificate(X509_new());
  if (issuer == nullptr) {
    issuer = certificate.get();
    issuer_key = key.get();
  }
  const Bio key_text = memory_writer();
  const Bio certificate_text = memory_writer();
  const bool created =
      key != nullptr && set_fields(certificate.get(), request) && X509_set_pubkey(certificate.get(), key.get()) == 1 &&
      X509_set_issuer_name(certificate.get(), X509_get_subject_name(issuer)) == 1 &&
      add_extensions(certificate.get(), issuer, request.hosts) &&
      X509_sign(certificate.get(), issuer_key, EVP_sha256()) > 0 &&
      PEM_write_bio_PrivateKey(key_text.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1 &&
      PEM_write_bio_X509(certificate_text.get(), certificate.get()) == 1;
  if (!created) return failure("cannot create a certificate for " + request.common_name + ": " + take_error());
  return PemIdentity{written_text(key_text), written_text(certificate_text)};
}

}  // namespace

Result<PemIdentity> create_authority(const CertificateRequest& request) {
  return create_identity(request, nullptr, nullptr);
}

Result<PemIdentity> issue_certificate(const PemIdentity& authority, const CertificateRequest& request) {
  const auto key = parse_pem_key(authority.key, "");
  const auto chain = parse_pem_certificates(authority.certificate);
  if (!key || !chain) return failure("the key or certificate of the CA is damaged");
  return create_identity(request, chain->front().get(), key->get());
}

}  // namespace highwater::io::tls
