/*
 * The types of the inputs, for the error of an option that names another one.
 */
#ifndef OPS_INPUT_INFER_TYPE_LIST_H
#define OPS_INPUT_INFER_TYPE_LIST_H

#include "ops/input/import/survey.h"

/* A clause that lists the inputs' edge or node types, beginning with the one nearest to `wanted`. The job owns it.
 * It contains the user's names, so it must not enter an error's `message`. */
const char *imp_list_types(const imp_inference *in, bool edges, const char *wanted);

#endif
