<?xml version="1.0" encoding="UTF-8"?>
<!-- Apache Avro's Java library, the reference for Avro compatibility verdicts and binary encoding. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>dev.chronik</groupId>
  <artifactId>avro-reference</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.avro</groupId>
      <artifactId>avro</artifactId>
      <version>1.12.2</version>
    </dependency>
  </dependencies>
</project>
