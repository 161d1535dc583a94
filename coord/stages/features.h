/* The part of stage B that records the required features (store/graph/features.h) of a plan's new schema. */
#ifndef COORD_STAGES_FEATURES_H
#define COORD_STAGES_FEATURES_H

#include "coord/stages/run.h"

/* It may replace the delta's schema by one with more marks, so it runs before the delta is digested. */
sluice_status co_stage_features(co_run *run, sluice_error *err);

#endif
