/** The client library of Roster. Begin with {@link roster.Worker}. */
@SuppressWarnings("requires-automatic") // HttpCore declares its module name only in its manifest.
module roster.client {
  requires com.google.gson;
  requires java.logging;
  requires org.apache.httpcomponents.core5.httpcore5;
  requires transitive jdk.httpserver;

  exports roster;
  exports roster.testing;
}
