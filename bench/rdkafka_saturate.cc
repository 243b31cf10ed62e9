// A producer with librdkafka's defaults that sends as fast as it can, and prints the acknowledged value bytes per
// second.
//   rdkafka_saturate BOOTSTRAP TOPIC VALUE_BYTES keyed|unkeyed LEAD_IN_SECONDS SECONDS
#include <librdkafka/rdkafka.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>

namespace {

struct Load {
  rd_kafka_t* producer = nullptr;
  rd_kafka_topic_t* topic = nullptr;
  std::string value;
  bool is_keyed = false;
  std::int64_t sent = 0;
  std::int64_t acknowledged = 0;
  rd_kafka_resp_err_t failure = RD_KAFKA_RESP_ERR_NO_ERROR;
};

int complain(const char* text) {
  std::fprintf(stderr, "%s\n", text);
  return 1;
}

void on_delivery(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  Load& load = *static_cast<Load*>(opaque);
  if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
    ++load.acknowledged;
  } else {
    load.failure = message->err;
  }
}

void send_one(Load& load) {
  const void* const key = load.is_keyed ? &load.sent : nullptr;
  if (rd_kafka_produce(load.topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, load.value.data(), load.value.size(),
                       key, load.is_keyed ? sizeof load.sent : 0, nullptr) == 0) {
    if (++load.sent % 1000 == 0) rd_kafka_poll(load.producer, 0);
  } else if (rd_kafka_last_error() == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
    rd_kafka_poll(load.producer, 10);
  } else {
    load.failure = rd_kafka_last_error();
  }
}

// Returns the records that were acknowledged per second.
double send(Load& load, double seconds) {
  const std::int64_t before = load.acknowledged;
  const auto began = std::chrono::steady_clock::now();
  const auto elapsed = [&] { return std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count(); };
  while (elapsed() < seconds) send_one(load);
  return static_cast<double>(load.acknowledged - before) / elapsed();
}

}  // namespace

int main(int count, char** words) {
  if (count != 7) return complain("BOOTSTRAP TOPIC VALUE_BYTES keyed|unkeyed LEAD_IN_SECONDS SECONDS");
  Load load;
  load.value.assign(std::stoul(words[3]), 'x');
  load.is_keyed = std::string(words[4]) == "keyed";
  char error[512];
  rd_kafka_conf_t* const conf = rd_kafka_conf_new();
  rd_kafka_conf_set(conf, "bootstrap.servers", words[1], error, sizeof error);
  rd_kafka_conf_set_opaque(conf, &load);
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  load.producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
  if (load.producer == nullptr) return complain(error);
  load.topic = rd_kafka_topic_new(load.producer, words[2], nullptr);
  send(load, std::stod(words[5]));
  const double rate = send(load, std::stod(words[6]));
  rd_kafka_flush(load.producer, 60'000);
  rd_kafka_topic_destroy(load.topic);
  rd_kafka_destroy(load.producer);
  if (load.failure != RD_KAFKA_RESP_ERR_NO_ERROR) return complain(rd_kafka_err2str(load.failure));
  if (load.acknowledged != load.sent) return complain("some records were not acknowledged within a minute");
  std::printf("%f\n", rate * static_cast<double>(load.value.size()));
  return 0;
}
