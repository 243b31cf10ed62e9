#include "checkers/progress.h"

#include <fmt/core.h>

#include <map>

namespace highwater::sim {

namespace {

constexpr Duration earlier_writes_end = Duration::from_seconds(1);  // those that were under way when it fell sick
constexpr Duration sick_disk_resume_max = Duration::from_seconds(10);
// A topic with acks=1 writes keeps its leader for the session of 9 s (decision 0012). Clients then look for the new one
// when their attempts to reach the old one time out.
constexpr Duration cut_listener_resume_max = Duration::from_seconds(14);

}  // namespace

void expect_writes_to_resume(io::sim::World& world, Workload& workload, FaultKind kind, Duration lasts) {
  const Duration resume_max = kind == FaultKind::cut_listener ? cut_listener_resume_max : sick_disk_resume_max;
  if (lasts <= resume_max || !workload.scenario->checks(Checker::resumes)) return;
  const Instant begin = world.now();
  world.at(begin + earlier_writes_end, [&world, &workload, begin, resume_max] {
    for (const Place& place : workload.places) {
      world.at(begin + resume_max, [&workload, place, begin, resume_max, end = workload.history->known_end(place)] {
        if (workload.history->known_end(place) > end) return;
        workload.history->violation(
            Checker::resumes, fmt::format("{}-{} committed nothing within {} ms of the fault at {} ms", place.topic,
                                          place.partition, resume_max.ms(), (begin - Instant{}).ms()));
      });
    }
  });
}

}  // namespace highwater::sim
