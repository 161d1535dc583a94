/*
 * Reasons: the values by which code distinguishes errors that share a status. No code decides by an error's wording.
 *
 * An error has at most one reason, set where the error arises. pf_fail resets it; pf_hint, pf_details and copying the
 * struct keep it. sluice_error cannot grow, and programs may compare its details byte for byte, so the reason is
 * kept in a byte of `details` that the JSON never reaches. Only names are stable: numbers do not leave a build.
 *
 * docs/reference/errors.md defines each reason. Do not include this file from a widely used header.
 */
#ifndef PLATFORM_REASON_H
#define PLATFORM_REASON_H

#include "platform/fail.h"

#define PF_REASONS(X)                                                                                                  \
    X(NO_MEMORY, "no_memory")                                                                                          \
    X(MEMORY_LIMIT, "memory_limit")                                                                                    \
    X(HOST_MEMORY_LIMIT, "host_memory_limit")                                                                          \
    X(TIME_LIMIT, "time_limit")                                                                                        \
    X(STALE_INPUT, "stale_input")                                                                                      \
    X(NO_GRAPH, "no_graph")                                                                                            \
    X(NEWER_FORMAT, "newer_format")                                                                                    \
    X(NO_BRANCH, "no_branch")                                                                                          \
    X(NO_COMMIT, "no_commit")                                                                                          \
    X(UNQUOTED_VALUE, "unquoted_value")                                                                                \
    X(NO_KEYS, "no_keys")                                                                                              \
    X(NO_PATH, "no_path")                                                                                              \
    X(NO_ATTEMPT_FILE, "no_attempt_file")                                                                              \
    X(READ_ONLY, "read_only")                                                                                          \
    X(WIDE_NUMBER, "wide_number")                                                                                      \
    X(DEFAULT_BRANCH_DENIED, "default_branch_denied")                                                                  \
    X(NOT_JSON_LINES, "not_json_lines")                                                                                \
    X(BAD_ROW, "bad_row")                                                                                              \
    X(KEY_EXISTS, "key_exists")                                                                                        \
    X(NO_ENDPOINT, "no_endpoint")                                                                                      \
    X(MAX_DELETED, "max_deleted")                                                                                      \
    X(UNFIT_PROPERTY, "unfit_property")                                                                                \
    X(STRICT, "strict")                                                                                                \
    X(VALIDATION, "validation")                                                                                        \
    X(STORE_REQUEST, "store_request")                                                                                  \
    X(STORE_SETUP, "store_setup")                                                                                      \
    X(CLOCK_SKEW, "clock_skew")                                                                                        \
    X(HOST_REQUEST, "host_request")                                                                                    \
    X(OTHER_OWNER, "other_owner")                                                                                      \
    X(LEASE_LOST, "lease_lost")                                                                                        \
    X(RESERVED, "reserved")                                                                                            \
    X(HOST_DEGRADED, "host_degraded")                                                                                  \
    X(RESPONSE_LOST, "response_lost")                                                                                  \
    X(OUTPUT_INCOMPLETE, "output_incomplete")

typedef enum pf_reason {
    PF_REASON_NONE,
#define PF_REASON_ENUM(constant, name) PF_REASON_##constant,
    PF_REASONS(PF_REASON_ENUM)
#undef PF_REASON_ENUM
} pf_reason;

/* The room for the JSON in `details`, with its NUL. The reason follows it, and then a last NUL. */
#define PF_DETAILS_BYTES (sizeof(((sluice_error *)0)->details) - 2)

/* Replaces the reason of an error that is being returned; no effect when err is NULL. */
void pf_set_reason(sluice_error *err, pf_reason reason);
/* NONE for NULL, and for an error whose code is SLUICE_OK. */
pf_reason pf_reason_of(const sluice_error *error);

static inline bool pf_error_is(const sluice_error *error, pf_reason reason)
{
    return error && pf_reason_of(error) == reason;
}

/* Sets the reason of the error that has `status`. Returns `status`. */
static inline sluice_status pf_with_reason(sluice_status status, pf_reason reason, sluice_error *err)
{
    pf_set_reason(err, reason);
    return status;
}

#define pf_fail_for(err, code, reason, ...) pf_with_reason(pf_fail((err), (code), __VA_ARGS__), (reason), (err))
#define pf_fail_private_for(err, code, reason, ...)                                                                    \
    pf_with_reason(pf_fail_private((err), (code), __VA_ARGS__), (reason), (err))

/* Static storage; NULL for NONE. */
const char *pf_reason_name(pf_reason reason);
/* NONE for an unknown name, such as one from a newer host. */
pf_reason pf_reason_named(const char *name);

/* Whether the details have the member `name` with `value`, which is given without quotes; NULL: any value. A fact that
 * the details state needs no reason. Details are flat, and have neither spaces nor escapes. `error` may be NULL. */
bool pf_has_detail(const sluice_error *error, const char *name, const char *value);
/* The value of such a member, without quotes and not terminated; NULL if there is none. */
const char *pf_detail(const sluice_error *error, const char *name, size_t *ret_length);

/* CORRUPT, with the detail "file". The message is `path`, which is relative to the graph, and then the text. */
void pf_blame_file(sluice_error *err, const char *path, const char *fmt, ...) PF_PRINTF(3, 4);
#define pf_fail_file(err, path, ...) (pf_blame_file((err), (path), __VA_ARGS__), SLUICE_CORRUPT)

#endif
