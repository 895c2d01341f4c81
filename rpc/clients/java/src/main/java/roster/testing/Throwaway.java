package roster.testing;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import roster.Client;

/** A real Roster for a test, on free ports. It ends with {@link #close} or with this process. */
public final class Throwaway implements AutoCloseable {
  private final Process process;
  private final JsonObject addresses;
  private final Client client;

  private Throwaway(Process process, JsonObject addresses) {
    this.process = process;
    this.addresses = addresses;
    client = Client.create(workers());
  }

  /** Starts {@code $ROSTERD}, or else {@code rosterd} from the PATH. See {@link #start(Path)}. */
  public static Throwaway start() {
    return start(Path.of(System.getenv().getOrDefault("ROSTERD", "rosterd")));
  }

  /**
   * Starts this server program, and waits until it serves.
   *
   * @throws UncheckedIOException if it does not start
   */
  public static Throwaway start(Path rosterd) {
    try {
      var process =
          new ProcessBuilder(rosterd.toString(), "--throwaway")
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start();
      var line = process.inputReader().readLine();
      if (line == null) {
        throw new IOException(rosterd + " exited; see its standard error");
      }
      return new Throwaway(process, JsonParser.parseString(line).getAsJsonObject());
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Returns a client of this server, which is closed with it. */
  public Client client() {
    return client;
  }

  /** Returns the address for workers, as {@code host:port}. */
  public String workers() {
    return addresses.get("workers").getAsString();
  }

  /** Returns the address of the admin API, as {@code host:port}. */
  public String admin() {
    return addresses.get("admin").getAsString();
  }

  /** Returns the address for Kafka clients, as {@code host:port}. */
  public String kafka() {
    return addresses.get("kafka").getAsString();
  }

  /** Ends a member's session now, without regard to its lease. {@link Client#owner} names it. */
  public void expire(String memberId) {
    client.call("POST", "/v1/expire/" + memberId, null);
  }

  /** Stops the server, which deletes its data. */
  @Override
  public void close() {
    client.close();
    process.destroy();
    process.onExit().join();
  }
}
