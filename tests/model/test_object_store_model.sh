#!/usr/bin/env bash
# The object store's models (object_store.pml, shared_swap.pml) keep their invariants in every state, and each planted defect breaks one.
set -euo pipefail
check="$SLUICE_SOURCE_DIR/tests/model/check_model.sh"
if [ -n "${SLUICE_LONG-}" ]; then
  LARGE=1 "$check" object_store -DCOLLECTORS=1 -DSYMMETRIC=true
  LARGE=1 "$check" object_store -DCOLLECTORS=2 -DSYMMETRIC=false
fi
"$check" shared_swap
exec "$check" object_store -DCOLLECTORS=1 -DSYMMETRIC=false
