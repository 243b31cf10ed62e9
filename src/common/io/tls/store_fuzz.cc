// The store parsers that are our own: JKS and the PEM block splitter.
#include "common/foundation/base/check.h"
#include "common/io/tls/certificate.h"
#include "common/io/tls/store_formats.h"
#include "common/io/tls/test_fixtures.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  using namespace io::tls;
  const std::string_view bytes = as_text(input);
  // Without the store password, mutated entries get past the checksum.
  const auto trust = parse_jks(bytes, {StoreUse::trust, std::nullopt, ""});
  if (const auto own = parse_jks(bytes, {StoreUse::keys, std::nullopt, jks_key_password})) {
    HW_CHECK(trust && trust->trusted.size() >= own->keys.size());
    for (const KeyEntry& entry : own->keys) HW_CHECK(entry.key != nullptr && !entry.chain.empty());
  }
  if (trust)
    for (const Certificate& certificate : trust->trusted)
      HW_CHECK(!certificate_info(*certificate).subject.contains('\0'));
  if (const auto certificates = parse_pem_certificates(bytes)) HW_CHECK(!certificates->empty());
  take_error();
}

static std::vector<Input> seeds() {
  std::vector<Input> inputs;
  for (const char* name : {"keystore.jks", "truststore.jks", "subjects.pem"}) {
    const std::string bytes = io::tls::fixture(name);
    inputs.emplace_back(bytes.begin(), bytes.end());
  }
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
