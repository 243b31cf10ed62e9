// HTTP/2 by nghttp2, which validates frames and headers and limits floods of control frames.
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <iterator>
#include <map>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/check.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/server/session.h"

namespace highwater::http {
namespace {

constexpr std::uint32_t concurrent_streams_max = 256;
constexpr std::int32_t connection_window_bytes = 1 << 20;
constexpr std::size_t frame_header_bytes = 9;
constexpr std::size_t field_overhead_bytes = 32;  // RFC 9113, 6.5.2

nghttp2_nv to_nghttp2(FieldView field) {
  const auto bytes = [](std::string_view text) { return const_cast<std::uint8_t*>(as_bytes(text).data()); };
  return {bytes(field.name), bytes(field.value), field.name.size(), field.value.size(), NGHTTP2_NV_FLAG_NONE};
}

class Http2Session final : public Session {
 public:
  Http2Session(Dispatcher& dispatcher, const RequestSource& source, SessionBuffers& buffers)
      : dispatcher_(dispatcher), source_(source), buffers_(buffers) {
    create_native();
    const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, concurrent_streams_max},
                                               {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, stream_window_bytes}};
    nghttp2_submit_settings(native_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
    nghttp2_session_set_local_window_size(native_, NGHTTP2_FLAG_NONE, 0, connection_window_bytes);
  }
  ~Http2Session() override {
    nghttp2_session_del(native_);
    for (const auto& [id, entry] : streams_) entry.stream->close();
  }

  void adopt_upgraded(Request request) {
    const auto settings = crypto::decode_base64url(request.header("HTTP2-Settings").value_or(""));
    has_failed_ = !settings || nghttp2_session_upgrade2(native_, as_bytes(*settings).data(), settings->size(),
                                                        request.method == "HEAD" ? 1 : 0, nullptr) != 0;
    if (has_failed_) return;
    const std::string body = std::exchange(request.body, {});
    request.is_http2 = true;
    const StreamPtr stream = dispatcher_.open(std::move(request), source_);
    dispatcher_.receive_body(*stream, body);
    stream->end_body();
    streams_[1].stream = stream;
  }

  State process() override {
    receive();
    if (has_failed_ || buffers_.input_ended || dispatcher_.now() >= incoming_.deadline) return State::done;
    if (dispatcher_.is_stopping() && !std::exchange(has_sent_goaway_, true))
      nghttp2_submit_goaway(native_, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(native_),
                            NGHTTP2_NO_ERROR, nullptr, 0);
    // After an upgrade, curl accepts only a few bytes before it has sent its preface.
    if (has_received_)
      for (auto& [id, entry] : streams_) advance(id, entry);
    if (nghttp2_session_send(native_) != 0) return State::done;
    if (nghttp2_session_want_read(native_) == 0 && nghttp2_session_want_write(native_) == 0) return State::done;
    if (streams_.empty() || !has_received_) return State::idle;
    const auto is_streaming = [](const auto& pair) {
      return pair.second.stream->status().phase == Stream::Phase::streaming;
    };
    return std::ranges::all_of(streams_, is_streaming) ? State::streaming : State::busy;
  }

 private:
  struct Entry {
    StreamPtr stream;
    std::size_t unacknowledged = 0;  // body bytes whose flow-control credit is withheld
    Instant deadline = Instant::never();
    bool expects_continue = false;
    bool has_sent_head = false;
    bool is_reset = false;
    bool frames_lines = false;  // each line of the response ends a DATA frame
  };
  // Header blocks do not interleave, so there is at most one.
  struct Incoming {
    Request request;
    std::size_t bytes = 0;
    Instant deadline = Instant::never();
  };

  static Http2Session& of(void* self) { return *static_cast<Http2Session*>(self); }
  static bool opens_request(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
  }

  void create_native() {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* option = nullptr;
    HW_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0);  // out of memory
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    nghttp2_session_callbacks_set_send_callback(callbacks, send_frame);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, send_data);
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_no_closed_streams(option, 1);
    HW_CHECK(nghttp2_session_server_new2(&native_, callbacks, this, option) == 0);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
  }

  void receive() {
    const ByteView input = as_bytes(buffers_.input.view());
    // Frames cause replies, which must not pile up for a peer that does not read.
    if (input.empty() || has_failed_ ||
        nghttp2_session_get_outbound_queue_size(native_) > std::size_t{4} * concurrent_streams_max)
      return;
    has_received_ = true;
    has_failed_ = nghttp2_session_mem_recv(native_, input.data(), input.size()) < 0;
    buffers_.input.clear();
  }

  void advance(std::int32_t id, Entry& entry) {
    if (entry.is_reset) return;
    dispatcher_.advance(entry.stream);
    const Stream::Status status = entry.stream->status();
    if (status.accepts_body && entry.unacknowledged > 0)
      nghttp2_session_consume_stream(native_, id, std::exchange(entry.unacknowledged, 0));
    if (status.is_admitted && !entry.has_sent_head && std::exchange(entry.expects_continue, false)) {
      const nghttp2_nv field = to_nghttp2({":status", "100"});
      nghttp2_submit_headers(native_, NGHTTP2_FLAG_NONE, id, nullptr, &field, 1, nullptr);
    }
    if (status.phase == Stream::Phase::pending) return;
    if (status.phase == Stream::Phase::aborted || dispatcher_.now() >= entry.deadline) return reset(id, entry);
    if (!std::exchange(entry.has_sent_head, true)) {
      entry.frames_lines = entry.stream->head().header("Highwater-Framing") == "line";
      submit_response(id, *entry.stream, status);
    }
    if (status.queued == 0 && status.phase == Stream::Phase::streaming) return;
    entry.deadline = std::min(entry.deadline, dispatcher_.now() + dispatcher_.limits().write_timeout);
    // The response is complete, but the request is not. An immediate reset would make some clients drop the response.
    if (nghttp2_session_get_stream_local_close(native_, id) == 1) return entry.stream->close();
    nghttp2_session_resume_data(native_, id);
  }

  void reset(std::int32_t id, Entry& entry) {
    const bool is_complete = nghttp2_session_get_stream_local_close(native_, id) == 1;
    nghttp2_submit_rst_stream(native_, NGHTTP2_FLAG_NONE, id, is_complete ? NGHTTP2_NO_ERROR : NGHTTP2_INTERNAL_ERROR);
    entry.is_reset = true;
    entry.stream->close();
  }

  void submit_response(std::int32_t id, Stream& stream, const Stream::Status& status) {
    const std::string code = std::to_string(stream.head().status);
    std::vector<nghttp2_nv> fields{to_nghttp2({":status", code})};
    for (const FieldView& field : dispatcher_.begin_response(stream, status)) fields.push_back(to_nghttp2(field));
    const nghttp2_data_provider provider{.read_callback = next_data_length};
    nghttp2_submit_response(native_, id, fields.data(), fields.size(), response_has_body(stream) ? &provider : nullptr);
  }

  Entry* find(std::int32_t id) {
    const auto found = streams_.find(id);
    return found == streams_.end() || found->second.is_reset ? nullptr : &found->second;
  }

  void add_field(std::string_view name, std::string_view value) {
    incoming_.bytes += name.size() + value.size() + field_overhead_bytes;
    if (incoming_.bytes > dispatcher_.limits().header_bytes) return;
    Request& request = incoming_.request;
    if (name == ":method") request.method = value;
    if (name == ":path") request.target = value;
    if (name == ":authority") name = "host";
    if (!name.starts_with(':') && !(name == "host" && request.header(name) == value))
      request.headers.push_back({std::string(name), std::string(value)});
  }

  void open_stream(std::int32_t id) {
    Incoming incoming = std::exchange(incoming_, {});
    Entry& entry = streams_[id];
    entry.expects_continue = equals_ignoring_case(incoming.request.header("Expect").value_or(""), "100-continue");
    entry.stream = incoming.bytes > dispatcher_.limits().header_bytes
                       ? dispatcher_.reject(dispatcher_.headers_too_large(), source_)
                       : dispatcher_.open(std::move(incoming.request), source_);
  }

  static int on_begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    const Dispatcher& dispatcher = of(self).dispatcher_;
    if (opens_request(frame))
      of(self).incoming_ = {{.is_http2 = true}, 0, dispatcher.now() + dispatcher.limits().read_timeout};
    return 0;
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                       const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* self) {
    if (opens_request(frame)) of(self).add_field(as_text({name, name_size}), as_text({value, value_size}));
    return 0;
  }

  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    if (opens_request(frame)) of(self).open_stream(frame->hd.stream_id);
    const bool ends_request = (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
                              (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (const Entry* entry = of(self).find(frame->hd.stream_id); entry != nullptr && ends_request)
      entry->stream->end_body();
    return 0;
  }

  static int on_data(nghttp2_session* native, std::uint8_t, std::int32_t id, const std::uint8_t* data, std::size_t size,
                     void* self) {
    nghttp2_session_consume_connection(native, size);  // a paused stream must not hold up the others
    if (Entry* entry = of(self).find(id)) {
      entry->unacknowledged += size;
      of(self).dispatcher_.receive_body(*entry->stream, as_text({data, size}));
    }
    return 0;
  }

  static int on_stream_close(nghttp2_session*, std::int32_t id, std::uint32_t, void* self) {
    if (const auto node = of(self).streams_.extract(id)) {
      node.mapped().stream->close();
    } else {
      of(self).incoming_.deadline = Instant::never();  // nghttp2 refused its headers
    }
    return 0;
  }

  static ssize_t send_frame(nghttp2_session*, const std::uint8_t* data, std::size_t size, int, void* self) {
    ByteQueue& output = of(self).buffers_.output;
    if (output.size() >= output_bytes_high) return NGHTTP2_ERR_WOULDBLOCK;
    output.append(as_text({data, size}));
    return static_cast<ssize_t>(size);
  }

  static ssize_t next_data_length(nghttp2_session*, std::int32_t id, std::uint8_t*, std::size_t limit,
                                  std::uint32_t* flags, nghttp2_data_source*, void* self) {
    const Entry* entry = of(self).find(id);
    if (entry == nullptr) return NGHTTP2_ERR_DEFERRED;
    const Stream::Status status = entry->stream->status();
    if (entry->frames_lines) limit = entry->stream->first_line_bytes(limit);
    const bool is_last = status.phase == Stream::Phase::finished && status.queued <= limit;
    if (status.queued == 0 && !is_last) return NGHTTP2_ERR_DEFERRED;
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (is_last) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(std::min(status.queued, limit));
  }

  static int send_data(nghttp2_session*, nghttp2_frame* frame, const std::uint8_t* header, std::size_t size,
                       nghttp2_data_source*, void* self) {
    ByteQueue& output = of(self).buffers_.output;
    Entry* entry = of(self).find(frame->hd.stream_id);
    if (entry == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    if (output.size() >= output_bytes_high) return NGHTTP2_ERR_WOULDBLOCK;
    output.append(as_text({header, frame_header_bytes}));
    entry->stream->take_output(size, output);
    entry->deadline = Instant::never();
    return 0;
  }

  Dispatcher& dispatcher_;
  const RequestSource& source_;
  SessionBuffers& buffers_;
  nghttp2_session* native_ = nullptr;
  std::map<std::int32_t, Entry> streams_;
  Incoming incoming_;
  bool has_received_ = false;
  bool has_failed_ = false;
  bool has_sent_goaway_ = false;
};

}  // namespace

std::unique_ptr<Session> make_http2_session(Dispatcher& dispatcher, const RequestSource& source,
                                            SessionBuffers& buffers, std::optional<Request> upgraded) {
  auto session = std::make_unique<Http2Session>(dispatcher, source, buffers);
  if (upgraded) session->adopt_upgraded(std::move(*upgraded));
  return session;
}

}  // namespace highwater::http
