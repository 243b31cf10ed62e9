// What the clients of a cluster do. Each runs as a program on a machine of its own, with its own connection to the
// cluster and its own stream of choices, and tells the history what it asked for and what it was told.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "checkers/atomic.h"
#include "checkers/group_history.h"
#include "checkers/history.h"
#include "checkers/registers.h"
#include "checkers/rising.h"
#include "checkers/share_history.h"
#include "client/cluster/cluster.h"
#include "client/consumer/group_coordinator.h"
#include "common/foundation/compress/context_shelf.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"

namespace highwater::io::sim {
class Bucket;
}

namespace highwater::sim {

class StoreFaults;

struct GroupKind {
  enum class Protocol : std::uint8_t { range, cooperative, consumer };
  std::string name;                 // of the group
  std::vector<Protocol> protocols;  // each life of a member takes one of them
};

// The groups of a cluster and what their members have in common.
struct Groups {
  std::vector<GroupKind> kinds;
  Duration consumer_session;  // of members whose coordinator assigns: the node's setting
  GroupHistory history;
  std::uint64_t members = 0;
  bool settled = false;  // everything is read and committed: members may leave for good
};
// The register of what a group has committed for a partition.
std::string committed_key(const std::string& group, const client::GroupPartition& partition);
std::string committed_value(Offset offset, const std::string& metadata);

// What the copiers of a cluster and their verifier share.
struct Copying {
  std::uint64_t copiers = 0;
  std::string assignor;  // empty: the coordinator assigns
  bool has_topic = false;
  bool verified = false;  // everything was copied
};

// What the members of the share group and their observer have in common.
struct Sharing {
  ShareHistory history;
  Duration lock_duration;
  bool has_dead_letters = false;
  bool copies_records = false;
  bool brokers_create_topic = false;  // the dead-letter topic
  bool is_configured = false;
  bool is_finished = false;  // no record is left
};

// The same for the streams group.
struct Streaming {
  GroupHistory history;  // of active tasks
  Duration session;
  std::uint64_t members = 0;
  bool is_finished = false;  // every task has its owner
};

// The memory of each node for requests and for responses; 0: the default.
struct Budgets {
  std::int64_t request_bytes = 0;
  std::int64_t response_bytes = 0;
};

// Shared by the clients of one cluster and by the run that watches them; outlives the world.
struct Workload {
  History* history = nullptr;
  const Scenario* scenario = nullptr;
  std::vector<std::string> hosts;             // of the brokers
  std::string node;                           // the number of the first
  std::map<NodeId, std::string> controllers;  // their hosts, of a quorum whose voters change
  std::int16_t replication = 1;               // of the topics that writers write to
  std::vector<Place> places;                  // of the topics that writers write to
  std::set<Place> rotten;                     // a bit of it turned at some time: readers may meet a wrong checksum
  bool writing = true;                        // false: writers finish what they have begun
  std::uint32_t writers_busy = 0;             // with unreported messages, or still writing
  bool audited = false;                       // the auditor has seen everything
  Registers registers;                        // what administrators wrote and read
  Rising bounds;                              // partitions of topics, starts of logs
  std::uint64_t next_unique = 1;              // for values that must not repeat
  std::uint64_t recreators = 0;               // how many clients of a kind there are: their things are named so
  std::uint64_t limiters = 0;
  std::uint64_t trimmers = 0;
  std::uint64_t movers = 0;
  std::uint64_t agers = 0;
  std::uint64_t switchers = 0;
  std::uint64_t transactors = 0;
  std::uint64_t transactors_writing = 0;
  std::set<Place> transacted;  // what transactors write to, once it is there
  Atomic atomic;
  std::uint64_t keepers = 0;
  std::uint64_t table_keepers = 0;
  std::string damaged_node;           // until it is repaired
  std::uint64_t next_scram = 0;       // the same, of a few thousand
  compress::ContextShelf shelf;       // for records that clients read
  Instant healed;                     // when the last fault ended; zero before
  io::sim::Bucket* bucket = nullptr;  // both null unless the scenario is tiered
  StoreFaults* store_faults = nullptr;
  Budgets budgets;
  Groups groups;
  Copying copying;
  Sharing sharing;
  Streaming streaming;
};

client::ClusterOptions cluster_options(const Workload& workload, Duration request_timeout);

// Creates the topics, then writes to them until told to stop.
std::unique_ptr<io::sim::Program> make_writer(io::sim::Process& process, Workload& workload, Random random);
// Follows all partitions from the beginning.
std::unique_ptr<io::sim::Program> make_tail_reader(io::sim::Process& process, Workload& workload, Random random);
// The same, in the rack of one of the brokers: reads from followers as well.
std::unique_ptr<io::sim::Program> make_neighbour(io::sim::Process& process, Workload& workload, Random random);
// Reads at chosen offsets and asks for offsets of timestamps.
std::unique_ptr<io::sim::Program> make_seeker(io::sim::Process& process, Workload& workload, Random random);
// Creates and deletes topics of its own.
std::unique_ptr<io::sim::Program> make_topic_changer(io::sim::Process& process, Workload& workload, Random random);
// Changes settings, quotas, credentials and partitions of things that stay, and reads them.
std::unique_ptr<io::sim::Program> make_administrator(io::sim::Process& process, Workload& workload, Random random);
// Makes, fills, reads, deletes and makes again topics of the same few names.
std::unique_ptr<io::sim::Program> make_recreator(io::sim::Process& process, Workload& workload, Random random);
// Changes max.message.bytes and sees that it acts.
std::unique_ptr<io::sim::Program> make_limiter(io::sim::Process& process, Workload& workload, Random random);
// Deletes records of a log that it writes itself.
std::unique_ptr<io::sim::Program> make_trimmer(io::sim::Process& process, Workload& workload, Random random);
// Writes to a log that retention cuts.
std::unique_ptr<io::sim::Program> make_ager(io::sim::Process& process, Workload& workload, Random random);
// Writes keys to a log that is compacted.
std::unique_ptr<io::sim::Program> make_keeper(io::sim::Process& process, Workload& workload, Random random);
// Changes a table in transactions, in a log that is compacted.
std::unique_ptr<io::sim::Program> make_table_keeper(io::sim::Process& process, Workload& workload, Random random);
// Moves logs between the directories of the node and asks where they are.
std::unique_ptr<io::sim::Program> make_mover(io::sim::Process& process, Workload& workload, Random random);
// Writes in transactions, ends them in one way or another, and at last reads what is there of them.
std::unique_ptr<io::sim::Program> make_transactor(io::sim::Process& process, Workload& workload, Random random);
// Follows what transactors write, as a reader of committed records.
std::unique_ptr<io::sim::Program> make_committed_reader(io::sim::Process& process, Workload& workload, Random random);
// Copies the writers' topics in transactions, as a member of a group; crashes and restarts.
std::unique_ptr<io::sim::Program> make_copier(io::sim::Process& process, Workload& workload, Random random);
// Checks that every record is copied exactly once.
std::unique_ptr<io::sim::Program> make_copy_verifier(io::sim::Process& process, Workload& workload, Random random);
// Joins a group, reads, commits, and leaves in one way or another; then it comes again.
std::unique_ptr<io::sim::Program> make_member(io::sim::Process& process, Workload& workload, Random random);
// Reads what groups have committed, and says when they are settled.
std::unique_ptr<io::sim::Program> make_group_observer(io::sim::Process& process, Workload& workload, Random random);
// Fills a leader's budgets with new producers and stalled consumers, again and again.
std::unique_ptr<io::sim::Program> make_crowd(io::sim::Process& process, Workload& workload, Random random);
// Has controllers join the quorum and leave it.
std::unique_ptr<io::sim::Program> make_elector(io::sim::Process& process, Workload& workload, Random random);
// After everything is healed: reads everything, looks at the topics, and sees that a parked fetch is woken.
std::unique_ptr<io::sim::Program> make_auditor(io::sim::Process& process, Workload& workload, Random random);

}  // namespace highwater::sim
