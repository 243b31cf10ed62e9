// Works through a topic like a queue: `work SERVERS GROUP TOPIC`. Start it as often as you like; all instances share
// even a single partition. A job is a number, and its result is the square. Anything else is rejected.
#include <highwater/share_consumer.h>

#include <charconv>
#include <chrono>
#include <csignal>
#include <iostream>

namespace kafka = highwater::kafka;

namespace {

volatile std::sig_atomic_t interrupted = 0;

kafka::Acknowledgement run_job(std::string_view job) {
  int number = 0;
  const auto [end, error] = std::from_chars(job.data(), job.data() + job.size(), number);
  if (error != std::errc() || end != job.data() + job.size()) return kafka::Acknowledgement::reject;
  std::cout << number << "\t" << std::int64_t{number} * number << std::endl;
  return std::cout ? kafka::Acknowledgement::accept : kafka::Acknowledgement::release;
}

void report(const kafka::Partition& /*partition*/, const std::vector<std::int64_t>& offsets,
            const kafka::Result<void>& result) {
  if (!result) std::cerr << offsets.size() << " jobs may run again: " << result.error().text << "\n";
}

kafka::Result<void> work(const char* servers, const char* group, const char* topic) {
  auto consumer = kafka::ShareConsumer::open(
      {{"bootstrap.servers", servers}, {"group.id", group}, {"share.acknowledgement.mode", "explicit"}}, report);
  if (!consumer) return std::unexpected(consumer.error());
  if (auto joined = consumer->subscribe({topic}); !joined) return joined;
  while (interrupted == 0) {
    const auto records = consumer->poll(std::chrono::milliseconds(200));  // also sends the acknowledgements
    if (!records) return std::unexpected(records.error());
    for (const kafka::Acquired& record : *records)
      if (auto noted = consumer->acknowledge(record, run_job(record.value.value_or(""))); !noted) return noted;
  }
  return consumer->close();
}

}  // namespace

int main(int count, char** words) {
  if (count != 4) {
    std::cerr << "work SERVERS GROUP TOPIC\n";
    return 2;
  }
  std::signal(SIGINT, [](int) { interrupted = 1; });
  const kafka::Result<void> done = work(words[1], words[2], words[3]);
  if (!done) std::cerr << done.error().text << "\n";
  return done ? 0 : 1;
}
