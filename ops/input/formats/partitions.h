/*
 * Directories named COLUMN=VALUE. partitions.c describes them, and job.h declares its functions for tables and inputs.
 */
#ifndef OPS_INPUT_FORMATS_PARTITIONS_H
#define OPS_INPUT_FORMATS_PARTITIONS_H

#include "ops/input/formats/job.h"

/* Does a plan read this file as CSV or JSON, judging by its name? Its directories then become columns of its table. */
bool imp_is_planned_text(const imp_job *job, const char *path);

#endif
