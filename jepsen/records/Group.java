import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.TopicPartition;

/**
 * Starts and stops the members of the group records-KIND-PROTOCOL until it has committed all input.
 * It is empty between two rounds, and can move then. The members of the kind "running" stay until
 * the input ends.
 */
final class Group extends Thread {
  final Records records;
  final Random random;
  final boolean isTransactional;
  final String protocol;

  /** The offsets that members have last fetched or committed in this round. */
  final Map<TopicPartition, Long> offsets = new ConcurrentHashMap<>();

  volatile boolean isActive;

  Group(Records records, String name, long seed) {
    super(name);
    this.records = records;
    random = new Random(seed);
    isTransactional = name.split("-")[1].equals("transactional");
    protocol = name.split("-")[2];
  }

  @Override
  public void run() {
    try {
      while (!offsets.equals(records.ends)) {
        sleep(random.nextInt(500, 5000));
        runRound();
      }
      records.journal.note("finished", getName(), 0, 0, 0);
    } catch (InterruptedException error) {
      throw new IllegalStateException(error);
    }
  }

  private void runRound() throws InterruptedException {
    offsets.clear();
    isActive = true;
    var members = List.of(new Member(this, 1), new Member(this, 2));
    for (var member : members) {
      member.start();
      while (offsets.isEmpty()) {
        sleep(Records.PERIOD.toMillis());
      }
      sleep(random.nextInt(2000, 8000));
    }
    while (getName().contains("-running-") && records.ends == null) {
      sleep(Records.PERIOD.toMillis());
    }
    isActive = false;
    for (var member : members) {
      member.join();
    }
  }
}
