import java.util.List;
import roster.Client;
import roster.Shard;
import roster.Worker;

/** The program that the conformance suite judges. */
public class Counter {
    static void step(Shard shard) throws InterruptedException {
        System.out.print(shard.id() + " " + shard.ownerEpoch() + " " + (shard.offset() + 1) + "\n");
        shard.save(shard.offset() + 1);
        Thread.sleep(10);
    }

    public static void main(String[] args) throws Exception {
        String mode = args[4];
        new Worker(new Client(List.of(args[0].split(","))), args[1], List.of(args[2]), shard -> {
            while (shard.isMine() || mode.equals("stubborn")) {
                step(shard);
                if (mode.equals("finish") && shard.name().equals("0")) shard.finish();
            }
            for (int i = 0; mode.equals("slow") && i < 20; i++) step(shard);
        }).sessionMs(Integer.parseInt(args[3])).run();
    }
}
