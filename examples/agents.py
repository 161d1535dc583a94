"""Eight processes each stamp and count overlapping facts on a branch. Each branch is reviewed and then merged.

Usage: python agents.py NEW_DIRECTORY
"""

import multiprocessing
import sys

import sluice

AGENTS = 8
# Every agent stamps and counts for itself. Any other disagreement, such as about a confidence, stops the merge.
RULES = {"created_at": "min", "uuid": "ours", "mentions": "sum"}
REMEMBER = """
UNWIND $facts AS fact
MERGE (person:Person {name: fact.person})
  ON CREATE SET person.created_at = datetime(), person.uuid = randomUUID(), person.mentions = 0
MERGE (topic:Topic {name: fact.topic})
MERGE (person)-[studies:STUDIES]->(topic)
  ON CREATE SET studies.mentions = 0
SET person.mentions = person.mentions + 1, person += fact.notes,
    studies.mentions = studies.mentions + 1, studies.confidence = fact.confidence
"""


def facts_of(agent: int) -> list[dict[str, object]]:
    """Half of them are also those of the next agent."""
    return [
        {
            "person": f"person {n % 17}",
            "topic": f"topic {n % 7}",
            "confidence": 0.8 if n % 3 else 1,
            "notes": {f"seen_by_{agent}": True},
        }
        for n in range(10 * agent, 10 * agent + 20)
    ]


def work(path: str, agent: int) -> None:
    with sluice.Graph.open(path) as graph:
        graph.create_branch(f"agent/{agent}")
        graph.query(REMEMBER, {"facts": facts_of(agent)}, branch=f"agent/{agent}")


def main(path: str) -> None:
    with sluice.Graph.create(path) as graph:
        graph.query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE")
        graph.set_merge_rules(RULES)
        graph.create_branch("start")
        with multiprocessing.get_context("spawn").Pool(AGENTS) as pool:
            pool.starmap(work, [(path, agent) for agent in range(AGENTS)])
        for branch in (f"agent/{agent}" for agent in range(AGENTS)):
            changes = graph.diff_summary("start", branch).values()
            if any(change.deleted for change in changes):
                sys.exit(f"{branch} deletes facts, so it is not merged")
            merged = graph.merge(branch, delete_source=True)
            proposed = sum(change.inserted for change in changes)
            print(f"{branch}: {proposed} proposed, {merged.receipt.inserted} new, {merged.settled} values settled")


if __name__ == "__main__":
    main(sys.argv[1])
