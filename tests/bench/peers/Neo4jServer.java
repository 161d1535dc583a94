// Neo4j with only its Bolt connector, on loopback and without usage reports, until its standard input ends. Arguments: DIRECTORY PORT.
import java.nio.file.*;
import org.neo4j.dbms.api.*;

public class Neo4jServer {
  public static void main(String[] arguments) throws Exception {
    Path home = Files.createDirectories(Path.of(arguments[0]));
    Path settings = Files.writeString(home.resolve("neo4j.conf"), """
        dbms.usage_report.enabled=false
        client.allow_telemetry=false
        server.bolt.telemetry.enabled=false
        dbms.security.auth_enabled=false
        server.http.enabled=false
        server.bolt.enabled=true
        server.bolt.listen_address=127.0.0.1:%s
        server.memory.pagecache.size=256m
        db.tx_log.preallocate=false
        """.formatted(arguments[1]));
    DatabaseManagementService service = new DatabaseManagementServiceBuilder(home).loadPropertiesFromFile(settings).build();
    System.out.println("ready");
    System.in.readAllBytes();
    service.shutdown();
  }
}
