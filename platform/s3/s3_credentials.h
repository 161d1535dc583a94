/*
 * Settings and credentials of the S3 backend. Private to platform/s3.
 *
 * s3_profile.c             variables and profile files
 * s3_credentials.c         the order of the sources, and renewal
 * s3_credential_process.c  a profile's command
 * s3_credential_service.c  web identity, container and instance credentials
 * credential_agent.c       all of that on behalf of a confined process
 *
 * Errors name a setting, never its value. Their messages follow store_failure.h.
 */
#ifndef PLATFORM_S3_S3_CREDENTIALS_H
#define PLATFORM_S3_S3_CREDENTIALS_H

#include "platform/buffer.h"
#include <limits.h>

#define PF_S3_FILE_MAX   (4 << 20)
#define PF_S3_PROCESS_MS 120000

/* ---- s3_profile.c ---- */

typedef struct pf_s3_profile {
    /* Key and value, each with its zero; the first of a key counts. A nested key is "GROUP.KEY", and one of the
     * profile's services section "services.GROUP.KEY". */
    pf_buffer pairs;
    size_t config_start; /* the pairs before it are from the credentials file */
    bool assigned;       /* to a hosted graph: it outranks the variables, and no credentials come from them */
} pf_s3_profile;

/* `assigned` is a profile's name, or NULL for the one that the variables choose. The caller frees `pairs`, also after an
 * error. */
sluice_status pf_s3_profile_read(const char *assigned, pf_s3_profile *ret_profile, sluice_error *err);
/* For a process of one thread. From here on no file is read: every profile is this one, with only the keys that begin
 * with one of `kept`, which ends with NULL. */
void pf_s3_profile_freeze(const char *assigned, const char *const *kept);
/* Expands variables, "~" and "~USER". False if there is no such file. */
bool pf_s3_find_file(const char *given, char ret_path[PATH_MAX]);

/* These return NULL for an empty value. */
const char *pf_s3_variable(const char *name);
const char *pf_s3_profile_value(const pf_s3_profile *profile, const char *key);
/* Only from the first file that has an access key id. */
const char *pf_s3_profile_credential(const pf_s3_profile *profile, const char *key);
/* The first or second variable, or the key. `second` may be NULL. */
const char *pf_s3_setting(const pf_s3_profile *profile, const char *first, const char *second, const char *key);
/* `variable` and `services_key` are those of one service. NULL: Amazon's. */
const char *pf_s3_endpoint(const pf_s3_profile *profile, const char *variable, const char *services_key);

bool pf_s3_is_true(const char *text);      /* may be NULL */
bool pf_s3_is_printable(const char *text); /* ASCII without spaces */
bool pf_s3_is_region(const char *text);
bool pf_s3_is_url(const char *text);                      /* http or https, with a host and no password */
bool pf_s3_parse_time(const char *text, int64_t *ret_us); /* RFC 3339 */

/* ---- s3_credentials.c ---- */

typedef struct pf_s3_credentials {
    char key_id[256]; /* empty: requests are not signed */
    char secret[1024];
    char token[16384];            /* may be empty */
    int64_t renew_us, expires_us; /* wall times */
    uint64_t fingerprint;         /* of the three texts; 0 before the first renewal */
} pf_s3_credentials;

/* Replaces them if they are due, or if the store has `denied` them. Keys that are neither denied nor expired outlast a
 * failure to replace them. */
sluice_status pf_s3_credentials_renew(pf_s3_credentials *credentials, const char *assigned, bool denied,
                                      sluice_error *err);
/* Asks the first source that is configured. `denied` is a fingerprint that must not be answered from memory, or 0. */
sluice_status pf_s3_credentials_obtain(const char *assigned, uint64_t denied, pf_s3_credentials *ret_credentials,
                                       sluice_error *err);
/* Can they differ from one call to the next? */
bool pf_s3_credentials_can_change(const char *assigned);
/* For a source: checks and copies its answer. `token` and `expiration` may be NULL. */
sluice_status pf_s3_credentials_set(pf_s3_credentials *ret_credentials, const char *source, const char *key_id,
                                    const char *secret, const char *token, const char *expiration, sluice_error *err);
/* A setting that chooses or describes a source: the variable, unless the profile is assigned, or else the key. */
const char *pf_s3_source_setting(const pf_s3_profile *profile, const char *variable, const char *key);

/* ---- the sources ---- */

typedef sluice_status pf_s3_source_fn(const pf_s3_profile *profile, pf_s3_credentials *ret_credentials,
                                      sluice_error *err);
pf_s3_source_fn pf_s3_ask_process, pf_s3_ask_web_identity, pf_s3_ask_container, pf_s3_ask_instance;

/* ---- credential_agent.c ---- */

bool pf_s3_has_agent(void);
sluice_status pf_s3_ask_agent(uint64_t denied, pf_s3_credentials *ret_credentials, sluice_error *err); /* as obtain */

#endif
