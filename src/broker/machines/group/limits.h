// Maxima of the group coordinator. Those that operators set are in settings.h.
#pragma once

#include <cstddef>
#include <cstdint>

namespace highwater::group {

// A group's name is written into every one of its records.
inline constexpr std::size_t group_id_bytes_max = INT16_MAX;
// How many member ids one classic group has given out that nobody has joined with. A client that asks again and again
// without ever joining would else fill the memory until the sessions of all these ids end.
inline constexpr std::size_t pending_members_max = 100'000;
// Up to this many pending members of a group are logged one by one; a larger crowd shares one line.
inline constexpr std::size_t pending_members_told = 100;
// How many member ids one coordinator remembers that it gave to classic members of consumer groups. Only one who claims
// partitions is asked for it, and who was forgotten asks for another id.
inline constexpr std::size_t given_ids_max = 1000;
// How many offsets or groups one tick() looks at before it lets others have their turn (rule L1).
inline constexpr std::size_t looked_at_per_slice = 1000;

// Of a streams group's topology.
inline constexpr std::size_t subtopologies_max = 10'000;
inline constexpr std::size_t subtopology_id_bytes_max = 255;
inline constexpr std::size_t streams_tasks_max = 100'000;
// Of the offsets that a member reports for tasks that the topology does not have, or not yet, further ones are dropped.
inline constexpr std::size_t unknown_task_offsets_max = 1000;

// How many timers one tick() lets go off.
inline constexpr std::size_t timers_per_slice = 100;

}  // namespace highwater::group
