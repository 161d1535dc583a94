#!/usr/bin/env bash
# The commit queue's model keeps its invariants, and each planted defect breaks one.
exec "$SLUICE_SOURCE_DIR/tests/model/check_model.sh" queue
