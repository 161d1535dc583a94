#!/usr/bin/env bash
# The model of reservations keeps its invariants, and each planted defect breaks one.
exec "$SLUICE_SOURCE_DIR/tests/model/check_model.sh" reservation
