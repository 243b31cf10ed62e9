// Input: a JDBC URL, a line break, and the member highwater.storage of an offset.
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/check.h"
#include "connect/connectors/jdbc/database/address.h"
#include "connect/connectors/jdbc/source/row_samples.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  using namespace connect;
  const std::string_view text = as_text(input);
  std::vector<ConfigKey> keys;
  jdbc::add_confluent_address_keys(keys);
  Config config(keys, {{"connection.url", std::string(text.substr(0, text.find('\n')))}, {"connection.user", "u"}});
  if (const auto address = jdbc::read_address(config, "connection.user", jdbc::Access::read).mysql)
    for (const jdbc::Endpoint& endpoint : address->endpoints) HW_CHECK(postgres::is_network_host(endpoint.host));
  const auto samples = jdbc_source::RowSamples::from_text(text.substr(text.find('\n') + 1));
  HW_CHECK(jdbc_source::RowSamples::from_text(samples.to_text()).rows == samples.rows);
}

static std::vector<Input> seeds() {
  std::vector<Input> all;
  for (const std::string_view text :
       {"jdbc:mysql://a:1,[::1]/b?useSSL=true&sessionVariables=a=1,b='c'&trustStore=file:/d\n5;1,7,10;3,7,30",
        "jdbc:postgresql://a/b?ssl&connectTimeout=1\n0;1"})
    all.emplace_back(text.begin(), text.end());
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
