/*
 * Decoded documents as the bytes that they are in memory, between processes of one build: what a pool's region carries
 * (offers to a publisher, news of what was published). Never on disk.
 *
 * One walk serves both ways. Writing appends each piece of memory that a document points to behind the document's own
 * bytes; reading puts a copy of it in the pointer's place. Who reads has checked the bytes as a whole (XXH3-128, made
 * by who wrote them), so a length that does not fit is an error of ours; nothing is read beyond the end all the same,
 * and what was read until then can be freed: every pointer is visited, and is NULL, with nothing to count, from the
 * first failure on.
 */
#ifndef STORE_STATE_WIRE_H
#define STORE_STATE_WIRE_H

#include "store/state/state.h"

typedef struct st_wire {
    pf_buffer *into;           /* writing; NULL: reading ... */
    const uint8_t *at, *end;   /* ... from here */
    st_shared_bytes *in_place; /* what is read points into these; NULL: it is copied */
    sluice_status status;      /* the first failure */
} st_wire;

st_wire st_wire_writer(pf_buffer *into);
st_wire st_wire_reader(const void *bytes, size_t length);
/* Reads without copying: pointers inside the bytes are made to point into them. What is read so is never freed piece by
 * piece, and is good as long as they are. */
st_wire st_wire_reader_in_place(st_shared_bytes *shared);
/* What became of the walk. */
sluice_status st_wire_end(const st_wire *wire, sluice_error *err);

/* Bytes in place: of a struct, before what it points to. */
void st_wire_value(st_wire *wire, void *value, size_t size);
/* Writing: gives `items` back. Reading: a copy (malloc'd, also of none), or their place. NULL after a failure. */
void *st_wire_items(st_wire *wire, void *items, uint64_t count, size_t size);
#define ST_WIRE_ARRAY(wire, items, count)                                                                              \
    do {                                                                                                               \
        (items) = st_wire_items(wire, items, count, sizeof *(items));                                                  \
        if (!(items))                                                                                                  \
            (count) = 0;                                                                                               \
    } while (0)

/* What a document points to, once its own bytes are there. */
void st_wire_edit(st_wire *wire, st_edit *edit);
void st_wire_change(st_wire *wire, st_change *change);
void st_wire_changes(st_wire *wire, st_changes *changes);
void st_wire_commit(st_wire *wire, st_commit *commit);
/* Without folds. */
void st_wire_delta(st_wire *wire, st_delta *delta);
void st_wire_generation(st_wire *wire, st_generation *generation);
/* Without its schema, which the reader finds by its identity. */
void st_wire_view(st_wire *wire, st_view *view);

#endif
