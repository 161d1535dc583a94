/*
 * Inside of stage G: the writes that one publisher decides, as one generation. They are its own write and, if it leads
 * a commit queue (coord/queue/combine.h), those of its members.
 */
#ifndef COORD_STAGES_PUBLISH_H
#define COORD_STAGES_PUBLISH_H

#include "coord/stages/run.h"

typedef struct co_answer { /* what became of one write */
    sluice_status status;  /* with `error`, when it failed by itself or with its generation */
    co_finding finding;    /* of arbitration; CO_HOLDS once the append was tried */
    co_found found;
    bool tried; /* the append of its generation was */
    st_append_outcome outcome;
    uint64_t generation;
    uint32_t index;
    sluice_error *error; /* NULL: not wanted */
} co_answer;

typedef struct co_member {
    co_run *run; /* its claim advances, and its delta is bound */
    bool again;  /* not answered: it is to be asked about once more, in another generation */
    co_answer answer;
} co_member;

/* Under the branch's publish lock: arbitrates each member, also against those before it, and appends one generation of
 * those that hold. Afterwards each is answered, or `again`. A failure is the publisher's own: then no member is
 * answered and nothing was appended. *ret_block: a block of row ids is needed first. */
sluice_status co_publish_members(co_run *run, co_member *members, uint32_t count, bool *ret_block, sluice_error *err);
/* For a member whose append was tried. */
co_receipt co_receipt_of(const co_run *run, const co_answer *answer);

#endif
