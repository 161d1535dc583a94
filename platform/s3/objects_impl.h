/*
 * What a backend of the objects port implements. Its handle begins with a zeroed pf_objects whose `methods` are set.
 * A backend tries each request once; objects.c decides what to repeat and what the outcome is.
 */
#ifndef PLATFORM_S3_OBJECTS_IMPL_H
#define PLATFORM_S3_OBJECTS_IMPL_H

#include "platform/s3/objects.h"
#include "platform/s3/store_failure.h"

typedef enum pf_object_reply {
    PF_REPLY_NONE, /* not tried */
    PF_REPLY_DONE, /* the backend has set the request's size and etag */
    PF_REPLY_MISSING,
    PF_REPLY_REFUSED, /* the condition was false */
    PF_REPLY_BUSY,    /* transient, and certainly without effect: no connection, for example */
    PF_REPLY_LOST     /* transient, and it may take effect: a timeout or a server error, for example */
} pf_object_reply;

typedef struct pf_object_try {
    pf_object_request *request;
    pf_object_reply reply;
    bool in_doubt; /* some try may have taken effect unseen; a backend that resends by itself sets it */
    unsigned failures;
} pf_object_try;

typedef struct pf_object_page {
    pf_buffer token; /* where to continue, as text with its zero; empty before the first page and after the last */
    pf_object_fn *each;
    void *context;
    unsigned failures;     /* of the earlier tries of this page */
    pf_object_reply reply; /* DONE; or BUSY or LOST, with `each` not called and `token` unchanged */
} pf_object_page;

/* `exchange` may leave requests untried once another has failed; they get their turn in the next round.
 * `exchange` and `list` return an error only if trying again is useless. With a BUSY or LOST reply they return OK and
 * describe the failure in `err`, which is never NULL. */
typedef struct pf_objects_methods {
    sluice_status (*exchange)(pf_objects *objects, pf_object_try *tries, size_t count, sluice_error *err);
    sluice_status (*list)(pf_objects *objects, const char *prefix, pf_object_page *page, sluice_error *err);
    void (*close)(pf_objects *objects); /* frees the handle */
} pf_objects_methods;

struct pf_objects {
    const pf_objects_methods *methods;
    unsigned max_tries; /* of one request; 0 is the default */
    pf_object_counts counts;
    pf_objects_waiting_fn *proceed;
    void *proceed_context;
};

static inline bool pf_reply_is_transient(pf_object_reply reply)
{
    return reply == PF_REPLY_BUSY || reply == PF_REPLY_LOST;
}

/* For a backend that needs several requests for one. `failures` counts the failed tries of a request. */
bool pf_objects_may_retry(const pf_objects *objects, unsigned failures);
sluice_status pf_objects_pause(pf_objects *objects, unsigned failures, sluice_error *err);

/* A PUT's source and a GET's target, whichever kind they are. A GET writes in order, from offset 0. */
sluice_status pf_object_read(const pf_object_request *request, uint64_t offset, void *bytes, size_t length,
                             sluice_error *err);
sluice_status pf_object_write(const pf_object_request *request, uint64_t offset, const void *bytes, size_t length,
                              sluice_error *err);

#endif
