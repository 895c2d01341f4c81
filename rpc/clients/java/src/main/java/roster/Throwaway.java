package roster;

import java.io.IOException;
import java.util.List;
import java.util.Map;

/** A real Roster for a test. It ends with close() or with this process. */
public final class Throwaway implements AutoCloseable {
  private final Process process;
  private final Map<String, Object> addresses;
  private final Client client;

  /** Runs $ROSTERD, or rosterd from the PATH. */
  public Throwaway() throws IOException {
    this(System.getenv().getOrDefault("ROSTERD", "rosterd"));
  }

  public Throwaway(String rosterd) throws IOException {
    process =
        new ProcessBuilder(rosterd, "--throwaway")
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    String line = process.inputReader().readLine();
    if (line == null) throw new IOException(rosterd + " exited; see its standard error");
    addresses = Json.parse(line);
    client = new Client(List.of(workers()));
  }

  public Client client() {
    return client;
  }

  public String workers() {
    return (String) addresses.get("workers");
  }

  public String admin() {
    return (String) addresses.get("admin");
  }

  public String kafka() {
    return (String) addresses.get("kafka");
  }

  /** Ends a member's session now, without regard to its lease. Client.owner() names it. */
  public void expire(String member) throws RosterException {
    client.call("POST", "/v1/expire/" + member, null);
  }

  @Override
  public void close() {
    process.destroy();
    process.onExit().join();
  }
}
