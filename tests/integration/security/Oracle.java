// Kafka's side of tests/integration/security/test_oracle.py, which explains the lines.
import java.io.*;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.metadata.authorizer.*;
import org.apache.kafka.server.authorizer.*;

public class Oracle {
  static StandardAuthorizer authorizer(boolean allowsUncovered) {
    StandardAuthorizer made = new StandardAuthorizer();
    made.configure(
        Map.of("super.users", "User:root", "allow.everyone.if.no.acl.found", "" + allowsUncovered));
    made.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
    made.completeInitialLoad();
    return made;
  }

  static AuthorizableRequestContext context(String principal, String host) {
    return (AuthorizableRequestContext)
        Proxy.newProxyInstance(
            Oracle.class.getClassLoader(),
            new Class<?>[] {AuthorizableRequestContext.class},
            (self, method, arguments) ->
                switch (method.getName()) {
                  case "principal" ->
                      new KafkaPrincipal("User", principal.substring("User:".length()));
                  case "clientAddress" -> InetAddress.getByName(host);
                  default -> throw new UnsupportedOperationException(method.getName());
                });
  }

  static String orNull(String word) {
    return word.equals("_") ? null : word;
  }

  public static void main(String[] arguments) throws IOException {
    List<StandardAuthorizer> both = List.of(authorizer(false), authorizer(true));
    Map<StandardAcl, Uuid> ids = new HashMap<>();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    StringBuilder out = new StringBuilder();
    for (String line; (line = in.readLine()) != null; ) {
      String[] w = line.split(" ");
      ResourceType type = ResourceType.fromCode(Byte.parseByte(w[1]));
      PatternType pattern = PatternType.fromCode(Byte.parseByte(w[2]));
      AclOperation operation = AclOperation.fromCode(Byte.parseByte(w[3]));
      AclPermissionType permission = AclPermissionType.fromCode(Byte.parseByte(w[4]));
      StandardAcl acl = new StandardAcl(type, w[5], pattern, w[6], w[7], operation, permission);
      if (w[0].equals("+")) {
        ids.put(acl, Uuid.randomUuid());
        both.forEach(one -> one.addAcl(ids.get(acl), acl));
      } else if (w[0].equals("-")) {
        Uuid id = ids.remove(acl);
        both.forEach(one -> one.removeAcl(id));
      } else if (w[0].equals("f")) {
        int count = 0;
        for (AclBinding found :
            both.get(0)
                .acls(
                    new AclBindingFilter(
                        new ResourcePatternFilter(type, orNull(w[5]), pattern),
                        new AccessControlEntryFilter(
                            orNull(w[6]), orNull(w[7]), operation, permission)))) {
          count++;
        }
        out.append(count).append('\n');
      } else {
        Action action =
            new Action(operation, new ResourcePattern(type, w[5], pattern), 1, false, false);
        out.append(
            both.get(w[0].equals("!") ? 1 : 0)
                .authorize(context(w[6], w[7]), List.of(action))
                .get(0));
        out.append('\n');
      }
    }
    System.out.print(out);
  }
}
