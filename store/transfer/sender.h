/*
 * What send.c, which chooses the commits, shares with send_tables.c, which writes their changes.
 */
#ifndef STORE_TRANSFER_SENDER_H
#define STORE_TRANSFER_SENDER_H

#include "store/transfer/transfer.h"

typedef struct st_sender {
    st_graph *graph;
    pf_output *out;
    bool sends_files;
    bool may_restore; /* a property that the commit adds may have a column in the receiver's files */
    pf_buffer scratch;
    /* The commit that is being sent, and the states around it. `from` is NULL if the commit is whole. */
    const st_record *record; /* NULL for a push */
    uint32_t index;
    const st_commit *commit;
    st_snapshot *from, *to;
} st_sender;

sluice_status st_sender_put_document(st_sender *sender, const char *name, const st_field *fields, const void *value,
                                     sluice_error *err);
sluice_status st_sender_put_tables(st_sender *sender, sluice_error *err);

#endif
