// AlterClientQuotas: handed to the controller.
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "common/protocol/messages/alter_client_quotas_request.h"
#include "common/protocol/messages/alter_client_quotas_response.h"

namespace highwater::server {

using messages::AlterClientQuotasRequest;
using messages::AlterClientQuotasResponse;

io::Task<AlterClientQuotasResponse> alter_client_quotas(const AlterClientQuotasRequest& request,
                                                        RequestContext& context) {
  return hand_on<AlterClientQuotasResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
