// A program on Spring Data Neo4j: repositories, derived queries, relationships, versions and transactions.
// Arguments: URL TOKEN.
package library;

import java.time.LocalDate;
import java.util.*;
import org.neo4j.driver.AuthTokens;
import org.neo4j.driver.Config;
import org.neo4j.driver.Driver;
import org.neo4j.driver.GraphDatabase;
import org.neo4j.driver.Values;
import org.neo4j.driver.types.Point;
import org.springframework.context.annotation.*;
import org.springframework.dao.*;
import org.springframework.data.annotation.Version;
import org.springframework.data.domain.*;
import org.springframework.data.geo.Distance;
import org.springframework.data.geo.Metrics;
import org.springframework.data.neo4j.config.AbstractNeo4jConfig;
import org.springframework.data.neo4j.core.schema.*;
import org.springframework.data.neo4j.core.support.RetryExceptionPredicate;
import org.springframework.data.neo4j.repository.Neo4jRepository;
import org.springframework.data.neo4j.repository.config.EnableNeo4jRepositories;
import org.springframework.data.neo4j.repository.query.Query;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

@Configuration
@EnableNeo4jRepositories(considerNestedRepositories = true)
public class Spring extends AbstractNeo4jConfig {
  static final Point OSLO = place(59.91, 10.75), ROME = place(41.9, 12.5);
  static Driver driver;

  @Node
  static class Book {
    @Id @GeneratedValue Long id;
    String title;

    Book(String title) {
      this.title = title;
    }
  }

  @RelationshipProperties
  static class Loan {
    @RelationshipId String id;
    @TargetNode Book book;
    LocalDate due;

    Loan(Book book, LocalDate due) {
      this.book = book;
      this.due = due;
    }
  }

  @Node
  static class Member {
    @Id @GeneratedValue String id;
    @Version Long version;
    @Relationship("BORROWED") List<Loan> loans = new ArrayList<>();
    String name;
    Point home;

    Member(String name, Point home) {
      this.name = name;
      this.home = home;
    }
  }

  interface Books extends Neo4jRepository<Book, Long> {}

  interface Members extends Neo4jRepository<Member, String> {
    List<Member> findByLoansBookTitleIgnoreCase(String title);

    List<Member> findByHomeNear(Point place, Distance distance);

    @Query("MATCH (:Member)-[loan:BORROWED]->() WHERE loan.due < $day RETURN count(loan)")
    long countOverdue(LocalDate day);
  }

  @Bean
  @Override
  public Driver driver() {
    return driver;
  }

  static Point place(double latitude, double longitude) {
    return Values.point(4326, longitude, latitude).asPoint();
  }

  static void expect(Object found, Object wanted) {
    if (!found.equals(wanted)) throw new AssertionError(found + " is not " + wanted);
  }

  static void expectNames(List<Member> found, String... wanted) {
    expect(found.stream().map(member -> member.name).toList(), List.of(wanted));
  }

  static RuntimeException expectFailure(Class<? extends RuntimeException> kind, Runnable action) {
    try {
      action.run();
    } catch (RuntimeException failure) {
      if (kind.isInstance(failure)) return failure;
      throw failure;
    }
    throw new AssertionError("no " + kind.getName());
  }

  static void saveAndFind(Members members, Books books) {
    LocalDate due = LocalDate.of(2026, 1, 31);
    Member ann = new Member("Ann", OSLO);
    ann.loans.add(new Loan(new Book("Emma"), due));
    members.saveAll(List.of(ann, new Member("Bob", ROME), new Member("Cy", ROME)));
    Member found = members.findById(ann.id).orElseThrow();
    expect(List.of(found.home, found.loans.get(0).due), List.of(OSLO, due));
    expect(books.findById(found.loans.get(0).book.id).orElseThrow().title, "Emma");
    expectNames(members.findByLoansBookTitleIgnoreCase("EMMA"), "Ann");
    expectNames(members.findByHomeNear(place(60, 11), new Distance(50, Metrics.KILOMETERS)), "Ann");
    expectNames(members.findAll(PageRequest.of(0, 2, Sort.by("name").descending())).getContent(), "Cy", "Bob");
    expect(members.countOverdue(due.plusDays(1)), 1L);
    found.loans.clear();
    members.save(found);
    expect(members.countOverdue(due.plusDays(1)), 0L);
    expectFailure(OptimisticLockingFailureException.class, () -> members.save(ann));
    expectFailure(DataIntegrityViolationException.class, () -> members.save(new Member("Bob", OSLO)));
  }

  static void rollBackAndConflict(Books books, TransactionTemplate transactions) {
    transactions.executeWithoutResult(status -> {
      books.deleteAll();
      status.setRollbackOnly();
    });
    var conflict = expectFailure(RuntimeException.class, () -> transactions.executeWithoutResult(status -> {
      Book book = books.findAll().get(0);
      book.title += ", revised";
      books.save(book);
      driver.executableQuery("MATCH (book:Book) SET book.title = 'Persuasion'").execute();
    }));
    if (!new RetryExceptionPredicate().test(conflict)) throw conflict;
    expect(books.findAll().get(0).title, "Persuasion");
  }

  public static void main(String[] arguments) {
    Config config = Config.builder().withTelemetryDisabled(true).build();
    driver = GraphDatabase.driver(arguments[0], AuthTokens.basic("neo4j", arguments[1]), config);
    try (var context = new AnnotationConfigApplicationContext(Spring.class)) {
      Members members = context.getBean(Members.class);
      Books books = context.getBean(Books.class);
      driver.executableQuery("CREATE CONSTRAINT FOR (member:Member) REQUIRE member.name IS UNIQUE").execute();
      saveAndFind(members, books);
      rollBackAndConflict(books, new TransactionTemplate(context.getBean(PlatformTransactionManager.class)));
      members.deleteAll();
      expect(List.of(members.count(), books.count()), List.of(0L, 1L));
    }
    System.out.println("done");
  }
}
