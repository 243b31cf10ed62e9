#include "checkers/progress.h"

#include <fmt/core.h>

#include <map>

namespace highwater::sim {

namespace {

constexpr Duration earlier_writes_end = Duration::from_seconds(1);  // those that were under way when it fell sick
constexpr Duration resume_max = Duration::from_seconds(10);

}  // namespace

void expect_writes_to_resume(io::sim::World& world, Workload& workload, Duration lasts) {
  if (lasts <= resume_max || !workload.scenario->checks(Checker::resumes)) return;
  const Instant begin = world.now();
  world.at(begin + earlier_writes_end, [&world, &workload, begin] {
    for (const Place& place : workload.places) {
      world.at(begin + resume_max, [&workload, place, begin, end = workload.history->known_end(place)] {
        if (workload.history->known_end(place) > end) return;
        workload.history->violation(
            Checker::resumes, fmt::format("{}-{} committed nothing within {} ms of the fault at {} ms", place.topic,
                                          place.partition, resume_max.ms(), (begin - Instant{}).ms()));
      });
    }
  });
}

}  // namespace highwater::sim
