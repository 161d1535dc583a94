#!/usr/bin/env bash
# The model of a writer's clearance keeps its invariants, and each planted defect breaks one.
exec "$SLUICE_SOURCE_DIR/tests/model/check_model.sh" clearance
