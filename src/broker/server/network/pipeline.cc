#include "broker/server/network/pipeline.h"

#include "broker/server/network/authorizer.h"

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

// The log cuts a longer reason.
constexpr std::string_view listing_refusal = "no memory for the reply";

// These run a step of the exchange and count its time toward the request quota.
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

// Awaits the handler. Its coroutine uses the context, so it ends with the awaiting one even if the exchange lives on.
class HandlerCall {
 public:
  HandlerCall(ExchangeBase& exchange, RequestContext& context) : exchange_(exchange), context_(context) {}
  ~HandlerCall() { exchange_.destroy_handler(); }
  HandlerCall(const HandlerCall&) = delete;
  HandlerCall& operator=(const HandlerCall&) = delete;

  bool await_ready() const { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> awaiting) {
    return exchange_.start_handler(context_, awaiting);
  }
  void await_resume() { exchange_.take_response(); }

 private:
  ExchangeBase& exchange_;
  RequestContext& context_;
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

ExchangeBase::ExchangeBase(const RequestContext& context)
    : frame(context.frame), header(context.header), reader(frame.view().subspan(header.size)) {}

ExchangeBase::~ExchangeBase() = default;

void ExchangeBase::write() {
  constexpr std::size_t spare_bytes = 256;  // for the header, or for a short response
  const std::size_t bytes = listing_budget != nullptr ? response_bytes() : 0;
  if (listing_budget != nullptr && !listing_budget->claim_response(bytes)) {
    answer = {AnswerKind::hang_up, {}, std::string(header.api->name) + ": " + std::string(listing_refusal)};
    return;
  }
  wire::Writer writer(bytes + spare_bytes);
  begin_answer(writer, header);
  encode_response(writer);
  answer = take_answer(writer);
}

io::Task<Answer> run(std::unique_ptr<ExchangeBase> owned, RequestContext& context, AccessRule rule, Codec codec) {
  ExchangeBase& exchange = *owned;
  std::shared_ptr<ExchangeBase> shared;
  if (codec == Codec::long_on_worker) shared = std::move(owned);

  look_up_quotas(context);
  if (shared && context.frame.size() > short_frame_bytes) {
    co_await run_on_worker(shared, &ExchangeBase::read, context);
    context.held = shared;
  } else {
    exchange.read();
  }

  if (!exchange.decoded) {
    if (!exchange.reader.over_budget() || !exchange.respond_oversized())
      co_return refuse(context, exchange.reader.error());
  } else if (const Admission admission = authorize(context, rule); admission == Admission::admitted) {
    if (context.listings != nullptr && is_always_listing(context.header.api->key)) co_await context.reserve_listing();
    co_await HandlerCall(exchange, context);
    if (context.listing_budget != nullptr && context.listing_budget->is_exceeded())
      co_return refuse(context, listing_refusal);
    if (context.answer != AnswerKind::send) co_return Answer{context.answer, {}, {}};
  } else if (admission == Admission::not_ready) {
    co_return not_ready(context);
  } else {
    exchange.respond_denied();
  }

  charge(context);
  exchange.complete_response(context);
  exchange.listing_budget = context.listing_budget;
  if (shared && (context.held || context.answer_length == AnswerLength::long_list)) {
    exchange.image = context.image;
    co_await run_on_worker(shared, &ExchangeBase::write, context);
  } else {
    write_on_loop(exchange, context);
  }
  co_return std::move(exchange.answer);
}

}  // namespace highwater::server::pipeline
