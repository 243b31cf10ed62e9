// AlterUserScramCredentials: handed to the controller.
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "common/protocol/messages/alter_user_scram_credentials_request.h"
#include "common/protocol/messages/alter_user_scram_credentials_response.h"

namespace highwater::server {

using messages::AlterUserScramCredentialsRequest;
using messages::AlterUserScramCredentialsResponse;

io::Task<AlterUserScramCredentialsResponse> alter_user_scram_credentials(
    const AlterUserScramCredentialsRequest& request, RequestContext& context) {
  return hand_on<AlterUserScramCredentialsResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
