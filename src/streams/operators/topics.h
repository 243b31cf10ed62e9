// Sources, sinks and repartition topics.
#pragma once

#include <cstdint>
#include <functional>

#include "streams/operators/plan.h"

namespace highwater::streams {

using Partitioner = std::function<std::int32_t(const Event&)>;

// Writes a stream to a topic and returns the source that reads it back. The default partitioner hashes the key.
NodeId add_round_trip(GraphBody& graph, NodeId stream, TopicSpec topic, Format format, Partitioner partitioner = {});

using KeyPartitioner = std::int32_t (*)(std::string_view key, std::int32_t count);

// Repartitions the events of a source as if its topic had `partitions`. It hashes the key bytes of the input record,
// without a window, because encoding the key again may give others.
NodeId route_by_input_key(Graph& graph, NodeId stream, const StoreSpec& rows, std::int32_t partitions,
                          KeyPartitioner partitioner);

// Repartitions a stream by the key that it has. While every record stays in its partition, so does event time, as it
// would without the repartition: a partition that is ahead closes no window of another one.
NodeId repartition_strays(Graph& graph, NodeId stream, const StoreSpec& rows, std::int32_t partitions);

void observe_drops(Graph& graph, DropObserver observer);
void keep_notes(Graph& graph, std::shared_ptr<TaskNotes> notes);
// See StoreDefinition::is_auxiliary.
void mark_auxiliary(Graph& graph, std::string_view store);

// Compaction may remove a record of this source once a later one with its key was appended `spared` ago. Tasks then
// finish no cut that such a record follows, and go on to a later one.
void declare_compaction(Graph& graph, NodeId source, Milliseconds spared);

// Whether a cut can end: no operator waits for event time, and no subtopology reads what depends on its own output.
bool can_follow_cuts(const Graph& graph);
// Makes the tasks process their input cut by cut, or mark cuts (docs/dev/decisions/0046-cuts.md). Both need
// exactly-once.
void follow_cuts(Graph& graph, const CutOptions& options);

}  // namespace highwater::streams
