#include "common/link/channel.h"

#include <algorithm>
#include <array>

#include "common/foundation/wire/reader.h"
#include "common/link/authentication_log.h"
#include "common/link/fetch_reception.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/request_header.h"
#include "common/protocol/messages/response_header.h"

namespace highwater::link {

namespace {

constexpr std::size_t pieces_per_write = 64;
// Until the handshake has succeeded, the size may be the first bytes of another protocol.
constexpr std::size_t handshake_answer_bytes_max = std::size_t{128} << 20;
// Where a response may have any size, no timeout fits it. So the timeouts start again after each of these.
constexpr std::size_t answer_step_bytes = std::size_t{8} << 20;
constexpr Duration throttle_max = Duration::from_seconds(600);
constexpr Duration reception_interval = Duration::from_ms(20);
constexpr std::size_t read_ahead_bytes = (32 << 10) - 64;  // jemalloc caches blocks of up to 32 KiB for each thread

// What the socket has now, which may be nothing. No value if the stream has ended or failed.
std::optional<Slice> read_ahead(io::Socket& socket) {
  Slice buffer = Slice::allocate(read_ahead_bytes);
  const auto count = socket.try_read(buffer.writable());
  if (!count.has_value() || *count == std::size_t{0}) return std::nullopt;
  return buffer.part(0, count->value_or(0));
}

Slice take_front(Slice& from, std::size_t count) {
  Slice front = from.part(0, count);
  from = from.part(count, from.size() - count);
  return front;
}

// Returns the part of `target` that `ahead` was too short for.
MutableBytes fill_from(Slice& ahead, MutableBytes target) {
  const Slice taken = take_front(ahead, std::min(ahead.size(), target.size()));
  std::ranges::copy(taken.view(), target.begin());
  return target.subspan(taken.size());
}

// Sets `missing` to the part of the frame that is still to be read. A small frame is copied, so that it does not keep
// the whole buffer alive.
Slice take_frame(Slice& ahead, std::size_t size, MutableBytes& missing) {
  missing = {};
  if (size <= ahead.size() && size >= read_ahead_bytes / 2) return take_front(ahead, size);
  Slice frame = Slice::allocate(size);
  missing = fill_from(ahead, frame.writable());
  return frame;
}

io::Future<io::Done> next_round(io::Reactor& reactor) {
  auto [promise, future] = reactor.make_future<io::Done>();
  reactor.post([done = std::move(promise)]() mutable { done.complete({}); });
  return std::move(future);
}

}  // namespace

Channel::Channel(io::Reactor& reactor, io::Address address, ChannelOptions options)
    : reactor_(&reactor), address_(std::move(address)), options_(std::move(options)), tasks_(reactor.ready()) {}

Channel::~Channel() { close(); }

std::optional<std::int16_t> Channel::version_of(api::ApiKey key, std::int16_t lowest, std::int16_t highest) const {
  for (const SpokenVersions& spoken : versions_) {
    if (spoken.key != static_cast<std::int16_t>(key)) continue;
    const std::int16_t version = std::min(spoken.highest, highest);
    if (version >= std::max(spoken.lowest, lowest)) return version;
  }
  return std::nullopt;
}

io::Task<LinkResult<void>> Channel::open() {
  HW_CHECK(state_ == State::fresh);
  state_ = State::opening;
  auto socket = co_await reactor_->network().connect(address_, options_.connect_timeout);
  if (!socket.has_value() || state_ != State::opening) {
    fail(LinkError::unreachable);
    co_return std::unexpected(LinkError::unreachable);
  }
  socket_ = std::move(*socket);
  if (options_.security.tls != nullptr) {
    const LinkResult<void> secured = co_await start_tls();
    if (!secured) co_return secured;
  }
  tasks_.spawn(read_loop());
  if (!failure_text_.empty()) co_return std::unexpected(LinkError::authentication);  // the alert was already there
  LinkResult<void> asked = co_await ask_versions();
  if (asked && options_.security.sasl != nullptr) asked = co_await log_in();
  if (!asked.has_value()) {
    fail(asked.error());
    co_return asked;
  }
  if (state_ != State::opening) co_return std::unexpected(LinkError::disconnected);
  state_ = State::open;
  if (options_.idle_max) tasks_.spawn(close_when_idle());
  co_return LinkResult<void>{};
}

Channel::Outgoing Channel::begin(api::ApiKey key, std::int16_t version) {
  Outgoing request{wire::Writer(256), key, version, next_correlation_++, options_.request_timeout};
  request.writer.i32(0);  // the frame's size, patched when it is known
  encode(request.writer,
         messages::RequestHeader{.request_api_key = static_cast<std::int16_t>(key),
                                 .request_api_version = version,
                                 .correlation_id = request.correlation_id,
                                 .client_id = wire::Text(options_.client_id)},
         api::request_header_version(key, version));
  return request;
}

void Channel::append_frame(Outgoing& request, std::deque<Slice>& bytes) {
  request.writer.patch_i32(0, static_cast<std::int32_t>(request.writer.size() - 4));
  for (Slice& piece : request.writer.take()) bytes.push_back(std::move(piece));
}

void Channel::queue(Outgoing& request) {
  last_used_ = reactor_->now();
  append_frame(request, renewal_ ? renewal_->held_bytes : outgoing_);
  start_writing();
}

void Channel::start_writing() {
  if (!std::exchange(writing_, true)) tasks_.spawn(write_loop());
}

io::Future<LinkResult<Answer>> Channel::exchange(Outgoing request) {
  using Answered = io::Future<LinkResult<Answer>>;
  renew_session_if_due();
  if (state_ != State::open && state_ != State::opening) {
    return Answered::ready(std::unexpected(LinkError::disconnected));
  }
  if (full()) return Answered::ready(std::unexpected(LinkError::busy));
  if (renewal_) ++renewal_->held_requests;
  auto [promise, future] = reactor_->make_future<LinkResult<Answer>>();
  pending_.push_back(
      {request.key, request.version, request.correlation_id, reactor_->now(), request.timeout, std::move(promise)});
  queue(request);
  watch(request.timeout);
  return std::move(future);
}

void Channel::watch(Duration timeout) { watch_until(reactor_->now() + timeout); }

void Channel::watch_until(Instant deadline) {
  if (deadline >= next_check_ || state_ == State::closed) return;
  next_check_ = deadline;
  tasks_.spawn(check_deadlines_at(deadline));
}

bool Channel::can_change_client() const {
  return usable() && pending_.empty() && !renewal_ && !has_sent_unanswered_ && throttled_until_ <= reactor_->now();
}

void Channel::change_client(const ChannelOptions& options) {
  options_.client_id = options.client_id;
  options_.request_timeout = options.request_timeout;
  options_.in_flight_max = options.in_flight_max;
  options_.answer_bytes_max = options.answer_bytes_max;
  options_.failure_count = options.failure_count;
}

io::Future<LinkResult<void>> Channel::flushed() {
  using Flushed = io::Future<LinkResult<void>>;
  if (state_ == State::closed) return Flushed::ready(std::unexpected(LinkError::disconnected));
  if (outgoing_.empty() && !renewal_) return Flushed::ready({});
  auto [promise, future] = reactor_->make_future<LinkResult<void>>();
  if (flush_waiters_.empty()) flush_started_ = reactor_->now();
  flush_waiters_.push_back(std::move(promise));
  watch(options_.request_timeout);
  return std::move(future);
}

void Channel::throttle(Duration time) {
  if (time > Duration{}) throttled_until_ = std::max(throttled_until_, reactor_->now() + std::min(time, throttle_max));
}

LinkResult<void> Channel::send_only(Outgoing request) {
  renew_session_if_due();
  if (state_ != State::open) return std::unexpected(LinkError::disconnected);
  has_sent_unanswered_ = true;
  queue(request);
  if (state_ != State::open) return std::unexpected(LinkError::disconnected);
  return {};
}

io::Task<bool> Channel::read_exactly(MutableBytes target) {
  while (!target.empty() && state_ != State::closed) {
    const auto taken = socket_->try_read(target);
    if (!taken.has_value()) co_return false;
    if (taken->has_value()) {
      if (**taken == 0) co_return false;
      target = target.subspan(**taken);
      continue;
    }
    const io::IoStatus status = co_await socket_->readable();
    if (!status.has_value()) co_return false;
  }
  co_return target.empty();
}

// One read takes a small response together with its size, and a read that comes back short is not tried again.
io::Task<void> Channel::read_loop() {
  while (state_ != State::closed) {
    std::optional<Slice> ahead = read_ahead(*socket_);
    if (!ahead.has_value()) break;
    while (!ahead->empty()) {
      std::array<std::uint8_t, 4> prefix{};
      MutableBytes missing = fill_from(*ahead, prefix);
      bool is_whole = missing.empty();
      if (!is_whole) is_whole = co_await read_exactly(missing);
      if (!is_whole) co_return fail(read_error());
      const std::int32_t size = wire::Reader(prefix).i32();
      const std::size_t bytes_max =
          std::min(options_.answer_bytes_max, usable() ? SIZE_MAX : handshake_answer_bytes_max);
      if (size < 4 || static_cast<std::size_t>(size) > bytes_max) co_return fail(LinkError::malformed);
      std::optional<FetchReception> reception;
      if (!pending_.empty() && pending_.front().key == api::ApiKey::fetch &&
          FetchReception::applies_to(static_cast<std::size_t>(size)))
        reception.emplace();
      while (reception && state_ != State::closed && !reception->try_begin(static_cast<std::size_t>(size)))
        co_await reactor_->sleep_until(reactor_->now() + reception_interval);
      Slice frame = take_frame(*ahead, static_cast<std::size_t>(size), missing);
      while (is_whole && bytes_max >= INT32_MAX && missing.size() > answer_step_bytes) {
        is_whole = co_await read_exactly(missing.first(answer_step_bytes));
        missing = missing.subspan(answer_step_bytes);
        for (Pending& each : pending_) each.queued = reactor_->now();
      }
      if (is_whole && !missing.empty()) is_whole = co_await read_exactly(missing);
      if (!is_whole) co_return fail(read_error());
      if (!deliver(std::move(frame))) co_return fail(LinkError::malformed);
      // The response counts until its consumer has kept or dropped it.
      if (reception) co_await next_round(*reactor_);
      if (reception && state_ == State::closed) co_return;
    }
    ahead.reset();  // an idle channel holds no buffer
    const io::IoStatus status = co_await socket_->readable();
    if (!status.has_value()) break;
  }
  fail(read_error());
}

bool Channel::deliver(Slice frame) {
  if (pending_.size() == (renewal_ ? renewal_->held_requests : 0)) return false;
  Pending& first = pending_.front();
  wire::Reader reader(frame.view());
  messages::ResponseHeader header;
  if (!decode(reader, api::response_header_version(first.key, first.version), header)) return false;
  if (header.correlation_id != first.correlation_id) return false;
  auto promise = std::move(first.promise);
  pending_.pop_front();
  if (login_correlation_ == header.correlation_id) login_correlation_.reset();
  last_used_ = reactor_->now();
  const ByteView body = reader.rest();
  promise.complete(Answer{std::move(frame), body});
  return true;
}

io::Task<void> Channel::write_loop() {
  while (!outgoing_.empty() && state_ != State::closed) {
    if (throttled_until_ > reactor_->now()) {
      co_await reactor_->sleep_until(throttled_until_);
      continue;
    }
    std::array<ByteView, pieces_per_write> pieces;
    const std::size_t count = std::min(outgoing_.size(), pieces_per_write);
    for (std::size_t i = 0; i < count; ++i) pieces[i] = outgoing_[i].view();
    const auto taken = socket_->try_write(std::span(pieces).first(count));
    if (!taken.has_value()) {
      fail(LinkError::disconnected);
      break;
    }
    std::size_t left = *taken;
    while (left > 0 && left >= outgoing_.front().size()) {
      left -= outgoing_.front().size();
      outgoing_.pop_front();
    }
    if (left > 0) outgoing_.front() = outgoing_.front().part(left, outgoing_.front().size() - left);
    if (*taken > 0) continue;
    const io::IoStatus status = co_await socket_->writable();
    if (!status.has_value()) fail(LinkError::disconnected);
  }
  writing_ = false;
  if (renewal_) co_return;
  for (auto& waiter : std::exchange(flush_waiters_, {})) waiter.complete({});
}

// Kafka's clients give up a connection on which an answer is overdue: what comes later could not be told apart.
io::Task<void> Channel::check_deadlines_at(Instant moment) {
  co_await reactor_->sleep_until(moment);
  if (next_check_ != moment) co_return;  // an earlier check has replaced this one
  next_check_ = Instant::never();
  Instant earliest = Instant::never();
  if (!flush_waiters_.empty()) earliest = std::max(flush_started_, throttled_until_) + options_.request_timeout;
  for (const Pending& each : pending_)
    earliest = std::min(earliest, std::max(each.queued, throttled_until_) + each.timeout);
  if (earliest <= reactor_->now()) co_return fail(LinkError::timed_out);
  watch_until(earliest);
}

// Load balancers drop idle flows silently; the next request on one would wait for its whole timeout.
io::Task<void> Channel::close_when_idle() {
  const Duration idle_max = std::max(*options_.idle_max, Duration::from_ms(1));
  while (state_ != State::closed) {
    co_await reactor_->sleep_until(last_used_ + idle_max);
    if (!pending_.empty() || renewal_ || writing_ || throttled_until_ > reactor_->now()) last_used_ = reactor_->now();
    if (last_used_ + idle_max <= reactor_->now()) close();
  }
}

void Channel::fail(LinkError error) {
  if (state_ != State::closed && options_.failure_count != nullptr) ++*options_.failure_count;
  shut_down(error);
}

void Channel::shut_down(LinkError error) {
  if (state_ == State::closed) return;
  state_ = State::closed;
  if (error == LinkError::authentication && options_.security.log != nullptr)
    options_.security.log->report(address_, failure_text_, reactor_->now());
  outgoing_.clear();
  renewal_.reset();
  login_correlation_.reset();
  if (socket_ != nullptr) socket_->close();
  auto pending = std::move(pending_);
  pending_.clear();
  for (Pending& each : pending) each.promise.complete(std::unexpected(error));
  for (auto& waiter : std::exchange(flush_waiters_, {})) waiter.complete(std::unexpected(error));
}

}  // namespace highwater::link
