#include "broker/engine/quorum/liveness/peer_probe.h"

#include <string>
#include <utility>

#include "broker/machines/liveness/report.h"

namespace highwater::engine {

namespace {

// In probe intervals. Less than the limit, so that the wait is never taken for silence.
constexpr std::int64_t refusal_backoff = 3;
constexpr Duration suspended_sleep = Duration::from_seconds(3600);

}  // namespace

PeerProbe::PeerProbe(io::Reactor& reactor, liveness::FailureDetector& detector, Target target, MakeRequest make_request,
                     OnResponse on_response)
    : reactor_(reactor),
      detector_(detector),
      target_(std::move(target)),
      make_request_(std::move(make_request)),
      on_response_(std::move(on_response)),
      wake_(reactor),
      task_(reactor.ready()) {
  detector_.watch(target_.node, reactor_.now());
  task_.spawn(run());
}

bool PeerProbe::is(liveness::PeerState state) const {
  return support_ == Support::supported && !suspended_ && detector_.state(target_.node) == state;
}

bool PeerProbe::is_reached() const {
  return channel_ != nullptr && channel_->usable() &&
         (is(liveness::PeerState::responsive) || is(liveness::PeerState::late));
}

// If later attempts hang, this node may be cut off, and the other one may be running again.
bool PeerProbe::is_absent() const {
  return support_ == Support::unsupported || (is_refused() && reactor_.now() - refused_at_ < lease_length());
}

LivenessMetrics::Peer PeerProbe::metrics() const {
  return {.node = target_.node,
          .is_silent = is(liveness::PeerState::silent),
          .limit = detector_.limit(target_.node),
          .round_trip = detector_.round_trip(target_.node)};
}

void PeerProbe::resume() {
  if (!std::exchange(suspended_, false)) return;
  detector_.watch(target_.node, reactor_.now());
  send_soon();
}

void PeerProbe::send_soon() {
  due_ = {};
  wake_.notify();
}

io::Task<void> PeerProbe::run() {
  while (support_ != Support::unsupported) {
    const Instant started = reactor_.now();
    if (suspended_ || started < due_) {
      const Instant until = suspended_ ? started + suspended_sleep : due_;
      co_await wake_.wait(until);
      continue;
    }
    const Duration timeout = detector_.outage_after(target_.node);
    link::LinkResult<void> outcome;
    if (channel_ != nullptr && channel_->usable()) {
      outcome = co_await probe(timeout);
    } else {
      outcome = co_await connect(timeout);
    }
    // A connection attempt fails with the same error whether it is refused or times out.
    const bool hung = (reactor_.now() - started) * 2 >= timeout;
    if (outcome.has_value() || hung) continue;
    ++refusals_;
    refused_at_ = started;
    detector_.watch(target_.node, reactor_.now());
    due_ = is_refused() ? reactor_.now() + detector_.probe_interval() * refusal_backoff : Instant{};
  }
  channel_.reset();
}

io::Task<link::LinkResult<void>> PeerProbe::connect(Duration timeout) {
  // The backoff after a refusal says nothing about the node.
  if (std::exchange(due_, Instant{}) != Instant{} && is_refused()) detector_.watch(target_.node, reactor_.now());
  link::ChannelOptions options;
  options.client_id = std::string(liveness::probe_client_id);
  options.connect_timeout = options.request_timeout = timeout;
  options.security = target_.security;
  channel_ = std::make_unique<link::Channel>(reactor_, target_.address, std::move(options));
  auto opened = co_await channel_->open();
  if (!opened.has_value()) co_return opened;
  support_ = channel_->feature_level(liveness::probe_feature) > 0 ? Support::supported : Support::unsupported;
  detector_.on_heard(target_.node, reactor_.now());
  co_return opened;
}

// Any response will do, even an error.
io::Task<link::LinkResult<void>> PeerProbe::probe(Duration timeout) {
  const Instant sent = reactor_.now();
  due_ = sent + detector_.probe_interval();
  link::Channel::Outgoing request = make_request_(*channel_);
  request.timeout = timeout;
  auto response = co_await channel_->exchange(std::move(request));
  if (!response.has_value()) co_return std::unexpected(response.error());
  refusals_ = 0;
  detector_.on_heard(target_.node, reactor_.now(), reactor_.now() - sent);
  if (on_response_) on_response_(sent, response->body);
  co_return link::LinkResult<void>{};
}

}  // namespace highwater::engine
