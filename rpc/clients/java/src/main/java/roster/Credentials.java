package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/**
 * What a secured cluster asks for. It stands in the environment, which the keeper inherits. Files
 * are read for each request, so they can be renewed while the worker runs.
 */
final class Credentials {
    private static List<String> pems; // what the sockets were made of
    private static SSLSocketFactory sockets; // Connections are used again only with the same one.

    private static String setting(String name) {
        return System.getenv().getOrDefault("ROSTER_" + name, "");
    }

    private static String file(String name) throws IOException {
        return setting(name).isEmpty() ? "" : Files.readString(Path.of(setting(name)));
    }

    private static String secret(String name, String otherwise) throws IOException {
        return file(name).lines().findFirst().orElse(otherwise);
    }

    /** Credentials are sent in the clear only to a node that is written with http://. */
    static String urlOf(String node) {
        var given = setting("CA_FILE") + setting("CERT_FILE") + setting("USER") + setting("TOKEN_FILE");
        return node.contains("://") ? node : (given.isEmpty() ? "http://" : "https://") + node;
    }

    static void apply(HttpURLConnection link) throws IOException, GeneralSecurityException {
        if (!setting("TOKEN_FILE").isEmpty()) {
            link.setRequestProperty("Authorization", "Bearer " + secret("TOKEN_FILE", ""));
        } else if (!setting("USER").isEmpty()) {
            String password = secret("PASSWORD_FILE", setting("PASSWORD"));
            byte[] login = (setting("USER") + ":" + password).getBytes(UTF_8);
            link.setRequestProperty("Authorization", "Basic " + Base64.getEncoder().encodeToString(login));
        }
        if (link instanceof HttpsURLConnection secured) {
            secured.setSSLSocketFactory(sockets(file("CA_FILE"), file("CERT_FILE"), file("KEY_FILE")));
        }
    }

    private static synchronized SSLSocketFactory sockets(String ca, String cert, String key)
            throws GeneralSecurityException, IOException {
        if (List.of(ca, cert, key).equals(pems)) return sockets;
        // PKCS#12 would encrypt the key with many rounds, which takes a keeper seconds.
        KeyStore trusted = KeyStore.getInstance("JKS"), own = KeyStore.getInstance("JKS");
        trusted.load(null, null);
        own.load(null, null);
        for (var one : certificates(ca)) trusted.setCertificateEntry("ca" + trusted.size(), one);
        if (!cert.isEmpty()) {
            Certificate[] chain = certificates(cert);
            var keys = blocks(key + cert, "PRIVATE KEY");
            if (chain.length == 0 || keys.isEmpty()) {
                throw new GeneralSecurityException("ROSTER_CERT_FILE needs a certificate, and a key in PKCS#8");
            }
            var maker = KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm());
            own.setKeyEntry("own", maker.generatePrivate(new PKCS8EncodedKeySpec(keys.get(0))), new char[0], chain);
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        var identity = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        trust.init(setting("CA_FILE").isEmpty() ? null : trusted); // null: those of the machine
        identity.init(own, new char[0]);
        var context = SSLContext.getInstance("TLS");
        context.init(identity.getKeyManagers(), trust.getTrustManagers(), null);
        pems = List.of(ca, cert, key);
        return sockets = context.getSocketFactory();
    }

    private static Certificate[] certificates(String pem) throws GeneralSecurityException {
        var found = new ArrayList<Certificate>();
        for (byte[] block : blocks(pem, "CERTIFICATE")) {
            found.add(CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(block)));
        }
        return found.toArray(Certificate[]::new);
    }

    private static List<byte[]> blocks(String pem, String label) {
        return Pattern.compile("-BEGIN " + label + "-+([^-]+)").matcher(pem).results()
                .map(block -> Base64.getMimeDecoder().decode(block.group(1))).toList();
    }
}
