#include "toolkit/framework/cluster_choice.h"

#include <doctest/doctest.h>

namespace highwater::tools {
namespace {

using Urls = std::vector<std::string>;

ClientFile file_with(const Properties& settings) { return {settings, settings}; }

ClusterRequest with_production(ClusterRequest request) {
  request.profile_name = "production";
  request.profile = file_with({{"bootstrap.servers", "a:1, b:1"},
                               {"schema.registry.url", "https://registry/"},
                               {"sasl.jaas.config", "secret"}});
  return request;
}

TEST_CASE("a profile applies to its own addresses") {
  for (const ClusterRequest& request : {ClusterRequest{}, {.servers = "B:1"}, {.url = "https://registry"}}) {
    const ClusterChoice choice = choose_cluster(with_production(request)).value();
    CHECK(choice.servers == request.servers.value_or("a:1, b:1"));
    CHECK(choice.settings_for("https://registry").contains("sasl.jaas.config"));
    CHECK(choice.settings_for("http://registry").empty());
  }
}

TEST_CASE("another address turns the current profile off, and contradicts --profile") {
  for (ClusterRequest request : {ClusterRequest{.servers = "a:2"},
                                 {.servers = "a:1,c:1"},
                                 {.url = "https://other"},
                                 {.file = file_with({{"bootstrap.servers", "c:1"}})},
                                 {.file = file_with({{"highwater.sql.url", "c:2"}})}}) {
    const ClusterChoice choice = choose_cluster(with_production(request)).value();
    CHECK(choice.profile.empty());
    CHECK(!choice.client.written.contains("sasl.jaas.config"));
    request.is_profile_explicit = true;
    CHECK(!choose_cluster(with_production(request)));
  }
}

TEST_CASE("a file without an address is added only to an explicit profile") {
  ClusterRequest request = with_production({.file = file_with({{"sasl.jaas.config", "mine"}})});
  CHECK(!choose_cluster(request));
  request.is_profile_explicit = true;
  const ClusterChoice choice = choose_cluster(request).value();
  CHECK(choice.client.settings.at("sasl.jaas.config") == "mine");
  CHECK(choice.urls(registry_service, std::nullopt).value() == Urls{"https://registry/"});
}

TEST_CASE("a comma in a password does not separate URLs") {
  CHECK(split_urls("http://u:a,b,c@one, http://u:d@two,three,") ==
        Urls{"http://u:a,b,c@one", "http://u:d@two", "three"});
  CHECK(split_urls(" ").empty());
}

}  // namespace
}  // namespace highwater::tools
