/*
 * The transactions that a host's runner keeps open between requests.
 *
 * They are a cache: the client has their statements, so any one may be closed at any time. Each state of a transaction has
 * a new random id, so a repeated request never runs on the state that it has itself made.
 */
#ifndef OPS_CYPHER_KEPT_H
#define OPS_CYPHER_KEPT_H

#include "adapters/query/query.h"

#define OP_KEPT_MAX 64u

typedef struct op_kept_transaction {
    co_transaction *transaction;
    pf_id id, operation;
    pf_sha256 branch; /* of its name, which the request's rights were checked against */
    bool is_admins;   /* it may change the schema, so only a request with that right may continue it */
    int64_t spent_ns; /* on its statements: the cost of a replay */
    int64_t used_ns;
} op_kept_transaction;

typedef struct op_kept { /* zero at first; the least recently used comes first */
    op_kept_transaction items[OP_KEPT_MAX];
    uint32_t count;
} op_kept;

/* Takes the transaction over, or closes it if it has ended. */
void op_kept_put(op_kept *kept, op_kept_transaction item);
/* Removes the one with the id, operation and branch of `item`, and completes `item`. It finds an admin's only if
 * item->is_admins is set. */
bool op_kept_take(op_kept *kept, op_kept_transaction *item);
/* Closes all with this operation id. */
void op_kept_close(op_kept *kept, const pf_id *operation);
/* Closes those that were idle for long, and the oldest that exceed `bytes`. That of `spared`, an operation or NULL, stays. */
void op_kept_trim(op_kept *kept, const pf_id *spared, uint64_t bytes);

#endif
