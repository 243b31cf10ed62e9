// Fills in the first column of golden/configuration/settings.txt: what Apache Kafka's own classes say to the settings of a line.
// Run with the jars of Apache Kafka on the class path and the file as the argument; the output is deterministic.
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.metrics.Sensor;
import org.apache.kafka.coordinator.transaction.TransactionLogConfig;
import org.apache.kafka.coordinator.transaction.TransactionStateManagerConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

public class ConfigVerdicts {
    static final String SEPARATOR = " | ";

    // The node that every line begins with; the test of this file has the same.
    static Properties base() {
        Properties base = new Properties();
        base.put("process.roles", "broker,controller");
        base.put("node.id", "1");
        base.put("controller.listener.names", "CONTROLLER");
        base.put("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093");
        base.put("controller.quorum.voters", "1@localhost:9093");
        return base;
    }

    // "key=value; key=value"; "-key" takes a key out.
    static Properties with(String settings) {
        Properties all = base();
        for (String setting : settings.split("; ", -1)) {
            int equals = setting.indexOf('=');
            if (setting.startsWith("-")) all.remove(setting.substring(1));
            else all.put(setting.substring(0, equals), setting.substring(equals + 1));
        }
        return all;
    }

    // What a start does with the text before it touches a disk or a socket.
    static void start(Properties properties) {
        KafkaConfig config = KafkaConfig.fromProps(properties, false);
        LogConfig.validateBrokerLogConfigValues(config.extractLogConfigMap(),
            config.remoteLogManagerConfig().isRemoteStorageSystemEnabled());
        Sensor.RecordingLevel.forName(config.metricRecordingLevel());
        new TransactionLogConfig(config);
        new TransactionStateManagerConfig(config);
    }

    public static void main(String[] arguments) throws Exception {
        Path file = Path.of(arguments[0]);
        List<String> lines = new ArrayList<>();
        for (String line : Files.readAllLines(file, StandardCharsets.UTF_8)) {
            int first = line.indexOf(SEPARATOR);
            if (line.startsWith("#") || first < 0) {
                lines.add(line);
                continue;
            }
            String rest = line.substring(first);
            int second = rest.indexOf(SEPARATOR, SEPARATOR.length());
            String settings = rest.substring(SEPARATOR.length(), second < 0 ? rest.length() : second);
            String verdict = "accepted";
            try {
                start(with(settings));
            } catch (Exception refusal) {
                verdict = "refused ";
                if (System.getenv("TELL") != null) System.out.println(settings + "\n    " + refusal.getMessage());
            }
            lines.add(verdict + rest);
        }
        Files.write(file, lines, StandardCharsets.UTF_8);
    }
}
