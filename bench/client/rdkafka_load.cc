// The same load as client_load.cc through librdkafka's C API with its usual settings.
#include <librdkafka/rdkafka.h>

#include <cstdio>
#include <string>

namespace {

int complain(const char* text) {
  std::fprintf(stderr, "%s\n", text);
  return 1;
}

void note(rd_kafka_t*, const rd_kafka_message_t* message, void* delivered) {
  if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) ++*static_cast<long*>(delivered);
}

rd_kafka_t* open(rd_kafka_type_t type, const char* servers, const char* codec, long* delivered) {
  char error[512];
  rd_kafka_conf_t* const conf = rd_kafka_conf_new();
  rd_kafka_conf_set(conf, "bootstrap.servers", servers, error, sizeof error);
  if (type == RD_KAFKA_PRODUCER) {
    rd_kafka_conf_set(conf, "compression.type", codec, error, sizeof error);
    rd_kafka_conf_set_opaque(conf, delivered);
    rd_kafka_conf_set_dr_msg_cb(conf, note);
  } else {
    rd_kafka_conf_set(conf, "group.id", "bench", error, sizeof error);
    rd_kafka_conf_set(conf, "enable.auto.commit", "false", error, sizeof error);
    rd_kafka_conf_set(conf, "auto.offset.reset", "earliest", error, sizeof error);
  }
  rd_kafka_t* const client = rd_kafka_new(type, conf, error, sizeof error);
  if (client == nullptr) complain(error);
  return client;
}

int produce(const char* servers, const char* topic, long records, const std::string& value, const char* codec) {
  long delivered = 0;
  rd_kafka_t* const producer = open(RD_KAFKA_PRODUCER, servers, codec, &delivered);
  if (producer == nullptr) return 1;
  rd_kafka_topic_t* const into = rd_kafka_topic_new(producer, topic, nullptr);
  for (long i = 0; i < records; ++i) {
    while (rd_kafka_produce(into, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, const_cast<char*>(value.data()),
                            value.size(), nullptr, 0, nullptr) != 0)
      rd_kafka_poll(producer, 10);  // its queue is full
    if (i % 1000 == 0) rd_kafka_poll(producer, 0);
  }
  rd_kafka_flush(producer, 60'000);
  rd_kafka_topic_destroy(into);
  rd_kafka_destroy(producer);
  return delivered == records ? 0 : 1;
}

int consume(const char* servers, const char* topic, long records, std::size_t bytes) {
  rd_kafka_t* const consumer = open(RD_KAFKA_CONSUMER, servers, "none", nullptr);
  if (consumer == nullptr) return 1;
  rd_kafka_poll_set_consumer(consumer);
  const struct rd_kafka_metadata* facts = nullptr;
  rd_kafka_topic_t* const of = rd_kafka_topic_new(consumer, topic, nullptr);
  if (rd_kafka_metadata(consumer, 0, of, &facts, 10'000) != 0) return complain("no metadata");
  rd_kafka_topic_partition_list_t* const all = rd_kafka_topic_partition_list_new(1);
  for (int i = 0; i < facts->topics[0].partition_cnt; ++i)
    rd_kafka_topic_partition_list_add(all, topic, i)->offset = RD_KAFKA_OFFSET_BEGINNING;
  rd_kafka_assign(consumer, all);
  rd_kafka_queue_t* const queue = rd_kafka_queue_get_consumer(consumer);
  rd_kafka_message_t* messages[500];  // as many as a poll() of the other client gives
  while (records > 0) {
    const ssize_t count = rd_kafka_consume_batch_queue(queue, 10'000, messages, 500);
    if (count <= 0) return complain("nothing came for ten seconds");
    for (ssize_t i = 0; i < count; ++i) {
      records -= messages[i]->err == 0 && messages[i]->len == bytes ? 1 : 0;
      rd_kafka_message_destroy(messages[i]);
    }
  }
  rd_kafka_queue_destroy(queue);
  rd_kafka_topic_partition_list_destroy(all);
  rd_kafka_metadata_destroy(facts);
  rd_kafka_topic_destroy(of);
  rd_kafka_consumer_close(consumer);
  rd_kafka_destroy(consumer);
  return 0;
}

}  // namespace

int main(int count, char** words) {
  if (count != 7) return 2;
  const std::string kind = words[1];
  const long records = std::stol(words[4]);
  const auto bytes = static_cast<std::size_t>(std::stol(words[5]));
  return kind == "produce" ? produce(words[2], words[3], records, std::string(bytes, 'x'), words[6])
                           : consume(words[2], words[3], records, bytes);
}
