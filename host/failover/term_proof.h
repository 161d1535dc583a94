/*
 * The question by which a host asks a peer for its term, and the answer. Both travel as HTTP on the peer's Bolt port:
 *
 *   GET /term/CHALLENGE      64 random hex digits
 *   TERM OWNER PROOF         two decimal numbers and 64 hex digits
 *
 * PROOF is an HMAC of the other three. Its key is derived from the destination of the copy, and from the random id of the
 * host's directory, which is stored only in the copy and in the directories of its hosts. So an answer counts only for one
 * question and one copy, and needs no trusted connection. No credential or token is involved.
 */
#ifndef HOST_FAILOVER_TERM_PROOF_H
#define HOST_FAILOVER_TERM_PROOF_H

#include "host/base/host.h"

#define HOST_TERM_PATH         "/term/"
#define HOST_TERM_ANSWER_BYTES 128u
#define HOST_OWNER_IS_SENDER   0u /* as OWNER: the answer comes from the primary */

typedef struct host_term_answer {
    uint64_t term;
    uint64_t owner; /* of that term, by host_term_owner_tag */
} host_term_answer;

pf_sha256 host_term_key(const pf_id *directory, const char *destination);
uint64_t host_term_owner_tag(const pf_id *owner); /* never HOST_OWNER_IS_SENDER */

/* Only the supervisor posts. A reader that it overtakes gets an invalid proof, or an owner that is newer than the term. */
void host_term_post(host_term_notice *notice, const pf_sha256 *key, host_term_answer answer);
/* NOT_FOUND if the host knows no term. */
sluice_status host_term_prove(const host_term_notice *notice, const pf_sha256 *challenge,
                              char ret_text[HOST_TERM_ANSWER_BYTES], sluice_error *err);
/* PERMISSION unless `text` answers this challenge under this key. */
sluice_status host_term_verify(const pf_sha256 *key, const pf_sha256 *challenge, const char *text,
                               host_term_answer *ret_answer, sluice_error *err);

#endif
