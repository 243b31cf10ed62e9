#include "broker/node/access_control.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/machines/configs/authorizer_settings.h"

namespace highwater::node {

std::unique_ptr<server::Authorizer> make_authorizer(const configs::BrokerSettings& settings,
                                                    const auth::GroupSources* group_sources,
                                                    const metadata::ImageHandle& image, const Logger& log,
                                                    LogLevels& levels) {
  const auto configured = configs::authorizer_settings(settings.text);
  HW_CHECK(configured.has_value());  // validated with the settings
  if (!configured->enabled) return nullptr;
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  server::Authorizer::Options options{.group_sources = group_sources};
  options.policy.super_users.insert(configured->super_users.begin(), configured->super_users.end());
  options.policy.allow_if_no_acl = configured->allow_if_no_acl;
  options.early_listeners = config.is_set("early.start.listeners") ? config.list("early.start.listeners")
                                                                   : settings.controller_listener_names;
  return std::make_unique<server::Authorizer>(std::move(options), image, log, levels);
}

void warn_if_acls_are_ignored(const configs::BrokerSettings& settings, const metadata::MetadataImage& image,
                              const Logger& log) {
  const metadata::AclIndex& acls = image.acl_index();
  if (!acls.by_range().empty() && !acls.ranges_grant() && configs::has_authorizer(settings.text))
    log.warn(
        "Some ACLs name an address range, such as {:.256}. Earlier releases ignore them. This node enforces such DENY "
        "ACLs; such ALLOW ACLs grant access once metadata.version is 4.4-IV1",
        acls.by_range().begin()->second->host);
  const std::size_t count = image.acls().size();
  if (count == 0 || configs::has_authorizer(settings.text)) return;
  log.warn(
      "{} {} not take effect: every client of this node has full access. To enforce ACLs, set authorizer.class.name={}",
      count, count == 1 ? "ACL is stored and does" : "ACLs are stored and do", configs::standard_authorizer);
}

quota::Window quota_window(const configs::BrokerSettings& settings, const std::string& prefix) {
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  const std::int64_t seconds = config.integer(prefix + ".size.seconds");
  // A window of more than 68 years would overflow a Duration.
  return {std::min(config.integer(prefix + ".num"), INT32_MAX / seconds), Duration::from_seconds(seconds)};
}

server::ClientQuotas::Options quota_options(const configs::BrokerSettings& settings, server::PreciseClock clock) {
  return {quota_window(settings, "quota.window"), quota_window(settings, "controller.quota.window"), clock};
}

}  // namespace highwater::node
