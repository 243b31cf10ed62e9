import java.time.Duration;
import java.util.Map;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/** Prints what Apache's RemoteClusterUtils reads on a target: TranslateOffsets BOOTSTRAP ALIAS GROUP. */
public class TranslateOffsets {
  public static void main(String[] args) throws Exception {
    Map<String, Object> target = Map.of("bootstrap.servers", args[0]);
    System.out.println("upstream " + RemoteClusterUtils.upstreamClusters(target));
    System.out.println("hops " + RemoteClusterUtils.replicationHops(target, args[1]));
    RemoteClusterUtils.translateOffsets(target, args[1], args[2], Duration.ofMinutes(2))
        .forEach((partition, offset) -> System.out.println(partition + " " + offset.offset() + " " + offset.metadata()));
  }
}
