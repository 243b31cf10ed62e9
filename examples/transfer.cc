// Reads orders and writes bills, exactly once: `transfer SERVERS GROUP FROM TO`. What is read, what is written and how
// far the group has come count together. Kill it at any moment and start it again: readers of TO with
// isolation.level=read_committed see each record once. ^C ends it in good order.
//
//   --instance NAME   instances with different names share the work; a new one replaces the one with its name
//   --copy            writes the values unchanged
//   --crash           dies by SIGKILL at the worst moment: records and offsets are sent, but not committed
#include <highwater/client.h>

#include <chrono>
#include <csignal>
#include <expected>
#include <iostream>
#include <optional>
#include <string>

namespace kafka = highwater::kafka;

namespace {

volatile std::sig_atomic_t interrupted = 0;

struct Options {
  std::string servers, group, from, to;
  std::string instance = "transfer";
  bool copies = false;
  bool crashes = false;
};

std::optional<Options> read_options(int count, char** words) {
  if (count < 5) return std::nullopt;
  Options options{words[1], words[2], words[3], words[4]};
  for (int at = 5; at < count; ++at) {
    const std::string word = words[at];
    if (word == "--instance" && at + 1 < count) {
      options.instance = words[++at];
    } else if (word == "--copy") {
      options.copies = true;
    } else if (word == "--crash") {
      options.crashes = true;
    } else {
      return std::nullopt;
    }
  }
  return options;
}

int complain(const kafka::Error& error) {
  std::cerr << error.text << "\n";
  return 1;
}

// The work: here, a copy in capital letters.
std::string work_on(std::string_view value) {
  std::string done(value);
  for (char& letter : done)
    if (letter >= 'a' && letter <= 'z') letter = static_cast<char>(letter - 'a' + 'A');
  return done;
}

// One transaction: all records, and where the group goes on.
kafka::Result<void> transfer(const kafka::Records& records, const Options& options, kafka::Producer& producer,
                             const kafka::Consumer& consumer) {
  if (const auto begun = producer.begin_transaction(); !begun) return begun;
  kafka::Offsets next;
  for (const kafka::Received& record : records) {
    const std::string value = options.copies ? "" : work_on(record.value.value_or(""));
    const auto taken =
        producer.send({.topic = options.to, .key = record.key, .value = options.copies ? record.value : value});
    if (!taken) return taken;
    next[{std::string(record.topic), record.partition}] = record.offset + 1;
  }
  if (const auto sent = producer.send_offsets(next, consumer.membership()); !sent) return sent;
  if (options.crashes && producer.flush()) std::raise(SIGKILL);
  auto committed = producer.commit_transaction();
  // Only another commit can tell how one without a response ended.
  if (!committed && committed.error().maybe_done) committed = producer.commit_transaction();
  return committed;
}

// After an abort the records come again, from where the group has come to.
kafka::Result<void> go_back(kafka::Consumer& consumer) {
  const auto committed = consumer.committed(consumer.assignment());
  if (!committed) return std::unexpected(committed.error());
  for (const kafka::Partition& partition : consumer.assignment()) {
    const auto offset = committed->find(partition);
    const auto sought = consumer.seek(partition, offset == committed->end() ? kafka::earliest : offset->second);
    if (!sought) return sought;
  }
  return {};
}

}  // namespace

int main(int count, char** words) {
  const std::optional<Options> options = read_options(count, words);
  if (!options) {
    std::cerr << "transfer SERVERS GROUP FROM TO [--instance NAME] [--copy] [--crash]\n";
    return 2;
  }
  std::signal(SIGINT, [](int) { interrupted = 1; });
  auto consumer = kafka::Consumer::open({{"bootstrap.servers", options->servers},
                                         {"group.id", options->group},
                                         {"auto.offset.reset", "earliest"},
                                         {"enable.auto.commit", "false"},
                                         {"session.timeout.ms", "6000"},  // who died is replaced soon
                                         {"heartbeat.interval.ms", "1000"},
                                         {"isolation.level", "read_committed"}});
  auto producer = kafka::Producer::open(
      {{"bootstrap.servers", options->servers}, {"transactional.id", options->group + "-" + options->instance}});
  if (!consumer) return complain(consumer.error());
  if (!producer) return complain(producer.error());
  if (const auto ready = producer->init_transactions(); !ready) return complain(ready.error());
  const auto assigned = [](const kafka::Partitions& partitions) {
    std::cout << "reading " << partitions.size() << " partitions\n" << std::flush;
  };
  if (const auto joined = consumer->subscribe({options->from}, {.assigned = assigned}); !joined)
    return complain(joined.error());

  while (interrupted == 0) {
    const auto records = consumer->poll(std::chrono::milliseconds(200));
    if (!records) return complain(records.error());
    if (records->empty()) continue;
    const auto done = transfer(*records, *options, *producer, *consumer);
    if (done) {
      std::cout << records->size() << " records\n" << std::flush;
      continue;
    }
    complain(done.error());
    if (done.error().kind == kafka::Error::Kind::fenced) return 1;  // a newer one does the work
    if (const auto aborted = producer->abort_transaction(); !aborted) return complain(aborted.error());
    if (const auto back = go_back(*consumer); !back) return complain(back.error());
  }
  producer->close();
  return consumer->close() ? 0 : 1;
}
