#include "common/http/server/stream.h"

#include <algorithm>
#include <chrono>

namespace highwater::http {
namespace {

// A longer wait would overflow the clock's arithmetic.
std::chrono::nanoseconds wait_time(Duration timeout) {
  return std::chrono::nanoseconds(std::min(timeout.nanoseconds, INT64_MAX / 2));
}

}  // namespace

Stream::Stream(Request request, StreamListener& listener, std::shared_ptr<MemoryBudget> budget,
               std::shared_ptr<const OnOutcome> on_outcome)
    : request_(std::move(request)), on_outcome_(std::move(on_outcome)), listener_(&listener) {
  request_.usage = std::make_shared<RequestUsage>(std::move(budget));
  head_bytes_ = sizeof(Stream) + request_.target.size();
  for (const auto* fields : {&request_.headers, &request_.path_parameters, &request_.query_parameters})
    for (const Field& field : *fields) head_bytes_ += sizeof field + field.name.size() + field.value.size();
  account();
}

Stream::~Stream() {
  request_.usage->adjust(share_, 0);
  request_.usage->end_request();
}

void Stream::account() {
  request_.usage->adjust(share_, head_bytes_ + request_.body.size() + input_.size() + output_.size());
}

void Stream::notify() {
  account();
  if (listener_ != nullptr) listener_->on_stream_change();
}

void Stream::renew_login(std::string_view authorization) {
  auto renewed = std::make_shared<Request>(request_);
  std::string().swap(renewed->body);
  for (Field& field : renewed->headers)
    if (equals_ignoring_case(field.name, "Authorization")) field.value = authorization;
  const std::lock_guard lock(mutex_);
  renewed_request_ = std::move(renewed);
}

std::shared_ptr<const Request> Stream::login_request() const {
  const std::lock_guard lock(mutex_);
  return renewed_request_ ? renewed_request_ : std::shared_ptr<const Request>(renewed_request_, &request_);
}

void Stream::start_response(Response response, Phase phase) {
  if (on_outcome_ && progress_.route != nullptr && !has_outcome_.exchange(true))
    (*on_outcome_)(request_, *progress_.route, response);
  const std::lock_guard lock(mutex_);
  if (!is_open() || phase_ != Phase::pending) return;
  output_ = ByteQueue(std::exchange(response.body, {}));
  head_ = std::move(response);
  if (head_.status < 200 || head_.status > 599) head_.status = 500;
  phase_ = phase;
  is_streamed_ = phase == Phase::streaming;
  notify();
}

bool Stream::write(std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  if (!is_open() || phase_ != Phase::streaming) return false;
  RequestUsage& usage = *request_.usage;
  if (output_.size() > usage.budget().limits().stream_backlog_bytes ||
      (output_.size() > stream_window_bytes && !usage.check())) {
    phase_ = Phase::aborted;
  } else {
    output_.append(bytes);
  }
  notify();
  return is_open();
}

bool Stream::is_writable() const {
  const std::lock_guard lock(mutex_);
  return is_open() && output_.size() < stream_window_bytes;
}

bool Stream::wait_writable() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return !is_open() || output_.size() < stream_window_bytes; });
  return is_open();
}

void Stream::finish() {
  const std::lock_guard lock(mutex_);
  if (phase_ != Phase::streaming) return;
  phase_ = Phase::finished;
  notify();
}

void Stream::abort() {
  const std::lock_guard lock(mutex_);
  if (!is_open()) return;
  phase_ = Phase::aborted;
  notify();
}

ReadStatus Stream::read(std::string& out, Duration timeout) {
  std::unique_lock lock(mutex_);
  if (!changed_.wait_for(lock, wait_time(timeout), [this] { return !input_.empty() || input_ended_ || !is_open(); }))
    return ReadStatus::timeout;
  if (input_.empty()) return input_ended_ ? ReadStatus::end : ReadStatus::closed;
  const bool was_paused = input_.size() >= stream_window_bytes;
  out += std::exchange(input_, {});
  was_paused ? notify() : account();
  return ReadStatus::data;
}

bool Stream::is_closed() const {
  const std::lock_guard lock(mutex_);
  return listener_ == nullptr;
}

bool Stream::wait_closed(Duration timeout) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, wait_time(timeout), [this] { return listener_ == nullptr; });
}

void Stream::on_close(std::function<void()> callback) {
  std::unique_lock lock(mutex_);
  if (listener_ != nullptr) return close_callbacks_.push_back(std::move(callback));
  lock.unlock();
  callback();
}

void Stream::admit(std::shared_ptr<const Identity> identity, Authenticator* authenticator) {
  const std::lock_guard lock(mutex_);
  request_.identity = std::move(identity);
  if (authenticator != nullptr) request_.usage->set_user(authenticator->user_name(request_));
  is_admitted_ = true;
  notify();
}

Stream::Status Stream::status() const {
  const std::lock_guard lock(mutex_);
  const bool has_room = is_admitted_ && progress_.turn != Turn::waiting &&
                        (progress_.route->options.body == Body::buffered || input_.size() < stream_window_bytes);
  return {phase_, is_admitted_, has_room || !is_open(), is_streamed_, output_.size()};
}

void Stream::wake_listener() {
  const std::lock_guard lock(mutex_);
  notify();
}

void Stream::append_body(std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  if (!is_open()) return;
  if (input_.size() + bytes.size() > input_.capacity()) request_.usage->budget().note_freed(input_.size());
  input_ += bytes;
  account();
  changed_.notify_all();
}

void Stream::end_body() {
  progress_.has_whole_body = true;
  const std::lock_guard lock(mutex_);
  if (is_open()) input_ended_ = true;  // otherwise bytes may have been dropped
  changed_.notify_all();
}

void Stream::move_body_to_request() {
  const std::lock_guard lock(mutex_);
  request_.body = std::exchange(input_, {});
}

std::size_t Stream::first_line_bytes(std::size_t limit) const {
  const std::lock_guard lock(mutex_);
  const std::string_view queued = output_.view().substr(0, limit);
  const std::size_t end = queued.find('\n');
  return end == std::string_view::npos ? queued.size() : end + 1;
}

void Stream::take_output(std::size_t count, ByteQueue& out) {
  const std::lock_guard lock(mutex_);
  out.append(output_.view().substr(0, count));
  output_.consume(count);
  // A complete response keeps its memory until the last byte is taken.
  if (is_streamed_) account();
  changed_.notify_all();
}

void Stream::close() {
  std::unique_lock lock(mutex_);
  listener_ = nullptr;
  output_.clear();
  if (!progress_.is_dispatched) std::string().swap(input_);
  account();
  changed_.notify_all();
  const auto callbacks = std::exchange(close_callbacks_, {});
  lock.unlock();
  for (const auto& callback : callbacks) callback();
}

}  // namespace highwater::http
