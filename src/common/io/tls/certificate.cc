#include "common/io/tls/certificate.h"

#include <fmt/core.h>
#include <openssl/x509v3.h>

#include <ctime>
#include <optional>
#include <utility>

#include "common/foundation/base/bytes.h"

namespace highwater::io::tls {
namespace {

// All other attributes are written as an OID and the hexadecimal DER of the value.
constexpr std::pair<int, std::string_view> rfc2253_keywords[] = {
    {NID_commonName, "CN"},          {NID_countryName, "C"},      {NID_localityName, "L"},
    {NID_stateOrProvinceName, "ST"}, {NID_organizationName, "O"}, {NID_organizationalUnitName, "OU"},
    {NID_streetAddress, "STREET"},   {NID_domainComponent, "DC"}, {NID_userId, "UID"}};

std::optional<std::string> take_buffer(unsigned char* bytes, int length) {
  if (length < 0) return std::nullopt;
  std::string text(as_text({bytes, static_cast<std::size_t>(length)}));
  OPENSSL_free(bytes);
  return text;
}

std::string hex_value(const ASN1_STRING* value) {
  unsigned char* bytes = nullptr;
  const int length = i2d_ASN1_PRINTABLE(value, &bytes);
  const std::string der = take_buffer(bytes, length).value_or("");
  std::string text = "#";
  for (const std::uint8_t byte : as_bytes(der)) text += fmt::format("{:02x}", byte);
  return text;
}

std::string escaped_value(std::string_view value) {
  const std::size_t first = value.find_first_not_of(" \r");
  const std::size_t last = value.find_last_not_of(" \r");
  std::string text;
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (i < first || i > last || std::string_view(",=+<>#;\"\\").contains(value[i])) text += '\\';
    text += value[i] == '\0' ? "\\00" : value.substr(i, 1);
  }
  return text;
}

std::string string_value(const ASN1_STRING* value) {
  constexpr unsigned long text_types =
      B_ASN1_PRINTABLESTRING | B_ASN1_T61STRING | B_ASN1_IA5STRING | B_ASN1_BMPSTRING | B_ASN1_UTF8STRING;
  if ((ASN1_tag2bit(ASN1_STRING_type(value)) & text_types) == 0) return hex_value(value);
  unsigned char* bytes = nullptr;
  const int length = ASN1_STRING_to_UTF8(&bytes, value);
  const auto text = take_buffer(bytes, length);
  return text ? escaped_value(*text) : hex_value(value);
}

std::string attribute_text(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(entry);
  for (const auto& [nid, keyword] : rfc2253_keywords)
    if (nid == OBJ_obj2nid(type)) return fmt::format("{}={}", keyword, string_value(value));
  char oid[4096] = {};  // OpenSSL prints no longer one
  OBJ_obj2txt(oid, sizeof oid, type, 1);
  return std::string(oid) + '=' + hex_value(value);
}

WallTime wall_time_of(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return {::timegm(&parts) * 1000};
}

}  // namespace

std::string java_subject(const X509& certificate) {
  const X509_NAME* name = X509_get_subject_name(&certificate);
  const auto rdn_of = [name](int index) { return X509_NAME_ENTRY_set(X509_NAME_get_entry(name, index)); };
  std::string text;
  // The RDNs are reversed, but the attributes within one keep their order.
  for (int end = X509_NAME_entry_count(name); end > 0;) {
    int begin = end - 1;
    while (begin > 0 && rdn_of(begin - 1) == rdn_of(begin)) --begin;
    for (int i = begin; i < end; ++i) {
      if (!text.empty()) text += i == begin ? ',' : '+';
      text += attribute_text(X509_NAME_get_entry(name, i));
    }
    end = begin;
  }
  return text;
}

CertificateInfo certificate_info(const X509& certificate) {
  CertificateInfo info;
  info.subject = java_subject(certificate);
  info.not_before = wall_time_of(X509_get0_notBefore(&certificate));
  info.not_after = wall_time_of(X509_get0_notAfter(&certificate));
  const Bio writer = memory_writer();
  ASN1_TIME_print_ex(writer.get(), X509_get0_notAfter(&certificate), ASN1_DTFLGS_ISO8601);
  info.expiry = written_text(writer);
  const auto names =
      owned(static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)),
            GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    GENERAL_NAME_print(writer.get(), sk_GENERAL_NAME_value(names.get(), i));
    info.alternative_names.insert(written_text(writer));
  }
  return info;
}

}  // namespace highwater::io::tls
