#include "client/admin/admin_settings.h"

namespace highwater::client::admin {

Options read_options(SettingReader& reader) {
  Options options;
  options.call_timeout = reader.milliseconds("default.api.timeout.ms", 60'000);
  options.operation_timeout = reader.milliseconds("request.timeout.ms", 30'000);
  options.backoff = reader.milliseconds("retry.backoff.ms", 100);
  options.backoff_max = reader.milliseconds("retry.backoff.max.ms", 1'000);
  options.retries = reader.int32("retries", INT32_MAX);
  return options;
}

}  // namespace highwater::client::admin
