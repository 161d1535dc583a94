/*
 * The inside of a row set, shared by row_set.c (operations) and deletion.c (files).
 */
#ifndef STORE_FRAGMENT_ROW_SET_H
#define STORE_FRAGMENT_ROW_SET_H

#include "store/fragment/container.h"
#include "store/fragment/deletion.h"

struct st_row_set {
    st_container *containers; /* ascending by key; none is empty */
    size_t count, capacity;
    uint64_t rows;
};

/* Appends a container that has rows after all others; takes it over, also when it fails. */
sluice_status st_row_set_push(st_row_set *set, st_container container, sluice_error *err);

#endif
