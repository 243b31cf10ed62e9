#include "client/library/admin_body.h"

#include <algorithm>

namespace highwater::kafka {

std::unexpected<Error> admin_error(const admin::Error& error, std::string_view what) {
  Error converted = failed(error.cause, what);
  if (error.message && !error.message->empty()) converted.text = std::string(what) + ": " + *error.message;
  if (converted.kind == Error::Kind::unreachable && !converted.maybe_done && error.node != no_node)
    converted.text = std::string(what) + ": broker " + std::to_string(error.node) + " cannot be reached";
  return std::unexpected(std::move(converted));
}

Broker to_program(const admin::Node& node) {
  return {.id = node.id,
          .host = node.host,
          .port = static_cast<std::uint16_t>(node.port),
          .rack = node.rack.value_or(""),
          .is_fenced = node.is_fenced};
}

admin::ReplicaTargets from_program(const ReplicaTargets& targets) {
  admin::ReplicaTargets converted;
  for (const auto& [partition, replicas] : targets) converted[from_program(partition)] = replicas;
  return converted;
}

Duration to_duration(Milliseconds time) {
  return Duration::from_ms(std::clamp<std::int64_t>(time.count(), 0, INT32_MAX));
}

Result<Admin> AdminBody::open(const Config& config, const Runtime* runtime) {
  HW_ASSIGN(AdminSettings settings, read_admin_settings(config));
  HW_ASSIGN(std::shared_ptr<Loop> loop, Loop::attach(std::move(settings.cluster), runtime));
  return Admin(std::make_unique<AdminBody>(settings.calls, Denials(config), std::move(loop)));
}

void AdminBody::apply(const CallOptions& options) {
  if (options.timeout) options_.call_timeout = to_duration(*options.timeout);
  if (options.unreachable_timeout) options_.unreachable_timeout = to_duration(*options.unreachable_timeout);
  if (options.retries) options_.retries = *options.retries;
  if (options.waits_for_leaders)
    leaderless_ = *options.waits_for_leaders ? admin::Leaderless::wait : admin::Leaderless::fail;
  if (options.label) label_ = options.label;
}

Admin::Admin(std::unique_ptr<AdminBody> body) : body_(std::move(body)) {}
Admin::Admin(Admin&&) noexcept = default;
Admin& Admin::operator=(Admin&&) noexcept = default;
Admin::~Admin() = default;

Result<Admin> Admin::open(const Config& config) { return AdminBody::open(config, nullptr); }
Result<Admin> Admin::open(const Config& config, const Runtime& runtime) { return AdminBody::open(config, &runtime); }

Admin Admin::with(const CallOptions& options) const {
  auto body = std::make_unique<AdminBody>(*body_);
  body->apply(options);
  return Admin(std::move(body));
}

}  // namespace highwater::kafka
