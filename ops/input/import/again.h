/*
 * A sync of labelled rows covers the types that its labels name, and those that its file had before (split.c). A file without
 * rows has no label, and nothing shows that it is the same file. It would seem to succeed, although all rows stay.
 */
#ifndef OPS_INPUT_IMPORT_AGAIN_H
#define OPS_INPUT_IMPORT_AGAIN_H

#include "ops/input/import/survey.h"

/* Refuses such a file if it could stand for stored rows. It follows imp_split, for a graph that exists. */
sluice_status imp_check_labels(imp_job *job, sluice_error *err);

#endif
