/*
 * The result of a merge in the library's types (op_call.merge), instead of a document.
 */
#ifndef OPS_WRITE_MERGE_H
#define OPS_WRITE_MERGE_H

#include <sluice/manage.h>

typedef struct op_merge_sink {
    sluice_merge_receipt *summary; /* zeroed; the operation sets all but `receipt`, which is op_call.receipt */
    sluice_conflict_fn *each;      /* called when the merge is over; may be NULL */
    void *context;
} op_merge_sink;

#endif
