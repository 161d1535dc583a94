"""Sends the requests of receipts.jsonl, for freeze_receipts.py and test_receipts.py.

A request that starts with "sluice" is a command, which may end with "< FILE". Any other is a Python expression, in
which each of GRAPHS that the recording has is an open handle, and `op` is the operation id.
"""

import contextlib
import os
import shlex
from collections.abc import Iterator
from typing import Any

from compat.services import Session, sluice

GRAPHS = ("labels", "closed", "wide")
COUNTS = ("inserted", "updated", "deleted")


def transact(graph: Any, operation: str, *statements: tuple[Any, ...]) -> Any:
    """Commits the statements, each a text and perhaps its parameters, as one transaction."""
    with graph.transaction(operation=operation) as transaction:
        for statement in statements:
            list(transaction.query(*statement))
        return transaction.commit()


def transact_for_rows(graph: Any, operation: str, *texts: str, concurrent: str | None = None) -> tuple[Any, list[Any]]:
    """Returns the receipt and the rows of all statements. `concurrent` is committed just before the transaction."""
    with graph.transaction(operation=operation) as transaction:
        rows = [dict(row) for text in texts for row in transaction.query(text)]
        if concurrent:
            graph.query(concurrent)
        return transaction.commit(), rows


def summarize_report(report: dict[str, Any]) -> dict[str, Any]:
    """The commit and counts in the JSON result of a write."""
    commit = report["commit"] or {}
    counts = {name: report[name] for name in ("repeated", *COUNTS)}
    return {"commit": commit.get("id"), "generation": commit.get("generation"), **counts}


class Receipts(Session):  # type: ignore[misc]
    @contextlib.contextmanager
    def handles(self) -> Iterator[None]:
        import pandas
        import polars
        import pyarrow

        self.names = {"pandas": pandas, "polars": polars, "pyarrow": pyarrow}
        self.names.update(transact=transact, transact_for_rows=transact_for_rows, import_graph=sluice.import_graph)
        self.graphs = [name for name in GRAPHS if os.path.isdir(self.path(name))]
        with contextlib.ExitStack() as stack:
            stack.enter_context(contextlib.chdir(self.folder))
            self.names.update({name: stack.enter_context(sluice.Graph.open(self.path(name))) for name in self.graphs})
            yield

    def send(self, request: str, operation: str) -> dict[str, Any]:
        """Returns the request's commit, counts and rows, or the code of its error. It needs handles()."""
        return (self.send_command if request.startswith("sluice ") else self.send_call)(request, operation)

    def send_command(self, request: str, operation: str) -> dict[str, Any]:
        command, _, source = request.partition(" < ")
        with open(self.path(source) if source else os.devnull) as stdin:
            result = self.run_program(*shlex.split(command)[1:], "--op-id", operation, "--json", stdin=stdin)
        if result.code:
            return {"error": result.error["code"]}
        last = result.lines[-1]
        if "commit" not in last:  # a statement that returns rows prints only those
            return {"rows": result.lines}
        return summarize_report(last)

    def send_call(self, request: str, operation: str) -> dict[str, Any]:
        rows = []
        try:
            receipt = eval(request, {**self.names, "op": operation})
            if isinstance(receipt, dict):  # of import_graph
                return summarize_report(receipt)
            if isinstance(receipt, sluice.Result):
                rows = [dict(row) for row in receipt]
                receipt = receipt.receipt
            elif type(receipt) is tuple:  # of transact_for_rows
                receipt, rows = receipt
        except sluice.SluiceError as error:
            return {"error": error.code}
        found = {"rows": rows} if rows else {}
        return {**found, **{name: getattr(receipt, name) for name in ("commit", "generation", "repeated", *COUNTS)}}

    def heads(self) -> list[Any]:
        """The commit and generation of every branch."""
        return [self.names[graph].branches() for graph in self.graphs]

    def check_retries(self, retries: list[dict[str, Any]]) -> None:
        before = self.heads()
        answers = [(retry, self.send(retry["request"], retry["operation"])) for retry in retries]
        self.assertEqual([{**retry, "now": answer} for retry, answer in answers if answer != retry["result"]], [])
        self.assertEqual(self.heads(), before)
