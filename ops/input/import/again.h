/*
 * Importing into types that already have rows: what the inputs imply for stored rows that they do not list.
 */
#ifndef OPS_INPUT_IMPORT_AGAIN_H
#define OPS_INPUT_IMPORT_AGAIN_H

#include "ops/input/import/survey.h"

/* A sync of labelled rows covers only the types that their labels name. Refuses a file without rows if that spares
 * stored rows. It follows imp_split, for a graph that exists. *ret_warning names such rows, or is NULL; the job owns it. */
sluice_status imp_check_labels(imp_job *job, const char **ret_warning, sluice_error *err);

#endif
