#!/usr/bin/env bash
# The model of a backup's terms keeps its invariants, and each planted defect breaks one.
set -euo pipefail
check="$SLUICE_SOURCE_DIR/tests/model/check_model.sh"
[ -z "${SLUICE_LONG-}" ] || LARGE=1 "$check" terms -DFAULTS=2 -DWRITERS=2 -DIMAGES=0 -DREJOINS=0
[ -z "${SLUICE_LONG-}" ] || LARGE=1 "$check" terms -DFAULTS=1 -DWRITERS=3 -DIMAGES=1 -DREJOINS=0
[ -z "${SLUICE_LONG-}" ] || LARGE=1 "$check" terms -DFAULTS=0 -DWRITERS=2 -DIMAGES=1 -DREJOINS=1
[ -z "${SLUICE_LONG-}" ] || LARGE=1 "$check" pending -DHOSTS=4
"$check" pending -DHOSTS=3
exec "$check" terms -DFAULTS=0 -DWRITERS=2 -DIMAGES=1 -DREJOINS=0
