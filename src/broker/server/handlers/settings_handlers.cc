// Configurations, quotas, users, features and telemetry.
#include "broker/server/handlers/handlers.h"
#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/alter_client_quotas_request.h"
#include "common/protocol/messages/alter_client_quotas_response.h"
#include "common/protocol/messages/alter_configs_request.h"
#include "common/protocol/messages/alter_configs_response.h"
#include "common/protocol/messages/alter_user_scram_credentials_request.h"
#include "common/protocol/messages/alter_user_scram_credentials_response.h"
#include "common/protocol/messages/describe_client_quotas_request.h"
#include "common/protocol/messages/describe_client_quotas_response.h"
#include "common/protocol/messages/describe_configs_request.h"
#include "common/protocol/messages/describe_configs_response.h"
#include "common/protocol/messages/describe_user_scram_credentials_request.h"
#include "common/protocol/messages/describe_user_scram_credentials_response.h"
#include "common/protocol/messages/get_telemetry_subscriptions_request.h"
#include "common/protocol/messages/get_telemetry_subscriptions_response.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"
#include "common/protocol/messages/list_config_resources_request.h"
#include "common/protocol/messages/list_config_resources_response.h"
#include "common/protocol/messages/push_telemetry_request.h"
#include "common/protocol/messages/push_telemetry_response.h"
#include "common/protocol/messages/update_features_request.h"
#include "common/protocol/messages/update_features_response.h"

namespace highwater::server {
namespace {

using namespace messages;

// Answered but not advertised: clients must not begin to push what nobody receives.
constexpr Handler quiet(Handler handler) {
  handler.notice = Notice::quiet;
  return handler;
}

constexpr Handler handler_table[] = {
    list_handler<DescribeConfigsRequest, DescribeConfigsResponse, describe_configs, rule::per_resource>(
        ListenerReach::both),
    list_handler<AlterConfigsRequest, AlterConfigsResponse, alter_configs, rule::per_resource>(ListenerReach::both),
    list_handler<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, incremental_alter_configs,
                 rule::per_resource>(ListenerReach::both),
    list_handler<DescribeClientQuotasRequest, DescribeClientQuotasResponse, describe_client_quotas,
                 rule::cluster(Operation::describe_configs)>(),
    list_handler<AlterClientQuotasRequest, AlterClientQuotasResponse, alter_client_quotas,
                 rule::cluster(Operation::alter_configs)>(ListenerReach::both),
    list_handler<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
                 describe_user_scram_credentials, rule::cluster(Operation::describe)>(ListenerReach::both),
    list_handler<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, alter_user_scram_credentials,
                 rule::cluster(Operation::alter)>(ListenerReach::both),
    list_handler<UpdateFeaturesRequest, UpdateFeaturesResponse, update_features, rule::cluster(Operation::alter)>(
        ListenerReach::both),
    quiet(handler<GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, get_telemetry_subscriptions,
                  rule::anyone>()),
    quiet(handler<PushTelemetryRequest, PushTelemetryResponse, push_telemetry, rule::anyone>()),
    handler<ListConfigResourcesRequest, ListConfigResourcesResponse, list_config_resources,
            rule::cluster(Operation::describe_configs)>(),
};

}  // namespace

std::span<const Handler> settings_handlers() { return handler_table; }

}  // namespace highwater::server
