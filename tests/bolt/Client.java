// Neo4j's Java driver creates, reads, updates, rolls back, retries and deletes. Arguments: URL TOKEN.
import java.time.*;
import java.util.*;
import org.neo4j.driver.*;

public class Client {
  static void expect(Object found, Object wanted) {
    if (!found.equals(wanted)) throw new AssertionError(found + " is not " + wanted);
  }

  public static void main(String[] arguments) {
    Config config = Config.builder().withTelemetryDisabled(true).withFetchSize(3).build();
    try (Driver driver = GraphDatabase.driver(arguments[0], AuthTokens.basic("neo4j", arguments[1]), config);
        Session session = driver.session()) {
      driver.verifyConnectivity();
      Map<String, Object> properties = Map.of(
          "at", ZonedDateTime.of(2026, 7, 1, 12, 0, 0, 5, ZoneId.of("Europe/Rome")),
          "day", LocalDate.of(-44, 3, 15),
          "time", OffsetTime.of(1, 2, 3, 4, ZoneOffset.ofTotalSeconds(-3661)),
          "took", Values.isoDuration(1, 2, -3, 4).asObject());
      var made = session.run("CREATE (:A $p)<-[:R]-(:B {n: 1})", Map.of("p", properties)).consume();
      expect(made.counters().nodesCreated(), 2);
      var path = session.run("MATCH p = (:A)--(:B) RETURN p").single().get(0).asPath();
      expect(path.start().asMap(), properties);
      expect(path.relationships().iterator().next().endNodeElementId(), path.start().elementId());
      expect(session.run("UNWIND range(1, 10) AS i RETURN i").list().size(), 10);
      try (Transaction discarded = session.beginTransaction()) {
        discarded.run("MATCH (n) DETACH DELETE n");
        discarded.rollback();
      }
      List<Integer> seen = new ArrayList<>();
      session.executeWriteWithoutResult(tx -> {
        int n = tx.run("MATCH (b:B) RETURN b.n").single().get(0).asInt();
        seen.add(n);
        if (seen.size() == 1) driver.executableQuery("MATCH (b:B) SET b.n = 21").execute();
        tx.run("MATCH (b:B) SET b.n = 2 * $n", Map.of("n", n));
      });
      expect(seen, List.of(1, 21));
      expect(session.run("MATCH (b:B) RETURN b.n").single().get(0).asInt(), 42);
      expect(session.run("MATCH (n) DETACH DELETE n").consume().counters().nodesDeleted(), 2);
    }
    System.out.println("done");
  }
}
