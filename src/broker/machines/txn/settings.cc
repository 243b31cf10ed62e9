#include "broker/machines/txn/settings.h"

#include "common/machines/configs/config_table.h"
#include "common/machines/configs/values.h"

namespace highwater::txn {

TxnSettings txn_settings(const configs::ConfigMap& broker) {
  const configs::ConfigReader config(configs::Scope::broker, broker);
  const auto ms_of = [&config](const char* key) { return Duration::from_ms(config.integer(key)); };
  TxnSettings settings;
  settings.timeout_check_interval = ms_of("transaction.abort.timed.out.transaction.cleanup.interval.ms");
  settings.id_expiration = ms_of("transactional.id.expiration.ms");
  settings.expiry_check_interval = ms_of("transaction.remove.expired.transaction.cleanup.interval.ms");
  return settings;
}

}  // namespace highwater::txn
