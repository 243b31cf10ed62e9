#include "broker/server/handlers/alter_configs.h"

#include "common/machines/configs/broker_settings.h"

namespace highwater::server {

engine::ControllerCaller alter_configs_caller(const RequestContext& context) {
  return controller_caller(context, static_cast<std::int32_t>(context.doors.settings->network.request_timeout.ms()));
}

}  // namespace highwater::server
