/*
 * The words with which a refusal names the command that opens a closed schema. ops/spell.c finds the command in a hint, to
 * add the branch and to spell it for Python and HTTP.
 */
#ifndef STORE_SCHEMA_OPEN_HINT_H
#define STORE_SCHEMA_OPEN_HINT_H

#include "platform/fail.h"
#include <stdio.h>

#define ST_OPEN_COMMAND "`sluice schema open GRAPH"
#define ST_OPEN_HINT    "open the graph with " ST_OPEN_COMMAND "`, so that writes add what they need"

/* Adds that remedy to the error's hint. */
static inline void st_hint_also_opening(sluice_error *err)
{
    char hint[sizeof err->hint];
    if (!err)
        return;
    (void)snprintf(hint, sizeof hint, "%s", err->hint);
    pf_hint(err, "%.300s%s" ST_OPEN_HINT, hint, *hint ? "; or " : "");
}

#endif
