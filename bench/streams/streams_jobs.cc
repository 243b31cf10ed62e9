// streams_jobs JOB OUTPUT [SETTING=VALUE]...: the jobs of streams.py on the library. Topics hold JSON; state is binary.
#include <fmt/compile.h>
#include <fmt/core.h>
#include <highwater/streams.h>
#include <simdjson.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <expected>
#include <iterator>
#include <span>
#include <string>
#include <string_view>

namespace {

using namespace highwater::streams;

// A bid with its price, or an auction with its seller.
struct Entry {
  std::int64_t auction = 0;
  std::int64_t amount = 0;
  std::int64_t time = 0;
};
struct Triple {
  std::int64_t a = 0;
  std::int64_t b = 0;
  std::int64_t c = 0;
};

template <class T>
struct Binary {
  void encode(const T& value, std::string& out) const {
    out.append(reinterpret_cast<const char*>(&value), sizeof value);
  }
  Result<void> decode(std::string_view bytes, T& value) const {
    if (bytes.size() != sizeof value) return std::unexpected(Error{.text = "wrong size"});
    std::memcpy(&value, bytes.data(), sizeof value);
    return {};
  }
};

struct JsonInput {
  explicit JsonInput(std::string_view name) : amount(name) {}
  JsonInput(const JsonInput& other) : amount(other.amount) {}

  Result<void> encode(const Entry&, std::string&) const { return std::unexpected(Error{.text = "input only"}); }
  Result<void> decode(std::string_view bytes, Entry& entry) {
    const auto object = parser.parse(bytes.data(), bytes.size());
    if (object["auction"].get(entry.auction) || object[amount].get(entry.amount) || object["ts"].get(entry.time))
      return std::unexpected(Error{.text = "invalid JSON"});
    return {};
  }

  std::string_view amount;
  simdjson::dom::parser parser;
};

std::string to_json(const Triple& row) {
  return fmt::format(FMT_COMPILE(R"({{"A":{},"B":{},"C":{}}})"), row.a, row.b, row.c);
}

void build(Topology& topology, std::string_view job, const std::string& output) {
  const auto read = [&](const char* topic, std::string_view amount) {
    return topology.stream<std::string, Entry>(topic, {.value = JsonInput(amount), .timestamp = &Entry::time})
        .with_serdes({.value = Binary<Entry>()});
  };
  const auto add = [](Triple& total, const Entry& bid) {
    total = {bid.auction, total.b + 1, std::max(total.c, bid.amount)};
  };
  const Milliseconds window(10'000), grace(1'000);
  const auto bids = read("bids", "price");
  if (job == "filter") {
    bids.filter([](const Entry& bid) { return bid.amount > 9'000; })
        .map_values([](const Entry& bid) { return to_json({bid.auction, bid.amount, bid.time}); })
        .to(output);
  } else if (job == "aggregate") {
    bids.group_by_key()
        .windowed_by(Windows::tumbling(window).with_grace(grace).final_results())
        .aggregate(Triple{}, add, {"totals", Binary<Triple>()})
        .to_stream()
        .map_values(to_json)
        .to(output);
  } else {
    // The job "state" is this join with a grace period in which nothing expires.
    bids.join(read("auctions", "seller"),
              JoinWindows::within(window).with_grace(job == "join" ? grace : 100'000 * grace),
              [](const Entry& bid, const Entry& auction) { return to_json({bid.auction, bid.amount, auction.amount}); })
        .to(output);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  Topology topology;
  build(topology, argv[1], argv[2]);
  Config config;
  for (const std::string setting : std::span(argv + 3, argv + argc))
    config[setting.substr(0, setting.find('='))] = setting.substr(setting.find('=') + 1);
  const Result<void> ended = Application::run(topology, config);
  if (!ended) fmt::print(stderr, "{}\n", ended.error().text);
  return ended ? 0 : 1;
}
