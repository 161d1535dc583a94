"""Lance (pylance) and Delta Lake (deltalake), table formats without keys or indexes: appends, then compaction. Neither
syncs its files."""

import importlib
import sys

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


if __name__ == "__main__":
    python_peer.main({"lance": Lance, "deltalake": Delta}[sys.argv[1]])
