/*
 * The parts of the S3 backend: settings (s3_settings.c), credentials (s3_credentials.h), HTTP calls (s3_call.c), their
 * signatures (s3_sign.c) and XML replies (s3_xml.c), old versions (s3_versions.c), and the port's methods (s3.c).
 */
#ifndef PLATFORM_S3_S3_IMPL_H
#define PLATFORM_S3_S3_IMPL_H

#include "platform/arena.h"
#include "platform/net/libcurl.h"
#include "platform/s3/objects_impl.h"
#include "platform/s3/s3_credentials.h"
#include "platform/s3/s3_stall.h"
#include <sys/types.h>

typedef enum pf_s3_etag_form { PF_S3_ETAG_UNKNOWN, PF_S3_ETAG_QUOTED, PF_S3_ETAG_BARE } pf_s3_etag_form;

/* Which of Amazon's endpoints for a region. */
typedef struct pf_s3_variant {
    bool fips, dual_stack, accelerate, path_style;
} pf_s3_variant;

typedef struct pf_s3 {
    pf_objects port;
    char *bucket_url; /* without a final slash */
    char *bucket, *prefix, *location;
    char region[64];     /* the configured one, until the server names another */
    bool has_own_server; /* else `bucket_url` is Amazon's for the region */
    pf_s3_variant variant;
    char *authorities; /* or NULL */
    char *profile;     /* of pf_s3_use_profile, or NULL */
    uint64_t part_bytes;
    pf_s3_credentials credentials;
    pf_s3_stalls stalls;

    char server[16];           /* as it last named itself */
    bool lacks_crc;            /* it has failed to check a CRC-32C */
    bool has_versions;         /* it has named an object's version */
    pf_s3_etag_form etag_form; /* that it has accepted in If-Match */

    pf_curl curl;
    CURLM *multi; /* holds the connections; NULL before the first call */
    pid_t owner;  /* the process that made `multi` */
    struct curl_slist *addresses;
    pf_deadline addresses_expire;
} pf_s3;

/* ---- s3_settings.c ---- */

/* Sets the region, URL, authorities and limits of a handle that has its bucket. */
sluice_status pf_s3_configure(pf_s3 *s3, sluice_error *err);
sluice_status pf_s3_set_region(pf_s3 *s3, const char *region, sluice_error *err); /* a valid one */
/* The URL lives in the profile, the environment or the arena. */
sluice_status pf_s3_sts_url(const pf_s3_profile *profile, pf_arena *arena, const char **ret_url, sluice_error *err);

/* ---- s3.c ---- */

bool pf_objects_is_s3(const pf_objects *objects);
void pf_s3_decode_key(char *key); /* of a listing, in place */

/* ---- s3_sign.c ---- */

#define PF_S3_HEADERS_MAX 12
typedef struct pf_s3_header {
    const char *name, *value;
} pf_s3_header;
typedef struct pf_s3_headers {
    pf_s3_header items[PF_S3_HEADERS_MAX];
    size_t count;
    pf_arena arena; /* holds the values; the caller frees it */
} pf_s3_headers;

/* The name is a literal in lower case. The value is copied; it has no spaces at its ends or next to each other. */
sluice_status pf_s3_header_add(pf_s3_headers *headers, const char *name, const char *value, sluice_error *err);
/* Adds the host, the time, the session token and a signature over all headers. The URL has a path. Adds
 * nothing for anonymous access. */
sluice_status pf_s3_sign(const pf_s3 *s3, const char *method, const char *url, pf_s3_headers *headers,
                         sluice_error *err);

/* ---- s3_call.c ---- */

typedef struct pf_s3_call {
    const char *method;
    const char *query;          /* encoded and sorted by name, as the signature needs it; or NULL */
    pf_object_request *request; /* the key (NULL: the bucket), conditions, and the body to send or receive */
    uint64_t body_offset;       /* of the request's source */
    bool may_be_denied;         /* a denial is the reply PF_REPLY_REFUSED, and the other calls go on */
    unsigned failures;          /* of its earlier tries */

    pf_object_reply reply;
    bool in_doubt;
    pf_buffer response; /* unless it is an object's content; the caller frees it */
} pf_s3_call;

/* Tries the calls that have no final reply yet, in parallel, under the rules of pf_objects_methods. */
sluice_status pf_s3_perform(pf_s3 *s3, pf_s3_call *calls, size_t count, sluice_error *err);
/* Repeats the calls until each has its final reply. */
sluice_status pf_s3_perform_all(pf_s3 *s3, pf_s3_call *calls, size_t count, sluice_error *err);
bool pf_s3_is_transient_code(const char *code); /* of an error reply with any status */
void pf_s3_disconnect(pf_s3 *s3);
/* Appends percent-encoded text. The buffer is then also a C string. */
sluice_status pf_s3_encode(pf_buffer *url, const char *text, bool keep_slashes, sluice_error *err);

/* ---- s3_xml.c ---- */

/* Called at the end of each element, with its path from the root ("Error/Code") and the text of a leaf. */
typedef sluice_status pf_s3_element_fn(void *context, const char *path, const char *text, sluice_error *err);
/* IO if the document is malformed or truncated. */
sluice_status pf_s3_xml_walk(const pf_buffer *document, pf_s3_element_fn *each, void *context, sluice_error *err);
/* The text of one element; false if it is missing or too long, or the document is malformed. */
bool pf_s3_xml_find(const pf_buffer *document, const char *path, char *ret_text, size_t size);
/* An error's code, which is safe to report; empty if there is none, or it is not a single word. */
#define PF_S3_CODE_BYTES 64
void pf_s3_xml_code(const pf_buffer *document, const char *path, char ret_code[PF_S3_CODE_BYTES]);

#endif
