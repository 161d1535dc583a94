"""The files that depend on how a row stores its labels and spilled values. The lists may only shrink.

Other code reads a source, or calls st_type_spills, st_type_stores_labels, st_fit_grow, st_element_labels,
st_element_spilled or qy_row_spilled, or finds properties by name (store/schema/row_properties.h).
"""

import re
import unittest

from support.layers import MODULES
from tree.test_rules import TOKEN, files, text_of

NAMES = r"\b(_extra|_labels|ST_PROPERTY_EXTRA|ST_PROPERTY_LABELS)\b"
# Outside store/, mostly because the names occur in input, output or messages.
USE_NAMES = """
    adapters/common/schema_cost.c adapters/merge/rows/merge_decide.c adapters/merge/base/merge_element.c
    adapters/merge/schema/merge_schema.c adapters/mutate/mutate_json.c adapters/load/sync/load_sync_keep.c
    adapters/schema/schema_convert.c lib/scan.c ops/input/bind/bound_rows.c ops/input/bind/fields.c
    ops/input/bind/headings.c ops/input/import/names.c ops/input/formats/table.c ops/read/traverse.c
    store/labels/extra_scan.c
    store/labels/source_columns.c store/labels/source_filter.c store/labels/source_rows.c store/schema/extra.c
    store/schema/grow.c store/schema/labels.c store/schema/labels.h ops/input/import/plan.c worker/ingest/echo.c
    ops/input/import/value_formats.c
"""
CELLS = r"\b(st_extra_(column|index|read|parse|put)|st_label_(column|property)|(extra|labels)_column)\b"
CELLS += r"|\b(st_row_extra|st_vector_extras)\b"
# Further files that find or decode the columns.
USE_CELLS = """
    adapters/load/load_scope.c ops/input/bind/changes.c ops/input/bind/node_claims.c ops/input/bind/search.c
    ops/input/bind/stored_index.c ops/input/bind/members.c ops/input/bind/stored_values.c
    query/graph/effect.c query/graph/graph_element.c query/graph/graph_impl.h query/graph/graph_rows.c
    query/graph/graph_schema.c query/graph/graph_tables.c query/graph/graph_unique.c query/graph/graph_write.c
    store/index/build.c store/index/vector.c store/index/vector.h store/labels/element_text.c store/read/memos.c
    store/rules/rule_check.c store/labels/rule_values.c store/labels/source_shapes.c store/schema/extra.h
    store/schema/scope.c store/schema/scope.h store/search/search.c store/search/values.c store/search/vector_search.c
    worker/ingest/check.c worker/ingest/rows.c worker/load/upsert.c store/schema/row_properties.c
    store/schema/row_properties.h worker/load/fold.c
"""


def users(pattern: str) -> set[str]:
    """Strings count, and comments do not."""
    return {
        path
        for path in files(".c", ".h", folders=list(MODULES))
        if ("extra" in (text := text_of(path)).lower() or "_label" in text.lower())
        and re.search(pattern, TOKEN.sub(lambda token: " " if token[0][0] == "/" else token[0], text))
    }


class HiddenColumns(unittest.TestCase):
    def test_exactly_the_listed_files_use_them(self) -> None:
        named = users(NAMES)
        self.assertEqual(named, set(USE_NAMES.split()), __doc__)
        self.assertEqual(users(CELLS) - named, set(USE_CELLS.split()), __doc__)


if __name__ == "__main__":
    unittest.main()
