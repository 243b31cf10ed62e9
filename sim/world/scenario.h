// A scenario is data: a workload, faults, seconds and checkers, as one small text file (sim/README.md has the format).
// Every amount is a range; a seed draws from it.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/random.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"

namespace highwater::sim {

// low..high, both included; a single value is both.
struct Range {
  std::int64_t low = 0;
  std::int64_t high = 0;

  std::int64_t draw(Random& random) const { return random.between(low, high); }
};

enum class FaultKind : std::uint8_t {
  kill,             // kill -9 of a node, at a moment
  kill_step,        // kill -9 after so many resumptions of its coroutines: at any await
  stop,             // a clean stop
  power,            // the machine loses its power
  reset,            // one connection of a node, in the middle of a frame or not
  cut,              // a node and a client do not reach each other, in one direction or both
  slow_disk,        // everything on the disk takes longer
  full_disk,        // next to nothing is left
  disk_error,       // writes and syncs fail with EIO; the node is killed and started again afterwards
  clock,            // the wall clock jumps
  pause,            // a node does not run
  read_error,       // reads fail with EIO; the node is killed and started again afterwards
  bit_rot,          // a bit below the recovery point turns, and later back
  client_kill,      // kill -9 of a client, after so many of its resumptions
  dir_error,        // as disk_error, in one log directory only, and not the first
  cut_nodes,        // two nodes of a cluster do not reach each other, in one direction or both
  isolate,          // a node and all others of its cluster likewise
  delay,            // everything that is sent takes longer
  bit_flip,         // a bit of a batch that another replica has too flips, and stays so
  damage,           // a file or folder of a replica is missing, empty, cut short or an older copy, or has a flipped bit
  metadata_damage,  // the same in a metadata log
  bad_block,        // reads of one block of a segment fail with EIO until it is written again
  hung_syncs,       // the syncs of one directory, or of all, do not return
  full_dir,         // one directory, or all, has no space left
  cut_listener,     // nothing reaches a broker's listener, but its own connections work
  power_in_replay,  // a power cut, and another one while the next start replays the journal
  journal_damage,   // after a power cut, a file or a block of a node's journal is damaged
  store_error,      // requests to the object store fail
  slow_store,       // they take seconds
  hung_store,       // they time out, and may take effect all the same, also later
  store_damage,     // a read has a flipped bit, or does not find its object
  store_loss,       // objects that nobody has read yet vanish, are cut short or have a flipped bit
  own_store,        // a node has an empty store of its own, whose objects are moved to the shared one afterwards
  second_writer,    // every folder has a complete segment that the cluster never recorded
  late_metadata,    // writes to __remote_log_metadata arrive after their sender has given up
  foreign_claim,    // the store has a claim that the cluster never recorded
  restart,          // a step of a rolling restart: a clean stop, but only while all replicas are in sync
  refuse_quorum,    // a node's connections to controllers are reset and refused
};
inline constexpr std::size_t fault_kind_count = 38;

struct FaultRule {
  FaultKind kind = FaultKind::kill;
  Range every_us;    // between two of them
  Range for_us;      // how long each lasts
  Range amount;      // resumptions, slowness, bytes left, milliseconds, nodes: what the kind counts
  bool off = false;  // keeps its place, so that the streams of the others stay what they are
};

enum class Checker : std::uint8_t {
  acked,         // acknowledged means readable, the same bytes at the same offset, for ever
  dense,         // offsets without gaps
  order,         // a producer's records in its order
  duplicates,    // no duplicate with idempotence
  refused,       // refused means absent
  metadata,      // acknowledged topics stay, deleted ones stay away
  answered,      // after healing every parked request is answered
  files,         // a clean stop at the end leaves each log once, durable, with its marker and recovery point
  groups,        // one owner of each partition, committed offsets stay, everything is read in the end
  epochs,        // one leader in each epoch of a partition
  replicas,      // in a healed world all replicas of a partition come to hold the same bytes
  survivors,     // a broker dies for good: the others serve what it led, and take records without it
  transactions,  // all of a transaction or nothing, for committed readers; each one ends
  failover,      // a paused or isolated node is replaced within a quarter of Kafka's timeouts
  steady,        // no leader changes, and nobody is fenced or leaves an ISR
  leader_acks,   // `acked` holds for acks=1 too
  resumes,       // with one sick node, every partition commits again within ten seconds
  sound,         // no replica becomes suspect
  remote,        // the store holds exactly the readable segments, and brokers keep little
  synced,        // in-sync replicas have synced everything below the high watermark
  no_errors,     // in planned operations, no client gets a final error and no transaction is aborted for it
  same_leaders,  // no partition changes its leader, and nobody is fenced
};
inline constexpr std::size_t checker_count = 22;

struct Scenario {
  std::string name;
  std::string durability = "fsync";
  Range seconds{20, 20};
  Range nodes{1, 1};      // independent clusters
  Range brokers;          // of each cluster, beside its first node
  Range lone_controller;  // 1: the first node is no broker
  Range controllers;      // more than one: so many of the nodes elect the active controller among them
  Range replication{1, 1};
  Range cores{1, 1};
  Range link_delay_us;  // added to each message; 0: see Run::lengthen_links()
  Range sync_max_us;    // of each node's disk; 0: as in io/sim/disk.h
  Range request_bytes;  // the budgets of each node; 0: see Run::draw_budgets()
  Range response_bytes;
  Range restart_cores;  // drawn for each later start; 0: as at the first
  Range clients{4, 8};  // per cluster
  Range topics{1, 3};
  Range partitions{1, 4};
  Range segment_bytes;  // of the writers' topics; 0: the node's setting
  Range value_bytes{20, 400};
  Range pause_us{5'000, 150'000};  // between two messages of one writer
  // More clients of each cluster, and more of its node.
  Range administrators;
  Range recreators;
  Range limiters;
  Range trimmers;
  Range neighbours;  // readers in the rack of a broker; with any, every broker has a rack of its own
  Range mortals;     // writers that client_kill kills
  Range movers;
  Range agers;
  Range keepers;
  Range table_keepers;
  Range members;  // of consumer groups
  Range share_workers;
  Range dead_letters;  // 1: their group has a dead-letter topic
  Range streams_members;
  Range transactors;
  Range copiers;
  Range reassigners;
  Range switchers;
  Range crowds;
  Range electors;  // more than none: the first controller votes alone, and others join and leave
  Range tiered;    // 1: topics use an object store
  Range log_dirs{1, 1};
  Range metadata_dir;  // 1: the metadata log has a directory of its own
  enum class Codecs : std::uint8_t { all, none } codecs = Codecs::all;  // of writers
  std::vector<std::pair<std::string, Range>> settings;                  // of the node, drawn once
  std::vector<FaultRule> faults;
  std::vector<Checker> checkers;

  bool checks(Checker checker) const;
};

std::string_view checker_name(Checker checker);

inline constexpr std::size_t scenario_range_count = 41;
// The words of a scenario file that have one range each.
using NamedRanges = std::array<std::pair<std::string_view, Range*>, scenario_range_count>;
NamedRanges ranges_of(Scenario& scenario);

// What parse_scenario reads as the same scenario.
std::string scenario_text(const Scenario& scenario);

std::string_view fault_name(FaultKind kind);

// The failure names the line.
Result<Scenario> parse_scenario(std::string name, std::string_view text);

}  // namespace highwater::sim
