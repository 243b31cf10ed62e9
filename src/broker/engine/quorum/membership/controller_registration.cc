#include "broker/engine/quorum/membership/controller_registration.h"

#include <utility>

#include "common/machines/metadata/groups_feature.h"
#include "common/machines/metadata/placement_features.h"
#include "common/machines/metadata/unstable_features.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/controller_registration_response.h"

namespace highwater::engine {

ControllerRegistration::ControllerRegistration(Cores& cores, const RaftOptions& options, ControllerRouter& router,
                                               Logger log)
    : reactor_(cores.reactor(0)),
      options_(options),
      channel_(cores, 0, router),
      log_(std::move(log)),
      task_(std::in_place, reactor_.ready()) {}

void ControllerRegistration::register_if_missing(const metadata::MetadataImage& image) {
  if (!options_.is_controller || !task_.has_value() || task_->size() > 0) return;
  if (!metadata::has_controller_registration(image.metadata_version())) return;
  const metadata::ControllerImage* known = image.controllers().find(options_.node);
  if (known == nullptr || known->incarnation != options_.incarnation) task_->spawn(send());
}

io::Task<void> ControllerRegistration::send() {
  const auto features = metadata::supported_ranges({.with_unstable = options_.unstable_features});
  messages::ControllerRegistrationRequest request;
  request.controller_id = options_.node;
  request.incarnation_id = options_.incarnation;
  for (const auto& each : options_.listeners)
    request.listeners.push_back({each.name, each.host, each.port, each.security_protocol});
  for (const auto& [name, range] : features) request.features.push_back({name, range.lowest, range.highest});
  request.features.push_back({metadata::groups_feature, 0, 1});
  if (options_.is_broker) request.features.push_back({metadata::broker_role_feature, 0, 1});
  const auto response = co_await channel_.ask<messages::ControllerRegistrationResponse>(request, ControllerCaller());
  if (response.error_code != 0)
    log_.warn("This controller is not registered yet: {}", api::error_name(api::error_from_wire(response.error_code)));
  // Allow time for the record to be replicated before another attempt.
  co_await reactor_.sleep_until(reactor_.now() + Duration::from_seconds(1));
}

}  // namespace highwater::engine
