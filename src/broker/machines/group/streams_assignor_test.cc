#include "broker/machines/group/streams_assignor.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/random.h"

namespace highwater::group {

TEST_CASE("the tasks of a member that is gone move to their standbys, and no others move") {
  const std::vector<SubtopologyTasks> subtopologies{{"0", 3, true}};
  const auto before = assign_tasks(std::vector<TaskCandidate>{{"a"}, {"b"}, {"c"}}, subtopologies, 1);
  const auto after = assign_tasks(std::vector<TaskCandidate>{{"b", &before[1]}, {"c", &before[2]}}, subtopologies, 1);
  for (std::size_t i = 0; i < after.size(); ++i)
    for (const auto& [task, unused] : after[i]) {
      const StreamsTasks& had = before[i + 1];
      if (task.role == TaskRole::active) CHECK((had.contains(task) || had.contains(task.as(TaskRole::standby))));
      if (task.role == TaskRole::standby) CHECK_FALSE(had.contains(task.as(TaskRole::active)));
    }
}

TEST_CASE("after a restart of all members, each task goes to the newest state on disk") {
  const StreamsTask first{TaskRole::active, "0", 0}, second{TaskRole::active, "0", 1};
  const TaskOffsets a{{first, 10}, {second, 900}}, b{{first, 500}, {{TaskRole::active, "gone", 0}, 1}};
  const std::vector<TaskCandidate> members{{.process = "a", .offsets = &a}, {.process = "b", .offsets = &b}, {"c"}};
  const auto assigned = assign_tasks(members, std::vector<SubtopologyTasks>{{"0", 2, true}}, 0);
  CHECK(assigned == std::vector<StreamsTasks>{{{second, 0}}, {{first, 0}}, {}});
}

TEST_CASE("a task stays with the member that runs it, then goes to a standby before any state on disk") {
  const StreamsTask task{TaskRole::active, "0", 0};
  const StreamsTasks active{{task, 0}}, standby{{task.as(TaskRole::standby), 0}};
  const TaskOffsets offsets{{task, 900}};
  const std::vector<SubtopologyTasks> one{{"0", 1, true}};
  std::vector<TaskCandidate> members{{.process = "a", .offsets = &offsets},
                                     {.process = "b", .current = &standby},
                                     {.process = "c", .target = &active},
                                     {.process = "d", .current = &active}};
  for (; !members.empty(); members.pop_back()) CHECK(assign_tasks(members, one, 0).back() == active);
}

TEST_CASE("a standby stays with its member although another member of the active task's process has its state") {
  const StreamsTask task{TaskRole::active, "0", 0};
  const StreamsTasks active{{task, 0}}, standby{{task.as(TaskRole::standby), 0}};
  const std::vector<TaskCandidate> members{{"a", &active}, {"a", &standby}, {"b"}, {"c", &standby}};
  CHECK(assign_tasks(members, std::vector<SubtopologyTasks>{{"0", 1, true}}, 1) ==
        std::vector<StreamsTasks>{active, {}, {}, standby});
}

TEST_CASE("a standby differs in as many tags as possible, and a missing tag is no difference") {
  const StreamsTask task{TaskRole::active, "0", 0};
  const StreamsTasks active{{task, 0}}, standby{{task.as(TaskRole::standby), 0}};
  const ClientTags home{{"zone", "1"}, {"cluster", "x"}}, other_zone{{"zone", "2"}, {"cluster", "x"}},
      both{{"zone", "2"}, {"cluster", "y"}};
  const std::vector<std::string> tags{"zone", "cluster"};
  std::vector<TaskCandidate> members{{.process = "a", .target = &active, .tags = &home},
                                     {.process = "b", .target = &standby},
                                     {.process = "c", .tags = &other_zone},
                                     {.process = "d", .tags = &both}};
  for (; members.size() > 1; members.pop_back())
    CHECK(assign_tasks(members, std::vector<SubtopologyTasks>{{"0", 1, true}}, 1, tags).back() == standby);
}

TEST_CASE("the copies of a task are in as many zones as possible, and an unchanged group keeps its assignment") {
  const std::vector<std::string> tags{"zone"};
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    std::map<std::string, ClientTags> processes;
    std::set<std::string> zones;
    for (std::int64_t i = random.between(1, 7); i > 0; --i)
      processes[std::to_string(i)] = {{"zone", *zones.insert(std::to_string(random.below(3))).first}};
    std::vector<TaskCandidate> members;
    for (const auto& [process, zone] : processes)
      members.insert(members.end(), 1 + random.below(3), {.process = process, .tags = &zone});
    const std::vector<SubtopologyTasks> subtopologies{{"0", static_cast<std::int32_t>(random.between(1, 20)), true},
                                                      {"1", 5, false}};
    const auto standbys = static_cast<std::int32_t>(random.between(1, 2));
    const auto assigned = assign_tasks(members, subtopologies, standbys, tags);

    std::map<std::int32_t, std::multiset<std::string>> zones_of;
    for (std::size_t i = 0; i < members.size(); ++i) {
      for (const auto& [task, unused] : assigned[i])
        if (task.subtopology == "0") zones_of[task.partition].insert(members[i].tags->at("zone"));
      members[i].target = members[i].current = &assigned[i];
    }
    const std::size_t copies = std::min(processes.size(), static_cast<std::size_t>(standbys) + 1);
    REQUIRE(std::ssize(zones_of) == subtopologies[0].count);
    for (const auto& [partition, found] : zones_of) {
      CHECK(found.size() == copies);
      CHECK(std::set<std::string>(found.begin(), found.end()).size() == std::min(copies, zones.size()));
    }
    CHECK(assign_tasks(members, subtopologies, standbys, tags) == assigned);
  }
}

}  // namespace highwater::group
