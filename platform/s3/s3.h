/*
 * The objects port on an S3-compatible server. docs/guides/s3.md lists the settings.
 */
#ifndef PLATFORM_S3_S3_H
#define PLATFORM_S3_S3_H

#include "platform/s3/objects.h"

bool pf_is_s3_url(const char *text); /* it begins with "s3://" */
/* After `path` was not found locally: if it begins like S3:// or s3a://, replaces the hint with the right spelling. */
void pf_s3_hint_scheme(const char *path, sluice_error *err);

/* `url` is s3://BUCKET or s3://BUCKET/PREFIX; keys are below "PREFIX/". Reads the settings, obtains credentials,
 * and sends nothing to the store. USAGE for a malformed address or setting, PERMISSION without credentials. */
sluice_status pf_s3_open(const char *url, pf_objects **ret_objects, sluice_error *err);

/* For a process of one thread. The handles that it opens next take their credentials from this profile alone, and its
 * settings outrank the variables. Open handles keep theirs. The name is borrowed; NULL restores the default. */
void pf_s3_use_profile(const char *profile);
/* Checks the address and the settings as pf_s3_open does, but obtains no credentials. `profile` is as in
 * pf_s3_use_profile. */
sluice_status pf_s3_check(const char *url, const char *profile, sluice_error *err);

/* The endpoint, bucket and prefix as one URL without secrets, for naming a cache. Valid until the handle is closed. */
const char *pf_s3_location(const pf_objects *objects);
/* A hash of the bucket and prefix, which is the same at every endpoint; 0 for another backend. */
uint64_t pf_s3_address_hash(const pf_objects *objects);
/* A hash of the handle's current credentials; 0 for another backend. */
uint64_t pf_s3_credentials_hash(const pf_objects *objects);

#endif
