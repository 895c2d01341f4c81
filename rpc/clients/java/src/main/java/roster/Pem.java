package roster;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.security.GeneralSecurityException;
import java.security.KeyException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads certificates and unencrypted private keys from PEM text (RFC 7468). */
final class Pem {
  private static final int INTEGER = 0x02;
  private static final int OCTET_STRING = 0x04;
  private static final int SEQUENCE = 0x30;

  /** With this bit, the first byte of a DER length counts the bytes that hold the length. */
  private static final int LONG_FORM = 0x80;

  private Pem() {}

  static X509Certificate[] certificates(String pem) throws GeneralSecurityException {
    var all = new ByteArrayOutputStream();
    blocks(pem, "CERTIFICATE").forEach(all::writeBytes);
    if (all.size() == 0) {
      throw new KeyException("BEGIN CERTIFICATE is missing");
    }
    return CertificateFactory.getInstance("X.509")
        .generateCertificates(new ByteArrayInputStream(all.toByteArray()))
        .toArray(X509Certificate[]::new);
  }

  /** Reads the private half of publicKey, in the format PKCS#8, PKCS#1 or SEC1. */
  static PrivateKey privateKey(String pem, PublicKey publicKey) throws GeneralSecurityException {
    if (pem.contains("BEGIN ENCRYPTED") || pem.contains("4,ENCRYPTED")) {
      throw new KeyException("the key is encrypted; decrypt it with openssl pkey");
    }
    var pkcs8 = blocks(pem, "PRIVATE KEY").findFirst();
    if (pkcs8.isEmpty()) {
      var traditional = blocks(pem, "(?:RSA|EC) PRIVATE KEY").findFirst();
      pkcs8 = traditional.map(key -> toPkcs8(key, publicKey.getEncoded()));
    }
    if (pkcs8.isEmpty()) {
      throw new KeyException("BEGIN PRIVATE KEY is missing");
    }
    return KeyFactory.getInstance(publicKey.getAlgorithm())
        .generatePrivate(new PKCS8EncodedKeySpec(pkcs8.get()));
  }

  /**
   * The JDK reads only PKCS#8 (RFC 5208), which wraps the other formats with a version and an
   * AlgorithmIdentifier. That is also the first element of the public key, and below 128 bytes.
   */
  private static byte[] toPkcs8(byte[] key, byte[] publicKey) {
    // Skip the tag and the length of the outer sequence.
    int start = 2;
    int lengthByte = Byte.toUnsignedInt(publicKey[1]);
    if (lengthByte >= LONG_FORM) {
      start += lengthByte - LONG_FORM;
    }
    int end = start + 2 + publicKey[start + 1];
    var algorithm = Arrays.copyOfRange(publicKey, start, end);
    var version = der(INTEGER, new byte[] {0});
    return der(SEQUENCE, version, algorithm, der(OCTET_STRING, key));
  }

  /** Encodes an element of less than 64 KiB. */
  private static byte[] der(int tag, byte[]... parts) {
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    var out = new ByteArrayOutputStream();
    out.write(tag);
    if (length > 0xff) {
      out.write(LONG_FORM | 2);
      out.write(length >> 8);
    } else if (length >= LONG_FORM) {
      out.write(LONG_FORM | 1);
    }
    out.write(length);
    for (var part : parts) {
      out.writeBytes(part);
    }
    return out.toByteArray();
  }

  private static Stream<byte[]> blocks(String pem, String label) {
    return Pattern.compile("-BEGIN " + label + "-+([^-]+)")
        .matcher(pem)
        .results()
        .map(block -> Base64.getMimeDecoder().decode(block.group(1)));
  }
}
