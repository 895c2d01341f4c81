package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyException;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import roster.Authenticator.Setting;

/** Credentials that fail for a while. test_rotation.py covers the TLS files. */
class CredentialsTest {
  private static final int WAIT_MS = 60_000;

  @AutoClose private final Transcript transcript = new Transcript();
  @TempDir private Path folder;

  @Test
  void lastGoodPasswordServesWithOneWarning() throws Exception {
    var file = Files.writeString(folder.resolve("password"), "secret\n");
    var settings = Map.of(Setting.USER, "bob", Setting.PASSWORD_FILE, file.toString());
    var authenticator = new Authenticator(settings, null);
    var good = authenticator.authorization(WAIT_MS);

    Files.delete(file);
    assertEquals(good, authenticator.authorization(WAIT_MS));
    Files.writeString(file, "\n");
    assertEquals(good, authenticator.authorization(WAIT_MS));

    assertTrue(transcript.contains("last good password"));
    assertFalse(transcript.contains("last good password.*last good password"));
  }

  @Test
  void byteOrderMarkIsNoPartOfTheToken() throws Exception {
    var file = Files.writeString(folder.resolve("token"), "\uFEFFsecret\r\n");
    var authenticator = new Authenticator(Map.of(Setting.TOKEN_FILE, file.toString()), null);
    assertEquals("Bearer secret", authenticator.authorization(WAIT_MS));
  }

  @Test
  void lastGoodTokenServesWhileTheProviderFailsOrGivesNothing() throws Exception {
    var provider = new AtomicReference<Callable<String>>(() -> "first");
    var authenticator = new Authenticator(Map.of(), () -> provider.get().call());
    assertEquals("Bearer first", authenticator.authorization(WAIT_MS));

    provider.set(() -> {
      throw new IOException("the vault is sealed");
    });
    assertEquals("Bearer first", authenticator.authorization(WAIT_MS));
    provider.set(() -> null);
    assertEquals("Bearer first", authenticator.authorization(WAIT_MS));
    provider.set(() -> " ");
    assertEquals("Bearer first", authenticator.authorization(WAIT_MS));
    provider.set(() -> "second");
    assertEquals("Bearer second", authenticator.authorization(WAIT_MS));

    assertTrue(transcript.contains("last good token: .*the vault is sealed"));
    assertFalse(transcript.contains("gives no token"));
  }

  @Test
  void credentialsThatWereNeverGoodFail() throws IOException {
    var empty = Files.createFile(folder.resolve("empty")).toString();
    var token = new Authenticator(Map.of(Setting.TOKEN_FILE, empty), null);
    var provided = new Authenticator(Map.of(), () -> "");
    var tls = new Authenticator(Map.of(Setting.CA_FILE, empty), null);

    assertThrows(KeyException.class, () -> token.authorization(WAIT_MS));
    assertThrows(KeyException.class, () -> provided.authorization(WAIT_MS));
    assertThrows(KeyException.class, tls::sockets);
  }
}
