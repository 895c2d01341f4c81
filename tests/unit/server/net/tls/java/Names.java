import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Random;
import javax.security.auth.x500.X500Principal;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/** Writes the table of compare_names.c: Names SEED COUNT. Some chosen cases come first. */
public class Names {
  static final PrintStream OUT = new PrintStream(System.out, false, StandardCharsets.UTF_8);
  static final String[] SUBJECTS = {
    "CN=alice,OU=workers,O=Example,L=Town,ST=State,C=DE",
    "EMAILADDRESS=bob@example.org,CN=bob",
    "SERIALNUMBER=7,T=Dr,GIVENNAME=Carol,SURNAME=C",
    "CN=J\u00fcrgen,OU=\u0416",
    "CN=a\\#b\\=c,O=x\\, y",
    "CN=a+OU=b,O=c",
    "UID=dave,STREET=Lane 1,DC=example,DC=org",
    "CN=\\ edge\\ ,OU=a/b",
  };
  static final String[] RULES = {
    "DEFAULT",
    "RULE:^CN=(.*?),OU=workers.*$/$1/U, RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L, DEFAULT",
    "RULE:(.*)/<$1>/",
    "RULE:^CN=(.*?),OU?=(.*)$/$1@$12-$9/L",
    "RULE:^1\\.2\\.840\\.113549\\.1\\.9\\.1=#[0-9a-f]+,CN=(?<name>.*)$/${name}/",
    "RULE:^.*OU=a\\/(.*)$/x\\/$1\\$/,RULE:^CN=([^,]*),.*/$1/U",
  };
  static final String[] ATTRIBUTES = {
    "550403",
    "550406",
    "550407",
    "550408",
    "55040a",
    "55040b",
    "550409",
    "550405",
    "55040c",
    "0992268993f22c640119",
    "0992268993f22c640101",
    "2a864886f70d010901",
    "2b0601040182373c",
  };
  static final String[] LETTERS = {
    "a",
    "b",
    "C",
    "Z",
    "1",
    " ",
    " ",
    ",",
    "=",
    "+",
    "<",
    ">",
    "#",
    ";",
    "\"",
    "\\",
    "/",
    "%",
    "\r",
    "\n",
    "\t",
    "\0",
    "@",
    ".",
    "\u00fc",
    "\u0416",
    "\u6f22",
    "\ud83d\ude00",
  };
  static final String[] ATOMS = {
    "CN=",
    ",OU=",
    ",",
    "a",
    "(.*)",
    "(.*?)",
    ".*",
    ".*",
    ".*?",
    "(.+)",
    "([^,]*)",
    "(\\w+)",
    "([a-z]*)",
    "(a|b)?",
    "(?:,.*)?",
    "\\/",
    "\\\\",
    "(\\d*)",
    "\\s*",
    "(.)",
    "(?=C)",
    "(?i)",
  };
  static final String[] PIECES = {"$1", "$1", "$2", "$0", "$01", "$12", "x", "\\/", "\\$", ","};
  static Random random;

  static String any(String... choices) {
    return choices[random.nextInt(choices.length)];
  }

  static String some(int most, String... choices) {
    StringBuilder text = new StringBuilder();
    for (int i = random.nextInt(most + 1); i > 0; i--) {
      text.append(any(choices));
    }
    return text.toString();
  }

  static String escaped(String text) {
    StringBuilder out = new StringBuilder();
    for (char c : text.toCharArray()) {
      out.append(c < ' ' || c == '%' ? "%%%02x".formatted((int) c) : String.valueOf(c));
    }
    return out.toString();
  }

  static byte[] der(int tag, byte[]... parts) {
    ByteArrayOutputStream body = new ByteArrayOutputStream(), out = new ByteArrayOutputStream();
    for (byte[] part : parts) {
      body.writeBytes(part);
    }
    out.write(tag);
    if (body.size() > 255) {
      out.write(0x82);
      out.write(body.size() >> 8);
    } else if (body.size() > 127) {
      out.write(0x81);
    }
    out.write(body.size());
    out.writeBytes(body.toByteArray());
    return out.toByteArray();
  }

  static byte[] value() {
    String text = some(6, LETTERS), ascii = text.replaceAll("[^\\x00-\\x7f]", "");
    String basic = text.replaceAll("[^\\x00-\\x{ffff}]", "");
    return switch (random.nextInt(10)) {
      case 0 -> der(19, ascii.getBytes(StandardCharsets.US_ASCII));
      case 1 -> der(22, ascii.getBytes(StandardCharsets.US_ASCII));
      case 2 -> der(20, text.getBytes(StandardCharsets.ISO_8859_1));
      case 3 -> der(30, basic.getBytes(StandardCharsets.UTF_16BE));
      case 4 -> der(28, text.getBytes(java.nio.charset.Charset.forName("UTF-32BE")));
      case 5 -> der(18, some(4, "1", " ").getBytes(StandardCharsets.US_ASCII));
      default -> der(12, text.getBytes(StandardCharsets.UTF_8));
    };
  }

  static byte[] name() {
    byte[][] parts = new byte[1 + random.nextInt(4)][];
    for (int i = 0; i < parts.length; i++) {
      byte[][] values = new byte[random.nextInt(4) == 0 ? 2 + random.nextInt(2) : 1][];
      for (int k = 0; k < values.length; k++) {
        byte[] attribute = java.util.HexFormat.of().parseHex(any(ATTRIBUTES));
        values[k] = der(0x30, der(6, attribute), value());
      }
      parts[i] = der(0x31, values);
    }
    return der(0x30, parts);
  }

  static String subject(byte[] der) {
    String text = new X500Principal(der).getName();
    OUT.println(
        "subject\t"
            + java.util.HexFormat.of().withPrefix("%").formatHex(der)
            + "\t\t="
            + escaped(text));
    return text;
  }

  /** Roster rejects an empty name. */
  static void map(String rules, String subject) {
    String name;
    try {
      name = SslPrincipalMapper.fromRules(rules).getName(subject);
    } catch (java.io.IOException | RuntimeException rejection) {
      name = "";
    }
    OUT.println(
        "rules\t"
            + escaped(rules)
            + "\t"
            + escaped(subject)
            + "\t"
            + (name.isEmpty() ? "!" : "=" + escaped(name)));
  }

  /**
   * It has a group, because Kafka finds "$1" without one only when the rule matches. Kafka also
   * garbles a replacement with two numbers that no group has, so this one has at most one.
   */
  static String rule() {
    String pattern =
        any("", "^")
            + some(2, ATOMS)
            + any("(.*)", "(.*?)", "([^,]*)")
            + some(2, ATOMS)
            + any("", "$", ".*$");
    String replacement = some(3, PIECES);
    int second = replacement.indexOf("$2") + 2;
    replacement =
        second < 2
            ? replacement
            : replacement.substring(0, second) + replacement.substring(second).replace("$2", "");
    return "RULE:" + pattern + "/" + replacement + "/" + any("", "", "L", "U");
  }

  public static void main(String[] arguments) {
    random = new Random(Long.parseLong(arguments[0]));
    for (String chosen : SUBJECTS) {
      String text = subject(new X500Principal(chosen).getEncoded());
      for (String rules : RULES) {
        map(rules, text);
      }
    }
    for (int i = Integer.parseInt(arguments[1]); i > 0; i--) {
      subject(name());
      // An empty match would make Java cut the one character in two that has two chars.
      String name = some(4, LETTERS).replace("\0", "").replace("\ud83d\ude00", "");
      map(
          rule() + some(1, "," + rule(), " , " + rule(), ",,DEFAULT", ", DEFAULT", "x"),
          "CN=" + name + some(1, ",OU=" + some(3, "a", "B")));
    }
    OUT.flush();
  }
}
