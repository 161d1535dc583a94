"""Lance (pylance) and Delta Lake (deltalake), table formats without keys or indexes: appends, then compaction. Neither
syncs its files."""

import importlib
import os
import sys
import time

import pyarrow
import pyarrow.csv
import python_peer


class Table(python_peer.Peer):
    def __init__(self, module):
        self.engine = importlib.import_module(module)

    def writer(self, database):
        return lambda number: self.append(database, pyarrow.table({"id": [number], "name": [python_peer.NAME]}))

    def pieces(self, database, files):
        for path in files:
            self.append(database, pyarrow.csv.read_csv(path))


class Lance(Table):
    dataset = None

    def append(self, database, table):
        self.dataset = self.engine.write_dataset(table, self.dataset or database, mode="append")

    def optimize(self, database):
        if self.engine.dataset(database).optimize.compact_files().fragments_removed == 0:
            sys.exit("nothing was compacted")


class Delta(Table):
    table = None

    def append(self, database, table):
        self.engine.write_deltalake(self.table or database, table, mode="append")
        self.table = self.table or self.engine.DeltaTable(database)

    def optimize(self, database):
        if self.engine.DeltaTable(database).optimize.compact()["numFilesRemoved"] == 0:
            sys.exit("nothing was compacted")

    def sync(self, database, old, new):
        """One MERGE for the nodes and one for the edges, which match on all columns. Reading is timed, too."""
        tables = [os.path.join(database, name) for name in ("nodes", "edges")]
        for table, path in zip(tables, old):
            self.engine.write_deltalake(table, pyarrow.csv.read_csv(path))
        started, cpu, written = time.perf_counter(), time.process_time(), 0
        for table, path in zip(tables, new):
            rows = pyarrow.csv.read_csv(path)
            key = ["id"] if "id" in rows.column_names else rows.column_names
            condition = " AND ".join(f"t.{name} = s.{name}" for name in key)
            merge = self.engine.DeltaTable(table).merge(rows, condition, "s", "t")
            differs = " OR ".join(f"t.{name} <> s.{name}" for name in rows.column_names if name not in key)
            if differs:
                merge = merge.when_matched_update_all(differs)
            counts = merge.when_not_matched_insert_all().when_not_matched_by_source_delete().execute()
            written += counts["num_target_rows_inserted"] + counts["num_target_rows_updated"]
        python_peer.show("wall", "s", time.perf_counter() - started)
        python_peer.show("cpu", "s", time.process_time() - cpu)
        python_peer.show("rows written", "rows", written)


if __name__ == "__main__":
    python_peer.main({"lance": Lance, "deltalake": Delta}[sys.argv[1]])
