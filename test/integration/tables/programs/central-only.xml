<?xml version="1.0" encoding="UTF-8"?>
<!-- Debezium's POMs name a vendor's repository. This sends its requests to Maven Central too. -->
<settings xmlns="http://maven.apache.org/SETTINGS/1.0.0">
  <mirrors>
    <mirror>
      <id>central</id>
      <mirrorOf>*,!central</mirrorOf>
      <url>https://repo.maven.apache.org/maven2</url>
    </mirror>
  </mirrors>
</settings>
