<!-- An otherwise empty project that depends on the installed library. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>roster</groupId>
  <artifactId>roster-client-tests</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>roster</groupId>
      <artifactId>roster-client</artifactId>
      <version>0.4.0</version>
    </dependency>
  </dependencies>
</project>
