package roster;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;

/**
 * Credentials for a client, which imply https. Settings default to ROSTER_TOKEN_FILE, ROSTER_USER
 * and so on. Files are read for each use, so they can be renewed.
 */
public final class Credentials {
  final Map<String, String> settings = new HashMap<>();
  Callable<String> tokenProvider;

  public Credentials token(String token) {
    return tokenProvider(() -> token);
  }

  /**
   * The provider is called for each request, on another thread, and should cache. While a call is
   * overdue no other is made, and requests carry the previous token.
   */
  public Credentials tokenProvider(Callable<String> provider) {
    tokenProvider = provider;
    return this;
  }

  public Credentials tokenFile(Path path) {
    return set("TOKEN_FILE", path);
  }

  public Credentials user(String user) {
    return set("USER", user);
  }

  public Credentials password(String password) {
    return set("PASSWORD", password);
  }

  public Credentials passwordFile(Path path) {
    return set("PASSWORD_FILE", path);
  }

  /** The authorities to trust, in PEM. */
  public Credentials caFile(Path path) {
    return set("CA_FILE", path);
  }

  /** The client's certificate and its chain, in PEM. The file may also contain the key. */
  public Credentials certFile(Path path) {
    return set("CERT_FILE", path);
  }

  /** An unencrypted PKCS#8, PKCS#1 or SEC1 key, in PEM. */
  public Credentials keyFile(Path path) {
    return set("KEY_FILE", path);
  }

  private Credentials set(String name, Object value) {
    settings.put(name, value.toString());
    return this;
  }
}
