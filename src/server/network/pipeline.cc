#include "server/network/pipeline.h"

#include "server/network/authorizer.h"

namespace highwater::server::pipeline {
namespace {

// Null unless the request counts toward a request quota.
PeerQuotas* timed_quotas(const RequestContext& context) {
  PeerQuotas* quotas = context.peer.quotas.get();
  return quotas != nullptr && quotas->clock() != nullptr && context.request_quota_applies ? quotas : nullptr;
}

struct WorkerStep {
  std::shared_ptr<ExchangeBase> exchange;
  void (ExchangeBase::*step)();
  PreciseClock clock;
  Duration time;

  void run() {
    const Instant started = clock != nullptr ? clock() : Instant{};
    (*exchange.*step)();
    if (clock != nullptr) time = clock() - started;
  }
};

}  // namespace

void look_up_quotas(RequestContext& context) {
  const quota::QuotaConfigs& configs = context.image->client_quotas();
  Peer& peer = context.peer;
  if (configs.empty() || context.doors.quotas == nullptr) return peer.quotas.reset();
  if (!peer.quotas || !peer.quotas->is_for(configs, peer.principal.name, context.client_id()))
    peer.quotas = std::make_shared<PeerQuotas>(*context.doors.quotas, configs, peer.principal.name, context.client_id(),
                                               context.received);
  peer.quotas->start_timer(context.received);
}

Admission authorize(RequestContext& context, AccessRule rule) {
  if (rule.kind == AccessRule::Kind::anyone) return Admission::admitted;
  const Authorizer* authorizer = context.doors.authorizer;
  if (authorizer != nullptr && !authorizer->is_ready_for(context.peer)) return Admission::not_ready;
  if (rule.kind == AccessRule::Kind::per_resource) return Admission::admitted;
  if (!context.allows(rule.operation, Resource::cluster, cluster_resource)) return Admission::denied;
  // A default quota must not delay heartbeats or elections.
  if (rule.operation == Operation::cluster_action) context.exempt_from_request_quota();
  return Admission::admitted;
}

void charge(RequestContext& context) {
  PeerQuotas* quotas = timed_quotas(context);
  if (quotas == nullptr) return;
  const Instant now = context.doors.reactor->now();
  quotas->stop_timer(now);
  context.throttle_for(quotas->record_time({}, now));
}

// Every client retries after a closed connection, whereas an authorization error is fatal to most.
Answer not_ready(const RequestContext& context) {
  return refuse(context, "ACLs are loading: only super.users on early.start.listeners are served");
}

io::Task<void> run_on_worker(std::shared_ptr<ExchangeBase> exchange, void (ExchangeBase::*step)(),
                             RequestContext& context) {
  io::Reactor& reactor = *context.doors.reactor;
  const PreciseClock clock = timed_quotas(context) != nullptr ? context.peer.quotas->clock() : nullptr;
  const auto work = std::make_shared<WorkerStep>(WorkerStep{std::move(exchange), step, clock, {}});
  co_await io::on_worker(reactor, work, &WorkerStep::run);
  if (PeerQuotas* quotas = timed_quotas(context)) {
    quotas->record_time(work->time, reactor.now());
    if (step == &ExchangeBase::read) quotas->start_timer(reactor.now());
  }
}

void write_on_loop(ExchangeBase& exchange, RequestContext& context) {
  PeerQuotas* quotas = timed_quotas(context);
  if (quotas != nullptr) quotas->start_timer(context.doors.reactor->now());
  exchange.write();
  if (quotas != nullptr) quotas->stop_timer(context.doors.reactor->now());
}

}  // namespace highwater::server::pipeline
