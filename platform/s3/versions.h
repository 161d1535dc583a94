/*
 * Old versions in a versioned bucket, where a PUT keeps the previous content and a DELETE only adds a marker.
 */
#ifndef PLATFORM_S3_VERSIONS_H
#define PLATFORM_S3_VERSIONS_H

#include "platform/s3/objects.h"

typedef enum pf_key_kind {
    PF_KEY_FOREIGN, /* its versions are left alone */
    PF_KEY_IMMUTABLE,
    PF_KEY_MUTABLE /* it may be replaced at any time */
} pf_key_kind;

typedef struct pf_versions_options {
    const char *prefix; /* below the handle's */
    pf_key_kind (*classify)(const char *key);
    bool dry_run;      /* counts as if nothing were refused */
    bool infers_locks; /* from refusals alone; else only within the bucket's default retention */
    bool reuses_keys;  /* a deleted immutable object may be uploaded again meanwhile */
} pf_versions_options;

typedef struct pf_versions_report {
    uint64_t deleted; /* old versions, without delete markers */
    uint64_t kept;    /* those that could not be deleted */
    bool unlisted;    /* the bucket has versions, but refuses to list them */
    bool refused;     /* it has refused that or a deletion */
    bool unversioned; /* it never had versions */
} pf_versions_report;

/* Deletes noncurrent versions and delete markers, and adds to the report. No current object changes, wherever this
 * stops and however late a request arrives. A refusal is reported, not an error. Costs one request in a bucket that
 * never had versions. */
sluice_status pf_objects_delete_versions(pf_objects *objects, const pf_versions_options *options,
                                         pf_versions_report *report, sluice_error *err);

#endif
