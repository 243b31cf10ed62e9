// One topology for each window and join, from topics "left" and "right" to "out". Aggregates concatenate their values,
// so that results show what went in and in which order. tests/streams/interop/Scenarios.java has the same topologies.
#pragma once

#include <highwater/streams.h>

#include <cstdint>
#include <optional>
#include <string>

namespace highwater::streams {

struct Scenario {
  std::string name;
  std::string variant;  // updates or final; inner, left or outer
  std::int64_t first = 0;
  std::int64_t second = 0;
  std::int64_t grace = 0;
  std::string prefix;  // of the topics

  void build(Topology& topology) const {
    const Texts result = variant == "inner"   ? join<JoinKind::inner>(topology)
                         : variant == "left"  ? join<JoinKind::left>(topology)
                         : variant == "outer" ? join<JoinKind::outer>(topology)
                                              : aggregate(topology);
    result.to(prefix + "out");
  }

 private:
  using Text = std::string;
  using Texts = Stream<Text, Text>;

  static Text shown(const Text& text) { return text; }
  static Text shown(const Text* text) { return text == nullptr ? "null" : *text; }
  static std::optional<Text> reference(const Text& value) {
    return value[0] == 'z' ? std::nullopt : std::optional(value.substr(0, 1));
  }

  Texts aggregate(Topology& topology) const {
    const auto grouped = topology.stream<Text, Text>(prefix + "left").group_by_key();
    const auto concatenate = [](const Text& a, const Text& b) { return a + "." + b; };
    if (name == "reduce")
      return grouped.reduce(concatenate).filter([](const Text& all) { return all.back() < '5'; }).to_stream();
    Windows windows = name == "session"   ? Windows::session(Milliseconds(first))
                      : name == "sliding" ? Windows::sliding(Milliseconds(first))
                                          : Windows::hopping(Milliseconds(first), Milliseconds(second));
    windows.is_final = variant == "final";
    if (windows.is_final && name == "sliding") windows.retention = Milliseconds(10'000);  // as in Scenarios.java
    const auto table = grouped.windowed_by(windows.with_grace(Milliseconds(grace))).reduce(concatenate, {"results"});
    return table.to_stream().process<Text, Text>([](Context<Text, Text> context) {
      return [context](const Record<Windowed<Text>, Text>& record) {
        const Text key = record.key->key + "@" + std::to_string(record.key->window.start) + "/" +
                         std::to_string(record.key->window.end);
        context.forward({&key, record.value, record.timestamp});
      };
    });
  }

  template <JoinKind kind>
  Texts join(Topology& topology) const {
    const auto pair = [](const auto& a, const auto& b) { return shown(a) + "+" + shown(b); };
    const Texts left = topology.stream<Text, Text>(prefix + "left");
    if (name == "global") return left.join<kind>(topology.global_table<Text, Text>(prefix + "right"), reference, pair);
    const Texts right = topology.stream<Text, Text>(prefix + "right");
    if (name == "streams" || name == "eager")
      return left.join<kind>(right, {Milliseconds(first), Milliseconds(second), Milliseconds(grace), name == "eager"},
                             pair);
    const Table<Text, Text> table = right.to_table();
    if (name == "lookup") return left.join<kind>(table, pair);
    if (name == "foreign") return left.to_table().join_foreign<kind>(table, reference, pair).to_stream();
    const Table<Text, Text> joined = left.to_table().join<kind>(table, pair);
    if (name == "tables") return joined.to_stream();
    return joined.group_by(reference)
        .count()
        .map_values([](std::int64_t count) { return std::to_string(count); })
        .to_stream();
  }
};

}  // namespace highwater::streams
