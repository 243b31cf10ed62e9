#include "cli/kafka/streams_groups/topology_text.h"

#include <doctest/doctest.h>

namespace highwater::tools {
namespace {

TEST_CASE("a topology is printed with the predecessors of each node, and its global stores last") {
  using enum admin::TopologyDescription::Node::Kind;
  const admin::TopologyDescription topology{
      .subtopologies =
          {{.id = "0",
            .nodes = {{.kind = source, .name = "read", .source_topics = {"b", "a"}, .successors = {"write", "count"}},
                      {.kind = processor, .name = "count", .stores = {"counts"}, .successors = {"write"}},
                      {.kind = sink, .name = "write"}}}},
      .global_stores = {{{.kind = source, .name = "load", .source_topics = {"rates"}, .successors = {"keep"}},
                         {.kind = processor, .name = "keep"}}}};
  CHECK(topology_text(topology) == R"(Topologies:
   Sub-topology: 0
    Source: read (topics: [a, b])
      --> count, write
    Processor: count (stores: [counts])
      --> write
      <-- read
    Sink: write (topic: null)
      <-- count, read

   Sub-topology: 1 for global store (will not generate tasks)
    Source: load (topics: [rates])
      --> keep
    Processor: keep (stores: [])
      --> none
      <-- load

)");
}

}  // namespace
}  // namespace highwater::tools
