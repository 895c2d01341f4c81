package org.apache.kafka.common.utils;

/**
 * The connectors for files are of release 4.1, and ask this class for their version. 4.4 has moved
 * it.
 */
public class AppInfoParser {
  public static String getVersion() {
    return "4.1.0";
  }
}
