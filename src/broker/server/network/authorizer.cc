#include "broker/server/network/authorizer.h"

#include <algorithm>
#include <utility>

#include "broker/auth/group_sources.h"
#include "broker/server/network/client_host.h"
#include "broker/server/network/request_context.h"
#include "common/io/reactor.h"
#include "common/machines/access/audit_line.h"
#include "common/protocol/api/api_table.h"
#include "common/protocol/api/service_clients.h"

namespace highwater::server {
namespace {

constexpr const char* audit_logger = "kafka.authorizer.logger";

}  // namespace

std::string acl_host(const Peer& peer) { return client_host(peer.address).substr(1); }

Authorizer::Authorizer(Options options, const metadata::ImageHandle& image, const Logger& log, LogLevels& levels)
    : policy_(std::make_shared<const access::Policy>(std::move(options.policy))),
      early_listeners_(std::move(options.early_listeners)),
      group_sources_(options.group_sources),
      image_(image),
      cache_(*policy_),
      log_(log.named(audit_logger)),
      level_(levels.cell(audit_logger)) {}

bool Authorizer::is_ready_for(const Peer& peer) const {
  if (loaded_) return true;
  return std::ranges::find(early_listeners_, peer.listener->name) != early_listeners_.end() &&
         policy_->super_users.contains(peer.principal.text());
}

bool Authorizer::allows(const RequestContext& context, const access::Action& action, Audit audit) {
  if (!is_ready_for(context.peer)) return false;
  const access::Subject subject = subject_of(context.peer);
  const access::Decision decision = cache_.decide(image_->acl_index(), subject, action);
  const LogLevel level = level_.load(std::memory_order_relaxed);
  const auto line = [&] { return access::audit_line(subject, action, decision, context.header.api->name); };
  if (decision.allowed) {
    if (level <= LogLevel::debug) log_.debug("{}", line());
  } else if (audit == Audit::logged && level <= LogLevel::info) {
    // A denied DESCRIBE tells a client no more than a listing, which is not logged either.
    const bool is_check = action.operation == Operation::describe && context.header.client_id == api::rights_client_id;
    if (level <= LogLevel::debug || (!is_check && may_log_denial(context.doors.reactor->now())))
      log_.info("{}", line());
  }
  return decision.allowed;
}

bool Authorizer::allows_any(const Peer& peer, Operation operation, Resource resource) {
  return is_ready_for(peer) && access::allows_any(*policy_, image_->acl_index(), subject_of(peer), operation, resource);
}

NodeId Authorizer::node_without_groups() const {
  return group_sources_ == nullptr ? no_node : group_sources_->node_without_groups();
}

access::Subject Authorizer::subject_of(const Peer& peer) {
  principal_.assign(peer.principal.type).append(1, ':').append(peer.principal.name);
  if (address_ != peer.address) {
    address_ = peer.address;
    host_ = acl_host(peer);
  }
  return {principal_, host_, peer.principal.groups.get(), node_without_groups() == no_node};
}

bool Authorizer::may_log_denial(Instant now) {
  if (now >= second_ends_) {
    if (denials_ > logged_denials_per_second_max)
      log_.info("{} denials were not logged", denials_ - logged_denials_per_second_max);
    second_ends_ = now + Duration::from_seconds(1);
    denials_ = 0;
  }
  if (++denials_ == logged_denials_per_second_max + 1)
    log_.info("Further denials in this second are only counted; level DEBUG logs them all");
  return denials_ <= logged_denials_per_second_max;
}

}  // namespace highwater::server
