import java.io.FileInputStream;
import java.io.IOException;
import java.util.ArrayList;
import roster.Client;
import roster.RequestException;

/** A lack of open files passes. This needs ROSTER_TOKEN_FILE=/dev/null, and a low limit. */
public class NoFiles {
  static RequestException failure() {
    Thread.currentThread().interrupt(); // So there is only one attempt.
    try {
      Client.create("http://127.0.0.1:1").call("GET", "/leaderz", null);
      throw new AssertionError("somebody has responded");
    } catch (RequestException error) {
      return error;
    }
  }

  public static void main(String[] args) throws IOException {
    failure(); // The classes are loaded now.
    var files = new ArrayList<FileInputStream>();
    try {
      while (true) {
        files.add(new FileInputStream("/dev/null"));
      }
    } catch (IOException noneIsLeft) {
      var error = failure();
      if (error.status() != 503 || !error.getMessage().contains("/dev/null")) {
        throw error;
      }
    }
    for (var file : files) {
      file.close();
    }
  }
}
