// The keys of Confluent's HDFS sinks.
#include <algorithm>

#include "connect/connectors/files/hdfs/webhdfs.h"
#include "connect/connectors/files/writer/file_sink.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> hdfs_keys() {
  using enum KeyType;
  return storage::with_file_sink_keys({
      {"hdfs.url", list, unset, "The NameNodes, as in webhdfs://namenode:9870."},
      {"store.url", list, unset, "Alias of hdfs.url."},
      {"hdfs.http.port", int32, "9870", "The WebHDFS port of the NameNodes that have hdfs:// URLs.", "", 1, 65535},
      {"hdfs.user.name", string, unset, "The HDFS user; default: HADOOP_USER_NAME, then USER."},
      {"format.class", string, "io.confluent.connect.hdfs.avro.AvroFormat", "The format of the files.",
       "io.confluent.connect.hdfs.avro.AvroFormat,io.confluent.connect.hdfs.json.JsonFormat,"
       "io.confluent.connect.hdfs.string.StringFormat,io.confluent.connect.hdfs3.avro.AvroFormat,"
       "io.confluent.connect.hdfs3.json.JsonFormat,io.confluent.connect.hdfs3.string.StringFormat,"
       "io.confluent.connect.hdfs.parquet.ParquetFormat,io.confluent.connect.hdfs3.parquet.ParquetFormat"},
      refused_key("hdfs.authentication.kerberos",
                  "Instead of Kerberos, access HDFS through a gateway that authenticates by hdfs.user.name or a client "
                  "certificate.",
                  "false"),
      refused_key("topic.capture.groups.regex", "Use RegexRouter to choose the directory below topics.dir."),
      HW_CONNECTOR_TLS_KEYS("hdfs."),
      {"logs.dir", unused, unset,
       "The sink has no write-ahead log; it records its commits in the directory _commits below topics.dir."},
      {"hadoop.conf.dir", unused, unset, "Hadoop's configuration and installation files are not read."},
      {"hadoop.home", unused, unset, "Hadoop's configuration and installation files are not read."},
      {"connect.hdfs.", unused, unset, "This setting applies only to Kerberos."},
      {"hdfs.namenode.principal", unused, unset, "This setting applies only to Kerberos."},
      {"kerberos.", unused, unset, "This setting applies only to Kerberos."},
  });
}

void validate_hdfs(Config& config) {
  storage::validate_file_sink(config);
  const char* key = config.has("store.url") ? "store.url" : "hdfs.url";
  if (const auto nodes = hdfs::parse_name_nodes(config); !nodes) config.reject(key, nodes.error().text);
  if (std::ranges::any_of(config.list(key), [](const std::string& url) { return url.starts_with("hdfs://"); }))
    config.warn(
        key, "names the RPC port, but this connector uses WebHDFS on hdfs.http.port=" + config.text("hdfs.http.port"));
}

TaskResult<std::unique_ptr<SinkTask>> start_hdfs(const Config& config, SinkContext& context) {
  HW_ASSIGN(auto files, hdfs::open_file_system(config, context));
  return storage::make_file_sink(config, context, std::move(files), {.part_bytes = 8 << 20, .names_last_offset = true});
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
