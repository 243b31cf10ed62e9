// HTTP/1.1: one request at a time. Pipelined requests wait in the input buffer.
#include <fmt/core.h>

#include <algorithm>

#include "common/http/server/http1_parser.h"
#include "common/http/server/session.h"

namespace highwater::http {
namespace {

constexpr std::string_view http2_preface_head = "PRI * HTTP/2.0\r\n\r\n";

class Http1Session final : public Session {
 public:
  Http1Session(Dispatcher& dispatcher, const RequestSource& source, SessionBuffers& buffers)
      : dispatcher_(dispatcher), source_(source), buffers_(buffers) {}
  ~Http1Session() override {
    if (current_.stream) current_.stream->close();
  }

  State process() override {
    while (!http2_) {
      if (!current_.stream) {
        if (buffers_.output.size() >= output_bytes_high) return State::busy;
        if (!read_head()) return buffers_.input_ended ? State::done : State::idle;
        continue;
      }
      read_body();
      dispatcher_.advance(current_.stream);
      if (const State state = write_response(); state != State::idle) return state;
      std::exchange(current_, {}).stream->close();
    }
    return http2_->process();
  }

  void reject(const Rejection& rejection) {
    if (current_.stream) {
      dispatcher_.fail(*current_.stream, rejection);
    } else {
      current_.stream = dispatcher_.reject(rejection, source_);
    }
    current_.keep_alive = current_.reads_body = false;
  }

 private:
  struct Current {
    StreamPtr stream;
    std::size_t head_scanned = 0;
    Instant head_deadline = Instant::never();
    bool is_http11 = true;
    bool keep_alive = false;
    bool reads_body = false;
    bool expects_continue = false;
    bool has_sent_head = false;
  };

  static Rejection malformed(std::string_view reason) {
    return {400, fmt::format("The HTTP request is malformed: {}.", reason)};
  }

  // Returns false if more input is needed.
  bool read_head() {
    while (buffers_.input.view().starts_with('\r') || buffers_.input.view().starts_with('\n'))
      buffers_.input.consume(1);
    const std::string_view input = buffers_.input.view().substr(0, dispatcher_.limits().header_bytes);
    if (input.empty()) return false;
    if (const std::size_t end = input.find("\r\n\r\n", current_.head_scanned); end != std::string_view::npos) {
      start_request(input.substr(0, end + 4));
    } else if (const auto rejection = check_partial_head(input)) {
      reject(*rejection);
    }
    return current_.stream || http2_;
  }

  std::optional<Rejection> check_partial_head(std::string_view input) {
    if (input.size() >= dispatcher_.limits().header_bytes) return dispatcher_.headers_too_large();
    if (!is_token(input.substr(0, 1))) return malformed("it does not start with a method");
    if (input.substr(current_.head_scanned).contains("\n\n")) return malformed("lines must end with CR LF");
    if (dispatcher_.budget().is_exceeded()) return server_overloaded();
    current_.head_scanned = std::max<std::size_t>(input.size(), 3) - 3;
    current_.head_deadline = std::min(current_.head_deadline, dispatcher_.now() + dispatcher_.limits().read_timeout);
    if (dispatcher_.now() >= current_.head_deadline) return Dispatcher::too_slow();
    return std::nullopt;
  }

  void start_request(std::string_view text) {
    if (std::exchange(is_first_request_, false) && text == http2_preface_head) {
      http2_ = make_http2_session(dispatcher_, source_, buffers_, std::nullopt);
      return;
    }
    auto head = parser_.parse_head(text);
    if (!head) return reject(malformed(head.error().text));
    buffers_.input.consume(text.size());
    if (can_upgrade(*head)) return upgrade(*head);
    current_.is_http11 = head->is_http11;
    current_.keep_alive = head->keep_alive;
    current_.reads_body = true;
    current_.expects_continue =
        head->is_http11 && equals_ignoring_case(head->request.header("Expect").value_or(""), "100-continue");
    current_.stream = dispatcher_.open(std::move(head->request), source_);
  }

  // An upgrade is optional. A request whose body is still to come is served in HTTP/1.1.
  bool can_upgrade(const Http1Parser::Head& head) const {
    return head.request.header("Upgrade") == "h2c" && head.request.header("HTTP2-Settings") && head.is_http11 &&
           !source_.peer->uses_tls && head.body_bytes == buffers_.input.size();
  }

  void upgrade(Http1Parser::Head& head) {
    head.request.body = buffers_.input.view();
    buffers_.input.clear();
    buffers_.output.append("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n");
    http2_ = make_http2_session(dispatcher_, source_, buffers_, std::move(head.request));
  }

  void read_body() {
    if (!current_.reads_body) return;
    Stream& stream = *current_.stream;
    while (!parser_.is_done()) {
      const Stream::Status status = stream.status();
      if (!status.accepts_body) return;
      if (status.is_admitted && !current_.has_sent_head && std::exchange(current_.expects_continue, false))
        buffers_.output.append("HTTP/1.1 100 Continue\r\n\r\n");
      const auto part = parser_.parse_body(buffers_.input.view());
      if (!part) return reject(malformed(part.error().text));
      if (part->consumed == 0) {
        if (buffers_.input.size() >= dispatcher_.limits().header_bytes) reject(malformed("a chunk header is too long"));
        if (buffers_.input_ended) reject(malformed("the body is incomplete"));
        return;
      }
      dispatcher_.receive_body(stream, part->bytes);
      buffers_.input.consume(part->consumed);
    }
    current_.reads_body = false;
    stream.end_body();
  }

  // Returns idle when the response is complete and the connection stays open.
  State write_response() {
    Stream& stream = *current_.stream;
    const Stream::Status status = stream.status();
    if (status.phase == Stream::Phase::pending) {
      // The end of the input may be a half-close, but an asynchronous handler must learn that its client is gone.
      return buffers_.input_ended && stream.progress().route->async_handler ? State::done : State::busy;
    }
    if (status.phase == Stream::Phase::aborted && !status.is_streamed) return State::done;
    if (!std::exchange(current_.has_sent_head, true)) write_head(status);
    if (response_has_body(stream)) {
      const bool is_chunked = status.is_streamed && current_.is_http11;
      const std::size_t count =
          buffers_.output.size() < output_bytes_high ? std::min(status.queued, output_bytes_high) : 0;
      if (count > 0 && is_chunked) buffers_.output.append(fmt::format("{:x}\r\n", count));
      if (count > 0) stream.take_output(count, buffers_.output);
      if (count > 0 && is_chunked) buffers_.output.append("\r\n");
      if (status.phase == Stream::Phase::aborted) return State::done;
      if (status.phase == Stream::Phase::streaming) return buffers_.input_ended ? State::done : State::streaming;
      if (count < status.queued) return State::busy;
      if (is_chunked) buffers_.output.append("0\r\n\r\n");
    }
    return current_.keep_alive && !current_.reads_body ? State::idle : State::done;
  }

  void write_head(const Stream::Status& status) {
    Stream& stream = *current_.stream;
    ByteQueue& out = buffers_.output;
    const int code = stream.head().status;
    out.append("HTTP/1.1 ").append(std::to_string(code)).append(" ").append(reason_phrase(code)).append("\r\n");
    for (const FieldView& field : dispatcher_.begin_response(stream, status))
      out.append(field.name).append(": ").append(field.value).append("\r\n");
    if (status.is_streamed && current_.is_http11 && response_has_body(stream))
      out.append("Transfer-Encoding: chunked\r\n");
    if (dispatcher_.is_stopping() || (status.is_streamed ? !current_.is_http11 : current_.reads_body))
      current_.keep_alive = false;
    if (!current_.keep_alive) out.append("Connection: close\r\n");
    if (current_.keep_alive && !current_.is_http11) out.append("Connection: keep-alive\r\n");
    out.append("\r\n");
  }

  Dispatcher& dispatcher_;
  const RequestSource& source_;
  SessionBuffers& buffers_;
  Http1Parser parser_;
  Current current_;
  bool is_first_request_ = true;
  std::unique_ptr<Session> http2_;
};

}  // namespace

std::unique_ptr<Session> make_session(Dispatcher& dispatcher, const RequestSource& source, SessionBuffers& buffers) {
  return std::make_unique<Http1Session>(dispatcher, source, buffers);
}

std::unique_ptr<Session> make_overloaded_session(Dispatcher& dispatcher, const RequestSource& source,
                                                 SessionBuffers& buffers) {
  auto session = std::make_unique<Http1Session>(dispatcher, source, buffers);
  session->reject({503, "The server has too many connections. Try again later."});
  return session;
}

}  // namespace highwater::http
