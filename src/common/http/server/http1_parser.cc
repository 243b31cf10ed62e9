#include "common/http/server/http1_parser.h"

#include <utility>

// A peer's input must not reach an assertion, in any build type.
#define BOOST_DISABLE_ASSERTS
#define BOOST_BEAST_USE_STD_STRING_VIEW
#include <boost/beast/http/basic_parser.hpp>

#include "common/http/url.h"

namespace highwater::http {
namespace {

namespace beast = boost::beast;

// With an absolute target, its host counts instead of the header (RFC 9112, 3.2.2).
void convert_absolute_target(Request& request) {
  if (request.target.starts_with('/')) return;
  const auto url = Url::parse(request.target);
  if (!url) return;
  request.target = url->target.starts_with('/') ? url->target : "/" + url->target;
  std::erase_if(request.headers, [](const Field& field) { return equals_ignoring_case(field.name, "Host"); });
  request.headers.push_back({"Host", url->authority()});
}

}  // namespace

class Http1Parser::Beast final : public beast::http::basic_parser<true> {
 public:
  Beast() {
    header_limit(UINT32_MAX);  // the session and the dispatcher apply the limits
    body_limit(UINT64_MAX);
    head.request.headers.reserve(8);
  }

  Head head;
  std::string_view body;

 private:
  using Error = beast::error_code;
  using Text = beast::string_view;  // std::string_view only before Boost 1.81

  void on_request_impl(beast::http::verb, Text method, Text target, int version, Error&) override {
    head.request.method = method;
    head.request.target = target;
    head.is_http11 = version != 10;
  }
  void on_field_impl(beast::http::field field, Text name, Text value, Error& error) override {
    if (is_header_done()) return;  // trailers are ignored
    if (field == beast::http::field::transfer_encoding && !(head.is_http11 && equals_ignoring_case(value, "chunked")))
      error = beast::http::error::bad_transfer_encoding;
    if (head.request.headers.size() == header_fields_max) error = beast::http::error::header_limit;
    head.request.headers.push_back({std::string(name), std::string(value)});
  }
  std::size_t on_body_impl(Text bytes, Error&) override {
    body = bytes;
    return bytes.size();
  }
  std::size_t on_chunk_body_impl(std::uint64_t, Text bytes, Error& error) override {
    return on_body_impl(bytes, error);
  }
  void on_response_impl(int, Text, int, Error&) override {}
  void on_header_impl(Error&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Error&) override {}
  void on_chunk_header_impl(std::uint64_t, Text, Error&) override {}
  void on_finish_impl(Error&) override {}
};

Http1Parser::Http1Parser() = default;
Http1Parser::~Http1Parser() = default;

Result<Http1Parser::Head> Http1Parser::parse_head(std::string_view text) {
  if (text.contains("\n ") || text.contains("\n\t"))
    return failure("a header continues on the next line, which is not supported");
  beast_ = std::make_unique<Beast>();
  beast::error_code error;
  beast_->put(boost::asio::const_buffer(text.data(), text.size()), error);
  if (error) return failure(error.message());
  Head& head = beast_->head;
  if (head.is_http11 && !head.request.header("Host")) return failure("the Host header is missing");
  convert_absolute_target(head.request);
  head.keep_alive = beast_->keep_alive();
  if (!beast_->chunked()) head.body_bytes = beast_->content_length().value_or(0);
  return std::move(head);
}

Result<Http1Parser::BodyPart> Http1Parser::parse_body(std::string_view input) {
  if (input.empty()) return BodyPart{};
  beast::error_code error;
  const std::size_t consumed = beast_->put(boost::asio::const_buffer(input.data(), input.size()), error);
  if (error && error != beast::http::error::need_more) return failure(error.message());
  return BodyPart{consumed, std::exchange(beast_->body, {})};
}

bool Http1Parser::is_done() const { return beast_->is_done(); }

}  // namespace highwater::http
