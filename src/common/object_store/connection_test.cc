// No case opens a socket.
#include "common/object_store/connection.h"

#include <doctest/doctest.h>

#include <set>

#include "common/object_store/http_store.h"

namespace highwater::object_store {
namespace {

struct Proxies {
  std::string of(const char* url) {
    const auto proxy =
        proxy_for(http::Url::parse(url).value(), options, [this](const char* name) { return variables[name]; });
    return proxy ? *proxy : proxy.error().text;
  }

  ConnectionOptions options{.uses_proxy_variables = true};
  std::map<std::string, std::string> variables = {{"HTTPS_PROXY", "secure:1"}, {"http_proxy", "http://plain:2/"}};
};

TEST_CASE_FIXTURE(Proxies, "the setting precedes the variable of the URL's scheme") {
  CHECK(of("https://store.test") == "http://secure:1");
  CHECK(of("http://store.test") == "http://plain:2/");
  CHECK(of("http://127.0.0.1:9000").empty());
  options.uses_proxy_variables = false;
  CHECK(of("https://store.test").empty());
  options.proxy = "socks5h://a%40b:c@d@own:3";
  CHECK(of("http://127.0.0.1:9000") == "socks5h://a%40b:c%40d@own:3");
}

TEST_CASE_FIXTURE(Proxies, "NO_PROXY names domains, ports and networks") {
  variables["NO_PROXY"] = "One.test, .two.test,*.three.test,four.test:9000,10.128.0.0/9,fd00::/8,bad/x";
  for (const char* url : {"https://one.test", "https://a.one.test", "https://two.test", "https://a.three.test",
                          "https://four.test:9000", "https://10.200.1.1", "https://[fd12::1]"})
    CHECK_MESSAGE(of(url).empty(), url);
  for (const char* url : {"https://none.test", "https://four.test", "https://10.127.1.1", "https://[fe12::1]"})
    CHECK_MESSAGE(!of(url).empty(), url);
  variables["no_proxy"] = "*";
  CHECK(of("https://none.test").empty());
}

TEST_CASE_FIXTURE(Proxies, "a bad proxy is refused without being shown") {
  for (const char* proxy : {"ftp://a:hunter2@host", "http://a:hunter2 @host", "http://a:hunter2/@host", "a:hunter2"}) {
    variables["HTTPS_PROXY"] = proxy;
    const std::string text = of("https://store.test");
    CHECK_MESSAGE((text.starts_with("HTTPS_PROXY must be") && !text.contains("hunter2")), text);
  }
}

TEST_CASE("pauses between attempts double up to a limit, and differ") {
  for (const auto& [attempt, most_ms] : {std::pair{1, 100}, {2, 200}, {5, 1600}, {7, 5000}, {1000, 5000}}) {
    std::set<std::int64_t> pauses;
    for (int i = 0; i < 100; ++i) pauses.insert(retry_pause(attempt).ms());
    CHECK((pauses.size() > 1 && *pauses.begin() >= most_ms / 2 && *pauses.rbegin() <= most_ms));
  }
}

}  // namespace
}  // namespace highwater::object_store
