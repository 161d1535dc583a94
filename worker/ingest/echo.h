/*
 * An export shows a spilled value twice: in `_extra`, which has its exact kind, and in its property's column, where other
 * programs look for it. That cell is an *echo* of the member. A load reads an echo as null, so the value keeps its kind.
 * A cell that has been edited is no echo, and replaces the member.
 */
#ifndef WORKER_INGEST_ECHO_H
#define WORKER_INGEST_ECHO_H

#include "store/format/tree.h"
#include "worker/ingest/rows_build.h"

/* The cell's text may spell a number or JSON in another way, as a wider column or another program does. */
sluice_status wk_is_echo(const st_node *member, st_datum text, bool *ret_is, sluice_error *err);
/* Makes the record's echoes null, before its values are added. */
sluice_status wk_clear_echoes(const wk_rows *rows, wk_record *record, sluice_error *err);

#endif
