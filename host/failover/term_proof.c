/* See host/failover/term_proof.h. */
#include "host/failover/term_proof.h"
#include "platform/hmac.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_WORDS (sizeof(pf_sha256) / sizeof(uint64_t))

/* A directory that was restored from a copy has that copy's id, also if it then writes to another destination. */
pf_sha256 host_term_key(const pf_id *directory, const char *destination)
{
    size_t length = strlen(destination);
    while (length > 0 && destination[length - 1] == '/')
        length--;
    const struct {
        pf_id directory;
        pf_sha256 destination;
    } parts = {*directory, pf_sha256_of(destination, length)};
    return pf_sha256_of(&parts, sizeof parts);
}

uint64_t host_term_owner_tag(const pf_id *owner)
{
    return pf_xxh64_of(owner, sizeof *owner) | 1;
}

void host_term_post(host_term_notice *notice, const pf_sha256 *key, host_term_answer answer)
{
    uint64_t words[KEY_WORDS];
    memcpy(words, key, sizeof words);
    for (size_t i = 0; i < KEY_WORDS; i++)
        notice->key[i] = words[i];
    notice->owner = answer.owner;
    notice->term = answer.term;
}

static sluice_status format_answer(const pf_sha256 *key, const pf_sha256 *challenge, host_term_answer answer,
                                   char ret_text[HOST_TERM_ANSWER_BYTES], sluice_error *err)
{
    char digits[PF_SHA256_TEXT], claim[2 * HOST_TERM_ANSWER_BYTES];
    pf_sha256 proof;
    pf_sha256_text(challenge, digits);
    (void)snprintf(claim, sizeof claim, "sluice-term/1 %s %" PRIu64 " %" PRIu64, digits, answer.term, answer.owner);
    PF_TRY(pf_hmac(key, sizeof *key, claim, &proof, err));
    pf_sha256_text(&proof, digits);
    (void)snprintf(ret_text, HOST_TERM_ANSWER_BYTES, "%" PRIu64 " %" PRIu64 " %s\n", answer.term, answer.owner, digits);
    return SLUICE_OK;
}

sluice_status host_term_prove(const host_term_notice *notice, const pf_sha256 *challenge,
                              char ret_text[HOST_TERM_ANSWER_BYTES], sluice_error *err)
{
    host_term_answer answer = {.term = notice->term};
    uint64_t words[KEY_WORDS];
    pf_sha256 key;
    if (answer.term == 0)
        return pf_fail(err, SLUICE_NOT_FOUND, "this host has not read a term from its copy");
    answer.owner = notice->owner;
    for (size_t i = 0; i < KEY_WORDS; i++)
        words[i] = notice->key[i];
    memcpy(&key, words, sizeof key);
    return format_answer(&key, challenge, answer, ret_text, err);
}

/* Any malformed number fails the comparison. Each challenge is used once, so the time of that reveals nothing. */
sluice_status host_term_verify(const pf_sha256 *key, const pf_sha256 *challenge, const char *text,
                               host_term_answer *ret_answer, sluice_error *err)
{
    char expected[HOST_TERM_ANSWER_BYTES], *rest = NULL;
    host_term_answer answer = {.term = strtoull(text, &rest, 10)};
    answer.owner = strtoull(rest, NULL, 10);
    PF_TRY(format_answer(key, challenge, answer, expected, err));
    if (strcmp(text, expected) != 0)
        return pf_fail(err, SLUICE_PERMISSION, "the peer's answer is not from a host of this copy");
    *ret_answer = answer;
    return SLUICE_OK;
}
