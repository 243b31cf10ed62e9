import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Producers and consumers of Kafka's Java client. It takes the commands of clients.py, as rdkafka_clients.cc does. */
public final class JavaClients {
  private static final int PATIENCE_SECONDS = 120;
  private static final Duration POLL = Duration.ofMillis(100);
  private static final CloseOptions AT_ONCE = CloseOptions.timeout(Duration.ZERO);

  /** As in timeline.h, but for all threads. */
  private static final class Timeline {
    private static final int FINE_BITS = 7;
    private final long began = System.nanoTime();
    private final long[] histogram = new long[64 << FINE_BITS];
    private long[] counts = {};
    private double[] worstMs = {};
    private long last = began;
    private long pause;
    private volatile long count;

    synchronized void add(long latency) {
      long now = System.nanoTime();
      pause = Math.max(pause, now - last);
      last = now;
      int second = (int) ((now - began) / 1_000_000_000);
      if (second >= counts.length) {
        counts = Arrays.copyOf(counts, second + 1);
        worstMs = Arrays.copyOf(worstMs, second + 1);
      }
      ++counts[second];
      int first = (int) ((now - latency - began) / 1_000_000_000);
      worstMs[first] = Math.max(worstMs[first], latency / 1e6);
      int shift = Math.max(63 - Long.numberOfLeadingZeros(latency) - FINE_BITS, 0);
      ++histogram[(shift << FINE_BITS) + (int) (latency >> shift)];
      ++count;
    }

    private double percentileMs(double part) {
      long left = (long) (part * count);
      for (int i = 0; i < histogram.length; ++i) {
        left -= histogram[i];
        int shift = Math.max((i >> FINE_BITS) - 1, 0);
        if (left < 0) return ((long) (i - (shift << FINE_BITS)) << shift) / 1e6;
      }
      return 0;
    }

    synchronized String json() {
      return "\"count\":%s,\"elapsed\":%s,\"pause_ms\":%s,\"p50_ms\":%s,\"p99_ms\":%s,\"p999_ms\":%s,\"counts\":%s,\"worst_ms\":%s".formatted(
          count, (last - began) / 1e9, pause / 1e6, percentileMs(0.5), percentileMs(0.99), percentileMs(0.999), Arrays.toString(counts),
          Arrays.toString(worstMs));
    }
  }

  private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
  private final List<KafkaConsumer<byte[], byte[]>> committers = new ArrayList<>();
  private final AtomicLong sent = new AtomicLong();
  private final BitSet arrived = new BitSet();
  private final List<byte[][]> corpus = new ArrayList<>();
  private final AtomicLong taken = new AtomicLong();
  private List<Thread> consumers = List.of();
  private volatile boolean isConsuming;
  private volatile Timeline timeline;
  private String topic;
  private byte[] values;
  private int valueBytes;
  private long keys;

  private static void fail(Object problem) {
    System.out.println("FAIL " + problem);
    Runtime.getRuntime().halt(1);
  }

  private static long after(double seconds) {
    return System.nanoTime() + (long) (seconds * 1e9);
  }

  private static void await(BooleanSupplier holds, String complaint) throws InterruptedException {
    for (long end = after(PATIENCE_SECONDS); !holds.getAsBoolean(); Thread.sleep(2)) {
      if (System.nanoTime() > end) fail(complaint);
    }
  }

  private static <T> List<Thread> startEach(List<T> clients, Consumer<T> work) {
    List<Thread> threads = clients.stream().map(client -> new Thread(() -> work.accept(client))).toList();
    threads.forEach(Thread::start);
    return threads;
  }

  private static <T> void inParallel(List<T> clients, Consumer<T> work) throws InterruptedException {
    for (Thread thread : startEach(clients, work)) thread.join();
  }

  private static Map<String, Object> settings(Scanner words) {
    Map<String, Object> found = new HashMap<>();
    words.tokens().map(word -> word.split("=", 2)).forEach(pair -> found.put(pair[0], pair[1]));
    return found;
  }

  private static Map<String, Object> numbered(Map<String, Object> settings, String key, int number) {
    Map<String, Object> own = new HashMap<>(settings);
    own.computeIfPresent(key, (same, value) -> value + "-" + number);
    return own;
  }

  private static KafkaConsumer<byte[], byte[]> newConsumer(Map<String, Object> settings) {
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  /** Returns the end offsets. */
  private static Map<TopicPartition, Long> assignAll(KafkaConsumer<?, ?> consumer, String topic) {
    consumer.assign(consumer.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList());
    return consumer.endOffsets(consumer.assignment());
  }

  /** A value begins with its number and the time at which it was due. */
  private static ByteBuffer stamp(byte[] value) {
    return ByteBuffer.wrap(value).order(ByteOrder.nativeOrder());
  }

  /** The format is that of tests/harness/corpus.py. */
  private void readCorpus(String file) throws Exception {
    for (String record : Files.readString(Path.of(file), StandardCharsets.ISO_8859_1).split("\u001e")) {
      String[] fields = record.split("\u001f", 2);
      String stamped = "\0".repeat(2 * Long.BYTES) + fields[1];
      corpus.add(new byte[][] {fields[0].getBytes(StandardCharsets.ISO_8859_1), stamped.getBytes(StandardCharsets.ISO_8859_1)});
    }
  }

  private void openProducers(String topic, int count, String file, int valueBytes, long keys, Map<String, Object> settings) throws Exception {
    this.topic = topic;
    this.valueBytes = valueBytes;
    this.keys = keys;
    values = Files.readAllBytes(Path.of(file));
    for (int i = 0; i < count; ++i) {
      producers.add(new KafkaProducer<>(numbered(settings, "transactional.id", i), new ByteArraySerializer(), new ByteArraySerializer()));
    }
    inParallel(producers, producer -> {
      producer.partitionsFor(topic);
      if (settings.containsKey("transactional.id")) producer.initTransactions();
    });
  }

  private void openConsumers(String topic, int count, Map<String, Object> settings) throws InterruptedException {
    closeConsumers();
    List<KafkaConsumer<byte[], byte[]>> opened = new ArrayList<>();
    for (int i = 0; i < count; ++i) opened.add(newConsumer(settings));
    AtomicInteger assigned = new AtomicInteger();
    isConsuming = true;
    consumers = startEach(opened, consumer -> {
      if (settings.containsKey("group.id")) consumer.subscribe(List.of(topic));
      else assignAll(consumer, topic).forEach(consumer::seek);
      while (consumer.assignment().isEmpty()) consumer.poll(POLL).forEach(this::addArrival);
      assigned.incrementAndGet();
      while (isConsuming) consumer.poll(POLL).forEach(this::addArrival);
      consumer.close(AT_ONCE);
    });
    await(() -> assigned.get() == count, "a consumer got no partition");
  }

  private synchronized void addArrival(ConsumerRecord<byte[], byte[]> record) {
    ByteBuffer stamp = stamp(record.value());
    int number = Math.toIntExact(stamp.getLong());
    if (number >= sent.get() || arrived.get(number)) fail("other records arrived than were sent");
    arrived.set(number);
    timeline.add(System.nanoTime() - stamp.getLong());
  }

  private void closeConsumers() throws InterruptedException {
    isConsuming = false;
    for (Thread consumer : consumers) consumer.join();
    arrived.clear();
  }

  private void openCommitters(int count, Map<String, Object> settings) {
    for (int i = 0; i < count; ++i) committers.add(newConsumer(numbered(settings, "group.id", i)));
  }

  private void close() throws InterruptedException {
    closeConsumers();
    inParallel(producers, KafkaProducer::close);
    inParallel(committers, committer -> committer.close(AT_ONCE));
    producers.clear();
    committers.clear();
    sent.set(0);
  }

  /** `value` is the calling thread's buffer. */
  private void send(KafkaProducer<byte[], byte[]> producer, byte[] value, long due, Runnable acknowledged) {
    long number = sent.getAndIncrement();
    byte[] key;
    if (corpus.isEmpty()) {
      key = ByteBuffer.allocate(Long.BYTES).putLong(number % 4 == 0 ? number : number % keys).array();
      System.arraycopy(values, (int) (number * valueBytes % values.length), value, 0, valueBytes);
    } else {
      byte[][] record = corpus.get((int) (taken.getAndIncrement() % corpus.size()));
      key = record[0];
      value = record[1].clone();
    }
    stamp(value).putLong(number).putLong(due);
    producer.send(new ProducerRecord<>(topic, key, value), (metadata, problem) -> {
      if (problem != null) fail(problem);
      acknowledged.run();
    });
  }

  private String steady(long rate, double seconds) throws InterruptedException {
    long count = (long) (rate * seconds);
    byte[] value = new byte[valueBytes];
    timeline = new Timeline();
    for (long i = 0; i < count; ++i) {
      long due = timeline.began + i * 1000 / rate * 1_000_000;
      while (System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
      send(producers.get((int) (i % producers.size())), value, due, () -> {});
    }
    producers.forEach(KafkaProducer::flush);
    await(() -> timeline.count == count, "records are missing");
    return timeline.json();
  }

  private String flood(long end, int inFlight, long most) throws InterruptedException {
    timeline = new Timeline();
    inParallel(producers, producer -> {
      Semaphore room = new Semaphore(inFlight);
      byte[] value = new byte[valueBytes];
      for (long done = 0; done < most; ++done) {
        room.acquireUninterruptibly();
        long began = System.nanoTime();
        if (began >= end) break;
        send(producer, value, 0, () -> {
          timeline.add(System.nanoTime() - began);
          room.release();
        });
      }
      producer.flush();
    });
    return timeline.json();
  }

  /** At least once. */
  private void repeatUntil(long end, Runnable operation) {
    do {
      long began = System.nanoTime();
      operation.run();
      timeline.add(System.nanoTime() - began);
    } while (System.nanoTime() < end);
  }

  private String transact(long end) throws InterruptedException {
    timeline = new Timeline();
    inParallel(producers, producer -> repeatUntil(end, () -> {
      producer.beginTransaction();
      send(producer, new byte[valueBytes], 0, () -> {});
      producer.commitTransaction();
    }));
    return timeline.json();
  }

  private String commit(TopicPartition partition, long end) throws InterruptedException {
    timeline = new Timeline();
    inParallel(committers, committer -> {
      AtomicLong offset = new AtomicLong();
      repeatUntil(end, () -> {
        offset.set(sent.incrementAndGet());
        committer.commitSync(Map.of(partition, new OffsetAndMetadata(offset.get())));
      });
      if (committer.committed(Set.of(partition)).get(partition).offset() != offset.get()) fail("the group has another offset than was committed");
    });
    return timeline.json();
  }

  private static String drain(String topic, Map<String, Object> settings) {
    KafkaConsumer<byte[], byte[]> consumer = newConsumer(settings);
    Map<TopicPartition, Long> ends = new HashMap<>(assignAll(consumer, topic));
    consumer.seekToBeginning(ends.keySet());
    Timeline read = new Timeline();
    long sum = 0;
    while (!ends.isEmpty()) {
      for (ConsumerRecord<byte[], byte[]> record : consumer.poll(POLL)) {
        sum += stamp(record.value()).getLong();
        read.add(0);
      }
      if (read.last < after(-PATIENCE_SECONDS)) fail("records are missing");
      // A fetch for finished partitions alone would wait, and hold up the others.
      consumer.pause(ends.keySet().stream().filter(one -> consumer.position(one) >= ends.get(one)).toList());
      ends.keySet().removeAll(consumer.paused());
    }
    consumer.close(AT_ONCE);
    return read.json() + ",\"sum\":" + sum;
  }

  /** Returns the members of the answer. */
  private String run(Scanner words) throws Exception {
    String members = "";
    switch (words.next()) {
      case "corpus" -> readCorpus(words.next());
      case "producers" -> openProducers(words.next(), words.nextInt(), words.next(), words.nextInt(), words.nextLong(), settings(words));
      case "consumers" -> openConsumers(words.next(), words.nextInt(), settings(words));
      case "committers" -> openCommitters(words.nextInt(), settings(words));
      case "steady" -> members = steady(words.nextLong(), words.nextDouble());
      case "flood" -> members = flood(after(words.nextDouble()), words.nextInt(), words.nextLong());
      case "transact" -> members = transact(after(words.nextDouble()));
      case "commit" -> members = commit(new TopicPartition(words.next(), 0), after(words.nextDouble()));
      case "drain" -> members = drain(words.next(), settings(words));
      case "close" -> close();
      default -> fail("an unknown command");
    }
    return members;
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, problem) -> fail(problem));
    JavaClients clients = new JavaClients();
    System.out.println("ok");
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null;) System.out.println("ok {" + clients.run(new Scanner(line).useLocale(Locale.ROOT)) + "}");
    System.exit(0);
  }
}
