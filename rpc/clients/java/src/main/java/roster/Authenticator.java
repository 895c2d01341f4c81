package roster;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyException;
import java.security.KeyStore;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/** Turns credentials and the environment into an Authorization header and a TLS context. */
final class Authenticator {
  private static final List<String> NAMES =
      List.of(
          "TOKEN_FILE", "USER", "PASSWORD", "PASSWORD_FILE", "CA_FILE", "CERT_FILE", "KEY_FILE");

  /** A variable is ignored if it would override, or not match, this argument. */
  private static final Map<String, String> CONFLICTS =
      Map.of("TOKEN_FILE", "USER", "PASSWORD_FILE", "PASSWORD", "KEY_FILE", "CERT_FILE");

  final Map<String, String> environment = new HashMap<>();

  /** The provider's latest result. The watchdog has no provider, and is sent this. */
  volatile String token = "";

  private final Callable<String> tokenProvider;
  private FutureTask<String> providerCall;
  private long providerCalledAt;
  private List<String> pems;
  private SSLSocketFactory sockets;

  Authenticator(Credentials given) {
    tokenProvider = given.tokenProvider;
    for (var name : NAMES) {
      var fallback =
          given.settings.containsKey(CONFLICTS.get(name))
              ? ""
              : System.getenv().getOrDefault("ROSTER_" + name, "");
      environment.put("ROSTER_" + name, given.settings.getOrDefault(name, fallback));
    }
  }

  boolean hasCredentials() {
    return tokenProvider != null
        || has("CA_FILE")
        || has("CERT_FILE")
        || has("USER")
        || has("TOKEN_FILE");
  }

  /** Returns the value of the header, or null. After waitMs the previous token is used. */
  String authorization(int waitMs) throws IOException, KeyException {
    if (tokenProvider != null) refreshToken(waitMs);
    if (!token.isEmpty()) return "Bearer " + token;
    if (has("TOKEN_FILE")) {
      return "Bearer " + file("TOKEN_FILE").lines().findFirst().orElse("").strip();
    }
    if (!has("USER")) return null;
    var password = file("PASSWORD_FILE").lines().findFirst().orElse(setting("PASSWORD"));
    var login = (setting("USER") + ":" + password).getBytes(StandardCharsets.UTF_8);
    return "Basic " + Base64.getEncoder().encodeToString(login);
  }

  private void refreshToken(int waitMs) throws IOException, KeyException {
    FutureTask<String> call;
    long leftMs;
    synchronized (this) {
      if (providerCall == null || providerCall.isDone()) {
        providerCall = new FutureTask<>(() -> token = tokenProvider.call().strip());
        providerCalledAt = Watchdog.now();
        Watchdog.spawn(providerCall);
      }
      call = providerCall;
      leftMs = providerCalledAt + waitMs - Watchdog.now();
    }
    try {
      call.get(token.isEmpty() ? Nodes.TIMEOUT_MS : leftMs, TimeUnit.MILLISECONDS);
    } catch (ExecutionException error) {
      throw new KeyException("the token provider failed: " + error.getCause(), error);
    } catch (TimeoutException | InterruptedException error) {
      if (error instanceof InterruptedException) Thread.currentThread().interrupt();
      if (token.isEmpty()) throw new IOException("the token provider timed out", error);
    }
  }

  synchronized SSLSocketFactory sockets() throws IOException, KeyException {
    String ca = file("CA_FILE"), cert = file("CERT_FILE"), key = file("KEY_FILE");
    if (List.of(ca, cert, key).equals(pems)) return sockets;
    try {
      sockets = context(ca, cert, has("KEY_FILE") ? key : cert).getSocketFactory();
    } catch (GeneralSecurityException error) {
      var paths =
          Stream.of("CA_FILE", "CERT_FILE", "KEY_FILE")
              .filter(this::has)
              .map(this::setting)
              .toList();
      throw new KeyException(paths + ": " + error.getMessage(), error);
    }
    pems = List.of(ca, cert, key);
    return sockets;
  }

  private SSLContext context(String ca, String cert, String key)
      throws IOException, GeneralSecurityException {
    // PKCS#12 would take a watchdog seconds.
    KeyStore trusted = KeyStore.getInstance("JKS"), keys = KeyStore.getInstance("JKS");
    trusted.load(null);
    keys.load(null);
    if (has("CA_FILE")) {
      for (var one : Pem.certificates(ca)) {
        trusted.setCertificateEntry(String.valueOf(trusted.size()), one);
      }
    }
    if (has("CERT_FILE")) {
      var chain = Pem.certificates(cert);
      var privateKey = Pem.privateKey(key, chain[0].getPublicKey());
      keys.setKeyEntry("own", privateKey, new char[0], chain);
    }
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(has("CA_FILE") ? trusted : null);
    var identity = KeyManagerFactory.getInstance("SunX509");
    identity.init(keys, new char[0]);
    var context = SSLContext.getInstance("TLS");
    context.init(identity.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  private String setting(String name) {
    return environment.get("ROSTER_" + name);
  }

  private boolean has(String name) {
    return !setting(name).isEmpty();
  }

  private String file(String name) throws IOException, KeyException {
    if (!has(name)) return "";
    var file = new File(setting(name));
    if (!file.canRead() || file.isDirectory()) throw new KeyException(file.getPath());
    try (var content = new FileInputStream(file)) { // Other failures are retriable.
      return new String(content.readAllBytes(), StandardCharsets.UTF_8);
    }
  }
}
