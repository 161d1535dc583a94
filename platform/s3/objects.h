/*
 * The objects port: named, immutable byte strings below one prefix of an object store. The S3 backend (s3.h) and the
 * simulated store of the tests implement objects_impl.h; retries and paging are here, for both.
 *
 * Keys are relative to the prefix. A stored object is durable, complete and visible to every later GET and listing.
 *
 * A request that fails transiently is sent again, a bounded number of times, after a random pause. A PUT or DELETE
 * whose reply was lost may take effect at any later time, also after the call has returned. No error contains a secret.
 *
 * A handle is not thread-safe. It runs no thread, and may be used in a forked child, which makes its own connections.
 */
#ifndef PLATFORM_S3_OBJECTS_H
#define PLATFORM_S3_OBJECTS_H

#include "platform/buffer.h"
#include "platform/volume/volume.h"

#define PF_ETAG_BYTES 128

typedef struct pf_objects pf_objects;

typedef enum pf_object_verb { PF_OBJECT_GET, PF_OBJECT_HEAD, PF_OBJECT_PUT, PF_OBJECT_DELETE } pf_object_verb;

typedef enum pf_object_outcome {
    PF_OBJECT_FAILED,  /* not sent, or every try was refused; the call returns an error */
    PF_OBJECT_DONE,    /* also a DELETE of a missing object */
    PF_OBJECT_MISSING, /* GET, HEAD: no such object */
    PF_OBJECT_REFUSED, /* the condition was false, and this client sent the request once. A proxy may have repeated it. */
    PF_OBJECT_UNKNOWN /* a conditional PUT that may have taken effect, or still may: read the object to find out */
} pf_object_outcome;

/* Bytes that are neither in memory nor in a volume. Both calls transfer exactly `length` bytes, and may be repeated. */
typedef struct pf_object_stream {
    void *context;
    sluice_status (*read)(void *context, uint64_t offset, void *bytes, size_t length, sluice_error *err);
    sluice_status (*write)(void *context, uint64_t offset, const void *bytes, size_t length, sluice_error *err);
} pf_object_stream;

typedef struct pf_object_request {
    pf_object_verb verb;
    const char *key;
    /* A PUT sends the first `length` bytes of `bytes`, `file` or `stream`. A GET replaces the content of `buffer`, or
     * writes to `file` (not synced) or `stream` from position 0. */
    const void *bytes;
    pf_buffer *buffer;
    pf_file *file;
    const pf_object_stream *stream;
    uint64_t offset, length; /* GET: a range, clipped to the object; length 0 is the entire object */
    const char *if_match;    /* PUT, GET: only if the object has this ETag. Some servers create a missing object. */
    bool if_absent;          /* PUT: only if there is no such object */

    /* Set by the call */
    pf_object_outcome outcome;
    uint64_t size;            /* GET: bytes received; HEAD: of the object */
    char etag[PF_ETAG_BYTES]; /* GET, HEAD, PUT: opaque, for if_match */
} pf_object_request;

/* Runs the requests in parallel, in any order. MISSING, REFUSED and UNKNOWN are outcomes, not errors. Errors:
 * PERMISSION (credentials), NOT_FOUND (the bucket), IO (unreachable, or retries exhausted), CANCELLED, or that of a
 * file or stream. After an error some requests may have run; each outcome is still set. */
sluice_status pf_objects_run(pf_objects *objects, pf_object_request *requests, size_t count, sluice_error *err);

/* Single requests. */
sluice_status pf_objects_put(pf_objects *objects, const char *key, const void *bytes, size_t length, sluice_error *err);
sluice_status pf_objects_delete(pf_objects *objects, const char *key, sluice_error *err);

typedef struct pf_object_entry {
    const char *key; /* valid during the callback */
    uint64_t size;
    int64_t modified_us; /* by the server's clock; may be rounded to seconds */
    const char *etag;
} pf_object_entry;

/* Every object whose key begins with `prefix`, in byte order, once. Objects made or deleted meanwhile may or may not
 * appear. An error of `each` ends the listing and is returned; `each` may use the handle. */
typedef sluice_status pf_object_fn(void *context, const pf_object_entry *entry, sluice_error *err);
sluice_status pf_objects_list(pf_objects *objects, const char *prefix, pf_object_fn *each, void *context,
                              sluice_error *err);

/* What this handle has sent, for tests. An upload in parts counts once; `tries` includes `retries`. */
typedef struct pf_object_counts {
    uint64_t tries, retries;
} pf_object_counts;
pf_object_counts pf_objects_counts(const pf_objects *objects);

/* `proceed` is called at least once a second while a call waits, and must not use this handle. Its error ends the call. */
typedef sluice_status pf_objects_waiting_fn(void *context, sluice_error *err);
void pf_objects_while_waiting(pf_objects *objects, pf_objects_waiting_fn *proceed, void *context);

void pf_objects_close(pf_objects *objects); /* NULL allowed */

#endif
