#!/usr/bin/env python3
"""Records in releases/NAME graphs whose files repeat a column's name, which release 0.6.0 did not remember.

It is run like freeze.py, with the program of that release. test_import_records.py imports the next files.
"""

import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack

FILES = {
    "plain.csv": "id,x,x\n1,a,b\n",
    "street.csv": "id,address,address_2\n1,a,b\n",
    "labelled.csv": "id,:LABEL,x,x,x\n1,P,a,b,c\n2,Q,,d,e\n",
    "mixed.csv": "_id,_labels,name,_start,_end,_type,name\n1,:P,a,,,,\n2,:Q,b,,,,\n,,,1,2,R,c\n",
}


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        for name, text in FILES.items():
            self.write(name, text)
            self.done("import", name.removesuffix(".csv"), name)
            self.done("gc", name.removesuffix(".csv"), "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
