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
  /** Each setting defaults to an environment variable. */
  enum Setting {
    TOKEN_FILE,
    USER,
    PASSWORD,
    PASSWORD_FILE,
    CA_FILE,
    CERT_FILE,
    KEY_FILE;

    String variable() {
      return "ROSTER_" + name();
    }
  }

  /** A key's variable is ignored if the value is given, which it would override or not match. */
  private static final Map<Setting, Setting> CONFLICTS =
      Map.of(
          Setting.TOKEN_FILE, Setting.USER,
          Setting.PASSWORD_FILE, Setting.PASSWORD,
          Setting.KEY_FILE, Setting.CERT_FILE);

  /** The effective settings as variables, for the watchdog. An empty value counts as absent. */
  final Map<String, String> environment = new HashMap<>();

  /** The provider's latest result. The watchdog has no provider, and is sent this. */
  volatile String token = "";

  private final Callable<String> tokenProvider;
  private FutureTask<String> providerCall;
  private long providerCalledAtMs;
  private List<String> pems; // the contents from which sockets was built
  private SSLSocketFactory sockets;

  /** The token provider may be null. */
  Authenticator(Map<Setting, String> given, Callable<String> tokenProvider) {
    this.tokenProvider = tokenProvider;
    for (var setting : Setting.values()) {
      environment.put(setting.variable(), effectiveValue(setting, given));
    }
  }

  private static String effectiveValue(Setting setting, Map<Setting, String> given) {
    if (given.containsKey(setting)) {
      return given.get(setting);
    }
    var conflicting = CONFLICTS.get(setting);
    if (conflicting != null && given.containsKey(conflicting)) {
      return "";
    }
    return System.getenv().getOrDefault(setting.variable(), "");
  }

  boolean hasCredentials() {
    boolean hasToken = tokenProvider != null || has(Setting.TOKEN_FILE);
    boolean hasTlsFiles = has(Setting.CA_FILE) || has(Setting.CERT_FILE);
    return hasToken || hasTlsFiles || has(Setting.USER);
  }

  /** Returns the value of the header, or null. After waitMs the previous token is used. */
  String authorization(int waitMs) throws IOException, KeyException {
    if (tokenProvider != null) {
      refreshToken(waitMs);
    }
    if (!token.isEmpty()) {
      return "Bearer " + token;
    }
    if (has(Setting.TOKEN_FILE)) {
      return "Bearer " + file(Setting.TOKEN_FILE).lines().findFirst().orElse("").strip();
    }
    if (!has(Setting.USER)) {
      return null;
    }
    var password =
        file(Setting.PASSWORD_FILE).lines().findFirst().orElse(setting(Setting.PASSWORD));
    var login = (setting(Setting.USER) + ":" + password).getBytes(StandardCharsets.UTF_8);
    return "Basic " + Base64.getEncoder().encodeToString(login);
  }

  private void refreshToken(int waitMs) throws IOException, KeyException {
    FutureTask<String> call;
    long leftMs;
    synchronized (this) {
      // Requests share a call, so that a hung provider does not pile up threads.
      if (providerCall == null || providerCall.isDone()) {
        providerCall = new FutureTask<>(this::callProvider);
        providerCalledAtMs = Clock.nowMs();
        Threads.spawn("token", providerCall);
      }
      call = providerCall;
      leftMs = providerCalledAtMs + waitMs - Clock.nowMs();
    }
    // Without a previous token to fall back on, it is worth waiting longer.
    long timeoutMs = token.isEmpty() ? Nodes.TIMEOUT_MS : leftMs;
    try {
      call.get(timeoutMs, TimeUnit.MILLISECONDS);
    } catch (ExecutionException error) {
      throw new KeyException("the token provider failed: " + error.getCause(), error);
    } catch (TimeoutException | InterruptedException error) {
      if (error instanceof InterruptedException) {
        Thread.currentThread().interrupt();
      }
      if (token.isEmpty()) {
        throw new IOException("the token provider timed out", error);
      }
    }
  }

  /** Stores the token itself, so that one that arrives late serves the next request. */
  private String callProvider() throws Exception {
    token = tokenProvider.call().strip();
    return token;
  }

  /** Returns a factory for the files as they are now. KeyException says that they are unusable. */
  synchronized SSLSocketFactory sockets() throws IOException, KeyException {
    var ca = file(Setting.CA_FILE);
    var cert = file(Setting.CERT_FILE);
    var key = file(Setting.KEY_FILE);
    if (List.of(ca, cert, key).equals(pems)) {
      return sockets;
    }
    try {
      sockets = context(ca, cert, has(Setting.KEY_FILE) ? key : cert).getSocketFactory();
    } catch (GeneralSecurityException error) {
      var paths =
          Stream.of(Setting.CA_FILE, Setting.CERT_FILE, Setting.KEY_FILE)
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
    var trusted = KeyStore.getInstance("JKS");
    var keys = KeyStore.getInstance("JKS");
    trusted.load(null);
    keys.load(null);
    if (has(Setting.CA_FILE)) {
      for (var authority : Pem.certificates(ca)) {
        trusted.setCertificateEntry(String.valueOf(trusted.size()), authority);
      }
    }
    if (has(Setting.CERT_FILE)) {
      var chain = Pem.certificates(cert);
      var privateKey = Pem.privateKey(key, chain[0].getPublicKey());
      keys.setKeyEntry("own", privateKey, new char[0], chain);
    }
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(has(Setting.CA_FILE) ? trusted : null);
    var identity = KeyManagerFactory.getInstance("SunX509");
    identity.init(keys, new char[0]);
    var context = SSLContext.getInstance("TLS");
    context.init(identity.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  private String setting(Setting name) {
    return environment.get(name.variable());
  }

  private boolean has(Setting name) {
    return !setting(name).isEmpty();
  }

  private String file(Setting name) throws IOException, KeyException {
    if (!has(name)) {
      return "";
    }
    var file = new File(setting(name));
    if (!file.canRead() || file.isDirectory()) {
      throw new KeyException(file.getPath());
    }
    try (var content = new FileInputStream(file)) { // Other failures are retriable.
      return new String(content.readAllBytes(), StandardCharsets.UTF_8);
    }
  }
}
