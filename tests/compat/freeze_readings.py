#!/usr/bin/env python3
"""Records in releases/NAME a graph that remembers which choices of its imports were stated, and which were found.

It is run like freeze.py. The later files would be read otherwise, or refused, without those members of the record.
"""

import json
import pathlib
import sys

from compat.freeze import freeze
from compat.recording import RELEASES, Session, pack

FILES = {
    "land.csv": "id,code\n7,NO\n8,IT\n",
    "land-2.csv": "id,code\n7, NO\n8, IT\n",
    "memo.csv": "id,text\n1, indented\n2, also\n",
    "memo-2.csv": "id,text\n1, indented\n2, too\n",
    "shop.csv": "id,land\n1, NO \n2,XX\n",
    "shop-2.csv": "id,land\n1,YY\n2, IT \n",
    "song.csv": "id;title\n1;'a;b'\n",
    "song-2.csv": "id;title\n1;'c;d'\n2;\"e\"\n",
    "word.csv": "a,b\nc,d\n",
    "word-2.csv": "e,f\na,b\n",
    "owes.csv": "payee,payer\n7,8\n",
    "owes-2.csv": "payer,payee\n7,8\n",
    "road.csv": "2,1\n7,8\n",
    "road-2.csv": "2,2\n7,8\n8,7\n",
    "user.csv": "root,x\nu1,y\nu2,z\n",
    "user-2.csv": "root,w\nu1,y\nu3,z\n",
    "said.csv": '"id","text"\n"1","a"\n',
    "said-2.csv": '"id","text"\n"1",""\n',
    "hint.csv": '"id","text"\n"1",""\n"2","a"\n',
    "hint-2.csv": '"id","text"\n"1","a"\n"2",""\n',
    "sums.csv": "id,n\na,1\nb,2\nAll,3\n",
    "sums-2.csv": "id,n\na,2\nb,2\nAll,4\n",
    "cites.txt": "# Graph\n# Src Dst\n7 8\n",
    "cites-2.txt": "# Graph\n# Dst Src\n8 7\n",
    "sells.jsonl": '{"seller": 7, "buyer": 8}\n',
    "sells-2.jsonl": '{"buyer": 7, "seller": 8}\n',
}
IMPORTS = (
    "land.csv memo.csv",
    "shop.csv --trim --link shop.land=land.code:IN --omit-dangling",
    "song.csv --delimiter ; --quote '",
    "word.csv --no-header --key word=column1",
    "owes.csv --endpoints owes=land:payer,land:payee",
    "road.csv --skip-lines 1 --no-header --endpoints road=land,land",
    "user.csv --no-header --columns id,name",
    "said.csv sums.csv",
    "hint.csv --quoted-nulls",
    "cites.txt --endpoints cites=land,land",
    "sells.jsonl --endpoints sells=land,land",
)
NIGHT = "--as-before --mode sync --max-deleted 100% --strict"
LATER = "memo-2.csv shop-2.csv song-2.csv word-2.csv owes-2.csv road-2.csv user-2.csv said-2.csv hint-2.csv"
ACCEPTED = f"import G {LATER} sums-2.csv sells-2.jsonl {NIGHT}"
REFUSED = (f"import G land-2.csv {NIGHT}",  # its values had no spaces before
           f"import G cites-2.txt {NIGHT}")  # its names had another order
SCANS = tuple(f"scan G {name}" for name in "land memo shop IN song word owes road user said hint sells".split())


class Freezer(Session):  # type: ignore[misc]
    def freeze(self, release: pathlib.Path) -> None:
        for name, text in FILES.items():
            self.write(name, text)
        for words in IMPORTS:
            self.done("import", "G", *words.split())
        self.done("gc", "G", "--keep", "1")
        release.mkdir()
        pack(self.folder, release / "graphs.tar.xz")
        with open(release / "commands.jsonl", "w") as file:
            for command in ("imports show G", "verify G", *REFUSED, ACCEPTED, *SCANS):
                result = self.observe(command)
                self.assertEqual(result["exit"] != 0, command in REFUSED, (command, result))
                if command.startswith(("import ", "verify ")):
                    del result["output"]  # other recordings have its shape
                print(json.dumps({"group": "readings", "command": command, "result": result}), file=file)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    freeze(Freezer, RELEASES / sys.argv[1])
