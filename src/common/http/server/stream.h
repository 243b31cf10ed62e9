// The state that a handler and a session share for one request. The handler sees it as an Exchange; the other
// functions are for the event loop.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>

#include "common/http/server/byte_queue.h"
#include "common/http/server/usage.h"

namespace highwater::http {

// In each direction, the sender is paused at this many queued bytes.
inline constexpr std::size_t stream_window_bytes = 256 << 10;

using OnOutcome = decltype(ServerOptions::on_outcome);

class StreamListener {
 public:
  // Called from any thread with the stream's lock held, and never after Stream::close().
  virtual void on_stream_change() = 0;

 protected:
  ~StreamListener() = default;
};

class Stream final : public Exchange {
 public:
  enum class Phase : std::uint8_t { pending, streaming, finished, aborted };
  enum class Turn : std::uint8_t { none, waiting, running };  // see LargeRequests
  struct Status {
    Phase phase;
    bool is_admitted;
    bool accepts_body;
    bool is_streamed;    // the response's length was not known when it began
    std::size_t queued;  // bytes of the response
  };
  // Only the event loop uses these.
  struct Progress {
    const Route* route = nullptr;
    Instant received;
    Instant login_checked;
    Instant body_deadline = Instant::never();
    std::size_t body_bytes = 0;
    std::size_t turn_bytes = 0;
    Turn turn = Turn::none;
    bool has_whole_body = false;
    bool is_dispatched = false;
    bool is_cross_origin = false;
  };

  // `on_outcome` may be null.
  Stream(Request request, StreamListener& listener, std::shared_ptr<MemoryBudget> budget,
         std::shared_ptr<const OnOutcome> on_outcome = nullptr);
  ~Stream() override;

  const Request& request() const override { return request_; }
  void renew_login(std::string_view authorization) override;
  void respond(Response response) override { start_response(std::move(response), Phase::finished); }
  void begin(Response head) override { start_response(std::move(head), Phase::streaming); }
  bool write(std::string_view bytes) override;
  bool is_writable() const override;
  bool wait_writable() override;
  void finish() override;
  void abort() override;
  ReadStatus read(std::string& out, Duration timeout) override;
  bool is_closed() const override;
  bool wait_closed(Duration timeout) override;
  void on_close(std::function<void()> callback) override;

  // The request has passed all checks. Any thread.
  void admit(std::shared_ptr<const Identity> identity, Authenticator* authenticator);
  // Set while a further check of the login is queued or running. Any thread.
  std::atomic<bool>& is_checking_login() { return is_checking_login_; }
  // request(), with the header of the last renew_login(). It does not outlive the stream. Any thread.
  std::shared_ptr<const Request> login_request() const;
  Status status() const;
  Progress& progress() { return progress_; }
  void wake_listener();
  // Drops the bytes if the response is complete.
  void append_body(std::string_view bytes);
  void end_body();
  void move_body_to_request();
  // Without the body. Constant once the phase is not pending.
  const Response& head() const { return head_; }
  // The queued bytes up to and including the first line feed, but at most `limit`.
  std::size_t first_line_bytes(std::size_t limit) const;
  // `count` is at most Status::queued.
  void take_output(std::size_t count, ByteQueue& out);
  void close();

 private:
  void start_response(Response response, Phase phase);
  // These need the lock.
  bool is_open() const { return listener_ != nullptr && (phase_ == Phase::pending || phase_ == Phase::streaming); }
  void account();
  void notify();

  Request request_;
  Progress progress_;
  std::shared_ptr<const OnOutcome> on_outcome_;
  std::atomic<bool> has_outcome_ = false;
  std::size_t head_bytes_ = 0;
  std::atomic<bool> is_checking_login_ = false;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  StreamListener* listener_;  // null when closed
  Phase phase_ = Phase::pending;
  bool is_admitted_ = false;
  bool is_streamed_ = false;
  bool input_ended_ = false;
  std::shared_ptr<const Request> renewed_request_;  // without the body
  std::string input_;
  Response head_;
  ByteQueue output_;
  std::size_t share_ = 0;
  std::vector<std::function<void()>> close_callbacks_;
};

using StreamPtr = std::shared_ptr<Stream>;

}  // namespace highwater::http
