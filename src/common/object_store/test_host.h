// A home directory, variables and servers for searches of credentials. It opens no socket.
#pragma once

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <cstdint>
#include <fstream>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/io/linux/test_support.h"
#include "common/object_store/credential_context.h"

namespace highwater::object_store {

struct TestHost {
  TestHost() { variables["HOME"] = home; }

  std::string save(const std::string& name, std::string_view text) const {
    std::ofstream(home + "/" + name) << text;
    return home + "/" + name;
  }
  CredentialContext context() {
    const auto send = [this](const http::ClientRequest& request) -> Result<http::Response, http::ClientError> {
      std::string& line = sent.emplace_back(fmt::format("{} {} {}", request.method, request.url, request.body));
      for (const http::Field& field : request.headers) line += fmt::format(" {}: {}", field.name, field.value);
      REQUIRE(http::Url::parse(request.url).value().is_loopback());
      const auto found = responses.find(request.url.substr(0, request.url.find('?')));
      if (found != responses.end()) return found->second;
      return std::unexpected(http::ClientError{http::ClientError::Kind::unreachable, "refused"});
    };
    return {[this](const char* name) { return variables[name]; }, send, send, [this] { return now; },
            system_context({}).run};
  }

  io::TemporaryFolder folder;
  std::string home = folder.path();
  std::map<std::string, std::string> variables;
  std::map<std::string, http::Response> responses;  // by URL, without the query
  std::vector<std::string> sent;
  std::int64_t now = 0;
};

}  // namespace highwater::object_store
