/*
 * Lists of floats in a typed input, read without their text. Printing and parsing a vector costs far more than storing it.
 */
#ifndef WORKER_INGEST_ARROW_FLOATS_H
#define WORKER_INGEST_ARROW_FLOATS_H

#include "worker/ingest/format.h"

typedef struct wk_floats {
    st_type type;   /* a list or vector whose items have the type of the column's items */
    st_datum value; /* in `room` */
    st_datum_room room;
} wk_floats;

/* Reads field i of a record of Arrow or Parquet. The value is null unless the field is a list of finite numbers that fits the type.
 * The format's `cell` reads every other field, and reports what is wrong with it. */
void wk_arrow_read_floats(wk_record *record, uint32_t i, wk_floats *floats);

#endif
