// The keys of Confluent's HDFS sinks.
#include "services/connectors/hdfs/webhdfs.h"
#include "services/connectors/storage/file_sink.h"
#include "services/connectors/web/target.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> hdfs_keys() {
  using enum KeyType;
  return storage::with_file_sink_keys({
      {"hdfs.url", list, unset, "The NameNodes, as in webhdfs://namenode:9870."},
      {"store.url", list, unset, "Another name of hdfs.url."},
      {"hdfs.user.name", string, unset, "The HDFS user; by default HADOOP_USER_NAME, then USER."},
      {"format.class", string, "io.confluent.connect.hdfs.avro.AvroFormat", "The format of the files.",
       "io.confluent.connect.hdfs.avro.AvroFormat,io.confluent.connect.hdfs.json.JsonFormat,"
       "io.confluent.connect.hdfs3.avro.AvroFormat,io.confluent.connect.hdfs3.json.JsonFormat"},
      {"hive.integration", boolean, "false", "Must be false."},
      {"hdfs.authentication.kerberos", boolean, "false", "Must be false."},
      HW_CONNECTOR_TLS_KEYS("hdfs."),
      {"logs.dir", unused, unset, "Commits are kept in _commits below topics.dir."},
      {"hadoop.conf.dir", unused, unset, "Hadoop's files are not read."},
      {"hadoop.home", unused, unset, "Hadoop's files are not read."},
      {"confluent.license", unused, unset, "No licence is needed."},
      {"confluent.topic.", unused, unset, "No licence is needed."},
  });
}

void validate_hdfs(Config& config) {
  storage::validate_file_sink(config);
  if (const auto nodes = hdfs::parse_name_nodes(config); !nodes)
    config.reject(config.has("store.url") ? "store.url" : "hdfs.url", nodes.error().text);
  for (const char* key : {"hive.integration", "hdfs.authentication.kerberos"})
    if (config.flag(key)) config.reject(key, "not supported");
}

TaskResult<std::unique_ptr<SinkTask>> start_hdfs(const Config& config, SinkContext& context) {
  auto files = hdfs::open_file_system(config, context);
  if (!files) return std::unexpected(files.error());
  return storage::make_file_sink(config, context, std::move(*files),
                                 {.part_bytes = 8 << 20, .names_last_offset = true});
}

}  // namespace

void add_hdfs_connectors(std::vector<ConnectorClass>& classes) {
  ConnectorClass sink{.name = "io.confluent.connect.hdfs.HdfsSinkConnector",
                      .task_class = "io.confluent.connect.hdfs.HdfsSinkTask",
                      .keys = hdfs_keys(),
                      .validate = validate_hdfs,
                      .start_sink = start_hdfs,
                      .stores_positions = true};
  classes.push_back(sink);
  sink.name = "io.confluent.connect.hdfs3.Hdfs3SinkConnector";
  sink.task_class = "io.confluent.connect.hdfs3.Hdfs3SinkTask";
  classes.push_back(std::move(sink));
}

}  // namespace highwater::connect
