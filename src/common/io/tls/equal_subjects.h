// Verifies chains in which a certificate has the subject of the CA that signed it. Without key identifiers, OpenSSL
// takes such a certificate for self-signed and looks for no issuer, or takes the wrong one of two CAs. Java goes by the
// signature.
#pragma once

struct x509_store_ctx_st;  // NOLINT(readability-identifier-naming)

namespace highwater::io::tls {

// For a verification that has reported an error. If signatures lead from the peer's certificate to a
// trusted one, returns the result of all of OpenSSL's checks on that chain, as an X509_V_ code. Else the same error.
int verify_equal_subjects(x509_store_ctx_st* failed);

}  // namespace highwater::io::tls
