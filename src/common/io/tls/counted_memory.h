// Brings OpenSSL under the counting allocator (common/foundation/base/counted.h).
#pragma once

namespace highwater::io::tls {

// Counts all that OpenSSL allocates as the memory of connections, which most of it is. Has no effect once the process
// has used OpenSSL.
void count_openssl_memory();

}  // namespace highwater::io::tls
