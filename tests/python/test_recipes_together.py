"""The nightly job, agents on branches and embeddings work in one graph.

Each seed draws a sequence of the steps in STEPS, and compares `main` with a model after each. No step may be refused,
so no branch is stranded. The model of a counter replays its increments and assignments in the order of their merges,
without those that are undone. A counter may differ from it only after a conflict that sum-doubtful has overridden.

SLUICE_LENIENT=1 omits --strict, to try a release that lacks it.
"""

import copy
import csv
import dataclasses
import logging
import os
import random
import shutil
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from support.program import ProgramTest, main, some
from support.seeds import has_fixed_seed, seeds_of

import support.package  # noqa: F401

import sluice  # noqa: E402

SEEDS = 200 if os.environ.get("SLUICE_LONG") else 4
STEP_COUNT = 40
STEPS = {"night": 4, "undo_night": 3, "work": 8, "merge": 7, "undo_merge": 6, "embed": 3, "index": 1, "clean_up": 1,
         "assign": 2}
STRICT = {} if os.environ.get("SLUICE_LENIENT") else {"strict": True}
LASTING = (1, 2)  # the shops that no night removes, and that the agents visit
# The values that a column may take, from the first night on. Each stage needs more of the schema than the one before.
DRIFT: dict[str, Sequence[Sequence[Any]]] = {
    "staff": ((1, 2, 3), (4, None), (2.5, 7)),
    "score": ((None,), (5, 6, None), (0.25, 8)),
    "phone": ((None,), ("555-0105", "555-0106")),
}
LABELS = ("Shop", "Note")  # with embeddings. Each lasting shop has a note, which a statement made
INDEX = "CREATE VECTOR INDEX IF NOT EXISTS FOR (n:%s) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 3}}"
VISIT = """MATCH (s:Shop {id: $shop}), (n:Note {id: $shop}) SET s.visits = s.visits + 1, n.visits = n.visits + 1
           MERGE (t:Tag {name: $tag}) MERGE (s)-[:HAS]->(t)"""

Dump = dict[int, dict[str, Any]]
Fact = tuple[int, str]  # a shop and its tag, which no other shop has


def write_despite_doubt(write: Callable[..., Any], subject: Any, **options: Any) -> tuple[Any, bool]:
    """Merges or undoes. Returns the result, and whether sum-doubtful had to be allowed."""
    try:
        return write(subject, **options), False
    except sluice.MergeConflict:
        return write(subject, allow="sum-doubtful", **options), True


@dataclasses.dataclass(eq=False)
class Count:
    """A write to the visits of a shop or of its note."""

    label: str
    shop: int
    total: int | None = None  # None: it adds 1


def vector_of(name: str) -> list[float]:
    return [len(name) / 4, ord(name[-1]), 0.5]  # exact as float32


@dataclasses.dataclass(eq=False)
class Agent:
    branch: str
    inherited: set[Fact]  # merging one of these again leaves no trace
    counts: list[Count] = dataclasses.field(default_factory=list)
    facts: set[Fact] = dataclasses.field(default_factory=set)
    last_commit: str | None = None
    merge_commit: str | None = None


class Story:
    """One graph and its model."""

    def __init__(self, test: ProgramTest, graph_path: str, seed: int) -> None:
        self.test, self.random = test, random.Random(seed)
        self.reached: set[str] = set()
        self.stages = dict.fromkeys(DRIFT, 0)
        self.dump: Dump = {shop: self.draw_shop(shop) for shop in range(1, 7)}
        self.counts: list[Count] = []
        self.bringers: dict[Fact, list[Agent]] = {}
        self.vectors: dict[str, dict[int, list[float]]] = {label: {} for label in LABELS}
        self.agents: list[Agent] = []
        self.undoable_merges: list[Agent] = []
        self.undoable_night: tuple[str, Dump] | None = None
        self.branch_count = 0
        self.is_indexed = False
        sluice.import_graph(graph_path, self.save_dump(), workers=0, **STRICT)
        self.graph = sluice.Graph.open(graph_path)
        self.graph.open_schema()
        self.graph.query("CREATE CONSTRAINT FOR (t:Tag) REQUIRE t.name IS UNIQUE")
        self.graph.query("""MATCH (s:Shop) WHERE s.id IN $ids SET s.visits = 0
                            CREATE (:Note {id: s.id, name: s.name, visits: 0})""", {"ids": list(LASTING)})
        self.graph.set_merge_rules({"visits": "sum"})

    def draw_shop(self, shop: int) -> dict[str, Any]:
        values = {column: self.random.choice(stages[self.stages[column]]) for column, stages in DRIFT.items()}
        return {"id": shop, "name": f"shop {shop}", **values}

    def save_dump(self) -> str:
        path = self.test.path("Shop.csv")
        with open(path, "w", newline="", encoding="utf-8") as file:
            writer = csv.DictWriter(file, ["id", "name", *DRIFT])
            writer.writeheader()
            writer.writerows(self.dump.values())
        return path

    # ---- the steps ----

    def night(self) -> None:
        before = copy.deepcopy(self.dump)
        column = self.random.choice(list(DRIFT))
        if self.stages[column] + 1 < len(DRIFT[column]):
            self.stages[column] += 1
            self.reached |= {"a branch lives across a drift"} if self.agents else set()
        for shop in self.random.sample(sorted(self.dump), 4):
            self.dump[shop] = self.draw_shop(shop)
        has_turnover = self.random.random() < 0.3
        if has_turnover:
            opened, closed = max(self.dump) + 1, min(self.dump.keys() - set(LASTING))
            self.dump[opened] = self.draw_shop(opened)
            del self.dump[closed]
            self.vectors["Shop"].pop(closed, None)
        head = self.graph.log(limit=1)[0].commit
        sluice.import_graph(self.graph, self.save_dump(), as_before=True, mode="sync", evolve=True,
                            keep=["Shop.visits"], workers=0, **STRICT)
        commit = self.graph.log(limit=1)[0].commit
        self.undoable_night = (commit, before) if commit != head and not has_turnover else None

    def undo_night(self) -> None:
        (commit, self.dump), self.undoable_night = self.undoable_night, None
        self.graph.undo(commit)
        self.reached.add("a night is undone")

    def work(self) -> None:
        if not self.agents or (len(self.agents) < 3 and self.random.random() < 0.7):
            self.branch_count += 1
            agent = Agent(f"agent/{self.branch_count}", set(self.bringers))
            self.agents.append(agent)
            self.graph.create_branch(agent.branch)
        else:
            agent = self.random.choice(self.agents)
        shop = self.random.choice(LASTING)
        unmerged = sorted(fact for other in self.agents for fact in other.facts - agent.facts)
        shop, tag = fact = self.random.choice([*unmerged, (shop, f"tag {shop}.{self.branch_count // 3}")])
        agent.last_commit = self.graph.query(VISIT, {"shop": shop, "tag": tag}, branch=agent.branch).receipt.commit
        agent.counts += [Count(label, shop) for label in LABELS]
        agent.facts |= {fact} - agent.inherited

    def assign(self) -> None:
        """Sets a counter to a total that it has read and raised, on main or on an agent's branch."""
        agent = self.random.choice([None, *self.agents, *self.agents])
        branch = agent.branch if agent else "main"
        label, shop = self.random.choice(LABELS), self.random.choice(LASTING)
        total = self.read_property(label, "visits", branch)[shop] + 100
        if label == "Shop" and self.random.random() < 0.5:
            self.graph.mutate([{"op": "update", "node": label, "key": shop, "set": {"visits": total}}], branch=branch)
        else:
            self.graph.query(f"MATCH (n:{label} {{id: {shop}}}) SET n.visits = {total}", branch=branch)
        (agent.counts if agent else self.counts).append(Count(label, shop, total))

    def merge(self) -> None:
        agent = self.agents.pop(self.random.randrange(len(self.agents)))
        merged, is_doubtful = write_despite_doubt(self.graph.merge, agent.branch, delete_source=True)
        agent.merge_commit = merged.receipt.commit
        self.counts += agent.counts
        if corrections := self.accept_doubtful_sums(is_doubtful):
            agent.counts += corrections  # which an undo of this merge removes too
            self.reached.add("a merge adds an assignment")
        for fact in agent.facts:
            self.bringers.setdefault(fact, []).append(agent)
        self.undoable_merges.append(agent)

    def undo_merge(self) -> None:
        sharing = [each for each in self.undoable_merges if any(len(self.bringers[fact]) > 1 for fact in each.facts)]
        agent = self.random.choice(sharing or self.undoable_merges)
        self.undoable_merges.remove(agent)
        self.counts = [count for count in self.counts if count not in agent.counts]
        _, is_doubtful = write_despite_doubt(self.graph.undo, agent.merge_commit)
        self.accept_doubtful_sums(is_doubtful)
        for fact in agent.facts:
            self.bringers[fact].remove(agent)
            if self.bringers[fact]:
                self.reached.add("an undo meets a shared fact")
                self.undoable_merges = [other for other in self.undoable_merges if other not in self.bringers[fact]]
            else:
                del self.bringers[fact]
        if not agent.facts:
            self.undo_again(agent)

    def undo_again(self, agent: Agent) -> None:
        """Undoes a commit whose merge is undone already. Its increment is gone, so a further change must be allowed."""
        try:
            _, is_doubtful = write_despite_doubt(self.graph.undo, agent.last_commit)
        except sluice.MergeConflict:
            return
        self.reached.add("an increment is undone twice")
        self.accept_doubtful_sums(is_doubtful)

    def embed(self) -> None:
        label = self.random.choice(LABELS)
        needs_columns = label == "Shop" and not self.vectors[label]  # a type with a declared key
        self.graph.embed(label, "v", source="name", using=lambda names: [vector_of(name) for name in names], model="m",
                         single_commit=needs_columns or self.random.random() < 0.2)
        self.vectors[label] = {shop: vector_of(f"shop {shop}") for shop in (self.dump if label == "Shop" else LASTING)}

    def index(self) -> None:
        if self.vectors["Note"] and not self.is_indexed:
            self.reached.add("embeddings precede their index")
        for label in LABELS:
            self.graph.query(INDEX % label)
        self.is_indexed = True

    def clean_up(self) -> None:
        self.graph.optimize(workers=0)
        self.graph.index(workers=0)
        self.graph.gc(keep=2, drop_metadata=self.random.random() < 0.5)
        self.undoable_merges, self.undoable_night = [], None
        self.reached |= {"a branch lives across a gc"} if self.agents else set()

    # ---- the comparison ----

    def read_property(self, label: str, name: str, branch: str = "main") -> dict[int, Any]:
        text = f"MATCH (n:{label}) WHERE n.{name} IS NOT NULL RETURN n.id, n.{name}"
        return dict(self.graph.query(text, branch=branch))

    def replay_counts(self, label: str) -> dict[int, int]:
        visits = dict.fromkeys(LASTING, 0)
        for count in self.counts:
            if count.label == label:
                visits[count.shop] = visits[count.shop] + 1 if count.total is None else count.total
        return visits

    def accept_doubtful_sums(self, is_doubtful: bool) -> list[Count]:
        """After a doubtful sum, the model takes the graph's counts. Returns those that were wrong."""
        if not is_doubtful:
            return []
        wrong = [Count(label, shop, total) for label in LABELS
                 for shop, total in self.read_property(label, "visits").items() - self.replay_counts(label).items()]
        self.counts += wrong
        return wrong

    def compare(self) -> None:
        equal, ask = self.test.assertEqual, self.graph.query
        columns = ["id", "name", *DRIFT]
        shops = ask(f"MATCH (s:Shop) RETURN {', '.join(f's.{column}' for column in columns)}")
        equal({row[0]: dict(zip(columns, row)) for row in shops}, self.dump)
        equal(sorted(map(tuple, ask("MATCH (s:Shop)-[:HAS]->(t) RETURN s.id, t.name"))), sorted(self.bringers))
        equal(sorted(row[0] for row in ask("MATCH (t:Tag) RETURN t.name")), sorted(tag for _, tag in self.bringers))
        for label, vectors in self.vectors.items():
            equal(self.read_property(label, "visits"), self.replay_counts(label))
            equal(self.read_property(label, "v"), vectors)
            if self.is_indexed and vectors:
                rows = self.graph.to_arrow(label, columns=["id", "v"]).to_pylist()
                equal({row["id"]: row["v"] for row in rows if row["v"]}, vectors, "the column of the index")

    def draw_steps(self) -> Iterator[str]:
        for _ in range(STEP_COUNT):
            is_possible = {"undo_night": self.undoable_night, "merge": len(self.agents) > 1,
                           "undo_merge": len(self.undoable_merges) > 1}
            possible = [step for step in STEPS if is_possible.get(step, True)]
            yield self.random.choices(possible, [STEPS[step] for step in possible])[0]
        while self.agents:
            yield "merge"

    def run(self) -> None:
        steps = []
        with self.graph:
            for step in self.draw_steps():
                steps.append(step)
                try:
                    getattr(self, step)()
                    self.compare()
                except (AssertionError, sluice.SluiceError) as error:
                    raise AssertionError(f"after the steps {' '.join(steps)}") from error
            self.graph.verify(workers=0)


class RecipesTogether(ProgramTest):
    def test_main_equals_the_model_after_each_step(self) -> None:
        logging.getLogger("sluice").setLevel(logging.ERROR)
        seeds, reached, passed = seeds_of("python.test_recipes_together", SEEDS), set(), 0
        for seed in some(seeds, 2):
            with self.subTest(seed=seed):
                shutil.rmtree(self.path("G"), ignore_errors=True)
                story = Story(self, self.path("G"), seed)
                story.run()
                reached |= story.reached
                passed += 1
        if has_fixed_seed() and passed == len(seeds):
            self.assertEqual(len(reached), 7, reached)


if __name__ == "__main__":
    main()
