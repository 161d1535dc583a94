/*
 * Identities. A pf_id is a UUID in its 16 wire bytes; text form is the canonical lower-case 36 characters.
 * Commit and operation ids are UUIDv7 (RFC 9562): our milliseconds in the first 48 bits, random bits from
 * platform/clock.h behind (so that a simulation owns them); libuuid reads and writes the text form.
 */
#ifndef PLATFORM_IDS_H
#define PLATFORM_IDS_H

#include <stdint.h>

typedef struct pf_id {
    uint8_t bytes[16];
} pf_id;
#define PF_ID_TEXT 37 /* with the terminating zero */

typedef struct pf_id_pool { /* random bits drawn ahead; zeroed at first */
    pf_id random[32];
    unsigned left;
} pf_id_pool;

pf_id pf_id_new(void); /* UUIDv7 */
/* The same with fewer system calls. A pool belongs to one thread at a time and must not be used across a fork. */
pf_id pf_id_from_pool(pf_id_pool *pool);
/* Turns a new id into an operation id that shows that Sluice has generated it. Its text is ????????-????-751c-?e1d-*. A
 * random UUIDv7 has that tag with a chance of 2^-24. python/sluice/_operation.py makes the same ids. */
pf_id pf_id_tag_generated(pf_id id);
pf_id pf_id_new_operation(void);               /* pf_id_new with that tag */
pf_id pf_id_new_operation_at(int64_t time_us); /* the same with this time instead of the present one */
bool pf_id_is_generated(const pf_id *id);
void pf_id_text(const pf_id *id, char ret_text[PF_ID_TEXT]);
bool pf_id_parse(const char *text, pf_id *ret_id); /* any RFC 4122 text form of 36 characters, any case */
bool pf_id_equal(const pf_id *a, const pf_id *b);
bool pf_id_is_nil(const pf_id *id);
bool pf_id_has_time(const pf_id *id);   /* version 7 */
int64_t pf_id_time_ms(const pf_id *id); /* of a version 7 id: milliseconds since 1970 */

#endif
