/*
 * Parts that generation manifests and opening manifests share: places of state pages, skip pointers, lists of
 * attachments.
 */
#ifndef STORE_STATE_MANIFEST_PARTS_H
#define STORE_STATE_MANIFEST_PARTS_H

#include "store/state/manifest.h"

extern const st_field st_state_page_fields[], st_skip_fields[];
extern const st_field st_attachments_fields[]; /* st_attachments */
/* Members of an st_commit that manifests and deltas share: id, operation and request; kind to minted; merged to the
 * counts. */
extern const st_field st_commit_id_fields[], st_commit_origin_fields[], st_commit_effect_fields[];

/* CORRUPT unless these are the skip pointers of generation `number`. */
sluice_status st_skips_check(uint64_t number, const st_skip *skips, uint32_t count, sluice_error *err);
/* The skips of generation `number` + 1, whose parent (`number`, `digest`) has `skips`. */
sluice_status st_skips_next(uint64_t number, const pf_sha256 *digest, const st_skip *skips, uint32_t count,
                            st_skip **ret_skips, uint32_t *ret_count, sluice_error *err);
void st_commit_free(st_commit *commit);
/* The generation that skip pointer k of generation n names: the greatest multiple of 2^k below n. */
uint64_t st_skip_number(uint64_t n, uint32_t k);

#endif
