#include "common/io/tls/equal_subjects.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/io/tls/openssl.h"

namespace highwater::io::tls {
namespace {

// Bounds the signatures that a peer can make us check.
constexpr int presented_certificates_max = 8;

using Chain = std::vector<Certificate>;  // the peer's certificate first

bool is_signed_by(X509* certificate, X509* issuer) {
  EVP_PKEY* key = X509_get0_pubkey(issuer);
  return X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(issuer)) == 0 && key != nullptr &&
         X509_verify(certificate, key) == 1;
}

Certificate trusted_issuer(X509_STORE_CTX* context, X509* certificate) {
  const auto candidates = owned(X509_STORE_CTX_get1_certs(context, X509_get_issuer_name(certificate)),
                                [](auto* stack) { sk_X509_pop_free(stack, X509_free); });
  for (int i = 0; i < sk_X509_num(candidates.get()); ++i) {
    X509* candidate = sk_X509_value(candidates.get(), i);
    // A copy would lose these restrictions of the system's store.
    if (X509_get0_reject_objects(candidate) != nullptr || X509_get0_trust_objects(candidate) != nullptr) continue;
    if (is_signed_by(certificate, candidate)) return Certificate(X509_dup(candidate));
  }
  return nullptr;
}

// Copies of certificates of which each is signed by the next, and the last is trusted. Empty if there are none.
Chain chain_by_signatures(X509_STORE_CTX* context) {
  auto* presented = X509_STORE_CTX_get0_untrusted(context);
  if (sk_X509_num(presented) > presented_certificates_max) return {};
  X509* current = X509_STORE_CTX_get0_cert(context);
  std::vector<X509*> unused;
  for (int i = 0; i < sk_X509_num(presented); ++i) unused.push_back(sk_X509_value(presented, i));
  for (Chain chain;;) {
    std::erase(unused, current);
    if (chain.emplace_back(X509_dup(current)) == nullptr) return {};
    if (Certificate anchor = trusted_issuer(context, current)) {
      chain.push_back(std::move(anchor));
      return chain;
    }
    const auto issuer = std::ranges::find_if(unused, [current](X509* other) { return is_signed_by(current, other); });
    if (issuer == unused.end()) return {};
    current = *issuer;
  }
}

// Gives a name of its own to each CA that has the subject of the certificate below it. The lowest of them keeps the
// subject, so that host names and name constraints are still checked against it.
bool rename_issuers(const Chain& chain) {
  for (std::size_t i = chain.size() - 1; i > 0; --i) {
    X509* issuer = chain[i].get();
    X509* issued = chain[i - 1].get();
    if (X509_NAME_cmp(X509_get_subject_name(issued), X509_get_issuer_name(issued)) != 0) continue;
    // A certificate of version 1 counts as a CA only while it is its own issuer.
    const bool is_old_root = i + 1 == chain.size() && X509_get_version(issuer) == X509_VERSION_1 &&
                             X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(issuer)) == 0;
    const auto name = owned(X509_NAME_dup(X509_get_subject_name(issuer)), X509_NAME_free);
    const std::string depth = std::to_string(i);
    const bool renamed = name != nullptr &&
                         X509_NAME_add_entry_by_NID(name.get(), NID_dnQualifier, MBSTRING_ASC, as_bytes(depth).data(),
                                                    static_cast<int>(depth.size()), -1, 0) == 1 &&
                         X509_set_subject_name(issuer, name.get()) == 1 &&
                         X509_set_issuer_name(issued, name.get()) == 1 &&
                         (!is_old_root || X509_set_issuer_name(issuer, name.get()) == 1);
    if (!renamed) return false;
  }
  return true;
}

// Renaming invalidates signatures. They were checked on the originals.
int ignore_signatures(int accepted, X509_STORE_CTX* context) {
  return accepted == 1 || X509_STORE_CTX_get_error(context) == X509_V_ERR_CERT_SIGNATURE_FAILURE ? 1 : 0;
}

int verify_renamed(const Chain& chain, const X509_VERIFY_PARAM* parameters) {
  const auto free_stack = [](auto* stack) { sk_X509_free(stack); };
  const auto intermediates = owned(sk_X509_new_null(), free_stack);
  const auto anchors = owned(sk_X509_new_null(), free_stack);
  for (std::size_t i = 1; i < chain.size(); ++i)
    if (sk_X509_push(i + 1 == chain.size() ? anchors.get() : intermediates.get(), chain[i].get()) <= 0)
      return X509_V_ERR_OUT_OF_MEM;
  const auto context = owned(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  if (context == nullptr ||
      X509_STORE_CTX_init(context.get(), nullptr, chain.front().get(), intermediates.get()) != 1 ||
      X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(context.get()), parameters) != 1)
    return X509_V_ERR_OUT_OF_MEM;
  X509_STORE_CTX_set0_trusted_stack(context.get(), anchors.get());
  X509_STORE_CTX_set_verify_cb(context.get(), ignore_signatures);
  if (X509_verify_cert(context.get()) != 1) {
    const int code = X509_STORE_CTX_get_error(context.get());
    return code == X509_V_OK ? X509_V_ERR_UNSPECIFIED : code;
  }
  // Only the signatures of this very chain were checked.
  auto* built = X509_STORE_CTX_get0_chain(context.get());
  for (std::size_t i = 0; i < chain.size(); ++i)
    if (sk_X509_value(built, static_cast<int>(i)) != chain[i].get()) return X509_V_ERR_CERT_UNTRUSTED;
  return X509_V_OK;
}

}  // namespace

int verify_equal_subjects(X509_STORE_CTX* failed) {
  const int code = X509_STORE_CTX_get_error(failed);
  if (code == X509_V_OK) return X509_V_ERR_UNSPECIFIED;
  if (code != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT && code != X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN &&
      code != X509_V_ERR_CERT_SIGNATURE_FAILURE)
    return code;
  ERR_set_mark();
  const Chain chain = chain_by_signatures(failed);
  const int result =
      !chain.empty() && rename_issuers(chain) ? verify_renamed(chain, X509_STORE_CTX_get0_param(failed)) : code;
  ERR_pop_to_mark();
  return result;
}

}  // namespace highwater::io::tls
